// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/placement.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace sluice::placement {
namespace {

bool stays(const std::string& key, const Assignment& assignment, const std::vector<NodeState>& nodes) {
  if (!assignment.owner) return false;
  const NodeState& owner = nodes.at(*assignment.owner);
  if (owner.inventory && !owner.inventory->contains(key)) return false;
  return assignment.definition.pinned || !owner.evicted;
}

}  // namespace

bool same_settings(const Definition& left, const Definition& right) {
  if (left.settings.empty() || right.settings.empty()) return left.digest == right.digest;
  if ((left.is_stored() || right.is_stored()) && left.digest != right.digest) return false;
  if (left.settings != right.settings) return false;
  // While the cluster secret is rotated, two nodes share only one of their keys.
  return left.keyed_digests.empty() || right.keyed_digests.empty() ||
         std::ranges::find_first_of(left.keyed_digests, right.keyed_digests) != left.keyed_digests.end();
}

std::vector<std::size_t> Overview::conflicts_with_owner(const std::string& key) const {
  const Assignment& assignment = assignments.at(key);
  const bool is_live = assignment.owner && can_run(*assignment.owner, key);
  const Definition& running = is_live ? nodes[*assignment.owner].inventory->at(key) : assignment.definition;
  std::vector<std::size_t> others = others_with(key);
  std::erase_if(others, [&](std::size_t i) { return same_settings(nodes[i].inventory->at(key), running); });
  return others;
}

bool Overview::has_live_owner(const std::string& key) const {
  const std::optional<std::size_t> owner = assignments.at(key).owner;
  return owner && nodes[*owner].reachable && can_run(*owner, key);
}

std::optional<std::size_t> Overview::find_node(const std::string& name) const {
  const auto found = std::ranges::find(names, name);
  return found == names.end() ? std::nullopt : std::optional(static_cast<std::size_t>(found - names.begin()));
}

bool Overview::is_owner(const std::string& name, const std::string& key) const {
  const std::optional<std::size_t> owner = assignments.at(key).owner;
  return owner && names[*owner] == name;
}

std::vector<std::size_t> Overview::others_with(const std::string& key) const {
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (assignments.at(key).owner != i && can_run(i, key)) others.push_back(i);
  }
  return others;
}

std::optional<std::string> Overview::node_with_file(const std::string& key, const std::string& except) const {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (names[i] != except && can_run(i, key) && !nodes[i].inventory->at(key).is_stored()) return names[i];
  }
  return std::nullopt;
}

std::map<std::string, std::size_t> plan_moves(const Assignments& assignments, const std::vector<NodeState>& nodes) {
  std::set<std::string> unplaced;
  for (const NodeState& node : nodes) {
    if (!node.inventory) continue;
    for (const auto& [key, definition] : *node.inventory) unplaced.insert(key);
  }
  std::vector<std::size_t> load(nodes.size());
  for (const auto& [key, assignment] : assignments) {
    if (!stays(key, assignment, nodes)) continue;
    unplaced.erase(key);
    ++load[*assignment.owner];
  }
  std::map<std::string, std::size_t> moves;
  for (const std::string& key : unplaced) {
    const auto current = assignments.find(key);
    // The lowest rank wins: a pin, then the file that ran last, then the fewest connectors.
    std::set<std::tuple<bool, bool, std::size_t, std::size_t>> ranks;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (!nodes[i].healthy || !nodes[i].inventory || !nodes[i].inventory->contains(key)) continue;
      const Definition& offered = nodes[i].inventory->at(key);
      ranks.emplace(!offered.pinned, current != assignments.end() && offered.digest != current->second.definition.digest, load[i], i);
    }
    if (ranks.empty()) continue;
    moves[key] = std::get<3>(*ranks.begin());
    ++load[moves[key]];
  }
  return moves;
}

}  // namespace sluice::placement
