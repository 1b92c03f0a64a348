// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/spellings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>

#include <sluice/values/inference.hpp>
#include <sluice/values/numbers.hpp>

#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::readers {
namespace {

constexpr int kAppliedExponentMax = 100;
// As in POSIX, 69 is 1969 and 68 is 2068.
constexpr int kFirstShortYear = 69;

struct SpellingCursor {
  std::string_view rest;

  bool skip(std::string_view text) {
    if (!rest.starts_with(text)) return false;
    rest.remove_prefix(text.size());
    return true;
  }

  char take_any(std::string_view characters) {
    if (rest.empty() || std::ranges::find(characters, rest.front()) == characters.end()) return '\0';
    const char taken = rest.front();
    rest.remove_prefix(1);
    return taken;
  }

  std::string_view take_while(bool (*belongs)(char)) {
    const std::string_view taken(rest.begin(), std::ranges::find_if_not(rest, belongs));
    rest.remove_prefix(taken.size());
    return taken;
  }

  std::string_view digits() { return take_while(is_ascii_digit); }
};

// Returns -1 for another number of digits.
int small_number(std::string_view digits, std::size_t size_min, std::size_t size_max) {
  if (digits.size() < size_min || digits.size() > size_max) return -1;
  int number = 0;
  for (const char digit : digits) number = number * 10 + (digit - '0');
  return number;
}

// The year, month and day.
std::array<int, 3> date_in_order(const SpeltTime& time, unsigned order) {
  const auto [a, b, c] = time.parts;
  std::array<int, 3> date = order == kYearFirst ? time.parts : order == kDayFirst ? std::array{c, b, a} : std::array{c, a, b};
  if (time.has_short_year) date[0] += date[0] < kFirstShortYear ? 2000 : 1900;
  return date;
}

// Returns the orders that the form of the date allows.
unsigned read_date_parts(SpellingCursor& in, SpeltTime& time) {
  const std::string_view first = in.digits();
  if (first.empty()) {  // March 25, 2026
    time.parts[0] = month_of_name(in.take_while(is_ascii_letter));
    in.skip(".");
    if (!in.skip(" ")) return 0;
    time.parts[1] = small_number(in.digits(), 1, 2);
    in.skip(",");
    time.parts[2] = in.skip(" ") ? small_number(in.digits(), 4, 4) : -1;
    time.is_evident = true;
    return kMonthFirst;
  }
  const char separator = in.take_any("/-. ");
  if (separator == '\0' || first.size() > 4) return 0;
  const std::string_view second = in.digits();
  const bool is_named = second.empty();
  time.parts[1] = is_named ? month_of_name(in.take_while(is_ascii_letter)) : small_number(second, 1, 2);
  if (!in.skip({&separator, 1}) || (separator == ' ' && !is_named)) return 0;
  const std::string_view third = in.digits();
  time.parts[0] = small_number(first, 1, 4);
  time.parts[2] = small_number(third, 1, 4);
  time.is_dotted = separator == '.';
  // 2024.1.2 and 1.2.10 are versions.
  if (time.is_dotted && third.size() != 4 && (first.size() < 2 || second.size() < 2 || third.size() < 2)) return 0;
  time.is_evident = is_named || first.size() == 4;
  if (first.size() > 2) return first.size() == 4 && third.size() <= 2 ? kYearFirst : 0;
  if (third.size() != 2 && third.size() != 4) return 0;
  time.has_short_year = third.size() == 2;
  if (is_named) return kDayFirst;
  return time.has_short_year && first.size() == 2 ? kAnyOrder : kDayFirst | kMonthFirst;
}

bool read_spelt_clock(SpellingCursor& in, SpeltTime& time) {
  if (!in.skip(", ") && in.take_any("T ") == '\0') return false;
  auto& [hour, minute, second] = time.clock;
  hour = small_number(in.digits(), 1, 2);
  minute = in.skip(":") ? small_number(in.digits(), 2, 2) : -1;
  if (in.skip(":")) {
    second = small_number(in.digits(), 2, 2);
    const std::string_view start = in.rest;
    if (in.skip(".")) time.fraction = start.substr(0, 1 + in.digits().size());
    while (time.fraction.size() > 7 && time.fraction.ends_with('0')) time.fraction.remove_suffix(1);
  }
  in.skip(" ");
  if (const char half = in.take_any("AaPp"); half != '\0') {
    if (in.take_any("Mm") == '\0' || hour < 1 || hour > 12) return false;
    hour = hour % 12 + (half == 'P' || half == 'p' ? 12 : 0);
    in.skip(" ");
  }
  time.offset = in.rest == "UTC" || in.rest == "GMT" ? "Z" : in.rest;
  time.has_clock = true;
  return std::ranges::min(time.clock) >= 0 && hour < 24 && minute < 60 && second < 60 && time.fraction.size() != 1 &&
         (time.offset.empty() || values::is_utc_offset(time.offset));
}

}  // namespace

