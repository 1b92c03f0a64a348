// SPDX-License-Identifier: Apache-2.0
#include "type_map.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include <sluice/values/addresses.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "sql_text.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr int kDecimalDigitsMax = 76;
constexpr int kUint64Digits = 20;
constexpr int kMicroseconds = 6;
constexpr int kNanoseconds = 9;

struct SimpleType {
  std::string_view name;
  TypeKind kind;
  int digits = 0;  // of an integer
};

// The first entry of a kind is the one that new columns get.
constexpr auto kSimpleTypes = std::to_array<SimpleType>({
    {"String", TypeKind::kString},     {"Bool", TypeKind::kBool},         {"Int16", TypeKind::kInt16, 5},
    {"Int32", TypeKind::kInt32, 10},   {"Int64", TypeKind::kInt64, 19},   {"Float32", TypeKind::kFloat},
    {"Float64", TypeKind::kDouble},    {"UUID", TypeKind::kUuid},         {"Date32", TypeKind::kDate},
    {"Date", TypeKind::kDate},         {"Int8", TypeKind::kInt16, 3},     {"UInt8", TypeKind::kInt16, 3},
    {"UInt16", TypeKind::kInt32, 5},   {"UInt32", TypeKind::kInt64, 10},  {"UInt64", TypeKind::kInt64, 20},
    {"Int128", TypeKind::kInt64, 39},  {"UInt128", TypeKind::kInt64, 39}, {"Int256", TypeKind::kInt64, 77},
    {"UInt256", TypeKind::kInt64, 78},
});

const SimpleType& simple_type(TypeKind kind) {
  const auto* const found = std::ranges::find(kSimpleTypes, kind, &SimpleType::kind);
  return found == kSimpleTypes.end() ? kSimpleTypes.front() : *found;
}

Type decimal_type(int precision, int scale) {
  return {.kind = TypeKind::kDecimal, .precision = precision, .scale = scale};
}

bool is_uint64(const Type& stored) {
  return stored.kind == TypeKind::kInt64 && stored.precision == kUint64Digits;
}

bool is_unbounded_decimal(const Type& type) {
  return type.kind == TypeKind::kDecimal && (type.precision == 0 || type.precision > kDecimalDigitsMax);
}

bool has_nested_counterpart(const Type& type) {
  if (!is_nested(type) || type.children.empty()) return false;
  if (type.kind == TypeKind::kMap) return type.children.front().kind == TypeKind::kString;
  // The server refuses these names in a tuple.
  return std::ranges::none_of(type.names, [](const std::string& name) { return name.empty() || name == "null"; });
}

// JSON stays a String. The type JSON takes only objects, drops nulls, and rewrites numbers, dates and keys with dots.
Type stored_value_type(const Type& type, bool native) {
  using enum TypeKind;
  if (type.notation && !native) return {.kind = kString};
  if (type.is_unsigned) return {.kind = kInt64, .precision = kUint64Digits};
  if (type.kind == kOther && (!type.names.empty() || values::address_bits(type) != 0)) return type;
  if (type.kind == kTimestamp || type.kind == kTimestampTz)
    return {.kind = kTimestampTz, .scale = std::clamp(type.scale, kMicroseconds, kNanoseconds)};
  if (type.kind == kDecimal && !is_unbounded_decimal(type)) return decimal_type(type.precision, type.scale);
  if (native && type.kind == kDecimal) {
    const int affordable = std::max(kOpenDecimalScale, kDecimalDigitsMax - (type.precision - type.scale));
    return decimal_type(kDecimalDigitsMax, type.precision == 0 ? kOpenDecimalScale : std::min(type.scale, affordable));
  }
  if (native && type.kind == kBinary) return {.kind = kBinary};
  if (!native || !has_nested_counterpart(type)) return {.kind = simple_type(type.kind).kind, .precision = simple_type(type.kind).digits};
  Type stored{.kind = type.kind, .names = type.names};
  for (const Type& child : type.children) stored.children.push_back(stored_value_type(child, native));
  return stored;
}

// The position in `other` of child `index` of `type`. It is past the end if there is none.
std::size_t matching_position(const Type& type, std::size_t index, const Type& other) {
  if (other.kind != type.kind) return other.children.size();
  if (type.kind != TypeKind::kStruct) return index;
  return static_cast<std::size_t>(std::ranges::find(other.names, type.names[index]) - other.names.begin());
}

