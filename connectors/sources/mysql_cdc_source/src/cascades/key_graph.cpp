// SPDX-License-Identifier: Apache-2.0
#include "cascades/key_graph.hpp"

namespace sluice::mysql_cdc {

void KeyGraph::set(const TableName& child, Keys keys) {
  if (keys == keys_of(child)) return;
  ++revision_;
  for (const ForeignKey& key : keys_of(child)) {
    children_[key.parent].erase(child);
    if (children_[key.parent].empty()) children_.erase(key.parent);
  }
  for (const ForeignKey& key : keys) children_[key.parent].insert(child);
  if (keys.empty()) {
    keys_.erase(child);
  } else {
    keys_[child] = std::move(keys);
  }
}

const KeyGraph::Keys& KeyGraph::keys_of(const TableName& child) const {
  static const Keys kNone;
  const auto found = keys_.find(child);
  return found == keys_.end() ? kNone : found->second;
}

std::vector<const ForeignKey*> KeyGraph::keys_to(const TableName& parent) const {
  std::vector<const ForeignKey*> keys;
  const auto found = children_.find(parent);
  if (found == children_.end()) return keys;
  for (const TableName& child : found->second) {
    for (const ForeignKey& key : keys_.at(child)) {
      if (key.parent == parent) keys.push_back(&key);
    }
  }
  return keys;
}

std::set<TableName> KeyGraph::descendants(const TableName& table) const {
  std::set<TableName> found;
  for (std::vector open{table}; !open.empty();) {
    const std::vector<const ForeignKey*> keys = keys_to(open.back());
    open.pop_back();
    for (const ForeignKey* const key : keys) {
      if (found.insert(key->child).second) open.push_back(key->child);
    }
  }
  return found;
}

std::set<TableName> KeyGraph::ancestors(const TableName& table) const {
  std::set<TableName> found;
  for (std::vector open{table}; !open.empty();) {
    const Keys& keys = keys_of(open.back());
    open.pop_back();
    for (const ForeignKey& key : keys) {
      if (found.insert(key.parent).second) open.push_back(key.parent);
    }
  }
  return found;
}

}  // namespace sluice::mysql_cdc
