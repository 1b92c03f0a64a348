// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/verify_schedule.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <pthread.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/daemon/local_api.hpp"
#include "runtime/app/shell_word.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/modules/mirror/commands/small_tables.hpp"
#include "runtime/modules/mirror/commands/survey.hpp"
#include "runtime/modules/mirror/commands/table_verifier.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kFirstSweepRetry = std::chrono::minutes(1);
constexpr unsigned kSweepRetryDoublingsMax = 6;
constexpr std::chrono::seconds kLedgerSyncInterval{30};
constexpr std::size_t kVerifyNotesMax = 10;
constexpr std::size_t kVerifyNoteBytesMax = 1024;

// What keeps a table from being equal although none of its rows is known to differ. `mismatch`: only a difference of the definitions.
std::optional<MirrorProblem> obstacle_of(const TableReport& report, bool mismatch) {
  if (report.problem) return mismatch && report.obstacle != TableReport::Obstacle::kMismatch ? std::nullopt : report.problem;
  for (const boost::json::value& column : report.plan.skipped_columns) {
    if (mismatch && changes::field_of(column, "mismatch") != true) continue;
    return MirrorProblem{.text = fmt::format("column {}: {}", raw_field(column, "name"), raw_field(column, "problem")),
                         .hint = mismatch ? "Correct the target's table, or list the column in the source's `exclude_columns`." : ""};
  }
  return mismatch ? std::nullopt : std::optional(MirrorProblem{.text = report.summary()});
}

// Whether everything that can be compared was equal.
bool has_no_finding(const TableReport& report) {
  return report.comparison.complete && report.comparison.findings.empty() && !obstacle_of(report, /*mismatch=*/true);
}

}  // namespace

void VerifySchedule::tick(const std::stop_token& shutdown) {
  if (is_sweeping_) return;
  if (thread_.joinable()) thread_.join();
  if (pass_ms_ == 0) {
    const VerifyHistory history = ledger_->history(source_.key);
    pass_ms_ = history.pass_ms;
    is_pass_open_ = history.is_pass_open;
  }
  const std::int64_t now = verify_clock_ms();
  const std::int64_t interval = sink_.verify.interval.count();
  // The second comparison recovers from a clock that was wrong.
  if (now - pass_ms_ >= interval || pass_ms_ - now >= interval) {
    is_pass_open_ = std::exchange(pass_ms_, now) != 0;
    unfinished_sweeps_ = 0;
    retry_at_ = {};
    ledger_->edit(source_.key, [now, is_open = is_pass_open_](VerifyHistory& history) {
      history.pass_ms = now;
      history.is_pass_open = is_open;
    });
    sync_ledger(/*now=*/true);
  }
  if (!is_pass_open_ || system_clock().monotonic() < retry_at_) return;
  is_sweeping_ = true;
  thread_ = std::jthread([this, shutdown](const std::stop_token& own) {
    pthread_setname_np(pthread_self(), "sluice-verify");
    std::stop_source either;
    const std::stop_callback on_shutdown(shutdown, [&either] { either.request_stop(); });
    const std::stop_callback on_own(own, [&either] { either.request_stop(); });
    run(either.get_token());
    is_sweeping_ = false;
  });
}

void VerifySchedule::run(const std::stop_token& stop) {
  suspected_before_ = std::exchange(suspected_, {});
  Result<bool> finished = false;
  try {
    finished = sweep(stop);
  } catch (const std::exception& error) {
    finished = fail(Errc::kInternal, error.what());
  }
  if (!finished && !stop.stop_requested() && confirm("")) note("", plugin::Severity::kInfo, MirrorProblem::of(finished.error()));
  if (finished.value_or(false)) {
    is_pass_open_ = false;
    ledger_->edit(source_.key, [](VerifyHistory& history) { history.is_pass_open = false; });
  }
  retry_at_ = system_clock().monotonic() + kFirstSweepRetry * (1U << std::min(unfinished_sweeps_++, kSweepRetryDoublingsMax));
  sync_ledger(/*now=*/true);
}

