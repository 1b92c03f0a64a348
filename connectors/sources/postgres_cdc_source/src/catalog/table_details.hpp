// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "catalog/catalog_listing.hpp"
#include "cdc_state.hpp"

namespace sluice::postgres {

// Adds what bulk changes need to the tables' definitions: the defaults of new columns, and the bounds of partitions. A detail that cannot
// be read is left out, for example because its text is not valid in the database's encoding.
class TableDetails {
 public:
  using Tables = std::map<Oid, TableDefinition>;

  TableDetails(const CdcConfig& config, Connection& sql) : config_(config), sql_(sql) {}

  // Call in the transaction of the listing.
  void add(Tables& tables, const CatalogListing& listing, const CdcState& state);

 private:
  struct BoundText {
    std::string bound;
    std::string column;
  };

  [[nodiscard]] std::map<Oid, BoundText> read_bounds(const Tables& tables);
  [[nodiscard]] Rows try_query(const std::string& query, const Connection::Parameters& parameters);
  void add_defaults(TableDefinition& table, const Shape& known);
  void add_partitions(Tables& tables, const CatalogListing& listing);

  const CdcConfig& config_;
  Connection& sql_;
};

}  // namespace sluice::postgres
