// SPDX-License-Identifier: Apache-2.0
#include <sluice/settings/times.hpp>

#include <initializer_list>
#include <stdexcept>

#include <sluice/time/rfc3339.hpp>
#include <sluice/time/time_parser.hpp>

namespace sluice {
namespace {

// Returns the time since 1970, with the first of the `endings` that completes `text` to an RFC 3339 time.
std::chrono::microseconds complete_time(std::string_view text, std::initializer_list<const char*> endings, const char* problem) {
  for (const char* ending : endings) {
    const auto time = parse_rfc3339_time(std::string(text) + ending);
    if (time) return std::chrono::seconds(time->seconds) + std::chrono::microseconds(time->nanoseconds / 1000);
  }
  throw std::invalid_argument(problem);
}

}  // namespace

DateTimeSetting DateTimeSetting::parse(std::string_view text) {
  if (text.empty()) return {};
  return {std::chrono::sys_days() +
          complete_time(text, {"", "Z", ":00Z", "T00:00:00Z"}, R"(must be a date and time, such as "2026-03-01T12:30:00Z")")};
}

std::string DateTimeSetting::to_string() const {
  return value ? us_to_rfc3339(value->time_since_epoch().count()) : "";
}

DateSetting DateSetting::parse(std::string_view text) {
  if (text.empty()) return {};
  const auto midnight = complete_time(text, {"T00:00:00Z"}, R"(must be a date, such as "2026-03-01")");
  return {std::chrono::sys_days(std::chrono::floor<std::chrono::days>(midnight))};
}

std::string DateSetting::to_string() const {
  return value ? DateTimeSetting{*value}.to_string().substr(0, 10) : "";
}

TimeOfDaySetting TimeOfDaySetting::parse(std::string_view text) {
  if (text.empty()) return {};
  return {complete_time("1970-01-01T" + std::string(text), {"Z", ":00Z"}, R"(must be a time of day, such as "12:30:00")")};
}

std::string TimeOfDaySetting::to_string() const {
  return value ? us_to_rfc3339(value->count()).substr(11, 15) : "";
}

}  // namespace sluice
