// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "core/node/cluster/peer_table.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// Decides when one replica may vote for an election, and how fast its timers run. A group's own messages wait behind the work of all
// other groups, so their absence says little about a primary whose node still sends heartbeats. See docs/internals/cluster.md.
// Runs on the group's shard. The owner calls release_slot() before destroying it.
class ElectionPacer : public std::enable_shared_from_this<ElectionPacer> {
 public:
  // `request_tick` has the replica ticked soon, but not inside the call. A group that `is_urgent` votes without a slot.
  ElectionPacer(const vsr::Replica& replica, const ShardPeers& peers, bool is_urgent, std::function<void()> request_tick);

  [[nodiscard]] vsr::Tick next_tick();
  // Call after the replica has received the message.
  void on_message(const vsr::Message& message);
  // Notes the start and end of elections. Call after each step of the replica, and regularly.
  void review();
  // A peer has connected or disconnected, so earlier elections say nothing about the next.
  void on_link_change() { false_alarms_.reset(); }

  // Takes a slot, if one is free, for an election that the caller starts at once.
  [[nodiscard]] bool try_take_slot();
  void release_slot();

 private:
  [[nodiscard]] bool is_overdue() const;
  [[nodiscard]] bool reaches_primary_of(View view) const;
  [[nodiscard]] bool is_recent(std::optional<Clock::Monotonic> vote) const;
  [[nodiscard]] bool primary_is_gone() const;
  [[nodiscard]] Clock::Monotonic grace() const;
  void count_silence();
  [[nodiscard]] bool admit_vote();
  [[nodiscard]] bool accept_slot();

  const vsr::Replica& replica_;
  const ShardPeers& peers_;
  const bool is_urgent_;
  const std::function<void()> request_tick_;
  TimeoutFactor false_alarms_;  // elections against a primary or candidate whose node was reachable

  View view_;  // the next three describe this view
  std::optional<Clock::Monotonic> primary_voted_at_;
  std::optional<Clock::Monotonic> backup_voted_at_;
  bool is_voting_ = false;

  Clock::Monotonic ticked_at_{};
  Clock::Monotonic silence_{};  // of a reachable primary, beyond the election timeout
  std::optional<Clock::Monotonic> slot_taken_at_;
  bool awaits_slot_ = false;
};

}  // namespace sluice::node
