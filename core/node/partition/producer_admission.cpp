// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/producer_admission.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kPostponedProducersMax = 4096;
constexpr std::uint32_t kLostRecordsMax = 1U << 30;  // a batch that is further ahead counts as behind, because sequences wrap

// True if the batches between the producer's last known one and `batch` may have been acknowledged and then lost. A restore, a recovery
// and a power loss each leave a gap.
bool may_follow_lost_batches(const partition::PartitionState& state, const partition::ProducerTable::Producer& known,
                             entry::ProducerSequence batch) {
  if (state.gaps().empty() || state.gaps().back().from <= known.batches.back().base_offset) return false;
  if (batch.epoch != known.epoch) return batch.epoch > known.epoch;
  return (static_cast<std::uint32_t>(batch.first - known.next()) & INT32_MAX) < kLostRecordsMax;
}

}  // namespace

bool ProducerAdmission::is_next(const partition::PartitionState& state, const entry::EntryHeader& header, TimestampUs now,
                                ProposeDone& done, bool awaits_gap) {
  const entry::ProducerSequence batch = header.producer();
  if (InFlight* first = find_in_flight(batch, header.message_count)) {
    first->retries.push_back(std::move(done));
    return false;
  }
  const auto duplicate = state.producers().find_duplicate(batch, header.message_count);
  if (duplicate && *duplicate) {
    done(Proposed{Op(0), **duplicate, **duplicate + header.message_count});
    return false;
  }
  Result<void> admitted = duplicate ? check_next(state, batch, now) : fail(duplicate.error());
  if (awaits_gap && !admitted && admitted.error().is(partition::Errc::kOutOfSequence))
    admitted = fail(Errc::kBusy, "the partition is still recovering from a power loss; retry");
  if (!admitted) done(fail(admitted.error()));
  return admitted.has_value();
}

// A batch behind the end of its transaction would never be decided, or would join the next transaction.
Result<void> ProducerAdmission::check_transaction(const partition::TransactionIndex& applied, entry::ProducerSequence batch) const {
  SLUICE_CHECK(applied.check(batch));
  if (!batch.is_transactional) return {};
  const std::uint64_t number = applied.find(batch.id)->ref.number;
  for (auto [at, end] = transaction_ops_.equal_range(batch.id); at != end; ++at) {
    if (number >= at->second.closes_below) continue;
    return fail(at->second.epoch > batch.epoch ? partition::Errc::kFenced : partition::Errc::kTransactionState,
                fmt::format("the transaction of producer {} has ended", batch.id));
  }
  return {};
}

Result<void> ProducerAdmission::check_next(const partition::PartitionState& state, entry::ProducerSequence batch, TimestampUs now) {
  SLUICE_CHECK(check_transaction(state.transactions(), batch));
  if (const auto found = in_flight_.find(batch.id); found != in_flight_.end()) {
    const InFlight& last = found->second.back();
    return partition::check_follows(batch, last.batch.epoch, partition::sequence_after(last.batch.first, last.count));
  }
  if (const auto* known = state.producers().find(batch.id)) {
    if (!may_follow_lost_batches(state, *known, batch)) return partition::check_follows(batch, known->epoch, known->next());
    return check_first(batch, batch.epoch == known->epoch ? known->next() : 0);
  }
  if (state.producers().has_capacity(now)) return check_first(batch, 0);
  return fail(Errc::kBusy, fmt::format("the partition has {} active producers, which is the limit", partition::kProducersMax));
}

// A producer may continue at any sequence if it was evicted or the log lost its last batches. But its batch may also have overtaken an
// earlier one that failed. Clients retry their oldest batch first, so a batch other than the expected one is admitted only if it comes
// twice with no lower one in between.
Result<void> ProducerAdmission::check_first(entry::ProducerSequence batch, std::int32_t expected) {
  if (postponed_.size() >= kPostponedProducersMax && !postponed_.contains(batch.id)) postponed_.erase(postponed_.begin());
  const auto [found, added] = postponed_.try_emplace(batch.id, batch);
  entry::ProducerSequence& lowest = found->second;
  if (!added && lowest.epoch == batch.epoch && lowest.first == batch.first) return {};
  if (lowest.epoch != batch.epoch || batch.first < lowest.first) lowest = batch;
  if (batch.first == expected) return {};
  return fail(Errc::kBusy, fmt::format("the partition has no batch of producer {} just before sequence {}; retry", batch.id, batch.first));
}

ProducerAdmission::InFlight* ProducerAdmission::find_in_flight(entry::ProducerSequence batch, std::uint32_t count) {
  const auto producer = in_flight_.find(batch.id);
  if (producer == in_flight_.end()) return nullptr;
  const auto found = std::ranges::find_if(producer->second, [&](const InFlight& other) {
    return other.batch.epoch == batch.epoch && other.batch.first == batch.first && other.count == count;
  });
  return found == producer->second.end() ? nullptr : &*found;
}

ProposeDone ProducerAdmission::begin(const entry::EntryHeader& header, ProposeDone done) {
  const entry::ProducerSequence batch = header.producer();
  postponed_.erase(batch.id);
  in_flight_[batch.id].push_back({batch, header.message_count});
  return [this, batch, count = header.message_count, done = std::move(done)](const Result<Proposed>& outcome) mutable {
    std::vector<ProposeDone> retries = finish(batch, count);
    done(outcome);
    for (ProposeDone& retry : retries) retry(outcome);
  };
}

ProposeDone ProducerAdmission::begin(const partition::PartitionOp& transaction_op, ProposeDone done) {
  const partition::TransactionRef& ref = *partition::transaction_of(transaction_op);
  const bool is_end = std::holds_alternative<partition::EndTransaction>(transaction_op);
  const auto at = transaction_ops_.emplace(ref.producer_id, TransactionOp{ref.epoch, ref.number + (is_end ? 1 : 0)});
  return [this, at, done = std::move(done)](Result<Proposed> outcome) mutable {
    transaction_ops_.erase(at);
    done(std::move(outcome));
  };
}

std::vector<ProposeDone> ProducerAdmission::finish(entry::ProducerSequence batch, std::uint32_t count) {
  InFlight* finished = find_in_flight(batch, count);
  std::vector<ProposeDone> retries = std::move(finished->retries);
  std::deque<InFlight>& batches = in_flight_.at(batch.id);
  batches.erase(std::ranges::find(batches, finished, [](InFlight& other) { return &other; }));
  if (batches.empty()) in_flight_.erase(batch.id);
  return retries;
}

}  // namespace sluice::node
