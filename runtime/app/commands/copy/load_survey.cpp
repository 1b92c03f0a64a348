// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_survey.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/exact_values.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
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

// The source fills this column, and the planner treats it as any other.
Result<void> add_file_column(const std::string& name, json::value& survey) {
  std::vector<std::string> sources;
  for (const json::value& column : array_field(survey, "columns")) sources.emplace_back(column.at("source").as_string());
  if (name.empty() || sources.empty()) return {};
  SLUICE_TRY(const auto matches, match_column_names({name}, sources));
  if (const auto match = matches.front())
    return fail(Errc::kInvalidArgument, fmt::format("the input has a column `{}`; pass another name to --file-column", sources[*match]));
  survey.at("columns").as_array().emplace_back(json::object{{"source", name}, {"name", name}, {"type", "string"}, {"is_file", true}});
  return {};
}

// The names of the table's columns help the survey to find the header.
Result<json::array> expected_columns(const CopyOptions& options, const json::value& table) {
  std::vector<std::string> names;
  for (const json::value& column : array_field(table, "columns")) names.emplace_back(column.at("name").as_string());
  if (!options.file_column.empty()) {
    SLUICE_TRY(const auto matches, match_column_names({options.file_column}, names));
    if (const auto match = matches.front()) names.erase(names.begin() + static_cast<std::ptrdiff_t>(*match));
  }
  return json::array(names.begin(), names.end());
}

// Takes what the survey says about the files, and adds its notes to the survey's.
json::value take_selection(const CopyOptions& options, json::value& survey) {
  json::value selection = value_field(survey, "selection");
  survey.as_object().erase("selection");
  json::array& notes = survey.at("notes").as_array();
  for (const json::value& note : array_field(selection, "notes")) notes.push_back(note);
  if (!options.dry_run) return selection;
  for (const json::value& held : array_field(selection, "held")) notes.emplace_back(text_field(held, "text"));
  if (const std::string text = selection_summary(selection); selects_files(options) && !text.empty()) notes.emplace_back(text.substr(1));
  if (const std::string text = repetition_warning(options, selection); !text.empty()) notes.emplace_back("Warning: " + text + '.');
  return selection;
}

}  // namespace

Result<LoadPlan> survey_input(const Console& console, const CopyJob& job, CopyEndpoints& endpoints, const json::object& table) {
  const json::value described = table;
  SLUICE_TRY(const json::array expected, expected_columns(job.options, described));
  const std::filesystem::path work = endpoints.config_file().parent_path();
  const std::filesystem::path progress_file = work / "survey-progress";
  const SurveyProgress progress(console, progress_file);
  json::object arguments{{"bad_rows", !job.options.bad_rows.empty()},
                         {"progress_file", progress_file.string()},
                         {"expected", expected},
                         {"needs_columns", job.is_sql_load()}};
  if (const json::value files = prepare_selection(job, work, described); !files.is_null()) arguments["files"] = files;
  SLUICE_TRY(json::value survey, endpoints.act(endpoints.source(), "source", "survey", arguments));
  // Only a SQL database takes --bad-rows, which the error would suggest.
  if (!job.is_sql_load() && value_field(survey, "problem").is_object()) survey.at("problem").as_object().erase("is_bad_row");
  json::value selection = take_selection(job.options, survey);
  CopyOptions options = job.options;
  if (selects_files(options) && value_field(survey, "rows") == 0) {
    // Without new rows, the options have no columns to name.
    survey.as_object().erase("columns");
    options.types = options.key = {};
    options.upsert = false;
  }
  SLUICE_CHECK(add_file_column(options.file_column, survey));
  const json::array originals = take_originals(survey, described);
  SLUICE_TRY(LoadPlan plan, plan_load(options, survey.as_object(), table));
  plan.selection = std::move(selection);
  if (!plan.selection.is_null() && has_columns(plan)) {
    SLUICE_TRY(plan.source["inputs"], selected_inputs(work));
  }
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
  // Earlier releases have stored only the first part.
  const bool has_file_options = selects_files(options) || !options.file_column.empty();
  std::string more = has_file_options ? fmt::format(" {} {} {:?}", options.new_files, !options.round.empty(), options.file_column) : "";
  if (options.types.empty() && options.key.empty() && !options.snake_case && !options.upsert && options.bad_rows.empty()) return more;
  return fmt::format("{::?} {::?} {} {} {}{}", options.types, options.key, options.snake_case, options.upsert, options.bad_rows.empty(),
                     more);
}

void apply_plan(const CopyJob& job, const WorkDirectory& work, const CopyAttempt& attempt, JobRequest& request) {
  if (!attempt.plan.is_null()) {
    request.source.plugin_config["plan_file"] = config_literal((work.path() / kSourcePlanFile).string());
    request.sink.connector.erase("input_format");
    // The survey has left out the rows that may be incomplete.
    if (selects_files(job.options) && !job.paths.empty()) request.source.plugin_config["partial_line_wait"] = "0s";
  }
  // The plan lists the files.
  if (!job.options.file_column.empty() || value_field(attempt.load, "ledger").is_object())
    request.source.plugin_config.erase("split_by_folder");
  if (attempt.load.is_null()) return;
  json::object& settings = request.sink.plugin_config;
  json::object load = attempt.load.at("setting").as_object();
  load["ledger"] = ledger_setting(job.options, work, attempt.load);
  settings["load"] = config_literal(json::serialize(load));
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
