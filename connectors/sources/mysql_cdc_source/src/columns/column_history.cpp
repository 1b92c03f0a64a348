// SPDX-License-Identifier: Apache-2.0
#include "columns/column_history.hpp"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::string_view kMetadataCure = "; binlog_row_metadata = FULL avoids this";

// The catalog writes a question mark for each character of four bytes.
std::string as_in_catalog(std::string_view label) {
  std::string shown;
  for (std::size_t i = 0; i < label.size(); ++i) {
    const bool is_wide = static_cast<unsigned char>(label[i]) >= 0xF0;
    shown += is_wide ? '?' : label[i];
    if (is_wide) i += 3;
  }
  return shown;
}

// Compares what a table map cannot show.
bool has_same_names(const Shape& shape, const Columns& catalog) {
  std::size_t next = 0;
  for (const DeclaredColumn& column : shape.columns) {
    if (column.is_unnamed || column.name.empty()) continue;
    if (next == catalog.size()) return false;
    const Column& other = catalog[next++];
    if (column.name != other.name || column.is_unsigned != other.is_unsigned ||
        !std::ranges::equal(column.labels, other.labels, {}, as_in_catalog, as_in_catalog))
      return false;
  }
  return next == catalog.size();
}

}  // namespace

void ColumnHistory::begin_transaction(const Bookmark& begin) {
  transaction_ = begin;
  missing_labels_.clear();
}

void ColumnHistory::forget(const Effect& effect) {
  if (effect.kind == Effect::Kind::kWrite) return;
  if (effect.kind == Effect::Kind::kDropDatabase) lookups_.clear();
  lookups_.erase(effect.table);
  lookups_.erase(effect.new_name);
}

ColumnHistory::Lookup& ColumnHistory::look_up(const TableName& name, std::uint64_t table_id) {
  const auto known = lookups_.find(name);
  if (known != lookups_.end() && known->second.table_id == table_id) return known->second;
  Definition table = describe(server_, name);
  std::erase_if(table.columns, [](const Column& column) { return column.ordinal == 0; });
  return lookups_[name] = {.table_id = table_id, .catalog = std::move(table.columns), .end = server_.log_end()};
}

TableMap ColumnHistory::parse(const TableName& name, std::uint64_t table_id, std::string_view definition) {
  const CharsetLookup charsets = std::bind_front(&Server::charset, &server_);
  if (TableMap::has_names(definition)) return TableMap::parse(definition, server_.is_mariadb(), charsets);
  Lookup& lookup = look_up(name, table_id);
  TableMap map = complete(name, lookup, definition);
  for (std::size_t i = 0; i < map.columns.size(); ++i) {
    const Column& column = map.columns[i];
    if (column.labels.empty()) continue;
    const Column* const current = find_column(lookup.catalog, column.name);
    const std::string charset = current == nullptr ? "" : current->catalog_charset;
    const bool is_binary = current != nullptr && (charset.empty() || charset == "binary");
    const auto is_doubtful = [is_binary, may_be_wide = charset.empty() || server_.charset_named(charset).character_bytes_max() == 4](
                                 const std::string& label) { return is_binary || (may_be_wide && label.find('?') != std::string::npos); };
    if (std::ranges::none_of(column.labels, is_doubtful)) continue;
    map.encodings[i].label = [this, name, column, is_doubtful](std::size_t index) {
      return is_doubtful(column.labels[index]) ? exact_label(name, column, index) : column.labels[index];
    };
  }
  return map;
}

