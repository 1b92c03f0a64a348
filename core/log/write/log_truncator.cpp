// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/log_truncator.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/format/chain.hpp"

namespace sluice::log {

struct LogTruncator::Job {
  Op segment;  // that stays or becomes active
  storage::FilePtr log;
  storage::FilePtr index;  // opened by the job if null
  FrontierWriter::Slot slot;
  std::uint64_t index_bytes = 0;
  bool sync_first = false;            // the kept entries may not be durable yet
  std::optional<Op> partial_segment;  // left by a failed roll
  std::optional<Op> removed_segment;  // holds only truncated entries

  Result<void> run(storage::Storage& storage, const std::string& directory) {
    // It is empty, but its name would continue the truncated entries.
    if (partial_segment) SLUICE_CHECK(remove_segment_files(storage, directory, *partial_segment));
    if (sync_first) SLUICE_CHECK(log->sync());
    SLUICE_CHECK(log->write(slot.position(), slot.bytes));
    if (!SLUICE_MUTATED(kTruncationUndecided)) SLUICE_CHECK(log->sync());
    // From here on, recovery finds the slot and finishes the truncation.
    if (removed_segment) SLUICE_CHECK(remove_segment_files(storage, directory, *removed_segment));
    if (!index) {
      SLUICE_TRY(index, storage.open(directory + "/" + index_name(segment), storage::OpenMode::kReadWrite));
    }
    SLUICE_CHECK(index->truncate(index_bytes));  // first, so that the index never points beyond the log
    SLUICE_CHECK(log->truncate(slot.frontier.durable.position));
    return log->sync();
  }
};

Result<void> LogTruncator::check(Op op) const {
  const auto refuse = [&](Errc code, const std::string& reason) {
    return fail(code, fmt::format("cannot truncate {} after op {}: {}", io_.directory(), op, reason));
  };
  if (!io_.options().replicated) return refuse(Errc::kCommitted, "the log is not replicated");
  const Op head = tail_.head().op;
  if (op > head) return refuse(Errc::kUnknownEntry, fmt::format("the log ends at op {}", head));
  // This also protects the checkpoint, which is never ahead of the commit point.
  const Op kept = std::min(roller_.committed(), head);
  if (op < kept) return refuse(Errc::kCommitted, fmt::format("op {} is committed", kept));
  if (op.next() < roller_.first_open().first_op()) return refuse(Errc::kCommitted, "its segment is sealed");
  return {};
}

void LogTruncator::start() {
  running_ = true;
  const Op op = request_->op;
  if (op > segments_.written_op()) return cut(head_after(tail_.cached_header(op)), segments_.written());
  const Segment& segment = op >= segments_.active().first_op() ? segments_.active() : roller_.first_open();
  if (op == segment.end.op) return cut(segment.end, {segment.end, segment.bytes});
  if (op < segment.first_op()) return cut(head_before(segment.page), {head_before(segment.page), kSegmentPageBytes});
  locate_in(segment);
}

void LogTruncator::locate_in(const Segment& segment) {
  const Op op = request_->op;
  const bool active = segments_.is_active(segment);
  const Index& index = active ? segments_.index() : roller_.previous_files().index;
  const ScanRange range = range_from(segment.page, index, index.at_or_before(op), segment.bytes);
  io_.run(
      [file = active ? segments_.log_file() : roller_.previous_files().log, range, op]() -> Result<LogPoint> {
        SLUICE_TRY(const ScanResult found, scan_segment(*file, range, {op, Offset{0}, op, 1}));
        if (found.entries.size() != 1) return fail(Errc::kDamagedEntry, fmt::format("op {} is missing from {}", op, file->path()));
        return LogPoint{head_after(found.entries.front().header()), found.end.position};
      },
      [this](Result<LogPoint> end) {
        if (!request_) return;  // the log was destroyed
        if (!end) return reject(std::move(end).error());
        cut(end->head, *end);
      });
}

void LogTruncator::cut(LogHead head, LogPoint written) {
  if (head.id != request_->id)
    return reject(
        {Errc::kUnknownEntry, fmt::format("cannot truncate {} after op {}: the entry has a different id", io_.directory(), head.op)});
  auto job = std::make_shared<Job>();
  if (roller_.has_partial_roll()) job->partial_segment = segments_.written_op().next();
  std::size_t newest_slot = syncer_.frontier().newest_slot();
  if (roller_.awaits_commit() && head.op < segments_.active().first_op()) {
    job->removed_segment = segments_.active().first_op();
    tail_.discount(segments_.active().bytes - kSegmentPageBytes);
    newest_slot = roller_.reopen_previous();
  }
  tail_.discount(segments_.active().bytes - written.position);
  segments_.cut(written);
  tail_.forget_after(head);
  tail_.begin_epoch();

  job->segment = segments_.active().first_op();
  job->log = segments_.log_file();
  job->index = segments_.index_file();
  job->index_bytes = segments_.index_bytes();
  job->sync_first = !job->removed_segment && syncer_.synced().head.op < written.head.op;
  job->slot = syncer_.frontier().truncation(job->segment, newest_slot, written, {head.op, head.next_offset});
  io_.run([&storage = io_.storage(), directory = io_.directory(), job] { return job->run(storage, directory); },
          [this, job](Result<void> outcome) {
            running_ = false;
            if (outcome) {
              segments_.set_index_file(job->index);
              syncer_.on_synced(job->slot.frontier.durable, job->slot);
              syncer_.cancel_retry();
              roller_.forget_partial_roll();
            }
            listener_.on_files_cut(std::move(outcome));
          });
  listener_.on_entries_cut(head.op);
}

void LogTruncator::reject(Error error) {
  running_ = false;
  listener_.on_truncation_rejected(std::move(error));
}

void LogTruncator::complete(Result<void> outcome) {
  if (request_) std::exchange(request_, std::nullopt)->done(std::move(outcome));
}

}  // namespace sluice::log
