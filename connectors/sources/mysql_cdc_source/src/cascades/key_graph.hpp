// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "ddl/foreign_key.hpp"

namespace sluice::mysql_cdc {

// Foreign keys, indexed by child and by parent.
class KeyGraph {
 public:
  using Keys = std::vector<ForeignKey>;

  // Replaces the keys of a child.
  void set(const TableName& child, Keys keys);

  [[nodiscard]] const Keys& keys_of(const TableName& child) const;
  // The keys that reference a table, in an order that depends only on the graph. They are valid until the next `set`.
  [[nodiscard]] std::vector<const ForeignKey*> keys_to(const TableName& parent) const;
  [[nodiscard]] bool has_children(const TableName& parent) const { return children_.contains(parent); }
  // These two include the table itself only if it is on a cycle.
  [[nodiscard]] std::set<TableName> descendants(const TableName& table) const;
  [[nodiscard]] std::set<TableName> ancestors(const TableName& table) const;

  [[nodiscard]] bool empty() const { return keys_.empty(); }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  std::map<TableName, Keys> keys_;
  std::map<TableName, std::set<TableName>> children_;
  std::uint64_t revision_ = 1;
};

}  // namespace sluice::mysql_cdc
