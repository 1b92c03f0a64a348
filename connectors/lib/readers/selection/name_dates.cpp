// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/name_dates.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <optional>
#include <utility>

#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

// A form's groups are the date's text and then its parts. `parts` names them: y, m, d, n for a month's name, and ? for a number whose
// meaning depends on the order. A form without them sorts as it is.
struct NameDateForm {
  RE2 pattern;
  std::string_view parts;

  NameDateForm(std::string_view date, std::string_view names) : pattern(expanded(date), options()), parts(names) {}

  static RE2::Options options() {
    RE2::Options options(RE2::Latin1);
    options.set_case_sensitive(false);
    return options;
  }

  // A number must not be part of a longer one, nor a month's name part of a word.
  static std::string expanded(std::string_view date) {
    const auto boundary = [](char end) { return end == 'N' ? "[^a-z]" : "\\D"; };
    std::string text;
    for (const char c : date) {
      text += c == 'Y'   ? "((?:19|20)\\d\\d)"
              : c == 'D' ? "(\\d\\d?)"
              : c == 'T' ? "(\\d\\d)"
              : c == 'N' ? "(jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?|"
                           "nov(?:ember)?|dec(?:ember)?)"
              : c == '~' ? "[-._ ,/]{0,2}"
                         : std::string(1, c);
    }
    return fmt::format("(?:^|{})({})(?:$|{})", boundary(date.front()), text, boundary(date.back()));
  }
};

struct NameDate {
  std::size_t begin = 0;
  std::size_t end = 0;
  bool is_sortable = false;       // it has only numbers, and starts with the year
  std::array<int, 3> known = {};  // the year, month and day; 0 if missing or open
  std::vector<int> open = {};     // the numbers whose meaning depends on the order

  [[nodiscard]] bool lacks_year() const { return !is_sortable && open.empty() && known[0] == 0; }

  [[nodiscard]] std::optional<std::array<int, 3>> in_order(unsigned order) const {
    std::array<int, 3> date = known;
    if (!open.empty()) {
      if (order == 0 || (order == kYearFirst && open.size() == 2)) return std::nullopt;
      if (open.size() == 3) date[0] = 2000 + (order == kYearFirst ? open[0] : open[2]);
      date[1] = open[order == kMonthFirst ? 0 : 1];
      date[2] = open[order == kYearFirst ? 2 : order == kMonthFirst ? 1 : 0];
    }
    return date[1] >= 1 && date[1] <= 12 && (date[2] >= 1 || open.empty()) && date[2] <= 31 ? std::optional(date) : std::nullopt;
  }
};

std::optional<NameDate> match_name_date(const NameDateForm& form, std::string_view name) {
  std::array<re2::StringPiece, 5> groups;
  if (!form.pattern.Match({name.data(), name.size()}, 0, name.size(), RE2::UNANCHORED, groups.data(),
                          form.pattern.NumberOfCapturingGroups() + 1))
    return std::nullopt;
  const auto begin = static_cast<std::size_t>(groups[1].data() - name.data());
  NameDate date{begin, begin + groups[1].size(), form.parts.empty()};
  for (std::size_t i = 0; i < form.parts.size(); ++i) {
    const std::string_view part(groups[i + 2].data(), groups[i + 2].size());
    int number = form.parts[i] == 'n' ? month_of_name(part) : 0;
    std::from_chars(part.data(), part.data() + part.size(), number);
    if (form.parts[i] == '?') date.open.push_back(number);
    if (form.parts[i] != '?') date.known[form.parts[i] == 'y' ? 0 : form.parts[i] == 'd' ? 2 : 1] = number;
  }
  return date;
}

