// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_types.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

#include <sluice/json_document.hpp>

namespace sluice::readers {
namespace {

// The limits that PostgreSQL, MySQL, Parquet and Iceberg have in common.
constexpr std::size_t kCsvDigitsMax = 38;
constexpr std::size_t kCsvScaleMax = 30;
constexpr int kCsvSecondDigits = 6;
constexpr unsigned kCsvOffsetHoursMax = 14;
// Source states hold the index.
constexpr std::array kStoredCsvKinds = {TypeKind::kUnknown, TypeKind::kString, TypeKind::kInt64,     TypeKind::kDecimal,
                                        TypeKind::kBool,    TypeKind::kDate,   TypeKind::kTimestamp, TypeKind::kTimestampTz};

struct PlainNumber {
  std::size_t whole_digits = 0;
  std::size_t scale = 0;
  bool is_int64 = false;
};

std::size_t count_digits(std::string_view text, std::size_t from) {
  std::size_t end = from;
  while (end < text.size() && text[end] >= '0' && text[end] <= '9') ++end;
  return end - from;
}

// Accepts only the spellings that a database prints back unchanged, so not 007, +1, .5, 1e5 or -0.
std::optional<PlainNumber> read_plain_number(std::string_view text) {
  constexpr std::string_view kInt64Max = "9223372036854775807";
  const bool negative = text.front() == '-';
  text.remove_prefix(negative ? 1 : 0);
  const std::size_t whole = count_digits(text, 0);
  if (whole == 0 || (whole > 1 && text.front() == '0')) return std::nullopt;
  if (negative && text.front() == '0' && text.find_first_not_of("0.") == std::string_view::npos) return std::nullopt;
  if (whole == text.size()) {
    return PlainNumber{.whole_digits = whole, .is_int64 = whole < kInt64Max.size() || (whole == kInt64Max.size() && text <= kInt64Max)};
  }
  const std::size_t scale = count_digits(text, whole + 1);
  if (text[whole] != '.' || scale == 0 || whole + 1 + scale != text.size()) return std::nullopt;
  return PlainNumber{.whole_digits = whole, .scale = scale};
}

// 100 if there are not two digits at that position.
unsigned digit_pair(std::string_view text, std::size_t at) {
  if (at + 2 > text.size()) return 100;
  const auto tens = static_cast<unsigned>(text[at] - '0');
  const auto ones = static_cast<unsigned>(text[at + 1] - '0');
  return tens > 9 || ones > 9 ? 100 : (tens * 10) + ones;
}

bool starts_with_iso_date(std::string_view text) {
  if (text.size() < 10 || text[4] != '-' || text[7] != '-') return false;
  const unsigned century = digit_pair(text, 0);
  const unsigned year = digit_pair(text, 2);
  if (century > 99 || year > 99 || century + year == 0) return false;
  const std::chrono::month month(digit_pair(text, 5));
  const unsigned day = digit_pair(text, 8);
  if (day >= 1 && day <= 28) return month.ok();
  return std::chrono::year_month_day(std::chrono::year(static_cast<int>((century * 100) + year)), month, std::chrono::day(day)).ok();
}

// Z, +01, +0100 or +01:00.
bool is_iso_offset(std::string_view text) {
  if (text == "Z") return true;
  if ((text.front() != '+' && text.front() != '-') || digit_pair(text, 1) > kCsvOffsetHoursMax) return false;
  return text.size() == 3 || (text.size() == (text[3] == ':' ? 6U : 5U) && digit_pair(text, text.size() - 2) < 60);
}

// kString unless the text is an ISO 8601 date, or a timestamp with seconds and at most microseconds.
TypeKind kind_of_time(std::string_view text) {
  if (!starts_with_iso_date(text)) return TypeKind::kString;
  if (text.size() == 10) return TypeKind::kDate;
  if (text.size() < 19 || (text[10] != 'T' && text[10] != ' ') || text[13] != ':' || text[16] != ':') return TypeKind::kString;
  if (digit_pair(text, 11) > 23 || digit_pair(text, 14) > 59 || digit_pair(text, 17) > 59) return TypeKind::kString;
  text.remove_prefix(19);
  if (text.starts_with('.')) {
    const std::size_t digits = count_digits(text, 1);
    if (digits == 0 || digits > kCsvSecondDigits) return TypeKind::kString;
    text.remove_prefix(1 + digits);
  }
  if (text.empty()) return TypeKind::kTimestamp;
  return is_iso_offset(text) ? TypeKind::kTimestampTz : TypeKind::kString;
}

bool is_boolean_word(std::string_view text) {
  return text == "true" || text == "false" || text == "True" || text == "False" || text == "TRUE" || text == "FALSE";
}

}  // namespace

TypeKind CsvColumn::widened_by(std::string_view text) {
  using enum TypeKind;
  const bool is_first = kind_ == kUnknown;
  if (is_first || kind_ == kInt64 || kind_ == kDecimal) {
    if (const std::optional<PlainNumber> number = read_plain_number(text)) {
      whole_digits_ = std::max(whole_digits_, number->whole_digits);
      scale_ = std::max(scale_, number->scale);
      if (whole_digits_ + scale_ > kCsvDigitsMax || scale_ > kCsvScaleMax) return kString;
      return number->is_int64 && kind_ != kDecimal ? kInt64 : kDecimal;
    }
  }
  if ((is_first || kind_ == kBool) && is_boolean_word(text)) return kBool;
  const TypeKind time = kind_of_time(text);
  return is_first || time == kind_ ? time : kString;
}

bool CsvColumn::add(const CsvCell& cell) {
  if (kind_ == TypeKind::kString) return false;
  const TypeKind kind = kind_;
  const std::size_t scale = scale_;
  if (cell.is_null || cell.text.empty()) {
    (cell.is_null ? has_null_ : has_empty_) = true;
    // Only text can tell the two apart.
    if (has_null_ && has_empty_) kind_ = TypeKind::kString;
  } else {
    kind_ = widened_by(cell.text);
  }
  return kind_ != kind || scale_ != scale;
}

void CsvColumn::append_json(const CsvCell& cell, std::string& out) const {
  if (cell.is_null || (cell.text.empty() && kind_ != TypeKind::kString)) {
    out += "null";
  } else if (kind_ == TypeKind::kInt64 || kind_ == TypeKind::kDecimal) {
    out += cell.text;
  } else if (kind_ == TypeKind::kBool) {
    out += cell.text.size() == 4 ? "true" : "false";
  } else if (kind_ == TypeKind::kString) {
    append_json_string(cell.text, out);
  } else {
    out += '"';
    out += cell.text;
    out += '"';
  }
}

Type CsvColumn::type() const {
  if (kind_ == TypeKind::kDecimal) return {.kind = kind_, .precision = static_cast<int>(kCsvDigitsMax), .scale = static_cast<int>(scale_)};
  return {.kind = kind_, .scale = kind_ == TypeKind::kTimestamp || kind_ == TypeKind::kTimestampTz ? kCsvSecondDigits : 0};
}

std::uint16_t CsvColumn::pack() const {
  const auto kind = static_cast<std::size_t>(std::ranges::find(kStoredCsvKinds, kind_) - kStoredCsvKinds.begin());
  if (kind_ == TypeKind::kString) return static_cast<std::uint16_t>(kind);
  return static_cast<std::uint16_t>(kind | (has_null_ ? 8U : 0U) | (has_empty_ ? 16U : 0U) | scale_ << 5U | whole_digits_ << 10U);
}

CsvColumn CsvColumn::unpack(std::uint16_t packed) {
  CsvColumn column;
  column.kind_ = kStoredCsvKinds[packed & 7U];
  column.has_null_ = (packed & 8U) != 0;
  column.has_empty_ = (packed & 16U) != 0;
  column.scale_ = std::min<std::size_t>((packed >> 5U) & 31U, kCsvScaleMax);
  column.whole_digits_ = packed >> 10U;
  return column;
}

}  // namespace sluice::readers
