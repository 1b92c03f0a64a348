// SPDX-License-Identifier: Apache-2.0
#include "catalog/table_details.hpp"

#include <algorithm>
#include <iterator>
#include <set>

#include <fmt/format.h>

#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kDefaultBytesMax = 4096;
// The state may have 1 MiB, and the tables come first.
constexpr std::int64_t kTablesAndPartitionsBytesMax = 640 << 10;
constexpr std::int64_t kTableBytes = 250;

// The tables that hold rows, each with the value that its old rows have in the new columns.
constexpr const char* kDefaultsQuery = R"(
    WITH RECURSIVE tree AS (
      SELECT $1::oid AS oid
      UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid JOIN pg_class c ON c.oid = inhrelid WHERE relispartition)
    SELECT root.attnum, c.oid, CASE WHEN a.atthasmissing THEN left(array_to_string(a.attmissingval, ''), $3::int + 1) END
    FROM pg_attribute root, tree JOIN pg_class c USING (oid) JOIN pg_attribute a ON a.attrelid = c.oid
    WHERE root.attrelid = $1 AND root.attnum = ANY ($2::int2[]) AND a.attname = root.attname AND relkind = 'r')";

// The column's name is null unless it is the whole partition key and is compared as sinks compare it. Without a relation, pg_get_expr waits
// for no lock.
constexpr const char* kBoundsQuery = R"(
    SELECT c.oid, pg_get_expr(relpartbound, 0), attname
    FROM pg_class c JOIN pg_inherits ON inhrelid = c.oid JOIN pg_partitioned_table ON partrelid = inhparent
      JOIN pg_opclass o ON o.oid = partclass[0] LEFT JOIN pg_collation l ON l.oid = partcollation[0]
      LEFT JOIN pg_attribute ON attrelid = inhparent AND attnum = partattrs[0] AND partnatts = 1 AND opcdefault
                                AND collisdeterministic IS NOT false
    WHERE c.oid = ANY ($1::oid[]))";

template <typename List>
std::string array_literal(const List& numbers) {
  return fmt::format("{{{}}}", fmt::join(numbers, ","));
}

bool is_in_events(const Shape& shape, std::int64_t number) {
  return std::ranges::binary_search(shape.columns, number) && !shape.excluded.contains(number);
}

PartitionBound read_bound(const TableDefinition& table, std::string_view bound, std::string_view column_name) {
  const auto column = std::ranges::find(table.columns, column_name, &SourceColumn::name);
  const std::int64_t number =
      column == table.columns.end() ? 0 : table.shape.columns[static_cast<std::size_t>(column - table.columns.begin())];
  return PartitionBound::parse(bound, number, is_in_events(table.shape, number) ? column->type : 0);
}

}  // namespace

void TableDetails::add(Tables& tables, const CatalogListing& listing, const CdcState& state) {
  if (!config_.avoids_snapshots()) return;
  add_partitions(tables, listing);
  for (auto& [oid, table] : tables) {
    if (const auto known = state.table(oid); known && known->shape && !config_.is_debezium()) add_defaults(table, *known->shape);
  }
}

// Returns no result if the query fails.
Rows TableDetails::try_query(const std::string& query, const Connection::Parameters& parameters) {
  Pipeline pipeline(sql_);
  pipeline.add("SAVEPOINT detail");
  const std::size_t result = pipeline.add(query, parameters);
  pipeline.add("RELEASE detail");
  try {
    return std::move(pipeline.run()[result]);
  } catch (const SqlError&) {
    sql_.query("ROLLBACK TO detail; RELEASE detail");
    return Rows();
  }
}

// A partition that is newer than `known` may have been created with the column, or with a default of its own before it was attached.
void TableDetails::add_defaults(TableDefinition& table, const Shape& known) {
  const Numbers added = table.new_defaults(known);
  if (added.empty()) return;
  const Rows rows = try_query(kDefaultsQuery, {std::to_string(table.name.oid), array_literal(added), std::to_string(kDefaultBytesMax)});
  std::map<std::int64_t, std::set<std::optional<std::string>>> values;
  std::set<std::int64_t> in_old_rows;
  for (int i = 0; rows && i < rows.size(); ++i) {
    const auto number = static_cast<std::int64_t>(rows.number(i, 0));
    const bool is_old = !table.partitioned || rows.number(i, 1) <= known.newest_member;
    if (is_old) in_old_rows.insert(number);
    if (is_old || !rows.is_null(i, 2)) values[number].insert(rows.is_null(i, 2) ? std::nullopt : std::optional(rows.text(i, 2)));
  }
  for (const std::int64_t number : in_old_rows) {
    const std::optional<std::string>& value = *values[number].begin();
    if (values[number].size() == 1 && value && value->size() <= kDefaultBytesMax) table.defaults[number] = *value;
  }
}

// A bound that cannot be read must affect only its own table.
std::map<Oid, TableDetails::BoundText> TableDetails::read_bounds(const Tables& tables) {
  std::map<Oid, BoundText> bounds;
  const auto read = [&](const std::vector<Oid>& oids) {
    if (oids.empty()) return true;
    const Rows rows = try_query(kBoundsQuery, {array_literal(oids)});
    for (int i = 0; rows && i < rows.size(); ++i) bounds[static_cast<Oid>(rows.number(i, 0))] = {rows.text(i, 1), rows.text(i, 2)};
    return static_cast<bool>(rows);
  };
  std::vector<Oid> all;
  for (const auto& [oid, table] : tables) std::ranges::copy(table.partition_oids(), std::back_inserter(all));
  if (read(all)) return bounds;
  for (const auto& [oid, table] : tables) read(table.partition_oids());
  return bounds;
}

void TableDetails::add_partitions(Tables& tables, const CatalogListing& listing) {
  // Debezium's envelope has no use for the bounds.
  const auto bounds = config_.is_debezium() ? std::map<Oid, BoundText>() : read_bounds(tables);
  std::int64_t bytes_left = kTablesAndPartitionsBytesMax - (std::ssize(tables) * kTableBytes);
  for (auto& [oid, table] : tables) {
    Partitions partitions;
    for (const TableDefinition::Member& member : table.members) {
      if (member.partition.empty()) continue;
      partitions.push_back(
          {.oid = member.oid, .parent = listing.tables.at(member.oid).partition_of, .state = member.state, .filenode = member.filenode});
    }
    const auto add_bound = [&, &root = table](Partition& partition) {
      const auto text = bounds.find(partition.oid);
      if (text == bounds.end()) return false;
      partition.bound = read_bound(root, text->second.bound, text->second.column);
      // The stream would not show when the partitions of a default partition begin to take the rows of a dropped one.
      return partition.bound.kind != PartitionBound::Kind::kDefault || listing.tables.at(partition.oid).kind != 'p';
    };
    bool is_usable = true;
    for (Partition& partition : partitions) is_usable = is_usable && (config_.is_debezium() || add_bound(partition));
    std::int64_t bytes = 0;
    for (const Partition& partition : partitions) bytes += std::ssize(partition.encode()) + 1;
    if (!is_usable || bytes > bytes_left) continue;
    bytes_left -= bytes;
    table.lists_partitions = true;
    table.shape.partitions = std::move(partitions);
  }
}

}  // namespace sluice::postgres
