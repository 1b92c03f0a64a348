// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catalog/catalog.hpp"
#include "connectors/lib/cdc/padding.hpp"
#include "connectors/lib/cdc/snapshot_view.hpp"
#include "snapshot/query_read.hpp"
#include "snapshot/table_reads.hpp"

namespace sluice::postgres {

// Reads tables in the snapshot of one REPEATABLE READ transaction. It needs only SELECT, and works on a standby.
class ReadOnlyView final : public cdc::SnapshotView {
 public:
  ReadOnlyView(const CdcConfig& config, const Context& context);

  [[nodiscard]] Listing list() override;
  [[nodiscard]] Listing begin(const std::set<std::string>& ids) override;
  void expect(const std::deque<std::size_t>& tables) override;
  [[nodiscard]] Layout select(std::size_t table, std::int64_t commit, std::int64_t time_us) override;
  void allow_typed_cells(bool is_allowed) override { allows_typed_cells_ = is_allowed; }
  void open(const Key& after) override;
  [[nodiscard]] bool next(Tuple& row) override;

 private:
  [[nodiscard]] Listing describe();
  void add_query(QueryRead query, Listing& listing);
  [[nodiscard]] bool next_of_query(Tuple& row);
  [[nodiscard]] bool next_of_table(Tuple& row);
  // Locks all the tables or none, and returns which. It waits only for a single table.
  bool lock(TableSpan tables);
  // Throws RecordError if the snapshot has survived the error of the current table, and otherwise the error itself.
  // Call it only from the handler that has caught `error`.
  [[noreturn]] void abandon_table(const SqlError& error);

  const CdcConfig& config_;
  const Context& context_;
  Connection sql_;
  Catalog catalog_{config_, sql_};
  std::string origin_;
  std::int64_t position_ = 0;
  std::size_t locks_max_ = 0;
  std::vector<std::shared_ptr<const TableDefinition>> tables_;  // the start of the last listing
  std::shared_ptr<const TableDefinition> table_;
  std::map<std::size_t, QueryRead> queries_;  // by index in the last listing
  const QueryRead* query_ = nullptr;          // instead of table_
  Rows query_row_;
  std::vector<std::string> utc_cells_;
  cdc::PaddingTrimmer trimmer_;
  bool allows_typed_cells_ = false;
  bool exports_snapshot_ = false;
  std::set<Oid> locked_;
  std::optional<TableReads> reads_;
};

}  // namespace sluice::postgres
