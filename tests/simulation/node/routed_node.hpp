// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/node/cluster/shard_replicas.hpp"
#include "core/node/partition/partition_access.hpp"
#include "core/node/replication/state_log.hpp"
#include "tests/simulation/storage/sim_io_queue.hpp"
#include "tests/simulation/storage/sim_storage.hpp"

namespace sluice::sim {

struct RoutedOptions {
  metadata::FeatureLevel level = metadata::kNewestFeatureLevel;  // the newest that its heartbeats report
  std::size_t partitions = 1;
  std::size_t election_slots = node::kElectionsPerShard;
  bool fixed_timeouts = false;  // the replicas get default ticks, and so ignore the node's load and health
};

// A cluster member with one shard: the real PartitionHost, ReplicaAgent and PeerTable on simulated storage and time.
// The shard runs frames, timers and I/O completions in the order in which they become due. Node heartbeats bypass it, as in the daemon.
class RoutedNode final : private storage::IoQueue {
 public:
  using Transport = std::function<void(bus::PeerIndex to, node::FrameType, ByteVector frame)>;

  struct Costs {
    Clock::Monotonic task{};  // for which each task occupies the shard
    Clock::Monotonic disk{};  // from the submission of a job to its completion
  };

  RoutedNode(bus::PeerIndex self, std::size_t count, const RoutedOptions& options, const Clock& clock, Transport transport);
  ~RoutedNode() override { kill(); }
  RoutedNode(const RoutedNode&) = delete;
  RoutedNode& operator=(const RoutedNode&) = delete;

  void start();
  void kill();
  [[nodiscard]] bool is_up() const { return !partitions_.empty(); }
  void set_costs(const Costs& costs) { costs_ = costs; }

  // The remaining calls require a node that is up.
  // Runs what is due: timers, I/O, heartbeats and the periodic sweep.
  void work();
  void post(node::Shard::Task task) { after({}, std::move(task)); }
  void receive(bus::PeerIndex from, node::FrameType type, ByteVector frame);
  void on_link_change(bus::PeerIndex peer) { table_->on_link_change(peer); }
  [[nodiscard]] node::PartitionHost& host(std::size_t index = 0) { return *partitions_.at(index).host; }
  [[nodiscard]] node::PartitionAccess access(std::size_t index = 0) { return {host(index), partitions_.at(index).agent.get()}; }
  [[nodiscard]] const node::ShardPeers& peers() const { return replicas_->peers(); }

 private:
  struct Partition {
    std::shared_ptr<node::ReplicaAgent> agent;
    std::unique_ptr<node::ReplicaLinks> unpaced;
    std::unique_ptr<node::PartitionHost> host;
  };

  void submit(Job job, Done done) override;
  void after(Clock::Monotonic delay, node::Shard::Task task) { tasks_.emplace(clock_.monotonic() + delay, std::move(task)); }
  void open(GroupId group);
  void sweep();
  void heartbeat();
  void dispatch(bus::PeerIndex from, node::FrameType type, ByteVector frame);

  const Clock& clock_;
  const vsr::Quorums quorums_;
  const bus::PeerIndex self_;
  const RoutedOptions options_;
  const Transport transport_;
  Costs costs_;
  SimStorage machine_;
  SimIoQueue queue_{machine_, 1};
  storage::IoThreads threads_{1};
  node::Shard shard_{0, threads_};  // polled for posted tasks; its timers would use real time
  std::optional<node::ShardReplicas> replicas_;
  std::multimap<Clock::Monotonic, node::Shard::Task> tasks_;
  Clock::Monotonic heartbeat_at_{};
  Clock::Monotonic busy_until_{};
  node::ClusterHealth health_;
  node::LoadGauge load_;
  std::uint64_t starts_ = 0;
  std::optional<node::PeerTable> table_;
  std::unique_ptr<node::StateLog> state_log_;
  std::optional<node::StateWriter> states_;
  std::vector<Partition> partitions_;
};

}  // namespace sluice::sim
