// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "core/base/lifetime.hpp"
#include "core/node/compaction/compaction_policy.hpp"
#include "core/node/compaction/compaction_queue.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::node {

// Runs the compaction passes of one partition while its replica is the primary. A pass starts a segment, appends the surviving records as
// blocks, and publishes them with one op. Until that op is applied, the pass can be abandoned at any point without effect on readers.
// Runs on the shard's thread; records are decoded and encoded on I/O threads. It needs the log's timer.
class Compactor {
 public:
  // Everything here outlives the compactor, or stop() is called first.
  struct Partition {
    PartitionHost& host;
    const PartitionHost::Options& options;
    const partition::PartitionState& state;
    const Clock& clock;
    // Returns nothing while retention is trimming.
    std::function<std::optional<Retained>()> stored;
    std::function<void()> on_pass_ended;
  };

  explicit Compactor(Partition partition);
  ~Compactor();

  // Starts a pass if one is due. Afterwards the compactor keeps looking by itself, as long as the topic is compacted.
  void look();
  void on_commit();
  // Takes the response to Options::confirm_retention. Returns false if the compactor was not waiting for one.
  [[nodiscard]] bool on_confirmed(bool confirmed);
  // Abandons the current pass, unless its final op is already proposed.
  void cancel();
  // For good. No callback of the partition runs afterwards.
  void stop();

  // A trim would invalidate the pass, so retention waits meanwhile.
  [[nodiscard]] bool is_running() const { return run_ != nullptr; }
  [[nodiscard]] const CompactionStatus& status() const { return status_; }

  // The size of the blocks that unfinished passes wrote since the last complete one.
  [[nodiscard]] std::uint64_t abandoned_bytes() const { return abandoned_bytes_; }

 private:
  struct Run;

  [[nodiscard]] GroupHost& group() const { return partition_.host.group(); }
  [[nodiscard]] bool is_enabled() const;
  [[nodiscard]] bool may_write() const;
  [[nodiscard]] std::uint64_t growth_bytes() const;
  [[nodiscard]] CompactionVerdict judge() const;
  void begin(CompactionQueue::Turn turn);
  void plan(const CompactionVerdict& verdict, Offset rolled_at);
  void step();
  void feed(ReadOutcome outcome);
  void append_block();
  [[nodiscard]] Result<void> check_space(std::uint64_t bytes_left) const;
  [[nodiscard]] bool waits_for_a_backup() const;
  void finish();
  void publish();
  void end(const Result<void>& outcome);

  Partition partition_;
  std::unique_ptr<Run> run_;
  CompactionStatus status_;
  std::uint64_t looked_at_bytes_ = 0;
  std::uint64_t abandoned_bytes_ = 0;
  Clock::Monotonic retry_at_{};
  std::chrono::seconds retry_delay_ = kCompactionIntervalMin;
  bool has_timer_ = false;
  bool queued_ = false;
  bool stopped_ = false;
  CompactionQueue::Turn granted_;  // until the pass begins
  Lifetime lifetime_;
};

}  // namespace sluice::node
