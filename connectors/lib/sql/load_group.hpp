// SPDX-License-Identifier: Apache-2.0
// The loads that one transaction publishes, and their order by the foreign keys between their tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace sluice::sql {

class LoadSteps;

// A table, and the tables that its foreign keys refer to. The ids have a meaning only within one database.
struct TableRelations {
  std::string id = {};
  std::vector<std::string> parents = {};
};

// One table, or several whose foreign keys form a cycle.
template <typename Table>
using TableCycle = std::vector<Table>;
// The tables that foreign keys connect, parents first.
template <typename Table>
using TableFamily = std::vector<TableCycle<Table>>;

// The positions in `tables` of each table's parents, without the table itself.
[[nodiscard]] std::vector<std::vector<std::size_t>> parent_positions(const std::vector<TableRelations>& tables);
// Groups the positions of tables that have these parents. Unrelated tables keep their order.
[[nodiscard]] std::vector<TableFamily<std::size_t>> table_families(const std::vector<std::vector<std::size_t>>& parents);

// The same for loads. One load needs no query.
template <typename Load>
[[nodiscard]] std::vector<TableFamily<Load*>> load_families(const std::vector<Load*>& loads) {
  std::vector<TableRelations> tables;
  tables.reserve(loads.size());
  for (Load* const load : loads) tables.push_back(loads.size() == 1 ? TableRelations() : load->relations(/*is_named=*/true));
  std::vector<TableFamily<Load*>> families;
  for (const TableFamily<std::size_t>& positions : table_families(parent_positions(tables))) {
    TableFamily<Load*>& family = families.emplace_back();
    for (const TableCycle<std::size_t>& cycle : positions) {
      family.emplace_back();
      for (const std::size_t position : cycle) family.back().push_back(loads[position]);
    }
  }
  return families;
}

template <typename Item>
[[nodiscard]] std::vector<Item> flattened(const std::vector<std::vector<Item>>& lists) {
  std::vector<Item> items;
  for (const std::vector<Item>& list : lists) items.insert(items.end(), list.begin(), list.end());
  return items;
}

// The loads of a group are of one class, and share a connection and a mode. They outlive the group.
class LoadGroup {
 public:
  // A load without `rows` has no staging table. It only creates or empties its table, and records its files.
  void add(LoadSteps& load, std::optional<std::uint64_t> rows) {
    loads_.push_back(&load);
    rows_[&load] = rows;
  }

  template <typename Load>
  [[nodiscard]] std::vector<Load*> loads() const {
    std::vector<Load*> typed;
    typed.reserve(loads_.size());
    for (LoadSteps* const load : loads_) typed.push_back(static_cast<Load*>(load));
    return typed;
  }
  [[nodiscard]] std::optional<std::uint64_t> rows_of(const LoadSteps& load) const { return rows_.at(&load); }

  // Calls `work` for each of `loads`. If it throws, that load is the culprit.
  template <typename Loads, typename Work>
  void for_each(const Loads& loads, const Work& work) {
    for (auto* const load : loads) together(std::vector{load}, [&] { work(*load); });
  }
  // Calls `work` once for all of `loads`. If it throws, there is a culprit only if they are one.
  template <typename Load, typename Work>
  void together(const std::vector<Load*>& loads, const Work& work) {
    culprit_ = loads.size() == 1 ? loads.front() : nullptr;
    work();
    culprit_ = nullptr;
  }
  [[nodiscard]] const LoadSteps* culprit() const { return culprit_; }

  // The database cannot lock so many tables in one transaction.
  void mark_too_large() { is_too_large_ = true; }
  [[nodiscard]] bool is_too_large() const { return is_too_large_; }

 private:
  std::vector<LoadSteps*> loads_;
  std::map<const LoadSteps*, std::optional<std::uint64_t>> rows_;
  const LoadSteps* culprit_ = nullptr;
  bool is_too_large_ = false;
};

}  // namespace sluice::sql
