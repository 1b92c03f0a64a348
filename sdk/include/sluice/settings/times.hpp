// SPDX-License-Identifier: Apache-2.0
// Dates and times as settings:
//
//   sluice::DateTimeSetting since;
//   b.optional("since", &Settings::since, {}, "Ignore older items.");
//
// `value` is empty only if the setting has the default {}. Each parse throws std::invalid_argument. [any thread]
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace sluice {

// Such as "2026-03-01T12:30:00+01:00". A time without an offset is in UTC, and a date alone means its midnight.
struct DateTimeSetting {
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> value = {};

  [[nodiscard]] static DateTimeSetting parse(std::string_view text);
  // RFC 3339 in UTC.
  [[nodiscard]] std::string to_string() const;
};

// Such as "2026-03-01".
struct DateSetting {
  std::optional<std::chrono::sys_days> value = {};

  [[nodiscard]] static DateSetting parse(std::string_view text);
  [[nodiscard]] std::string to_string() const;
};

// Such as "12:30" or "12:30:00.5".
struct TimeOfDaySetting {
  std::optional<std::chrono::microseconds> value = {};  // since midnight

  [[nodiscard]] static TimeOfDaySetting parse(std::string_view text);
  [[nodiscard]] std::string to_string() const;
};

}  // namespace sluice
