// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <sluice/change/table_schema.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/json_view.hpp"
#include "connectors/lib/parquet/row_converter.hpp"
#include "connectors/lib/parquet/row_group.hpp"

namespace sluice::parquet {
namespace {

// Stores the documents as rows and prints them again, one per line. A rejected one adds "rejected" at the front.
std::string stored_rows(std::string_view type, std::initializer_list<std::string_view> documents) {
  const auto declared = std::make_shared<Schema>();
  declared->declare(kRoot, type, Origin::kDeclared);
  SchemaPtr schema = declared;
  RowGroup group(schema);
  RowConverter converter(100);
  JsonDocument document;
  Row row;
  std::string out;
  for (const std::string_view text : documents) {
    try {
      const JsonValue value = document.parse(text);
      schema = converter.convert(converter.convert(schema, value, row), value, row);
      group.extend(schema);
      group.append(row);
    } catch (const RecordError&) {
      out += "rejected\n";
    }
  }
  ExportedRows rows(group);
  const JsonView view(*rows.schema(), *rows.array(), nullptr);
  for (std::int64_t i = 0; i < rows.array()->length; ++i) {
    view.append(i, document, out);
    out += '\n';
  }
  return out;
}

std::string stored_value(const std::string& type, const std::string& json) {
  const std::string row = stored_rows("struct<v:" + type + ">", {R"({"v":)" + json + "}"});
  return row.starts_with('{') ? row.substr(5, row.size() - 7) : "rejected";
}

TEST(ParquetValues, AreStoredExactlyOrRejected) {
  const std::vector<std::array<std::string, 3>> cases = {
      {"int32", "2147483647", "2147483647"},
      {"int32", "2147483648", "rejected"},
      {"int64", "1.20e1", "12"},
      {"int64", "1e-1", "rejected"},
      {"int64", "9223372036854775808", "rejected"},
      {"decimal(4,2)", "-0.0500", "-0.05"},
      {"decimal(4,2)", "0.005", "rejected"},
      {"decimal(4,2)", "100", "rejected"},
      {"decimal(4,2)", R"("NaN")", "rejected"},
      {"decimal(4,2)", "1e2000000000", "rejected"},
      {"double", "0.10000000000000001", "0.1"},
      {"double", "0.100000000000000001234", "rejected"},
      {"double", "1152921504606847000", "rejected"},
      {"double", "1e-400", "rejected"},
      {"float", "16777217", "rejected"},
      {"float", "123456000000", "rejected"},
      {"float", R"("-Infinity")", R"("-Infinity")"},
      {"auto", "18446744073709551615", "18446744073709551615"},
      {"auto", "0.12345678901234567890123", "0.12345678901234567890123"},
      {"string", "1.10", R"("1.10")"},
      {"binary", R"("\\x00ff")", R"("AP8=")"},
      {"binary", R"("not base64")", "rejected"},
      {"date", R"("2024-02-30")", "rejected"},
      {"date", R"("0001-01-01 BC")", R"("0000-01-01")"},
      {"date", R"("+100000-01-01")", R"("+100000-01-01")"},
      {"time(ms)", R"("01:02:03.004000")", R"("01:02:03.004")"},
      {"time", R"("24:00:01")", "rejected"},
      {"timestamptz", R"("1900-01-01 00:00:00.1-00:19:32")", R"("1900-01-01T00:19:32.100000Z")"},
      {"timestamptz(ns)", R"("2300-01-01T00:00:00Z")", "rejected"},
      {"timestamptz(ms)", "-1", R"("1969-12-31T23:59:59.999Z")"},
      {"timestamp", R"("2024-01-01T00:00:00+01")", "rejected"},
      {"list<int32>", R"("{1,NULL}")", "[1,null]"},
      {"list<int32>", R"("{{1},{2}}")", "rejected"},
      {"map<boolean>", R"({"a":true,"a":false})", "rejected"},
  };
  for (const auto& [type, given, expected] : cases) EXPECT_EQ(stored_value(type, given), expected) << type << ' ' << given;
}

TEST(ParquetValues, EarlierRowsFollowAnExtendedSchema) {
  EXPECT_EQ(stored_rows("struct<>", {R"({"n":1,"l":[null]})", R"({"x":1,"n":"a"})", R"({"l":["s"],"n":2.5,"o":{"b":true}})"}),
            "rejected\n"
            R"({"n":1.0,"l":[null],"o":null})"
            "\n"
            R"({"n":2.5,"l":["s"],"o":{"b":true}})"
            "\n");
}

TEST(ParquetValues, SourceColumnsGetTypesThatHoldThem) {
  std::string types;
  for (const auto& column : describe_columns(
           R"({"a":[1700,655366,0],"b":[1700,-1,0],"c":[1231,329730,0],"d":[1186,-1,0,1083,-1],"e":["public.id",-1,0,20,-1]})")) {
    types += format_type(stored_type(type_of(column), /*has_database_text=*/true)) + ' ';
  }
  EXPECT_EQ(types, "decimal(10,2) string list<decimal(7,0)> string int64 ");
}

TEST(ParquetValues, InvalidTypesAreRefused) {
  for (const char* type : {"", "int", "decimal", "decimal(5,6)", "list<int32", "struct<a>", "struct<\"a:int32>", "time(s)", "date x"}) {
    Schema schema;
    EXPECT_THROW(schema.declare(schema.member(kRoot, "v"), type, Origin::kDeclared), std::invalid_argument) << type;
  }
}

}  // namespace
}  // namespace sluice::parquet
