// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_run.hpp"

#include <algorithm>
#include <ctime>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/checksum.hpp"
#include "core/base/clock.hpp"
#include "runtime/app/commands/copy/bad_rows.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kLoadUnchanged = "the table's rows are unchanged";

// The first --destination-option with which the user decides how records become rows, or "".
std::string setting_against_plan(const CopyJob& job) {
  const json::value settings = job.request.sink.plugin_config;
  const json::object usual{{"mode", "insert"},       {"create_tables", true},          {"create_scope", "all"},      {"payload_column", ""},
                           {"key_columns", nullptr}, {"ignore_unknown_fields", false}, {"follow_description", false}};
  for (const auto& each : usual) {
    const json::value& given = value_field(settings, each.key());
    if (!given.is_null() && given != each.value()) return std::string(each.key());
  }
  return text_field(settings, "table").contains('{') ? "table" : "";
}

// Whether a --destination-option lets each record choose its table.
bool routes_records(const CopyJob& job) {
  const json::value settings = job.request.sink.plugin_config;
  return text_field(settings, "table").contains('{') || value_field(settings, "follow_description") == true;
}

// Change events have their own transactions, and MySQL commits whenever a record needs a new table.
bool needs_several_commits(const CopyJob& job) {
  const json::value settings = job.request.sink.plugin_config;
  if (value_field(settings, "mode") == "cdc") return true;
  return job.destination.kind == CopyAddress::Kind::kMysql && routes_records(job) && value_field(settings, "create_tables") != false;
}

const char* unplanned_mode(const CopyOptions& options) {
  return options.replace ? "replace" : options.append ? "append" : "create";
}

}  // namespace

Result<void> check_load_options(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (plan_options(options).empty()) return {};
  const bool needs_sql = options.upsert || !options.key.empty() || !options.bad_rows.empty();
  const char* const names = needs_sql ? "--upsert, --key and --bad-rows" : "--type and --snake-case";
  if (!job.reads_files_once() || !options.save.empty())
    return fail(Errc::kInvalidArgument, fmt::format("{} apply only to a copy of files, without --follow and --save", names));
  if (needs_sql && !job.is_sql_load())
    return fail(Errc::kInvalidArgument, fmt::format("{} need PostgreSQL, MySQL or SQLite as the destination", names));
  if (const std::string setting = job.is_sql_load() ? setting_against_plan(job) : ""; !setting.empty())
    return fail(Errc::kInvalidArgument, fmt::format("{} cannot be combined with this --destination-option {}", names, setting));
  return options.bad_rows.empty() ? Result<void>() : check_bad_rows_file(job);
}

bool LoadRun::is_direct() const {
  return value_field(value_field(attempt_.load, "setting"), "direct") == true;
}

Result<json::value> LoadRun::step(const char* name, json::object arguments) {
  arguments["step"] = name;
  return endpoints_.act(endpoints_.sink(), "destination", "load_target", arguments);
}

Result<void> LoadRun::note(const char* member, json::value value) {
  attempt_.load.as_object()[member] = std::move(value);
  return work_.store(attempt_);
}

Result<void> LoadRun::open_new_attempt() {
  SLUICE_TRY(const std::string input, job_.paths.empty() ? Result<std::string>("") : input_digest(job_.paths));
  // The time lets a later load recognize abandoned staging tables.
  attempt_ = {.run = random_copy_name(fmt::format("copy_load_{:08x}", std::time(nullptr))),
              .slot = random_copy_name("sluice_"),
              .began = format_rfc3339(system_clock().wall()),
              .input = input,
              .replaces = job_.options.replace,
              .appends = job_.options.append,
              .edition = job_.request.edition,
              .options = plan_options(job_.options)};
  if (job_.is_sql_load()) attempt_.load = json::object{{"setting", json::object{{"mode", "create"}}}};
  SLUICE_CHECK(endpoints_.configure(attempt_));
  return endpoints_.check_source();
}

Result<json::object> LoadRun::describe() {
  if (!job_.is_sql_load()) return json::object{{"name", job_.table}};
  const auto names_table = [](const std::string& setting) { return setting.starts_with("table="); };
  const bool is_named = !job_.options.tables.empty() || std::ranges::any_of(job_.options.destination_settings, names_table);
  SLUICE_TRY(const json::value table, step("describe", {{"is_named", is_named}}));
  return table.as_object();
}

Result<void> LoadRun::check_may_fill(const json::value& table) const {
  const CopyOptions& options = job_.options;
  const json::value& has_rows = value_field(table, "has_rows");
  if (value_field(table, "exists") != true || has_rows == false || options.replace || options.append || options.upsert) return {};
  return fail(Error(CopyErrc::kNotEmpty,
                    fmt::format("table {} {}; nothing was copied", text_field(table, "name"),
                                has_rows.is_null() ? "may already have rows, which this user cannot read" : "already has rows"))
                  .with("hint", "Pass --append to add the rows, --upsert to update them by key, or --replace."));
}

