// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/producer_admission.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kPostponedProducersMax = 4096;

}  // namespace

bool ProducerAdmission::is_next(const partition::ProducerTable& applied, const entry::EntryHeader& header, TimestampUs now,
                                ProposeDone& done) {
  const entry::ProducerSequence batch = header.producer();
  if (InFlight* first = find_in_flight(batch, header.message_count)) {
    first->retries.push_back(std::move(done));
    return false;
  }
  const auto duplicate = applied.find_duplicate(batch, header.message_count);
  if (duplicate && *duplicate) {
    done(Proposed{Op(0), **duplicate, **duplicate + header.message_count});
    return false;
  }
  const Result<void> admitted = duplicate ? check_next(applied, batch, now) : fail(duplicate.error());
  if (!admitted) done(fail(admitted.error()));
  return admitted.has_value();
}

Result<void> ProducerAdmission::check_next(const partition::ProducerTable& applied, entry::ProducerSequence batch, TimestampUs now) {
  if (const auto found = in_flight_.find(batch.id); found != in_flight_.end()) {
    const InFlight& last = found->second.back();
    return partition::check_follows(batch, last.batch.epoch, partition::sequence_after(last.batch.first, last.count));
  }
  if (const auto* known = applied.find(batch.id)) return partition::check_follows(batch, known->epoch, known->next());
  if (applied.has_capacity(now)) return check_first(batch);
  return fail(Errc::kBusy, fmt::format("the partition has {} active producers, which is the limit", partition::kProducersMax));
}

// An unknown producer may start at any sequence, because it may have been evicted. But its batch may also have overtaken an earlier one
// that failed. Clients retry their oldest batch first, so only a batch that comes twice with no lower one in between is admitted.
Result<void> ProducerAdmission::check_first(entry::ProducerSequence batch) {
  if (postponed_.size() >= kPostponedProducersMax && !postponed_.contains(batch.id)) postponed_.erase(postponed_.begin());
  const auto [found, added] = postponed_.try_emplace(batch.id, batch);
  entry::ProducerSequence& lowest = found->second;
  if (!added && lowest.epoch == batch.epoch && lowest.first == batch.first) return {};
  if (lowest.epoch != batch.epoch || batch.first < lowest.first) lowest = batch;
  if (batch.first == 0) return {};
  return fail(Errc::kBusy, fmt::format("producer {} is new to the partition and starts at sequence {}; retry", batch.id, batch.first));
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

std::vector<ProposeDone> ProducerAdmission::finish(entry::ProducerSequence batch, std::uint32_t count) {
  InFlight* finished = find_in_flight(batch, count);
  std::vector<ProposeDone> retries = std::move(finished->retries);
  std::deque<InFlight>& batches = in_flight_.at(batch.id);
  batches.erase(std::ranges::find(batches, finished, [](InFlight& other) { return &other; }));
  if (batches.empty()) in_flight_.erase(batch.id);
  return retries;
}

}  // namespace sluice::node
