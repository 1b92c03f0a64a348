// SPDX-License-Identifier: Apache-2.0
#include "core/bus/link.hpp"

#include <utility>

namespace sluice::bus {
namespace {

constexpr std::size_t kHeartbeatQueueBytes = 64U << 10;

// Includes the bookkeeping, so that empty frames also fill a queue.
std::size_t queue_cost(const OutboundFrame& frame) {
  return sizeof(frame) + frame.size();
}

}  // namespace

Link::Link(const Options& options)
    : queues_{Queue{.limit = kHeartbeatQueueBytes}, Queue{.limit = options.control_queue_bytes}, Queue{.limit = options.bulk_queue_bytes}} {
}

Link::Push Link::push(Lane lane, OutboundFrame frame) {
  const std::scoped_lock lock(mutex_);
  Queue& queue = queues_.at(std::to_underlying(lane));
  if (!stats_.up || queue.bytes >= queue.limit || frame.size() > kFrameBytesMax) {
    ++stats_.dropped_frames;
    return Push::kDropped;
  }
  queue.bytes += queue_cost(frame);
  queue.frames.push_back(std::move(frame));
  return std::exchange(writer_awake_, true) ? Push::kQueued : Push::kWakeWriter;
}

std::vector<OutboundFrame> Link::take_batch() {
  std::vector<OutboundFrame> batch;
  std::size_t bytes = 0;
  const std::scoped_lock lock(mutex_);
  for (Queue& queue : queues_) {
    for (; !queue.frames.empty() && bytes < kWriteBatchBytes; queue.frames.pop_front()) {
      const std::size_t cost = queue_cost(queue.frames.front());
      bytes += cost;
      queue.bytes -= cost;
      batch.push_back(std::move(queue.frames.front()));
    }
  }
  stats_.outbound_frames += batch.size();
  writer_awake_ = !batch.empty();
  return batch;
}

void Link::set_up() {
  const std::scoped_lock lock(mutex_);
  stats_.up = true;
  ++stats_.connects;
  writer_awake_ = false;
}

void Link::set_down() {
  std::vector<std::deque<OutboundFrame>> discarded(queues_.size());  // the bodies' owners are released outside the lock
  const std::scoped_lock lock(mutex_);
  stats_.up = false;
  for (std::size_t lane = 0; lane < queues_.size(); ++lane) {
    stats_.dropped_frames += queues_[lane].frames.size();
    discarded[lane].swap(queues_[lane].frames);
    queues_[lane].bytes = 0;
  }
}

void Link::count_read(std::size_t bytes) {
  const std::scoped_lock lock(mutex_);
  ++stats_.socket_reads;
  stats_.inbound_bytes += bytes;
}

void Link::count_write(std::size_t bytes) {
  const std::scoped_lock lock(mutex_);
  ++stats_.socket_writes;
  stats_.outbound_bytes += bytes;
}

void Link::count_inbound_frame() {
  const std::scoped_lock lock(mutex_);
  ++stats_.inbound_frames;
}

PeerStats Link::stats() const {
  const std::scoped_lock lock(mutex_);
  PeerStats snapshot = stats_;
  for (const Queue& queue : queues_) snapshot.queued_bytes += queue.bytes;
  return snapshot;
}

}  // namespace sluice::bus
