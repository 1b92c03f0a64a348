// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

#include <sluice/compare/table.hpp>

namespace sluice::compare {

// Appends an element to a JSON array without its brackets.
inline void append_json_item(std::string& list, std::string_view item) {
  list.append(list.empty() ? "" : ",").append(item);
}

// The actions compare_scan and compare_find.
[[nodiscard]] std::string scan_page(Table& table, const Context& context, JsonValue arguments);
[[nodiscard]] std::string find_keys(Table& table, const Context& context, JsonValue arguments);

}  // namespace sluice::compare
