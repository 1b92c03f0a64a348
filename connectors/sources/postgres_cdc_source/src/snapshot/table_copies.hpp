// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "cdc_state.hpp"
#include "snapshot/binary_rows.hpp"
#include "snapshot/row_block.hpp"

namespace sluice::postgres {

// It also frees the locks that a read has taken on indexes.
inline constexpr const char* kLeaveSavepoint = "ROLLBACK TO SAVEPOINT one_table; RELEASE SAVEPOINT one_table";

using TableSpan = std::span<const std::shared_ptr<const TableDefinition>>;

// Reads whole tables, one after another, in two round trips. It occupies the connection until the last table has ended.
// It needs a transaction, which kLeaveSavepoint recovers after an error.
class TableCopies {
 public:
  // `after` is the key after which the first table starts, or empty.
  TableCopies(Connection& sql, const std::string& publication, TableSpan tables, const Key& after, bool allows_typed_cells);

  // Returns false after each table's last row. The values are valid until the next call.
  [[nodiscard]] bool next(Tuple& row);
  [[nodiscard]] bool has_ended() const { return tables_.empty(); }

 private:
  struct Table {
    std::size_t width = 0;
    std::optional<BinaryRows> binary;
  };

  Connection& sql_;
  std::deque<Table> tables_;
  bool is_between_tables_ = false;
  bool is_last_ = false;
  RowBlock text_row_;
};

}  // namespace sluice::postgres
