// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy_run.hpp"

#include <cstdio>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/clock.hpp"
#include "runtime/app/commands/copy/batch_writes.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/source_snapshot.hpp"
#include "runtime/app/commands/copy/staged_file.hpp"
#include "runtime/app/commands/copy/staged_table.hpp"
#include "runtime/app/commands/copy/table_loads.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/daemon/heap_trimmer.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace json = boost::json;

Result<CopyAttempt> CopyRun::new_attempt(const std::optional<CopyAttempt>& earlier) const {
  const CopyJob& job = state_.job;
  SLUICE_TRY(std::string input, job.paths.empty() || job.options.follow ? Result<std::string>("") : digest_of_input(job));
  return CopyAttempt{.run = random_copy_name(job.run_prefix()),
                     .slot = earlier ? earlier->slot : state_.work.slot_name(),
                     .began = format_rfc3339(system_clock().wall()),
                     .input = std::move(input),
                     .replaces = job.options.replace,
                     .appends = job.options.append,
                     .starts_over = true,
                     .edition = job.request.edition,
                     .options = plan_options(job.options)};
}

Result<bool> CopyRun::describe(std::unique_ptr<Publication> publication, const CopyAttempt& attempt) {
  publication_ = std::move(publication);
  state_.attempt = attempt;
  const bool has_work = publication_->adopt();
  SLUICE_CHECK(state_.configure());
  if (!has_work) return false;
  SLUICE_TRY(table_, publication_->describe());
  return true;
}

Result<Publication::Earlier> CopyRun::resume(const CopyAttempt& earlier, const CopyAttempt& wanted) {
  SLUICE_TRY(const bool has_work, describe(earlier.load ? make_staged_table(state_) : make_batch_writes(state_), earlier));
  return has_work ? publication_->resume(wanted) : Result<Publication::Earlier>(Publication::Earlier::kPublished);
}

Result<void> CopyRun::describe_new(const CopyAttempt& wanted) {
  const CopyJob& job = state_.job;
  // Such a load is one transaction only if it has rows to replace.
  const bool prefers_batches = job.is_sql_load() && needs_several_commits(job);
  if (job.is_sql_load() && (!prefers_batches || job.options.replace)) {
    SLUICE_CHECK(describe(make_staged_table(state_), wanted));
    if (!prefers_batches || table_.may_have_rows()) return {};
  }
  SLUICE_CHECK(describe(job.file_format.empty() ? make_batch_writes(state_) : make_staged_file(state_), wanted));
  return {};
}

Result<std::optional<LoadPlan>> CopyRun::plan() {
  if (!state_.job.reads_files_once() || !setting_against_plan(state_.job).empty()) return std::nullopt;
  SLUICE_TRY(LoadPlan planned, survey_input(state_.console, state_.job, endpoints_, table_));
  return planned;
}

Result<std::optional<ExitCode>> CopyRun::prepare() {
  const CopyJob& job = state_.job;
  const bool may_resume = job.file_format.empty() && !job.options.dry_run;
  SLUICE_TRY(const std::optional<CopyAttempt> earlier, may_resume ? state_.work.attempt() : Result<std::optional<CopyAttempt>>());
  if (job.options.finish && !earlier) {
    return fail(Error(CopyErrc::kFailed, "there is no unfinished copy with these addresses and options")
                    .with("hint", "It may be finished already. To begin one, pass --follow instead of --finish."));
  }
  SLUICE_TRY(const CopyAttempt wanted, new_attempt(earlier));
  if (earlier) {
    SLUICE_TRY(const Publication::Earlier found, resume(*earlier, wanted));
    if (found == Publication::Earlier::kResumed) return std::nullopt;
    if (found == Publication::Earlier::kPublished) return publish({.has_ended = true});
  }
  SLUICE_CHECK(describe_new(wanted));
  if (job.options.dry_run) {
    SLUICE_CHECK(show_plan());
    return ExitCode::kOk;
  }
  SLUICE_CHECK(publication_->check_may_fill());
  SLUICE_CHECK(state_.work.discard_attempt());
  SLUICE_TRY(const std::optional<LoadPlan> planned, plan());
  SLUICE_TRY(const bool has_work, publication_->begin(planned));
  if (has_work) return std::nullopt;
  return publish({.has_ended = true});
}

