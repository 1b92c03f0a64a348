// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/date_format.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>

#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {
namespace {

constexpr std::int64_t kGregorianStartDay = -141'427;  // 1582-10-15
constexpr std::int64_t kEpochJulianDay = 2'440'588;
constexpr std::array<std::string_view, 12> kMonthNames{"January", "February", "March",     "April",   "May",      "June",
                                                       "July",    "August",   "September", "October", "November", "December"};
constexpr std::array<std::string_view, 7> kWeekdayNames{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};
constexpr std::array<std::string_view, 2> kHalfDayNames{"AM", "PM"};
constexpr std::array<std::string_view, 2> kUtcNames{"UTC", "GMT"};

std::int64_t floor_div(std::int64_t a, std::int64_t b) {
  return a / b - (a % b < 0 ? 1 : 0);
}

std::int64_t floor_mod(std::int64_t a, std::int64_t b) {
  return (a % b + b) % b;
}

struct CalendarDay {
  std::int64_t year = 1970;
  std::int64_t month = 1;
  std::int64_t day = 1;
};

// Both conversions count years from March of 4801 BC.
CalendarDay calendar_day(std::int64_t days) {
  std::int64_t rest = days + kEpochJulianDay + 32'082;
  std::int64_t centuries = 0;
  if (days >= kGregorianStartDay) {
    centuries = (4 * (rest - 38) + 3) / 146'097;
    rest -= 38 + 146'097 * centuries / 4;
  }
  const std::int64_t years = floor_div(4 * rest + 3, 1461);
  const std::int64_t day = rest - floor_div(1461 * years, 4);
  const std::int64_t month = (5 * day + 2) / 153;
  return {100 * centuries + years - 4800 + month / 10, month + 3 - 12 * (month / 10), day - (153 * month + 2) / 5 + 1};
}

std::int64_t epoch_day(const CalendarDay& date) {
  const std::int64_t years = date.year + 4800 + floor_div(date.month - 3, 12);
  const std::int64_t julian =
      date.day + (153 * floor_mod(date.month - 3, 12) + 2) / 5 + 365 * years + floor_div(years, 4) - 32'083 - kEpochJulianDay;
  const std::int64_t gregorian = julian + 38 - floor_div(years, 100) + floor_div(years, 400);
  return gregorian >= kGregorianStartDay ? gregorian : julian;
}

std::string write_date_part(DateFormat::Part part, std::int64_t time) {
  const std::int64_t days = floor_div(time, kDayMs);
  const std::int64_t ms = floor_mod(time, kDayMs);
  const std::int64_t weekday = floor_mod(days + 4, 7);
  // A week belongs to the year of its Saturday.
  const CalendarDay date = calendar_day(part.letter == 'Y' ? days + 6 - weekday : days);
  const std::int64_t year = date.year > 0 ? date.year : 1 - date.year;
  const auto number = [&](std::int64_t value) { return fmt::format("{:0{}}", value, part.count); };
  const auto name = [&](const auto& names, std::int64_t index) {
    return std::string(names.at(static_cast<std::size_t>(index)).substr(0, part.count < 4 ? 3 : 9));
  };
  switch (part.letter) {
    case 'y':
    case 'Y':
      return number(part.count == 2 ? year % 100 : year);
    case 'M':
      return part.count < 3 ? number(date.month) : name(kMonthNames, date.month - 1);
    case 'd':
      return number(date.day);
    case 'E':
      return name(kWeekdayNames, weekday);
    case 'a':
      return name(kHalfDayNames, ms / (kDayMs / 2));
    case 'H':
      return number(ms / 3'600'000);
    case 'h':
      return number((ms / 3'600'000 + 11) % 12 + 1);
    case 'm':
      return number(ms / 60'000 % 60);
    case 's':
      return number(ms / 1000 % 60);
    case 'S':
      return number(ms % 1000);
    case 'X':
      return "Z";
    case 'Z':
      return "+0000";
    default:
      return part.count < 4 ? "UTC" : "Coordinated Universal Time";
  }
}

struct DateScanner {
  std::string_view text;

  [[noreturn]] static void mismatch() { throw DataError("the text does not match the pattern in \"format\""); }
  bool take(char c) {
    if (!text.starts_with(c)) return false;
    text.remove_prefix(1);
    return true;
  }
  std::int64_t digits(std::size_t least, std::size_t most) {
    const std::size_t count = std::min({text.find_first_not_of("0123456789"), text.size(), most});
    if (count < least || count > 9) mismatch();
    std::int64_t number = 0;
    for (const char digit : text.substr(0, count)) number = number * 10 + (digit - '0');
    text.remove_prefix(count);
    return number;
  }
  std::int64_t name(std::span<const std::string_view> names) {
    const auto is_same = [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); };
    for (std::size_t i = 0; i < names.size(); ++i) {
      for (const std::string_view form : {names[i], names[i].substr(0, 3)}) {
        if (!std::ranges::equal(form, text.substr(0, form.size()), is_same)) continue;
        text.remove_prefix(form.size());
        return static_cast<std::int64_t>(i);
      }
    }
    mismatch();
  }
  std::int64_t offset_minutes(DateFormat::Part part) {
    const bool is_iso = part.letter == 'X';
    if (is_iso && take('Z')) return 0;
    const auto has_sign = [&] { return text.starts_with('+') || text.starts_with('-'); };
    if (!has_sign()) {
      if (is_iso) mismatch();
      name(kUtcNames);
      if (has_sign()) mismatch();
      return 0;
    }
    const std::int64_t sign = text.front() == '-' ? -1 : 1;
    text.remove_prefix(1);
    const std::int64_t hours = digits(2, 2);
    if (is_iso && part.count == 3 && !take(':')) mismatch();
    const std::int64_t minutes = is_iso && part.count == 1 ? 0 : digits(2, 2);
    if (hours > 23 || minutes > 59) mismatch();
    return sign * (hours * 60 + minutes);
  }
};

}  // namespace

