// SPDX-License-Identifier: Apache-2.0
// Rewrites the dates in file names, such as 31-03-2026.csv and sales-Mar-2026.csv, so that the names sort by time.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::readers {

class NameDates {
 public:
  NameDates() = default;
  // Chooses the order of day, month and year that fits most `names`. Among equals, it is the one that puts the dates closest together.
  explicit NameDates(const std::vector<std::string>& names);

  // Returns the name with its date as numbers, from the year to the day. A name without such a date stays as it is.
  [[nodiscard]] std::string sortable(std::string_view name) const;

 private:
  unsigned order_ = 0;            // a bit of spellings.hpp, or 0 if no order fits
  bool has_short_years_ = false;  // the number beside a month's name is a year, as in Dec-25
  int first_month_ = 1;           // of dates without a year; it follows the widest gap
  // Names without their digits. One name of the series has no date, so the numbers of the others may only look like dates.
  std::set<std::string> undated_;
};

}  // namespace sluice::readers