Result<void> CopyRun::show_plan() {
  const CopyJob& job = state_.job;
  if (job.is_sql_load()) SLUICE_CHECK(publication_->check_may_fill());
  SLUICE_TRY(const std::optional<LoadPlan> planned, plan());
  json::object shown;
  std::string text;
  std::vector<std::string> notes = publication_->notes();
  if (planned) {
    shown = planned->shown;
    text = planned->text;
  } else if (!job.reads_files()) {
    const std::vector<std::string> tables = endpoints_.source_tables();
    shown = {{"tables", json::value_from(tables)}};
    text = fmt::format("Plan: copy {} to {}.\n", counted_noun(tables.size(), "table"), printable(job.destination.shown));
    for (const std::string& table : tables) text += fmt::format("  {}\n", printable(table));
  } else {
    const std::string setting = setting_against_plan(job);
    notes.push_back(fmt::format("With {}, the sink decides the columns and their types.",
                                setting.empty() ? "--follow" : "--destination-option " + setting));
    shown = {{"table", table_.name}, {"mode", load_mode(job.options)}, {"columns", json::array()}};
    text = fmt::format("Plan: load the input into {}.\n", printable(table_.name));
  }
  for (const std::string& note : notes) {
    (shown["notes"].is_array() ? shown["notes"].get_array() : shown["notes"].emplace_array()).emplace_back(note);
    text += printable(note) + "\n";
  }
  print_copy_result(state_.console, job, json::object{{"dry_run", true}, {"plan", shown}}, text + "Nothing was copied.\n");
  return {};
}

void CopyRun::fill(bool shows_log) {
  const CopyJob& job = state_.job;
  if (state_.resumes && !state_.console.json() && !job.options.finish) {
    const bool follows_into_files = job.options.follow && !job.destination.is_database();
    state_.console.warn(fmt::format("Resuming the copy that began at {}Z.{}", state_.attempt.began.substr(0, 19),
                                    follows_into_files ? " If you have deleted any of its files, run it with --fresh instead." : ""));
  }
  CopyWatch watch(state_.console, job, endpoints_.sink(), [this](CopyOutcome outcome) { return publish(std::move(outcome)); });
  watch.expect_rows(number_or_zero(state_.attempt.plan, "rows"));
  publication_->accompany(watch);
  if (job.output.format == "parquet") map_large_buffers();
  watch.run(endpoints_, shows_log);
}

ExitCode CopyRun::publish(CopyOutcome outcome) {
  const Console& console = state_.console;
  std::vector<std::string>& warnings = state_.warnings;
  const std::vector<std::string> of_job = outcome.warnings;
  const SnapshotReport snapshot = report_snapshot(state_.job, state_.attempt, outcome);
  if (!snapshot.warning.empty()) warnings.push_back(snapshot.warning);
  const Result<CopySummary> summary = publication_->publish(std::move(outcome));
  if (summary) warnings.insert(warnings.begin(), of_job.begin(), of_job.end());
  for (const std::string& warning : console.json() ? std::vector<std::string>() : warnings) console.warn("warning: " + warning);
  if (!summary) {
    state_.work.remove_if_unused();
    return console.report(summary.error());
  }
  json::object result{{"rows", summary->rows},
                      {"tables", summary->tables},
                      {"resumed", state_.resumes},
                      {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
                      {"warnings", json::value_from(warnings)}};
  if (!state_.attempt.plan.is_null()) result["plan"] = state_.attempt.plan;
  result.insert(summary->details.begin(), summary->details.end());
  result.insert(snapshot.json.begin(), snapshot.json.end());
  print_copy_result(console, state_.job, result, summary->text + snapshot.text);
  std::fflush(stdout);
  const Result<void> released = publication_->release();
  state_.work.remove_if_unused();
  return released ? ExitCode::kOk : console.report(released.error());
}

}  // namespace sluice::app