DateFormat::DateFormat(std::string_view pattern) {
  bool is_quoted = false;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (pattern.substr(at).starts_with("''")) {
      parts_.push_back({pattern[++at]});
    } else if (c == '\'') {
      is_quoted = !is_quoted;
    } else if (is_quoted || std::isalpha(static_cast<unsigned char>(c)) == 0) {
      parts_.push_back({c});
    } else {
      const std::size_t count = std::min(pattern.find_first_not_of(c, at), pattern.size()) - at;
      if (!std::string_view("yYMdEaHhmsSXZz").contains(c) || (c == 'X' && count > 3))
        throw DataError(
            fmt::format("the date pattern '{}' is not supported; put literal text in single quotes", pattern.substr(at, count)));
      parts_.push_back({c, count});
      at += count - 1;
    }
  }
  if (is_quoted) throw DataError("the date pattern has an unterminated quote");
}

std::string DateFormat::write(std::int64_t time) const {
  std::string out;
  for (const Part& part : parts_) out += part.count == 0 ? std::string(1, part.letter) : write_date_part(part, time);
  return out;
}

void DateFormat::check_readable() const {
  const auto has = [&](char letter, std::size_t most = SIZE_MAX) {
    return std::ranges::any_of(parts_, [&](const Part& part) { return part.letter == letter && part.count > 0 && part.count <= most; });
  };
  if (has('Y') || has('y', 2) || (has('E') && !has('d')) || (has('a') && has('H')))
    throw DataError("a date pattern for parsing cannot have Y, y or yy, E without d, or a with H; write the year as yyyy");
}

std::int64_t DateFormat::read(std::string_view text) const {
  check_readable();
  DateScanner scanner{text};
  std::map<char, std::int64_t> found{{'y', 1970}, {'M', 1}, {'d', 1}};
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    const auto [letter, count] = parts_[i];
    if (count == 0) {
      if (!scanner.take(letter)) DateScanner::mismatch();
      continue;
    }
    const std::size_t blanks = std::min(scanner.text.find_first_not_of(" \t"), scanner.text.size());
    scanner.text.remove_prefix(blanks);
    if (letter == 'X' || letter == 'Z' || letter == 'z') {
      found['Z'] = scanner.offset_minutes(parts_[i]);
    } else if (letter == 'M' && count >= 3) {
      found['M'] = scanner.name(kMonthNames) + 1;
    } else if (letter == 'E' || letter == 'a') {
      found[letter] = letter == 'E' ? scanner.name(kWeekdayNames) : scanner.name(kHalfDayNames);
    } else {
      // The width counts only if another field follows directly.
      const bool abuts = i + 1 < parts_.size() && parts_[i + 1].count > 0;
      const bool is_negative = scanner.take('-');
      const std::size_t used = std::min(blanks + (is_negative ? 1 : 0), count);
      const std::int64_t number = (is_negative ? -1 : 1) * scanner.digits(1, abuts ? count - used : SIZE_MAX);
      found[letter == 'h' ? 'H' : letter] = letter == 'h' && number == 12 ? 0 : number;
    }
  }
  if (std::abs(found['y']) > 100'000'000) DateScanner::mismatch();
  const std::int64_t minutes = (found['a'] * 12 + found['H']) * 60 + found['m'] - found['Z'];
  return epoch_day({found['y'], found['M'], found['d']}) * kDayMs + (minutes * 60 + found['s']) * 1000 + found['S'];
}

}  // namespace sluice::smt
