// SPDX-License-Identifier: Apache-2.0
// Converts and merges configuration documents.
#pragma once

#include <boost/json/value.hpp>

#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] boost::json::value tree_to_json(const Tree& tree);
// A value that `positions` lacks gets the position of its parent. TOML must be able to represent `value`.
[[nodiscard]] Tree json_to_tree(const boost::json::value& value, const Tree& positions);

// Adds the keys of `under` that `over` lacks.
void merge_below(Tree& over, const Tree& under);
// RFC 7396: a list replaces an earlier one, and null removes a key.
void merge_patch(boost::json::object& target, const boost::json::object& patch);

// The member `key`, or an empty object if it is missing or not an object.
[[nodiscard]] boost::json::object object_at(const boost::json::object& from, std::string_view key);

}  // namespace sluice::config
