// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy_watch.hpp"

#include <algorithm>
#include <array>
#include <condition_variable>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/daemon/daemon.hpp"
#include "runtime/base/advice.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

using pipeline::ConnectorStatus;

// How long a connector may retry without moving a record. With --follow there is no limit.
constexpr std::chrono::seconds kCopyRetryLimit{10};
// The rest of the shutdown deadline must suffice to cancel a blocked sink.
constexpr std::chrono::seconds kCopyCatchUpLimit{5};
constexpr std::chrono::seconds kCopyCompanionPause{2};
// How often a followed copy prints its lag, if stderr is not a terminal.
constexpr std::chrono::seconds kCopyLagInterval{60};
constexpr std::size_t kCopyMessagesMax = 10;

// Warnings that do not mean that data is missing or wrong. Every other warning fails a copy.
constexpr auto kHarmlessCopyWarnings =
    std::to_array<std::string_view>({"file.polling", "mongodb.collation", "mysql.collation", "mysql.durability", "mysql.replica"});

// The destination keeps the original of such a value, so the copy succeeds and names the column.
bool is_misfit_condition(const plugin::Condition& condition) {
  return condition.code == "value.rounded" || condition.code == "value.replaced";
}

// Drops each sentence that advises managing a connector, because a copy's connectors end with it.
std::string without_daemon_advice(std::string_view hint) {
  std::string kept;
  while (!hint.empty()) {
    const std::string_view sentence = hint.substr(0, std::min(hint.find(". "), hint.size()) + 1);
    hint.remove_prefix(std::min(sentence.size() + 1, hint.size()));
    if (!advises_command(sentence, "sluice connector") && std::ranges::count(advised_names(sentence), "failure.record") == 0)
      add_advice(kept, sentence);
  }
  return kept;
}

// A resumed copy has the conditions of its earlier runs, which its log lacks.
void add_misfit_warnings(const ConnectorStatus& status, std::vector<std::string>& warnings) {
  for (const plugin::Condition& condition : status.conditions | std::views::filter(is_misfit_condition)) {
    std::erase_if(warnings, [&](const std::string& logged) { return logged.contains(condition.text); });
    warnings.push_back(fmt::format("{}. {}", condition.text, without_daemon_advice(condition.hint)));
  }
}

// The notices of a one-time read; see connectors/lib/cdc/one_time_codes.hpp.
constexpr std::string_view kCopyRestartedCode = "snapshot.restarted";
constexpr std::string_view kCopyMixedCode = "snapshot.mixed";

// These can be mere notices, because a daemon expects its input to change.
constexpr auto kFatalCopyNotices =
    std::to_array<std::string_view>({"file.compressed", "file.no_match", "s3.no_objects", "s3.object_changed", kCopyMixedCode});

struct CopyProblem {
  std::string_view side;
  std::string code;
  std::string text;
  std::string hint;
  bool is_left_behind = false;  // the destination has rows of a table that has vanished during a one-time read
};

std::string_view copy_side_of(const ConnectorStatus& status) {
  return status.key == "source" ? "source" : "destination";
}

bool fails_copy(const plugin::Condition& condition, const CopyJob& job) {
  if (condition.code == kCopyRestartedCode) return job.logs_changes();
  if (condition.code == pipeline::kSinkBehindCode) return false;
  if (condition.severity == plugin::Severity::kError) return true;
  if (job.options.follow || is_misfit_condition(condition)) return false;
  if (std::ranges::count(kFatalCopyNotices, condition.code) > 0) return true;
  return condition.severity == plugin::Severity::kWarning && std::ranges::count(kHarmlessCopyWarnings, condition.code) == 0;
}

// The error that a connector is retrying, if any.
const pipeline::Problem* retried_problem(const ConnectorStatus& status) {
  for (const pipeline::PartitionStatus& partition : status.partitions) {
    if (partition.problem) return &*partition.problem;
  }
  const bool retries =
      status.state == pipeline::State::kRetrying || status.state == pipeline::State::kConnecting || status.state == pipeline::State::kError;
  return retries && status.last_error ? &*status.last_error : nullptr;
}

