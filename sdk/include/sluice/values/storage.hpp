// SPDX-License-Identifier: Apache-2.0
// What a destination's column can hold. docs/reference/column-types.md gives the rule for a value that does not fit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/values/value.hpp>

namespace sluice::values {

// In the order of growing loss.
enum class Fit : std::uint8_t {
  kExact,
  kRespelled,  // the value compares as at the source, but does not give the source's text back; this is not reported
  kRounded,    // the value has lost digits, or a detail such as an array's bounds
  kReplaced,   // the value or a part of it has become null, or the nearest end of the type's range
};

struct Storage {
  TypeKind kind = TypeKind::kString;
  int precision = 0;           // of a decimal; 0 means no limit
  int scale = 0;               // the fraction digits of a decimal with a precision, or of a time's seconds
  int significant_digits = 0;  // of a floating decimal, whose exponent then has the range of IEEE decimal128
  int count_digits = -1;       // unless negative, a timestamp may arrive as a count with this many fraction digits
  // The range of an integer, or of the count of a date, time or timestamp. For decoded JSON, `max` limits the nesting.
  std::int64_t min = INT64_MIN;
  std::int64_t max = INT64_MAX;
  bool has_non_finite = true;  // a float, double or decimal without a precision holds NaN and the infinities
  bool has_null = true;        // false for a list, map or struct that must be empty instead
  bool nests = false;          // a list takes any number of dimensions
  // As in Type. JSON stays text unless it has one child. It is then decoded into maps, lists, strings, booleans, int64 and doubles, and
  // the child stores the numbers that neither holds exactly.
  std::vector<Storage> children = {};
  std::vector<std::string> names = {};  // with kOther, the only texts that the column holds, if there are any
  // Applies a limit that only this destination has to a decoded value that is not null.
  Fit (*adjust)(Value& value) = nullptr;
  Notation notation = {};  // see with_notation

  // Holds every value of the type. A sink then narrows it.
  [[nodiscard]] static Storage of(const Type& type);
};

// Each row keeps the text of a value that does not fit in a string column, which the sink adds when it first needs it. The column is null
// in all other rows. Its name has this prefix and at most 63 bytes.
inline constexpr std::string_view kOriginalPrefix = "_sluice_original_";
[[nodiscard]] std::string original_column(std::string_view column);

}  // namespace sluice::values