Result<void> LoadRun::show_plan() {
  SLUICE_CHECK(open_new_attempt());
  SLUICE_CHECK(endpoints_.check_destination());
  json::object result{{"dry_run", true}};
  std::string text;
  if (job_.source.is_database() || job_.reads_sqlite) {
    const std::vector<std::string> tables = endpoints_.source_tables();
    result["plan"] = json::object{{"tables", json::value_from(tables)}};
    text = fmt::format("Plan: copy {} to {}.\n", counted_noun(tables.size(), "table"), printable(job_.destination.shown));
    for (const std::string& table : tables) text += fmt::format("  {}\n", printable(table));
  } else if (const std::string setting = job_.is_sql_load() ? setting_against_plan(job_) : ""; !setting.empty()) {
    SLUICE_TRY(const json::value table, describe());
    SLUICE_CHECK(check_may_fill(table));
    const std::string cause = fmt::format("With --destination-option {}, the sink decides the columns and their types.", setting);
    result["plan"] = json::object{{"table", table.at("name")},
                                  {"mode", unplanned_mode(job_.options)},
                                  {"columns", json::array()},
                                  {"notes", json::array(1, json::value(cause))}};
    text = fmt::format("Plan: load the input into {}.\n{}\n", text_field(table, "name"), cause);
  } else {
    SLUICE_TRY(const json::object table, describe());
    SLUICE_CHECK(check_may_fill(table));
    SLUICE_TRY(const LoadPlan plan, survey_input(console_, job_, endpoints_, table));
    result["plan"] = plan.shown;
    text = plan.text;
  }
  console_.print_result(result, text + "Nothing was copied.\n");
  return {};
}

Result<std::string> LoadRun::state() {
  if (value_field(attempt_.load, "is_published") == true) return "published";
  const json::value& token = value_field(attempt_.load, "token");
  if (is_direct() && token.is_null()) return "none";
  SLUICE_TRY(const json::value status, step("status", is_direct() ? json::object{{"token", token}} : json::object()));
  return text_field(status, "state");
}

// Without its tables at the destination, an attempt cannot resume, so a crash in between does no harm.
Result<void> LoadRun::discard() {
  SLUICE_CHECK(step("forget"));
  return work_.discard_attempt();
}

// Returns kDeclined once it has discarded the earlier attempt.
Result<LoadRun::Next> LoadRun::resume(CopyAttempt earlier, const json::object& table) {
  const auto command = [](const CopyAttempt& each) { return std::tie(each.input, each.options, each.replaces, each.appends); };
  const bool is_same = !job_.options.fresh && command(earlier) == command(attempt_);
  // Whatever its other options, an append would repeat the rows of a published load.
  const bool may_repeat = !job_.options.fresh && job_.options.append && earlier.input == attempt_.input;
  attempt_ = std::move(earlier);
  SLUICE_CHECK(endpoints_.configure(attempt_));
  SLUICE_TRY(const std::string found, is_same || may_repeat ? state() : Result<std::string>("none"));
  if (found == "unknown" && job_.options.append) {
    return fail(copy_failure("destination", "", "an earlier run was stopped while it committed, so the table has all of its rows or none",
                             "Look at the table. If the rows are missing, pass --fresh."));
  }
  const json::value& known = value_field(attempt_.load, "table");
  const bool is_same_table = value_field(known, "name") == table.at("name") && value_field(known, "columns") == table.at("columns");
  // A replace or an upsert is repeated, because the table may have changed since.
  const bool is_done = found == "published" && !job_.options.replace && !job_.options.upsert;
  SLUICE_TRY(const json::object now, is_done ? describe() : Result<json::object>(table));
  if (is_done && (now.at("has_rows") != false || routes_records(job_))) {
    resumes_ = true;
    if (job_.paths.empty())
      warnings_.push_back(fmt::format("the copy of {}Z was complete, so the objects were not read again", attempt_.began.substr(0, 19)));
    SLUICE_CHECK(succeed());
    return Next::kExit;
  }
  SLUICE_CHECK(check_may_fill(now));
  resumes_ = found == "staged" && is_same && is_same_table;
  if (resumes_) {
    attempt_.load.at("setting").as_object()["resumed"] = true;
    SLUICE_CHECK(endpoints_.configure(attempt_));
    return Next::kRun;
  }
  SLUICE_CHECK(discard());
  return Next::kDeclined;
}

