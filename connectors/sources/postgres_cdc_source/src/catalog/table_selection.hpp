// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "catalog/catalog_listing.hpp"
#include "catalog/foreign_schemas.hpp"
#include "cdc_state.hpp"
#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/debezium/name_filter.hpp"

namespace sluice::postgres {

// Applies the settings `tables`, `exclude_tables` and `exclude_columns`, and Debezium's lists of schemas and tables.
class TableSelection {
 public:
  struct Result {
    std::map<Oid, std::string> tables;             // each with the entry of `tables` that names it, if any
    std::map<std::string, Problem> unmatched;      // by entry
    Exclusions excluded;                           // for the state to keep
    std::vector<Oid> renamed;                      // would be selected, had they not been excluded under an earlier name
    std::map<std::string, SkippedSchema> skipped;  // by schema
  };

  explicit TableSelection(const CdcConfig& config);

  // A captured table stays selected when it is renamed or leaves the publication, and an excluded one stays excluded.
  [[nodiscard]] Result select(Connection& sql, const CatalogListing& listing, const CdcState& state) const;
  // Whether a table of this name would be captured. For tables that no longer exist.
  [[nodiscard]] bool selects_name(const TableName& name) const;
  // The entry of `exclude_columns` that matches, or null.
  [[nodiscard]] const std::string* excluding(const TableName& table, std::string_view column) const;
  // The entry of `exclude_tables` that matches, or null. One without wildcards comes first.
  [[nodiscard]] const std::string* excluding(const TableName& table) const;

 private:
  // The exclusion that the state has for the table, if it still applies.
  [[nodiscard]] std::optional<Exclusion> earlier_exclusion(const TableName& table, const CdcState& state, const Result& result) const;
  [[nodiscard]] bool passes_filter(const TableName& name) const { return filter_.selects_table(name.schema, name.name); }
  // Whether a pattern that matches the table selects it, and not its partitions or its root.
  [[nodiscard]] bool is_unit(const CatalogListing& listing, const ListedTable& table) const;
  void skip_foreign_schemas(const CatalogListing& listing, const CdcState& state, Result& result) const;
  void apply_filter(const CatalogListing& listing, Result& result) const;
  void exclude(const CatalogListing& listing, const CdcState& state, Result& result) const;
  void select_entry(Connection& sql, const CatalogListing& listing, const CdcState& state, const std::string& entry, Result& result) const;

  const CdcConfig& config_;
  debezium::NameFilter filter_;
  std::vector<cdc::NamePattern> excluded_tables_;
  std::vector<cdc::NamePattern> excluded_columns_;
};

}  // namespace sluice::postgres
