// SPDX-License-Identifier: Apache-2.0
// Compares a value with a type, without looking into the value's fields or items.
//
// A value that was read from a union keeps its branch if the output schema has it. Values from JSON or jq follow these rules:
// - An object takes a branch that holds all its fields, or with `ignore_unknown_fields`, the one that drops the fewest. Without
//   `first_match`, a record whose fields are all present is preferred to one that needs a default.
// - A number takes the first int, long or decimal that holds it, then double, then float. It is ambiguous if that branch is a date or time
//   and another fits.
// - A string is ambiguous if it fits two of string, an enum, a date or time, a UUID and a non-finite number. `first_match` prefers string
//   and enums, whatever their order. A string is read as a decimal, an array or bytes only if none of those fits.
#pragma once

#include "codec/binary/avro/types.hpp"

namespace sluice::format {

// How well a type suits a value. A union tries its branches in this order.
enum class AvroFit : std::uint8_t { kExact, kConverted, kAlternative, kLastResort, kNone };

[[nodiscard]] AvroFit avro_fit(const AvroType& type, const Value& value);
// Whether a scalar that can be written as both types is ambiguous. `other` does not fit better than `chosen`.
[[nodiscard]] bool is_rival_branch(const AvroType& chosen, const AvroType& other, const Value& value);
// The kind that a scalar needs for this type or its only branch besides null: kBool, kNumber, or else kString.
[[nodiscard]] Kind scalar_kind(const AvroType& type);

}  // namespace sluice::format
