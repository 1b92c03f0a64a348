// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/change/table.hpp>

#include "connectors/lib/taps/streams.hpp"

namespace sluice::taps {

// The type of the values that a JSON Schema allows. It is unknown if they are of several kinds, or if the schema refers to another.
[[nodiscard]] Type type_of_json_schema(JsonValue schema);
// The value of cdc::kTableSchemaHeader for a stream. Empty if neither a type nor the key is known.
[[nodiscard]] std::string describe_stream(const std::string& name, JsonValue schema, const KeyFields& key);

}  // namespace sluice::taps
