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
  if (batch.outputs.empty()) {
    complete_items(flight, completion.first, completion.count, completion.failure, window, verdict, now, random);
  } else {
    flight.parts_done.resize(batch.items.size());
    for (std::size_t part = completion.first; part < std::size_t{completion.first} + completion.count; ++part) {
      // An offset is decided by its first failed part, or else by its last part.
      const std::size_t item = batch.item_at(part);
      if (!flight.done[item] && (completion.failure || ++flight.parts_done[item] == batch.outputs[item]->parts.size()))
        complete_items(flight, item, 1, completion.failure, window, verdict, now, random);
    }
  }
  if (flight.open == 0) {
    flying_bytes_ -= batch.bytes;
    flights_.erase(found);
  }
  return verdict;
}

void Lane::complete_items(Flight& flight, std::size_t first, std::size_t count, const std::optional<plugin::Outcome>& failure,
                          OutcomeWindow& window, LaneVerdict& verdict, Instant now, Random& random) {
  const LaneBatch& batch = *flight.batch;
  const std::size_t end = first + count;
  for (std::size_t i = first; i < end; ++i) flight.done[i] = true;
  flight.open -= count;
  flying_records_ -= count;
  if (!failure) {
    // Consecutive offsets are settled together.
    for (std::size_t i = first; i < end;) {
      const Offset from = batch.items[i].record->offset;
      Offset to = from.next();
      for (++i; i < end && batch.items[i].record->offset == to; ++i) to = to.next();
      progress_.settle(from, to, Fate::kDelivered);
    }
    verdict.taken += count;
    verdict.taken_bytes += batch.bytes * count / batch.items.size();
    window.delivered(count);
  } else {
    // Of a permanent failure only the record itself is concerned.
    const bool others_wait = failure->outcome_class != plugin::OutcomeClass::kPermanent || failure->scope == plugin::Scope::kConnector;
    if (options_.ordering != config::Ordering::kNone && others_wait) order_broken_ = true;
    for (std::size_t i = first; i < end; ++i) {
      judge(batch.offered_before ? std::move(flight.offered[i]) : hold(batch, i), *failure, window, verdict, now, random);
    }
  }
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
