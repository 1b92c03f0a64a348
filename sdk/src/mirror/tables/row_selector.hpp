// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <string>
#include <vector>

#include "workspace.hpp"

namespace sluice::mirror {

inline constexpr std::size_t kMatchesPerRead = 100;

// Finds the rows that a bulk operation selects, through TableTarget::read.
class RowSelector {
 public:
  using Rows = std::vector<StoredRow>;
  // The target has returned a value in a form that cannot be compared with a bound.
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
  [[nodiscard]] Rows referencing(const Table& table, const cdc::BulkChange::Reference& step, const Rows& parents);
  [[nodiscard]] Rows staged_copies(const Rows& live);
  void read_terms(const Table& table, const Receiver& receive);
  // `matches` are JSON objects. If there are none, it reads every row.
  void read(const Table& table, const std::vector<std::string>& matches, bool are_keys, const Receiver& receive);

  Workspace& work_;
  const BulkOperation& operation_;
  const Table& changed_;
};

[[nodiscard]] std::vector<std::string> key_columns(const Table& table);
// A JSON object with the row's values of `columns`, under the parallel `names`. A missing value is null.
[[nodiscard]] std::string pick_values(JsonValue row, const std::vector<std::string>& columns, const std::vector<std::string>& names);
[[nodiscard]] std::vector<Field> fields_of(JsonValue object);

}  // namespace sluice::mirror
