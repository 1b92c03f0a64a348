// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>

#include <sluice/queue/source.hpp>

namespace sluice::mqtt {

// Finds the signs that the broker's queue for the session overflowed. MQTT does not tell a subscriber. No I/O.
//
// After a disconnection, a full queue arrives as a backlog of at least its size. While connected, Mosquitto gives a dropped message a
// packet ID too, so the IDs jump.
class QueueWatch {
 public:
  // A `queue_size` of 0 turns the watch off.
  explicit QueueWatch(std::uint32_t queue_size) : queue_size_(queue_size) {}

  void connected(bool session_present);
  // Returns a description of the risk, or nothing. `waited` is the time that the broker took to supply `messages`.
  [[nodiscard]] std::string received(std::span<const QueueMessage> messages, std::chrono::nanoseconds waited);

 private:
  // Returns how many IDs the broker skipped.
  [[nodiscard]] int follow_packet_id(int id);

  std::uint32_t queue_size_;
  bool in_backlog_ = false;
  std::uint32_t backlog_ = 0;
  std::chrono::nanoseconds patience_{};  // the backlog has ended once the broker has taken this much longer
  int last_id_ = 0;
  std::uint64_t consecutive_ids_ = 0;
};

}  // namespace sluice::mqtt
