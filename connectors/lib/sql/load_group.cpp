// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_group.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace sluice::sql {
namespace {

using TableEdges = std::vector<std::vector<std::size_t>>;

// Appends the unseen tables that `start` reaches, each after the tables that it reaches itself.
void append_reached_tables(const TableEdges& edges, std::size_t start, std::vector<bool>& seen, std::vector<std::size_t>& reached) {
  if (seen[start]) return;
  seen[start] = true;
  std::vector<std::pair<std::size_t, std::size_t>> path{{start, 0}};  // each table, and its next edge
  while (!path.empty()) {
    const std::size_t table = path.back().first;
    const std::size_t edge = path.back().second++;
    if (edge == edges[table].size()) {
      reached.push_back(table);
      path.pop_back();
    } else if (const std::size_t next = edges[table][edge]; !seen[next]) {
      seen[next] = true;
      path.emplace_back(next, 0);
    }
  }
}

}  // namespace

TableEdges parent_positions(const std::vector<TableRelations>& tables) {
  std::map<std::string_view, std::size_t> positions;
  for (std::size_t i = 0; i < tables.size(); ++i) positions.emplace(tables[i].id, i);
  TableEdges parents(tables.size());
  for (std::size_t i = 0; i < tables.size(); ++i) {
    for (const std::string& id : tables[i].parents) {
      if (const auto found = positions.find(id); found != positions.end() && found->second != i) parents[i].push_back(found->second);
    }
  }
  return parents;
}

// Kosaraju's algorithm finds the cycles of each family.
std::vector<TableFamily<std::size_t>> table_families(const TableEdges& parents) {
  TableEdges children(parents.size());
  TableEdges relatives = parents;
  for (std::size_t child = 0; child < parents.size(); ++child) {
    for (const std::size_t parent : parents[child]) {
      children[parent].push_back(child);
      relatives[parent].push_back(child);
    }
  }
  std::vector<TableFamily<std::size_t>> families;
  std::vector<bool> has_family(parents.size());
  std::vector<bool> is_listed(parents.size());
  std::vector<bool> has_cycle(parents.size());
  for (std::size_t first = 0; first < parents.size(); ++first) {
    std::vector<std::size_t> members;
    append_reached_tables(relatives, first, has_family, members);
    if (members.empty()) continue;
    std::vector<std::size_t> children_first;
    for (const std::size_t table : members) append_reached_tables(children, table, is_listed, children_first);
    std::ranges::reverse(children_first);
    TableFamily<std::size_t>& family = families.emplace_back();
    for (const std::size_t table : children_first) {
      if (!has_cycle[table]) append_reached_tables(parents, table, has_cycle, family.emplace_back());
    }
  }
  return families;
}

}  // namespace sluice::sql
