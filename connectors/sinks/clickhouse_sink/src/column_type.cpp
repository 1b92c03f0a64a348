// SPDX-License-Identifier: Apache-2.0
#include "column_type.hpp"

#include <algorithm>
#include <array>
#include <cfloat>
#include <charconv>
#include <cmath>
#include <tuple>
#include <utility>

#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>

#include "sql_text.hpp"

namespace sluice::clickhouse_sink {
namespace {

struct IntegerLimits {
  std::string_view bits;
  std::string_view lowest;
  std::string_view highest;
  std::string_view highest_unsigned;
};

constexpr auto kIntegerLimits =
    std::to_array<IntegerLimits>({{"8", "128", "127", "255"},
                                  {"16", "32768", "32767", "65535"},
                                  {"32", "2147483648", "2147483647", "4294967295"},
                                  {"64", "9223372036854775808", "9223372036854775807", "18446744073709551615"},
                                  {"128", "170141183460469231731687303715884105728", "170141183460469231731687303715884105727",
                                   "340282366920938463463374607431768211455"},
                                  {"256", "57896044618658097711785492504343953926634992332820282019728792003956564819968",
                                   "57896044618658097711785492504343953926634992332820282019728792003956564819967",
                                   "115792089237316195423570985008687907853269984665640564039457584007913129639935"}});

// The position of the last digit that is not 0, counted from the decimal point.
std::int64_t decimal_places(std::string_view text) {
  text = text.substr(0, text.find_first_not_of("0123456789.eE+-"));
  return values::split_number(text, values::NumberSyntax::kSql).value_or(values::Number()).scale();
}

bool overflows_float(std::string_view number, bool is_single) {
  constexpr double kRoundsToInfinity = 0x1.ffffffp127;
  double value = 0;
  if (std::from_chars(number.data(), number.data() + number.size(), value).ec == std::errc::result_out_of_range) {
    return decimal_places(number) <= 0;
  }
  return is_single && std::isfinite(value) && value >= kRoundsToInfinity;
}

// The server reads 30 February as a day in March.
bool is_past_end_of_month(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;
  if (text.size() < kDateBytes || text[4] != '-' || text[7] != '-') return false;
  const std::string_view day = text.substr(8, 2);
  return (day == "29" || day == "30" || day == "31") && !values::parse_date(text.substr(0, kDateBytes));
}

}  // namespace

ColumnType::ColumnType(std::string_view text, Options options, std::size_t depth) {
  if (depth > kJsonNestingMax) return;
  const std::string_view name = text.substr(0, text.find('('));
  std::vector<std::string_view> arguments = arguments_of(text);
  const auto nested = [&](std::string_view type) { return ColumnType(type, options, depth + 1); };
  const std::string_view bits = name.substr(std::min(name.find_first_of("0123456789"), name.size()));
  const std::string_view family = name.substr(0, name.size() - bits.size());
  const auto limits = std::ranges::find(kIntegerLimits, bits, &IntegerLimits::bits);  // NOLINT(readability-qualified-auto)
  if (!arguments.empty() && (name == "Nullable" || name == "LowCardinality" || name == "SimpleAggregateFunction")) {
    *this = nested(arguments.back());
    nullable_ = nullable_ || name == "Nullable";
  } else if ((name == "Array" && arguments.size() == 1) || (name == "Map" && arguments.size() == 2) || name == "Tuple") {
    kind_ = name == "Array" ? Kind::kArray : Kind::kTuple;
    if (name == "Map") kind_ = Kind::kMap;
    for (std::string_view& argument : arguments) {
      std::string element_name = take_element_name(argument);
      elements_.emplace_back(nested(argument)).name_ = std::move(element_name);
    }
  } else if (name == "Nested") {
    *this = nested("Array(Tuple" + std::string(text.substr(name.size())) + ')');
  } else if (limits != kIntegerLimits.end() && (family == "Int" || family == "Enum")) {
    kind_ = family == "Int" ? Kind::kInteger : Kind::kEnum;
    lowest_ = limits->lowest;
    highest_ = limits->highest;
  } else if (limits != kIntegerLimits.end() && family == "UInt") {
    kind_ = Kind::kInteger;
    highest_ = limits->highest_unsigned;
  } else if (name == "Date" || name == "DateTime") {
    kind_ = Kind::kTime;
    highest_ = name == "Date" ? "65535" : "4294967295";
    scale_ = name == "Date" ? -1 : 0;
  } else if (name == "Date32") {
    kind_ = Kind::kTime;
    scale_ = -1;
  } else if (name == "DateTime64" && !arguments.empty()) {
    kind_ = Kind::kTime;
    std::from_chars(arguments.front().data(), arguments.front().data() + arguments.front().size(), scale_);
    if (options.numbers_are_seconds) {
      // The years 0 to 9999.
      lowest_ = "62167219200";
      highest_ = "253402300799";
    }
  } else if (family == "Decimal" && !arguments.empty() && !options.truncate_decimals) {
    kind_ = Kind::kDecimal;
    std::from_chars(arguments.back().data(), arguments.back().data() + arguments.back().size(), scale_);
  } else if (name == "Float32") {
    kind_ = Kind::kFloat32;
  } else if (name == "Float64") {
    kind_ = Kind::kFloat64;
  } else if (family == "Decimal") {
    kind_ = Kind::kOtherNumber;
  }
  truncate_times_ = options.truncate_times;
  is_exact_ = options.is_exact;
  if (name == "Variant" || name == "Dynamic") nullable_ = true;
}

Loss ColumnType::loss_of(JsonValue value) const {
  const JsonKind kind = value.kind();
  if (kind == JsonKind::kNull) return nullable_ ? Loss::kNone : Loss::kNull;
  if (kind_ == Kind::kTime && (kind == JsonKind::kNumber || kind == JsonKind::kString)) return loss_of_time(value);
  // Text in an enum is not a number.
  if (kind == JsonKind::kString && kind_ == Kind::kEnum) return Loss::kNone;
  if (kind == JsonKind::kNumber || kind == JsonKind::kString) return loss_of_text(value.text());
  if (kind_ == Kind::kTuple) return loss_of_tuple(value);
  Loss worst = Loss::kNone;
  if (kind_ == Kind::kArray && kind == JsonKind::kArray) {
    for (const JsonValue item : value) worst = std::max(worst, elements_[0].loss_of(item));
  } else if (kind_ == Kind::kMap && kind == JsonKind::kObject) {
    for (const JsonValue item : value) worst = std::max({worst, elements_[0].loss_of_text(item.key()), elements_[1].loss_of(item)});
  }
  return worst;
}

Loss ColumnType::loss_of_time(JsonValue value) const {
  std::string_view text = value.text();
  if (value.kind() == JsonKind::kNumber && loss_of_text(text) != Loss::kNone) return Loss::kTimeRange;
  if (is_past_end_of_month(text)) return Loss::kNoSuchDay;
  if (truncate_times_) return Loss::kNone;
  bool cut = false;
  if (const std::size_t colon = text.find(':'); colon != std::string_view::npos) {
    text.remove_prefix(colon - std::min<std::size_t>(colon, 2));
    const std::string_view clock = take_all(text, "0123456789:.");
    const std::string_view seconds = clock.substr(clock.rfind(':') + 1);
    cut = scale_ < 0 ? clock.find_first_not_of("0:.") != std::string_view::npos : decimal_places(seconds) > scale_;
  } else if (value.kind() == JsonKind::kNumber || std::ranges::count(text, '.') == 1) {
    (void)take_all(text, "+-");
    cut = decimal_places(text) > std::max(scale_, 0);
  }
  return !cut ? Loss::kNone : is_exact_ ? Loss::kRounded : Loss::kTimeDigits;
}

Loss ColumnType::loss_of_tuple(JsonValue value) const {
  Loss worst = Loss::kNone;
  auto next = elements_.begin();
  for (const JsonValue item : value) {
    const auto element = value.kind() == JsonKind::kObject ? std::ranges::find(elements_, item.key(), &ColumnType::name_) : next;
    if (element == elements_.end()) continue;
    worst = std::max(worst, element->loss_of(item));
    next = element + 1;
  }
  return worst;
}

Loss ColumnType::loss_of_text(std::string_view text) const {
  if (kind_ == Kind::kOther) return Loss::kNone;
  const std::string_view limit = take_all(text, "+-").ends_with('-') ? lowest_ : highest_;
  if (text.empty() && kind_ != Kind::kEnum && kind_ != Kind::kTime) return Loss::kEmptyNumber;
  if (kind_ == Kind::kDecimal) return decimal_places(text) > scale_ ? Loss::kDecimalDigits : Loss::kNone;
  if (kind_ == Kind::kFloat32 || kind_ == Kind::kFloat64) {
    const bool is_single = kind_ == Kind::kFloat32;
    const bool may_overflow =
        is_single || text.size() > DBL_MAX_10_EXP || std::ranges::any_of(text, [](char c) { return c == 'e' || c == 'E'; });
    if (may_overflow && overflows_float(text, is_single)) return Loss::kRange;
    if (!is_exact_ || !values::split_number(text)) return Loss::kNone;
    return (is_single ? values::parse_float(text).has_value() : values::parse_double(text).has_value()) ? Loss::kNone : Loss::kRounded;
  }
  if (highest_.empty()) return Loss::kNone;
  (void)take_all(text, "0");
  const std::string_view digits = take_all(text, "0123456789");
  if (std::tuple(digits.size(), digits) <= std::tuple(limit.size(), limit)) return Loss::kNone;
  return kind_ == Kind::kTime ? Loss::kTimeRange : Loss::kRange;
}

}  // namespace sluice::clickhouse_sink