int month_of_name(std::string_view word) {
  constexpr std::array<std::string_view, 12> kMonths{"january", "february", "march",     "april",   "may",      "june",
                                                     "july",    "august",   "september", "october", "november", "december"};
  for (int month = 1; const std::string_view name : kMonths) {
    const bool has_size = word.size() == 3 || word.size() == name.size() || (month == 9 && word.size() == 4);
    if (has_size && std::ranges::equal(word, name.substr(0, word.size()), {}, [](char c) { return static_cast<char>(c | ' '); }))
      return month;
    ++month;
  }
  return -1;
}

std::optional<SpeltNumber> read_spelt_number(std::string_view text, char separator) {
  SpellingCursor in{text};
  SpeltNumber number{.sign = in.skip("\u2212") ? '-' : in.take_any("+-")};
  const std::string_view start = in.rest;
  const std::string_view lead = in.digits();
  if (lead.size() > 1 && lead.front() == '0') return std::nullopt;
  number.whole_digits = static_cast<int>(lead.size());
  if (!lead.empty() && lead.size() <= 3 && lead != "0") {
    for (const std::string_view mark : {separator == '.' ? "," : ".", " ", "'", "\u00A0", "\u202F", "\u2019"}) {
      for (; in.skip(mark); number.whole_digits += 3) {
        if (in.digits().size() != 3) return std::nullopt;
        number.is_grouped = true;
      }
      if (number.is_grouped) break;
    }
  }
  number.whole = start.substr(0, start.size() - in.rest.size());
  const bool has_separator = in.skip({&separator, 1});
  if (has_separator) number.fraction = in.digits();
  if (lead.empty() && number.fraction.empty()) return std::nullopt;
  if (!in.rest.empty()) {
    if (number.is_grouped || in.rest.size() > 5 || !is_ascii_letter(in.rest.front())) return std::nullopt;
    const std::string power = fmt::format("1{}", in.rest);
    const std::optional<std::int64_t> exponent = values::split_number(power).value_or(values::Number()).written_exponent;
    if (!exponent || std::ranges::count_if(in.rest, is_ascii_digit) > 3) return std::nullopt;
    number.exponent = static_cast<int>(*exponent);
    number.has_exponent = true;
  }
  const bool has_signed_exponent = in.rest.find_first_of("+-") != std::string_view::npos;
  number.may_be_code = number.fraction.empty() && !has_signed_exponent && (number.sign == '+' || has_separator || number.has_exponent);
  return number;
}

bool is_zero_padded(std::string_view text) {
  SpellingCursor in{trim_cell(text)};
  in.take_any("+-");
  if (!in.skip("0") || in.digits().empty()) return false;
  if (in.skip(".")) in.digits();
  if (in.take_any("eE") == '\0') return in.rest.empty();
  in.take_any("+-");
  return !in.digits().empty() && in.rest.empty();
}

void SpeltNumber::append(bool is_float, std::string& out) const {
  std::string digits;
  std::ranges::copy_if(whole, std::back_inserter(digits), is_ascii_digit);
  digits += fraction;
  if (sign == '-' && (is_float || digits.find_first_not_of('0') != std::string::npos)) out += '-';
  const bool keeps_exponent = exponent != 0 && (is_float || std::abs(exponent) > kAppliedExponentMax);
  const int shifted = whole_digits + (keeps_exponent ? 0 : exponent);
  if (shifted < 1) digits.insert(0, static_cast<std::size_t>(1 - shifted), '0');
  const auto point = static_cast<std::size_t>(std::max(shifted, 1));
  if (point > digits.size()) digits.resize(point, '0');
  const std::size_t zeros = std::min(digits.find_first_not_of('0'), point - 1);
  out.append(digits, zeros, point - zeros);
  if (point < digits.size()) out.append(".").append(digits, point);
  if (keeps_exponent) out += fmt::format("e{}", exponent);
}

std::optional<SpeltTime> read_spelt_time(std::string_view text) {
  SpellingCursor in{text};
  SpeltTime time;
  const unsigned orders = read_date_parts(in, time);
  if (orders == 0 || std::ranges::min(time.parts) < 0) return std::nullopt;
  for (const unsigned order : {kDayFirst, kMonthFirst, kYearFirst}) {
    const auto [year, month, day] = date_in_order(time, order);
    if ((orders & order) != 0 && year > 0 && (std::chrono::year(year) / month / day).ok()) time.orders |= order;
  }
  return time.orders != 0 && (in.rest.empty() || read_spelt_clock(in, time)) ? std::optional(time) : std::nullopt;
}

void SpeltTime::append(unsigned order, std::string& out) const {
  const auto [year, month, day] = date_in_order(*this, order);
  fmt::format_to(std::back_inserter(out), "{:04}-{:02}-{:02}", year, month, day);
  if (has_clock) fmt::format_to(std::back_inserter(out), " {:02}:{:02}:{:02}{}{}", clock[0], clock[1], clock[2], fraction, offset);
}

}  // namespace sluice::readers