// The advice for a one-time read that cannot give the destination a single snapshot. Empty for any other problem.
std::string snapshot_hint(const CopyProblem& problem, const CopyJob& job) {
  if (problem.code == "snapshot.interrupted" && !job.logs_changes()) {
    return fmt::format("Fix the cause, and run the same command again.{}",
                       job.destination.is_database() ? " With --follow --replace, a copy continues after a failure instead." : "");
  }
  std::string again = job.can_replace() ? "Copy it again with --fresh --replace." : "Delete the copied rows, then pass --fresh.";
  if (problem.code.starts_with("snapshot.") || (job.reads_sqlite && advises_command(problem.hint, "sluice state"))) return again;
  return problem.is_left_behind ? "Remove that table from the destination. " + again : "";
}

// Replaces advice about a daemon's settings and commands with this command's.
std::string copy_hint(const CopyProblem& problem, const CopyJob& job, const CopyEndpoints& endpoints) {
  if (std::string hint = snapshot_hint(problem, job); !hint.empty()) return hint;
  // If the destination is not a database, --format describes the output.
  const bool takes_format = job.destination.is_database();
  if (problem.code == "s3.directory_not_empty") return std::string(error_info(CopyErrc::kNotEmpty).explanation);
  if (problem.code.ends_with(".unreadable"))
    return fmt::format("Correct the file, or describe it with {}--source-option KEY=VALUE.", takes_format ? "--format or " : "");
  if (problem.code == "s3.object_changed") return "Copy it again with --replace.";
  if (problem.code == "mongodb.position_lost") return "Enlarge the oplog, and copy it again with --fresh --replace.";
  if (problem.code == "postgres.triggers")
    return "Copy it again with --replace as the table's owner, or accept the effects with --destination-option fire_triggers=true.";
  if (problem.code == "mysql.triggers") return "Drop the trigger, copy it again with --replace, and then create the trigger.";
  if (problem.code.ends_with(".column_retyped")) return "Copy it again with --replace --source-option csv.infer_types=false.";
  if (problem.code == "clickhouse.missing_column") return "For a table of your own, pass --destination-option id_column= with no value.";
  if (problem.code == "record.invalid_json")
    return fmt::format("If the file is a table, pass {}.", takes_format ? "--format csv" : "--source-option format=csv");
  return endpoints.with_options(problem.side == "source" ? endpoints.source() : endpoints.sink(), without_daemon_advice(problem.hint));
}

void add_copy_problems(const ConnectorStatus& status, const CopyJob& job, bool has_timed_out, std::vector<CopyProblem>& problems) {
  const std::string_view side = copy_side_of(status);
  const pipeline::Problem* const error = has_timed_out || has_failed_for_good(status) ? retried_problem(status) : nullptr;
  if (error != nullptr) {
    // The sink stops at a rejected record, after committing all earlier ones.
    const bool names_row = error->scope == "record" && !job.source.is_database() && status.partitions.size() == 1;
    const std::string row = names_row ? fmt::format("row {} of the input: ", status.partitions.front().committed_records() + 1) : "";
    problems.push_back({side, error->code, row + error->text, error->hint});
  } else if (has_failed_for_good(status)) {
    problems.push_back({side, "", "the connector has failed", ""});
  }
  for (const plugin::Condition& condition : status.conditions) {
    const bool is_left_behind = condition.code.ends_with(".snapshot") && condition.severity == plugin::Severity::kWarning;
    if (fails_copy(condition, job)) problems.push_back({side, condition.code, condition.text, condition.hint, is_left_behind});
  }
  for (const plugin::TableStatus& table : status.tables) {
    const auto is_reported = [&](const CopyProblem& problem) { return !table.text.empty() && problem.text.contains(table.text); };
    if (table.is_held() && std::ranges::none_of(problems, is_reported))
      problems.push_back({side, "", fmt::format("table {}: {}", table.name, table.text), table.hint});
  }
  client::Accounting accounting = status.source ? status.source->accounting : client::Accounting{};
  for (const pipeline::PartitionStatus& partition : status.partitions) accounting += partition.accounting;
  if (!job.options.bad_rows.empty()) accounting.dead_lettered = 0;
  if (const std::uint64_t lost = accounting.dead_lettered + accounting.skipped + accounting.expired; lost > 0)
    problems.push_back({side, "", fmt::format("{} could not be delivered", counted_noun(lost, "record")), ""});
}

}  // namespace

