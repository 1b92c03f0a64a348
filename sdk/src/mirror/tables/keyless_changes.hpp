// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "typed_target.hpp"

namespace sluice::mirror {

// Copies of consecutive changes of a table without a key, so that a few reads can find all their old rows.
class KeylessChanges {
 public:
  struct Entry {
    std::string event_id;
    RowChange change;
    std::optional<cdc::TableInfo> source;  // for `change`
  };

  explicit KeylessChanges(Table table) : table_(std::move(table)) {}

  void add(const RowChange& change, const std::string& event_id);
  [[nodiscard]] bool is_full() const;
  // Call it once, after the last `add`.
  [[nodiscard]] const std::deque<Entry>& finish();
  [[nodiscard]] const Table& table() const { return table_; }

  // The row that each change will refer to once the earlier ones are applied. The list ends before the first row that is not found.
  // The target must have none of the changes, and nothing buffered.
  [[nodiscard]] std::vector<std::string> find_row_ids(TypedTarget& target, const Context& context) const;

 private:
  const Table table_;
  std::deque<Entry> entries_;
  std::set<std::string, std::less<>> texts_;  // that the changes view
  std::string json_;                          // their fields, until `finish`
  JsonDocument document_;
};

[[nodiscard]] inline bool has_old_row(const RowChange& change) {
  return change.operation == ChangeOperation::kUpdate || change.operation == ChangeOperation::kDelete;
}

}  // namespace sluice::mirror
