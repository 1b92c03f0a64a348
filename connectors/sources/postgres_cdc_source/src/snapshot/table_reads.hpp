// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "snapshot/read_ahead.hpp"
#include "snapshot/table_copies.hpp"

namespace sluice::postgres {

// Reads a list of tables in order, in the snapshot of a connection. Small tables share their round trips, and can be read ahead.
// A SqlError concerns the current table. After kLeaveSavepoint, the next table can be opened.
class TableReads {
 public:
  // `locked` has the tables that the connection has locked. If `jobs` exceeds 1, the server must be able to export a snapshot.
  TableReads(const CdcConfig& config, const Context& context, Connection& sql, std::vector<std::shared_ptr<const TableDefinition>> tables,
             const std::set<Oid>& locked, std::int64_t jobs);

  // Starts the next table of the list. Only the first can have a key in `after`.
  void open(const TableDefinition& table, const Key& after, bool allows_typed_cells);
  // Returns false after the table's last row. The values are valid until the next call.
  [[nodiscard]] bool next(Tuple& row);

 private:
  void form_groups(const std::set<Oid>& locked);

  const CdcConfig& config_;
  const Context& context_;
  Connection& sql_;
  const std::int64_t jobs_;
  const std::vector<std::shared_ptr<const TableDefinition>> tables_;
  std::vector<TableGroup> groups_;
  std::size_t next_group_ = 0;
  TableSpan unopened_;         // of the current group
  bool reads_singly_ = false;  // the current group has failed as a whole
  bool is_in_table_ = false;
  std::optional<TableCopies> copies_;
  std::optional<BufferedRows> buffered_;  // instead of `copies_`
  std::optional<ReadAhead> ahead_;
};

}  // namespace sluice::postgres
