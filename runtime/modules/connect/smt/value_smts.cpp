// SPDX-License-Identifier: Apache-2.0
// Kafka's transforms that convert or mask values. Their errors never quote a value.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "codec/value/decimal.hpp"
#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/modules/connect/smt/date_format.hpp"
#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {
namespace {

// Java's Long.parseLong(), Double.parseDouble() and their narrower forms.
Value parse_java_number(Type type, std::string_view text, Arena& arena) {
  static const RE2 kReal(R"(\s*[+-]?(NaN|Infinity|(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?[fFdD]?)\s*)");
  if (type > Type::kInt64 && RE2::FullMatch(std::string(text), kReal)) return real_value(type, read_real(type, text), arena);
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  if (const auto number = parse_number<std::int64_t>(text); number && type <= Type::kInt64) {
    const Value value = integer_value(type, *number, arena);
    if (value.to_int64() == number) return value;
  }
  throw DataError(fmt::format("the text is not a valid {}", type_name(type)));
}

// Java's longValue(), or intValue() for a narrower type. A float saturates, and a decimal keeps its low bits.
std::int64_t java_whole_part(const Value& value, bool is_long) {
  if (class_of(value) == Type::kFloat || class_of(value) == Type::kDouble) {
    const double number = read_real(class_of(value), value.text());
    const std::int64_t most = is_long ? INT64_MAX : INT32_MAX;
    if (std::abs(number) < (is_long ? 0x1p63 : 0x1p31)) return static_cast<std::int64_t>(number);
    if (std::isnan(number)) return 0;
    return number > 0 ? most : -most - 1;
  }
  const auto decimal = transform::Decimal::parse(value.text());
  const std::int64_t length = std::ssize(decimal.digits);
  std::uint64_t bits = 0;
  for (std::int64_t i = 0; i < length + std::min<std::int64_t>(decimal.exponent, 64); ++i)
    bits = bits * 10 + static_cast<std::uint64_t>(i < length ? decimal.digits[static_cast<std::size_t>(i)] - '0' : 0);
  return static_cast<std::int64_t>(decimal.negative ? 0 - bits : bits);
}

Value java_cast(const Schema* schema, Value value, Type to, Arena& arena) {
  if (is_null(value)) return value;
  const Type from = class_of(value);
  if (value.is_container() || (from == Type::kBytes && to != Type::kString) || (schema == nullptr && from >= Type::kDecimal))
    throw DataError(fmt::format("cannot cast {} to {}", type_name(from), type_name(to)));
  if (to == Type::kString) return string_value(arena.copy(header_text({schema, value})));
  if (from == Type::kString && to == Type::kBoolean) return tagged(to, Value::boolean(lower_case(value.text()) == "true"));
  if (from == Type::kString) return parse_java_number(to, value.text(), arena);
  if (from == Type::kBoolean) value = integer_value(Type::kInt8, value.is_true() ? 1 : 0, arena);
  if (schema != nullptr && schema->name == kDateName) value = integer_value(Type::kInt32, value.to_int64().value_or(0) / kDayMs, arena);
  if (to == Type::kBoolean) return tagged(to, Value::boolean(java_whole_part(value, true) != 0));
  if (to <= Type::kInt64) return integer_value(to, java_whole_part(value, to == Type::kInt64), arena);
  return real_value(to, read_real(from == Type::kFloat || from == Type::kDouble ? from : to, value.text()), arena);
}

// Replaces the named fields. In a map, a missing one is added as null, so `names` must be in the order of Java's collection.
template <typename Convert>
Value with_converted(const Datum& target, const Names& names, bool use_default, Arena& arena, const Convert& convert) {
  Value out = target.copy_fields(use_default, arena);
  for (const std::string_view name : names) {
    const Schema* const schema = target.schema != nullptr ? target.schema->find(name) : nullptr;
    if (target.schema != nullptr && schema == nullptr) continue;
    try {
      out.set(arena, name, convert(name, Datum{schema, target.get(name, use_default)}));
    } catch (const DataError& e) {
      throw DataError(fmt::format("{}: {}", name, e.what()));
    }
  }
  if (target.schema == nullptr) order_as_hash_map(out, copy_capacity(target.value));
  return out;
}

struct CastSmt {
  Names fields{};
  std::map<std::string_view, Type> types{};
  std::optional<Type> whole{};
  bool use_default = true;

