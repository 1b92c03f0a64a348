// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/name_dates.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <optional>

#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

// A form's groups are the date's text and then its parts. `parts` names them: y, m, d, n for a month's name, and ? for a number whose
// meaning depends on the order.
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
  std::array<int, 3> known = {};  // the year, month and day; 0 if missing or open
  std::vector<int> open = {};     // the numbers whose meaning depends on the order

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

bool starts_date_with_year(std::string_view name) {
  // The group takes a date that ends with its year, which a time of day may follow: 31-03-2026-10-30.
  static const RE2 pattern(R"((?:^|\D)(?:(\d\d[-._]\d\d[-._](?:19|20)\d\d\D)|(?:19|20)\d\d[-._/ ]?[01]\d[-._/ ]?[0-3]\d))", RE2::Latin1);
  re2::StringPiece year_last;
  return RE2::PartialMatch(re2::StringPiece(name.data(), name.size()), pattern, &year_last) && year_last.empty();
}

// The first form that matches decides. A date of numbers that starts with its year needs no rewriting.
std::optional<NameDate> find_name_date(std::string_view name) {
  if (starts_date_with_year(name)) return std::nullopt;
  static const NameDateForm forms[] = {{"Y~N~D", "ynd"}, {"D~N~Y", "dny"}, {"N~D~Y", "ndy"}, {"D-D-Y", "??y"},     {"D[.]D[.]Y", "??y"},
                                       {"D_D_Y", "??y"}, {"D D Y", "??y"}, {"D/D/Y", "??y"}, {"TTY", "??y"},       {"N~Y", "ny"},
                                       {"Y~N", "yn"},    {"D~N~T", "dny"}, {"T-T-T", "???"}, {"T[.]T[.]T", "???"}, {"T_T_T", "???"},
                                       {"Y[-._]D", ""},  {"D~N", "dn"},    {"N~D", "nd"},    {"N", "n"},           {"T[-._]Y", "my"}};
  const re2::StringPiece text(name.data(), name.size());
  for (const NameDateForm& form : forms) {
    std::array<re2::StringPiece, 5> groups;
    if (!form.pattern.Match(text, 0, text.size(), RE2::UNANCHORED, groups.data(), form.pattern.NumberOfCapturingGroups() + 1)) continue;
    if (form.parts.empty()) return std::nullopt;
    const auto begin = static_cast<std::size_t>(groups[1].data() - name.data());
    NameDate date{begin, begin + groups[1].size()};
    for (std::size_t i = 0; i < form.parts.size(); ++i) {
      const std::string_view part(groups[i + 2].data(), groups[i + 2].size());
      int number = form.parts[i] == 'n' ? month_of_name(part) : 0;
      std::from_chars(part.data(), part.data() + part.size(), number);
      if (form.parts[i] == '?') date.open.push_back(number);
      if (form.parts[i] != '?') date.known[form.parts[i] == 'y' ? 0 : form.parts[i] == 'd' ? 2 : 1] = number;
    }
    return date;
  }
  return std::nullopt;
}

std::string series_of_name(std::string_view name) {
  std::string series(name);
  std::erase_if(series, is_ascii_digit);
  return series;
}

}  // namespace

NameDates::NameDates(const std::vector<std::string>& names) {
  std::vector<std::optional<NameDate>> dates(names.size());
  std::ranges::transform(names, dates.begin(), find_name_date);
  std::pair<int, int> best(0, 0);  // the dates that fit, and their span as a negative number
  for (const unsigned order : {kYearFirst, kDayFirst, kMonthFirst}) {
    int fitting = 0;
    int first = INT_MAX;
    int last = 0;
    for (const std::optional<NameDate>& date : dates) {
      const auto parts = date && !date->open.empty() ? date->in_order(order) : std::nullopt;
      if (!parts) continue;
      const int day = ((((*parts)[0] * 12) + (*parts)[1]) * 31) + (*parts)[2];
      ++fitting;
      first = std::min(first, day);
      last = std::max(last, day);
    }
    if (fitting == 0 || std::pair(fitting, first - last) <= best) continue;
    best = {fitting, first - last};
    order_ = order;
  }
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::optional<NameDate>& date = dates[i];
    if (date ? !date->in_order(order_) : !starts_date_with_year(names[i])) undated_.insert(series_of_name(names[i]));
  }
}

std::string NameDates::sortable(std::string_view name) const {
  const std::optional<NameDate> date = undated_.contains(series_of_name(name)) ? std::nullopt : find_name_date(name);
  const auto parts = date ? date->in_order(order_) : std::nullopt;
  if (!date || !parts) return std::string(name);
  return fmt::format("{}{}-{}-{}{}", name.substr(0, date->begin), (*parts)[0], (*parts)[1], (*parts)[2], name.substr(date->end));
}

}  // namespace sluice::readers
