// SPDX-License-Identifier: Apache-2.0
#include "catalog/table_describer.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

namespace sluice::postgres {
namespace {

bool has_number(const Numbers& numbers, std::int64_t number) {
  return std::ranges::count(numbers, number) > 0;
}

bool has_identity_key(const ListedTable& table) {
  return !table.key.empty() && (table.key_is_identity_index || table.identity == 'd');
}

bool has_identity(const ListedTable& table) {
  return table.identity == 'f' || has_identity_key(table);
}

void describe_generated_columns(const ListedTable& table, const std::vector<ListedColumn>& columns, TableDefinition& out) {
  cdc::Fingerprint print;
  for (const ListedColumn& column : columns) {
    if (column.generated == 0 || column.dropped || out.shape.excluded.contains(column.number)) continue;
    if (has_number(out.shape.columns, column.number)) {
      out.shape.sent_generated.push_back(column.number);
    } else if (!table.column_list.empty()) {
      continue;
    }
    out.generated[column.number] = {.column = column.column.name, .digest = column.expression_digest, .serial = column.expression_oid};
    out.shape.generated = print.add(column.column.name).add(column.expression_digest).value();
  }
}

std::string describe_level(const ListedTable& table, const ListedTable& level) {
  return &level == &table ? "table " + table.name.sql() : fmt::format("partition {} of table {}", level.name.sql(), table.name.sql());
}

Problem ownership_problem(const ListedTable& table, const CdcConfig& config) {
  return {"postgres.table", fmt::format("only the owner of table {} can add it to publication {}", table.name.sql(), config.publication),
          fmt::format("Make the user a member of the owner's role, or run ALTER PUBLICATION {} ADD TABLE ONLY {} as an administrator.",
                      quote(config.publication), table.name.sql())};
}

}  // namespace

TableDefinition TableDescriber::describe(const ListedTable& table, const std::vector<ListedColumn>& columns,
                                         std::vector<TableDefinition::Member> type_members, const TableState* known) const {
  TableDefinition out;
  out.name = table.name;
  out.partitioned = table.kind == 'p';
  out.published = listing.publishes(table);
  out.has_row_filter = table.has_row_filter;
  out.stays_logged = !table.listed_entry.empty();
  out.class_xmin = table.xmin;
  out.rows_estimate = table.rows_estimate;
  out.legacy_version = fmt::format("{}/{}", table.listed_entry, table.key_text);
  out.members = std::move(type_members);
  describe_columns(table, columns, known, out);
  describe_generated_columns(table, columns, out);
  for (const ListedColumn& column : columns) {
    if (out.shape.excluded.contains(column.number)) out.excluded_names.push_back(column.column.name);
  }
  if (out.partitioned) out.rows_estimate = 0;
  for (const ListedTable* const partition : listing.partitions(table)) {
    if (partition->kind == 'r') out.rows_estimate += partition->rows_estimate;
    const bool never_rewritten = partition->filenode == partition->name.oid;
    out.members.push_back(
        {.oid = partition->name.oid,
         .state = fmt::format("{} {}", partition->attachment, partition->identity),
         .filenode = partition->filenode,
         .new_is_harmless = partition->kind == 'p' ? partition->born_as_partition : partition->born_as_partition && never_rewritten,
         .partition = partition->name.sql()});
  }
  std::ranges::sort(out.members, {}, &TableDefinition::Member::oid);

  if (!config.snapshot_only) {
    out.warning = harm_of_publishing(table, columns);
    out.blocked = publishing_problem(table);
    out.needs_owner = out.blocked && out.blocked == ownership_problem(table, config) && !out.warning;
    // Publishing the table would break the application that writes it.
    if (!out.published && !out.blocked) out.blocked = std::exchange(out.warning, {});
    if (!out.blocked && !out.warning) out.blocked = identity_problem(table, columns);
  }
  for (const std::int64_t number : out.shape.key) {
    if (!out.shape.excluded.contains(number)) continue;
    out.blocked = {"postgres.table", fmt::format("`{}` excludes a key column of table {}", out.shape.excluded.at(number), table.name.sql()),
                   "Change `exclude_columns`."};
  }
  check_exclusions(table, columns, known, out);
  out.unreadable = reading_problem(table, columns, out.shape);

  cdc::Fingerprint basis;
  basis.add(table.name.topic(config)).add(table.name.sql()).add(config.whole_transactions ? 1 : 0).add(listing.publication.version);
  basis.add(out.published ? 1 : 0).add(out.blocked ? 1 : 0);
  cdc::Fingerprint publishing = basis;
  basis.add(table.identity == 'f' ? table.key_constraint : "");
  for (const ListedTable* level = &table; level != nullptr; level = listing.parent(*level)) {
    for (cdc::Fingerprint* const print : {&basis, &publishing})
      print->add(level->listed_entry).add(level->schema_entry).add(level->placement).add(level->partition_of == 0 ? "" : level->attachment);
  }
  out.publishing = publishing.value();
  cdc::Fingerprint attributes;
  for (const ListedColumn& column : columns) attributes.add(column.xmin);
  // A snapshot resumes by the order of the key.
  for (const std::int64_t number : out.key_order) basis.add(number).add(columns.at(static_cast<std::size_t>(number) - 1).collation);
  Shape& shape = out.shape;
  shape.attribute_count = table.attribute_count;
  shape.signature = signature_of(out.columns);
  shape.basis = basis.value();
  shape.attributes = attributes.value();
  shape.filenode = table.filenode;
  shape.newest_member = out.members.empty() ? 0 : out.members.back().oid;
  shape.members = out.fingerprint_of_members(shape.newest_member);
  return out;
}

bool TableDescriber::publishes(const ListedTable& table, const ListedColumn& column) const {
  if (column.dropped) return false;
  if (!table.column_list.empty()) return has_number(table.column_list, column.number);
  if (config.snapshot_only) return true;
  const bool generated_columns =
      listing.publication.exists ? listing.publication.generated_columns : server_version >= kGeneratedColumnsVersion;
  return column.generated == 0 || (column.generated == 's' && generated_columns);
}

// A partition or an inheritance child has its parents' columns.
const std::string* TableDescriber::excluding(const ListedTable& table, std::string_view column) const {
  const std::string* entry = selection.excluding(table.name, column);
  for (const Oid parent : table.parents) entry = entry != nullptr ? entry : excluding(listing.tables.at(parent), column);
  return entry;
}

bool TableDescriber::namesake_has(const TableName& name, std::string_view column) const {
  const auto is_named = [&](const ListedColumn& listed) { return listed.column.name == column; };
  return std::ranges::any_of(captured_columns, [&](const auto& captured) {
    const TableName& other = listing.tables.at(captured.first).name;
    return other.name == name.name && other.schema != name.schema && std::ranges::any_of(captured.second, is_named);
  });
}

std::vector<std::string> TableDescriber::expected_exclusions(const TableName& name, const TableState* known) const {
  std::vector<std::string> expected;
  const auto consider = [&](std::vector<std::string> entries) {
    std::erase_if(entries, [&](const std::string& entry) { return std::ranges::count(config.exclude_columns, entry) == 0; });
    if (entries.size() > expected.size()) expected = std::move(entries);
  };
  if (known != nullptr) consider(known->unmet_exclusions);
  const bool takes_name = state.capture && (known == nullptr || (known->shape && known->name != name));
  if (!takes_name || config.exclude_columns.empty()) return expected;
  for (const auto& [oid, replaced] : state.capture->tables) {
    if (!replaced->shape || replaced->name.schema != name.schema || replaced->name.name != name.name) continue;
    std::vector<std::string> entries;
    for (const auto& [number, entry] : replaced->shape->excluded) {
      if (has_number(replaced->shape->columns, number)) entries.push_back(entry);
    }
    consider(std::move(entries));
    consider(replaced->unmet_exclusions);
  }
  // The replaced table may have left the state already.
  std::vector<std::string> exact;
  std::set<std::string> named;
  for (const std::string& entry : config.exclude_columns) {
    const auto pattern = cdc::NamePattern::parse(entry);
    if (pattern->size() < 2 || pattern->has_wildcard()) continue;
    const std::string column = pattern->part(pattern->size() - 1);
    if (!pattern->matches({name.schema, name.name, column}) || (pattern->size() == 2 && namesake_has(name, column))) continue;
    if (named.insert(column).second) exact.push_back(entry);
  }
  consider(std::move(exact));
  return expected;
}

// The catalog does not tell which column of a replacement has the excluded values. Any excluded column stands in for a missing one.
void TableDescriber::check_exclusions(const ListedTable& table, const std::vector<ListedColumn>& columns, const TableState* known,
                                      TableDefinition& out) const {
  std::vector<std::string> expected = expected_exclusions(table.name, known);
  const auto is_excluded = [&](const ListedColumn& column) {
    return !column.dropped && (out.shape.excluded.contains(column.number) || excluding(table, column.column.name) != nullptr);
  };
  if (expected.empty() || std::ranges::count_if(columns, is_excluded) >= std::ssize(expected)) return;
  out.blocked = {
      "postgres.table",
      fmt::format("the new table {} lacks a column that is excluded by `{}`, and another column may have its values", table.name.sql(),
                  fmt::join(std::set(expected.begin(), expected.end()), "` or `")),
      "If the column was renamed, put its new name in `exclude_columns` instead. If it was dropped, remove its entry or add the column."};
  out.unmet_exclusions = std::move(expected);
}

void TableDescriber::describe_columns(const ListedTable& table, const std::vector<ListedColumn>& columns, const TableState* known,
                                      TableDefinition& out) const {
  for (const ListedColumn& column : columns) {
    if (column.dropped) out.dropped.push_back(column.number);
    // Neither a rename nor a drop reveals the values that the stream has yet to send.
    if (known != nullptr && known->shape && known->shape->excluded.contains(column.number)) {
      const std::string& entry = known->shape->excluded.at(column.number);
      if (std::ranges::count(config.exclude_columns, entry) > 0) out.shape.excluded[column.number] = entry;
    }
    if (column.dropped) continue;
    const std::string* entry = excluding(table, column.column.name);
    for (const TableName& root : former_roots) entry = entry != nullptr ? entry : selection.excluding(root, column.column.name);
    if (entry != nullptr) out.shape.excluded.try_emplace(column.number, *entry);
    if (!publishes(table, column)) continue;
    out.shape.columns.push_back(column.number);
    out.columns.push_back(column.column);
    if (column.has_default_for_old_rows) out.with_default_for_old_rows.push_back(column.number);
  }
  if (!has_identity(table) && !config.snapshot_only) return;
  if (!std::ranges::all_of(table.key, [&](std::int64_t number) { return has_number(out.shape.columns, number); })) {
    out.partial_identity = true;
    return;
  }
  out.key_order = out.shape.key = table.key;
  std::ranges::sort(out.shape.key);
  for (std::size_t i = 0; i < out.columns.size(); ++i) {
    out.columns[i].key_position = cdc::key_position(table.key, out.shape.columns[i]);
    out.columns[i].key = out.columns[i].key_position != 0;
  }
}

Problem TableDescriber::publishing_problem(const ListedTable& table) const {
  const std::string name = table.name.sql();
  auto levels = listing.partitions(table);
  levels.push_back(&table);
  for (const ListedTable* const level : levels) {
    if (level->logged && level->kind != 'f') continue;

    return {"postgres.table",
            fmt::format("{} is UNLOGGED or foreign, so PostgreSQL does not log its changes", describe_level(table, *level)),
            fmt::format("Run ALTER TABLE {} SET LOGGED, or add {} to `exclude_tables`.", level->name.sql(), name)};
  }
  if (listing.publishes(table)) return {};
  if (config.tables.empty()) {
    return {"postgres.table", fmt::format("table {} has left publication {}, so its changes are not captured", name, config.publication),
            "Publish it again, which starts a new snapshot, or add it to `exclude_tables`."};
  }
  bool hidden = table.kind == 'p' && !listing.publication.via_root;
  for (const ListedTable* above = listing.parent(table); above != nullptr; above = listing.parent(*above)) {
    hidden = hidden || listing.publishes(*above);
  }
  if (hidden) {
    return {"postgres.table", fmt::format("publication {} does not publish {} under its own name", config.publication, name),
            "List a partitioned table without its partitions, and set publish_via_partition_root on the publication."};
  }
  return table.owned ? Problem() : ownership_problem(table, config);
}

Problem TableDescriber::harm_of_publishing(const ListedTable& table, const std::vector<ListedColumn>& columns) const {
  auto levels = listing.partitions(table);
  levels.push_back(&table);
  for (const ListedTable* const level : levels) {
    if (level->kind != 'r') continue;
    const std::string name = level->name.sql();
    if (!has_identity(*level)) {
      return {"postgres.replica_identity",
              fmt::format("{} has no replica identity; PostgreSQL rejects UPDATE and DELETE on it while it is published",
                          describe_level(table, *level)),
              fmt::format("Add a primary key, or run ALTER TABLE {} REPLICA IDENTITY FULL.", name)};
    }
    for (const ListedColumn& column : columns) {
      const bool in_identity = level->identity == 'f' || has_number(table.key, column.number);
      if (server_version < kGeneratedColumnsVersion || column.generated == 0 || column.dropped || !in_identity || publishes(table, column))
        continue;
      return {"postgres.replica_identity",
              fmt::format("the replica identity of table {} covers the unpublished generated column {}; PostgreSQL rejects UPDATE and "
                          "DELETE on the table while it is published",
                          name, quote(column.column.name)),
              column.generated == 's'
                  ? fmt::format("Run ALTER PUBLICATION {} SET (publish_generated_columns = stored).", quote(config.publication))
                  : fmt::format("Give the table a primary key and run ALTER TABLE {} REPLICA IDENTITY DEFAULT.", name)};
    }
  }
  return {};
}

Problem TableDescriber::identity_problem(const ListedTable& table, const std::vector<ListedColumn>& columns) const {
  const std::string name = table.name.sql();
  for (const ListedTable* const partition : listing.partitions(table)) {
    if (partition->kind != 'r') continue;
    const bool same_key = has_identity_key(table) && has_identity_key(*partition) && partition->key_names == table.key_names;
    if (same_key || (has_identity(table) && partition->identity == 'f')) continue;
    return {"postgres.replica_identity",
            fmt::format("the changes of table {} cannot identify their rows, because its partition {} has another replica identity", name,
                        partition->name.sql()),
            fmt::format("Run ALTER TABLE {} REPLICA IDENTITY FULL. A table and all its partitions need that, or one primary key.",
                        has_identity(table) ? partition->name.sql() : name)};
  }
  for (const ListedColumn& column : columns) {
    if (column.generated == 0 || !has_identity_key(table) || !has_number(table.key, column.number) || publishes(table, column)) continue;
    return {"postgres.replica_identity",
            fmt::format("the changes of table {} cannot identify their rows, because its replica identity has the generated column {}",
                        name, quote(column.column.name)),
            fmt::format("Run ALTER TABLE {} REPLICA IDENTITY FULL.", name)};
  }
  return {};
}

Problem TableDescriber::reading_problem(const ListedTable& table, const std::vector<ListedColumn>& columns, const Shape& shape) const {
  const std::string name = table.name.sql();
  if (!table.schema_usable) {
    return {"postgres.table", fmt::format("the user may not read table {}", name),
            fmt::format("Run GRANT USAGE ON SCHEMA {} TO {}.", quote(table.name.schema), user)};
  }
  std::string needed;
  bool readable = true;
  bool all_columns = true;
  for (const ListedColumn& column : columns) {
    const bool is_needed = has_number(shape.columns, column.number) && !shape.excluded.contains(column.number);
    all_columns = all_columns && (is_needed || column.dropped);
    if (!is_needed) continue;
    append_item(needed, quote(column.column.name));
    readable = readable && column.readable;
  }
  if (!readable) {
    return {"postgres.table", fmt::format("the user may not read table {}", name),
            fmt::format("Run GRANT SELECT{} ON {} TO {}.", all_columns ? "" : " (" + needed + ")", name, user)};
  }
  if (!table.hides_rows) return {};
  return {"postgres.table", fmt::format("a row security policy can hide rows of table {} from its snapshot", name),
          fmt::format("Run ALTER ROLE {} BYPASSRLS.", user)};
}

}  // namespace sluice::postgres
