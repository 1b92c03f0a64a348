// SPDX-License-Identifier: Apache-2.0
// Asks the sink whether columns that were created without values can still get a type.
#pragma once

#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// Both arguments must outlive the result.
[[nodiscard]] inline UntypedInspector untyped_inspector(CopyEndpoints& endpoints, const TableFacts& table) {
  return [&endpoints, &table](const std::vector<std::string>& columns) -> Result<UntypedFacts> {
    const boost::json::object arguments{{"step", "inspect_untyped"}, {"table", table.name}, {"columns", as_json(columns)}};
    SLUICE_TRY(const boost::json::value response, endpoints.act(endpoints.sink(), "destination", "load_target", arguments));
    return parsed_as<UntypedFacts>(response);
  };
}

}  // namespace sluice::app
