// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::readers {

enum class Quoting : std::uint8_t { kAuto, kDouble, kNone };

constexpr auto enum_names(Quoting) {
  return std::to_array<EnumName<Quoting>>({{"auto", Quoting::kAuto}, {"double", Quoting::kDouble}, {"none", Quoting::kNone}});
}

enum class DateOrder : std::uint8_t { kAuto, kDmy, kMdy, kYmd };

constexpr auto enum_names(DateOrder) {
  using enum DateOrder;
  return std::to_array<EnumName<DateOrder>>({{"auto", kAuto}, {"dmy", kDmy}, {"mdy", kMdy}, {"ymd", kYmd}});
}

enum class DecimalSeparator : std::uint8_t { kAuto, kPoint, kComma };

constexpr auto enum_names(DecimalSeparator) {
  using enum DecimalSeparator;
  return std::to_array<EnumName<DecimalSeparator>>({{"auto", kAuto}, {"point", kPoint}, {"comma", kComma}});
}

// The `csv` table of a connector's settings.
struct CsvOptions {
  std::string delimiter = "auto";
  std::uint32_t header_line = 0;  // 0 = detect
  std::vector<std::string> columns = {};
  Quoting quoting = Quoting::kAuto;
  std::string escape = {};
  std::vector<std::string> null_values = {};
  bool keep_bad_rows = false;
  bool infer_types = false;
  bool survey = false;
  DateOrder date_order = DateOrder::kAuto;
  DecimalSeparator decimal_separator = DecimalSeparator::kAuto;

  static void bind(Binding<CsvOptions>& b);
  // Throws ConfigError. `used` tells whether the connector can read CSV.
  void check(bool used) const;
  bool operator==(const CsvOptions&) const = default;
};

}  // namespace sluice::readers
