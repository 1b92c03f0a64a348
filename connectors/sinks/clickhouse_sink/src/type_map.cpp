// SPDX-License-Identifier: Apache-2.0
#include "type_map.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

namespace sluice::clickhouse_sink {
namespace {

constexpr int kDecimalDigitsMax = 76;
constexpr int kMicroseconds = 6;
constexpr int kNanoseconds = 9;

// An array is a String, because ClickHouse's Array cannot be null, and has a fixed number of dimensions.
std::string bare_type_for(const Type& type) {
  switch (type.kind) {
    case TypeKind::kBool:
      return "Bool";
    case TypeKind::kInt16:
      return "Int16";
    case TypeKind::kInt32:
      return "Int32";
    case TypeKind::kInt64:
      return "Int64";
    case TypeKind::kFloat:
      return "Float32";
    case TypeKind::kDouble:
      return "Float64";
    case TypeKind::kDecimal:
      if (type.precision == 0 || type.precision > kDecimalDigitsMax) return "String";
      return fmt::format("Decimal({}, {})", type.precision, type.scale);
    case TypeKind::kUuid:
      return "UUID";
    case TypeKind::kDate:
      return "Date32";
    case TypeKind::kTimestamp:
    case TypeKind::kTimestampTz:
      return fmt::format("DateTime64({}, 'UTC')", std::clamp(type.scale, kMicroseconds, kNanoseconds));
    default:
      return "String";
  }
}

// The values of a number or time type.
struct Capacity {
  enum class Family : std::uint8_t { kOther, kInteger, kDecimal, kFloat, kTime };
  Family family = Family::kOther;
  int digits = 0;  // before the point
  int scale = 0;   // -1 for a date

  [[nodiscard]] bool is_exact() const { return family == Family::kInteger || family == Family::kDecimal; }
};

int number_after(std::string_view type, std::string_view mark) {
  const std::size_t at = type.find(mark);
  int number = 0;
  if (at != std::string_view::npos) std::from_chars(type.data() + at + mark.size(), type.data() + type.size(), number);
  return number;
}

Capacity capacity_of(std::string_view type) {
  using Family = Capacity::Family;
  if (type.starts_with("Int") || type.starts_with("UInt")) {
    constexpr double kDigitsPerBit = 0.30103;
    const int bits = number_after(type, "Int") - (type.starts_with('U') ? 0 : 1);
    return {.family = Family::kInteger, .digits = static_cast<int>(bits * kDigitsPerBit) + 1};
  }
  if (type.starts_with("Decimal(")) {
    const int scale = number_after(type, ", ");
    return {.family = Family::kDecimal, .digits = number_after(type, "(") - scale, .scale = scale};
  }
  if (type.starts_with("Float")) return {.family = Family::kFloat, .digits = number_after(type, "Float")};
  if (type.starts_with("Date")) return {.family = Family::kTime, .scale = type.starts_with("DateTime") ? number_after(type, "64(") : -1};
  return {};
}

// The same as changed_column_type, for bare types that differ.
std::optional<std::string> widened_type(std::string_view current, const std::string& wanted) {
  if (wanted == "String") return wanted;
  const Capacity has = capacity_of(current);
  const Capacity needs = capacity_of(wanted);
  if (has.is_exact() && needs.is_exact()) {
    // An integer type holds only some values of its last digit.
    const int spare = has.family == Capacity::Family::kInteger && needs.family == Capacity::Family::kDecimal ? 1 : 0;
    if (has.digits - spare >= needs.digits && has.scale >= needs.scale) return std::string(current);
    if (has.family == Capacity::Family::kInteger && has.family == needs.family) return wanted;
    const int scale = std::max(has.scale, needs.scale);
    return bare_type_for({.kind = TypeKind::kDecimal, .precision = std::max(has.digits, needs.digits) + scale, .scale = scale});
  }
  if (has.family != needs.family || has.family == Capacity::Family::kOther) return std::nullopt;
  return has.digits >= needs.digits && has.scale >= needs.scale ? std::string(current) : wanted;
}

}  // namespace

std::string new_column_type(const TableColumn& column) {
  const std::string type = bare_type_for(column.type);
  return column.key ? type : fmt::format("Nullable({})", type);
}

std::string_view bare_type(std::string_view type) {
  for (const std::string_view wrapper : {"LowCardinality(", "Nullable("}) {
    if (type.starts_with(wrapper) && type.ends_with(')')) type = type.substr(wrapper.size(), type.size() - wrapper.size() - 1);
  }
  return type;
}

std::string common_column_type(std::string_view current, const Type& type) {
  const std::string_view bare = bare_type(current);
  const std::string wanted = bare_type_for(type);
  const std::string common = wanted == bare ? wanted : widened_type(bare, wanted).value_or("String");
  return common == bare ? std::string(current) : fmt::format("Nullable({})", common);
}

std::optional<std::string> changed_column_type(std::string_view current, const Type& before, const Type& after, bool is_own) {
  const std::string_view bare = bare_type(current);
  const std::string wanted = bare_type_for(after);
  const bool is_unknown = before.kind == TypeKind::kUnknown || after.kind == TypeKind::kUnknown;
  if (is_unknown || wanted == bare || wanted == bare_type_for(before)) return std::string(current);
  // A value that does not fit such a column holds the table.
  const bool is_owners_number =
      after.kind == TypeKind::kDecimal && wanted == "String" && capacity_of(bare).family == Capacity::Family::kDecimal;
  if (!is_own && (bare == "String" || is_owners_number)) return std::string(current);
  const std::optional<std::string> widened = widened_type(bare, wanted);
  if (!widened) return std::nullopt;
  if (*widened == bare) return std::string(current);
  return current.find("Nullable(") == std::string_view::npos ? *widened : fmt::format("Nullable({})", *widened);
}

}  // namespace sluice::clickhouse_sink
