// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/row_format.hpp"

#include <algorithm>

#include <sluice/values/array_text.hpp>

namespace sluice::postgres {
namespace {

std::vector<cdc::ColumnEntry> column_entries(const std::vector<SourceColumn>& columns, Connection& catalog, ColumnTypes* shared) {
  ColumnTypes own;
  ColumnTypes& types = shared != nullptr ? *shared : own;
  for (const SourceColumn& column : columns) types.expect(column.type, column.collation);
  std::vector<cdc::ColumnEntry> entries;
  for (const SourceColumn& column : columns) {
    cdc::ColumnEntry& entry = entries.emplace_back(types.describe(column.type, column.collation, catalog));
    entry.name = column.name;
    entry.type = {.type = column.type, .modifier = column.modifier};
    entry.key = column.key;
    entry.key_position = column.key_position;
    entry.not_null = column.not_null;
  }
  return entries;
}

std::vector<std::string> unlisted_labels(const cdc::ColumnEntry& column, const Cell& cell) {
  std::vector<std::string> unlisted;
  if (cell.kind != Cell::Kind::kText) return unlisted;
  const auto check = [&](std::string_view label) {
    const std::vector<std::string>& labels = column.details.labels;
    if (std::ranges::find(labels, label) == labels.end()) unlisted.emplace_back(label);
  };
  if (!column.is_text_array) {
    check(cell.text);
    return unlisted;
  }
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(cell.text);
  std::string buffer;
  for (Token token = scanner.next(); token < Token::kEnd; token = scanner.next()) {
    if (token == Token::kItem) check(scanner.item(buffer));
  }
  return unlisted;
}

}  // namespace

RowFormat::RowFormat(const std::vector<SourceColumn>& columns, Connection& catalog, ColumnTypes* types)
    : RowFormat(column_entries(columns, catalog, types)) {}

RowFormat::RowFormat(std::vector<cdc::ColumnEntry> entries) : RowJson(entries) {
  if (std::ranges::any_of(entries, [](const cdc::ColumnEntry& column) { return !column.details.labels.empty(); }))
    entries_ = std::move(entries);
}

bool RowFormat::learn_labels(const Tuple& row, Connection& catalog) {
  bool has_learned = false;
  for (std::size_t i = 0; i < std::min(entries_.size(), row.size()); ++i) {
    std::vector<std::string>& labels = entries_[i].details.labels;
    if (labels.empty()) continue;
    const std::vector<std::string> unlisted = unlisted_labels(entries_[i], row[i]);
    if (unlisted.empty()) continue;
    cdc::ColumnEntry latest = ColumnTypes().describe(entries_[i].type.type, /*collation=*/0, catalog);
    // The catalog lacks a label that has been renamed since.
    labels.insert(labels.end(), unlisted.begin(), unlisted.end());
    cdc::keep_labels(labels, latest.details.labels);
    labels = std::move(latest.details.labels);
    has_learned = true;
  }
  if (has_learned) *this = RowFormat(entries_);
  return has_learned;
}

std::vector<SourceColumn> result_columns(const Rows& result) {
  std::vector<SourceColumn> columns;
  columns.reserve(static_cast<std::size_t>(PQnfields(result.get())));
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    columns.push_back({.name = PQfname(result.get(), i), .type = PQftype(result.get(), i), .modifier = PQfmod(result.get(), i)});
  }
  return columns;
}

std::vector<std::string> key_columns(Connection& catalog, Oid table) {
  const Rows rows = catalog.query(R"(
      SELECT attname
      FROM (SELECT * FROM pg_index WHERE indrelid = $1 AND indimmediate AND (indisprimary OR indisreplident)
            ORDER BY indisreplident DESC LIMIT 1) i, generate_series(0, indnkeyatts - 1) n, pg_attribute
      WHERE attrelid = indrelid AND attnum = indkey[n] ORDER BY n)",
                                  {std::to_string(table)});
  std::vector<std::string> names;
  names.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) names.push_back(rows.text(i, 0));
  return names;
}

void mark_key(std::vector<SourceColumn>& columns, const std::vector<std::string>& names) {
  const auto named = [&](const SourceColumn& column) { return std::ranges::find(names, column.name) != names.end(); };
  const bool complete = std::ranges::count_if(columns, named) == std::ssize(names);
  for (SourceColumn& column : columns) {
    column.key = complete && named(column);
    column.key_position = cdc::key_position(names, column.name);
  }
}

void read_attributes(std::vector<SourceColumn>& columns, Connection& catalog, Oid table) {
  const Rows rows = catalog.query("SELECT attname, attnotnull, attcollation FROM pg_attribute WHERE attrelid = $1 AND attnum > 0",
                                  {std::to_string(table)});
  for (int i = 0; i < rows.size(); ++i) {
    const auto found = std::ranges::find(columns, rows.view(i, 0), &SourceColumn::name);
    if (found == columns.end()) continue;
    found->not_null = rows.flag(i, 1);
    found->collation = static_cast<Oid>(rows.number(i, 2));
  }
}

void read_tuple(const Rows& result, Tuple& tuple) {
  tuple.clear();
  for (int i = 0; i < PQnfields(result.get()); ++i) {
    tuple.push_back({.kind = result.is_null(0, i) ? Cell::Kind::kNull : Cell::Kind::kText, .text = result.view(0, i)});
  }
}

}  // namespace sluice::postgres
