// SPDX-License-Identifier: Apache-2.0
#include "usual_text.hpp"

#include <chrono>

namespace sluice::postgres {
namespace {

constexpr std::int64_t kSecondMicroseconds = 1'000'000;

unsigned digit_value(char c) {
  return static_cast<unsigned>(c - '0');
}

// 100 unless both characters are digits.
unsigned digit_pair(const char* at) {
  return digit_value(at[0]) > 9 || digit_value(at[1]) > 9 ? 100 : (digit_value(at[0]) * 10) + digit_value(at[1]);
}

const char* after_digits(const char* at, const char* end) {
  while (at != end && digit_value(*at) <= 9) ++at;
  return at;
}

bool apply_usual_offset(std::string_view zone, UsualMoment& moment) {
  if (zone.empty() || zone == "Z") return true;
  if ((zone[0] != '+' && zone[0] != '-') || (zone.size() != 3 && (zone.size() != 6 || zone[3] != ':'))) return false;
  const unsigned hours = digit_pair(&zone[1]);
  const unsigned minutes = zone.size() == 6 ? digit_pair(&zone[4]) : 0;
  moment.microseconds += (zone[0] == '-' ? 60 : -60) * kSecondMicroseconds * ((hours * 60) + minutes);
  moment.is_shifted = hours + minutes > 0;
  return hours < 15 && minutes < 60;
}

}  // namespace

UsualNumber measure_usual_number(std::string_view text) {
  const char* const end = text.data() + text.size();
  const char* const start = text.data() + (text.starts_with('-') ? 1 : 0);
  const char* const point = after_digits(start, end);
  const auto whole = static_cast<int>(point - start);
  if (whole > 1 && *start == '0') return {};
  if (point == end) return {.whole = whole};
  if (*point != '.' || point + 1 == end || after_digits(point + 1, end) != end) return {};
  return {.whole = whole, .fraction = static_cast<int>(end - point - 1)};
}

std::optional<UsualMoment> parse_usual_moment(std::string_view text) {
  const char* at = text.data();
  const char* const end = at + text.size();
  if (text.size() < 10 || at[4] != '-' || at[7] != '-') return std::nullopt;
  const unsigned century = digit_pair(at);
  const unsigned year = digit_pair(at + 2);
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>((century * 100) + year)),
                                         std::chrono::month(digit_pair(at + 5)), std::chrono::day(digit_pair(at + 8)));
  if (century == 0 || century > 99 || year > 99 || !date.ok()) return std::nullopt;
  UsualMoment moment{.microseconds = std::chrono::microseconds(std::chrono::sys_days(date).time_since_epoch()).count()};
  if (text.size() == 10) return moment;
  if (text.size() < 19 || (at[10] != ' ' && at[10] != 'T') || at[13] != ':' || at[16] != ':') return std::nullopt;
  const unsigned hours = digit_pair(at + 11);
  const unsigned minutes = digit_pair(at + 14);
  const unsigned seconds = digit_pair(at + 17);
  if (hours > 23 || minutes > 59 || seconds > 59) return std::nullopt;
  moment.has_clock = true;
  moment.microseconds += kSecondMicroseconds * ((hours * 3600) + (minutes * 60) + seconds);
  at += 19;
  if (at != end && *at == '.') {
    ++at;
    for (unsigned unit = 100'000; unit > 0 && at != end && digit_value(*at) <= 9; unit /= 10, ++at, ++moment.fraction)
      moment.microseconds += digit_value(*at) * unit;
    if (moment.fraction == 0) return std::nullopt;
  }
  return apply_usual_offset({at, end}, moment) ? std::optional(moment) : std::nullopt;
}

}  // namespace sluice::postgres
