// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::http_source {

// Such values of equal length compare as text. Opaque IDs have no visible order.
inline bool looks_like_number_or_time(std::string_view value) {
  return value.find_first_not_of("0123456789-:.+TZ ") == std::string_view::npos;
}

// The first and the last two distinct cursor values of consecutive records. A missing value is empty.
class CursorRange {
 public:
  void add(std::string_view value) {
    if (value.empty() || value == last_) return;
    if (first_.empty()) first_ = value;
    previous_.swap(last_);
    last_ = value;
  }
  void append(const CursorRange& later) {
    add(later.first_);
    add(later.previous_);
    add(later.last_);
  }

  [[nodiscard]] const std::string& last() const { return last_; }
  [[nodiscard]] const std::string& previous() const { return previous_; }
  // A value from which a new request misses no unread record, even with an exclusive filter. More records may share the last value, so it
  // is the one before. Empty unless the values are ascending integers or timestamps.
  [[nodiscard]] std::string resume_value() const {
    const std::string both = first_ + last_;
    const bool integers = both.find_first_not_of("0123456789") == std::string::npos;
    const bool timestamps = looks_like_number_or_time(both) && first_.find('-') == 4;
    const bool ascends = integers && first_.size() != last_.size() ? first_.size() < last_.size() : first_ < last_;
    return (integers || timestamps) && ascends ? previous_ : "";
  }

 private:
  std::string first_;
  std::string previous_;
  std::string last_;
};

}  // namespace sluice::http_source