TableMap ColumnHistory::complete(const TableName& name, Lookup& lookup, std::string_view definition) {
  const auto parse_with = [&](const ColumnLookup& columns) {
    return TableMap::parse(definition, server_.is_mariadb(), std::bind_front(&Server::charset, &server_), columns);
  };
  const auto is_changed_later = [&] {
    lookup.is_current = lookup.is_current || !look_ahead_.finds_change(name, transaction_, lookup.end);
    return !lookup.is_current;
  };
  const auto known = state_.table(name);
  const std::shared_ptr<const Shape> shape = known ? known->shape : nullptr;
  if (shape && !lookup.is_unlogged) {
    // Without a catalog, as while a migration holds the table's lock, the shape is the best evidence.
    if (lookup.catalog.empty() || has_same_names(*shape, lookup.catalog) || is_changed_later()) {
      try {
        return parse_with([&](std::size_t /*count*/) { return from_shape(name, *shape, lookup.catalog); });
      } catch (const Undecodable&) {  // NOLINT(bugprone-empty-catch): the catalog also has the places of hidden columns
      }
    } else {
      lookup.is_unlogged = true;
      if (selection_.selects(name)) definitions_.invalidate(name);
    }
  }
  if (lookup.is_unlogged && location_of(transaction_) < lookup.end) throw Undecodable("its columns changed without a logged statement");
  if (lookup.catalog.empty()) {
    lookups_.erase(name);
    throw Undecodable(fmt::format("neither the binary log nor the catalog has its columns{}", kMetadataCure));
  }
  if (is_changed_later()) throw Undecodable(fmt::format("its columns before a migration are unknown{}", kMetadataCure));
  return parse_with([&](std::size_t count) { return from_catalog(lookup.catalog, count); });
}

std::vector<KnownColumn> ColumnHistory::from_shape(const TableName& name, const Shape& shape, const Columns& catalog) {
  std::vector<KnownColumn> columns;
  for (const DeclaredColumn& column : shape.columns) {
    if (column.is_unnamed || column.name.empty()) throw Undecodable("the places of its hidden columns are unknown");
    KnownColumn& known = columns.emplace_back(KnownColumn{.column = static_cast<const Column&>(column)});
    if (!server_.is_mariadb() || !column.is_text()) continue;
    std::string charset = column.charset();
    if (charset.empty() || charset == kUnknownCollation) {
      // A wrong guess makes the length of a CHAR or VARCHAR differ, and TableTracker::alter takes a snapshot after a conversion.
      const Column* const current = find_column(catalog, column.name);
      if (current != nullptr) {
        charset = current->catalog_charset;
      } else if (charset.empty()) {
        const auto rows = server_.sql().query("SELECT default_character_set_name FROM information_schema.schemata WHERE schema_name = " +
                                              server_.sql().literal(name.database));
        if (!rows.empty()) charset = rows[0].at(0);
      }
    }
    known.charset = &server_.charset_named(charset);
  }
  return columns;
}

// The map also has the columns that the user may not see, and MariaDB's hidden ones.
std::vector<KnownColumn> ColumnHistory::from_catalog(const Columns& catalog, std::size_t count) {
  std::vector<KnownColumn> columns(std::max<std::size_t>(count, catalog.back().ordinal));
  for (const Column& column : catalog) {
    columns.at(column.ordinal - 1) = {.column = column,
                                      .charset = column.catalog_charset.empty() ? nullptr : &server_.charset_named(column.catalog_charset)};
  }
  return columns;
}

// Only a row that has the value shows a label as it is.
std::string ColumnHistory::exact_label(const TableName& name, const Column& column, std::size_t index) {
  const Label label{column.name, index};
  auto& labels = lookups_[name].labels;
  if (const auto known = labels.find(label); known != labels.end()) return known->second;
  const bool is_set = column.type == Type::kSet;
  const std::uint64_t value = is_set ? std::uint64_t{1} << index : index + 1;
  if (!look_ahead_.knows_change(name, transaction_) && missing_labels_.emplace(name, label).second) {
    try {
      const auto rows = server_.sql().query(fmt::format("SELECT {0}, CAST({0} AS UNSIGNED) FROM {1} WHERE {0} {2} {3} LIMIT 1",
                                                        quote_name(column.name), name.sql(), is_set ? '&' : '=', value));
      if (!rows.empty()) {
        std::string_view text = rows[0].at(0);
        for (int before = is_set ? std::popcount(parse_number(rows[0].at(1)).value_or(0) & (value - 1)) : 0; before > 0; --before)
          take_until(text, ',');
        return labels[label] = is_set ? take_until(text, ',') : text;
      }
    } catch (const mysql::ServerError&) {  // NOLINT(bugprone-empty-catch): a migration has removed the column, or holds the lock
    }
  }
  unconfirmed_.insert(name);
  return column.labels[index];
}

}  // namespace sluice::mysql_cdc
