// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/node/cluster/wire.hpp"
#include "core/vsr/peer_conditions.hpp"

namespace sluice::node {

inline constexpr std::chrono::milliseconds kHeartbeatInterval{50};
inline constexpr std::chrono::milliseconds kPeerTimeout{400};

struct PeerHealth {
  bool reachable = false;  // heartbeats flow in both directions
  bool has_space = true;
  bool draining = false;
  bool caught_up = false;
  std::uint64_t link = 0;  // changes whenever frames to or from the peer may have been lost
  MemberLevels levels{};
  bool has_cut_link = false;  // it is reachable, but it lacks a link to another running member

  [[nodiscard]] bool can_lead() const { return reachable && has_space && !draining; }
  friend bool operator==(const PeerHealth&, const PeerHealth&) = default;
};

// What this node knows about all members, itself included.
struct ClusterHealth {
  std::array<PeerHealth, vsr::kReplicasMax> members{};  // NOLINT(bugprone-invalid-enum-default-initialization): fields have defaults
  bool has_quorum = false;
  bool should_lead = true;  // see vsr::PeerConditions
  bool quorum_has_space = true;
  friend bool operator==(const ClusterHealth&, const ClusterHealth&) = default;
};

// The failure detector: turns heartbeats and link events into a ClusterHealth. Thread-safe.
class PeerTable {
 public:
  PeerTable(bus::PeerIndex self, vsr::Quorums quorums, const Clock& clock) : self_(self), quorums_(quorums), clock_(clock) {}

  void on_heartbeat(bus::PeerIndex peer, const Heartbeat& heartbeat);
  void on_link_change(bus::PeerIndex peer);
  // `own` describes this node. The call fills in its `wall` and `hears`.
  [[nodiscard]] ClusterHealth evaluate(Heartbeat& own) const;

 private:
  struct Peer {
    Heartbeat last{};
    std::optional<Clock::Monotonic> heard_at{};
    std::uint64_t link = 0;
  };

  void find_cut_links(ClusterHealth& health) const;

  const bus::PeerIndex self_;
  const vsr::Quorums quorums_;
  const Clock& clock_;
  mutable std::mutex mutex_;
  std::array<Peer, vsr::kReplicasMax> peers_{};  // NOLINT(bugprone-invalid-enum-default-initialization): fields have defaults
  vsr::PeerConditions conditions_;
};

// One shard's access to the other nodes. Used on that shard's thread only.
struct ShardPeers {
  Shard& shard;
  const Clock& clock;
  bus::PeerIndex self;
  std::vector<std::string> names;
  std::function<bool(bus::PeerIndex, bus::Lane, FrameType, ByteVector, bus::SharedBytes)> transport;
  ClusterHealth health{};
  Clock::Monotonic quorum_lost_at = clock.monotonic();
  Clock::Monotonic cut_links_changed_at{};

  // Returns the previous health.
  ClusterHealth set_health(const ClusterHealth& now);
  void send(bus::PeerIndex peer, FrameType type, ByteVector frame) const {
    transport(peer, bus::Lane::kControl, type, std::move(frame), {});
  }
  void broadcast(FrameType type, const ByteVector& frame) const {
    for (std::size_t peer = 0; peer < names.size(); ++peer) {
      if (peer != self) send(narrow<bus::PeerIndex>(peer), type, frame);
    }
  }
};

}  // namespace sluice::node
