// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_types.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>
#include <utility>

#include <sluice/json_document.hpp>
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

struct PlainNumber {
  std::size_t whole_digits = 0;
  std::size_t scale = 0;
  bool is_int64 = false;
};

// Accepts only the spellings that a database prints back unchanged, so not 007, +1, .5, 1e5 or -0.
std::optional<PlainNumber> read_plain_number(std::string_view text) {
  constexpr std::size_t kInt64Digits = 19;
  const auto number = values::split_number(text, values::NumberSyntax::kJson);
  if (!number || number->written_exponent || (number->negative && number->count == 0)) return std::nullopt;
  const auto whole = static_cast<std::size_t>(std::max<std::int64_t>(number->whole_digits(), 1));
  const auto scale = static_cast<std::size_t>(number->written_scale);
  const bool is_int64 = scale == 0 && (whole < kInt64Digits || values::parse_integer(text.substr(number->negative ? 1 : 0)));
  return PlainNumber{.whole_digits = whole, .scale = scale, .is_int64 = is_int64};
}

// kString unless the text is an ISO 8601 date of the years 1 to 9999, or a timestamp with seconds and at most microseconds.
TypeKind kind_of_time(std::string_view text) {
  constexpr std::size_t kSecondsEnd = 19;
  constexpr std::size_t kOffsetSizeMax = 6;
  if (text.size() < 10 || text[4] != '-' || text.starts_with("0000") || text.back() == 'C' || text.back() == 'z') return TypeKind::kString;
  const auto moment = values::parse_moment(text);
  if (!moment) return TypeKind::kString;
  if (!moment->has_clock) return TypeKind::kDate;
  if (text.size() < kSecondsEnd || text[10] == 't' || text[16] != ':' || text.substr(11, 2) == "24") return TypeKind::kString;
  const std::size_t zone = moment->offset ? text.find_last_of("Z+-") : text.size();
  if (zone > kSecondsEnd + 1 + kCsvSecondDigits || text.size() - zone > kOffsetSizeMax) return TypeKind::kString;
  if (!moment->offset) return TypeKind::kTimestamp;
  return std::abs(*moment->offset) / 3600 <= kCsvOffsetHoursMax ? TypeKind::kTimestampTz : TypeKind::kString;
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
