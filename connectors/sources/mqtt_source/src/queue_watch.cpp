// SPDX-License-Identifier: Apache-2.0
#include "queue_watch.hpp"

#include <utility>

namespace sluice::mqtt {
namespace {

constexpr std::chrono::seconds kBacklogStartWait{1};
constexpr std::chrono::milliseconds kBacklogWaitPerMessage{2};
// A broker that reuses its lowest free IDs never counts this far, or jumps back to the start.
constexpr std::uint64_t kConsecutiveIdsMin = 100;
constexpr int kPacketIdMax = 65'535;

}  // namespace

void QueueWatch::connected(bool session_present) {
  *this = QueueWatch(queue_size_);
  in_backlog_ = session_present;
  patience_ = kBacklogStartWait;
}

int QueueWatch::follow_packet_id(int id) {
  const int skipped = (id - std::exchange(last_id_, id) - 1 + kPacketIdMax) % kPacketIdMax;
  if (skipped == 0) {
    ++consecutive_ids_;
    return 0;
  }
  const std::uint64_t run = std::exchange(consecutive_ids_, 0);
  const bool went_back = static_cast<std::uint64_t>(kPacketIdMax - skipped) <= run + 1 && skipped > kPacketIdMax / 2;
  return run >= kConsecutiveIdsMin && !went_back ? skipped : 0;
}

std::string QueueWatch::received(std::span<const QueueMessage> messages, std::chrono::nanoseconds waited) {
  std::string risk;
  if (queue_size_ == 0) return risk;
  for (const QueueMessage& message : messages) {
    if (message.receipt.empty()) continue;  // QoS 0
    if (const int skipped = follow_packet_id(std::stoi(message.receipt)); skipped > 0)
      risk = "the broker skipped " + std::to_string(skipped) + " packet IDs, as Mosquitto does for messages that it drops";
    if (!in_backlog_) continue;
    patience_ += kBacklogWaitPerMessage;
    if (++backlog_ < queue_size_) continue;
    in_backlog_ = false;
    risk = "at least " + std::to_string(backlog_) +
           " messages were waiting after a disconnection, so the broker may have dropped others from its full queue";
  }
  if (in_backlog_) patience_ -= waited;
  in_backlog_ = in_backlog_ && patience_.count() > 0;
  return risk;
}

}  // namespace sluice::mqtt
