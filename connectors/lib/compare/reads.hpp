// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

#include "connectors/lib/compare/table.hpp"

namespace sluice::compare {

// The actions compare_scan and compare_find.
[[nodiscard]] std::string scan_page(Table& table, const Context& context, JsonValue arguments);
[[nodiscard]] std::string find_keys(Table& table, const Context& context, JsonValue arguments);

}  // namespace sluice::compare
