// SPDX-License-Identifier: Apache-2.0
// Batches in the hands of a sink that completes their records later, in any order.
#include <utility>

#include "runtime/pipeline/sink/lane.hpp"

namespace sluice::pipeline {

void Lane::submitted(std::uint64_t token, std::shared_ptr<const LaneBatch> batch) {
  Flight flight{.batch = nullptr, .offered = take_out(*batch), .done = std::vector<bool>(batch->items.size()), .open = batch->items.size()};
  flying_records_ += flight.open;
  flying_bytes_ += batch->bytes;
  flight.batch = std::move(batch);
  flights_.emplace(token, std::move(flight));
}

LaneVerdict Lane::completed(const plugin::Completion& completion, OutcomeWindow& window, Instant now, Random& random) {
  const auto found = flights_.find(completion.token);
  // submit failed although it had completed records: that stops the connector, and they are offered again.
  if (found == flights_.end()) return {};
  Flight& flight = found->second;
  const LaneBatch& batch = *flight.batch;
  LaneVerdict verdict;
  const std::size_t end = std::size_t{completion.first} + completion.count;
  for (std::size_t i = completion.first; i < end; ++i) flight.done[i] = true;
  flight.open -= completion.count;
  flying_records_ -= completion.count;
  if (!completion.failure) {
    // Consecutive offsets are settled together.
    for (std::size_t i = completion.first; i < end;) {
      const Offset from = batch.items[i].record->offset;
      Offset to = from.next();
      for (++i; i < end && batch.items[i].record->offset == to; ++i) to = to.next();
      progress_.settle(from, to, Fate::kDelivered);
    }
    verdict.taken = completion.count;
    verdict.taken_bytes = batch.bytes * completion.count / batch.items.size();
    window.delivered(verdict.taken);
  } else {
    // Of a permanent failure only the record itself is concerned.
    const bool others_wait =
        completion.failure->outcome_class != plugin::OutcomeClass::kPermanent || completion.failure->scope == plugin::Scope::kConnector;
    if (options_.ordering != config::Ordering::kNone && others_wait) order_broken_ = true;
    for (std::size_t i = completion.first; i < end; ++i) {
      judge(batch.offered_before ? std::move(flight.offered[i]) : hold(batch, i), *completion.failure, window, verdict, now, random);
    }
  }
  if (flight.open == 0) {
    flying_bytes_ -= batch.bytes;
    flights_.erase(found);
  }
  return verdict;
}

void Lane::given_back() {
  for (auto& [token, flight] : flights_) {
    const LaneBatch& batch = *flight.batch;
    for (std::size_t i = 0; i < batch.items.size(); ++i) {
      if (!flight.done[i]) wait(batch.offered_before ? std::move(flight.offered[i]) : hold(batch, i));
    }
  }
  flights_.clear();
  flying_records_ = 0;
  flying_bytes_ = 0;
  order_broken_ = false;
}

}  // namespace sluice::pipeline
