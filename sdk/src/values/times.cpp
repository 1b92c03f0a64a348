// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/calendar.hpp>
#include <sluice/values/times.hpp>

#include <array>
#include <charconv>
#include <chrono>

namespace sluice::values {
namespace {

constexpr int kClockDigits = 9;
constexpr std::int64_t kSecondNanoseconds = 1'000'000'000;
// std::chrono has only 16-bit years, but the calendar repeats after 400.
constexpr std::int64_t kCycleYears = 400;
constexpr std::int64_t kCycleDays = 146'097;

// After an error, every function returns a harmless value and finished() is false.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text), before_christ_(text.ends_with(" BC")) {
    if (before_christ_) rest_.remove_suffix(3);
  }

  [[nodiscard]] bool finished() const { return valid_ && rest_.empty(); }
  bool take(char mark) {
    if (rest_.empty() || rest_.front() != mark) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void require(bool condition) { valid_ = valid_ && condition; }

  std::int64_t days() {
    const bool negative = !take('+') && take('-');
    std::int64_t year = number(4, 7, 9'999'999) * (negative ? -1 : 1);
    if (before_christ_) year = 1 - year;
    require(take('-'));
    const std::chrono::month month(static_cast<unsigned>(number(2, 2, 12)));
    require(take('-'));
    const std::chrono::day day(static_cast<unsigned>(number(2, 2, 31)));
    const std::chrono::year_month_day date(std::chrono::year(static_cast<int>(year % kCycleYears)), month, day);
    require(date.ok());
    return valid_ ? std::chrono::sys_days(date).time_since_epoch().count() + (year / kCycleYears * kCycleDays) : 0;
  }

  Moment time_of_day() {
    std::int64_t count = number(2, 2, 24);
    require(take(':'));
    count = (count * 60) + number(2, 2, 59);
    count = (count * 60) + (take(':') ? number(2, 2, 59) : 0);
    const bool has_fraction = take('.');
    require(!has_fraction || at_digit());
    for (int i = 0; i < kClockDigits; ++i) count = (count * 10) + (has_fraction && at_digit() ? number(1, 1, 9) : 0);
    bool is_rounded = false;
    while (has_fraction && at_digit()) is_rounded = number(1, 1, 9) != 0 || is_rounded;
    require(count <= kDaySeconds * kSecondNanoseconds);
    return {.nanoseconds = count, .has_clock = true, .is_rounded = is_rounded};
  }

  std::int64_t offset_seconds() {
    if (take('Z') || take('z')) return 0;
    const bool negative = take('-');
    require(negative || take('+'));
    std::int64_t seconds = number(2, 2, 23) * 3600;
    if (take(':') || at_digit()) seconds += number(2, 2, 59) * 60;
    if (take(':')) seconds += number(2, 2, 59);
    return negative ? -seconds : seconds;
  }

 private:
  [[nodiscard]] bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  std::int64_t number(int min_digits, int max_digits, std::int64_t max) {
    std::int64_t value = 0;
    int count = 0;
    for (; count < max_digits && at_digit(); ++count) {
      value = (value * 10) + (rest_.front() - '0');
      rest_.remove_prefix(1);
    }
    require(count >= min_digits && value <= max);
    return value;
  }

  std::string_view rest_;
  bool before_christ_;
  bool valid_ = true;
};

int infinity_sign(std::string_view text) {
  return static_cast<int>(text == "infinity") - static_cast<int>(text == "-infinity");
}

std::optional<std::int64_t> exact_count(const Moment& moment, int digits) {
  const std::int64_t unit = counts_per_second(kClockDigits - digits);
  const Int128 count = moment.nanoseconds / unit;
  if (moment.is_rounded || count * unit != moment.nanoseconds || count >= INT64_MAX || count <= -INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(count);
}

void append_padded(std::uint64_t number, int width, std::string& out) {
  std::array<char, 20> digits{};
  char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  for (auto size = end - digits.data(); size < width; ++size) out += '0';
  for (const char* digit = digits.data(); digit != end; ++digit) out += *digit;
}

}  // namespace

void append_finite_date(std::int64_t days, std::string& out) {
  const std::chrono::year_month_day date(std::chrono::sys_days(std::chrono::days(days % kCycleDays)));
  const std::int64_t year = static_cast<int>(date.year()) + (days / kCycleDays * kCycleYears);
  if (year < 0 || year > 9999) out += year < 0 ? '-' : '+';
  append_padded(static_cast<std::uint64_t>(std::abs(year)), 4, out);
  append_padded(static_cast<unsigned>(date.month()), 2, out += '-');
  append_padded(static_cast<unsigned>(date.day()), 2, out += '-');
}

void use_database_year(std::string& text, std::size_t start) {
  int year = 1;
  const char* const first = text.data() + start;
  const auto size = static_cast<std::size_t>(std::from_chars(first, first + (text.size() - start), year).ptr - first);
  if (text[start] == '+') text.erase(start, 1);
  if (year > 0) return;
  std::string digits;
  append_padded(static_cast<std::uint64_t>(std::int64_t{1} - year), 4, digits);
  text.replace(start, size, digits).append(" BC");
}

std::int64_t counts_per_second(int digits) {
  std::int64_t counts = 1;
  for (int i = 0; i < digits; ++i) counts *= 10;
  return counts;
}

std::optional<Moment> parse_moment(std::string_view text) {
  if (const int sign = infinity_sign(text); sign != 0) return Moment{.infinity = sign};
  TimeScanner scanner(text);
  const std::int64_t seconds = scanner.days() * kDaySeconds;
  Moment moment;
  if (scanner.take('T') || scanner.take(' ') || scanner.take('t')) {
    moment = scanner.time_of_day();
    if (!scanner.finished()) moment.offset = scanner.offset_seconds();
  }
  moment.nanoseconds += Int128{seconds - moment.offset.value_or(0)} * kSecondNanoseconds;
  return scanner.finished() ? std::optional(moment) : std::nullopt;
}

std::optional<Moment> parse_clock(std::string_view text) {
  TimeScanner scanner(text);
  const Moment moment = scanner.time_of_day();
  return scanner.finished() && !text.ends_with('C') ? std::optional(moment) : std::nullopt;
}

std::optional<std::int32_t> parse_date(std::string_view text) {
  if (const int sign = infinity_sign(text); sign != 0) return sign * INT32_MAX;
  TimeScanner scanner(text);
  const std::int64_t days = scanner.days();
  if (!scanner.finished() || std::abs(days) >= INT32_MAX) return std::nullopt;
  return static_cast<std::int32_t>(days);
}

std::optional<std::int64_t> parse_time(std::string_view text, int digits) {
  const auto moment = parse_clock(text);
  return moment ? exact_count(*moment, digits) : std::nullopt;
}

std::optional<std::int64_t> parse_timestamp(std::string_view text, int digits, bool zoned) {
  const auto moment = parse_moment(text);
  if (moment && moment->infinity != 0) return moment->infinity * INT64_MAX;
  return moment && moment->has_clock && moment->offset.has_value() == zoned ? exact_count(*moment, digits) : std::nullopt;
}

void append_date(std::int64_t days, std::string& out) {
  if (days != INT32_MAX && days != -INT32_MAX) return append_finite_date(days, out);
  out += days > 0 ? "infinity" : "-infinity";
}

void append_time(std::int64_t count, int digits, std::string& out) {
  if (count < 0) out += '-';
  const std::uint64_t size = count < 0 ? 0 - static_cast<std::uint64_t>(count) : static_cast<std::uint64_t>(count);
  const auto unit = static_cast<std::uint64_t>(counts_per_second(digits));
  const std::uint64_t seconds = size / unit;
  append_padded(seconds / 3600, 2, out);
  append_padded(seconds / 60 % 60, 2, out += ':');
  append_padded(seconds % 60, 2, out += ':');
  if (digits > 0) append_padded(size % unit, digits, out += '.');
}

void append_timestamp(Int128 count, int digits, bool zoned, std::string& out) {
  if (count == INT64_MAX || count == -INT64_MAX) {
    out += count > 0 ? "infinity" : "-infinity";
    return;
  }
  const std::int64_t day = kDaySeconds * counts_per_second(digits);
  const auto time = static_cast<std::int64_t>(((count % day) + day) % day);
  append_finite_date(static_cast<std::int64_t>((count - time) / day), out);
  out += 'T';
  append_time(time, digits, out);
  if (zoned) out += 'Z';
}

}  // namespace sluice::values
