// SPDX-License-Identifier: Apache-2.0
#include "row_reader.hpp"

#include <fmt/format.h>

namespace sluice::mysql_cdc {
namespace {

// A row can need three: the start of a new table, and the two halves of a key change.
constexpr std::int64_t kIndexesPerByte = 4;
constexpr std::size_t kCachedMapsMax = 10'000;

}  // namespace

void RowReader::begin_transaction() {
  mapped_.clear();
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
  if (table.definition != header.definition) {
    table.definition = header.definition;
    table.revision = 0;
  }
  std::erase_if(mapped_, [&](const auto& entry) { return entry.first == header.id; });
  mapped_.emplace_back(header.id, &table);
}

void RowReader::resolve(Table& table) {
  parts_.definitions.refresh();
  // Dropping a table's rows is reported each time, because a snapshot may have begun since.
  if (table.revision == parts_.definitions.revision() && (table.layout || !table.selected)) return;
  const bool captured = tracker_.captures(table.name);
  if (parts_.settings.cascades != CascadePolicy::kIgnore) table.children = parts_.definitions.children(table.name);
  table.map.reset();
  table.layout.reset();
  try {
    if (captured || !table.children.empty())
      table.map = TableMap::parse(table.definition, parts_.server.is_mariadb(), std::bind_front(&Server::charset, &parts_.server));
  } catch (const Undecodable& error) {
    table.error = error.what();
  }
  if (captured && table.map) table.layout = tracker_.resolve(table.name, table.map->columns);
  table.revision = parts_.definitions.revision();
}

void RowReader::read(const RowsEvent& event, Stamp& stamp, bool is_xa) {
  const std::int64_t end = stamp.index + (kIndexesPerByte * std::ssize(event.rows));
  if (end > state_.index && !event.rows.empty()) {
    const auto found = std::ranges::find(mapped_, event.table, [](const auto& entry) { return entry.first; });
    if (found == mapped_.end()) throw Undecodable("its rows have no table map");
    Table& table = *found->second;
    resolve(table);
    if (table.map && event.full_images) {
      if (event.columns != table.map->columns.size()) throw Undecodable("its rows do not match their table map");
      read_rows(table, event, stamp, is_xa);
    } else {
      check_cascades(table, event, /*has_rows=*/false);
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
  stamp.row = 0;
  for (ByteReader in(event.rows); !in.empty(); ++stamp.row) {
    const std::int64_t unread = std::ssize(in.rest());
    if (before != nullptr) decode_row(*table.map, in, rows_.front());
    if (after != nullptr) decode_row(*table.map, in, rows_.back());
    const std::int64_t start = std::exchange(stamp.index, stamp.index + (kIndexesPerByte * (unread - std::ssize(in.rest()))));
    if (stamp.index <= state_.index) continue;
    if (start < state_.index) undo("a failover interrupted a transaction that the servers have logged differently");
    check_cascades(table, event, /*has_rows=*/true);
    if (!table.layout) continue;
    if (before != nullptr) table.layout->project(rows_.front(), values_.front());
    if (after != nullptr) table.layout->project(rows_.back(), values_.back());
    snapshots_.observe(table.name, before, after, is_xa);
    if (!sends) continue;
    events_.change(*table.layout, before, after, stamp);
    state_.index = stamp.index;
    parts_.progress.checkpoint();
  }
}

void RowReader::check_cascades(const Table& table, const RowsEvent& event, bool has_rows) {
  if (event.operation == 'c' || !event.checks_foreign_keys) return;
  const auto has_changed = [&](const std::string& name) {
    const Column* const column = has_rows ? find_column(table.map->columns, name) : nullptr;
    if (column == nullptr) return true;
    const auto place = static_cast<std::size_t>(column - table.map->columns.data());
    return rows_.front()[place] != rows_.back()[place];
  };
  for (const auto& [child, cascade] : table.children) {
    if (event.operation == 'd' ? cascade.on_delete : cascade.on_update && std::ranges::any_of(cascade.columns, has_changed))
      tracker_.saw_cascade(child, table.name);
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
