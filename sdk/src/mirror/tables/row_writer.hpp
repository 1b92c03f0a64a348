// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "keyless_changes.hpp"
#include "workspace.hpp"

namespace sluice::mirror {

// Turns changes into the operations of a TableTarget. Unless the target finds old rows itself, each operation is idempotent.
class RowWriter {
 public:
  explicit RowWriter(Workspace& work) : work_(work) {}

  void start_transaction() { last_offset_.reset(); }
  // Call before each record's changes.
  void next_record() { event_id_.clear(); }
  void write(const Table& table, const RowChange& change);
  // As TableTarget::write_block.
  [[nodiscard]] bool write_block(const Table& table, const RowChange& first, const BlockRows& rows);

 private:
  [[nodiscard]] RowOperation operation_of(const RowChange& change) const;
  // Collects the changes of a table without a key until the next flush, from the first that needs a lookup. Returns false for the others.
  [[nodiscard]] bool defer(const Table& table, const RowChange& change);
  void write_deferred(KeylessChanges& changes);
  void write_keyless(const Table& table, const RowChange& change, const std::string& id);
  void move(const Table& table, const RowChange& change, RowOperation operation);
  // The row that the change refers to. Reports one that must not be missing.
  [[nodiscard]] std::optional<StoredRow> find_old_row(const Table& table, const RowChange& change, const std::string& id);
  // The same for every repeat of the event, also at another offset.
  [[nodiscard]] const std::string& event_id(const RowChange& change);

  Workspace& work_;
  std::map<std::string, KeylessChanges> deferred_;  // by table
  std::string event_id_;
  std::optional<std::uint64_t> last_offset_;
  std::uint64_t part_ = 0;  // a transform can make several records of one
};

}  // namespace sluice::mirror
