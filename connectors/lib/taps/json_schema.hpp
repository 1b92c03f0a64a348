// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/change/table.hpp>

#include "connectors/lib/taps/protocol.hpp"
#include "connectors/lib/taps/settings.hpp"

namespace sluice::taps {

// The type of the values that a JSON Schema allows. It is unknown if they are of several kinds, or if the schema refers to another.
// The format `time`, which allows an offset, is a string unless `has_times`.
[[nodiscard]] Type type_of_json_schema(JsonValue schema, bool has_times);
// Sets the feed's columns and table_schema from the stream's JSON Schema. Its name, key and excluded fields must be set.
void describe_feed(Feed& feed, JsonValue schema, const TapSettings& settings);

}  // namespace sluice::taps