Type matching_child(const Type& type, std::size_t index, const Type& other) {
  const std::size_t at = matching_position(type, index, other);
  return at < other.children.size() ? other.children[at] : Type();
}

int digits_argument(std::string_view text, int max) {
  return static_cast<int>(std::clamp<std::int64_t>(values::parse_integer(text).value_or(0), 0, max));
}

// The server lists the labels in their order.
Type parse_enum(const std::vector<std::string_view>& elements) {
  Type type{.kind = TypeKind::kOther};
  for (std::string_view element : elements) type.names.push_back(take_element_name(element));
  return type;
}

// Leaves half of the numbers for later labels between these, and a quarter at each end.
std::vector<int> spread_numbers(std::size_t count) {
  const int step = std::max(1, INT16_MAX / static_cast<int>(count));
  std::vector<int> numbers(count);
  for (std::size_t i = 0; i < count; ++i) numbers[i] = (INT16_MIN / 2) + (static_cast<int>(i) * step);
  return numbers;
}

Type parse_type_at(std::string_view text, const Type& source, unsigned depth) {
  using enum TypeKind;
  text = bare_type(text);
  if (text == "String" && source.kind == kBinary) return {.kind = kBinary};
  if (values::address_bits(source) != 0 && text == spell_type(source, /*nullable=*/false)) return source;
  if (const auto* const simple = std::ranges::find(kSimpleTypes, text, &SimpleType::name); simple != kSimpleTypes.end())
    return {.kind = simple->kind, .precision = simple->digits};
  const std::string_view name = text.substr(0, text.find('('));
  const std::vector<std::string_view> arguments = arguments_of(text);
  if (name == "DateTime") return {.kind = kTimestampTz};
  if (arguments.empty() || depth > kTypeNestingMax) return {.kind = kOther};
  if (name == "Enum16") return parse_enum(arguments);
  if (name == "DateTime64") return {.kind = kTimestampTz, .scale = digits_argument(arguments[0], kNanoseconds)};
  if (name == "Decimal" && arguments.size() == 2)
    return decimal_type(digits_argument(arguments[0], kDecimalDigitsMax), digits_argument(arguments[1], kDecimalDigitsMax));
  Type type{.kind = name == "Tuple" ? kStruct : kOther};
  if (name == "Array" && arguments.size() == 1) type.kind = kList;
  if (name == "Map" && arguments.size() == 2) type.kind = kMap;
  for (std::string_view argument : arguments) {
    if (type.kind == kOther || (type.kind == kStruct && type.names.emplace_back(take_element_name(argument)).empty()))
      return {.kind = kOther};
    type.children.push_back(parse_type_at(argument, matching_child(type, type.children.size(), source), depth + 1));
  }
  return type;
}

void limit_years(values::Storage& storage, bool has_all_years) {
  const std::int64_t first_day = *values::parse_date(has_all_years ? "0001-01-01" : "1900-01-01");
  const std::int64_t last_day = *values::parse_date(has_all_years ? "9999-12-31" : "2299-12-31");
  const std::int64_t per_day = storage.kind == TypeKind::kDate ? 1 : values::kDaySeconds * values::counts_per_second(storage.scale);
  const std::int64_t days_max = INT64_MAX / per_day;
  storage.min = std::max(first_day, -days_max) * per_day;
  storage.max = (std::min(last_day + 1, days_max) * per_day) - 1;
}

values::Fit text_as_bytes(values::Value& value) {
  value.kind = TypeKind::kBinary;
  return values::Fit::kExact;
}

// The value is a whole decimal without leading zeros.
values::Fit limit_to_uint64(values::Value& value) {
  constexpr std::string_view kHighest = "18446744073709551615";
  if (!value.text.starts_with('-') && (value.text.size() < kHighest.size() || value.text <= kHighest)) return values::Fit::kExact;
  value.reset();
  return values::Fit::kReplaced;
}

bool is_exact_number(const Type& type) {
  return values::is_integer_kind(type.kind) || type.kind == TypeKind::kDecimal;
}