Result<LoadRun::Next> LoadRun::prepare() {
  if (!job_.options.replace && needs_several_commits(job_)) {
    SLUICE_CHECK(work_.discard_attempt());
    return Next::kDeclined;
  }
  SLUICE_TRY(const std::optional<CopyAttempt> earlier, work_.attempt());
  SLUICE_CHECK(open_new_attempt());
  if (earlier) {
    SLUICE_TRY(const json::object table, describe());
    SLUICE_TRY(const Next next, resume(*earlier, table));
    if (next != Next::kDeclined) return next;
    SLUICE_CHECK(open_new_attempt());
  }
  SLUICE_CHECK(work_.discard_attempt());
  SLUICE_TRY(const json::object table, describe());
  SLUICE_CHECK(check_may_fill(table));
  return begin(table);
}

Result<LoadRun::Next> LoadRun::begin(const json::object& table) {
  const std::string identity = fmt::format("{:?} {::?} {:?} {::?} {:?} {}", job_.source.identity, job_.paths, job_.destination.identity,
                                           job_.options.destination_settings, job_.schema, json::serialize(table.at("name")));
  attempt_.load = json::object{{"table", table}, {"ends", fmt::format("{:016x}", xxh3_64(as_bytes(identity)))}};
  json::object setting{{"mode", unplanned_mode(job_.options)}, {"direct", true}};
  bool is_partial_update = false;
  if (setting_against_plan(job_).empty()) {
    SLUICE_TRY(const LoadPlan plan, survey_input(console_, job_, endpoints_, table));
    if (plan.shown.at("rows") == 0 && (has_columns(plan) || !job_.paths.empty())) {
      if (job_.options.replace && table.at("has_rows") != false)
        return fail(copy_failure("source", "", "the input has no rows", "").with("note", kLoadUnchanged));
      print_summary();
      return Next::kExit;
    }
    SLUICE_CHECK(adopt_plan(console_, job_.options, work_, plan, attempt_));
    if (has_columns(plan)) {
      setting = plan.load;
      // A staging table cannot tell a missing value from a default.
      is_partial_update = job_.options.upsert && plan.source.contains("is_sparse") && table.at("has_rows") != false;
      setting["direct"] = is_partial_update || !job_.options.bad_rows.empty();
    } else if (!attempt_.options.empty()) {
      return fail(copy_failure("source", "", "the input has no columns", "If it is a table, pass --format csv or --format jsonl."));
    }
  }
  if (needs_several_commits(job_) && table.at("has_rows") == false) return Next::kDeclined;
  // The attempt comes first, so that a later run finds the staging table.
  SLUICE_CHECK(note("setting", setting));
  SLUICE_CHECK(endpoints_.configure(attempt_));
  const Result<json::value> begun = step("begin");
  if (!begun) {
    std::ignore = discard();
    return fail(begun.error());
  }
  if (value_field(*begun, "direct") == is_direct()) return Next::kRun;
  if (is_partial_update) {
    SLUICE_CHECK(discard());
    return fail(copy_failure("destination", "", "some rows lack columns that others have, so this upsert needs a unique index on its key",
                             "Create that index, or give every row the same columns.")
                    .with("note", kLoadUnchanged));
  }
  setting["direct"] = !is_direct();
  SLUICE_CHECK(note("setting", setting));
  SLUICE_CHECK(endpoints_.configure(attempt_));
  return Next::kRun;
}

void LoadRun::run(bool shows_log) {
  if (resumes_ && !console_.json()) console_.warn(fmt::format("Resuming the copy that began at {}Z.", attempt_.began.substr(0, 19)));
  CopyWatch watch(console_, job_, endpoints_.sink(), [this](const CopyOutcome& outcome) {
    warnings_ = outcome.warnings;
    if (job_.options.replace && routes_records(job_))
      warnings_.emplace_back("--replace cannot empty the tables that the records choose, so any rows that they had are still there");
    const Result<void> settled = settle(outcome);
    work_.remove_if_unused();
    return settled ? ExitCode::kOk : console_.report(settled.error());
  });
  watch.expect_rows(number_or_zero(attempt_.plan, "rows"));
  watch.on_complete(std::bind_front(&LoadRun::complete, this));
  watch.run(endpoints_, shows_log);
}

