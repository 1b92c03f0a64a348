// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/peer_table.hpp"

#include <algorithm>
#include <utility>

namespace sluice::node {

void PeerTable::on_heartbeat(bus::PeerIndex peer, const Heartbeat& heartbeat) {
  const std::lock_guard lock(mutex_);
  peers_.at(peer).last = heartbeat;
  peers_.at(peer).heard_at = clock_.monotonic();
  conditions_.hear(vsr::ReplicaIndex(peer), {heartbeat.wall, heartbeat.has_space}, clock_.wall(), clock_.monotonic());
}

void PeerTable::on_link_change(bus::PeerIndex peer) {
  const std::lock_guard lock(mutex_);
  peers_.at(peer).heard_at.reset();
  ++peers_.at(peer).link;
  peers_.at(peer).is_late = false;
}

void PeerTable::on_traffic(bus::PeerIndex peer) {
  const std::lock_guard lock(mutex_);
  // The bytes arrived at some time since the last evaluation.
  if (auto& heard_at = peers_.at(peer).heard_at) heard_at = std::max(*heard_at, evaluated_at_);
}

// The time for which this node did not run is no evidence against its peers.
void PeerTable::check_timeouts(Clock::Monotonic now) {
  const Clock::Monotonic paused = std::max(now - std::exchange(evaluated_at_, now) - 2 * kHeartbeatInterval, Clock::Monotonic{});
  for (Peer& peer : peers_) {
    if (!peer.heard_at) continue;
    peer.heard_at = std::min(*peer.heard_at + paused, now);
    const Clock::Monotonic silence = now - *peer.heard_at;
    const bool is_late = 2 * silence >= kPeerTimeout * peer.false_alarms.at(now);
    if (std::exchange(peer.is_late, is_late) && !is_late) peer.false_alarms.raise(now);
    const std::uint32_t factor = std::clamp<std::uint32_t>(peer.last.slowdown, peer.false_alarms.at(now), kPeerTimeoutFactorMax);
    peer.timed_out = silence >= kPeerTimeout * factor;
  }
}

ClusterHealth PeerTable::evaluate(Heartbeat& own) {
  const std::lock_guard lock(mutex_);
  const Clock::Monotonic now = clock_.monotonic();
  check_timeouts(now);
  own.wall = clock_.wall();
  ClusterHealth health;
  std::size_t reachable = 0;
  for (bus::PeerIndex i = 0; i < quorums_.count(); ++i) {
    const Peer& peer = peers_.at(i);
    const bool heard = i == self_ || (peer.heard_at && !peer.timed_out);
    if (heard) own.hears = static_cast<std::uint8_t>(own.hears | 1U << i);
    const Heartbeat& last = i == self_ ? own : peer.last;
    health.members.at(i) = {
        heard && (last.hears & 1U << self_) != 0, last.has_space, last.draining, last.caught_up, peer.link, last.levels};
    reachable += health.members.at(i).reachable ? 1 : 0;
  }
  health.has_quorum = reachable >= quorums_.replication();
  health.should_lead = conditions_.should_lead(own.has_space, quorums_, now);
  health.quorum_has_space = conditions_.takes_messages(true, quorums_, now);
  find_cut_links(health);
  rank_slowdowns(health, own);
  check_in_sync(health, own);
  return health;
}

void PeerTable::rank_slowdowns(const ClusterHealth& health, const Heartbeat& own) {
  std::vector<std::uint32_t> ranked{own.slowdown};
  for (bus::PeerIndex i = 0; i < quorums_.count(); ++i) {
    if (i != self_ && health.members.at(i).reachable)
      ranked.push_back(std::clamp<std::uint32_t>(peers_.at(i).last.slowdown, 1, kSlowdownMax));
  }
  std::ranges::sort(ranked);
  slowdown_ = {own.slowdown, ranked.at(std::min<std::size_t>(quorums_.replication(), ranked.size()) - 1), ranked.back()};
  // Earlier releases vote after 300 ms without a group's heartbeat.
  constexpr std::uint32_t kMixedSlowdownMax = 4;
  for (bus::PeerIndex i = 0; i < quorums_.count(); ++i) {
    const PeerHealth& member = health.members.at(i);
    if (i == self_ || !member.reachable || member.levels.supported >= metadata::FeatureLevel::kRowBlocks) continue;
    slowdown_.highest = std::min(slowdown_.highest, kMixedSlowdownMax);
  }
}

ClusterSlowdown PeerTable::slowdown() const {
  const std::lock_guard lock(mutex_);
  return slowdown_;
}

// A returning node must first open the partitions that it has missed. A node that is in sync stays so while it opens a new topic.
void PeerTable::check_in_sync(ClusterHealth& health, Heartbeat& own) {
  for (bus::PeerIndex i = 0; i < quorums_.count(); ++i) {
    if (i == self_ || !health.members.at(i).reachable) continue;
    health.members.at(i).in_sync = peers_.at(i).last.in_sync;
    if (!was_in_sync_ && own.replicas < peers_.at(i).last.replicas) own.in_sync = false;
  }
  was_in_sync_ = health.members.at(self_).in_sync = own.in_sync;
}

// A member counts as running if this node reaches it, or if a reachable peer hears it.
void PeerTable::find_cut_links(ClusterHealth& health) const {
  const auto hears = [this](bus::PeerIndex listener, bus::PeerIndex sender) {
    return (peers_.at(listener).last.hears & 1U << sender) != 0;
  };
  for (bus::PeerIndex peer = 0; peer < quorums_.count(); ++peer) {
    if (peer == self_ || !health.members.at(peer).reachable) continue;
    for (bus::PeerIndex other = 0; other < quorums_.count(); ++other) {
      if (other == self_ || other == peer) continue;
      if (!health.members.at(other).reachable) {
        if (hears(peer, other)) health.members.at(self_).has_cut_link = true;
      } else if (!hears(peer, other) || !hears(other, peer)) {
        health.members.at(peer).has_cut_link = true;
      }
    }
  }
}

ClusterHealth ShardPeers::set_health(const ClusterHealth& now) {
  if (health.has_quorum && !now.has_quorum) quorum_lost_at = clock.monotonic();
  if (!std::ranges::equal(health.members, now.members, {}, &PeerHealth::has_cut_link, &PeerHealth::has_cut_link)) {
    cut_links_changed_at = clock.monotonic();
  }
  return std::exchange(health, now);
}

}  // namespace sluice::node
