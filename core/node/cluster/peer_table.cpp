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
}

ClusterHealth PeerTable::evaluate(Heartbeat& own) const {
  const std::lock_guard lock(mutex_);
  const Clock::Monotonic now = clock_.monotonic();
  own.wall = clock_.wall();
  ClusterHealth health;
  std::size_t reachable = 0;
  for (bus::PeerIndex i = 0; i < quorums_.count(); ++i) {
    const Peer& peer = peers_.at(i);
    const bool heard = i == self_ || (peer.heard_at && now - *peer.heard_at < kPeerTimeout);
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
  return health;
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
