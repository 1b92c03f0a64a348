// SPDX-License-Identifier: Apache-2.0
// Writes a tap's values as the change protocol does. connectors/lib/postgres/README.md lists the forms.
#pragma once

#include <optional>
#include <string>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/json_document.hpp>

namespace sluice::taps {

using ValueType = oid::Modified;

// The type of a column whose schema and values have not shown one yet.
inline constexpr ValueType kUntyped{.type = 0};

[[nodiscard]] ValueType value_type_of(const Type& type);
// `value` is not null.
[[nodiscard]] ValueType value_type_of(JsonValue value);
// A double instead of a decimal of any precision.
[[nodiscard]] ValueType prefer_double(ValueType type);
// The next type that holds more values. The last one is text, which holds all.
[[nodiscard]] ValueType wider_type(ValueType type);
// Returns JSON, or nothing if the type cannot hold the value. `value` is not null.
[[nodiscard]] std::optional<std::string> column_json(ValueType type, JsonValue value);

}  // namespace sluice::taps
