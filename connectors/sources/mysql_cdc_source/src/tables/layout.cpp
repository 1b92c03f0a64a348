// SPDX-License-Identifier: Apache-2.0
#include "tables/layout.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/table_info.hpp>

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

// The OID and modifier of the PostgreSQL type that stores every value. The OIDs are those of pg_type.dat.
std::pair<int, std::int64_t> postgres_type(const Column& column) {
  constexpr std::int64_t kLengthWord = 4;
  const auto numeric = [](std::int64_t digits, std::int64_t scale) { return std::pair(1700, (digits * 65'536) + scale + kLengthWord); };
  const std::uint32_t integer_bytes = column.length + (column.is_unsigned ? 1 : 0);
  if (column.holds_bytes()) return {17, -1};
  switch (column.type) {
    case Type::kInteger:
      if (integer_bytes > 8) return numeric(20, 0);
      return {integer_bytes <= 2 ? 21 : integer_bytes <= 4 ? 23 : 20, -1};
    case Type::kDecimal:
      return numeric(column.length, column.scale);
    case Type::kFloat:
      return {700, -1};
    case Type::kDouble:
      return {701, -1};
    case Type::kBit:
      return {1560, column.length};
    case Type::kYear:
      return {21, -1};
    case Type::kDate:
      return {1082, -1};
    case Type::kTime:
      return {1186, -1};  // interval, because it can be negative or above a day
    case Type::kDateTime:
      return {1114, column.length};
    case Type::kTimestamp:
      return {1184, column.length};
    case Type::kChar:
    case Type::kVarchar:
      return {1043, std::max(column.length, 1U) + kLengthWord};
    case Type::kEnum:
      return {1043, 255 + kLengthWord};
    case Type::kJson:
      return {3802, -1};
    case Type::kUuid:
      return {2950, -1};
    default:
      return {25, -1};
  }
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
    // MariaDB logs the hidden column of a unique index on a long value.
    if (column.name.starts_with("DB_ROW_HASH_")) continue;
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

std::string Layout::header() const {
  std::string entries;
  for (const Column& column : columns) {
    const auto [oid, modifier] = postgres_type(column);
    sql::append_item(entries,
                     fmt::format(R"({}:["{}{}",-1,{:d},{},{}])", cdc::json_quote(column.name), cdc::kMysqlTypePrefix, column.type_name(),
                                 column.key_position != 0, oid, modifier),
                     ",");
  }
  return '{' + entries + '}';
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
