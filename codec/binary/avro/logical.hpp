// SPDX-License-Identifier: Apache-2.0
// Avro's logical types. A conversion that would round throws FormatError.
#pragma once

#include "codec/binary/avro/types.hpp"

namespace sluice::format {

// The value of a `bytes` or `fixed`.
[[nodiscard]] Value decode_binary(const AvroType& type, std::string_view bytes, Arena& arena);
// Empty if the value does not have the form of the logical type.
[[nodiscard]] std::optional<std::string> encode_binary(const AvroType& type, const Value& value);
// ISO 8601 text. A time of day outside the day has a sign or 24 hours and more.
[[nodiscard]] Value decode_temporal(const AvroType& type, std::int64_t number, Arena& arena);
[[nodiscard]] std::int64_t encode_temporal(const AvroType& type, std::string_view text);

}  // namespace sluice::format
