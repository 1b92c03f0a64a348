// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>

#include "core/node/partition/partition_host.hpp"
#include "tests/simulation/storage/sim_io_queue.hpp"
#include "tests/simulation/transactions/scene.hpp"

namespace sluice::sim::transactions {

// A PartitionHost with one replica, on a machine of its own. The time for which it is down stands in for an election.
class PartitionMachine {
 public:
  static constexpr const char* kDirectory = "/data/groups/1-1";

  PartitionMachine(Scene& scene, node::Shard& shard);
  ~PartitionMachine() { stop(); }
  PartitionMachine(const PartitionMachine&) = delete;
  PartitionMachine& operator=(const PartitionMachine&) = delete;

  [[nodiscard]] bool is_up() const { return host_ && !disk_.crashed(); }
  // Both return null while the machine is down. The disk starts on whatever the caller asks of the host.
  [[nodiscard]] node::PartitionHost* host();
  [[nodiscard]] const partition::PartitionState* state() const;
  [[nodiscard]] const SimStorage& disk() const { return disk_; }
  [[nodiscard]] bool syncs_everything() const { return topic_.enforce_fsync; }
  [[nodiscard]] std::uint64_t power_losses() const { return power_losses_; }
  // The floor, or the start of the log if a power loss has taken an unsynced trim whose segments are already deleted.
  [[nodiscard]] Offset first_offset() const {
    return std::max(state()->floor_offset(), std::min(host_->inspect()->first_offset, trimmed_to_));
  }
  [[nodiscard]] static log::LogOptions log_at(std::string directory);

  // Kills the process or cuts the power, now or in the middle of one of the next disk operations.
  void crash();
  void cancel_crash() { disk_.plan().clear(); }
  // Deletes a prefix, which may end inside an open transaction.
  void trim();
  // Replaces the disk with a backup, and does what backup::skip_used_offsets() does.
  void restore(const SimStorage& backup, const std::string& directory);

 private:
  void start();
  void stop();
  void go_down();
  void run_disk();
  // The task does not outlive the process.
  void after(std::chrono::nanoseconds delay, Scene::Task task);

  Scene& scene_;
  node::Shard& shard_;  // never polled, because its timers use the real clock
  metadata::TopicOptions topic_;
  SimStorage disk_;
  SimIoQueue queue_;
  std::unique_ptr<node::StateLog> state_log_;
  std::optional<node::StateWriter> states_;
  std::unique_ptr<node::PartitionHost> host_;
  std::uint64_t stops_ = 0;
  std::uint64_t power_losses_ = 0;
  Offset trimmed_to_;
  bool is_disk_running_ = false;
};

using Machines = std::deque<PartitionMachine>;

}  // namespace sluice::sim::transactions
