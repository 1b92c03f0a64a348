// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::clickhouse_sink {

// How the server would change a value without an error, from the least to the most serious.
enum class Loss : std::uint8_t { kNone, kTimeDigits, kNull, kEmptyNumber, kNoSuchDay, kRounded, kDecimalDigits, kTimeRange, kRange };

// Finds the JSON values that a column does not store unchanged. A value that the server rejects itself is left to the server.
class ColumnType {
 public:
  struct Options {
    bool numbers_are_seconds = false;  // in a DateTime64 column, and not ticks
    bool truncate_decimals = false;
    bool truncate_times = false;
    bool is_exact = false;  // dropping the digits of a float or a time is Loss::kRounded
  };

  // `text` is a type as DESCRIBE TABLE prints it. An unknown or malformed type accepts every value.
  ColumnType(std::string_view text, Options options) : ColumnType(text, options, 0) {}

  // The most serious loss anywhere in the value.
  [[nodiscard]] Loss loss_of(JsonValue value) const;

 private:
  enum class Kind : std::uint8_t { kOther, kInteger, kEnum, kTime, kFloat32, kFloat64, kOtherNumber, kDecimal, kArray, kMap, kTuple };

  ColumnType(std::string_view text, Options options, std::size_t depth);
  [[nodiscard]] Loss loss_of_text(std::string_view text) const;
  [[nodiscard]] Loss loss_of_time(JsonValue value) const;
  [[nodiscard]] Loss loss_of_tuple(JsonValue value) const;

  Kind kind_ = Kind::kOther;
  bool nullable_ = false;
  std::string_view lowest_ = "0";  // the digits of the limits, without a sign
  std::string_view highest_;
  bool truncate_times_ = false;
  bool is_exact_ = false;
  int scale_ = 0;     // -1 for a date
  std::string name_;  // in a named tuple
  std::vector<ColumnType> elements_;
};

}  // namespace sluice::clickhouse_sink
