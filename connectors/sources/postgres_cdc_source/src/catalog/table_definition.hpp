// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sluice/change/table_info.hpp>

#include "catalog/partitions.hpp"
#include "cdc_config.hpp"
#include "connectors/lib/cdc/problem.hpp"
#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {

using Numbers = std::vector<std::int64_t>;

using cdc::Problem;

struct TableName {
  Oid oid = 0;
  std::string schema = {};
  std::string name = {};

  [[nodiscard]] std::string label() const { return schema + '.' + name; }
  [[nodiscard]] std::string sql() const { return quote(schema) + '.' + quote(name); }
  [[nodiscard]] std::string topic(const CdcConfig& config) const;
  friend bool operator==(const TableName&, const TableName&) = default;
};

// The summary of a table's definition that the state keeps. Comparing two shows whether the WAL carries the whole difference.
struct Shape {
  Numbers columns = {};                               // the attnums that pgoutput sends, ascending
  Numbers key = {};                                   // ascending
  std::map<std::int64_t, std::string> excluded = {};  // by attnum: the entry of `exclude_columns` that once matched
  std::int64_t attribute_count = 0;                   // includes dropped columns
  std::uint64_t signature = 0;                        // of the names and types of `columns`
  std::uint64_t basis = 0;                            // of the table's names, its publication entries and its key's order
  std::uint64_t attributes = 0;                       // changes with every ALTER of a column
  Oid filenode = 0;
  Oid newest_member = 0;
  std::uint64_t members = 0;    // of the members up to `newest_member`
  Partitions partitions = {};   // see TableDefinition::lists_partitions
  Numbers sent_generated = {};  // the generated ones among `columns`
  std::uint64_t generated = 0;  // of TableDefinition::generated

  friend bool operator==(const Shape&, const Shape&) = default;
};

[[nodiscard]] std::uint64_t signature_of(const std::vector<SourceColumn>& columns);

// A table as the catalog describes it at one moment.
struct TableDefinition {
  // A partition, enum label or composite type. Changing one changes rows without a WAL record for them.
  struct Member {
    Oid oid = 0;
    std::string state;
    Oid filenode = 0;
    bool new_is_harmless = true;  // it brought no rows
    std::string partition = {};   // its name, if it is one
    std::int64_t label_of = 0;    // for an enum label: the attnum of the column that can hold it
    bool nested = false;          // inside an array or a composite value
  };

  TableName name;
  std::string entry;  // of `tables`, if that names the table itself
  bool partitioned = false;
  bool published = false;
  bool has_row_filter = false;
  bool stays_logged = false;      // the server refuses to make it UNLOGGED
  bool partial_identity = false;  // the publication omits a column of the replica identity
  bool lists_partitions = false;  // shape.partitions is complete; otherwise it is empty
  std::uint32_t class_xmin = 0;
  std::uint64_t rows_estimate = 0;
  std::vector<SourceColumn> columns;        // parallel to shape.columns
  Numbers key_order;                        // the key's attnums, as in its index
  std::shared_ptr<ColumnTypes> types;       // shared by the tables of one observation; only for the connector's thread
  std::vector<std::string> excluded_names;  // of shape.excluded
  Numbers dropped;
  Numbers with_default_for_old_rows;
  std::map<std::int64_t, std::string> defaults;       // by attnum: the values of those that are new to the state, where they are certain
  std::map<std::int64_t, cdc::Expression> generated;  // the generated columns, without those that are left out on purpose
  std::vector<Member> members;
  Shape shape;
  std::uint64_t publishing = 0;  // like shape.basis, without the key; not stored
  // If the table lacks an excluded column: the entry of `exclude_columns` for each that it should have. No row may be sent then.
  std::vector<std::string> unmet_exclusions;
  std::string legacy_version;  // release 0.1 compares it, so it is stored for a rollback

  Problem blocked;     // its changes are missing or cannot identify their rows
  Problem unreadable;  // a snapshot cannot read it
  Problem warning;
  bool needs_owner = false;         // `blocked` only because the user may not publish it
  bool awaits_publication = false;  // `blocked` only because a migration has overtaken the attempt to publish it

  // At every level.
  [[nodiscard]] std::vector<Oid> partition_oids() const;
  [[nodiscard]] bool has_member(std::int64_t oid) const;
  // The captured columns that were added with a constant default since `before`.
  [[nodiscard]] Numbers new_defaults(const Shape& before) const;
  [[nodiscard]] std::uint64_t fingerprint_of_members(Oid newest) const;
  // Why the changes in the WAL do not lead from `before` to this definition. Empty if they do. `truncated_by` is the transaction of the
  // table's last TRUNCATE in the stream.
  [[nodiscard]] std::string unlogged_change(const Shape& before, std::uint32_t truncated_by) const;
  // The attnums of a row with `count` columns that was written between `before` and this definition, if they are certain.
  // unlogged_change must be empty.
  [[nodiscard]] std::optional<Numbers> columns_between(const Shape& before, std::size_t count) const;
};

using Definitions = std::map<Oid, std::shared_ptr<const TableDefinition>>;

}  // namespace sluice::postgres
