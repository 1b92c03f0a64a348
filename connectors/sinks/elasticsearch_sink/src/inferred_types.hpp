// SPDX-License-Identifier: Apache-2.0
// The mappings of fields that nothing describes. No I/O.
#pragma once

#include <sluice/change/type.hpp>
#include <sluice/json_document.hpp>

namespace sluice::elasticsearch_sink {

// The type to map a new field as, from its first value. kUnknown leaves it unmapped. `mapping` is that of the index.
[[nodiscard]] Type inferred_field_type(JsonValue field, JsonValue mapping);
// The same for a field whose values so far were integers. A mapping cannot be widened, so most of them get one for fractions.
[[nodiscard]] Type guessed_integer_type(std::string_view name, JsonValue value, JsonValue mapping);
// True if a field of this kind indexes the value in the spelling that it has.
[[nodiscard]] bool is_indexed_as_written(JsonValue value, TypeKind stored);

}  // namespace sluice::elasticsearch_sink