Type widened_exact_number(const Type& has, const Type& needs, bool native) {
  const int has_whole = has.precision - has.scale;
  const int needs_whole = needs.precision - needs.scale;
  // An integer type holds only some values of its last digit.
  const int spare = has.kind != TypeKind::kDecimal && needs.kind == TypeKind::kDecimal ? 1 : 0;
  if (has_whole - spare >= needs_whole && has.scale >= needs.scale && !is_uint64(has)) return has;
  if (has.kind != TypeKind::kDecimal && needs.kind != TypeKind::kDecimal && !is_uint64(has) && !is_uint64(needs)) return needs;
  // The stored values must fit. A later one that does not keeps its original.
  const int scale = std::max(has.scale, native ? std::min(needs.scale, kDecimalDigitsMax - has_whole) : needs.scale);
  const int precision = std::max(has_whole, needs_whole) + scale;
  return stored_value_type(decimal_type(native ? std::min(precision, kDecimalDigitsMax) : precision, scale), native);
}

// Nothing if the server cannot convert the stored values exactly.
std::optional<Type> widened_type(const Type& has, const Type& needs, bool native) {
  using enum TypeKind;
  if (has == needs) return has;
  if (has.kind == kList && needs.kind == kList) {
    const std::optional<Type> item = widened_type(has.children[0], needs.children[0], native);
    return item ? std::optional(Type{.kind = kList, .children = {*item}}) : std::nullopt;
  }
  if (needs.kind == kString && !(native && (is_nested(has) || has.kind == kBinary))) return needs;
  if (is_exact_number(has) && is_exact_number(needs)) return widened_exact_number(has, needs, native);
  const bool are_floats = std::min(has.kind, needs.kind) == kFloat && std::max(has.kind, needs.kind) == kDouble;
  if (!are_floats && !(values::is_time_kind(has.kind) && values::is_time_kind(needs.kind))) return std::nullopt;
  return has.kind >= needs.kind && has.scale >= needs.scale ? has : needs;
}

}  // namespace

bool fits_open_decimal(std::string_view number) {
  const std::optional<values::Number> parts = values::split_number(number);
  return parts && parts->scale() <= kOpenDecimalScale && parts->whole_digits() <= kDecimalDigitsMax - kOpenDecimalScale;
}

std::vector<std::string> labels_of(const Type& type) {
  if (type.kind == TypeKind::kList) return labels_of(type.children.at(0));
  return type.kind == TypeKind::kOther ? type.names : std::vector<std::string>();
}

Type with_labels(Type stored, std::vector<std::string> labels) {
  Type& item = stored.kind == TypeKind::kList ? stored.children.at(0) : stored;
  item = {.kind = labels.empty() ? TypeKind::kString : TypeKind::kOther, .names = std::move(labels)};
  return stored;
}

bool has_bytes(const Type& type) {
  return type.kind == TypeKind::kBinary || std::ranges::any_of(type.children, has_bytes);
}

bool has_dates(const Type& stored) {
  return values::is_time_kind(stored.kind) || std::ranges::any_of(stored.children, has_dates);
}

Type stored_type(const TableColumn& column, bool native) {
  // A key must fit, and no nested type holds every value.
  return stored_value_type(column.type, native && !(column.key && is_nested(column.type)));
}

std::string spell_enum(std::vector<std::string> labels, const std::vector<int>& numbers) {
  for (std::size_t i = 0; i < labels.size(); ++i) labels[i] = fmt::format("{} = {}", quote_literal(labels[i]), numbers.at(i));
  return fmt::format("Enum16({})", fmt::join(labels, ", "));
}

std::string spell_type(const Type& stored, bool nullable) {
  using enum TypeKind;
  if (nullable && !is_nested(stored)) return fmt::format("Nullable({})", spell_type(stored, false));
  if (is_uint64(stored)) return "UInt64";
  if (stored.kind == kDecimal) return fmt::format("Decimal({}, {})", stored.precision, stored.scale);
  if (stored.kind == kTimestampTz) return fmt::format("DateTime64({}, 'UTC')", stored.scale);
  if (stored.kind == kOther && !stored.names.empty()) return spell_enum(stored.names, spread_numbers(stored.names.size()));
  if (const int bits = values::address_bits(stored); bits != 0) return bits == values::kIpv4Bits ? "IPv4" : "IPv6";
  if (stored.kind == kList) return fmt::format("Array({})", spell_type(stored.children[0], true));
  if (stored.kind == kMap) return fmt::format("Map(String, {})", spell_type(stored.children[1], true));
  if (stored.kind != kStruct) return std::string(simple_type(stored.kind).name);
  std::vector<std::string> members(stored.names.size());
  for (std::size_t i = 0; i < members.size(); ++i)
    members[i] = fmt::format("{} {}", quote_identifier(stored.names[i]), spell_type(stored.children[i], true));
  return fmt::format("Tuple({})", fmt::join(members, ", "));
}

