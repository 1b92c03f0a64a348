// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <deque>
#include <mutex>
#include <vector>

#include "core/bus/frame.hpp"

namespace sluice::bus {

// The thread-safe state of one peer: its bounded send queues and its counters. Outlives the peer's connections.
class Link {
 public:
  enum class Push : std::uint8_t { kDropped, kQueued, kWakeWriter };

  explicit Link(const Options& options);

  // Returns kWakeWriter for the first frame after take_batch() found the queues empty.
  [[nodiscard]] Push push(Lane lane, OutboundFrame frame);
  // Removes about kWriteBatchBytes of frames, in the order of the lanes. The writer must keep calling until the result is empty.
  [[nodiscard]] std::vector<OutboundFrame> take_batch();

  void set_up();
  // Discards the queued frames.
  void set_down();

  void count_read(std::size_t bytes);
  void count_write(std::size_t bytes);
  void count_inbound_frame();
  [[nodiscard]] PeerStats stats() const;

 private:
  struct Queue {
    std::deque<OutboundFrame> frames{};
    std::size_t bytes = 0;
    std::size_t limit = 0;
  };

  mutable std::mutex mutex_;
  std::array<Queue, 3> queues_;  // indexed by Lane
  bool writer_awake_ = false;
  PeerStats stats_;
};

}  // namespace sluice::bus
