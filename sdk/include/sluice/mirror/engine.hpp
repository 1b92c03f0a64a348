// SPDX-License-Identifier: Apache-2.0
// The mirror engine. Most sinks use it through <sluice/mirror/mirror.hpp>.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/mirror/store.hpp>
#include <sluice/mirror/target.hpp>
#include <sluice/sink.hpp>

namespace sluice::mirror {

struct EngineOptions {
  std::string record_error = {};  // the code of a rejected record
  bool apply_truncates = true;    // truncate events and snapshots remove the target's rows
  bool rename_tables = false;     // a target table follows its source's name
  // Otherwise the old table is left, and the snapshot that follows the rename fills a new one.
  bool holds_renamed_tables = true;
  bool frees_dropped_targets = false;  // another source table may take a target once that is dropped
  bool keeps_dropped_columns = true;   // the target's columns outlive those of the source
  bool whole_transactions = true;      // an incomplete source transaction waits in a queue
  // If set, the sink shows its own conditions for tables that need a snapshot. Returns the one for this table, if it is still open.
  std::function<std::optional<Condition>(const TrackedTable&)> own_condition = {};
  bool reloads_lost_values = true;  // with `own_condition`: a snapshot alone frees a table that kValuesLost holds
  bool keep_existing_rows = false;  // refuse a new table whose target has rows that the sink has not written
};

// Applies change events to a Target, and does no I/O of its own. It drops repeats, joins split events, follows migrations and reloads,
// and repeats a transaction until the tables that fail are held and the others commit.
//
// After an exception, the caller must end the Store's transaction. One thread at a time.
class Engine {
 public:
  struct Backend {
    Target& target;
    Store& store;
  };

  Engine(EngineOptions options, const Context& context);
  ~Engine();

  // Shows the stored tables of these topics, each written stream/topic. Precedes the other calls.
  void assign(Store& store, std::string job, const std::vector<std::string>& topics);
  // Commits the records [begin, end) with their offset. Returns the error if a record without a table header is at fault.
  // `queue` keeps the partition's incomplete transaction.
  [[nodiscard]] std::optional<Outcome> write(Backend backend, const Batch& batch, std::uint32_t begin, std::uint32_t end,
                                             const std::string& queue);
  // Whether the block has snapshot rows of a tracked table, or is a mixed block of tracked events.
  [[nodiscard]] static bool takes_block(const BlockRows& rows);
  // Commits a prefix of the rows with its offset, and returns the offset after it. The caller must pass the next row to write.
  [[nodiscard]] std::uint64_t write_blocks(Backend backend, const BlockBatch& batch, const std::string& queue);
  // These four write several batches of one kind of block in one transaction. They find no table at fault: after an exception, call
  // discard_blocks and pass the same rows to write_blocks. No other function may use the backend meanwhile.
  //
  // Begins at the batch's first row, but writes nothing. The backend must last until the commit or the discard.
  void begin_blocks(Backend backend, const BlockBatch& batch, const std::string& queue);
  // Applies a prefix of the rows, and returns the offset after it.
  [[nodiscard]] std::uint64_t append_blocks(const BlockBatch& batch);
  void commit_blocks();
  // The caller ends the Store's transaction.
  void discard_blocks();

  [[nodiscard]] std::vector<std::string> held_keys() const;
  // Applies some queued events of a held table. Returns true if more can follow at once.
  [[nodiscard]] bool retry(Backend backend, const std::string& key);
  // Whether it is time for check_targets.
  [[nodiscard]] bool has_targets_to_check() const;
  // Looks for some of the target tables, because one that was dropped may get no event that reveals it.
  void check_targets(Backend backend);
  // Call if the target cannot be checked. The next write reports an outage.
  void postpone_target_checks(const OutcomeError& error);
  // Updates the parts of the status that depend on time.
  void refresh_status();
  // Call when the results of EngineOptions::own_condition have changed.
  void show_conditions();

  // Called after each commit with the tables that it has touched.
  void on_commit(std::function<void(const TrackedTable&)> observer);

  using TableFilter = std::function<bool(const std::string& key, const TrackedTable&)>;
  // Edits each matching table in its own transaction, which cannot deadlock with another worker.
  static void edit_tables(Store& store, const TableFilter& matches, const std::function<void(TrackedTable&)>& edit);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::mirror
