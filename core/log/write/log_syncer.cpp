// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/log_syncer.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/mutation.hpp"

namespace sluice::log {

LogSyncer::LogSyncer(LogIo& io, const LogStatus& status, const SegmentList& segments, WriteScheduler& scheduler,
                     const RecoveredLog& recovered, std::function<bool()> sync_for_others)
    : io_(io),
      status_(status),
      segments_(segments),
      scheduler_(scheduler),
      frontier_(recovered.frontier, recovered.frontier_slot),
      budget_(io.options().unsynced, std::move(sync_for_others), [this] { scheduler_.pump(); }),
      synced_(segments.written()),
      writeback_at_(synced_.position) {}

void LogSyncer::sync_to(Op op, Completion<void> done) {
  if (status_.is_halted()) return done(fail(*status_.rejection()));
  waiters_.add(op, std::move(done));
  scheduler_.pump();
}

bool LogSyncer::serve_waiters() {
  if (waiters_.empty() || syncing_ || needs_retry_) return false;
  if (waiters_.release_one(synced_.head.op)) return true;
  if (!has_unsynced()) return false;
  start_sync();
  return true;
}

void LogSyncer::start_sync(const Limit& limit) {
  syncing_ = true;
  auto slot = std::make_shared<FrontierWriter::Slot>(frontier_.next(synced_, limit));
  std::vector<PersistJob> jobs;
  jobs.emplace_back([log = segments_.log_file(), slot] { return write_and_sync(*log, slot->position(), slot->bytes); });
  if (io_.options().index_sync) jobs.emplace_back([index = segments_.index_file()] { return outcome_of_sync(index->sync()); });
  io_.run_all(std::move(jobs), [this, slot, covered = segments_.written(), bytes = budget_.bytes()](Persisted outcome) {
    syncing_ = false;
    if (outcome) {
      frontier_.on_durable(*slot);
      synced_ = covered;
      writeback_at_ = std::max(writeback_at_, covered.position);
      budget_.subtract(bytes);
    } else {
      needs_retry_ = outcome.error().no_room;
    }
    scheduler_.on_persisted(std::move(outcome));
  });
}

bool LogSyncer::admit_unsynced(const LogHead& end, std::uint64_t bytes) {
  if (frontier_.limit().covers(end) || SLUICE_MUTATED(kLimitNotAwaited)) return budget_.may_add(bytes);
  if (!syncing_) {
    start_sync(frontier_.limit_for(end));
    if (!frontier_.newest().is_clean()) frontier_.widen();
  }
  return false;
}

void LogSyncer::work_ahead() {
  const Limit next = frontier_.limit_for(segments_.active().end);
  if (!syncing_ && !status_.fenced() && next != frontier_.limit()) start_sync(next);
  const std::uint64_t end = segments_.active().bytes;
  if (end - writeback_at_ < kWritebackBytes) return;
  // Starting write-back can block on the device.
  io_.run(
      [log = segments_.log_file(), from = std::exchange(writeback_at_, end), end]() -> Result<void> {
        log->start_writeback(from, end - from);
        return {};
      },
      [](const Result<void>&) {});
}

void LogSyncer::on_synced(const LogPoint& end) {
  synced_ = end;
  writeback_at_ = end.position;
  budget_.clear();
}

void LogSyncer::on_synced(const LogPoint& end, const FrontierWriter::Slot& slot) {
  frontier_.on_durable(slot);
  on_synced(end);
}

}  // namespace sluice::log