Result<void> LoadRun::complete(pipeline::Supervisor& supervisor, const store::Store& store, const CopyOutcome& outcome) {
  if (!job_.paths.empty() && input_digest(job_.paths).value_or("") != attempt_.input)
    return fail(copy_failure("source", "", "the input has changed during the copy", "Run the command again."));
  const std::filesystem::path& file = job_.options.bad_rows;
  SLUICE_TRY(const std::uint64_t bad_rows, file.empty() ? Result<std::uint64_t>(0) : write_bad_rows(store, attempt_.run, file));
  const std::uint64_t rows = attempt_.plan.is_null() ? outcome.rows : number_or_zero(attempt_.plan, "rows") - bad_rows;
  const bool replaces_rows = job_.options.replace && attempt_.load.at("table").at("has_rows") != false;
  if (rows == 0 && bad_rows == 0 && !replaces_rows) return {};
  if (rows == 0)
    return fail(copy_failure("source", "", bad_rows == 0 ? "the input has no rows" : "every row was rejected; see " + file.string(), ""));
  attempt_.load.as_object()["bad_rows"] = bad_rows;
  SLUICE_CHECK(note("rows", rows));
  if (!is_direct()) return {};
  SLUICE_TRY(const auto action, supervisor.find_action(attempt_.run, "load_commit"));
  for (const bool commits : {false, true}) {
    const std::string arguments = json::serialize(json::object{{"rows", rows}, {"commit", commits}});
    SLUICE_TRY(const auto response, supervisor.act(attempt_.run, action, arguments, {.timeout = std::chrono::hours(24)}));
    if (!response) return fail(copy_failure("destination", response.error().code, response.error().text, response.error().hint));
    SLUICE_CHECK(commits ? note("is_published", true) : note("token", json::parse(*response).at("token")));
  }
  return {};
}

Result<void> LoadRun::settle(const CopyOutcome& outcome) {
  std::optional<Error> failure = outcome.failure;
  bool may_resume = !outcome.has_ended && !outcome.has_bad_input && !is_direct();
  if (!failure && !is_direct()) {
    const Result<json::value> published = step("publish", {{"rows", number_or_zero(attempt_.load, "rows")}});
    if (!published) failure = published.error();
    may_resume = failure && !has_cause(*failure, "load.refused");
  }
  if (!failure) return succeed();
  // The response to a commit may have been lost.
  const std::string found = value_field(attempt_.load, "rows").is_null() ? "none" : state().value_or("unknown");
  if (found == "published") return succeed();
  if (found == "unknown")
    return fail(std::move(failure->with("note", "the table has all of the new rows or none; run the same command again")));
  if (!may_resume) std::ignore = discard();
  return fail(std::move(
      failure->with("note", value_field(value_field(attempt_.load, "table"), "exists") == true ? kLoadUnchanged : "nothing was copied")));
}

// The attempt outlasts the summary, so that a command that has printed none can be repeated.
Result<void> LoadRun::succeed() {
  SLUICE_CHECK(note("is_published", true));
  if (const auto forgotten = step("forget"); !forgotten)
    warnings_.push_back("cannot drop this copy's tables sluice_load_*: " + forgotten.error().message());
  const auto is_superseded = [&](const CopyAttempt& other) {
    return value_field(other.load, "ends") == value_field(attempt_.load, "ends");
  };
  for (const std::string& run : work_.remove_abandoned(is_superseded)) {
    config::ConnectorConfig sink = endpoints_.sink();
    sink.key = run;
    std::ignore = endpoints_.act(sink, "destination", "load_target", {{"step", "forget"}});
  }
  print_summary();
  std::fflush(stdout);
  return work_.discard_attempt();
}

void LoadRun::print_summary() const {
  const std::uint64_t rows = number_or_zero(attempt_.load, "rows");
  const std::uint64_t bad_rows = number_or_zero(attempt_.load, "bad_rows");
  const std::string name = routes_records(job_) ? job_.table : std::string(attempt_.load.at("table").at("name").as_string());
  const std::string table = job_.schema.empty() ? name : job_.schema + "." + name;
  std::string text = fmt::format("Copied {} to {} in {}.", counted_noun(rows, "row"), table, job_.destination.shown);
  if (rows == 0 && attempt_.load.at("table").at("exists") != true) text = "The input has no rows, so no table was created.";
  const std::string file = job_.options.bad_rows.empty() ? "the earlier run's file" : job_.options.bad_rows.string();
  if (bad_rows > 0) text += fmt::format(" Set {} aside in {}.", counted_noun(bad_rows, "bad row"), file);
  for (const std::string& warning : console_.json() ? std::vector<std::string>() : warnings_) console_.warn("warning: " + warning);
  json::object result{{"rows", rows},
                      {"tables", json::object{{table, rows}}},
                      {"resumed", resumes_},
                      {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
                      {"warnings", json::value_from(warnings_)}};
  if (!attempt_.plan.is_null()) result["plan"] = attempt_.plan;
  if (!job_.options.bad_rows.empty()) result["bad_rows"] = bad_rows;
  console_.print_result(result, printable(text) + "\n");
}

}  // namespace sluice::app
