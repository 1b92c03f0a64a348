// SPDX-License-Identifier: Apache-2.0
#include "table_store.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

TrackedTable TableStore::decode(const std::string& key, const std::string& state) const {
  try {
    return TrackedTable::decode(state);
  } catch (const RecordError&) {
    throw FatalError("mirror.state", fmt::format("the row for {} in {} is corrupt", key, store_.tables_place()),
                     {.hint = "Delete that row, restart the connector and request a snapshot of the table."});
  }
}

std::string staging_table(const TargetName& target) {
  return fmt::format("sluice_reload_{:016x}", cdc::Fingerprint().add(target.schema).add(target.table).value());
}

std::string separate_key(const TargetName& target, const cdc::TableInfo& info) {
  return fmt::format("{} from {}/{}/{}", target.label(), info.connector, info.origin, info.id);
}

TrackedTable& TableStore::lock(const std::string& key) {
  if (const auto found = locked_.find(key); found != locked_.end()) return found->second;
  TrackedTable& table = locked_[key] = decode(key, store_.lock_table(key));
  stored_[key] = table.encode();
  return table;
}

TrackedTables TableStore::list(const std::string& id) {
  TrackedTables tables;
  for (const Store::TableRow& row : store_.list_tables(id)) tables[row.key] = decode(row.key, row.state);
  return tables;
}

TrackedTables TableStore::current(const std::string& id) {
  TrackedTables tables = list(id);
  for (const auto& [key, table] : locked_) {
    if (id.empty() || table.id == id || tables.contains(key)) tables[key] = table;
  }
  return tables;
}

std::vector<TableStore::Writer> TableStore::writers_of(const TargetName& target) {
  const std::string label = target.label();
  const auto [rows, is_first] = by_target_.try_emplace(label);
  if (is_first) {
    for (const Store::TableRow& row : store_.list_writers(label)) {
      rows->second.push_back({.is_own = row.is_own, .key = row.key, .table = decode(row.key, row.state)});
    }
  }
  std::vector<Writer> writers;
  const auto consider = [&](const std::string& key, const TrackedTable& table) {
    if (table.target != target || table.id.empty() || table.retired || table.refused) return;
    writers.push_back({.table = &table, .replaces = key == label && !table.merges});
  };
  for (const auto& [key, table] : locked_) consider(key, table);
  for (const Row& row : rows->second) {
    if (!row.is_own || !locked_.contains(row.key)) consider(row.key, row.table);
  }
  return writers;
}

bool TableStore::release_dropped(const TargetName& target) {
  by_target_.erase(target.label());
  return store_.release_dropped(target);
}

TrackedTables TableStore::save() {
  for (const auto& [key, table] : locked_) {
    const std::string state = table.encode();
    if (table.id.empty()) {
      store_.save_table(key, std::nullopt);
    } else if (state != stored_[key]) {
      store_.save_table(key, state);
    }
  }
  return std::exchange(locked_, {});
}

}  // namespace sluice::mirror
