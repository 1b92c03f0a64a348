// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/replica_log_writer.hpp"

#include <algorithm>
#include <utility>

namespace sluice::node {

ReplicaLogWriter::ReplicaLogWriter(log::EntryLog& log, Driver& driver, const vsr::Replica& replica, const ProposalQueue& proposals)
    : log_(log),
      driver_(driver),
      replica_(replica),
      proposals_(proposals),
      durable_(log.head().op),
      ends_with_empty_segment_(log.head().op != Op(0) && !log.active_since()) {}

void ReplicaLogWriter::schedule(const vsr::Truncation& truncation) {
  durable_ = std::min(durable_, truncation.to.op);
  scheduled_ = truncation;
}

// Recovery trusts a log that matches its watermark, so any doubt about lost entries has to reach the state record first.
void ReplicaLogWriter::update_witness() {
  if (driver_.is_recording() || scheduled_ || truncating_ || !std::exchange(witness_stale_, false)) return;
  driver_.store_witness();
}

bool ReplicaLogWriter::report_durable() {
  if (scheduled_ || truncating_) return false;
  const log::LogHead head = log_.acknowledged();
  if (head.op <= durable_) return false;
  durable_ = head.op;
  witness_stale_ = true;
  update_witness();  // before any acknowledgement leaves
  driver_.step(vsr::EntryDurable{.entry = {head.op, head.id}, .epoch = replica_.epoch()});
  return true;
}

bool ReplicaLogWriter::append_accepted() {
  bool appended = false;
  while (!truncating_ && !driver_.is_recording() && log_.head().op < proposals_.last()) {
    entry::SharedEntry entry = proposals_.at(log_.head().op.next());
    const bool starts_segment = entry.header().has(entry::flag::kFirstOfSegment);
    if (std::exchange(ends_with_empty_segment_, false) && !starts_segment) {
      truncate({log_.head().op, log_.head().id}, std::nullopt);  // the entry belongs in the previous segment
      return true;
    }
    if (log_.storage_full()) break;  // retried on the next tick
    if (starts_segment) driver_.on_active_segment(entry.header().base_timestamp);
    log_.append(std::move(entry), [this](const Result<void>& outcome) { driver_.on_durable(outcome); });
    appended = true;
  }
  return appended;
}

// Waits until the log has every entry that stays.
bool ReplicaLogWriter::start_truncation() {
  if (!scheduled_ || truncating_ || log_.head().op < scheduled_->to.op) return false;
  const vsr::Truncation truncation = *std::exchange(scheduled_, std::nullopt);
  ends_with_empty_segment_ = false;
  truncate(truncation.to, truncation.epoch);
  return true;
}

void ReplicaLogWriter::truncate(const vsr::OpId& to, std::optional<vsr::LogEpoch> epoch) {
  truncating_ = true;
  log_.truncate(to.op, to.id, [this, epoch](const Result<void>& outcome) { on_truncated(epoch, outcome); });
}

void ReplicaLogWriter::on_truncated(std::optional<vsr::LogEpoch> epoch, const Result<void>& outcome) {
  if (driver_.is_stopped()) return;
  if (!outcome) return driver_.fence(outcome.error());
  truncating_ = false;
  driver_.on_active_segment(log_.active_since());
  // This can be below the truncation point: entries that start another segment are not written until the previous one is sealed.
  if (epoch) durable_ = log_.acknowledged_op();
  witness_stale_ = true;  // it may name a truncated entry
  update_witness();
  if (epoch) driver_.step(vsr::Truncated{.epoch = *epoch, .durable = durable_});
  driver_.drain();
}

}  // namespace sluice::node
