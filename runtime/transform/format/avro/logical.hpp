// SPDX-License-Identifier: Apache-2.0
// Avro's logical types. A conversion that would round throws FormatError.
#pragma once

#include "runtime/transform/format/avro/types.hpp"

namespace sluice::format {

[[nodiscard]] Value decode_decimal(const AvroType& type, std::string_view bytes, Arena& arena);
[[nodiscard]] std::string encode_decimal(const AvroType& type, std::string_view literal);
// ISO 8601 text, or the integer itself if it is outside the years 1 to 9999.
[[nodiscard]] Value decode_temporal(const AvroType& type, std::int64_t number, Arena& arena);
[[nodiscard]] std::int64_t encode_temporal(const AvroType& type, std::string_view text);

}  // namespace sluice::format
