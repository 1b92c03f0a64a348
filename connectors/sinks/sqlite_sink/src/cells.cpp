// SPDX-License-Identifier: Apache-2.0
#include "cells.hpp"

#include <cmath>
#include <limits>

#include <sluice/values/scalars.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sqlite/types.hpp"

namespace sluice::sqlite {
namespace {

using values::Fit;

Fit replace_cell(values::Value& value) {
  value.reset();
  return Fit::kReplaced;
}

Fit fit_double(values::Value& value) {
  return std::isnan(value.real) ? replace_cell(value) : Fit::kExact;
}

// A decimal is exact if reading the stored double gives its digits back.
Fit fit_real(values::Value& value) {
  if (value.text == "NaN") return replace_cell(value);
  if (value.text.size() <= std::numeric_limits<double>::digits10) return Fit::kExact;
  values::Value nearest;
  if (values::decode_scalar(value.text, {.kind = TypeKind::kDouble}, nearest) == Fit::kReplaced) return replace_cell(value);
  const std::string given = std::exchange(value.text, decimal_text(nearest.real));
  return values::split_number(given)->has_same_magnitude(*values::split_number(value.text)) ? Fit::kExact : Fit::kRounded;
}

Fit fit_numeric(values::Value& value) {
  return values::parse_integer(value.text) ? Fit::kExact : fit_real(value);
}

// Numeric affinity turns text such as 007 or 1e5 into a number.
Fit fit_text_despite_affinity(values::Value& value) {
  if (!values::split_number(bare_text(value.text), values::NumberSyntax::kSql)) return Fit::kExact;
  const auto integer = values::parse_integer(value.text);
  const std::string kept = integer ? std::to_string(*integer) : decimal_text(values::parse_double(value.text).value_or(0));
  return kept == value.text ? Fit::kExact : replace_cell(value);
}

// Only years of four digits sort as text. So do the infinities.
Fit fit_year(values::Value& value) {
  constexpr std::int64_t kFirstDay = -719'162;
  constexpr std::int64_t kEndDay = 2'932'897;
  const bool is_date = value.kind == TypeKind::kDate;
  if (std::abs(value.integer) == (is_date ? INT32_MAX : INT64_MAX)) return Fit::kExact;
  const values::Int128 day = is_date ? 1 : values::kDaySeconds * values::counts_per_second(value.scale);
  const auto nearest = static_cast<std::int64_t>(std::clamp<values::Int128>(value.integer, kFirstDay * day, (kEndDay * day) - 1));
  return std::exchange(value.integer, nearest) == nearest ? Fit::kExact : Fit::kReplaced;
}

Value number_value(std::string_view text) {
  if (const auto integer = values::parse_integer(text)) return *integer;
  double real = 0;
  std::from_chars(text.data(), text.data() + text.size(), real);
  return real;
}

}  // namespace

values::Storage column_storage(const std::string& declared, const Type& source, bool has_database_text) {
  using enum TypeKind;
  const std::string effective = declared.empty() ? declared_type(source) : declared;
  const Type type = type_of_declared(effective);
  if (type.kind == kJson && source.kind == kList && has_database_text) {
    values::Storage list = values::Storage::of(source);
    list.nests = true;
    return list;
  }
  if (type.kind == kDecimal) return {.kind = kDecimal, .adjust = fit_numeric};
  if (type.kind == kDouble && source.kind == kDecimal) return {.kind = kDecimal, .adjust = fit_real};
  values::Storage storage{.kind = type.kind, .scale = type.scale, .count_digits = source.accepts_count ? source.scale : -1};
  if (type.kind == kJson && source.kind == kOther) storage.kind = kOther;
  if (type.kind == kDouble) storage.adjust = fit_double;
  if (values::is_time_kind(type.kind) && type.kind != kTime) storage.adjust = fit_year;
  if ((type.kind == kOther || type.kind == kJson) && !has_text_affinity(effective)) storage.adjust = fit_text_despite_affinity;
  return storage;
}

Value stored_value(const values::Value& value) {
  using enum TypeKind;
  if (value.is_null()) return nullptr;
  if (value.kind == kBool || values::is_integer_kind(value.kind)) return value.integer;
  if (value.kind == kDouble) return value.real;
  if (value.kind == kDecimal) return number_value(value.text);
  if (value.kind == kBinary) return std::vector<unsigned char>(value.text.begin(), value.text.end());
  if (value.kind < kDate) return value.text;
  std::string text;
  values::append_json(value, values::JsonStyle::kNative, text);
  if (value.kind >= kList) return text;
  std::erase_if(text, [](char c) { return c == '"' || c == 'Z'; });
  std::ranges::replace(text, 'T', ' ');
  return text;
}

void spell_like(std::string_view sample, std::string& timestamp) {
  constexpr std::size_t kDateEnd = 10;
  constexpr std::size_t kSecondsEnd = 19;
  if (sample.size() <= kDateEnd || timestamp.size() < kSecondsEnd) return;
  const auto moment = values::parse_moment(sample);
  if (!moment) return;
  if (sample[kDateEnd] == 'T') timestamp[kDateEnd] = 'T';
  const std::size_t end = std::min(sample.find_first_not_of(":.0123456789", kDateEnd + 1), sample.size());
  // Without a trailing zero or a suffix, the sample may be one of the sink's own.
  if (end > timestamp.size() && (sample[end - 1] == '0' || moment->offset)) {
    if (timestamp.size() == kSecondsEnd) timestamp += '.';
    timestamp.resize(end, '0');
  }
  if (moment->offset) timestamp += moment->offset == 0 ? sample.substr(end) : "+00:00";
}

Value untyped_value(JsonValue field) {
  if (field.is_null() || !field.exists()) return nullptr;
  if (const auto flag = field.as_bool()) return std::int64_t{*flag ? 1 : 0};
  if (const auto integer = field.as_int64()) return *integer;
  if (const auto real = field.kind() == JsonKind::kNumber ? values::parse_double(field.text()) : std::nullopt) return *real;
  std::string text(field.text());
  if (field.kind() >= JsonKind::kArray) field.append_json(text);
  return text;
}

std::string_view bare_text(std::string_view text) {
  constexpr std::string_view kSpace = " \t\n\v\f\r";
  text = text.substr(0, text.find_last_not_of(kSpace) + 1);
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kSpace)));
  return text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
}

}  // namespace sluice::sqlite
