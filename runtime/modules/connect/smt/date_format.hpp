// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::smt {

// Java's SimpleDateFormat in UTC and the US locale, with its Julian dates before 1582. Times are milliseconds since 1970.
// Everything throws DataError, including the constructor for a letter that is not implemented.
class DateFormat {
 public:
  explicit DateFormat(std::string_view pattern);

  [[nodiscard]] std::string write(std::int64_t time) const;
  // Lenient as Java is: month 13 is January of the next year, and text after the time is ignored.
  [[nodiscard]] std::int64_t read(std::string_view text) const;
  // Throws if the pattern is implemented only for write().
  void check_readable() const;

  struct Part {
    char letter = 0;        // or the character of a literal
    std::size_t count = 0;  // 0 for a literal
  };

 private:
  std::vector<Part> parts_;
};

}  // namespace sluice::smt