  static Smt make(Settings& settings) {
    const Names known{"int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string"};
    CastSmt smt{.use_default = settings.use_default()};
    for (const std::string_view item : settings.require_list("spec")) {
      const Names parts = split_trimmed(item, ':');
      const auto found = parts.empty() ? known.end() : std::ranges::find(known, lower_case(parts.back()));
      if (found == known.end() || parts.size() > 2 || (parts.size() == 1 && settings.list("spec").size() > 1))
        settings.reject("spec", fmt::format("must be one TYPE or a list of FIELD:TYPE, with the types {}", fmt::join(known, ", ")));
      const auto type = static_cast<Type>(found - known.begin());
      if (parts.size() == 1) smt.whole = type;
      smt.fields.push_back(parts.front());
      smt.types[parts.front()] = type;
    }
    order_as_hash_map(smt.fields);
    return smt;
  }

  [[nodiscard]] Schema cast_schema(const Schema& input, SchemaCache& schemas) const {
    const auto fallback = [&](const Schema& schema, Type to) { return java_cast(&schema, schema.fallback, to, schemas.arena()); };
    Schema out = input.basics();
    out.type = whole.value_or(Type::kStruct);
    out.optional = input.optional;
    out.fallback = fallback(input, out.type);
    out.members = input.members;
    for (Member& member : out.members) {
      if (const auto to = types.find(member.name); to != types.end())
        member.schema =
            schemas.add({.type = to->second, .optional = member.schema->optional, .fallback = fallback(*member.schema, to->second)});
    }
    return out;
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) return;
    const auto cast = [&](std::string_view name, const Datum& field) {
      return java_cast(field.schema, field.value, types.at(name), message.arena);
    };
    target.value = whole ? cast(fields.front(), target) : with_converted(target, fields, use_default, message.arena, cast);
    if (target.schema != nullptr)
      target.schema = message.schemas.derive(this, target.schema, [&] { return cast_schema(*target.schema, message.schemas); });
  }
};

Value masked_value(const Value& value, std::optional<std::string_view> replacement, Arena& arena) {
  if (is_null(value)) return value;
  const Type type = class_of(value);
  if (type == Type::kString) return string_value(replacement.value_or(""));
  if (type <= Type::kDouble) return parse_java_number(type, replacement.value_or("0"), arena);
  if (type == Type::kDecimal && transform::is_json_number(replacement.value_or("0")))
    return tagged(type, Value::number(replacement.value_or("0")));
  if (replacement || type == Type::kBytes || type == Type::kStruct)
    throw DataError(fmt::format("cannot mask a value of type {}{}", type_name(type), replacement ? " with this replacement" : ""));
  if (value.is_container()) return tagged(type, value.is(Kind::kArray) ? Value::array() : Value::object());
  return tagged(type, type == Type::kBoolean ? Value::boolean(false) : Value::number("0"));
}

Smt make_mask_field(Settings& settings) {
  const auto replacement = settings.find("replacement");
  if (replacement == "") settings.reject("replacement", "cannot be empty");
  Names fields = settings.require_list("fields");
  order_as_hash_map(fields);
  return [fields = std::move(fields), replacement, use_default = settings.use_default()](Datum& target, Message& message) {
    const auto mask = [&](std::string_view, const Datum& field) { return masked_value(field.value, replacement, message.arena); };
    target.value = with_converted(target, fields, use_default, message.arena, mask);
  };
}

struct TimestampConverter {
  Names field{};  // empty for the whole key or value
  std::string_view to{};
  std::string_view unit{};
  std::optional<DateFormat> pattern{};
  bool use_default = true;

