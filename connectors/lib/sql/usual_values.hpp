// SPDX-License-Identifier: Apache-2.0
// Recognizes the commonest spellings of values. The functions are inline, because they run for each cell of a block.
#pragma once

#include <cstdint>
#include <string_view>

#include <sluice/values/bytes.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/storage.hpp>
#include <sluice/values/widening.hpp>

namespace sluice::sql {

// The digits on each side of the point. False unless the text is a JSON number without an exponent.
struct UsualNumber {
  int whole = 0;
  int fraction = 0;

  explicit operator bool() const { return whole > 0; }
};

inline const char* after_digits(const char* at, const char* end) {
  while (at != end && *at >= '0' && *at <= '9') ++at;
  return at;
}

[[nodiscard]] inline UsualNumber measure_usual_number(std::string_view text) {
  const char* const end = text.data() + text.size();
  const char* const start = text.data() + (text.starts_with('-') ? 1 : 0);
  const char* const point = after_digits(start, end);
  const auto whole = static_cast<int>(point - start);
  if (whole > 1 && *start == '0') return {};
  if (point == end) return {.whole = whole};
  if (*point != '.' || point + 1 == end || after_digits(point + 1, end) != end) return {};
  return {.whole = whole, .fraction = static_cast<int>(end - point - 1)};
}

[[nodiscard]] inline bool is_json_bool(std::string_view text) {
  return text == "true" || text == "false";
}

// True only if PostgreSQL stores the text as RowFitter would, so that it needs no decoding. `number` is that of the text.
[[nodiscard]] inline bool fits_unchanged(std::string_view text, UsualNumber number, const values::Storage& storage) {
  using enum TypeKind;
  constexpr int kOpenDigitsMax = 1000;
  constexpr int kExactDoubleDigits = 15;
  switch (storage.kind) {
    case kBool:
      return is_json_bool(text);
    case kInt16:
    case kInt32:
    case kInt64: {
      if (!number || number.fraction > 0) return false;
      if (number.whole <= (storage.kind == kInt16 ? 4 : 9)) return true;
      const auto value = values::parse_integer(text);
      const std::int64_t limit = storage.kind == kInt16 ? INT16_MAX : storage.kind == kInt32 ? INT32_MAX : INT64_MAX;
      return value && *value <= limit && *value >= -limit;
    }
    case kDecimal:
      if (storage.precision == 0) return number && number.whole + number.fraction <= kOpenDigitsMax;
      return number && number.whole <= storage.precision - storage.scale && number.fraction <= storage.scale;
    case kFloat:
      return number && values::parse_float(text);
    case kDouble:
      if (number && number.whole + number.fraction <= kExactDoubleDigits) return true;
      return values::split_number(text, values::NumberSyntax::kJson) && values::parse_double(text);
    case kUuid:
      return values::is_uuid(text);
    default:
      return values::is_time_kind(storage.kind) && values::kind_of_time(text, storage.scale) == storage.kind;
  }
}

}  // namespace sluice::sql
