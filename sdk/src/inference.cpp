// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/inference.hpp>

#include <utility>

#include <sluice/values/times.hpp>

namespace sluice::values {
namespace {

constexpr int kInferredSecondDigits = 6;
// Go and Docker write nanoseconds. Most destinations round them, and keep the original.
constexpr int kWrittenSecondDigitsMax = 9;

// These functions only check the spelling, which is several times faster than parsing the value.

// Returns 100 unless both characters are digits.
unsigned two_digits_at(std::string_view text, std::size_t at) {
  const unsigned tens = static_cast<unsigned char>(text[at]) - unsigned{'0'};
  const unsigned ones = static_cast<unsigned char>(text[at + 1]) - unsigned{'0'};
  return tens <= 9 && ones <= 9 ? tens * 10 + ones : 100;
}

bool starts_with_iso_date(std::string_view text) {
  if (text.size() < 10 || text[4] != '-' || text[7] != '-') return false;
  const unsigned century = two_digits_at(text, 0);
  const unsigned year = two_digits_at(text, 2);
  const unsigned month = two_digits_at(text, 5);
  const unsigned day = two_digits_at(text, 8);
  if (century > 99 || year > 99 || century + year == 0 || month == 0 || month > 12 || day == 0) return false;
  return day <= 28 || parse_moment(text.substr(0, 10)).has_value();
}

Type infer_number(JsonValue value, const Inference& rule) {
  if (value.as_int64()) return {.kind = rule.integer, .is_guess = rule.integer == TypeKind::kInt64};
  return {.kind = value.text().find_first_of(".eE") == std::string_view::npos ? rule.large_integer : rule.fraction};
}

}  // namespace

bool is_utc_offset(std::string_view text) {
  constexpr unsigned kHoursMax = 14;
  if (text.size() < 3) return text == "Z";
  if ((text[0] != '+' && text[0] != '-') || two_digits_at(text, 1) > kHoursMax) return false;
  return text.size() == 3 || (text.size() == (text[3] == ':' ? 6U : 5U) && two_digits_at(text, text.size() - 2) <= 59);
}

TypeKind kind_of_time(std::string_view text, int fraction_digits_max) {
  constexpr std::size_t kSecondsEnd = 19;
  if (!starts_with_iso_date(text)) return TypeKind::kString;
  if (text.size() == 10) return TypeKind::kDate;
  if (text.size() < kSecondsEnd || (text[10] != 'T' && text[10] != ' ') || text[13] != ':' || text[16] != ':') return TypeKind::kString;
  if (two_digits_at(text, 11) > 23 || two_digits_at(text, 14) > 59 || two_digits_at(text, 17) > 59) return TypeKind::kString;
  text.remove_prefix(kSecondsEnd);
  if (text.starts_with('.')) {
    std::size_t end = 1;
    while (end < text.size() && text[end] >= '0' && text[end] <= '9') ++end;
    if (end == 1 || std::cmp_greater(end - 1, fraction_digits_max)) return TypeKind::kString;
    text.remove_prefix(end);
  }
  if (text.empty()) return TypeKind::kTimestamp;
  return is_utc_offset(text) ? TypeKind::kTimestampTz : TypeKind::kString;
}

Type infer_type(JsonValue value, const Inference& rule) {
  switch (value.kind()) {
    case JsonKind::kBool:
      return {.kind = TypeKind::kBool};
    case JsonKind::kNumber:
      return infer_number(value, rule);
    case JsonKind::kString: {
      const TypeKind kind = rule.finds_times ? kind_of_time(value.text(), kWrittenSecondDigitsMax) : TypeKind::kString;
      return {.kind = kind, .scale = kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz ? kInferredSecondDigits : 0};
    }
    case JsonKind::kArray:
    case JsonKind::kObject:
      return {.kind = rule.nested};
    default:
      return {.kind = rule.skips_nulls ? TypeKind::kUnknown : TypeKind::kString};
  }
}

}  // namespace sluice::values
