// SPDX-License-Identifier: Apache-2.0
// The one rule that gives a type to a value that nothing describes.
#pragma once

#include <string_view>

#include <sluice/change/type.hpp>
#include <sluice/json_document.hpp>

namespace sluice::values {

// The defaults are the rule of edition 3. A destination replaces a kind that it lacks, and an older edition turns the first two off.
struct Inference {
  bool finds_times = true;  // a string in ISO 8601 is a date or a timestamp
  bool skips_nulls = true;  // a null has no type and creates no column; otherwise it is text
  TypeKind integer = TypeKind::kInt64;
  TypeKind large_integer = TypeKind::kDecimal;  // beyond 64 bits
  TypeKind fraction = TypeKind::kDecimal;       // a number with a point or an exponent
  TypeKind nested = TypeKind::kJson;
};

// A decimal has no precision, and an integer is a guess. A missing value counts as null.
[[nodiscard]] Type infer_type(JsonValue value, const Inference& rule);

// kDate, kTimestamp or kTimestampTz for a text in ISO 8601 that every destination reads. Otherwise kString.
[[nodiscard]] TypeKind kind_of_time(std::string_view text, int fraction_digits_max = 6);
// True for Z, +02, +0200 and +02:00, up to 14 hours.
[[nodiscard]] bool is_utc_offset(std::string_view text);

}  // namespace sluice::values
