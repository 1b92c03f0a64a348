// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/instant.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>

#include "codec/value/decimal.hpp"
#include "codec/value/json.hpp"

namespace sluice::transform {
namespace {

__extension__ using WideNanoseconds = __int128;
constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;
constexpr std::int64_t kFirstSecond = -62'135'596'800;
constexpr std::int64_t kLastSecond = 253'402'300'799;

std::optional<Instant> read_unix_time(std::string_view text, int unit_digits) {
  if (!is_json_number(text)) return std::nullopt;
  Decimal number = Decimal::parse(text);
  const std::int64_t length = std::ssize(number.digits) + number.exponent + 9 - unit_digits;
  if (length > 24) return std::nullopt;
  number.digits.resize(static_cast<std::size_t>(std::max<std::int64_t>(length, 0)), '0');
  WideNanoseconds total = 0;
  for (const char digit : number.digits) total = total * 10 + (digit - '0');
  if (number.negative) total = -total;
  const auto fraction = static_cast<std::int64_t>((total % kNanosecondsPerSecond + kNanosecondsPerSecond) % kNanosecondsPerSecond);
  return Instant{static_cast<std::int64_t>((total - fraction) / kNanosecondsPerSecond), fraction};
}

// The times that parse_syslog() finds, with or without a year and a zone.
std::optional<TimeParts> parse_syslog_time(std::string_view text) {
  for (const std::string_view pattern : {"%b %e %T.%f", "%b %e %T.%f %Y", "%b %e %Y %T.%f", "%Y %b %e %T.%f", "%FT%T.%f", "%F %T.%f"}) {
    for (const std::string_view zone : {"", " %Z"}) {
      if (const auto parts = parse_time_parts(text, std::string(pattern).append(zone))) return parts;
    }
  }
  return parse_time_parts(text, "%b %e %T.%f %Z %Y");
}

std::chrono::year_month_day date_of(std::int64_t seconds) {
  return std::chrono::floor<std::chrono::days>(std::chrono::sys_seconds(std::chrono::seconds(seconds)));
}

// February 29 gets no year if there is none within a year of the reference.
std::optional<std::int64_t> local_seconds_near(const TimeParts& parts, std::int64_t reference) {
  if (parts.year || (!parts.day && !parts.day_of_year)) return parts.local_seconds(parts.year.value_or(1970));
  constexpr std::int64_t kYearSeconds = 366 * 86'400;
  reference = std::clamp(reference, kFirstSecond, kLastSecond);
  const int year = static_cast<int>(date_of(reference).year());
  std::optional<std::int64_t> nearest;
  for (const int candidate : {year - 1, year, year + 1}) {
    const auto local = parts.local_seconds(candidate);
    if (local && std::abs(*local - reference) < (nearest ? std::abs(*nearest - reference) : kYearSeconds)) nearest = local;
  }
  return nearest;
}

Result<std::int64_t> unix_seconds_of(const TimeParts& parts, std::int64_t local, const LocalTimeRules& rules, std::int64_t reference) {
  if (parts.offset) return local - *parts.offset;
  const TimeZone::Meanings meanings = rules.zone.meanings(local);
  const auto [first, second] = meanings;
  if (!parts.zone.empty()) {
    // An abbreviation alone is ambiguous: CST is used in America and in China.
    const bool fits_first = rules.zone.abbreviation_at(meanings.skipped() ? second : first) == parts.zone;
    const bool fits_second = rules.zone.abbreviation_at(meanings.skipped() ? first : second) == parts.zone;
    if (fits_first != fits_second) return fits_first ? first : second;
    if (!fits_first) {
      return fail(Errc::kDecode,
                  fmt::format("{} does not use the value's zone abbreviation at that time; set `timezone` to the writer's zone",
                              rules.zone.name()));
    }
  }
  if (meanings.skipped() && !rules.shift_skipped) {
    return fail(Errc::kDecode, fmt::format("the time does not exist in {}, because the clocks went forward; check `timezone`, or set "
                                           "skipped_hour = \"shift\"",
                                           rules.zone.name()));
  }
  using enum LocalTimeRules::Repeated;
  if (!meanings.repeated() || rules.repeated == kEarlier) return first;
  if (rules.repeated == kLater) return second;
  if (rules.repeated == kNearest) return reference - first <= second - reference ? first : second;
  return fail(Errc::kDecode, fmt::format("the time occurs twice in {}, because the clocks went back; set `repeated_hour` to \"earlier\", "
                                         "\"later\" or \"nearest\"",
                                         rules.zone.name()));
}

// `time` is between the years 1 and 9999.
std::string_view write_rfc3339_time(Instant time, const TimeZone& zone, Arena& arena) {
  int offset = zone.offset_at(time.seconds);
  // RFC 3339 has no offsets with seconds, as zones had before standard time, and no year 10000.
  if (offset % 60 != 0 || time.seconds + offset < kFirstSecond || time.seconds + offset > kLastSecond) offset = 0;
  const std::int64_t local = time.seconds + offset;
  const std::chrono::year_month_day date = date_of(local);
  const std::int64_t clock = (local - kFirstSecond) % 86'400;
  char* const text = static_cast<char*>(arena.allocate(sizeof("2026-01-01T00:00:00.123456789+01:00")));
  std::size_t size = 0;
  const auto put = [&](char separator, std::int64_t number, std::size_t digits) {
    if (separator != 0) text[size++] = separator;
    size += digits;
    for (std::size_t i = 1; i <= digits; ++i, number /= 10) text[size - i] = static_cast<char>('0' + number % 10);
  };
  put(0, static_cast<int>(date.year()), 4);
  put('-', static_cast<unsigned>(date.month()), 2);
  put('-', static_cast<unsigned>(date.day()), 2);
  put('T', clock / 3600, 2);
  put(':', clock / 60 % 60, 2);
  put(':', clock % 60, 2);
  if (time.nanoseconds != 0) {
    put('.', time.nanoseconds, 9);
    while (std::string_view(text, size).ends_with("000")) size -= 3;
  }
  if (offset == 0) {
    text[size++] = 'Z';
  } else {
    put(offset < 0 ? '-' : '+', std::abs(offset) / 3600, 2);
    put(':', std::abs(offset) / 60 % 60, 2);
  }
  return {text, size};
}

}  // namespace

TimeFormat::TimeFormat(std::string_view name) : name_(name) {
  int digits = 0;
  for (const std::string_view unit : {"unix", "unix_ms", "unix_us", "unix_ns"}) {
    if (name == unit) unit_digits_ = digits;
    digits += 3;
  }
}

std::string_view TimeFormat::problem(bool reading) const {
  if (unit_digits_ || name_ == "rfc3339") return {};
  if (name_ == "syslog") return reading ? "" : "the time format syslog can only be read; write with a pattern such as \"%b %e %T\"";
  if (!name_.contains('%'))
    return "a time format is rfc3339, unix, unix_ms, unix_us, unix_ns, syslog or a pattern such as \"%Y-%m-%d %H:%M:%S\"";
  if (name_.size() > 100) return "a time pattern has at most 100 bytes";
  return time_pattern_problem(name_, reading);
}

Result<Instant> TimeFormat::read(std::string_view text) const {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  SLUICE_TRY(const auto time, try_read(text, {}, now.time_since_epoch().count()));
  if (time) return *time;
  return fail(Errc::kDecode, fmt::format("the value is not a time in the format \"{}\" between the years 1 and 9999", name_));
}

Result<std::optional<Instant>> TimeFormat::try_read(std::string_view text, const LocalTimeRules& rules, std::int64_t reference) const {
  std::optional<Instant> time;
  if (unit_digits_) {
    time = read_unix_time(text, *unit_digits_);
  } else if (name_ == "rfc3339") {
    time = parse_rfc3339_time(text);
  } else if (const auto parts = name_ == "syslog" ? parse_syslog_time(text) : parse_time_parts(text, name_)) {
    const auto local = local_seconds_near(*parts, reference);
    if (!local) return std::nullopt;
    SLUICE_TRY(const std::int64_t seconds, unix_seconds_of(*parts, *local, rules, reference));
    if (parts->allows(seconds)) time = Instant{seconds, parts->nanoseconds};
  }
  return time && time->seconds >= kFirstSecond && time->seconds <= kLastSecond ? time : std::nullopt;
}

Value TimeFormat::write(Instant time, Arena& arena, const TimeZone& zone) const {
  if (unit_digits_) {
    std::int64_t scale = 1;
    for (int i = 0; i < *unit_digits_; ++i) scale *= 10;
    return Value::number(
        arena.copy(fmt::format("{}", WideNanoseconds{time.seconds} * scale + time.nanoseconds * scale / kNanosecondsPerSecond)));
  }
  if (name_ == "rfc3339") return Value::string(write_rfc3339_time(time, zone, arena));
  std::string pattern;
  for (std::size_t at = 0; at < name_.size(); ++at) {
    if (name_[at] != '%') {
      pattern += name_[at];
    } else if (const char directive = name_[++at]; directive == 'f') {
      pattern += fmt::format("{:06}", time.nanoseconds / 1000);
    } else {
      // cctz's %Y has fewer than four digits before the year 1000.
      pattern += directive == 'Y' ? "%E4Y" : directive == 'F' ? "%E4Y-%m-%d" : std::string{'%', directive};
    }
  }
  return Value::string(arena.copy(zone.format(pattern, time.seconds)));
}

}  // namespace sluice::transform
