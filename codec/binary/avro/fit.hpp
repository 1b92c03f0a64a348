// SPDX-License-Identifier: Apache-2.0
// Compares a value with a type, without looking into the value's fields or items.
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