Result<bool> VerifySchedule::sweep(const std::stop_token& stop) {
  const MirrorOptions options{.source = source_.key, .sink = sink_.key, .tables = {}, .rows_per_second = sink_.verify.rows_per_second};
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(remote_in_process(router_, stop), options, stop));
  SLUICE_TRY(const std::optional<StaleReplica> stale, await_replica(mirror));
  if (stale) {
    if (confirm("")) note("", stale->is_stopped ? plugin::Severity::kWarning : plugin::Severity::kInfo, stale->problem);
    return false;
  }
  SLUICE_TRY(Survey survey, survey_source(mirror));
  SLUICE_TRY(std::vector<MirroredTable> tables, due_tables(std::move(survey.tables)));
  bool finished = survey.problems.empty();
  if (finished) {
    clear_note("");
  } else {
    note("", plugin::Severity::kWarning, survey.problems.front());
  }
  ReadPace pace(options.rows_per_second);
  SLUICE_TRY(tables, check_small_tables(mirror, std::move(tables), pace));
  for (const MirroredTable& table : tables) {
    TableVerifier verifier(mirror, table, pace, [](const std::string& /*step*/) {});
    SLUICE_TRY(const bool is_final, check_table(mirror, table, verifier));
    finished = finished && is_final;
    sync_ledger(/*now=*/false);
  }
  return finished;
}

// An interrupted table comes first, and then the table that has waited longest.
Result<std::vector<MirroredTable>> VerifySchedule::due_tables(std::vector<MirroredTable> tables) {
  pipeline::KnownSink reader;
  for (const config::StreamConfig& stream : sink_.streams) reader.streams.push_back(stream.name);
  const client::TopicName& own = source_.streams.front().name;
  const auto is_read = [&](const MirroredTable& table) {
    return reader.reads({own.stream, table.topic.empty() ? own.topic : table.topic});
  };
  // A transform can route a table to any topic, and a table that is not captured has none.
  if (!has_transforms()) {
    const bool reads_any = std::ranges::any_of(tables, is_read);
    std::erase_if(tables, [&](const MirroredTable& table) { return !is_read(table) && !(reads_any && table.columns.empty()); });
  }
  std::vector<std::string> labels(tables.size());
  std::ranges::transform(tables, labels.begin(), &MirroredTable::label);
  SLUICE_CHECK(ledger_->retain(source_.key, labels));
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(notes_, [&](const auto& item) { return !item.first.empty() && std::ranges::count(labels, item.first) == 0; });
  }
  VerifyHistory history = ledger_->history(source_.key);
  const std::int64_t now = verify_clock_ms();
  const auto checked_ms = [&](const MirroredTable& table) {
    const VerifyHistory::Table& known = history.tables[table.label()];
    if (!known.bookmark.plan.empty()) return std::int64_t{-1};
    return known.checked_ms > now ? std::int64_t{0} : known.checked_ms;
  };
  std::erase_if(tables, [&](const MirroredTable& table) { return checked_ms(table) >= pass_ms_; });
  std::ranges::sort(tables, {}, [&](const MirroredTable& table) { return std::pair(checked_ms(table), table.label()); });
  return tables;
}

Result<std::vector<MirroredTable>> VerifySchedule::check_small_tables(const RemoteMirror& mirror, std::vector<MirroredTable> tables,
                                                                      ReadPace& pace) {
  VerifyHistory history = ledger_->history(source_.key);
  std::vector<MirroredTable> unstarted = tables;
  std::erase_if(unstarted, [&](const MirroredTable& table) { return !history.tables[table.label()].bookmark.plan.empty(); });
  CompareWorkers workers(mirror.options());
  for (std::size_t i = 0; i < unstarted.size(); i += kTablesComparedTogether) {
    const auto group = std::span(unstarted).subspan(i, std::min(kTablesComparedTogether, unstarted.size() - i));
    compare_started_ms_ = verify_clock_ms();
    const auto equal = find_equal_small_tables(mirror, group, pace, workers);
    std::vector<std::string> names(equal.size());
    std::ranges::transform(equal, names.begin(), [](const auto& item) { return item.first; });
    if (!names.empty()) SLUICE_CHECK(record_equal(mirror, names));
    std::erase_if(tables, [&](const MirroredTable& table) { return equal.contains(table.label()); });
    sync_ledger(/*now=*/false);
  }
  return tables;
}

Result<void> VerifySchedule::record_equal(const RemoteMirror& mirror, const std::vector<std::string>& tables) {
  // A replica can stop during a long pass.
  SLUICE_TRY(const std::optional<StaleReplica> stopped, find_stopped_replica(mirror));
  if (stopped) return fail(mirror::Errc::kNotReady, stopped->problem.text);
  for (const std::string& name : tables) {
    clear_note(name);
    SLUICE_CHECK(ledger_->record_equal(source_.key, name, compare_started_ms_));
  }
  return {};
}

