// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cdc_state.hpp"
#include "snapshot/binary_rows.hpp"

namespace sluice::postgres {

// Builds the statements that read a table's snapshot rows. Use it within one transaction.
class TableSelect {
 public:
  TableSelect(Connection& sql, const TableDefinition& table);

  // Locks the table, and sets the transaction's search path for its key. Throws ConnectorError if it has changed since the snapshot.
  void lock();
  // The key as a row of typed literals, because COPY takes no parameters.
  [[nodiscard]] std::string key_value(const Key& key);
  // Starts a COPY of the rows that meet the condition. Connection::next_copy_row returns them.
  // Returns their decoder if the COPY is binary, which needs `allows_typed_cells` and an earlier lock().
  [[nodiscard]] std::optional<BinaryRows> start_copy(std::string_view condition, bool in_key_order, bool allows_typed_cells);

  [[nodiscard]] const std::string& from() const { return from_; }
  [[nodiscard]] const std::string& key_list() const { return key_list_; }
  [[nodiscard]] std::size_t width() const { return selected_.size(); }

 private:
  void plan_binary_copy(const Rows& shape);

  Connection& sql_;
  const TableDefinition& table_;
  const std::vector<std::size_t> key_;
  std::vector<std::size_t> selected_;  // positions in table_.columns
  std::string select_list_;
  std::string binary_list_;  // empty if the text format is cheaper
  std::vector<std::uint32_t> binary_types_;
  std::string key_list_;
  std::string from_;
  std::vector<std::string> key_types_;
};

}  // namespace sluice::postgres
