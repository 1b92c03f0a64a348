// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/log_writer.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

namespace sluice::log {

LogWriter::LogWriter(LogIo& io, LogStatus& status, SegmentList& segments, LogTail& tail, RecoveredLog& recovered,
                     std::function<void()> on_truncated)
    : io_(io),
      status_(status),
      segments_(segments),
      tail_(tail),
      on_truncated_(std::move(on_truncated)),
      syncer_(io, status, segments, *this, recovered, [this] { return sync_for_others(); }),
      zeros_(io, status, segments, *this),
      appender_(io, segments, tail, syncer_, zeros_),
      roller_(io, segments, syncer_, zeros_, *this, recovered),
      truncator_(io, segments, tail, syncer_, roller_, *this),
      group_commit_(io, status, tail, *this),
      full_disk_(io, status, *this) {}

void LogWriter::append(Entries entries, Completion<void> on_durable) {
  if (auto error = status_.rejection()) return on_durable(fail(std::move(*error)));
  if (auto full = storage_full()) return on_durable(fail(std::move(*full)));
  if (auto allowed = check_not_truncating(); !allowed) return on_durable(std::move(allowed));
  if (auto queued = tail_.append(std::move(entries)); !queued) return on_durable(std::move(queued));
  appends_.add(tail_.head().op, std::move(on_durable));
  pump();
}

void LogWriter::sync(Completion<void> done) {
  if (auto error = status_.rejection()) return done(fail(std::move(*error)));
  syncer_.sync_to(tail_.head().op, std::move(done));
}

void LogWriter::commit(Op op) {
  if (op <= roller_.committed()) return;
  roller_.commit(op);
  pump();
}

bool LogWriter::is_busy() const {
  return appender_.is_flushing() || roller_.is_rolling() || truncator_.is_running() || zeros_.is_trimming() || marking_clean_;
}

// A callback that runs inside the loop and calls back into the log leaves its work to the next iteration.
void LogWriter::pump() {
  if (std::exchange(pumping_, true)) return;
  const auto alive = io_.pin();
  while (!is_busy() && !status_.fenced() && step()) {
  }
  pumping_ = false;
  syncer_.budget().let_others_in();
}

// The work, in order of priority.
bool LogWriter::step() {
  if (truncator_.target()) {
    if (has_side_job()) return false;
    start_truncation();
    return true;
  }
  if (!syncer_.is_syncing() && zeros_.start_trim()) return false;
  if (roller_.seal_is_due() && !full_disk_.is_paused()) roller_.start_seal();
  // The failed sync may have no waiter, if it only extended the reservation.
  if (full_disk_.is_retrying() && syncer_.needs_retry() && !syncer_.is_syncing()) {
    syncer_.cancel_retry();
    syncer_.start_sync();
    return true;
  }
  if (syncer_.serve_waiters()) return true;
  if (full_disk_.is_paused()) {
    if (!may_wait_) give_up_on_full_disk();
    return false;
  }
  if (appender_.has_chunk() || tail_.queued() != 0) return step_append();
  if (close_done_ && !has_side_job() && !syncer_.has_waiters()) mark_clean_shutdown();
  return false;
}

bool LogWriter::step_append() {
  if (!appender_.has_chunk()) {
    if (tail_.next_queued().has(entry::flag::kFirstOfSegment) && segments_.active().has_entries()) return step_roll();
    if (group_commit_.should_wait(syncer_.has_waiters())) return false;
    appender_.take_chunk();
  }
  if (!appender_.admit()) return false;
  if (appender_.must_sync()) {
    start_flush();
  } else {
    write_unsynced();
  }
  return true;
}

bool LogWriter::step_roll() {
  if (may_wait_ || !roller_.awaits_commit()) {
    roller_.start_roll();
    return false;
  }
  // The roll needs a commit, and a closing log does not wait for one.
  const LogHead end = segments_.active().end;
  tail_.forget_after(end);
  syncer_.lower_waiters_to(end.op);
  appends_.fail_after(
      end.op, {Errc::kTruncated, fmt::format("{} was closed before the entries after op {} were written", io_.directory(), end.op)});
  return true;
}

void LogWriter::write_unsynced() {
  if (auto written = appender_.write_unsynced(); !written) return on_persisted(std::move(written));
  settle_full_disk();
  acknowledge();
  if (!full_disk_.error()) syncer_.work_ahead();
}

void LogWriter::start_flush() {
  group_commit_.on_flush_started();
  appender_.start_flush([this, entries = appender_.chunk_entries()](Persisted outcome) {
    if (!outcome) return on_persisted(std::move(outcome));
    const std::size_t arrived = tail_.queued();
    // Hold the pump until all callers are acknowledged, so that their next appends share one flush.
    pumping_ = true;
    settle_full_disk();
    acknowledge();
    group_commit_.on_flush_ended(entries, arrived);
    pumping_ = false;
    pump();
  });
}

// An entry that is about to be truncated is not acknowledged.
void LogWriter::acknowledge() {
  const Op written = segments_.written_op();
  const Op bound = std::min(written, truncator_.target().value_or(written));
  while (appends_.release_one(bound)) {
  }
}

// Returns whether a sync was started. A job that is running frees the budget by itself.
bool LogWriter::sync_for_others() {
  if (is_busy() || syncer_.is_syncing() || syncer_.needs_retry() || status_.is_halted() || !syncer_.has_unsynced()) return false;
  syncer_.start_sync();
  return true;
}

Result<void> LogWriter::check_not_truncating() const {
  if (const auto op = truncator_.target()) return fail(Errc::kOutOfSequence, fmt::format("the log is being truncated to op {}", *op));
  return {};
}

void LogWriter::truncate(Op op, U128 id, Completion<void> done) {
  if (auto error = status_.rejection()) return done(fail(std::move(*error)));
  if (auto allowed = check_not_truncating(); !allowed) return done(std::move(allowed));
  if (auto allowed = truncator_.check(op); !allowed) return done(std::move(allowed));
  truncator_.request(op, id, std::move(done));
  pump();
}

void LogWriter::start_truncation() {
  // More may have been committed while the request waited.
  if (auto allowed = truncator_.check(*truncator_.target()); !allowed) return on_truncation_rejected(std::move(allowed).error());
  appender_.return_chunk();
  truncator_.start();
}

void LogWriter::on_entries_cut(Op op) {
  on_truncated_();
  syncer_.lower_waiters_to(op);
  appends_.fail_after(op, {Errc::kTruncated, fmt::format("the entry was discarded: {} was truncated after op {}", io_.directory(), op)});
}

void LogWriter::on_truncation_rejected(Error error) {
  truncator_.complete(fail(std::move(error)));
  acknowledge();
  pump();
}

void LogWriter::on_files_cut(Result<void> outcome) {
  if (!outcome) return fence(std::move(outcome).error());
  zeros_.on_trimmed();
  truncator_.complete({});
  acknowledge();
  on_persisted({});
}

void LogWriter::on_persisted(Persisted outcome) {
  if (outcome) {
    settle_full_disk();
    return pump();
  }
  if (status_.is_abandoned()) return;
  if (!outcome.error().no_room) return fence(std::move(outcome.error().error));
  full_disk_.on_no_space(outcome.error().error);
}

// Appends are accepted again once all work that hit the full disk is done.
void LogWriter::settle_full_disk() {
  if (appender_.has_chunk() || syncer_.needs_retry() || roller_.seal_is_due() || roller_.is_sealing() || roller_.has_partial_roll()) return;
  full_disk_.clear();
}

std::optional<Error> LogWriter::storage_full() {
  if (!io_.has_timer()) full_disk_.retry_now();
  return full_disk_.error();
}

void LogWriter::stop_waiting() {
  const auto alive = io_.pin();
  may_wait_ = false;
  full_disk_.retry_now();
  pump();
}

// Syncs the acknowledged entries first. If that is impossible, the log ends as after any other write failure.
void LogWriter::give_up_on_full_disk() {
  if (syncer_.is_syncing() || roller_.is_sealing()) return;
  if (!syncer_.has_unsynced()) return fence(*full_disk_.error());
  if (!syncer_.needs_retry()) return syncer_.start_sync();
  fence(Error(sluice::Errc::kNoSpace, full_disk_.error()->message()));
}

void LogWriter::close(Completion<void> done) {
  if (auto error = status_.rejection()) return done(fail(std::move(*error)));
  status_.stop();
  close_done_ = std::move(done);
  const auto alive = io_.pin();
  syncer_.sync_to(tail_.head().op, [](const Result<void>&) {});  // a failure reaches close_done_ through fence()
  stop_waiting();
}

// Everything is synced. Shrinking the reservation to the head tells recovery that no offset is in doubt.
void LogWriter::mark_clean_shutdown() {
  const Limit limit{tail_.head().op, tail_.head().next_offset};
  FrontierWriter& frontier = syncer_.frontier();
  // Offsets in doubt from an earlier crash stay so until a gap entry covers them.
  if (tail_.mint_from() || (frontier.newest().is_clean() && frontier.limit() == limit)) return finish_close({});
  marking_clean_ = true;
  const FrontierWriter::Slot slot = frontier.next(syncer_.synced(), limit);
  io_.run(
      [log = segments_.log_file(), zeros_at = zeros_.zeros_at(), slot] {
        const Persisted trimmed = zeros_at ? outcome_of_write(log->truncate(*zeros_at)) : Persisted();
        return trimmed ? write_and_sync(*log, slot.position(), slot.bytes) : trimmed;
      },
      [this, slot](Persisted outcome) {
        marking_clean_ = false;
        if (!outcome && outcome.error().no_room) return fence(Error(Errc::kStorageFull, outcome.error().error.message()));
        if (!outcome) return fence(std::move(outcome.error().error));
        zeros_.on_trimmed();
        syncer_.frontier().on_durable(slot);
        finish_close({});
      });
}

void LogWriter::finish_close(Result<void> outcome) {
  if (close_done_) std::exchange(close_done_, {})(std::move(outcome));
}

void LogWriter::fence(Error error) {
  if (status_.is_halted()) return;
  if (!error.is(Errc::kStorageFull)) {
    error = Error(Errc::kFenced, fmt::format("{}: {}", io_.directory(), error.message()));
    // The marker tells recovery that readable bytes may not be on the device. Callers do not wait for it, since the device may hang.
    io_.run(
        [&storage = io_.storage(), directory = io_.directory(), text = fmt::format("{}\n{}\n", error.code(), error.message())] {
          return storage::replace_file(storage, directory, kFencedName, as_bytes(text));
        },
        [](const Result<void>&) {});
  }
  status_.fence(error);
  fail_everything(error);
}

void LogWriter::abandon() {
  status_.abandon();
  fail_everything(status_.closed_error());
}

void LogWriter::fail_everything(const Error& error) {
  tail_.clear_queue();
  appender_.drop_chunk();
  // A callback that pumps must not release a caller that is still to be failed.
  const bool was_pumping = std::exchange(pumping_, true);
  appends_.fail_all(error);
  syncer_.fail_waiters(error);
  truncator_.complete(fail(error));
  finish_close(fail(error));
  pumping_ = was_pumping;
  syncer_.budget().clear();
  syncer_.budget().let_others_in();
}

}  // namespace sluice::log