Result<TableReport> VerifySchedule::compare(TableVerifier& verifier, const std::string& table) {
  compare_started_ms_ = verify_clock_ms();
  return verifier.compare([&](const TablePlan& plan) {
    VerifyHistory::Bookmark mark = ledger_->history(source_.key).tables[table].bookmark;
    if (mark.plan != plan.digest()) {
      mark = {.plan = plan.digest(), .started_ms = compare_started_ms_};
    } else {
      logging::Logger(sink_.key).info("continuing the comparison of table {} after {} rows",
                                      clean_text(table, kVerifyNoteBytesMax, sink_.secrets), mark.rows);
    }
    compare_started_ms_ = mark.started_ms;
    const auto save = [this, table, mark](const mirror::Key& after, std::uint64_t rows) {
      VerifyHistory::Bookmark next = mark;
      next.after = after;
      next.rows = rows;
      ledger_->edit(source_.key, [table, next](VerifyHistory& history) { history.tables[table].bookmark = next; });
      sync_ledger(/*now=*/false);
    };
    return mirror::Resumption{.after = mark.after, .rows = mark.rows, .save = save};
  });
}

Result<bool> VerifySchedule::check_table(const RemoteMirror& mirror, const MirroredTable& table, TableVerifier& verifier) {
  const std::string name = table.label();
  SLUICE_TRY(TableReport report, compare(verifier, name));
  if (report.problem && report.obstacle == TableReport::Obstacle::kNotNow) return false;
  ledger_->edit(source_.key, [name](VerifyHistory& history) { history.tables[name].bookmark = {}; });
  if (report.result() == "equal") {
    SLUICE_CHECK(record_equal(mirror, {name}));
    return true;
  }
  // The extra rows of a shared target may belong to other tables.
  const auto is_extra = [](const mirror::Finding& finding) { return finding.kind == mirror::Finding::Kind::kExtra; };
  const bool had_extra_rows = report.plan.shared && std::erase_if(report.comparison.findings, is_extra) > 0;
  if (had_extra_rows && !report.differs()) {
    report.problem = {.text = "the target has further rows, which may come from other tables"};
    report.obstacle = TableReport::Obstacle::kNotNow;
  }
  SLUICE_TRY(const bool is_final, classify(report, verifier));
  if (is_final)
    ledger_->edit(source_.key, [name, now = verify_clock_ms()](VerifyHistory& history) { history.tables[name].checked_ms = now; });
  return is_final;
}

Result<bool> VerifySchedule::classify(const TableReport& report, TableVerifier& verifier) {
  const std::optional<MirrorProblem> mismatch = obstacle_of(report, /*mismatch=*/true);
  if (has_transforms() && (mismatch || report.differs())) {
    note(report.table, plugin::Severity::kInfo, {.text = "it is not equal, perhaps because of the transforms: " + report.summary()});
    return true;
  }
  if (report.differs()) {
    clear_note(report.table);
    SLUICE_CHECK(handle_difference(report, verifier));
    return true;
  }
  // A migration in flight can cause either.
  if ((mismatch || report.obstacle == TableReport::Obstacle::kRead) && !confirm(report.table)) return false;
  if (!mismatch) {
    note(report.table, plugin::Severity::kInfo, obstacle_of(report, /*mismatch=*/false).value_or(MirrorProblem()));
    if (report.obstacle != TableReport::Obstacle::kRead && has_no_finding(report))
      SLUICE_CHECK(ledger_->resolve_difference(source_.key, report.table, compare_started_ms_));
    return true;
  }
  clear_note(report.table);
  const std::string text = fmt::format("table {} does not match source {}: {}", report.table, source_.key, mismatch->text);
  const std::string again =
      fmt::format("`sluice mirror verify {} {} {}` compares it again.", source_.key, sink_.key, as_shell_word(report.table));
  SLUICE_CHECK(ledger_->raise_difference(source_.key, report.table, text, mismatch->hint.empty() ? again : mismatch->hint + ' ' + again));
  return true;
}

