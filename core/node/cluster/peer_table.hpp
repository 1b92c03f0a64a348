// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/node/cluster/election_slots.hpp"
#include "core/node/cluster/load_gauge.hpp"
#include "core/node/cluster/wire.hpp"
#include "core/vsr/peer_conditions.hpp"

namespace sluice::node {

inline constexpr std::chrono::milliseconds kHeartbeatInterval{50};
inline constexpr std::chrono::milliseconds kPeerTimeout{400};
// The timeout doubles when a peer is heard again on the same connection after half of it or more.
inline constexpr std::uint32_t kPeerTimeoutFactorMax = 8;
inline constexpr std::chrono::seconds kPeerTimeoutHalfLife{30};

struct PeerHealth {
  bool reachable = false;  // heartbeats flow in both directions
  bool has_space = true;
  bool draining = false;
  bool caught_up = false;
  std::uint64_t link = 0;  // changes whenever frames to or from the peer may have been lost
  MemberLevels levels{};
  bool has_cut_link = false;  // it is reachable, but it lacks a link to another running member
  bool in_sync = false;       // it is reachable, has every replica, and none of them is catching up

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

// The slowdowns of the reachable members. See LoadGauge.
struct ClusterSlowdown {
  std::uint32_t own = 1;
  std::uint32_t of_quorum = 1;  // the highest within the fastest quorum
  std::uint32_t highest = 1;
};

// The failure detector: turns heartbeats and link events into a ClusterHealth. Thread-safe.
class PeerTable {
 public:
  PeerTable(bus::PeerIndex self, vsr::Quorums quorums, const Clock& clock) : self_(self), quorums_(quorums), clock_(clock) {}

  void on_heartbeat(bus::PeerIndex peer, const Heartbeat& heartbeat);
  void on_link_change(bus::PeerIndex peer);
  // Bytes have arrived from the peer. They count as a repetition of its last heartbeat, because the next one may be behind them.
  void on_traffic(bus::PeerIndex peer);
  // Call every kHeartbeatInterval. `own` describes this node. The call fills in its `wall` and `hears`, and can clear `in_sync`.
  [[nodiscard]] ClusterHealth evaluate(Heartbeat& own);
  // As of the last evaluate().
  [[nodiscard]] ClusterSlowdown slowdown() const;

 private:
  struct Peer {
    Heartbeat last{};
    std::optional<Clock::Monotonic> heard_at{};
    std::uint64_t link = 0;
    bool is_late = false;
    bool timed_out = false;
    TimeoutFactor false_alarms{kPeerTimeoutFactorMax, kPeerTimeoutHalfLife};
  };

  void check_timeouts(Clock::Monotonic now);
  void rank_slowdowns(const ClusterHealth& health, const Heartbeat& own);
  void check_in_sync(ClusterHealth& health, Heartbeat& own);
  void find_cut_links(ClusterHealth& health) const;

  const bus::PeerIndex self_;
  const vsr::Quorums quorums_;
  const Clock& clock_;
  mutable std::mutex mutex_;
  std::array<Peer, vsr::kReplicasMax> peers_{};  // NOLINT(bugprone-invalid-enum-default-initialization): fields have defaults
  vsr::PeerConditions conditions_;
  Clock::Monotonic evaluated_at_ = clock_.monotonic();
  ClusterSlowdown slowdown_;
  bool was_in_sync_ = false;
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
  ClusterSlowdown slowdown{};
  Clock::Monotonic disk_slow_until{};  // the shard takes no group back before this time
  std::unique_ptr<ElectionSlots> elections = std::make_unique<ElectionSlots>();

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
