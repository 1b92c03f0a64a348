// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/rows/describer.hpp"

#include <gtest/gtest.h>

#include <sluice/change/column_options.hpp>
#include <sluice/outcome.hpp>

namespace sluice::rows {
namespace {

using Names = std::vector<std::string>;
using Headers = std::vector<std::pair<std::string_view, std::string_view>>;

// The key is (b, a).
constexpr std::string_view kNative = R"({"a":[20,-1,1,20,-1,0,2],"b":[23,-1,1,23,-1,0,1],"data":[17,-1,0]})";
constexpr std::string_view kMysqlNative = R"({"day":["mysql:date",-1,0,1082,-1]})";
const Rules kPostgres{.reads_native_types = true, .prefers_native_types = true};
const Rules kMysql{.reads_native_types = true, .uses_closest_types = true};

// The result belongs to the describer, and not to the temporary arguments.
#if __has_cpp_attribute(gnu::no_dangling)
[[gnu::no_dangling]]
#endif
const Description& describe(Describer& describer, const Headers& headers, const std::vector<mirror::Field>& fields = {}) {
  std::vector<sluice_header> listed;
  for (const auto& [name, value] : headers) listed.push_back({abi_text(name), abi_bytes(value)});
  sluice_record record{};
  record.headers = listed.data();
  record.header_count = static_cast<std::uint32_t>(listed.size());
  return describer.describe(Record(record), fields);
}

// Each column as NAME:TYPE, followed by =NATIVE if the type is exact, or ~NATIVE.
std::string columns_of(const Description& row) {
  std::string text;
  for (const Column& column : row.columns) {
    text += (text.empty() ? "" : " ") + column.name + ':' + format_type(column.type);
    if (column.native) text += (column.is_exact ? '=' : '~') + column.native->type;
  }
  return text;
}

TEST(RowDescription, IsEmptyWithoutHeaders) {
  Describer describer(kPostgres);
  EXPECT_EQ(describe(describer, {}), Traits());
  EXPECT_EQ(describe(describer, {{"other", "x"}}), Traits());
  EXPECT_EQ(describe(describer, {{cdc::kValuesHeader, "postgres_text"}}), Traits{.has_database_text = true});
}

TEST(RowDescription, HasTheSourceTable) {
  Describer describer(kPostgres);
  const Description& row = describe(describer, {{cdc::kColumnsHeader, kNative}});
  EXPECT_EQ(row, (Traits{.has_database_text = true, .native_types = NativeTypes::kTable, .is_from_database = true}));
  EXPECT_EQ(columns_of(row), "a:int64=20 b:int32=23 data:binary=17");
  EXPECT_EQ(row.native_key, (Names{"b", "a"}));
  EXPECT_EQ(row.declared_type("a"), nullptr);
}

TEST(RowDescription, DeclaresNativeTypesForAnotherDatabase) {
  Describer describer(kMysql);
  const Description& row = describe(describer, {{cdc::kColumnsHeader, kNative}});
  EXPECT_TRUE(row.is_declared);
  EXPECT_FALSE(row.is_declared_by_source);
  EXPECT_EQ(columns_of(row), "a:int64=20 b:int32=23 data:binary=17");
  EXPECT_EQ(row.key, (Names{"b", "a"}));
}

TEST(RowDescription, KeepsANativeTypeExactUnlessATransformChangedIt) {
  Describer describer(kPostgres);
  const Description& row = describe(
      describer, {{cdc::kColumnsHeader, kNative}, {cdc::kTableSchemaHeader, R"(key("a") struct<"a":int64,"b":string,"new":auto>)"}});
  EXPECT_TRUE(row.is_declared_by_source);
  EXPECT_EQ(columns_of(row), "a:int64=20 b:string~23 new:auto data:auto~17");
  EXPECT_EQ(row.key, Names{"a"});
  EXPECT_EQ(row.find_exact("b"), nullptr);
  EXPECT_EQ(row.declared_type("new"), nullptr);
  EXPECT_EQ(row.find_declared("data"), nullptr);
  EXPECT_TRUE(row.find_native("data")->is_native_binary);
}

TEST(RowDescription, PrefersDebeziumsSchemaToADecodersTypes) {
  Describer describer(kPostgres);
  const Description& decoded = describe(describer, {{cdc::kTypesHeader, "struct<a:date>"}});
  EXPECT_EQ(decoded, Traits{.is_declared = true});
  EXPECT_EQ(columns_of(decoded), "a:date");
  const Description& row = describe(describer, {{cdc::kTypesHeader, "struct<a:date>"}, {cdc::kConnectColumnsHeader, kNative}});
  EXPECT_EQ(row, (Traits{.is_declared = true, .is_from_database = true}));
  EXPECT_EQ(columns_of(row), "a:int64 b:int32 data:binary");
}

TEST(RowDescription, DeclaresNothingForAnEnvelope) {
  const std::vector<mirror::Field> envelope{{.name = "op"}, {.name = "source"}};
  Describer postgres(kPostgres);
  Describer mysql(kMysql);
  EXPECT_FALSE(describe(postgres, {{cdc::kConnectColumnsHeader, kNative}}, envelope).is_declared);
  EXPECT_TRUE(describe(postgres, {{cdc::kTypesHeader, "struct<op:date>"}}, envelope).is_declared);
  EXPECT_FALSE(describe(mysql, {{cdc::kTypesHeader, "struct<op:date>"}}, envelope).is_declared);
  EXPECT_FALSE(describe(mysql, {{cdc::kColumnsHeader, kNative}}, envelope).is_declared);
  EXPECT_TRUE(describe(mysql, {{cdc::kTableSchemaHeader, "struct<op:date>"}}, envelope).is_declared);
}

TEST(RowDescription, TakesOnlyWhatTheRulesAskFor) {
  const Headers headers{
      {cdc::kColumnsHeader, kNative}, {cdc::kTableSchemaHeader, R"(table "t" struct<a:date>)"}, {cdc::kColumnOptionsHeader, "[{}]"}};
  Describer payload({.declares = false});
  EXPECT_EQ(describe(payload, headers), Traits());
  Describer follower({.reads_column_options = true, .declared_name = [](std::string_view name) { return '_' + std::string(name); }});
  const Description& row = describe(follower, headers);
  EXPECT_EQ(row, (Traits{.is_declared = true, .is_declared_by_source = true, .is_from_database = true}));
  EXPECT_EQ(row.table, "t");
  EXPECT_EQ(columns_of(row), "_a:date");
  EXPECT_EQ(row.column_options, "[{}]");
}

TEST(RowDescription, DescribesEventsAndBulkOperations) {
  Describer describer;
  EXPECT_EQ(describer.describe(mirror::RowChange{.is_debezium = true, .source_columns = kNative, .needs_value_check = true}),
            (Traits{.has_database_text = true, .is_approximate = true, .native_types = NativeTypes::kFields, .is_from_database = true}));
  EXPECT_EQ(describer.describe(mirror::RowChange{.is_from_mysql = true, .needs_value_check = true}),
            (Traits{.is_approximate = true, .has_zero_dates = true}));
  const Description& row = describer.describe(mirror::RowChange{.source_columns = kMysqlNative});
  EXPECT_EQ(row,
            (Traits{.has_database_text = true, .has_zero_dates = true, .native_types = NativeTypes::kTable, .is_from_database = true}));
  EXPECT_TRUE(row.has_mysql_collations);
  EXPECT_EQ(columns_of(row), "day:date=mysql:date");
  EXPECT_EQ(&describer.describe(mirror::BulkOperation{.source_columns = kMysqlNative}), &row);
}

TEST(RowDescription, RenamesColumnsAndKeys) {
  Describer describer(kMysql);
  const Description& row = describe(describer, {{cdc::kColumnsHeader, kNative}});
  const Rename rename = [](std::string_view name) { return std::string(name) + '_'; };
  EXPECT_EQ(&describer.rename_last([](std::string_view) { return false; }, rename), &row);
  const Description& renamed = describer.rename_last([](std::string_view name) { return name == "a"; }, rename);
  EXPECT_EQ(columns_of(renamed), "a_:int64=20 b:int32=23 data:binary=17");
  EXPECT_EQ(renamed.key, (Names{"b", "a_"}));
  EXPECT_EQ(renamed.native_key, renamed.key);
  EXPECT_NE(renamed.native_id, row.native_id);
  EXPECT_EQ(describer.rename_last([](std::string_view name) { return name == "b"; }, rename).key, (Names{"b_", "a"}));
  EXPECT_EQ(row.key, (Names{"b", "a"}));
}

TEST(RowDescription, RejectsInvalidNativeTypesOnlyWhenTheyAreNeeded) {
  Describer describer(kPostgres);
  const Description& row = describe(describer, {{cdc::kColumnsHeader, "{"}, {cdc::kTableSchemaHeader, "struct<a:date>"}});
  EXPECT_NE(row.declared_type("a"), nullptr);
  EXPECT_THROW((void)row.find_exact("a"), RecordError);
  EXPECT_THROW((void)describe(describer, {{cdc::kTableSchemaHeader, "struct<"}}), RecordError);
}

TEST(RowDescription, IsMergedOnceForTheSameHeaders) {
  Describer describer(kPostgres);
  const Description* const first = &describe(describer, {{cdc::kColumnsHeader, std::string(kNative)}});
  EXPECT_NE(&describe(describer, {{cdc::kColumnsHeader, std::string(kMysqlNative)}}), first);
  EXPECT_EQ(&describe(describer, {{cdc::kColumnsHeader, std::string(kNative)}}), first);
}

}  // namespace
}  // namespace sluice::rows
