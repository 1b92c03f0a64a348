// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/node/replication/state_log.hpp"
#include "core/storage/io_queue.hpp"

namespace sluice::node {

// Brings the records of one shard's groups into the state log. What comes while a write is under way goes into the next one together, so
// that ten thousand groups that start cost a few syncs; of one group only the newest record does. On a full disk records wait, and are
// tried again every log::kFullRetryInterval.
// Runs on the shard's thread; outlives its groups.
class StateWriter {
 public:
  using Done = std::move_only_function<void(Result<void>)>;
  using After = std::function<void(std::chrono::nanoseconds, std::move_only_function<void()>)>;

  // `after` runs the task on the shard's thread after the delay.
  StateWriter(StateLog& log, storage::IoQueue& queue, After after) : log_(log), queue_(queue), after_(std::move(after)) {}

  // The newest durable record of the group.
  [[nodiscard]] std::optional<vsr::GroupState> find(GroupDirectory group) const { return log_.find(group); }
  // `done` is told when the record is durable, or why it never will be; of records of one group in their order.
  void write(GroupDirectory group, const vsr::StateRecord& record, Done done);
  // The disk is full: log.storage_full until what waits could be written.
  [[nodiscard]] const std::optional<Error>& full() const { return full_; }
  // From now on a full disk ends the wait of this group's records: log.storage_full.
  void stop_waiting_for_room(GroupDirectory group);
  // Nobody is there any more to be told.
  void forget(GroupDirectory group);

 private:
  struct Waiter {
    GroupDirectory group;
    Done done;
    bool waits_for_room = true;
  };
  struct Batch {
    std::vector<StateLog::Record> records;
    std::vector<Waiter> waiters;
  };

  void write_next();
  void on_written(Result<void> outcome);
  void answer_impatient();

  StateLog& log_;
  storage::IoQueue& queue_;
  After after_;
  Batch next_;
  std::map<GroupDirectory, std::size_t> places_;  // of the one record that each group has in it
  std::shared_ptr<Batch> under_way_;              // its records are read by the job, its waiters are ours
  std::optional<Error> full_;
};

}  // namespace sluice::node
