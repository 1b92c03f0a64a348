// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/cell_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <iterator>
#include <optional>

#include <sluice/values/inference.hpp>

#include "connectors/lib/readers/survey/csv_sample.hpp"

namespace sluice::containers {
namespace {

constexpr std::int64_t kDayMilliseconds = 86'400'000;
// Beyond the years 1 to 9999.
constexpr double kSerialMax = 4e6;
// Excel counts a 29 February 1900, which never was.
constexpr std::int64_t kFalseLeapDay = 60;

void append_clock(std::int64_t milliseconds, std::string& out) {
  const std::int64_t seconds = milliseconds / 1000;
  fmt::format_to(std::back_inserter(out), "{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (milliseconds % 1000 != 0) fmt::format_to(std::back_inserter(out), ".{:03}", milliseconds % 1000);
}

// Returns nothing if the number is no date.
std::optional<StoredKind> append_serial(double serial, NumberRole role, bool counts_from_1904, std::string& out) {
  using namespace std::chrono_literals;
  if (std::abs(serial) > kSerialMax) return std::nullopt;
  const std::int64_t total = std::llround(serial * kDayMilliseconds);
  const std::int64_t clock = (total % kDayMilliseconds + kDayMilliseconds) % kDayMilliseconds;
  const std::int64_t day = (total - clock) / kDayMilliseconds;
  // The 1900 system has no day 0.
  if (role == NumberRole::kDuration || (role == NumberRole::kTime ? day <= 0 : day == 0 && !counts_from_1904)) {
    append_clock(std::abs(total), out.append(total < 0 ? "-" : ""));
    return role == NumberRole::kDuration || total < 0 ? StoredKind::kDuration : StoredKind::kClock;
  }
  const std::chrono::sys_days origin = counts_from_1904                 ? 1904y / 1 / 1
                                       : day > 0 && day < kFalseLeapDay ? 1899y / 12 / 31
                                                                        : 1899y / 12 / 30;
  const std::chrono::year_month_day date =
      !counts_from_1904 && day == kFalseLeapDay ? 1900y / 2 / 29 : std::chrono::year_month_day(origin + std::chrono::days(day));
  if (date.year() < 1y || date.year() > 9999y) return std::nullopt;
  fmt::format_to(std::back_inserter(out), "{:04}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                 static_cast<unsigned>(date.day()));
  if (clock != 0 || role != NumberRole::kDate) append_clock(clock, out.append(" "));
  return StoredKind::kMoment;
}

// The UTF-16 code unit of _xHHHH_ at the start of the text.
std::optional<char32_t> escaped_unit(std::string_view text) {
  std::uint32_t unit = 0;
  if (text.size() < 7 || !text.starts_with("_x") || text[6] != '_') return std::nullopt;
  return std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr == text.data() + 6 ? std::optional<char32_t>(unit) : std::nullopt;
}

void append_escaped(char c, std::string& out) {
  using std::string_view_literals::operator""sv;
  const std::size_t special = c > '\\' ? std::string_view::npos : "\t\n\r\0\\\""sv.find(c);
  if (special != std::string_view::npos) out += '\\';
  out += special == std::string_view::npos ? c : "tnr0\\\""[special];
}

void append_character(char32_t c, std::string& out) {
  if (c >= 0xD800 && c < 0xE000) c = 0xFFFD;
  if (c < 0x80) return append_escaped(static_cast<char>(c), out);
  const unsigned more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
  out += static_cast<char>(0xFF80U >> more | c >> (6 * more));
  for (unsigned left = more; left > 0; --left) out += static_cast<char>(0x80U | (c >> (6 * (left - 1)) & 0x3FU));
}

bool passes_for_value(std::string_view text) {
  return readers::is_value(readers::shape_of_cell(text)) && values::kind_of_time(text) == TypeKind::kString;
}

}  // namespace

NumberRole role_of_builtin_format(std::uint64_t id) {
  const auto is_in = [id](std::uint64_t first, std::uint64_t last) { return id >= first && id <= last; };
  // The numbers from 27 to 36 and from 50 are for Chinese, Japanese, Korean and Thai.
  if (id == 46 || id == 79) return NumberRole::kDuration;
  if (id == 22 || id == 77) return NumberRole::kTimestamp;
  if (is_in(18, 21) || is_in(32, 33) || is_in(45, 47) || is_in(75, 80)) return NumberRole::kTime;
  return is_in(14, 17) || is_in(27, 36) || is_in(50, 58) || is_in(71, 81) ? NumberRole::kDate : NumberRole::kNumber;
}

NumberRole role_of_format(std::string_view code) {
  std::string letters;
  for (std::size_t at = 0; at < code.size() && code[at] != ';'; ++at) {
    const char c = code[at];
    if (c == '"' || c == '[') {
      const std::size_t end = std::min(code.find(c == '"' ? '"' : ']', at + 1), code.size());
      const std::string_view inside = code.substr(at + 1, end - at - 1);
      if (c == '[' && !inside.empty() && inside.find_first_not_of("hHmMsS") == std::string_view::npos) return NumberRole::kDuration;
      at = end;
    } else if (c == '\\' || c == '_' || c == '*') {
      ++at;
    } else {
      letters += c;
    }
  }
  letters = readers::folded_name(letters);
  // In 0.0 kms, the letters are a unit. Zeros after the seconds are their fraction.
  if (letters.starts_with("general") || letters.find_first_of("0#?") < letters.find_first_of("ymdhs")) return NumberRole::kNumber;
  const bool has_clock = letters.find_first_of("hs") != std::string::npos;
  const bool has_date = letters.find_first_of(has_clock ? "yd" : "ymd") != std::string::npos;
  return has_date ? (has_clock ? NumberRole::kTimestamp : NumberRole::kDate) : has_clock ? NumberRole::kTime : NumberRole::kNumber;
}

StoredKind append_number(double number, NumberRole role, bool counts_from_1904, std::string& out) {
  if (const auto kind = role == NumberRole::kNumber ? std::nullopt : append_serial(number, role, counts_from_1904, out)) return *kind;
  fmt::format_to(std::back_inserter(out), "{}", number == 0 ? 0.0 : number);
  return StoredKind::kNumber;
}

bool append_text(std::string_view text, std::string& out) {
  const std::size_t start = out.size();
  for (const char c : text) append_escaped(c, out);
  return passes_for_value(std::string_view(out).substr(start));
}

std::optional<StoredKind> append_xml_number(std::string_view stored, NumberRole role, bool counts_from_1904, std::string& out) {
  stored = readers::trim_cell(stored);
  // Some writers store integers that a double cannot hold.
  if (const auto plain = readers::read_plain_number(stored); plain && plain->scale == 0 && role == NumberRole::kNumber) {
    out += stored;
    return StoredKind::kNumber;
  }
  if (stored.starts_with('+')) stored.remove_prefix(1);
  double number = 0;
  const auto [end, error] = std::from_chars(stored.data(), stored.data() + stored.size(), number);
  if (error != std::errc() || end != stored.data() + stored.size() || !std::isfinite(number)) return std::nullopt;
  return append_number(number, role, counts_from_1904, out);
}

void append_iso_time(std::string_view stored, NumberRole role, std::string& out) {
  // A workbook has no time zones, although some writers add Z.
  if (stored.ends_with('Z')) stored.remove_suffix(1);
  std::string text(stored);
  if (text.size() > 10 && text[10] == 'T') text[10] = ' ';
  if (role == NumberRole::kDate && text.size() > 10 && text.find_first_not_of(" 0:.", 10) == std::string::npos) text.resize(10);
  append_xml_text(text, out);
}

bool append_xml_text(std::string_view stored, std::string& out) {
  const std::size_t start = out.size();
  for (std::size_t at = 0; at < stored.size(); ++at) {
    std::optional<char32_t> unit = stored[at] == '_' ? escaped_unit(stored.substr(at)) : std::nullopt;
    if (!unit) {
      append_escaped(stored[at], out);
      continue;
    }
    at += 6;
    if (const char32_t low = escaped_unit(stored.substr(at + 1)).value_or(0); *unit >> 10U == 0x36 && low >> 10U == 0x37) {
      unit = 0x10000 + ((*unit & 0x3FFU) << 10U | (low & 0x3FFU));
      at += 7;
    }
    append_character(*unit, out);
  }
  return passes_for_value(std::string_view(out).substr(start));
}

}  // namespace sluice::containers
