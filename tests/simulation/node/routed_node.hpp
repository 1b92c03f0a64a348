// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "core/node/cluster/replica_agent.hpp"
#include "core/node/partition/partition_access.hpp"
#include "core/node/replication/state_log.hpp"
#include "tests/simulation/storage/sim_io_queue.hpp"
#include "tests/simulation/storage/sim_storage.hpp"

namespace sluice::sim {

// A cluster member with one partition: the real PartitionHost, ReplicaAgent and PeerTable on simulated storage and time.
class RoutedNode {
 public:
  using Transport = std::function<void(bus::PeerIndex to, node::FrameType, ByteVector frame)>;

  // `level` is the newest feature level that its heartbeats report.
  RoutedNode(bus::PeerIndex self, std::size_t count, metadata::FeatureLevel level, const Clock& clock, Transport transport);
  ~RoutedNode() { kill(); }
  RoutedNode(const RoutedNode&) = delete;
  RoutedNode& operator=(const RoutedNode&) = delete;

  void start();
  void kill();
  [[nodiscard]] bool is_up() const { return host_ != nullptr; }

  // The remaining calls require a node that is up.
  // Runs what is due: timers, I/O, heartbeats and the periodic sweep.
  void work();
  void receive(bus::PeerIndex from, node::FrameType type, ByteVector frame);
  void on_link_change(bus::PeerIndex peer) { table_->on_link_change(peer); }
  [[nodiscard]] node::PartitionHost& host() { return *host_; }
  [[nodiscard]] node::PartitionAccess access() { return {*host_, agent_.get()}; }

 private:
  void heartbeat();

  const Clock& clock_;
  const vsr::Quorums quorums_;
  const metadata::FeatureLevel level_;
  SimStorage machine_;
  SimIoQueue queue_{machine_, 1};
  storage::IoThreads threads_{1};
  node::Shard shard_{0, threads_};  // polled for posted tasks; its timers would use real time
  node::ShardPeers peers_;
  std::multimap<Clock::Monotonic, std::move_only_function<void()>> timers_;
  Clock::Monotonic heartbeat_at_{};
  Clock::Monotonic sweep_at_{};
  std::uint64_t starts_ = 0;
  std::optional<node::PeerTable> table_;
  std::unique_ptr<node::StateLog> state_log_;
  std::optional<node::StateWriter> states_;
  std::shared_ptr<node::ReplicaAgent> agent_;
  std::unique_ptr<node::PartitionHost> host_;
};

}  // namespace sluice::sim
