// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/sheet_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <sluice/values/widening.hpp>

#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::readers {
namespace {

constexpr int kExcelDigits = 15;
constexpr int kRoundTripDigits = 17;
// Rounding a larger number would change its whole part.
constexpr double kRoundedNumberMax = 999'999'999'999'999;
constexpr std::size_t kHourDigitsMax = 9;

// The text must pass is_duration_text().
void append_seconds(std::string_view text, std::string& out) {
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative ? 1 : 0);
  const std::size_t point = std::min(text.find('.'), text.size());
  std::int64_t seconds = 0;
  std::int64_t field = 0;
  for (const char c : text.substr(0, point)) {
    if (c == ':') seconds = (seconds + field) * 60;
    field = c == ':' ? 0 : field * 10 + (c - '0');
  }
  fmt::format_to(std::back_inserter(out), "{}{}{}", is_negative ? "-" : "", seconds + field, text.substr(point));
}

}  // namespace

std::string_view with_excel_digits(std::string_view text, std::string& scratch) {
  if (std::ssize(text) < kExcelDigits + 2) return text;
  int digits = 0;
  bool has_point = false;
  for (const char c : text) {
    if (c == 'e') break;
    if (!is_ascii_digit(c) && c != '.' && c != '-') return text;
    has_point = has_point || c == '.';
    if (c > '0' || (c == '0' && digits > 0)) ++digits;
  }
  if (!has_point || digits <= kExcelDigits || digits > kRoundTripDigits) return text;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || std::abs(number) > kRoundedNumberMax) return text;
  std::array<char, 32> rounded{};
  char* const first = rounded.data();
  return scratch.assign(first, std::to_chars(first, first + rounded.size(), number, std::chars_format::general, kExcelDigits).ptr);
}

bool is_duration_text(std::string_view text) {
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  const std::size_t hours = text.find_first_not_of("0123456789");
  if (hours == 0 || hours > kHourDigitsMax) return false;
  const std::string_view rest = text.substr(hours);
  constexpr std::string_view kLargest = ":59:59.999";
  const auto fits = [](char c, char largest) { return is_ascii_digit(largest) ? c >= '0' && c <= largest : c == largest; };
  return (rest.size() == kLargest.find('.') || rest.size() == kLargest.size()) &&
         std::ranges::equal(rest, kLargest.substr(0, rest.size()), fits);
}

std::optional<blocks::Cell> convert_sheet_cell(const PlanColumn& column, std::string_view text, std::string& scratch) {
  const bool is_number = values::is_number_kind(column.type.kind);
  const bool is_typed = is_number || column.has_durations || column.type.kind == TypeKind::kBool || values::is_time_kind(column.type.kind);
  if (is_typed && is_white_space(text)) return blocks::Cell();
  if (column.has_durations && is_missing_word(text)) return blocks::Cell();
  if (column.has_durations && is_number && is_duration_text(text)) {
    scratch.clear();
    append_seconds(text, scratch);
    return blocks::Cell{blocks::CellKind::kBare, scratch};
  }
  if (!column.keeps_excel_digits || !is_number || with_excel_digits(text, scratch).data() == text.data()) return std::nullopt;
  if (read_plain_number(scratch)) return blocks::Cell{blocks::CellKind::kBare, scratch};
  const std::string with_exponent = scratch;
  const std::optional<SpeltNumber> number = read_spelt_number(with_exponent, '.');
  if (!number) return std::nullopt;
  scratch.clear();
  number->append(/*is_float=*/false, scratch);
  return blocks::Cell{blocks::CellKind::kBare, scratch};
}

}  // namespace sluice::readers