  static Smt make(Settings& settings) {
    (void)settings.require("target.type");
    TimestampConverter smt{.to = settings.choice("target.type", {"string", "unix", "Date", "Time", "Timestamp"}),
                           .unit = settings.choice("unix.precision", {"milliseconds", "seconds", "microseconds", "nanoseconds"}),
                           .use_default = settings.use_default()};
    if (!settings.text("field").empty()) smt.field = {settings.text("field")};
    if (settings.text("format").empty()) {
      if (smt.to == "string") settings.reject("format", "is required to write a string");
      return smt;
    }
    try {
      const DateFormat& pattern = smt.pattern.emplace(settings.text("format"));
      if (smt.to != "string") pattern.check_readable();
    } catch (const DataError& e) {
      settings.reject("format", fmt::format("is invalid: {}", e.what()));
    }
    return smt;
  }

  // Saturates, as Java's TimeUnit does.
  [[nodiscard]] std::int64_t scaled(std::int64_t number, bool to_milliseconds) const {
    if (unit == "milliseconds") return number;
    const std::int64_t factor = unit == "nanoseconds" ? 1'000'000 : 1000;
    if ((unit == "seconds") != to_milliseconds) return number / factor;
    if (number > INT64_MAX / factor) return INT64_MAX;
    return number < INT64_MIN / factor ? INT64_MIN : number * factor;
  }

  [[nodiscard]] Value convert(const Datum& datum, Arena& arena) const {
    const auto& [schema, value] = datum;
    if (is_null(value) && (schema == nullptr || schema->name == kDateName || schema->name == kTimeName)) return value;
    const Type from = schema != nullptr && is_null(value) ? schema->type : class_of(value);
    if (from != Type::kString && from != Type::kInt64 && from != Type::kInstant)
      throw DataError(fmt::format("expected a string, an int64 or one of Connect's time types, found {}", type_name(from)));
    if (is_null(value)) return value;
    std::int64_t time = value.to_int64().value_or(0);
    if (from == Type::kInt64) time = scaled(time, true);
    if (from == Type::kString) {
      if (!pattern) throw DataError("\"format\" is required to read a string");
      time = pattern->read(value.text());
    }
    if (to == "string" && pattern) return string_value(arena.copy(pattern->write(time)));
    if (to == "unix") return integer_value(Type::kInt64, scaled(time, false), arena);
    const std::int64_t time_of_day = (time % kDayMs + kDayMs) % kDayMs;
    if (to == "Date" && (time / kDayMs <= INT32_MIN || time / kDayMs > INT32_MAX))
      throw DataError("the time is beyond the range of a Date");
    if (to == "Date") time -= time_of_day;
    return integer_value(Type::kInstant, to == "Time" ? time_of_day : time, arena);
  }

  [[nodiscard]] Schema converted_schema(bool optional) const {
    if (to == "string" || to == "unix") return {.type = to == "unix" ? Type::kInt64 : Type::kString, .optional = optional};
    if (to == "Timestamp") return {.type = Type::kInt64, .optional = optional, .name = kTimestampName, .version = 1};
    return {.type = Type::kInt32, .optional = optional, .name = to == "Date" ? kDateName : kTimeName, .version = 1};
  }

  [[nodiscard]] Value convert_field(const Datum& target, Arena& arena) const {
    if (is_null(target.value)) return {};
    return with_converted(target, field, use_default, arena, [&](std::string_view, const Datum& datum) { return convert(datum, arena); });
  }

  void operator()(Datum& target, Message& message) const {
    target.value = field.empty() ? convert(target, message.arena) : convert_field(target, message.arena);
    if (target.schema == nullptr) return;
    target.schema = message.schemas.derive(this, target.schema, [&] {
      if (field.empty()) return converted_schema(target.schema->optional);
      if (target.schema->type != Type::kStruct) throw DataError("expected a struct; check the input converter");
      Schema schema = *target.schema;
      schema.fallback = convert_field({target.schema, schema.fallback}, message.schemas.arena());
      for (Member& member : schema.members) {
        if (member.name == field.front()) member.schema = message.schemas.add(converted_schema(member.schema->optional));
      }
      return schema;
    });
  }
};

}  // namespace

SmtClasses value_smts() {
  return {{"Cast", CastSmt::make, true}, {"MaskField", make_mask_field, true}, {"TimestampConverter", TimestampConverter::make, true}};
}

}  // namespace sluice::smt