CopyWatch::CopyWatch(const Console& console, const CopyJob& job, const config::ConnectorConfig& sink, Finish finish)
    : console_(console), job_(job), sink_(sink), finish_(std::move(finish)), line_(console) {}

void CopyWatch::hold_sink(std::string key, std::function<Result<void>()> prepare) {
  held_sink_ = std::move(key);
  prepare_sink_ = std::move(prepare);
}

void CopyWatch::run(const CopyEndpoints& endpoints, bool shows_log) {
  endpoints_ = &endpoints;
  logging::divert([this, shows_log](logging::Level level, std::string_view connector, std::string_view message) {
    if (shows_log) fmt::print(stderr, "{:<5} [{}] {}\n", logging::to_string(level), connector, message);
    on_log(level, connector, message);
  });
  run_daemon(console_,
             {.config = endpoints.config_file(), .until_drained = !job_.options.follow, .observer = this, .plugins = endpoints.plugins()});
}

Result<void> CopyWatch::start(pipeline::Supervisor& supervisor, const store::Store& store) {
  supervisor_ = &supervisor;
  store_ = &store;
  if (check_) SLUICE_CHECK(check_(store));
  check_ = nullptr;
  if (job_.follows_database()) catch_up_.emplace(supervisor, store, sink_);
  return held_sink_.empty() ? Result<void>() : store.connectors.set_paused(held_sink_, true);
}

bool CopyWatch::release_sink_if_ready(const ConnectorStatus& source) {
  if (find_failure({&source, 1})) return false;
  const bool is_ready = job_.options.follow
                            ? source.source && source.source->in > 0
                            : source.input == pipeline::Input::kFinished ||
                                  std::ranges::count(source.conditions, pipeline::kSinkBehindCode, &plugin::Condition::code) > 0;
  // Two checks must agree, because the first may have read the conditions before the source's last commit.
  if (!std::exchange(source_was_ready_, is_ready) || !is_ready) return true;
  const bool is_empty = !source.source || source.source->in == 0;
  Result<void> released = is_empty ? Result<void>(fail(copy_failure("source", "", "the input has no rows", ""))) : prepare_sink_();
  if (released) released = supervisor_->resume(std::exchange(held_sink_, {}));
  if (!released) outcome_.failure = released.error();
  return released.has_value();
}

bool CopyWatch::fails_for_guessed_header() {
  const std::lock_guard lock(mutex_);
  if (guessed_header_.empty()) return false;
  outcome_.has_bad_input = true;
  outcome_.failure = copy_failure("source", "", guessed_header_, "The skipped lines may be data. Pass --source-option csv.header_line=N.");
  return true;
}

void CopyWatch::show_new_problems(std::span<const ConnectorStatus> statuses) {
  std::vector<CopyProblem> problems;
  for (const ConnectorStatus& status : statuses) add_copy_problems(status, job_, /*has_timed_out=*/false, problems);
  std::set<std::string> shown;
  for (const CopyProblem& problem : problems) {
    // A text can contain a count that keeps changing.
    std::string identity = problem.text;
    std::erase_if(identity, [](char c) { return c >= '0' && c <= '9'; });
    if (!shown.insert(identity).second || shown_problems_.contains(identity)) continue;
    const std::lock_guard lock(mutex_);
    line_.clear();
    console_.warn(fmt::format("error: {}: {}", problem.side, problem.text));
    if (const std::string hint = copy_hint(problem, job_, *endpoints_); !hint.empty()) console_.warn("  " + hint);
  }
  if (shown_problems_.empty() && !shown.empty()) {
    const std::lock_guard lock(mutex_);
    console_.warn("The copy keeps running while you fix this. Ctrl-C stops it.");
  }
  shown_problems_ = std::move(shown);
}

