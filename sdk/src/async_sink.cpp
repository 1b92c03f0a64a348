// SPDX-License-Identifier: Apache-2.0
#include <sluice/async_sink.hpp>

#include <algorithm>
#include <chrono>
#include <string>

#include "in_flight.hpp"
#include "thunk.hpp"

namespace sluice {
namespace {

constexpr std::chrono::seconds kHeldPatience{5};  // a request that is under way may well end by then

}  // namespace

void Completion::deliver(std::uint32_t first, std::uint32_t count) const {
  batch_->owner->complete(*batch_, first, count, nullptr);
}
void Completion::fail(std::uint32_t index, const Outcome& outcome) const {
  batch_->owner->complete(*batch_, index, 1, &outcome);
}
void Completion::deliver_rest() const {
  batch_->owner->complete_rest(*batch_, nullptr);
}
void Completion::fail_rest(const Outcome& outcome) const {
  batch_->owner->complete_rest(*batch_, &outcome);
}
bool Completion::wanted(std::uint32_t index) const {
  return batch_->owner->wanted(*batch_, index);
}

void AsyncSink::write(const Batch& /*batch*/, WriteResult& /*result*/) {
  throw FatalError("host.contract", "the host called write of a sink that takes batches by submit");
}
void AsyncSink::flush(FlushResult& /*result*/) {
  send_gathered();
}

namespace detail {

FlyingBatch::~FlyingBatch() {
  owner->let_go(*this);
}

InFlight::Partitions::iterator InFlight::find(std::string_view stream, std::string_view topic, std::uint32_t index) {
  return std::find_if(partitions_.begin(), partitions_.end(),
                      [&](const auto& p) { return p->index == index && p->topic == topic && p->stream == stream; });
}

void InFlight::assigned(std::span<const Assignment> parts) {
  const std::scoped_lock lock(mutex_);
  for (const Assignment& part : parts) {
    partitions_.push_back(std::make_shared<FlyingPartition>(FlyingPartition{.stream = std::string(part.stream()),
                                                                            .topic = std::string(part.topic()),
                                                                            .index = part.partition(),
                                                                            .ordered = part.ordering() != Ordering::kNone}));
  }
}

std::shared_ptr<FlyingBatch> InFlight::begin(const sluice_batch& batch, std::uint64_t token) {
  const std::scoped_lock lock(mutex_);
  const auto partition = find(view(batch.stream), view(batch.topic), batch.partition);
  if (partition == partitions_.end()) throw FatalError("host.contract", "the host submitted a batch of a partition that is not assigned");
  auto flying = std::make_shared<FlyingBatch>(shared_from_this(), *partition, batch, token);
  ++(*partition)->held;
  return flying;
}

void InFlight::refused(FlyingBatch& batch) {
  const std::scoped_lock lock(mutex_);
  batch.refused = true;
  if (batch.open > 0) settle_locked(batch);
}

void InFlight::leave(std::span<const Assignment> parts) {
  const std::scoped_lock lock(mutex_);
  for (const Assignment& part : parts) {
    const auto found = find(part.stream(), part.topic(), part.partition());
    if (found != partitions_.end()) (*found)->leaving = true;
  }
}

void InFlight::wait_until_left(std::span<const Assignment> parts, const Context& context) {
  std::unique_lock lock(mutex_);
  for (const Assignment& part : parts) {
    const auto found = find(part.stream(), part.topic(), part.partition());
    if (found == partitions_.end()) continue;
    const auto is_left = [&] { return (*found)->held == 0; };
    if (left_.wait_for(lock, stop_, kHeldPatience, is_left)) continue;
    if (!stop_.stop_requested()) {
      context.log(LogLevel::kWarn, "waiting for the sink to release " + std::to_string((*found)->held) + " batch(es) of " +
                                       std::string(part.stream()) + "/" + std::string(part.topic()) + " partition " +
                                       std::to_string(part.partition()) + ", which was revoked: the sink still holds their Completions");
    }
    if (!left_.wait(lock, stop_, is_left)) throw CancelledError();
  }
}

void InFlight::forget(std::span<const Assignment> parts) {
  const std::scoped_lock lock(mutex_);
  for (const Assignment& part : parts) {
    const auto found = find(part.stream(), part.topic(), part.partition());
    if (found != partitions_.end()) partitions_.erase(found);
  }
}

void InFlight::leave_all() {
  const std::scoped_lock lock(mutex_);
  for (const auto& partition : partitions_) partition->leaving = true;
}

void InFlight::close() {
  const std::scoped_lock lock(mutex_);
  host_ = nullptr;
  partitions_.clear();
}

void InFlight::complete(FlyingBatch& batch, std::uint32_t first, std::uint32_t count, const Outcome* failure) {
  const std::scoped_lock lock(mutex_);
  complete_locked(batch, first, count, failure);
}

void InFlight::complete_rest(FlyingBatch& batch, const Outcome* failure) {
  const std::scoped_lock lock(mutex_);
  const auto size = static_cast<std::uint32_t>(batch.done.size());
  for (std::uint32_t first = 0; first < size;) {
    std::uint32_t end = first;
    while (end < size && !batch.done[end]) ++end;
    if (end > first) complete_locked(batch, first, end - first, failure);
    first = end + 1;
  }
}

// Under the lock, so that the host hears nothing after a revoke or close has returned. What the sink gets wrong is for the host to say.
void InFlight::complete_locked(FlyingBatch& batch, std::uint32_t first, std::uint32_t count, const Outcome* failure) {
  if (host_ == nullptr || batch.refused) return;
  const std::uint32_t open_before = batch.open;
  for (std::size_t i = first; i < batch.done.size() && i < std::size_t{first} + count; ++i) {
    if (!batch.done[i]) --batch.open;
    batch.done[i] = true;
  }
  if (failure == nullptr) {
    host_->complete(host_->host_data, batch.token, first, count, nullptr);
  } else {
    FlyingPartition& partition = *batch.partition;
    const bool only_this = failure->outcome_class == OutcomeClass::kPermanent && failure->scope == OutcomeScope::kRecord;
    const std::pair at(batch.token, first);
    if (partition.ordered && !only_this && (!partition.broken_at || at < *partition.broken_at)) partition.broken_at = at;
    const sluice_outcome abi = to_abi(*failure);
    host_->complete(host_->host_data, batch.token, first, count, &abi);
  }
  if (open_before > 0 && batch.open == 0) settle_locked(batch);
}

bool InFlight::wanted(const FlyingBatch& batch, std::uint32_t index) {
  const std::scoped_lock lock(mutex_);
  return wanted_locked(batch, index);
}

bool InFlight::wanted_locked(const FlyingBatch& batch, std::uint32_t index) const {
  const FlyingPartition& partition = *batch.partition;
  if (host_ == nullptr || batch.refused || partition.leaving || stop_.stop_requested()) return false;
  return !partition.broken_at || std::pair(batch.token, index) < *partition.broken_at;
}

void InFlight::let_go(FlyingBatch& batch) {
  const std::scoped_lock lock(mutex_);
  if (host_ == nullptr || batch.refused || batch.open == 0) return;
  for (std::uint32_t i = 0; i < batch.done.size(); ++i) {
    if (batch.done[i] || !wanted_locked(batch, i)) continue;
    const sluice_outcome lost =
        plain_outcome(OutcomeClass::kFatal, "plugin.contract", "the sink released a batch without completing all its records");
    host_->complete(host_->host_data, batch.token, i, 1, &lost);
    break;
  }
  settle_locked(batch);
}

// The batch has no more records to complete, or nobody who could.
void InFlight::settle_locked(FlyingBatch& batch) {
  --batch.partition->held;
  left_.notify_all();
}

}  // namespace detail
}  // namespace sluice