Type parse_stored_type(std::string_view text, const Type& source) {
  return parse_type_at(text, source, 0);
}

std::string_view bare_type(std::string_view type) {
  for (const std::string_view wrapper : {"LowCardinality(", "Nullable("}) {
    if (type.starts_with(wrapper) && type.ends_with(')')) type = type.substr(wrapper.size(), type.size() - wrapper.size() - 1);
  }
  return type;
}

bool is_nullable(std::string_view type) {
  return type.starts_with("Nullable(") || type.starts_with("LowCardinality(Nullable(");
}

values::Storage storage_of(const Type& stored, const Type& source, StorageOptions options) {
  using enum TypeKind;
  if (stored.kind == kString && source.kind == kJson && !options.has_database_text) return {.kind = kJson};
  // Times of day compare correctly as text only if they all lack trailing zeros.
  if (stored.kind == kString && source.kind == kTime) return {.kind = kTime, .scale = kNanoseconds};
  if (stored.kind == kString && source.kind == kUuid) return {.kind = kUuid};
  if (stored.kind == kBinary && source.kind != kBinary && source.kind != kUnknown) return {.adjust = text_as_bytes};
  if (is_uint64(stored)) return {.kind = kDecimal, .precision = kUint64Digits, .adjust = limit_to_uint64};
  values::Storage storage{.kind = stored.kind,
                          .precision = stored.kind == kDecimal ? stored.precision : 0,
                          .scale = stored.scale,
                          .count_digits = source.accepts_count ? source.scale : -1,
                          .has_null = !is_nested(stored),
                          .names = stored.names};
  if (values::is_time_kind(stored.kind)) limit_years(storage, options.has_all_years);
  for (std::size_t i = 0; i < stored.children.size(); ++i)
    storage.children.push_back(storage_of(stored.children[i], matching_child(stored, i, source), options));
  return storage;
}

Type common_stored_type(const Type& has, const Type& needs, bool native, bool widens_to_text) {
  if (native && (is_nested(has) || has.kind == TypeKind::kBinary)) {
    Type common = has;
    for (std::size_t i = 0; has.kind == needs.kind && i < needs.children.size(); ++i) {
      if (const std::size_t at = matching_position(needs, i, has); at < has.children.size()) {
        common.children[at] = common_stored_type(has.children[at], needs.children[i], native, widens_to_text);
      } else {
        common.names.push_back(needs.names[i]);
        common.children.push_back(needs.children[i]);
      }
    }
    return common;
  }
  if (needs.kind == TypeKind::kString && !widens_to_text) return has;
  if (std::optional<Type> widened = widened_type(has, needs, native)) return *std::move(widened);
  if (!native || !values::is_number_kind(has.kind) || !values::is_number_kind(needs.kind))
    return widens_to_text ? Type{.kind = TypeKind::kString} : has;
  if (!is_exact_number(has)) return {.kind = TypeKind::kDouble};
  return widened_exact_number(has, decimal_type(kDecimalDigitsMax, kOpenDecimalScale), native);
}

std::optional<std::string> changed_column_type(std::string_view current, const TableColumn& before, const TableColumn& after, bool is_own,
                                               bool native) {
  const Type had = stored_type(before, native);
  const Type has = parse_stored_type(current, had);
  const Type needs = stored_type(after, native);
  if (before.type.kind == TypeKind::kUnknown || after.type.kind == TypeKind::kUnknown || needs == had) return std::string(current);
  // A value that does not fit such a column holds the table.
  const bool is_owners_number = is_unbounded_decimal(after.type) && has.kind == TypeKind::kDecimal;
  if (!is_own && (bare_type(current) == "String" || is_owners_number)) return std::string(current);
  if (!is_own && is_uint64(has) && is_exact_number(needs) && needs.scale == 0 && needs.precision < kUint64Digits)
    return std::string(current);
  // The source has converted the current rows, so they fit the other signedness.
  if (is_own && is_uint64(has) != is_uint64(needs) && values::is_integer_kind(has.kind) && values::is_integer_kind(needs.kind))
    return spell_type(is_uint64(needs) ? needs : Type{.kind = TypeKind::kInt64}, is_nullable(current));
  const std::optional<Type> widened = widened_type(has, needs, native);
  if (!widened) return std::nullopt;
  return *widened == has ? std::string(current) : spell_type(*widened, is_nullable(current));
}

}  // namespace sluice::clickhouse_sink
