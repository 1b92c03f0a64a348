// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <vector>

#include "catalog/catalog_listing.hpp"
#include "cdc_state.hpp"

namespace sluice::postgres {

// Adds the values and expressions that only some tables have to their definitions. A detail that cannot be read is left out, for example
// because its text is not valid in the database's encoding. It lasts for one connection.
class TableDetails {
 public:
  using Tables = std::map<Oid, TableDefinition>;
  using Columns = std::map<Oid, std::vector<ListedColumn>>;

  TableDetails(const CdcConfig& config, Connection& sql) : config_(config), sql_(sql) {}

  // Call in the transaction of the listing.
  void add(Tables& tables, const CatalogListing& listing, const Columns& columns, const CdcState& state);

 private:
  struct Expression {
    std::string type;
    std::string text;
    Numbers inputs;  // attnums
  };
  struct Expressions {
    std::uint64_t attributes = 0;  // of the table's Shape
    std::map<std::int64_t, Expression> by_column;
  };

  [[nodiscard]] Rows try_query(const std::string& query, const Connection::Parameters& parameters);
  void add_defaults(TableDefinition& table, const Shape& known);
  void add_partitions(Tables& tables, const CatalogListing& listing);
  void add_generated_columns(Tables& tables, const Columns& columns);
  void read_expressions(const Tables& tables, const std::vector<Oid>& oids);

  const CdcConfig& config_;
  Connection& sql_;
  std::map<Oid, Expressions> expressions_;  // cached, because reading one locks its table
};

}  // namespace sluice::postgres
