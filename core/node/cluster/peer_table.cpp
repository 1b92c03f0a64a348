// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/peer_table.hpp"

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
  return health;
}

}  // namespace sluice::node
