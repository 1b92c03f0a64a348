// SPDX-License-Identifier: Apache-2.0
#include <sluice/time/rfc3339.hpp>

#include <array>
#include <chrono>
#include <cstdio>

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
  std::array<char, 96> text{};
  const int size = std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02d.%06dZ", static_cast<int>(date.year()),
                                 static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                                 static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
                                 static_cast<int>(clock.seconds().count()), static_cast<int>(clock.subseconds().count()));
  return {text.data(), static_cast<std::size_t>(size)};
}

}  // namespace sluice
