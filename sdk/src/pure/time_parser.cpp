// SPDX-License-Identifier: Apache-2.0
#include <sluice/time/time_parser.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <string>

namespace sluice {
namespace {

constexpr std::array<std::string_view, 12> kLowercaseMonths{"january", "february", "march",     "april",   "may",      "june",
                                                            "july",    "august",   "september", "october", "november", "december"};
constexpr std::array<std::string_view, 7> kLowercaseWeekdays{"sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"};

bool is_among(char c, std::string_view choices) {
  return std::ranges::find(choices, c) != choices.end();
}

bool starts_with_directive(std::string_view pattern, std::string_view directives) {
  return pattern.size() >= 2 && pattern[0] == '%' && is_among(pattern[1], directives);
}

// Takes the parts of a time off the front of a text. After a mismatch, finish() returns nothing.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) {}

  void rfc3339() {
    parts_.year = number(4, 4, 0, 9999);
    require(take("-"));
    parts_.month = number(2, 2, 1, 12);
    require(take("-"));
    parts_.day = number(2, 2, 1, 31);
    require(take("Tt "));
    parts_.hour = number(2, 2, 0, 23);
    require(take(":"));
    parts_.minute = number(2, 2, 0, 59);
    require(take(":"));
    parts_.second = number(2, 2, 0, 60);
    if (take(".")) fraction();
    offset();
  }

  void match(std::string_view pattern) {
    while (ok_ && !pattern.empty()) {
      const char c = pattern.front();
      pattern.remove_prefix(1);
      if (c == '%' && !pattern.empty()) {
        const char name = pattern.front();
        pattern.remove_prefix(1);
        const bool before_number = starts_with_directive(pattern, "YymdejHIMSfFT");
        directive(name, before_number || after_number_);
        after_number_ = before_number && is_among(name, "YymdejHIMSf");
      } else if (c == ' ') {
        pattern.remove_prefix(std::min(pattern.find_first_not_of(' '), pattern.size()));
        require(take(" \t") || starts_with_directive(pattern, "pzZ"));
        rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t"), rest_.size()));
      } else if (is_among(c, ".,") && starts_with_directive(pattern, "f")) {
        pattern.remove_prefix(2);
        if (take({&c, 1})) fraction();
      } else {
        require(take({&c, 1}));
      }
    }
  }

  [[nodiscard]] std::optional<TimeParts> finish() {
    if (is_pm_ && twelve_hours_) parts_.hour = parts_.hour % 12 + (*is_pm_ ? 12 : 0);
    if (is_pm_) require(*is_pm_ == (parts_.hour >= 12));
    return ok_ && rest_.empty() ? std::optional(parts_) : std::nullopt;
  }

 private:
  // `packed`: the number touches another one, so only its full width tells where it ends.
  void directive(char name, bool packed) {
    const auto short_number = [&](std::size_t width, int min, int max) {
      const bool padded = take(" ");
      return number(packed && !padded ? width : 1, packed && padded ? width - 1 : width, min, max);
    };
    // clang-format off
    switch (name) {
      case 'Y': parts_.year = number(4, 4, 0, 9999); break;
      case 'y': parts_.year = (number(2, 2, 0, 99) + 31) % 100 + 1969; break;
      case 'm': parts_.month = short_number(2, 1, 12); break;
      case 'd': case 'e': parts_.day = short_number(2, 1, 31); break;
      case 'j': parts_.day_of_year = short_number(3, 1, 366); break;
      case 'b': case 'B': parts_.month = english_name(kLowercaseMonths) + 1; break;
      case 'a': case 'A': parts_.weekday = english_name(kLowercaseWeekdays); break;
      case 'H': parts_.hour = short_number(2, 0, 23); break;
      case 'I': parts_.hour = short_number(2, 1, 12); twelve_hours_ = true; break;
      case 'p': is_pm_ = take_word("pm"); require(*is_pm_ || take_word("am")); break;
      case 'M': parts_.minute = number(2, 2, 0, 59); break;
      case 'S': parts_.second = number(2, 2, 0, 60); break;
      case 'f': fraction(); break;
      case 'z': offset(); break;
      case 'Z': zone(); break;
      case 'F': match("%Y-%m-%d"); break;
      case 'T': match("%H:%M:%S"); break;
      default: require(name == '%' && take("%"));
    }
    // clang-format on
  }

  int number(std::size_t digits_min, std::size_t digits_max, int min, int max) {
    int value = 0;
    std::size_t digits = 0;
    for (; digits < digits_max && at_digit(); ++digits, rest_.remove_prefix(1)) value = value * 10 + (rest_.front() - '0');
    require(digits >= digits_min && value >= min && value <= max);
    return value;
  }

  void fraction() {
    require(at_digit());
    parts_.nanoseconds = 0;
    for (int scale = 100'000'000; at_digit(); scale /= 10) parts_.nanoseconds += number(1, 1, 0, 9) * scale;
  }

