// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/table_set.hpp"

#include <algorithm>
#include <utility>

#include "runtime/base/text.hpp"
#include "runtime/plugin/outcome.hpp"

namespace sluice::plugin {
namespace {

constexpr std::size_t kTableNameBytesMax = 1024;

std::string table_key(sluice_text name) {
  return clean_text(read_text(name).value_or(""), kTableNameBytesMax);
}

int importance(const TableStatus& table) {
  if (table.is_held()) return 2;
  return table.is_streaming() ? 0 : 1;
}

}  // namespace

TableSet::TableSet(const std::vector<std::string>& secrets)
    : secrets_(secrets), table_{.struct_size = sizeof table_, .reserved = 0, .host_data = this, .set = &on_set, .remove = &on_remove} {}

void TableSet::observe(Observer observer) {
  const std::lock_guard lock(mutex_);
  observer_ = std::move(observer);
}

std::vector<TableStatus> TableSet::list() const {
  const std::lock_guard lock(mutex_);
  std::vector<TableStatus> all(tables_.size());
  std::ranges::transform(tables_, all.begin(), &Tables::value_type::second);
  return all;
}

void TableSet::clear() {
  const std::lock_guard lock(mutex_);
  while (!tables_.empty()) erase(tables_.begin());
}

void TableSet::on_set(void* self, const sluice_table_status* abi) noexcept {
  if (abi == nullptr || abi->struct_size < sizeof(sluice_table_status)) return;
  auto& set = *static_cast<TableSet*>(self);
  const auto clean = [&](sluice_text text) { return clean_text(read_text(text).value_or(""), kOutcomeTextBytesMax, set.secrets_); };
  const std::string key = table_key(abi->name);
  TableStatus table{.name = mask_data(key, set.secrets_),
                    .state = clean_text(read_text(abi->state).value_or(""), kOutcomeCodeBytesMax),
                    .rows_done = abi->rows_done,
                    .rows_total = abi->rows_total,
                    .lag_ms = std::max<std::int64_t>(abi->lag_ms, -1),
                    .text = clean(abi->text),
                    .hint = clean(abi->hint),
                    .needs_snapshot = (abi->reserved & SLUICE_TABLE_NEEDS_SNAPSHOT) != 0};
  const std::lock_guard lock(set.mutex_);
  if (key.empty() || (!set.tables_.contains(key) && !set.make_room_for(table))) return;
  TableStatus& stored = set.tables_[key];
  if (stored == table) return;
  stored = std::move(table);
  if (set.observer_) set.observer_(stored, true);
}

void TableSet::on_remove(void* self, sluice_text name) noexcept {
  auto& set = *static_cast<TableSet*>(self);
  const std::lock_guard lock(set.mutex_);
  if (const auto found = set.tables_.find(table_key(name)); found != set.tables_.end()) set.erase(found);
}

bool TableSet::make_room_for(const TableStatus& table) {
  if (tables_.size() < SLUICE_TABLES_MAX) return true;
  if (table.is_streaming()) return false;
  const auto least = std::ranges::min_element(tables_, {}, [](const auto& item) { return importance(item.second); });
  if (importance(least->second) >= importance(table)) return false;
  erase(least);
  return true;
}

void TableSet::erase(Tables::iterator table) {
  if (observer_) observer_(table->second, false);
  tables_.erase(table);
}

}  // namespace sluice::plugin
