// SPDX-License-Identifier: Apache-2.0
// Writes a tap's values as the change protocol does. connectors/lib/postgres/README.md lists the forms.
#pragma once

#include <optional>
#include <string>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/json_document.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::taps {

using ValueType = oid::Modified;

// The type of a column whose schema and values have not shown one yet.
inline constexpr ValueType kUntyped{.type = 0};

// A nested type is JSON, except for a list of scalars if `has_lists`.
[[nodiscard]] ValueType value_type_of(const Type& type, bool has_lists);
// `value` is not null.
[[nodiscard]] ValueType value_type_of(JsonValue value);
// A double instead of a decimal of any precision.
[[nodiscard]] ValueType prefer_double(ValueType type);
// The next type that holds more values. The last one is text, which holds all.
[[nodiscard]] ValueType wider_type(ValueType type);

struct ColumnValue {
  std::optional<std::string> text = {};  // for a cdc::Cell; nothing is null
  values::Fit fit = values::Fit::kExact;
};

// The nearest value that the type holds. With `reads_offsets`, a time of day may have an offset, and is then stored in UTC.
[[nodiscard]] ColumnValue column_value(ValueType type, JsonValue value, bool reads_offsets = false);

}  // namespace sluice::taps
