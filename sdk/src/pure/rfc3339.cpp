// SPDX-License-Identifier: Apache-2.0
#include <sluice/time/rfc3339.hpp>

#include <chrono>
#include <cstdlib>

#include <sluice/time/time_parser.hpp>

namespace sluice {

std::optional<std::int64_t> rfc3339_to_us(std::string_view text) {
  const auto time = parse_rfc3339_time(text);
  if (!time || text.substr(0, 4) < "1970") return std::nullopt;
  return time->seconds * 1'000'000 + time->nanoseconds / 1000;
}

std::string us_to_rfc3339(std::int64_t time_us) {
  using std::chrono::days;
  using std::chrono::microseconds;
  const std::chrono::sys_time<microseconds> point{microseconds{time_us}};
  const auto day = std::chrono::floor<days>(point);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{point - day};
  // Sources call this for each record, and snprintf is slow.
  std::string text = "0000-00-00T00:00:00.000000Z";
  const auto put = [&](std::size_t end, std::int64_t number) {
    for (; number > 0; number /= 10) text[--end] = static_cast<char>('0' + (number % 10));
  };
  put(7, static_cast<unsigned>(date.month()));
  put(10, static_cast<unsigned>(date.day()));
  put(13, clock.hours().count());
  put(16, clock.minutes().count());
  put(19, clock.seconds().count());
  put(26, clock.subseconds().count());
  const int year = static_cast<int>(date.year());
  if (year < -999 || year > 9999) return std::to_string(year) + text.substr(4);
  put(4, std::abs(year));
  if (year < 0) text[0] = '-';
  return text;
}

}  // namespace sluice
