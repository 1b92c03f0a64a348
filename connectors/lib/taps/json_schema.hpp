// SPDX-License-Identifier: Apache-2.0
// Maps the JSON Schema of a tap's stream to column types:
// - `integer` is int64, or decimal(38,0) if its bounds are wider. `number` is decimal, or decimal(38,S) if `multipleOf` is a power of ten.
// - The format `time` is a time in change events with `full_schema`, and otherwise a string. A value with an offset is converted to UTC,
//   and counts as rounded unless the offset is zero.
// - An `airbyte_type` of timestamp_without_timezone or time_without_timezone is timestamp or time.
// - Several types, `anyOf` and `oneOf` give the other type if one of two is null, string if all are strings, decimal if all are numbers,
//   and otherwise auto.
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
