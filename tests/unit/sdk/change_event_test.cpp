// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
namespace {

TEST(DescribeColumns, DecodesThePostgresHeader) {
  const auto columns = describe_columns(R"({"id":[20,-1,1],"total":[1700,655366,0],"mood":["public.mood",-1,0]})");
  ASSERT_EQ(columns.size(), 3U);
  EXPECT_EQ(columns[0].name, "id");
  EXPECT_EQ(columns[0].type, ColumnType::kInteger);
  EXPECT_TRUE(columns[0].key);
  EXPECT_EQ(columns[1].type, ColumnType::kDecimal);
  EXPECT_EQ(columns[1].native_type, "1700");
  EXPECT_EQ(columns[1].native_modifier, "655366");
  EXPECT_FALSE(columns[1].key);
  EXPECT_EQ(columns[2].type, ColumnType::kOther);
  EXPECT_EQ(columns[2].native_type, "public.mood");
}

TEST(DescribeColumns, AcceptsAMissingHeaderAndShortEntries) {
  EXPECT_TRUE(describe_columns("").empty());
  const auto columns = describe_columns(R"({"a":[],"b":7})");
  ASSERT_EQ(columns.size(), 2U);
  EXPECT_EQ(columns[1].type, ColumnType::kOther);
  EXPECT_FALSE(columns[1].key);
}

TEST(DescribeColumns, RejectsInvalidJson) {
  EXPECT_THROW((void)describe_columns("{"), RecordError);
}

}  // namespace
}  // namespace sluice
