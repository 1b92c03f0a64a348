// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/instant.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <ctime>

#include "runtime/base/parse_number.hpp"
#include "runtime/transform/decimal.hpp"
#include "runtime/transform/json.hpp"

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

std::optional<Instant> read_calendar_time(const std::string& text, const std::string& pattern) {
  std::tm parts{};
  parts.tm_mday = 1;
  Instant time;
  const std::size_t fraction = pattern.find("%f");
  const char* rest = strptime(text.c_str(), pattern.substr(0, fraction).c_str(), &parts);
  if (rest != nullptr && fraction != std::string::npos) {
    std::string digits(rest, std::strspn(rest, "0123456789"));
    if (digits.empty()) return std::nullopt;
    // strptime needs the whole pattern at once to combine %I with %p, so the fraction becomes a literal.
    rest = strptime(text.c_str(), std::string(pattern).replace(fraction, 2, digits).c_str(), &parts);
    digits.resize(9, '0');
    time.nanoseconds = *parse_number<std::int64_t>(digits);
  }
  if (rest != text.c_str() + text.size()) return std::nullopt;
  const auto date = std::chrono::year(parts.tm_year + 1900) / (parts.tm_mon + 1) / parts.tm_mday;
  if (!date.ok()) return std::nullopt;
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  time.seconds = ((days * 24 + parts.tm_hour) * 60 + parts.tm_min) * 60 + parts.tm_sec - parts.tm_gmtoff;
  return time;
}

std::optional<Instant> read_rfc3339_time(std::string text) {
  if (text.size() < 20) return std::nullopt;
  if (text[10] == ' ' || text[10] == 't') text[10] = 'T';
  if (text.back() == 'z') text.back() = 'Z';
  return read_calendar_time(text, text[19] == '.' ? "%FT%T.%f%z" : "%FT%T%z");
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
  if (!name_.contains('%')) return "a time format is rfc3339, unix, unix_ms, unix_us, unix_ns or a pattern such as \"%Y-%m-%d %H:%M:%S\"";
  if (name_.size() > 100) return "a time pattern has at most 100 bytes";
  bool has_year = false;
  for (std::size_t at = name_.find('%'); at != std::string::npos; at = name_.find('%', at + 2)) {
    if (!std::string_view("YymdejbBaAHIpMSfzFT%").contains(name_[at + 1])) {
      return "a time pattern can use only %Y %y %m %d %e %j %b %B %a %A %H %I %p %M %S %f %z %F %T and %%";
    }
    has_year = has_year || std::string_view("YyF").contains(name_[at + 1]);
  }
  return reading && !has_year ? "the time pattern needs a year: add %Y" : "";
}

Result<Instant> TimeFormat::read(std::string_view text) const {
  std::optional<Instant> time;
  if (unit_digits_) {
    time = read_unix_time(text, *unit_digits_);
  } else {
    time = name_ == "rfc3339" ? read_rfc3339_time(std::string(text)) : read_calendar_time(std::string(text), name_);
  }
  if (time && time->seconds >= kFirstSecond && time->seconds <= kLastSecond) return *time;
  return fail(Errc::kDecode, fmt::format("the value is not a time in the format \"{}\" between the years 1 and 9999", name_));
}

Value TimeFormat::write(Instant time, Arena& arena) const {
  if (unit_digits_) {
    std::int64_t scale = 1;
    for (int i = 0; i < *unit_digits_; ++i) scale *= 10;
    return Value::number(
        arena.copy(fmt::format("{}", WideNanoseconds{time.seconds} * scale + time.nanoseconds * scale / kNanosecondsPerSecond)));
  }
  std::string fraction = fmt::format("{:09}", time.nanoseconds);
  std::string pattern = name_;
  if (name_ == "rfc3339") {
    while (fraction.ends_with("000")) fraction.resize(fraction.size() - 3);
    pattern = fmt::format("%04Y-%m-%dT%T{}{}Z", fraction.empty() ? "" : ".", fraction);
  }
  for (std::size_t at = pattern.find('%'); at != std::string::npos; at = pattern.find('%', at + 2)) {
    if (pattern[at + 1] == 'f') pattern.replace(at, 2, fraction, 0, 6);
  }
  std::tm parts{};
  const std::time_t seconds = time.seconds;
  gmtime_r(&seconds, &parts);
  std::array<char, 512> text{};
  return Value::string(arena.copy({text.data(), std::strftime(text.data(), text.size(), pattern.c_str(), &parts)}));
}

}  // namespace sluice::transform
