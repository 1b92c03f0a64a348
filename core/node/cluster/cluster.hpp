// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "core/node/cluster/member_watch.hpp"
#include "core/node/cluster/membership.hpp"
#include "core/node/cluster/peer_calls.hpp"
#include "core/node/cluster/shard_replicas.hpp"
#include "core/node/disk/disk_room.hpp"
#include "core/node/replication/open_replica.hpp"

namespace sluice::node {

// A node's connection to its cluster. Owns the bus, exchanges heartbeats and dispatches frames to the shards. Thread-safe.
class Cluster {
 public:
  // All of it stays valid until stop().
  struct Host {
    std::vector<Shard*> shards;
    const Clock& clock;
    const DiskRoom& room;
    const std::atomic<metadata::FeatureLevel>& feature_level;  // of the local catalog replica
    std::function<void(Error)> on_warning;
    std::function<void(Error)> on_fatal;
    NodeClock& node_clock;  // follows the cluster's time
  };

  // Records the start and binds the bus address.
  [[nodiscard]] static Result<std::unique_ptr<Cluster>> open(const ClusterOptions& options, std::unique_ptr<Membership> membership,
                                                             Host host);

  void start();
  void stop();

  [[nodiscard]] ShardReplicas& replicas_of(GroupId group) { return *shards_[group.value() % shards_.size()]; }
  // Call after the shards have stopped.
  void detach_all(const Error& cause);
  [[nodiscard]] ReplicaSeat seat_for(GroupId group, View created_view, bool always_synced) const;

  [[nodiscard]] ClusterStatus status() const;
  // Succeeds while this node reaches a quorum, and all of its replicas have joined their groups and caught up since they were opened.
  // Errors: node.no_quorum, node.replica_behind, node.stands_still.
  [[nodiscard]] Result<void> check_ready() const;
  // At most half a second old.
  [[nodiscard]] std::vector<ReplicaStatus> replicas() const;
  [[nodiscard]] PeerCalls& calls() { return *calls_; }
  // Tells the peers that this node is leaving and hands its primaries to them. Returns when that is done or impossible, or at the timeout.
  void drain(std::chrono::milliseconds timeout);
  // Makes every member require `level`, which must precede the command RaiseFeatureLevel. Blocks until they do, or until the timeout.
  // Changes nothing unless every member supports the level. Errors: node.feature_level, those of the storage.
  [[nodiscard]] Result<void> agree_on_level(metadata::FeatureLevel level, std::chrono::milliseconds timeout);

 private:
  Cluster(ClusterOptions options, std::unique_ptr<Membership> membership, Host host);

  [[nodiscard]] bus::Callbacks callbacks();
  [[nodiscard]] Result<void> dispatch(bus::PeerIndex peer, FrameType type, ByteVector frame);
  void post_to(GroupId group, std::move_only_function<void(ReplicaAgent*)> task);
  void send(bus::PeerIndex peer, FrameType type, ByteVector frame);
  void heartbeat();
  [[nodiscard]] Clock::Monotonic probe_shards();
  [[nodiscard]] Clock::Monotonic watch_links();
  void watch_members(const Heartbeat& own);
  void follow_levels(const ClusterHealth& health);
  void require_or_warn(metadata::FeatureLevel level);
  void publish(const ClusterHealth& health);

  const ClusterOptions options_;
  const std::unique_ptr<Membership> membership_;
  const Host host_;
  const vsr::Quorums quorums_;
  PeerTable peers_;
  MemberWatch watch_{options_.seat().members};
  std::vector<std::unique_ptr<ShardReplicas>> shards_;
  std::unique_ptr<PeerCalls> calls_;
  std::atomic<bool> draining_{false};
  bool joining_;                              // heartbeat thread only
  LoadGauge load_;                            // heartbeat thread only
  std::vector<bus::PeerStats> links_;         // heartbeat thread only
  Clock::Monotonic next_level_write_at_{};    // heartbeat thread only
  Clock::Monotonic next_frame_warning_at_{};  // bus thread only

  mutable std::mutex mutex_;
  std::condition_variable_any published_;
  ClusterHealth health_;
  Clock::Monotonic links_whole_at_{};  // when this node last knew of no cut link

  std::unique_ptr<bus::Bus> bus_;
  std::jthread level_writer_;  // started by the heartbeat thread
  std::jthread heartbeats_;
};

}  // namespace sluice::node