void CopyWatch::count(std::span<const ConnectorStatus> statuses) {
  std::uint64_t delivered = 0;
  for (const ConnectorStatus& status : statuses) {
    for (const pipeline::PartitionStatus& partition : status.partitions) delivered += partition.accounting.delivered;
    if (status.type != config::ConnectorType::kSource) continue;
    note_start_over(status);
    // A table can have fewer rows after a one-time read has started over.
    for (const plugin::TableStatus& table : status.tables)
      outcome_.tables[table.name] = std::max(job_.options.follow ? outcome_.tables[table.name] : 0, table.rows_done);
  }
  if (delivered > outcome_.delivered) failing_since_.clear();
  outcome_.delivered = std::max(outcome_.delivered, delivered);
  // A database's records include markers.
  const bool counts_tables = job_.source.is_database() && !job_.options.follow;
  outcome_.rows = counts_tables ? 0 : outcome_.delivered;
  for (const auto& [name, rows] : outcome_.tables) outcome_.rows += counts_tables ? rows : 0;
  latest_.assign(statuses.begin(), statuses.end());
}

void CopyWatch::note_start_over(const ConnectorStatus& source) {
  if (outcome_.has_started_over || std::ranges::count(source.conditions, kCopyRestartedCode, &plugin::Condition::code) == 0) return;
  outcome_.has_started_over = true;
  meter_ = {};
  if (console_.json() || job_.logs_changes()) return;
  const std::lock_guard lock(mutex_);
  line_.clear();
  console_.warn("The read of the source was interrupted. The copy has started over, so that all tables show one moment.");
}

// The job itself reports an outage or a held table. A --finish does not wait for them, because the application is stopped.
Result<void> CopyWatch::run_companion(const std::stop_token& stop) {
  for (std::string shown;;) {
    Result<void> done = companion_(remote_in_process(router_, stop), stop);
    if (done || (!done.error().is(http::Errc::kRemoteUnavailable) && done.error().code() != "mirror.not_ready")) return done;
    if (job_.options.finish) return done;
    if (done.error().is(http::Errc::kRemoteUnavailable) && std::exchange(shown, done.error().message()) != done.error().message())
      console_.warn("warning: cannot prepare the end of the copy yet: " + printable(shown));
    std::mutex mutex;
    std::unique_lock lock(mutex);
    if (std::condition_variable_any().wait_for(lock, stop, kCopyCompanionPause, [&] { return stop.stop_requested(); })) return done;
  }
}

