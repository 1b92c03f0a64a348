// SPDX-License-Identifier: Apache-2.0
// Avro's logical types. A conversion that would round throws FormatError.
//
// A year outside 0 to 9999 has a sign, as in "+12000-01-01". Writing also accepts a space for the T of a timestamp, offsets such as +01:00
// and +00, and base64 for a `duration` or a `fixed` UUID. PostgreSQL's array text is accepted without bounds such as [0:1]=.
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
