// SPDX-License-Identifier: Apache-2.0
#include "path_clock.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>

#include <sluice/time/time_parser.hpp>

#include "object_template.hpp"

namespace sluice::s3 {
namespace {

constexpr double kFieldMillisecondsMax = 4e18;  // sums and differences of two times do not overflow

cctz::time_zone load_path_zone(const std::string& name) {
  if (name == "UTC") return cctz::utc_time_zone();
  if (const auto fixed = parse_time_parts(name, "%z")) return cctz::fixed_time_zone(cctz::seconds(fixed->offset.value_or(0)));
  // cctz also opens paths.
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '/' || c == '_' || c == '+' || c == '-'; };
  const bool is_name = std::ranges::all_of(name, allowed) && std::isupper(static_cast<unsigned char>(name[0])) != 0;
  if (cctz::time_zone zone; is_name && cctz::load_time_zone(name, &zone)) return zone;
  throw ConfigError("/timezone", "unknown time zone \"" + name + '"',
                    R"(use an IANA name such as "Europe/Berlin", which needs tzdata, or an offset such as "+02:00")");
}

std::int64_t floor_quotient(std::int64_t value, std::int64_t divisor) {
  return (value / divisor) - (value % divisor < 0 ? 1 : 0);
}

std::optional<std::int64_t> field_milliseconds(JsonValue value) {
  const std::string_view text = value.text();
  double count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error == std::errc() && end == text.data() + text.size())
    return std::abs(count) < kFieldMillisecondsMax ? std::optional(static_cast<std::int64_t>(count)) : std::nullopt;
  for (const char* rest : {"", "Z", ":00Z", "T00:00:00Z"}) {
    if (const auto time = parse_rfc3339_time(std::string(text) + rest)) return (time->seconds * 1000) + (time->nanoseconds / 1'000'000);
  }
  return std::nullopt;
}

}  // namespace

PathClock::PathClock(const SinkSettings& settings) : settings_(settings), zone_(load_path_zone(settings.timezone)) {}

std::int64_t PathClock::time_of(const Record& record, JsonValue payload, const Context& context) const {
  if (settings_.path_time == PathTime::kWall) return context.wall_us() / 1000;
  if (settings_.path_time != PathTime::kField)
    return floor_quotient(settings_.path_time == PathTime::kOrigin ? record.event_time_us() : record.timestamp_us(), 1000);
  if (const auto time = field_milliseconds(nested_field(payload, settings_.time_field))) return *time;
  throw RecordError("record.invalid_name", "the field " + settings_.time_field + " is missing or is not a time",
                    {.hint = "it must hold milliseconds since 1970, or an ISO 8601 date or time"});
}

std::time_t PathClock::local_step(std::int64_t time_ms) const {
  const cctz::civil_second epoch(1970);
  const auto instant = cctz::time_point<cctz::seconds>(cctz::seconds(floor_quotient(time_ms, 1000)));
  std::int64_t local_ms = time_ms + (std::int64_t{zone_.lookup(instant).offset} * 1000);
  if (const std::int64_t step = settings_.time_step.count(); step > 0) local_ms = floor_quotient(local_ms, step) * step;
  // A step that begins in the hour that the clocks skip moves forward by that hour.
  return zone_.lookup(zone_.lookup(epoch + floor_quotient(local_ms, 1000)).pre).cs - epoch;
}

}  // namespace sluice::s3