// A time of day can make a second date of the year, as in 31-03-2026_0930, so the leftmost whole date counts.
std::optional<NameDate> find_name_date(std::string_view name) {
  static const NameDateForm whole[] = {{"Y~[01]\\d~[0-3]\\d+", ""}, {"Y~N~D", "ynd"}, {"D~N~Y", "dny"}, {"N~D~Y", "ndy"}, {"D-D-Y", "??y"},
                                       {"D[.]D[.]Y", "??y"},        {"D_D_Y", "??y"}, {"D D Y", "??y"}, {"D/D/Y", "??y"}, {"TTY", "??y"}};
  static const NameDateForm partial[] = {{"N~Y", "ny"},        {"Y~N", "yn"},    {"D~N~T", "dny"}, {"T-T-T", "???"},
                                         {"T[.]T[.]T", "???"}, {"T_T_T", "???"}, {"Y[-._]D", ""},  {"D~N", "dn"},
                                         {"N~D", "nd"},        {"N", "n"},       {"T[-._]Y", "my"}};
  std::optional<NameDate> first;
  for (const NameDateForm& form : whole) {
    if (std::optional<NameDate> date = match_name_date(form, name); date && (!first || date->begin < first->begin)) first = std::move(date);
  }
  for (std::size_t i = 0; !first && i < std::size(partial); ++i) first = match_name_date(partial[i], name);
  return first;
}

std::string series_of_name(std::string_view name) {
  std::string series(name);
  std::erase_if(series, is_ascii_digit);
  return series;
}

unsigned closest_date_order(const std::vector<NameDate>& dates) {
  unsigned chosen = 0;
  std::pair<int, int> best(0, 0);  // the dates that fit, and their span as a negative number
  for (const unsigned order : {kYearFirst, kDayFirst, kMonthFirst}) {
    int fitting = 0;
    int first = INT_MAX;
    int last = 0;
    for (const NameDate& date : dates) {
      const auto parts = date.open.empty() ? std::nullopt : date.in_order(order);
      if (!parts) continue;
      const int day = ((((*parts)[0] * 12) + (*parts)[1]) * 31) + (*parts)[2];
      ++fitting;
      first = std::min(first, day);
      last = std::max(last, day);
    }
    if (fitting == 0 || std::pair(fitting, first - last) <= best) continue;
    best = {fitting, first - last};
    chosen = order;
  }
  return chosen;
}

}  // namespace

NameDates::NameDates(const std::vector<std::string>& names) {
  std::vector<NameDate> dates;
  std::vector<std::string_view> dated;
  std::set<int> months;  // of the dates without a year, like `numbers`
  std::set<int> numbers;
  for (const std::string& name : names) {
    std::optional<NameDate> date = find_name_date(name);
    if (!date) undated_.insert(series_of_name(name));
    if (!date || date->is_sortable) continue;
    if (date->lacks_year()) {
      months.insert(date->known[1]);
      numbers.insert(date->known[2]);
    }
    dates.push_back(*std::move(date));
    dated.emplace_back(name);
  }
  order_ = closest_date_order(dates);
  for (std::size_t i = 0; i < dates.size(); ++i) {
    if (!dates[i].in_order(order_)) undated_.insert(series_of_name(dated[i]));
  }
  if (months.empty()) return;
  constexpr int kShortYearMin = 20;
  has_short_years_ = *numbers.begin() >= kShortYearMin && *numbers.rbegin() - *numbers.begin() < std::ssize(months);
  int previous = *months.rbegin() - 12;
  for (int widest = 0; const int month : months) {
    if (month - previous > widest) first_month_ = month;
    widest = std::max(widest, month - std::exchange(previous, month));
  }
}

std::string NameDates::sortable(std::string_view name) const {
  const std::optional<NameDate> date = undated_.contains(series_of_name(name)) ? std::nullopt : find_name_date(name);
  const auto parts = date ? date->in_order(order_) : std::nullopt;
  if (!date || !parts) return std::string(name);
  auto [year, month, day] = *parts;
  if (date->lacks_year()) year = has_short_years_ ? day : static_cast<int>(month < first_month_);
  return fmt::format("{}{}-{}-{}{}", name.substr(0, date->begin), year, month, day, name.substr(date->end));
}

}  // namespace sluice::readers
