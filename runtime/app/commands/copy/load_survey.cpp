// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_survey.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/copy/untyped_inspector.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kSourcePlanFile = "plan.json";
// The sink finds a bad row by halving its batch.
constexpr int kBadRowsBatchRecords = 256;

// The source fills this column, and the planner treats it as any other.
Result<void> add_file_column(const std::string& name, InputSurvey& survey) {
  std::vector<std::string> sources(survey.columns.size());
  std::ranges::transform(survey.columns, sources.begin(), &SurveyedColumn::source);
  if (name.empty() || sources.empty()) return {};
  SLUICE_TRY(const auto matches, match_column_names({name}, sources));
  if (const auto match = matches.front())
    return fail(Errc::kInvalidArgument, fmt::format("the input has a column `{}`; pass another name to --file-column", sources[*match]));
  survey.columns.push_back(parsed_as<SurveyedColumn>(json::object{{"source", name}, {"type", "string"}, {"is_file", true}}));
  return {};
}

// The names of the table's columns help the survey to find the header.
Result<std::vector<std::string>> expected_columns(const CopyOptions& options, const TableFacts& table) {
  std::vector<std::string> names = table.column_names();
  if (!options.file_column.empty()) {
    SLUICE_TRY(const auto matches, match_column_names({options.file_column}, names));
    if (const auto match = matches.front()) names.erase(names.begin() + static_cast<std::ptrdiff_t>(*match));
  }
  return names;
}

void add_selection_notes(const CopyOptions& options, const SelectedFiles& selection, std::vector<std::string>& notes) {
  notes.insert(notes.end(), selection.notes.begin(), selection.notes.end());
  if (!options.dry_run) return;
  for (const SurveyProblem& held : selection.held) notes.push_back(held.text);
  if (const std::string text = selection_summary(selection); selects_files(options) && !text.empty()) notes.push_back(text.substr(1));
  if (const std::string text = repetition_warning(options, selection); !text.empty()) notes.push_back("Warning: " + text + '.');
}

}  // namespace

Result<LoadPlan> survey_input(const Console& console, const CopyJob& job, CopyEndpoints& endpoints, const TableFacts& table) {
  SLUICE_TRY(const std::vector<std::string> expected, expected_columns(job.options, table));
  const std::filesystem::path work = endpoints.config_file().parent_path();
  const std::filesystem::path progress_file = work / "survey-progress";
  const SurveyProgress progress(console, progress_file);
  json::object arguments{{"bad_rows", !job.options.bad_rows.empty()},
                         {"progress_file", progress_file.string()},
                         {"expected", as_json(expected)},
                         {"needs_columns", job.is_sql_load()}};
  if (const json::value files = prepare_selection(job, work, table); !files.is_null()) arguments["files"] = files;
  SLUICE_TRY(const json::value response, endpoints.act(endpoints.source(), "source", "survey", arguments));
  InputSurvey survey = parsed_as<InputSurvey>(response);
  // Only a SQL database takes --bad-rows, which the error would suggest.
  if (!job.is_sql_load() && survey.problem) survey.problem->is_bad_row = false;
  if (survey.selection) add_selection_notes(job.options, *survey.selection, survey.notes);
  CopyOptions options = job.options;
  // A member that has only a header still creates or empties its table.
  const bool is_empty_table = !job.input.directory.empty() && (options.replace || !table.is_present()) && !survey.columns.empty() &&
                              survey.selection && survey.selection->held.empty() && survey.selection->unfinished.empty();
  if (selects_files(options) && survey.rows == 0 && !is_empty_table) {
    // Without new rows, the options have no columns to name.
    survey.columns.clear();
    options.types = options.key = {};
    options.upsert = false;
  }
  SLUICE_CHECK(add_file_column(options.file_column, survey));
  SLUICE_TRY(LoadPlan plan, plan_load(options, std::move(survey), table, job.destination.kind, untyped_inspector(endpoints, table)));
  if (plan.selection && plan.has_columns) {
    SLUICE_TRY(plan.source["inputs"], selected_inputs(work));
    if (options.upsert && !options.file_column.empty()) plan.load["unloaded"] = unloaded_columns(table, plan);
  }
  const bool has_parquet_directory = job.fills_directory_once() && value_field(job.request.sink.plugin_config, "format") == "parquet";
  plan.source["writes_parquet"] = has_parquet_directory || job.file_format == "parquet";
  plan.source["adds_originals"] = job.fills_directory_once() && value_field(job.request.sink.plugin_config, "format") == "raw";
  return plan;
}

Result<void> adopt_plan(const Console& console, const CopyOptions& options, const WorkDirectory& work, const LoadPlan& plan,
                        CopyAttempt& attempt) {
  attempt.options = plan_options(options);
  if (!plan.has_columns) return {};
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
  if (!job.options.file_column.empty() || (attempt.load && attempt.load->ledger)) request.source.plugin_config.erase("split_by_folder");
  if (!attempt.load) return;
  json::object& settings = request.sink.plugin_config;
  json::object load = attempt.load->setting;
  load["ledger"] = ledger_setting(job.options, work, *attempt.load);
  settings["load"] = config_literal(json::serialize(load));
  if (attempt.load->table) settings["table"] = config_literal(attempt.load->table->name);
  // One statement publishes all rows.
  if (job.destination.kind == CopyAddress::Kind::kMysql) settings.emplace("timeout", "24h");
  if (job.options.bad_rows.empty()) return;
  request.sink.connector["failure"] = json::object{{"record", "dead_letter"}, {"dead_letter", json::object{{"max_ratio", 1}}}};
  request.sink.connector["batching"] = json::object{{"max_records", kBadRowsBatchRecords}};
}

}  // namespace sluice::app
