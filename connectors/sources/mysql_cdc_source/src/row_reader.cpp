// SPDX-License-Identifier: Apache-2.0
#include "row_reader.hpp"

#include <fmt/format.h>

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kCachedMapsMax = 10'000;

bool may_cascade(const RowsEvent& event) {
  return event.operation != 'c' && event.checks_foreign_keys;
}

}  // namespace

void RowReader::begin_transaction() {
  mapped_.clear();
  tracker_.keys().begin_transaction();
  if (tables_.size() > kCachedMapsMax) tables_.clear();
}

void RowReader::map(const TableMapHeader& header) {
  const std::string_view names(header.database.data(), header.definition.data());
  auto found = tables_.find(names);
  if (found == tables_.end()) {
    const TableName name = parts_.server.fold(TableName{std::string(header.database), std::string(header.table)});
    found = tables_.emplace(names, Table{.name = name, .selected = parts_.selection.selects(name)}).first;
  }
  Table& table = found->second;
  // A map without names stays the same when a column is renamed, but the id does not.
  if (table.definition != header.definition || table.id != header.id) {
    table.id = header.id;
    table.definition = header.definition;
    table.revision = 0;
  }
  std::erase_if(mapped_, [&](const auto& entry) { return entry.first == header.id; });
  mapped_.emplace_back(header.id, &table);
}

void RowReader::resolve(Table& table) {
  parts_.definitions.refresh();
  // A statement can add a foreign key without changing a definition.
  table.has_children = tracker_.keys().graph().has_children(table.name);
  if (table.has_children && !table.map && table.error.empty()) table.revision = 0;
  // Dropping a table's rows is reported each time, because a snapshot may have begun since.
  if (table.revision == parts_.definitions.revision() && (table.layout || (!table.selected && table.error.empty()))) return;
  const bool captured = tracker_.captures(table.name);
  table.error.clear();
  table.map.reset();
  table.layout.reset();
  try {
    if (captured || table.has_children) table.map = parts_.history.parse(table.name, table.id, table.definition);
  } catch (const Undecodable& error) {
    table.error = error.what();
  }
  if (captured && table.map && may_read(table)) table.layout = tracker_.resolve(table.name, table.map->columns);
  table.revision = parts_.definitions.revision();
}

// The log has every table, whatever the grants are.
bool RowReader::may_read(const Table& table) {
  const Definitions::Pointer latest = parts_.definitions.latest(table.name);
  if (latest->is_denied) {
    tracker_.reread(table.name, "the user had no grant on it");
    return false;
  }
  if (!latest->has_hidden_columns()) return true;
  const auto known = state_.table(table.name);
  const auto hidden = std::ranges::find_if(table.map->columns, [&](const Column& column) {
    return !column.is_unnamed && !column.name.starts_with("DB_ROW_HASH_") && find_column(latest->columns, column.name) == nullptr &&
           !parts_.selection.excludes(*known, column.name);
  });
  if (hidden == table.map->columns.end()) return true;
  events_.report(table.name, "mysql.table", fmt::format("the user may not read its column {}", quote_name(hidden->name)),
                 fmt::format("Add the column to `exclude_columns`, or run GRANT SELECT ({}) ON {} TO {}.", quote_name(hidden->name),
                             table.name.sql(), parts_.server.account()));
  return false;
}

void RowReader::read(const RowsEvent& event, Stamp& stamp, bool is_xa) {
  const std::int64_t end = stamp.index + (tracker_.keys().indexes_per_byte() * std::ssize(event.rows));
  if (end > state_.index && !event.rows.empty()) {
    const auto found = std::ranges::find(mapped_, event.table, [](const auto& entry) { return entry.first; });
    if (found == mapped_.end()) throw Undecodable("its rows have no table map");
    Table& table = *found->second;
    resolve(table);
    if (table.map && event.full_images) {
      if (event.columns != table.map->columns.size()) throw Undecodable("its rows do not match their table map");
      read_rows(table, event, stamp, is_xa);
    } else {
      if (table.has_children && may_cascade(event)) cascades_.write_unknown(table.name, event.operation == 'd', is_xa);
      if (table.selected)
        tracker_.reread(table.name,
                        table.map ? "a session logged partial rows; check its binlog_row_image and binlog_row_value_options"
                                  : "a change cannot be decoded: " + table.error,
                        TableTracker::Cause::kMigration);
    }
  }
  stamp.index = end;
}

void RowReader::read_rows(Table& table, const RowsEvent& event, Stamp& stamp, bool is_xa) {
  const cdc::Tuple* const before = event.operation == 'c' ? nullptr : &values_.front();
  const cdc::Tuple* const after = event.operation == 'd' ? nullptr : &values_.back();
  bool sends = table.layout.has_value();
  if (sends) {
    const auto known = state_.table(table.name);
    if (known->step == Step::kCreated) {
      Stamp first = stamp;
      ++first.index;
      tracker_.introduce(*table.layout, first);
    }
    // Without a truncate event, consumers could not tell these rows from those of the snapshot.
    sends = !known->awaits_first_snapshot() || !table.layout->key.empty() || parts_.settings.emits_truncates();
    if (!sends && event.operation == 'd') tracker_.warn_of_skipped_rows(table.name);
    table.lag_ms = std::max<std::int64_t>(0, (parts_.context.wall_us() - stamp.time_us) / 1000);
  }
  KeyTracker& keys = tracker_.keys();
  const bool cascades = table.has_children && may_cascade(event);
  stamp.row = 0;
  for (ByteReader in(event.rows); !in.empty(); ++stamp.row) {
    const std::int64_t unread = std::ssize(in.rest());
    if (before != nullptr) decode_row(*table.map, in, rows_.front());
    if (after != nullptr) decode_row(*table.map, in, rows_.back());
    const std::int64_t start = std::exchange(stamp.index, stamp.index + (keys.indexes_per_byte() * (unread - std::ssize(in.rest()))));
    if (stamp.index <= state_.index) continue;
    if (start < state_.index) undo("a failover interrupted a transaction that the servers have logged differently");
    // The start of a new table has the first index.
    const bool has_cascaded =
        cascades && cascades_.write({table.name, table.map->columns, rows_.front(), after == nullptr ? nullptr : &rows_.back(), is_xa},
                                    start + 2, stamp);
    if (table.layout) {
      if (before != nullptr) table.layout->project(rows_.front(), values_.front());
      if (after != nullptr) table.layout->project(rows_.back(), values_.back());
      if (after != nullptr) keys.observe(*table.layout, *after);
      snapshots_.observe(table.name, before, after, is_xa);
    }
    if (sends) events_.change(*table.layout, before, after, stamp);
    if (table.layout && before == nullptr) {
      if (const auto signal = debezium::Signal::of_insert(parts_.settings.debezium, table.name.database, table.name.table, *after))
        tracker_.follow(*signal);
    }
    if (!sends && !has_cascaded) continue;
    state_.index = stamp.index;
    parts_.progress.checkpoint();
  }
}

void RowReader::undo(const std::string& reason) {
  for (const auto& [id, table] : mapped_) tracker_.reread(table->name, reason);
}

std::map<TableName, std::int64_t> RowReader::take_lags() {
  std::map<TableName, std::int64_t> lags;
  for (auto& [names, table] : tables_) {
    if (table.lag_ms >= 0) lags[table.name] = std::exchange(table.lag_ms, -1);
  }
  return lags;
}

}  // namespace sluice::mysql_cdc
