// SPDX-License-Identifier: Apache-2.0
// Where the mirror engine keeps its state. Sinks that implement TableTarget get a Store from the SDK.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change_event.hpp>

namespace sluice::mirror {

struct TargetName;

// How much of one partition the target contains.
struct Progress {
  std::uint64_t next_offset = 0;
  AppliedChanges applied = {};
};

// Identifies a daemon or cluster at the target, where connector keys and topic names can repeat. `sluice restore` keeps it.
[[nodiscard]] inline std::string job_of(std::string_view cluster_id) {
  return std::string(cluster_id.substr(0, 16));
}

// Names the partition of an Assignment or a Batch.
template <typename Partition>
[[nodiscard]] std::string partition_name(const Partition& part) {
  std::string name(part.stream());
  return name.append("/").append(part.topic()) + '/' + std::to_string(part.partition()) + '/' + std::to_string(part.incarnation());
}

// One connector's progress, table states and queues. They change in a transaction, which also covers the Target's rows if it can.
class Store {
 public:
  virtual ~Store() = default;

  virtual void begin() = 0;
  // Also commits `progress` for the partition that was locked.
  virtual void commit(const std::optional<Progress>& progress) = 0;
  // Also discards the Target's buffered rows.
  virtual void rollback() = 0;
  // Excludes every other writer of the batch's partition until the transaction ends.
  [[nodiscard]] virtual Progress lock_progress(const Batch& batch) = 0;

  struct TableRow {
    std::string key = {};
    std::string state = {};  // TrackedTable::encode
    bool is_own = true;      // false for another connector's
  };
  // Returns the table's state, or "{}" if there is none. Excludes every other writer of the table until the transaction ends.
  [[nodiscard]] virtual std::string lock_table(const std::string& key) = 0;
  // The table is locked. Nothing deletes it.
  virtual void save_table(const std::string& key, const std::optional<std::string>& state) = 0;
  // The connector's tables. If `id` is not empty, the result need only have those of that source table.
  [[nodiscard]] virtual std::vector<TableRow> list_tables(const std::string& id) = 0;
  // The tables of every connector that may write the target with this label.
  [[nodiscard]] virtual std::vector<TableRow> list_writers(const std::string& label) = 0;

  // A queue is a sequence of bytes, stored in chunks with growing numbers from 1.
  struct Chunk {
    std::uint64_t number = 0;
    std::string bytes = {};
  };
  virtual void append_to_queue(const std::string& queue, std::string_view bytes) = 0;
  // The next few chunks after that number. Empty at the end.
  [[nodiscard]] virtual std::vector<Chunk> read_queue(const std::string& queue, std::uint64_t after) = 0;
  // Removes the chunks before `number`, and the first `bytes` of that chunk.
  virtual void trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) = 0;
  virtual void discard_queue(const std::string& queue) = 0;

  // Names the place of the table states, or of the queues, in a message.
  [[nodiscard]] virtual std::string tables_place() const = 0;
  [[nodiscard]] virtual std::string queues_place() const = 0;
  // How an operator frees the target of a source table that is gone.
  [[nodiscard]] virtual std::string release_hint() const { return "delete its rows from " + tables_place(); }
  // Runs when a snapshot begins for a target that has another owner. If the target was dropped, it may delete the rows of its owners
  // and return true.
  [[nodiscard]] virtual bool release_dropped(const TargetName& /*target*/) { return false; }
};

}  // namespace sluice::mirror
