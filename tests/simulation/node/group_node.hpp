// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/base/clock.hpp"
#include "core/log/entry_log.hpp"
#include "core/log/format/scrub_record.hpp"
#include "core/node/group/group_host.hpp"
#include "core/node/replication/state_log.hpp"
#include "core/node/replication/state_writer.hpp"
#include "core/partition/partition_state.hpp"
#include "core/storage/witness_file.hpp"
#include "tests/simulation/storage/sim_io_queue.hpp"
#include "tests/simulation/storage/sim_storage.hpp"
#include "tests/unit/core/temporary_directory.hpp"

namespace sluice::sim {

inline constexpr const char* kGroupDirectory = "/data/groups/1-1";

// How a group of several is kept.
struct GroupMode {
  const char* name;
  std::size_t replicas = 3;
  bool synced = true;  // every entry asks for must_sync
};

// One simulated machine with a replica of the group on it: a GroupHost over its own log and state log, and the state of a partition.
class GroupNode final : public node::StateMachine {
 public:
  // Told of each entry that is applied, also when a start does it once more.
  using Applied = std::function<void(const entry::EntryHeader&)>;

  // The group began in the view `created`.
  GroupNode(const GroupMode& mode, View created, std::uint8_t index, std::uint64_t seed, const Clock& clock, node::ReplicaLinks& links,
            Applied applied);
  ~GroupNode() override { die(); }
  GroupNode(const GroupNode&) = delete;
  GroupNode& operator=(const GroupNode&) = delete;

  // A start of the process, the `number`th of all. The error is none of its own if the machine has crashed meanwhile.
  [[nodiscard]] Result<void> start(std::uint64_t number);
  [[nodiscard]] bool is_up() const { return host_.has_value(); }
  [[nodiscard]] node::GroupHost& host() { return *host_; }
  [[nodiscard]] SimStorage& machine() { return machine_; }
  [[nodiscard]] const partition::PartitionState& state() const { return state_; }
  // A write of its own failed: the process has to end.
  [[nodiscard]] bool has_to_end() const { return machine_.crashed() || fenced_; }
  // Whether it may lack something that it acknowledged, or a crash right now would bring it back so.
  [[nodiscard]] bool in_doubt();
  [[nodiscard]] std::string text();
  // One step of a disk.
  void work() { (void)queue_.run_one(); }
  // The next step of a scrub, if it is due: as a partition does it.
  void scrub();

  // Ends the host that has to begin anew, in order: whether that is done.
  [[nodiscard]] bool leaves();
  void end_process();
  void lose_power(std::uint64_t seed);
  // The next start finds an empty one, and the cluster has admitted the machine anew.
  void lose_disk();

  [[nodiscard]] std::uint64_t truncations() const { return truncations_ + (host_ ? host_->log().epoch() - epoch_ : 0); }
  [[nodiscard]] std::uint64_t lost_logs() const { return lost_logs_; }              // that were set aside
  [[nodiscard]] std::uint64_t mended_segments() const { return mended_segments_; }  // from the copies of others
  [[nodiscard]] std::uint64_t damaged_starts() const { return damaged_starts_; }    // of a log that is to be mended

 private:
  Result<void> apply(const entry::EntryView& entry) override;
  [[nodiscard]] ByteVector encode_checkpoint() const override { return state_.encode_checkpoint(); }
  // As a partition does whose retention has trimmed it.
  void on_checkpoint() override {
    if (host_) host_->drop_before(state_.floor_offset());
  }
  void on_mended(Op segment) override;
  void on_begins_anew() override { begins_anew_ = true; }
  void on_warning(const Error& error) override { warning_ = error.to_string(); }
  void on_fenced(const Error&) override { fenced_ = true; }
  void die();
  // What the memory that outlives a process has of the newest acknowledgement.
  [[nodiscard]] std::optional<log::Witness> witness() const;

  const GroupMode mode_;
  const View created_;
  const std::uint8_t index_;
  const Clock& clock_;
  node::ReplicaLinks& links_;
  const Applied applied_;
  SimStorage machine_;
  SimIoQueue queue_;
  std::unique_ptr<node::StateLog> state_log_;
  std::optional<node::StateWriter> states_;
  partition::PartitionState state_;
  const test::TemporaryDirectory runtime_dir_{test::kTmpfs};
  const std::unique_ptr<storage::WitnessFile> witnesses_;
  std::uint64_t truncations_ = 0;
  std::uint64_t lost_logs_ = 0;
  std::uint64_t mended_segments_ = 0;
  std::uint64_t damaged_starts_ = 0;
  log::ScrubRecord scrub_;
  bool scrubbing_ = false;
  std::uint64_t epoch_ = 0;  // of the log when it started
  std::string warning_;      // the newest one
  bool fenced_ = false;
  bool begins_anew_ = false;
  std::optional<bool> left_;  // closing has begun, and whether it is over
  bool lost_power_ = false;   // or the disk, and is in doubt since
  Op member_since_{};
  bool was_up_ = false;
  std::optional<node::GroupHost> host_;
};

}  // namespace sluice::sim
