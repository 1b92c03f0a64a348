// SPDX-License-Identifier: Apache-2.0
#include <sluice/time/rfc3339.hpp>

#include <array>
#include <chrono>
#include <cstdio>

namespace sluice {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Takes fixed-width fields off the front of a timestamp.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : text_(text) {}

  std::optional<int> digits(std::size_t count) {
    if (text_.size() < count) return std::nullopt;
    int value = 0;
    for (std::size_t i = 0; i < count; ++i) {
      if (text_[i] < '0' || text_[i] > '9') return std::nullopt;
      value = value * 10 + (text_[i] - '0');
    }
    text_.remove_prefix(count);
    return value;
  }
  std::optional<char> one_of(std::string_view choices) {
    if (text_.empty() || choices.find(text_.front()) == std::string_view::npos) return std::nullopt;
    const char found = text_.front();
    text_.remove_prefix(1);
    return found;
  }
  [[nodiscard]] bool at_end() const { return text_.empty(); }
  [[nodiscard]] bool at_digit() const { return !text_.empty() && text_.front() >= '0' && text_.front() <= '9'; }

 private:
  std::string_view text_;
};

std::optional<seconds> scan_offset(TimeScanner& scanner) {
  if (scanner.one_of("Zz")) return seconds{0};
  const auto sign = scanner.one_of("+-");
  if (!sign) return std::nullopt;
  const auto offset_hours = scanner.digits(2);
  if (!offset_hours || !scanner.one_of(":")) return std::nullopt;
  const auto offset_minutes = scanner.digits(2);
  if (!offset_minutes || *offset_hours > 23 || *offset_minutes > 59) return std::nullopt;
  const seconds offset = hours{*offset_hours} + minutes{*offset_minutes};
  return *sign == '-' ? -offset : offset;
}

std::optional<microseconds> scan_fraction(TimeScanner& scanner) {
  if (!scanner.one_of(".")) return microseconds{0};
  if (!scanner.at_digit()) return std::nullopt;
  std::int64_t value = 0;
  int taken = 0;
  while (scanner.at_digit()) {
    const int digit = *scanner.digits(1);
    if (taken < 6) {
      value = value * 10 + digit;
      ++taken;
    }
  }
  for (; taken < 6; ++taken) value *= 10;
  return microseconds{value};
}

}  // namespace

std::optional<std::int64_t> rfc3339_to_us(std::string_view text) {
  TimeScanner scanner(text);
  const auto year = scanner.digits(4);
  if (!year || !scanner.one_of("-")) return std::nullopt;
  const auto month = scanner.digits(2);
  if (!month || !scanner.one_of("-")) return std::nullopt;
  const auto day = scanner.digits(2);
  if (!day || !scanner.one_of("Tt ")) return std::nullopt;
  const auto hour = scanner.digits(2);
  if (!hour || !scanner.one_of(":")) return std::nullopt;
  const auto minute = scanner.digits(2);
  if (!minute || !scanner.one_of(":")) return std::nullopt;
  const auto second = scanner.digits(2);
  if (!second || *hour > 23 || *minute > 59 || *second > 60) return std::nullopt;
  const auto fraction = scan_fraction(scanner);
  if (!fraction) return std::nullopt;
  const auto offset = scan_offset(scanner);
  if (!offset || !scanner.at_end()) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year{*year}, std::chrono::month{static_cast<unsigned>(*month)},
                                         std::chrono::day{static_cast<unsigned>(*day)}};
  if (!date.ok() || *year < 1970) return std::nullopt;
  const microseconds since_epoch = std::chrono::sys_days(date).time_since_epoch() + hours{*hour} + minutes{*minute} + seconds{*second};
  return (since_epoch + *fraction - *offset).count();
}

std::string us_to_rfc3339(std::int64_t time_us) {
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
