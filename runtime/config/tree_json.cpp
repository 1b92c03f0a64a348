// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/tree_json.hpp"

#include <boost/json.hpp>

#include "core/base/overload.hpp"

namespace sluice::config {
namespace json = boost::json;

json::value tree_to_json(const Tree& tree) {
  return std::visit(Overload{[](const Tree::Table& table) -> json::value {
                               json::object out;
                               for (const TreeMember& member : table) out[member.key] = tree_to_json(member.value);
                               return out;
                             },
                             [](const Tree::Array& items) -> json::value {
                               json::array out;
                               for (const Tree& item : items) out.push_back(tree_to_json(item));
                               return out;
                             },
                             [](const auto& scalar) { return json::value(scalar); }},
                    tree.value);
}

Tree json_to_tree(const json::value& value, const Tree& positions) {
  const Tree parent(false, positions.origin);
  if (const auto* object = value.if_object()) {
    Tree::Table table;
    for (const auto& member : *object) {
      const Tree* found = positions.find(member.key());
      const Tree& at = found != nullptr ? *found : parent;
      table.push_back({member.key(), at.origin, json_to_tree(member.value(), at)});
    }
    return {std::move(table), positions.origin};
  }
  if (const auto* array = value.if_array()) {
    const auto* known = positions.get<Tree::Array>();
    Tree::Array items;
    for (const json::value& item : *array)
      items.push_back(json_to_tree(item, known != nullptr && items.size() < known->size() ? known->at(items.size()) : parent));
    return {std::move(items), positions.origin};
  }
  if (value.is_bool()) return {value.get_bool(), positions.origin};
  if (value.is_int64()) return {value.get_int64(), positions.origin};
  if (value.is_double()) return {value.get_double(), positions.origin};
  return {std::string(value.as_string()), positions.origin};
}

void merge_below(Tree& over, const Tree& under) {
  auto* table = over.get<Tree::Table>();
  const auto* from = under.get<Tree::Table>();
  if (table == nullptr || from == nullptr) return;
  for (const TreeMember& member : *from) {
    if (Tree* present = over.find(member.key)) {
      merge_below(*present, member.value);
    } else {
      table->push_back(member);
    }
  }
}

void merge_patch(json::object& target, const json::object& patch) {
  for (const auto& member : patch) {
    if (member.value().is_null()) {
      target.stable_erase(member.key());
    } else if (member.value().is_object()) {
      json::value& table = target[member.key()];
      merge_patch(table.is_object() ? table.get_object() : table.emplace_object(), member.value().get_object());
    } else {
      target[member.key()] = member.value();
    }
  }
}

json::object object_at(const json::object& from, std::string_view key) {
  const json::value* const member = from.if_contains(key);
  return member != nullptr && member->is_object() ? member->get_object() : json::object();
}

}  // namespace sluice::config
