// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "catalog/table_selection.hpp"

namespace sluice::postgres {

// Derives a selected table's definition and problems from the catalog listing.
struct TableDescriber {
  const CdcConfig& config;
  const TableSelection& selection;
  const CatalogListing& listing;
  const CdcState& state;
  const std::map<Oid, std::vector<ListedColumn>>& captured_columns;
  std::string user;  // quoted
  int server_version = 0;
  std::vector<TableName> former_roots = {};  // have excluded columns and have just lost a partition, which may be any new table

  // `known` is the table's stored state, or null. An unpublished table that is not `blocked` can be added to the publication.
  [[nodiscard]] TableDefinition describe(const ListedTable& table, const std::vector<ListedColumn>& columns,
                                         std::vector<TableDefinition::Member> type_members, const TableState* known) const;
  // Why PostgreSQL rejects UPDATE and DELETE on the table while it is published.
  [[nodiscard]] Problem harm_of_publishing(const ListedTable& table, const std::vector<ListedColumn>& columns) const;

 private:
  void describe_columns(const ListedTable& table, const std::vector<ListedColumn>& columns, const TableState* known,
                        TableDefinition& out) const;
  [[nodiscard]] const std::string* excluding(const ListedTable& table, std::string_view column) const;
  // Whether a captured table of the same name in another schema has the column.
  [[nodiscard]] bool namesake_has(const TableName& name, std::string_view column) const;
  // The entry of `exclude_columns` for each excluded column that a table must have after it has taken this name.
  [[nodiscard]] std::vector<std::string> expected_exclusions(const TableName& name, const TableState* known) const;
  void check_exclusions(const ListedTable& table, const std::vector<ListedColumn>& columns, const TableState* known,
                        TableDefinition& out) const;
  [[nodiscard]] bool publishes(const ListedTable& table, const ListedColumn& column) const;
  [[nodiscard]] Problem publishing_problem(const ListedTable& table) const;
  [[nodiscard]] Problem identity_problem(const ListedTable& table, const std::vector<ListedColumn>& columns) const;
  [[nodiscard]] Problem reading_problem(const ListedTable& table, const std::vector<ListedColumn>& columns, const Shape& shape) const;
};

inline constexpr int kGeneratedColumnsVersion = 180000;

}  // namespace sluice::postgres
