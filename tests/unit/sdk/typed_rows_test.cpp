// SPDX-License-Identifier: Apache-2.0
// A row's values and key have one form, whichever source sent it. tests/integration/python/values_test.py has the same cases.
#include <sluice/delivery/documents.hpp>

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
namespace {

Header database_columns() {
  return {cdc::kColumnsHeader, R"({"n":[1700,-1,0],"t":[25,-1,0],"a":[1231,-1,0],"j":[3802,-1,0]})"};
}

std::string written_row(std::string_view payload, const std::vector<Header>& headers) {
  sluice_record record{};
  record.flags = SLUICE_RECORD_HAS_PAYLOAD;
  record.payload = abi_bytes(payload);
  record.headers = reinterpret_cast<const sluice_header*>(headers.data());
  record.header_count = static_cast<decltype(record.header_count)>(headers.size());
  std::string text;
  JsonWriter(text).payload(Record(record));
  return text;
}

std::string id_of_tombstone(std::string_view key) {
  sluice_record record{};
  record.flags = SLUICE_RECORD_HAS_KEY;
  record.key = abi_bytes(key);
  return key_id(Record(record));
}

TEST(RowParsing, GivesADatabasesTextItsTypes) {
  EXPECT_EQ(
      written_row(R"({"n":"12345678901234567890.10","t":"19.99","a":"{{1.50,NULL},{NaN,2}}","j":"{\"x\": 1.0}"})", {database_columns()}),
      R"({"n":12345678901234567890.10,"t":"19.99","a":[[1.50,null],["NaN",2]],"j":{"x":1.0}})");
  for (const char* same : {R"({"n":"NaN"})", R"({"n":"-Infinity"})", R"({"n":null,"other":"1"})", R"({"a":"[0:0]={1}"})"})
    EXPECT_EQ(written_row(same, {database_columns()}), same);
}

TEST(RowParsing, ConvertsOnlyDescribedColumns) {
  EXPECT_EQ(written_row(R"({"n":"1.50"})", {}), R"({"n":"1.50"})");
  EXPECT_EQ(written_row(R"({"n":"1.50","j":"1"})", {{cdc::kTableSchemaHeader, "struct<n:decimal(10,2),j:json>"}}), R"({"n":1.50,"j":"1"})");
}

TEST(RowParsing, ConvertsTheRowsOfAChangeEvent) {
  EXPECT_EQ(
      written_row(R"({"before":null,"after":{"n":"1.50"},"op":"c","source":{"n":"1"}})", {database_columns(), {cdc::kTableHeader, "{}"}}),
      R"({"before":null,"after":{"n":1.50},"op":"c","source":{"n":"1"}})");
}

TEST(KeyId, IsTheSameFromEverySource) {
  for (const char* key : {"2", R"({"id":2})", R"({"id": "2"})", R"({"schema":{},"payload":{"id":2}})"})
    EXPECT_EQ(id_of_tombstone(key), "2");
  for (const char* key : {R"({"b":"é\"","a":1.50,"c":true})", R"({"a":"1.50","b":"é\"","c":true})"})
    EXPECT_EQ(id_of_tombstone(key), R"(["1.50","é\"","true"])");
  for (const char* key : {"", "{}", "{a", R"({"id":null})", R"({"id":{"a":1}})"}) EXPECT_EQ(id_of_tombstone(key), key);
}

TEST(KeyId, RejectsAMissingOrBinaryKey) {
  const sluice_record keyless{};
  EXPECT_THROW((void)key_id(Record(keyless)), RecordError);
  EXPECT_THROW((void)id_of_tombstone("\xff"), RecordError);
}

}  // namespace
}  // namespace sluice
