// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_types.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <sluice/values/times.hpp>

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

// Each cell is classified in both passes. These functions only check its spelling, which is several times faster than parsing its value.

unsigned csv_digit(char c) {
  return static_cast<unsigned char>(c) - unsigned{'0'};
}

std::size_t end_of_csv_digits(std::string_view text, std::size_t at) {
  while (at < text.size() && csv_digit(text[at]) <= 9) ++at;
  return at;
}

// Returns 100 unless both characters are digits.
unsigned two_csv_digits(std::string_view text, std::size_t at) {
  const unsigned tens = csv_digit(text[at]);
  const unsigned ones = csv_digit(text[at + 1]);
  return tens <= 9 && ones <= 9 ? tens * 10 + ones : 100;
}

bool starts_with_csv_date(std::string_view text) {
  if (text.size() < 10 || text[4] != '-' || text[7] != '-') return false;
  const unsigned century = two_csv_digits(text, 0);
  const unsigned year = two_csv_digits(text, 2);
  const unsigned month = two_csv_digits(text, 5);
  const unsigned day = two_csv_digits(text, 8);
  if (century > 99 || year > 99 || century + year == 0 || month == 0 || month > 12 || day == 0) return false;
  return day <= 28 || values::parse_moment(text.substr(0, 10)).has_value();
}

}  // namespace

std::optional<PlainNumber> read_plain_number(std::string_view text) {
  constexpr std::string_view kInt64Max = "9223372036854775807";
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  const std::size_t whole = end_of_csv_digits(text, 0);
  if (whole == 0) return std::nullopt;
  if (text[0] == '0' && (whole > 1 || (negative && text.find_first_not_of("0.") == std::string_view::npos))) return std::nullopt;
  if (whole == text.size())
    return PlainNumber{.whole_digits = whole, .is_int64 = whole < kInt64Max.size() || (whole == kInt64Max.size() && text <= kInt64Max)};
  if (text[whole] != '.' || whole + 1 == text.size() || end_of_csv_digits(text, whole + 1) < text.size()) return std::nullopt;
  return PlainNumber{.whole_digits = whole, .scale = text.size() - whole - 1};
}

bool is_csv_offset(std::string_view text) {
  if (text.size() < 3) return text == "Z";
  if ((text[0] != '+' && text[0] != '-') || two_csv_digits(text, 1) > kCsvOffsetHoursMax) return false;
  return text.size() == 3 || (text.size() == (text[3] == ':' ? 6U : 5U) && two_csv_digits(text, text.size() - 2) <= 59);
}

TypeKind kind_of_time(std::string_view text) {
  constexpr std::size_t kSecondsEnd = 19;
  if (!starts_with_csv_date(text)) return TypeKind::kString;
  if (text.size() == 10) return TypeKind::kDate;
  if (text.size() < kSecondsEnd || (text[10] != 'T' && text[10] != ' ') || text[13] != ':' || text[16] != ':') return TypeKind::kString;
  if (two_csv_digits(text, 11) > 23 || two_csv_digits(text, 14) > 59 || two_csv_digits(text, 17) > 59) return TypeKind::kString;
  text.remove_prefix(kSecondsEnd);
  if (text.starts_with('.')) {
    const std::size_t end = end_of_csv_digits(text, 1);
    if (end == 1 || end > 1 + kCsvSecondDigits) return TypeKind::kString;
    text.remove_prefix(end);
  }
  if (text.empty()) return TypeKind::kTimestamp;
  return is_csv_offset(text) ? TypeKind::kTimestampTz : TypeKind::kString;
}

bool is_boolean_word(std::string_view text) {
  return text == "true" || text == "false" || text == "True" || text == "False" || text == "TRUE" || text == "FALSE";
}

std::string_view trim_cell(std::string_view cell) {
  const std::size_t first = cell.find_first_not_of(" \t");
  return first == std::string_view::npos ? std::string_view() : cell.substr(first, cell.find_last_not_of(" \t") - first + 1);
}

bool has_filled(std::span<const CsvCell> cells) {
  return std::ranges::any_of(cells, [](const CsvCell& cell) { return !trim_cell(cell.text).empty(); });
}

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
