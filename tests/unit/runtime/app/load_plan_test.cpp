// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_plan.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/progress.hpp"

namespace sluice::app {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Returns "NAME TYPE" for each loaded column, or the error.
std::string planned_columns(const CopyOptions& options, std::string_view surveyed, std::string_view existing) {
  const InputSurvey survey{.rows = 1, .columns = parsed_as<std::vector<SurveyedColumn>>(boost::json::parse(surveyed))};
  const TableFacts table{
      .name = "t", .exists = true, .is_ours = true, .columns = parsed_as<std::vector<ColumnFacts>>(boost::json::parse(existing))};
  const auto plan = plan_load(options, survey, table, CopyAddress::Kind::kPostgres);
  if (!plan) return std::string(plan.error().message());
  std::string text;
  for (const boost::json::value& column : plan->load.at("columns").as_array())
    text.append(text.empty() ? "" : ", ").append(column.at("name").as_string()).append(" ").append(column.at("type").as_string());
  return text;
}

TEST(LoadPlan, SnakeCaseNamesAreDistinct) {
  EXPECT_THAT(snake_case_names({"First Name", "first_name", "HTTPCode", "userID", "2020", "%", "Größe (Ä)"}),
              ElementsAre("first_name_2", "first_name", "http_code", "user_id", "_2020", "column_6", "größe_ä"));
}

TEST(LoadPlan, TheCloserSpellingGetsTheColumn) {
  EXPECT_THAT(match_column_names({"price %", "Price", "E-Mail", "ÉTAT", "#"}, {"email", "price", "état", "%"}).value(),
              ElementsAre(std::nullopt, 1U, 0U, 2U, std::nullopt));
}

TEST(LoadPlan, EquallyCloseSpellingsAreRefused) {
  EXPECT_FALSE(match_column_names({"name"}, {"Name", "NAME"}));
  EXPECT_FALSE(match_column_names({"price $", "price %"}, {"price"}));
}

TEST(LoadPlan, TheTableDecidesNamesAndTypes) {
  EXPECT_EQ(planned_columns({}, R"([{"source":"Zip","type":"int64"},{"source":"sum","type":"int64"},{"source":"New","type":"date"}])",
                            R"([{"name":"zip","type":"string"},{"name":"sum","type":"int64","generated":true}])"),
            "zip string, New date");
  EXPECT_THAT(planned_columns({}, R"([{"source":"a","type":"int64"}])", R"([{"name":"b","type":"int64"}])"), HasSubstr("no column"));
}

TEST(LoadPlan, OnlyAnOptionRetypesATextColumn) {
  const char* const surveyed = R"([{"source":"a","type":"int64"},{"source":"b","type":"int64","typed_by_option":true}])";
  const char* const existing = R"([{"name":"a","type":"string"},{"name":"b","type":"string"}])";
  EXPECT_EQ(planned_columns({.append = true}, surveyed, existing), "a string, b string");
  EXPECT_EQ(planned_columns({.replace = true}, surveyed, existing), "a string, b int64");
  EXPECT_EQ(planned_columns({.replace = true, .types = {"A=NUMERIC(5,2)"}}, surveyed, existing), "a decimal(5,2), b int64");
  EXPECT_THAT(planned_columns({.append = true, .types = {"a=int"}}, surveyed, existing), HasSubstr("already has the type"));
}

TEST(LoadPlan, ATieStopsOnlyATypedColumn) {
  const char* const surveyed = R"([{"source":"day","type":"string","tie":{"text":"day or month"}}])";
  EXPECT_EQ(planned_columns({}, surveyed, "[]"), "day string");
  EXPECT_THAT(planned_columns({}, surveyed, R"([{"name":"day","type":"date"}])"), HasSubstr("day or month"));
}

TEST(LoadPlan, ACorrectedCommandIsQuotedAndHasNoPassword) {
  EXPECT_EQ(copy_command_line({.source = "https://h/x.csv?auth=secret", .rest = {"x.db"}}), "sluice copy 'https://h/x.csv?***' x.db");
  EXPECT_EQ(copy_command_line({.source = "it's $x.csv", .rest = {"postgres://u:secret@h/d"}, .append = true, .source_settings = {"a=;"}}),
            R"(sluice copy 'it'\''s $x.csv' 'postgres://***@h/d' --append --source-option 'a=;')");
}

TEST(LoadPlan, TheFactsOfAnotherReleaseAreRead) {
  const auto table = parsed_as<TableFacts>(boost::json::parse(R"({"name":"t","exists":true,"has_rows":null,"key":7,"later":1})"));
  EXPECT_TRUE(table.may_have_rows());
  EXPECT_EQ(as_json(table), boost::json::parse(R"({"name":"t","exists":true,"key":[],"columns":[],"neighbours":[]})"));
  EXPECT_FALSE(parsed_as<TableFacts>(as_json(TableFacts{.has_rows = false})).may_have_rows());
}

TEST(LoadPlan, AListedFileKeepsTheMembersOfItsSource) {
  const boost::json::value listed = boost::json::parse(R"({"path":"p","name":"n","shown":"s","size":1,"sheet":{"notes":[]}})");
  EXPECT_EQ(as_json(parsed_as<InputFile>(listed)), listed);
}

TEST(CopyProgress, RowsOfAnEarlierRunAreNoRate) {
  const ProgressMeter::Time start;
  ProgressMeter meter;
  EXPECT_EQ(meter.sample(0, 10'000, "row", start), ", 0%");
  EXPECT_EQ(meter.sample(5'000, 10'000, "row", start), ", 50%");
  EXPECT_EQ(meter.sample(7'000, 10'000, "row", start + std::chrono::seconds(2)), ", 70%, 1,000 rows/s, 3s left");
  EXPECT_EQ(meter.sample(11'000, 10'000, "row", start + std::chrono::seconds(3)), ", 99%, 2,000 rows/s");
}

}  // namespace
}  // namespace sluice::app
