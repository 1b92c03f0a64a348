// SPDX-License-Identifier: Apache-2.0
#include "tables/layout.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table_info.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::mysql_cdc {
namespace {

// Ids are in the header of every event, so they are short.
std::int64_t short_id(const cdc::Fingerprint& print) {
  return static_cast<std::int64_t>(print.value() % 999'999'937) + 1;
}

ColumnNote note_of(const TableState& table, const std::string& column) {
  const std::string name = lower_case(column);
  const auto note = table.notes.find(name);
  return note != table.notes.end() ? note->second : ColumnNote{.id = short_id(cdc::Fingerprint().add(name))};
}

// Type is MySQL's here.
sluice::Type neutral_type(const Column& column) {
  constexpr int kEnumLabelMax = 255;
  const auto length = static_cast<int>(column.length);
  const int integer_bytes = length + (column.is_unsigned ? 1 : 0);
  switch (column.type) {
    case Type::kInteger:
      if (integer_bytes > 8) return {.kind = TypeKind::kDecimal, .precision = 20};
      if (integer_bytes > 4) return {.kind = TypeKind::kInt64};
      return {.kind = integer_bytes > 2 ? TypeKind::kInt32 : TypeKind::kInt16};
    case Type::kDecimal:
      return {.kind = TypeKind::kDecimal, .precision = length, .scale = static_cast<int>(column.scale)};
    case Type::kFloat:
      return {.kind = TypeKind::kFloat};
    case Type::kDouble:
      return {.kind = TypeKind::kDouble};
    case Type::kYear:
      return {.kind = TypeKind::kInt16};
    case Type::kDate:
      return {.kind = TypeKind::kDate};
    case Type::kDateTime:
      return {.kind = TypeKind::kTimestamp, .scale = length};
    case Type::kTimestamp:
      return {.kind = TypeKind::kTimestampTz, .scale = length};
    case Type::kChar:
    case Type::kVarchar:
      return {.kind = TypeKind::kString, .precision = std::max(length, 1)};
    case Type::kEnum:
      return {.kind = TypeKind::kString, .precision = kEnumLabelMax};
    case Type::kJson:
      return {.kind = TypeKind::kJson};
    case Type::kUuid:
      return {.kind = TypeKind::kUuid};
    default:
      return {.kind = TypeKind::kString};
  }
}

// The PostgreSQL type that stores every value.
oid::Modified postgres_type(const Column& column) {
  if (column.holds_bytes()) return {.type = oid::kBytea};
  if (column.type == Type::kBit) return {.type = oid::kBit, .modifier = column.length};
  if (column.type == Type::kTime) return {.type = oid::kInterval};  // it can be negative or above a day
  return oid::of(neutral_type(column));
}

// A newly excluded column stands in for a missing one, so excluding the new name ends the hold.
void check_excluded(Layout& layout, const TableState& table, const Selection& selection) {
  std::size_t expected = 0;
  std::string missing;
  for (const std::string& column : table.excluded) {
    if (!selection.excludes(table, column)) continue;
    ++expected;
    if (!layout.excluded.contains(column)) sql::append_item(missing, quote_name(column));
  }
  layout.may_leak = layout.excluded.size() < expected;
  if (!layout.may_leak) return;
  layout.blocked = {
      "mysql.table",
      fmt::format("table {} no longer has the excluded column {}, and another column may have its values", table.name.sql(), missing),
      "If the column was renamed, put its new name in `exclude_columns`. If it was dropped, remove its entry, or add the "
      "column and drop it again."};
}

}  // namespace

Layout Layout::of(const TableState& table, const Columns& all, const Selection& selection) {
  Layout layout{.name = table.name};
  cdc::Fingerprint signature;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Column& column = all[i];
    // A column that the user may not read is never sent, and may be any of the excluded ones.
    if (column.is_unnamed) layout.excluded.insert(table.excluded.begin(), table.excluded.end());
    if (column.is_unnamed || is_hidden_hash(column)) continue;
    if (selection.excludes(table, column.name)) {
      layout.excluded.insert(lower_case(column.name));
      if (column.key_position != 0)
        layout.blocked = {"mysql.table",
                          fmt::format("the key column {} of table {} is excluded", quote_name(column.name), table.name.sql()),
                          "Change `exclude_columns`."};
      continue;
    }
    std::int64_t id = note_of(table, column.name).id;
    while (std::ranges::count(layout.ids, id) > 0) ++id;
    layout.columns.push_back(column);
    layout.places.push_back(i);
    layout.ids.push_back(id);
    signature.add(column.name).add(column.type_name());
  }
  check_excluded(layout, table, selection);
  if (layout.columns.empty())
    layout.blocked = {"mysql.table", fmt::format("every column of table {} is excluded", table.name.sql()), "Change `exclude_columns`."};
  if (selection.withholds(table)) {
    layout.blocked = {"mysql.table",
                      fmt::format("table {} was renamed from the excluded table {}", table.name.sql(), table.withheld_as.sql()),
                      "Add its new name to `exclude_tables`, or to `tables` to capture it."};
  }
  layout.key = key_of(layout.columns);
  cdc::Fingerprint key;
  for (const std::size_t i : layout.key) key.add(layout.ids[i]);
  layout.signature = static_cast<std::int64_t>(signature.value());
  layout.key_signature = short_id(key);
  return layout;
}

void Layout::project(const Row& row, cdc::Tuple& values) const {
  values.resize(places.size());
  for (std::size_t i = 0; i < places.size(); ++i) values[i] = row[places[i]];
}

Key Layout::key_values(const cdc::Tuple& values) const {
  Key out;
  for (const std::size_t i : key) out.emplace_back(values.at(i).text);
  return out;
}

cdc::RowJson Layout::row_format() const {
  std::vector<cdc::ColumnEntry> entries;
  entries.reserve(columns.size());
  std::string collations;
  JsonWriter json(collations, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const Column& column : columns) {
    if (!column.collation.empty() && !column.collation.ends_with("_bin") && column.labels.empty())
      json.key(column.name).string(column.collation);
    entries.push_back({.name = column.name,
                       .type_name = std::string(cdc::kMysqlTypePrefix) + column.type_name(),
                       .base = postgres_type(column),
                       .key = column.key_position != 0,
                       .key_position = static_cast<int>(column.key_position),
                       .not_null = !column.nullable,
                       .details = {.labels = column.labels}});
  }
  json.end_object();
  return cdc::RowJson(entries, collations == "{}" ? "" : collations);
}

// Every clause refers to the names before the statement, so columns can exchange theirs.
void trace_columns(TableState& table, const std::vector<ColumnChange>& changes, std::int64_t commit, const Selection& selection) {
  const TableState before = table;
  for (const ColumnChange& change : changes) {
    if (change.from == change.to) continue;
    table.notes.erase(lower_case(change.from));
    table.excluded.erase(lower_case(change.from));
  }
  for (const ColumnChange& change : changes) {
    if (change.to.empty() || change.from == change.to) continue;
    ColumnNote note =
        change.from.empty() ? ColumnNote{.id = short_id(cdc::Fingerprint().add(commit).add(change.to))} : note_of(before, change.from);
    if (note.excluded_as.empty() && selection.excludes(before, change.from)) note.excluded_as = lower_case(change.from);
    table.notes[lower_case(change.to)] = std::move(note);
    if (before.excluded.contains(lower_case(change.from))) table.excluded.insert(lower_case(change.to));
  }
}

}  // namespace sluice::mysql_cdc
