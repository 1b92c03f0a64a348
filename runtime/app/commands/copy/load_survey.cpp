// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_survey.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/copy/exact_values.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kSourcePlanFile = "plan.json";
// The sink finds a bad row by halving its batch.
constexpr int kBadRowsBatchRecords = 256;

void mark_inferred_columns(const json::array& surveyed, LoadPlan& plan) {
  const auto kind = [](const json::value& column) {
    const std::string type = text_field(column, "type");
    return type.starts_with("decimal") ? type : type.substr(0, type.find('('));
  };
  std::size_t next = 0;
  for (std::size_t i = 0; i < surveyed.size(); ++i) {
    if (value_field(plan.source.at("columns").at(i), "name").is_null()) continue;
    json::value& loaded = plan.load.at("columns").at(next++);
    loaded.as_object()["is_inferred"] = kind(loaded) == kind(surveyed[i]);
  }
}

}  // namespace

Result<LoadPlan> survey_input(const Console& console, const CopyJob& job, CopyEndpoints& endpoints, const json::object& table) {
  const json::value described = table;
  json::array expected;
  for (const json::value& column : array_field(described, "columns")) expected.push_back(value_field(column, "name"));
  const std::filesystem::path progress_file = endpoints.config_file().replace_filename("survey-progress");
  const SurveyProgress progress(console, progress_file);
  const json::object arguments{{"bad_rows", !job.options.bad_rows.empty()},
                               {"progress_file", progress_file.string()},
                               {"expected", expected},
                               {"one_table", job.paths.size() <= 1 && !job.source.shown.contains('*')}};
  SLUICE_TRY(json::value survey, endpoints.act(endpoints.source(), "source", "survey", arguments));
  // Only a SQL database takes --bad-rows, which the error would suggest.
  if (!job.is_sql_load() && value_field(survey, "problem").is_object()) survey.at("problem").as_object().erase("is_bad_row");
  const json::array originals = take_originals(survey, described);
  SLUICE_TRY(LoadPlan plan, plan_load(job.options, survey.as_object(), table));
  mark_inferred_columns(array_field(survey, "columns"), plan);
  plan_exact_values(survey, described, originals, job.destination.kind, plan);
  const bool has_parquet_directory = job.fills_directory_once() && value_field(job.request.sink.plugin_config, "format") == "parquet";
  plan.source["writes_parquet"] = has_parquet_directory || job.file_format == "parquet";
  plan.source["adds_originals"] = job.fills_directory_once() && value_field(job.request.sink.plugin_config, "format") == "raw";
  return plan;
}

bool has_columns(const LoadPlan& plan) {
  return !plan.load.at("columns").as_array().empty();
}

Result<void> adopt_plan(const Console& console, const CopyOptions& options, const WorkDirectory& work, const LoadPlan& plan,
                        CopyAttempt& attempt) {
  attempt.options = plan_options(options);
  if (!has_columns(plan)) return {};
  if (!console.json()) fmt::print(stderr, "{}", plan.text);
  attempt.plan = plan.shown;
  return files::write_atomically(work.path() / kSourcePlanFile, json::serialize(plan.source), 0600);
}

std::string plan_options(const CopyOptions& options) {
  if (options.types.empty() && options.key.empty() && !options.snake_case && !options.upsert && options.bad_rows.empty()) return "";
  return fmt::format("{::?} {::?} {} {} {}", options.types, options.key, options.snake_case, options.upsert, options.bad_rows.empty());
}

void apply_plan(const CopyJob& job, const WorkDirectory& work, const CopyAttempt& attempt, JobRequest& request) {
  if (!attempt.plan.is_null()) {
    request.source.plugin_config["plan_file"] = config_literal((work.path() / kSourcePlanFile).string());
    request.sink.connector.erase("input_format");
  }
  if (attempt.load.is_null()) return;
  json::object& settings = request.sink.plugin_config;
  settings["load"] = config_literal(json::serialize(value_field(attempt.load, "setting")));
  const json::value& name = value_field(value_field(attempt.load, "table"), "name");
  if (name.is_string()) settings["table"] = config_literal(name.get_string());
  const bool is_mysql = job.destination.kind == CopyAddress::Kind::kMysql;
  const bool is_unplanned = name.is_string() && attempt.plan.is_null();
  if (!is_unplanned && (is_mysql || job.destination.kind == CopyAddress::Kind::kPostgres)) settings.emplace("native_types", true);
  // One statement publishes all rows.
  if (is_mysql) settings.emplace("timeout", "24h");
  if (job.options.bad_rows.empty()) return;
  request.sink.connector["failure"] = json::object{{"record", "dead_letter"}, {"dead_letter", json::object{{"max_ratio", 1}}}};
  request.sink.connector["batching"] = json::object{{"max_records", kBadRowsBatchRecords}};
}

}  // namespace sluice::app
