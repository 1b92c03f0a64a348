// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "core/node/cluster/replica_agent.hpp"

namespace sluice::node {

// The replicas of one shard: routes frames to them and runs their periodic work. Runs on the shard unless a method says otherwise.
class ShardReplicas {
 public:
  struct Summary {
    std::size_t primaries = 0;
    bool caught_up = false;
    bool joined = false;   // see ReplicaAgent::note_joined
    bool in_sync = false;  // see ReplicaAgent::note_in_sync
    std::uint32_t replicas = 0;
    std::optional<Error> catalog_problem{};
    std::optional<Op> catalog_head{};  // set while the catalog replica is on this shard and takes part in a view
  };

  explicit ShardReplicas(ShardPeers peers) : peers_(std::move(peers)) {}

  // Sweeps now, and then regularly.
  void start();
  void sweep();
  void add(GroupId group, std::shared_ptr<ReplicaAgent> agent);
  // Detaches the agent, if there is one.
  void remove(GroupId group, const Error& cause);
  void remove_all(const Error& cause);
  [[nodiscard]] ReplicaAgent* find(GroupId group) const;
  void set_health(const ClusterHealth& health);
  void set_slowdown(const ClusterSlowdown& slowdown) { peers_.slowdown = slowdown; }
  // [any thread]
  [[nodiscard]] QueueProbe& probe() { return probe_; }
  [[nodiscard]] const ShardPeers& peers() const { return peers_; }

  // These return the result of the last sweep. [any thread]
  [[nodiscard]] Summary summary() const;
  [[nodiscard]] std::vector<ReplicaStatus> replicas() const;

 private:
  ShardPeers peers_;
  std::map<GroupId, std::shared_ptr<ReplicaAgent>> agents_;
  Shard::TimerId timer_ = 0;
  QueueProbe probe_;
  mutable std::mutex mutex_;  // guards the two below
  Summary summary_;
  std::vector<ReplicaStatus> replicas_;
};

}  // namespace sluice::node
