// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "snapshot/table_copies.hpp"

namespace sluice::postgres {

// Consecutive tables that one TableCopies reads.
struct TableGroup {
  TableSpan tables;
  std::uint64_t bytes = 0;  // an estimate
};

// The rows of a TableGroup in memory.
struct BufferedRows {
  std::deque<RowBlock> blocks;  // an empty block ends each table
  std::size_t next_row = 0;

  // Like TableCopies::next.
  [[nodiscard]] bool next(Tuple& row);
};

// Reads later groups into memory, on further connections that share an exported snapshot. A connection that fails in any way leaves its
// group to the caller, and is not replaced.
class ReadAhead {
 public:
  static constexpr std::uint64_t kGroupBytesMax = 12U << 20U;

  // Exports the snapshot of `sql`, which must be outside any savepoint, if a group after the first can be read ahead.
  ReadAhead(const CdcConfig& config, const Context& context, Connection& sql, const std::vector<TableGroup>& groups, std::int64_t jobs,
            bool allows_typed_cells);
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;
  ~ReadAhead();

  // Call it for each group in turn. Waits for a read in progress. Returns nothing if the caller must read the group itself.
  [[nodiscard]] std::optional<BufferedRows> take(std::size_t group);

 private:
  struct Task {
    TableGroup group;
    bool is_running = false;
    std::uint64_t reserved = 0;  // its part of `reserved_`
    std::optional<BufferedRows> rows = {};
  };

  void serve(const std::stop_token& stop);
  // Whether the next task lacks memory. The caller holds the mutex.
  [[nodiscard]] bool must_wait() const;
  // Waits for memory. Returns false if no task is left.
  [[nodiscard]] bool await_task(const std::stop_token& stop);
  // Keeps a connection for as long as it can claim tasks. Returns false after a failure.
  [[nodiscard]] bool connect_and_read(const std::stop_token& stop);
  // Waits briefly for memory. Returns null if none becomes free, or if no task is left.
  [[nodiscard]] Task* claim(const std::stop_token& stop);
  // Returns nothing if the rows exceed the memory. The connection is then unusable.
  [[nodiscard]] std::optional<BufferedRows> read(Connection& sql, Task& task);
  [[nodiscard]] bool reserve(Task& task, std::uint64_t bytes);
  void complete(Task& task, std::optional<BufferedRows> rows);

  const CdcConfig& config_;
  const Context& context_;
  const Connection::Options server_;
  const bool allows_typed_cells_;
  std::string snapshot_;
  std::mutex mutex_;  // guards the rest
  std::condition_variable_any changed_;
  std::deque<Task> tasks_;  // one for each group
  std::deque<Task*> unclaimed_;
  std::uint64_t reserved_ = 0;  // bytes
  std::vector<std::jthread> threads_;
};

}  // namespace sluice::postgres
