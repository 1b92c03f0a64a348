// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "workspace.hpp"

namespace sluice::mirror {

inline constexpr std::size_t kMatchesPerRead = 100;

// Finds the rows that a bulk operation selects, through TableTarget::read.
class RowSelector {
 public:
  using Rows = std::vector<StoredRow>;
  // The target has returned a value in a form that cannot be compared with a bound, or the selection is too large for a pin.
  struct Incomparable : std::exception {};

  RowSelector(Workspace& work, const BulkOperation& operation, const Table& changed)
      : work_(work), operation_(operation), changed_(changed) {}

  // Passes the selected rows of the changed table in groups, each before the rows that it references. `receive` may change its rows.
  void select(bool changes_key, const std::function<void(const Rows&)>& receive);

 private:
  using Receiver = std::function<void(Rows&&)>;

  [[nodiscard]] const Table& table_at(std::size_t level);
  // The rows of a recursive step are grouped by their depth.
  [[nodiscard]] std::vector<Rows> rows_at(std::size_t level);
  [[nodiscard]] Rows parents_at(std::size_t level);
  [[nodiscard]] bool changes_parents(std::size_t level) const;
  // The foreign key values that select the rows of a level. They are pinned if an interrupted change would not find them again.
  [[nodiscard]] std::set<std::string> matches_at(std::size_t level);
  [[nodiscard]] Rows referencing(const Table& table, const cdc::BulkChange::Reference& step, const std::set<std::string>& wanted);
  [[nodiscard]] Rows staged_copies(const Rows& live);
  void read_terms(const Table& table, const Receiver& receive);
  // `matches` are JSON objects. If there are none, it reads every row.
  void read(const Table& table, const std::vector<std::string>& matches, bool are_keys, const Receiver& receive);

  Workspace& work_;
  const BulkOperation& operation_;
  const Table& changed_;
};

// The start of the names of the pins that a RowSelector may add.
[[nodiscard]] std::string selection_pins(const BulkOperation& operation);
[[nodiscard]] std::vector<std::string> key_columns(const Table& table);
// A JSON object with the row's values of `columns`, under the parallel `names`. A missing value is null.
[[nodiscard]] std::string pick_values(JsonValue row, const std::vector<std::string>& columns, const std::vector<std::string>& names);
[[nodiscard]] std::vector<Field> fields_of(JsonValue object);

}  // namespace sluice::mirror
