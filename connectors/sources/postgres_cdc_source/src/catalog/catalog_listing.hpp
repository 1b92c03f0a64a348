// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "catalog/table_definition.hpp"

namespace sluice::postgres {

struct Publication {
  bool exists = false;
  bool all_tables = false;
  bool via_root = true;
  bool all_changes = true;
  bool generated_columns = false;
  std::string version;  // changes when it is recreated or its options change
  std::string comment;
  bool owned = false;
};

struct ListedColumn {
  std::int64_t number = 0;
  SourceColumn column;
  bool dropped = false;
  char generated = 0;  // attgenerated
  bool has_default_for_old_rows = false;
  bool readable = false;
  std::string collation;
  std::string xmin;
  Oid expression_oid = 0;              // of a generated column
  std::int64_t expression_digest = 0;  // of its parse tree, which has no column names and needs no lock
};

// One row of pg_class, with its place in the publication.
struct ListedTable {
  TableName name;
  char kind = 'r';
  bool logged = true;
  char identity = 'd';
  Oid filenode = 0;
  std::uint32_t xmin = 0;
  std::int64_t attribute_count = 0;
  std::uint64_t rows_estimate = 0;
  bool owned = false;
  bool hides_rows = false;  // a row security policy applies to the user
  bool schema_usable = false;
  Oid partition_of = 0;
  std::string attachment;  // changes when it is attached again
  bool born_as_partition = false;
  std::vector<Oid> parents;
  std::vector<Oid> children;  // partitions, or tables that inherit from it
  std::string placement;      // changes when it moves to another schema
  std::string listed_entry;   // its row in pg_publication_rel, if any
  std::string schema_entry;   // its schema's row in pg_publication_namespace, if any
  Numbers column_list;        // of `listed_entry`
  bool has_row_filter = false;
  Numbers key;            // its replica identity index, or else its primary key unless that is deferrable
  std::string key_names;  // sorted
  std::string key_text;   // indkey
  std::string key_constraint;
  bool key_is_identity_index = false;
  bool in_extension = false;  // CREATE EXTENSION makes and fills it
  bool in_extension_schema = false;
  bool readable = false;        // in at least one column
  bool in_search_path = false;  // its name needs no schema
};

// Reads PostgreSQL's catalog in the caller's transaction. It locks no table, so a migration never blocks it.
struct CatalogListing {
  CatalogListing(Connection& sql, const std::string& publication_name);

  // Whether the publication sends the table's changes under the table's own name.
  [[nodiscard]] bool publishes(const ListedTable& table) const;
  // The table's partitions at every level.
  [[nodiscard]] std::vector<const ListedTable*> partitions(const ListedTable& table) const;
  [[nodiscard]] const ListedTable* parent(const ListedTable& table) const;

  [[nodiscard]] static std::map<Oid, std::vector<ListedColumn>> columns(Connection& sql, const std::vector<Oid>& tables);
  // The enum labels and composite types that the tables' columns use.
  [[nodiscard]] static std::map<Oid, std::vector<TableDefinition::Member>> type_members(
      Connection& sql, const std::map<Oid, std::vector<ListedColumn>>& columns);

  Publication publication;
  std::map<Oid, ListedTable> tables;  // also views and foreign tables
};

}  // namespace sluice::postgres