Result<void> VerifySchedule::handle_difference(const TableReport& report, TableVerifier& verifier) {
  const std::string& name = report.table;
  const auto raise = [&](const TableReport& found, const std::string& sequel) {
    const std::string hint =
        fmt::format("{} Run `sluice mirror verify {} {} {} --repair`.",
                    found.plan.unlogged_hint.empty() ? "A likely cause is a write to the target." : found.plan.unlogged_hint, source_.key,
                    sink_.key, as_shell_word(name));
    return ledger_->raise_difference(source_.key, name,
                                     fmt::format("table {} of source {} {}{}", name, source_.key, found.summary(), sequel), hint);
  };
  SLUICE_CHECK(raise(report, ""));
  if (!sink_.verify.repair) return {};
  // A difference that no copy can fix must not cost a copy of the table in every pass.
  const bool copy_failed = ledger_->history(source_.key).tables[name].copy_failed;
  const auto announce = [&](const std::string& step) {
    logging::Logger(sink_.key).info("repairing table {}: {}", clean_text(name, kVerifyNoteBytesMax, sink_.secrets), step);
  };
  const auto copied =
      verifier.copy_again(report, copy_failed ? TableVerifier::Copy::kKeysOnly : TableVerifier::Copy::kKeysOrTable, announce);
  if (!copied && copied.error().is(http::Errc::kNoDaemon)) return fail(copied.error());
  if (!copied) return raise(report, "; it was not repaired: " + copied.error().message());
  SLUICE_TRY(const TableReport after, compare(verifier, name));
  if (after.result() == "equal") return ledger_->record_equal(source_.key, name, compare_started_ms_);
  ledger_->edit(source_.key, [name, failed = after.differs() && *copied == "table"](VerifyHistory& history) {
    history.tables[name].bookmark = {};
    if (failed) history.tables[name].copy_failed = true;
  });
  if (!after.problem && has_no_finding(after)) return ledger_->resolve_difference(source_.key, name, compare_started_ms_);
  return after.differs() ? raise(after, "; a repair has not helped") : Result<void>();
}

bool VerifySchedule::has_transforms() const {
  const auto has_steps = [](const config::ConnectorConfig& connector) {
    const boost::json::value chain = changes::parse_or_null(connector.transforms_json);
    return !changes::items_of(chain, "transforms").empty();
  };
  return has_steps(source_) || has_steps(sink_);
}

bool VerifySchedule::confirm(const std::string& subject) {
  suspected_.insert(subject);
  return suspected_before_.contains(subject);
}

void VerifySchedule::note(const std::string& subject, plugin::Severity severity, const MirrorProblem& problem) {
  const auto clean = [this](const std::string& text) { return clean_text(text, kVerifyNoteBytesMax, sink_.secrets); };
  const std::string what = subject.empty() ? "source " + source_.key : "table " + subject;
  plugin::Condition condition{.code = "pipeline.not_verified",
                              .subject = clean(subject.empty() ? source_.key : source_.key + ':' + subject),
                              .severity = severity,
                              .text = clean(fmt::format("the copy of {} cannot be verified: {}", what, problem.text)),
                              .hint = clean(problem.hint),
                              .since = system_clock().wall()};
  const std::lock_guard lock(mutex_);
  if (const auto known = notes_.find(subject); known != notes_.end()) {
    condition.since = known->second.since;
  } else if (severity == plugin::Severity::kWarning) {
    logging::Logger(sink_.key).warn("{} [{}] {}", condition.text, condition.code, condition.hint);
  }
  notes_[subject] = std::move(condition);
}

void VerifySchedule::clear_note(const std::string& subject) {
  const std::lock_guard lock(mutex_);
  notes_.erase(subject);
}

std::vector<plugin::Condition> VerifySchedule::conditions() const {
  const std::lock_guard lock(mutex_);
  std::vector<plugin::Condition> shown;
  for (const auto& [subject, condition] : notes_) {
    if (shown.size() < kVerifyNotesMax) shown.push_back(condition);
  }
  return shown;
}

// The stored text has all tables, so it is not written after each. After a failure the edits wait for the next call.
void VerifySchedule::sync_ledger(bool now) {
  if (!now && system_clock().monotonic() < sync_at_) return;
  sync_at_ = system_clock().monotonic() + kLedgerSyncInterval;
  if (const Result<void> synced = ledger_->sync(); !synced)
    logging::Logger(sink_.key).info("cannot store the results of the comparisons yet: {}", synced.error().message());
}

}  // namespace sluice::app