  void offset() {
    take(" ");
    parts_.offset = 0;
    if (take("Zz")) return;
    const int sign = rest_.starts_with('-') ? -1 : 1;
    require(take("+-"));
    const int hours = number(2, 2, 0, 23);
    const int minutes = take(":") || at_digit() ? number(2, 2, 0, 59) : 0;
    parts_.offset = sign * (hours * 3600 + minutes * 60);
  }

  void zone() {
    const auto is_letter = [](char c) { return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'); };
    const std::string_view name(rest_.begin(), std::ranges::find_if_not(rest_, is_letter));
    rest_.remove_prefix(name.size());
    if (name.empty()) {
      offset();
    } else if (name == "UTC" || name == "GMT" || name == "Z") {
      parts_.offset = parts_.offset.value_or(0);
    } else {
      parts_.zone = name;
    }
  }

  // The index of a name that is written in full or with its first three letters.
  int english_name(std::span<const std::string_view> names) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (!take_word(names[i].substr(0, 3))) continue;
      take_word(names[i].substr(3));
      return static_cast<int>(i);
    }
    require(false);
    return 0;
  }

  bool take_word(std::string_view lowercase) {
    if (!std::ranges::equal(rest_.substr(0, lowercase.size()), lowercase, [](char c, char lower) { return (c | 0x20) == lower; }))
      return false;
    rest_.remove_prefix(lowercase.size());
    return true;
  }

  bool take(std::string_view choices) {
    if (rest_.empty() || !is_among(rest_.front(), choices)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  [[nodiscard]] bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  void require(bool condition) { ok_ = ok_ && condition; }

  std::string_view rest_;
  TimeParts parts_;
  std::optional<bool> is_pm_;
  bool twelve_hours_ = false;
  bool after_number_ = false;
  bool ok_ = true;
};

// `used` has the letter of each directive.
std::string_view reading_problem(const std::string& used) {
  const auto count = [&](std::string_view names) { return std::ranges::count_if(used, [&](char c) { return is_among(c, names); }); };
  const auto has = [&](std::string_view names) { return count(names) > 0; };
  for (const std::string_view part : {"YyF", "mbBF", "deF", "j", "aA", "HIT", "p", "MT", "ST", "f", "z", "Z"}) {
    if (count(part) > 1) return "the time pattern reads one part twice; %m is the month and %M is the minute";
  }
  if (has("de") && !has("mbB")) return "the time pattern has a day but no month; %m is the month and %M is the minute";
  if (has("M") && !has("HI")) return "the time pattern has minutes but no hour; %m is the month and %M is the minute";
  if (has("S") && !has("M")) return "the time pattern has seconds but no minutes; %m is the month and %M is the minute";
  if (has("f") && !has("ST")) return "the time pattern has a fraction of a second but no seconds: add %S";
  if (has("I") && !has("p")) return "%I counts 12 hours, so the time pattern needs %p; use %H for 24 hours";
  if (has("p") && !has("HIT")) return "the time pattern has %p but no hour: add %I";
  if (!has("deFj") && (!has("Yy") || has("HITaA"))) return "the time pattern needs a date, such as %Y-%m-%d or %b %e";
  return {};
}

}  // namespace

std::optional<std::int64_t> TimeParts::local_seconds(int in_year) const {
  namespace chrono = std::chrono;
  const chrono::year whole_year(in_year);
  const chrono::year_month_day written = whole_year / month.value_or(1) / day.value_or(1);
  if (!written.ok()) return std::nullopt;
  const chrono::sys_days date =
      day_of_year ? chrono::sys_days(whole_year / 1 / 1) + chrono::days(*day_of_year - 1) : chrono::sys_days(written);
  if (day_of_year) {
    const chrono::year_month_day counted(date);
    if (counted.year() != whole_year || (month && counted.month() != written.month()) || (day && counted != written)) return std::nullopt;
  }
  if (weekday && static_cast<int>(chrono::weekday(date).c_encoding()) != *weekday) return std::nullopt;
  return chrono::seconds(date.time_since_epoch()).count() + hour * 3600 + minute * 60 + second;
}

std::optional<UnixTime> parse_rfc3339_time(std::string_view text) {
  TimeScanner scanner(text);
  scanner.rfc3339();
  const auto parts = scanner.finish();
  const auto local = parts ? parts->local_seconds(*parts->year) : std::nullopt;
  if (!local || !parts->allows(*local - *parts->offset)) return std::nullopt;
  return UnixTime{*local - *parts->offset, parts->nanoseconds};
}

std::optional<TimeParts> parse_time_parts(std::string_view text, std::string_view pattern) {
  TimeScanner scanner(text);
  scanner.match(pattern);
  return scanner.finish();
}

std::string_view time_pattern_problem(std::string_view pattern, bool reading) {
  std::string used;
  for (std::size_t at = pattern.find('%'); at != std::string_view::npos; at = pattern.find('%', at + 2)) {
    if (!starts_with_directive(pattern.substr(at), "YymdejbBaAHIpMSfzZFT%"))
      return "a time pattern can use only %Y %y %m %d %e %j %b %B %a %A %H %I %p %M %S %f %z %Z %F %T and %%";
    used += pattern[at + 1];
  }
  return reading ? reading_problem(used) : std::string_view();
}

}  // namespace sluice
