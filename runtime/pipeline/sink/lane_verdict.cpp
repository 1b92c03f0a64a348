// SPDX-License-Identifier: Apache-2.0
// What follows from a write: the table of failures, record by record.
#include <algorithm>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/lane.hpp"

namespace sluice::pipeline {

Lane::Waiting Lane::hold(const LaneBatch& batch, std::size_t index) const {
  const LaneBatch::Item& item = batch.items[index];
  SharedOutputs outputs = batch.outputs.empty() ? nullptr : batch.outputs[index];
  // In order, what waits is the rest of what was read, and it goes soon or everything waits with it. Otherwise others pass, and a record
  // must not hold megabytes of neighbours.
  if (options_.ordering == config::Ordering::kPartition) return {item.record, batch.owners[item.owner], {}, std::move(outputs)};
  return copied(*item.record, std::move(outputs));
}

void Lane::wait(Waiting&& waiting) {
  waiting_bytes_ += held_bytes(*waiting.record, waiting.outputs);
  const auto at = std::upper_bound(waiting_.begin(), waiting_.end(), waiting.record->offset,
                                   [](Offset offset, const Waiting& other) { return offset < other.record->offset; });
  waiting_.insert(at, std::move(waiting));
}

void Lane::accept(const LaneBatch& batch, const std::vector<bool>& untaken, Offset accepted_next) {
  // Consecutive offsets are settled together; a batch may have holes where gaps are or other records wait.
  const auto taken = [&](std::size_t i) { return batch.items[i].record->offset < accepted_next && (untaken.empty() || !untaken[i]); };
  for (std::size_t i = 0; i < batch.items.size();) {
    if (!taken(i)) {
      ++i;
      continue;
    }
    const Offset from = batch.items[i].record->offset;
    Offset to = from.next();
    for (++i; i < batch.items.size() && batch.items[i].record->offset == to && taken(i); ++i) to = to.next();
    progress_.settle(from, to, Fate::kAccepted);
    if (from < durable_reported_) late_accepts_ = true;
  }
}

std::vector<Lane::Waiting> Lane::take_out(const LaneBatch& batch) {
  std::vector<Waiting> offered;
  if (!batch.offered_before) return offered;
  const std::size_t count = batch.items.size();
  offered.reserve(count);
  std::size_t i = 0;
  std::erase_if(waiting_, [&](Waiting& waiting) {
    if (i == count || waiting.record != batch.items[i].record) return false;
    ++i;
    waiting_bytes_ -= held_bytes(*waiting.record, waiting.outputs);
    offered.push_back(std::move(waiting));
    return true;
  });
  SLUICE_ASSERT(offered.size() == count, "{} of {} offered records wait", offered.size(), count);
  return offered;
}

LaneVerdict Lane::wrote(const LaneBatch& batch, const plugin::WriteReport& report, OutcomeWindow& window, Instant now, Random& random) {
  if (!batch.blocks.empty()) return wrote_blocks(batch, report, window);
  LaneVerdict verdict;
  const std::size_t count = batch.items.size();
  std::vector<Waiting> offered = take_out(batch);  // what was not taken comes back below
  const auto held = [&](std::size_t i) { return batch.offered_before ? std::move(offered[i]) : hold(batch, i); };

  std::vector<bool> failed;
  if (!report.failures.empty()) {
    failed.resize(count);
    for (const plugin::RecordFailure& failure : report.failures) failed[batch.item_at(failure.index)] = true;
  }
  accept(batch, failed, report.accepted_next);
  for (std::size_t i = 0; i < count; ++i) {
    if (batch.items[i].record->offset < report.accepted_next && (failed.empty() || !failed[i])) ++verdict.taken;
  }
  verdict.taken_bytes = batch.bytes * verdict.taken / count;
  unacked_bytes_ += verdict.taken_bytes;
  window.delivered(verdict.taken);
  durable(report.durable_next);

  if (verdict.taken < count) {
    std::size_t next_failure = 0;
    for (std::size_t i = 0; i < count; ++i) {
      if (!failed.empty() && failed[i]) {
        // Among the failed parts of an offset, one that can be retried decides.
        std::size_t deciding = next_failure;
        for (; next_failure < report.failures.size() && batch.item_at(report.failures[next_failure].index) == i; ++next_failure) {
          if (report.failures[deciding].outcome.outcome_class == plugin::OutcomeClass::kPermanent) deciding = next_failure;
        }
        const plugin::RecordFailure& failure = report.failures[deciding];
        if (options_.own_positions && batch.items[i].record->offset < report.accepted_next && !verdict.stop) {
          verdict.stop =
              plugin::contract_violation(fmt::format("the sink tracks its own offsets but advanced to offset {} after record {} had failed",
                                                     report.accepted_next, batch.items[i].record->offset));
        }
        judge(held(i), failure.outcome, window, verdict, now, random);
      } else if (batch.items[i].record->offset >= report.accepted_next) {
        wait(held(i));
      }
    }
  }
  if (report.failure && !verdict.stop) call_failed(*report.failure, count - verdict.taken, verdict);
  return verdict;
}

void Lane::call_failed(const plugin::Outcome& failure, std::uint64_t untaken, LaneVerdict& verdict) {
  if (stops_connector(failure)) {
    verdict.stop = failure;
  } else {
    verdict.connector_failure = failure;
  }
  if (failure.outcome_class == plugin::OutcomeClass::kAmbiguous) verdict.ambiguous += untaken;
}

void Lane::judge(Waiting&& failed, const plugin::Outcome& outcome, OutcomeWindow& window, LaneVerdict& verdict, Instant now,
                 Random& random) {
  // Once the connector stops, nothing more is disposed of: these records are offered again at the next start.
  if (verdict.stop) return wait(std::move(failed));
  if (stops_connector(outcome)) {
    verdict.stop = outcome;
    return wait(std::move(failed));
  }
  if (outcome.scope == plugin::Scope::kConnector || outcome.outcome_class == plugin::OutcomeClass::kCancelled) {
    verdict.connector_failure = outcome;
    return wait(std::move(failed));
  }
  verdict.record_failure = outcome;
  if (outcome.outcome_class == plugin::OutcomeClass::kPermanent)
    return dispose(std::move(failed), outcome, options_.failure.record, window, verdict);

  if (outcome.outcome_class == plugin::OutcomeClass::kAmbiguous) ++verdict.ambiguous;
  const auto next = failed.retry.failed(now, options_.record_delays, options_.failure.transient, random.next(), outcome.retry_after);
  if (next == RecordRetry::Verdict::kExhausted)
    return dispose(std::move(failed), outcome, options_.failure.transient.then, window, verdict);
  ++verdict.retries;
  wait(std::move(failed));
}

void Lane::dispose(Waiting&& failed, const plugin::Outcome& outcome, config::Disposition disposition, OutcomeWindow& window,
                   LaneVerdict& verdict) {
  const Offset offset = failed.record->offset;
  // Skipping would also drop the parts that the sink did not reject.
  if (disposition == config::Disposition::kSkip && failed.outputs && failed.outputs->parts.size() > 1)
    disposition = config::Disposition::kDeadLetter;
  switch (disposition) {
    case config::Disposition::kSkip:
      progress_.settle(offset, offset.next(), Fate::kSkipped);
      return;
    case config::Disposition::kStop:
      verdict.stop = outcome;
      return wait(std::move(failed));
    case config::Disposition::kDeadLetter:
      break;
  }
  const std::uint32_t attempts = std::max(failed.retry.attempts(), 1U);
  doomed_.push_back({failed.record, std::move(failed.owner), outcome, attempts});
  if (auto stop = window.dead_lettered(outcome)) verdict.stop = std::move(stop);
}

}  // namespace sluice::pipeline