bool CopyWatch::tend_companion(std::span<const ConnectorStatus> statuses) {
  if (companion_result_.valid()) {
    if (companion_result_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return true;
    companion_ = nullptr;
    if (const Result<void> done = companion_result_.get(); !done) outcome_.failure = done.error();
    return !outcome_.failure && !job_.options.finish;
  }
  const auto is_ready = [this](const ConnectorStatus& status) {
    if (status.type == config::ConnectorType::kSink)
      return status.state == pipeline::State::kRunning || status.state == pipeline::State::kPaused;
    return status.state == pipeline::State::kRunning && (!status.tables.empty() || !expects_tables_) &&
           std::ranges::all_of(status.tables, &plugin::TableStatus::is_streaming);
  };
  if (!companion_ || statuses.size() < 2 || !std::ranges::all_of(statuses, is_ready)) return true;
  const std::lock_guard lock(mutex_);
  line_.clear();
  companion_result_ = std::async(std::launch::async, [this] { return run_companion(companion_stop_.get_token()); });
  return true;
}

bool CopyWatch::observe(std::span<const ConnectorStatus> statuses) {
  const Steady::time_point now = Steady::now();
  count(statuses);
  show_progress(statuses, now);
  if (fails_for_guessed_header() || (outcome_.has_started_over && job_.logs_changes())) return false;
  const auto source = std::ranges::find(statuses, config::ConnectorType::kSource, &ConnectorStatus::type);
  if (!held_sink_.empty() && source != statuses.end() && !release_sink_if_ready(*source)) return false;
  if (!tend_companion(statuses)) return false;
  if (job_.options.follow && !job_.options.finish) {
    show_new_problems(statuses);
    return true;
  }
  for (const ConnectorStatus& status : statuses) {
    const auto has_backlog = [](const pipeline::PartitionStatus& partition) { return partition.lag_records > 0; };
    const bool is_blocked = job_.options.finish ? find_failure({&status, 1}).has_value()
                                                : !error_causes(status).empty() && std::ranges::any_of(status.partitions, has_backlog);
    if (retried_problem(status) == nullptr && !is_blocked) {
      failing_since_.erase(status.key);
    } else if (now - failing_since_.try_emplace(status.key, now).first->second >= kCopyRetryLimit) {
      has_timed_out_ = true;
    }
  }
  return !has_timed_out_;
}

void CopyWatch::show_progress(std::span<const ConnectorStatus> statuses, Steady::time_point now) {
  const bool logs_lag = job_.follows_database() && !line_.is_terminal() && !console_.json() && now - lag_shown_at_ >= kCopyLagInterval;
  // The companion shows its own progress.
  if (!logs_lag && (!line_.is_due() || companion_result_.valid())) return;
  std::int64_t lag_ms = 0;
  std::string line;
  std::uint64_t total = expected_rows_;
  std::uint64_t waiting = 0;
  std::string note;
  for (const ConnectorStatus& status : statuses) {
    for (const pipeline::PartitionStatus& partition : status.partitions) waiting += partition.lag_records;
    if (const pipeline::Problem* const problem = retried_problem(status)) note = "; retrying: " + problem->text;
    for (const plugin::TableStatus& table : status.tables) lag_ms = std::max(lag_ms, table.lag_ms);
    if (status.type != config::ConnectorType::kSource || status.tables.empty()) continue;
    const auto is_read = [](const plugin::TableStatus& table) { return table.is_streaming() || table.state == "done"; };
    for (const plugin::TableStatus& table : status.tables) total += is_read(table) ? table.rows_done : table.rows_total;
    line += fmt::format(", {} of {} read", std::ranges::count_if(status.tables, is_read), counted_noun(status.tables.size(), "table"));
  }
  if (job_.options.follow && waiting > 0) line += fmt::format(", {} waiting", counted_noun(waiting, "record"));
  if (job_.follows_database()) line += fmt::format(", lag {:.1f}s", static_cast<double>(lag_ms) / 1000);
  if (waiting == 0 && note.empty() && job_.options.follow) note = "; following";
  const char* const unit = job_.follows_database() ? "record" : "row";
  // The delivered records include those of an abandoned snapshot.
  const std::uint64_t copied = outcome_.has_started_over ? outcome_.rows - std::min(waiting, outcome_.rows) : outcome_.delivered;
  if (note.empty() && (!job_.options.follow || copied < total)) line.insert(0, meter_.sample(copied, total, unit, now));
  const std::lock_guard lock(mutex_);
  line = fmt::format("{} copied{}{}", counted_noun(copied, unit), line, note);
  logs_lag ? console_.warn(printable(line)) : line_.show(line);
  lag_shown_at_ = now;
}

std::optional<Error> CopyWatch::find_failure(std::span<const ConnectorStatus> statuses) const {
  std::vector<CopyProblem> problems;
  for (const ConnectorStatus& status : statuses) add_copy_problems(status, job_, has_timed_out_, problems);
  if (problems.empty()) return std::nullopt;
  // A source that fails before its first row creates no topic.
  if (problems.size() > 1 && problems.front().code == "pipeline.no_matching_topic") problems.erase(problems.begin());
  const CopyProblem& first = problems.front();
  Error error = copy_failure(first.side, first.code, first.text, copy_hint(first, job_, *endpoints_));
  for (std::size_t i = 1; i < std::min(problems.size(), kCopyMessagesMax); ++i)
    error.with(fmt::format("error {} of {}", i + 1, problems.size()), fmt::format("{}: {}", problems[i].side, problems[i].text));
  return error;
}

bool CopyWatch::conclude(const EndedJob& job) {
  count(job.statuses);
  outcome_.has_ended = !has_timed_out_;
  if (!fails_for_guessed_header() && !outcome_.failure) outcome_.failure = find_failure(job.statuses);
  if (!outcome_.failure && (job.skipped > 0 || has_timed_out_))
    outcome_.failure = Error(CopyErrc::kFailed, "not all records were delivered");
  for (const ConnectorStatus& status : job.statuses) {
    for (const plugin::Condition& condition : status.conditions)
      outcome_.has_bad_input |= condition.code.ends_with(".unreadable") || condition.code == "s3.object_changed";
  }
  if (!outcome_.failure && complete_) {
    if (const Result<void> completed = complete_(*supervisor_, *store_, outcome_); !completed) outcome_.failure = completed.error();
  }
  return !outcome_.failure;
}

void CopyWatch::before_stop() {
  companion_stop_.request_stop();
  if (companion_result_.valid()) companion_result_.wait();
  if (!catch_up_ || job_.options.finish || outcome_.has_ended || latest_.empty() || find_failure(latest_)) return;
  outcome_.is_caught_up = catch_up_->wait(Steady::now() + kCopyCatchUpLimit);
  count(supervisor_->list());
}

void CopyWatch::after_stop() {
  // s3_sink commits its open files when it stops.
  if (catch_up_ && (!job_.destination.is_database() || job_.logs_changes())) outcome_.is_caught_up = catch_up_->is_committed();
}

ExitCode CopyWatch::finish(ExitCode code) {
  if (check_) return code;  // the daemon has reported why it did not start
  const bool was_signalled = !outcome_.has_ended && !has_timed_out_;
  if (was_signalled && job_.options.follow && !job_.options.finish && !outcome_.failure && !latest_.empty()) {
    outcome_.failure = find_failure(latest_);
  } else if (!outcome_.failure && (was_signalled || code != ExitCode::kOk)) {
    outcome_.failure = Error(CopyErrc::kInterrupted, "the copy has stopped before its end");
  }
  {
    const std::lock_guard lock(mutex_);
    line_.clear();
    outcome_.warnings = logged_;
  }
  for (const ConnectorStatus& status : latest_) add_misfit_warnings(status, outcome_.warnings);
  const ExitCode result = finish_(std::move(outcome_));
  return result == ExitCode::kOk || code == ExitCode::kOk ? result : code;
}

void CopyWatch::on_log(logging::Level level, std::string_view connector, std::string_view message) {
  // The daemon's own warnings concern its API and its recovery after a kill.
  if (level < (connector.empty() ? logging::Level::kError : logging::Level::kWarn)) return;
  const auto has_code = [&](std::string_view code) { return message.contains(fmt::format(" [{}]", code)); };
  if (!job_.options.bad_rows.empty() && has_code("pipeline.dead_lettered")) return;
  if (job_.options.replace && has_code("mirror.replaced_rows")) return;
  if (has_code(pipeline::kSinkBehindCode) && !job_.options.follow) return;
  const std::string text =
      connector.empty() ? std::string(message)
                        : fmt::format("{}: {}", connector.substr(0, connector.find('/')) == "source" ? "source" : "destination", message);
  const std::lock_guard lock(mutex_);
  if (has_code("csv.guessed_header") && !job_.options.follow) {
    guessed_header_ = message;
  } else if (connector.empty() || job_.options.follow) {
    line_.clear();
    console_.warn(fmt::format("{}: {}", level == logging::Level::kError ? "error" : "warning", text));
  } else if (logged_.size() < kCopyMessagesMax) {
    logged_.push_back(text);
  }
}

}  // namespace sluice::app
