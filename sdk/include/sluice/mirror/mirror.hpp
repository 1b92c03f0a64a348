// SPDX-License-Identifier: Apache-2.0
// Mirrors change events into a TableTarget. A sink forwards its calls to a Mirror; <sluice/mirror/sink.hpp> is an example.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>
#include <sluice/sink.hpp>

namespace sluice::mirror {

struct MirrorOptions {
  std::string record_error = "record.invalid_payload";  // the code of a record that is not a change event
  bool apply_truncates = true;                          // truncate events and snapshots remove rows
  bool create_tables = true;                            // create tables, add columns and change their types
  bool follow_migrations = true;                        // also rename and drop columns, and replace a table that cannot be altered
  bool rename_tables = true;
  bool exclusive_targets = false;     // refuse two source tables for one target, even if `apply_truncates` is off
  bool merges_untracked = false;      // tables of Debezium's events may share a target, and only their truncate events are refused
  bool applies_late_retries = false;  // apply a retried dead letter, with a warning, although its row may have changed since
  bool native_types = false;          // sets Table::native_types for new tables
  bool keep_existing_rows = false;    // refuse a new table whose target has rows that the sink has not written
};

// Thread-safe. The workers of one connector take turns. After start_maintenance, only the Mirror may use the target.
class Mirror {
 public:
  Mirror(TableTarget& target, MirrorOptions options, const Context& context);
  ~Mirror();

  // These implement the functions of Sink.
  void assign(std::span<const Assignment> parts);
  void revoke(std::span<const Assignment> parts);
  void write(const Batch& batch, WriteResult& result);

  struct Accepted {
    std::uint32_t end = 0;                  // the records before this index are taken
    std::optional<Outcome> rejection = {};  // of the record at `end`; absent if that is the batch's size
  };
  // Like write, from the record at `begin`. With Atomicity::kPerTable, the records are durable only after checkpoint.
  // After a rejection, go on only if the daemon will dead-letter that record.
  [[nodiscard]] Accepted accept(const Batch& batch, std::uint32_t begin = 0);
  // Accepts one batch of each of several partitions, and then makes one checkpoint for all.
  [[nodiscard]] std::vector<Accepted> accept_all(std::span<const Batch> batches);
  // Like accept, for TableTarget::write_block. Returns the offset after the accepted rows.
  [[nodiscard]] std::uint64_t accept_blocks(const BlockBatch& batch);
  void checkpoint();

  // Retries the held tables and updates the status. Call it about once a second, and at once if it returns true.
  [[nodiscard]] bool maintain();
  // Calls maintain on a thread of its own, until the Mirror is destroyed. Further calls do nothing.
  void start_maintenance();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// The target of a source table, according to the stored state. Changes nothing.
[[nodiscard]] std::optional<Table> find_mirrored_table(TableTarget& target, const Context& context, std::string_view schema,
                                                       std::string_view name);

}  // namespace sluice::mirror
