// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>

#include "catalog/table_describer.hpp"

namespace sluice::postgres {

// The selected tables at one moment.
struct Observation {
  Visibility visibility;
  Definitions tables;
  std::set<Oid> existing;                     // also the tables that are not selected
  std::map<std::string, Problem> warnings;    // about the settings and the publication, by subject
  std::map<std::string, Problem> notes = {};  // like `warnings`, for what is probably intended
  Exclusions excluded = {};
  std::vector<TableName> unwanted = {};    // are in the publication, and were excluded or taken out of `tables`
  std::vector<std::string> withheld = {};  // the labels of the tables that are deferred, or that only an earlier name excludes
  bool publishes_all = false;              // the publication is FOR ALL TABLES
  Definitions deferred = {};               // are selected, but left out of `tables` by `defer_tables`
};

// Finds the tables to capture, and keeps the publication in step with them.
//
// A table that is no longer captured is removed from the publication, because PostgreSQL would reject its updates if it ever lacked a
// replica identity. It stays in a publication that Sluice did not create, that another user owns or that another slot may be reading, and
// if it has a row filter or column list. The exclusion of a table also covers its detached partitions.
class Catalog {
 public:
  Catalog(const CdcConfig& config, Connection& sql) : config_(config), sql_(sql), selection_(config) {}

  // Changes nothing on the server, since `doctor` runs it.
  [[nodiscard]] Observation observe(const CdcState& state);
  // Like observe, in the caller's transaction. The result has no `visibility`.
  [[nodiscard]] Observation describe(const CdcState& state);
  // Like observe, after publishing the selected tables that can be published and unpublishing the unwanted ones.
  [[nodiscard]] Observation publish(const CdcState& state);
  // Throws if a first start could capture no table.
  void require_usable(const Observation& observation);
  // Whether the partition has never held a row that is still there. False if it is locked.
  [[nodiscard]] bool is_empty(Oid partition);
  // Whether the table has a row that is older than the transaction `xid`. Only VACUUM FULL and CLUSTER keep such rows when they rewrite
  // a table. It looks at the first rows only.
  [[nodiscard]] bool has_row_before(const std::string& sql_name, Oid table, std::uint32_t xid);

  [[nodiscard]] const TableSelection& selection() const { return selection_; }

 private:
  // Gives a missing publication the options that it will be created with. Throws if the connector may not create it.
  void plan_publication(Publication& publication) const;
  [[nodiscard]] std::string publication_options() const;
  // For a hint. It creates the publication with the observed tables.
  [[nodiscard]] std::string publication_statement(const Observation& observation) const;
  void create_publication();
  [[nodiscard]] bool is_standby();
  // `verb` is ADD or DROP. Returns the error of each table that has failed.
  [[nodiscard]] std::map<Oid, std::string> alter_publication(std::string_view verb, std::span<const TableName> tables);
  void find_unwanted(const TableDescriber& describer, const TableSelection::Result& selected, Observation& seen) const;
  // Adds the slot to the publication's comment, if the connector of another slot has created it.
  void join_publication();
  // Whether a connector has created the publication, and no other slot can depend on it.
  [[nodiscard]] bool is_sole_reader();
  // Returns whether it has changed the publication.
  [[nodiscard]] bool unpublish(const std::vector<TableName>& tables);

  const CdcConfig& config_;
  Connection& sql_;
  TableSelection selection_;
  Publication publication_;  // as last observed
};

inline constexpr int kRowFiltersVersion = 150000;
// Takes a publication's name and a table's OID. Publishing the table's schema overrides its filter.
inline constexpr const char* kRowFilterQuery = R"(
    SELECT pg_get_expr(prqual, prrelid)
    FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid JOIN pg_class c ON c.oid = prrelid
    WHERE pubname = $1 AND prrelid = $2 AND prqual IS NOT NULL
      AND NOT EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = relnamespace))";

// The SQL condition that the publication puts on the table's rows.
[[nodiscard]] std::string row_filter(Connection& sql, const std::string& publication, Oid table);
// A SQL_ASCII database can hold invalid text. Its sessions pass the bytes on, so that one row cannot fail the whole stream.
[[nodiscard]] bool holds_unchecked_text(const Connection& sql);

}  // namespace sluice::postgres
