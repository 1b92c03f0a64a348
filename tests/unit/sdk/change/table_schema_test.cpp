// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <fstream>
#include <set>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table_schema.hpp>

namespace sluice {
namespace {

TEST(TypeText, KeepsEveryDetail) {
  for (const char* text : {"auto", "auto_int", "other", "int16", "uuid", "decimal", "decimal(65,30)", "string(5)", "time(0)", "timestamp",
                           "timestamptz(us)", "map<date>", "map<int32,json>", R"(list<struct<"a ""b""":struct<>,"":binary>>)"}) {
    EXPECT_EQ(format_type(parse_type(text)), text);
  }
  EXPECT_EQ(format_type(parse_type(" struct < a : decimal( 5 ) > ")), R"(struct<"a":decimal(5,0)>)");
}

TEST(TypeText, RefusesInvalidTexts) {
  for (const char* text : {"", "int", "decimal(5,6)", "decimal(0)", "int32(4)", "list<int32", "list<date,date>", "struct<a>", "time(10)",
                           "struct<\"a:int32>", "struct<\xFF:date>", "date x"}) {
    EXPECT_THROW((void)parse_type(text), std::invalid_argument) << text;
  }
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "list<";
  EXPECT_THROW((void)parse_type(deep), std::invalid_argument);
  EXPECT_THROW((void)parse_table_schema("key(b) struct<a:date>"), std::invalid_argument);
  EXPECT_THROW((void)parse_table_schema("list<date>"), std::invalid_argument);
}

TEST(TableText, HasNameKeyAndColumns) {
  const TableSchema table{.name = "a\"b", .columns = {{.name = "id", .type = parse_type("int64"), .key = true}, {.name = "key"}}};
  EXPECT_EQ(format_table_schema(table), R"(table "a""b" key("id") struct<"id":int64,"key":auto>)");
  EXPECT_EQ(parse_table_schema(format_table_schema(table)), table);
}

TEST(TableText, KeepsTheOrderOfTheKeyAndNotNull) {
  const std::string text = "key(\"b\",\"a\") struct<\"a\"\t:date,\"b\":date>";
  const TableSchema table = parse_table_schema(text);
  EXPECT_EQ(key_names(table.columns), (std::vector<std::string>{"b", "a"}));
  EXPECT_TRUE(table.find("a")->not_null);
  EXPECT_EQ(format_table_schema(table), text);
  EXPECT_FALSE(parse_table_schema("struct<a\t: struct<\"a\"\t:date>>").find("a")->not_null);
}

TEST(TableText, LeavesOutWhatDoesNotFit) {
  TableSchema table{.columns = {{.name = "first", .type = parse_type("struct<a:date>"), .key = true}, {.name = std::string(1, '\0')}}};
  for (int i = 0; i < 5000; ++i) table.columns.push_back({.name = "column " + std::to_string(i), .key = i == 4999});
  const std::string text = format_table_schema(table);
  EXPECT_LE(text.size(), kTableSchemaBytesMax);
  EXPECT_TRUE(text.starts_with(R"(struct<"first":json,"column 0":auto,)")) << "a part of the key must not pass for the key";
  EXPECT_GT(parse_table_schema(text).columns.size(), 1000U);
}

TEST(PostgresTypes, MatchTheVectorsOfThePythonSdk) {
  std::ifstream vectors(SLUICE_TYPE_VECTORS);
  std::set<std::string> listed;
  for (std::string line; std::getline(vectors, line);) {
    if (line.starts_with('#')) continue;
    const ColumnDescription column = describe_columns(R"({"c":)" + line.substr(0, line.find(' ')) + '}').at(0);
    EXPECT_EQ(format_type(type_of(column)), line.substr(line.find(' ') + 1)) << line;
    listed.insert(column.native_type);
  }
  for (std::uint32_t id = 0; id < 10'000; ++id)
    EXPECT_TRUE(type_of_postgres(id, -1).kind == TypeKind::kOther || listed.contains(std::to_string(id))) << id;
}

TEST(PostgresTypes, HoldEveryValueOfAType) {
  const auto stored = [](const char* text) {
    const oid::Modified type = oid::of(parse_type(text));
    return format_type(type_of_postgres(type.type, type.modifier));
  };
  for (const char* same : {"boolean", "int16", "decimal", "decimal(10,2)", "string(3)", "uuid", "time(3)", "list<decimal(5,1)>"})
    EXPECT_EQ(stored(same), same);
  for (const char* nested : {"map<date>", "struct<>", "list<list<date>>", "list<json>"}) EXPECT_EQ(stored(nested), "json");
  EXPECT_EQ(stored("timestamptz(ns)"), "string");
  EXPECT_EQ(stored("decimal(2000,2)"), "decimal");
}

}  // namespace
}  // namespace sluice
