// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include <sluice/json_document.hpp>

namespace sluice::cutover {

// Calls `respond` with each item of the request's `tables`, and returns the responses as `{"tables":[...]}`. A request without `tables`
// is its own only item, and gets that item's response.
[[nodiscard]] std::string respond_to_tables(JsonValue request, const std::function<std::string(JsonValue item)>& respond);
// The same without responses.
void for_each_table(JsonValue request, const std::function<void(JsonValue item)>& visit);

}  // namespace sluice::cutover
