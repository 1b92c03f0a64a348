// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/value_check.hpp"

#include <algorithm>

#include <sluice/values/array_text.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

using values::Fit;
constexpr std::string_view kNonZeroDigits = "123456789";

std::string_view without_trailing_spaces(std::string_view text) {
  return text.substr(0, text.find_last_not_of(' ') + 1);
}

// A float holds a number if it prints the same digits. The trailing zeros of 1234570000 are no digits, as in 1.23457e9.
Fit check_real(const values::Number& number, std::string_view text, const values::Storage& storage) {
  values::Value stored;
  if (number.scale() >= 0 && values::split_number(text)) return values::decode_scalar(text, storage, stored);
  std::string digits(number.digits);
  std::erase(digits, '.');
  return values::decode_scalar(digits + 'e' + std::to_string(number.exponent), storage, stored);
}

Fit check_number(std::string_view text, const values::Storage& storage) {
  text = without_trailing_spaces(text.substr(std::min(text.find_first_not_of(' '), text.size())));
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number || number->count == 0) return Fit::kExact;
  if (number->negative && storage.min == 0) return Fit::kReplaced;
  if (values::is_integer_kind(storage.kind)) {
    if (number->scale() > 0) return Fit::kRounded;
    const auto integer = values::parse_integer(text);
    const bool is_inside = integer ? *integer >= storage.min && *integer <= storage.max : !values::split_number(text);
    return is_inside ? Fit::kExact : Fit::kReplaced;
  }
  if (storage.precision > 0 && number->whole_digits() > storage.precision - storage.scale) return Fit::kReplaced;
  if (storage.precision > 0 && number->scale() > storage.scale) return Fit::kRounded;
  return storage.kind == TypeKind::kDecimal ? Fit::kExact : check_real(*number, text, storage);
}

bool has_time_of_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return false;
  const std::size_t before = text.find_last_not_of("0123456789:", colon);
  if (before != std::string_view::npos && (text[before] == '+' || text[before] == '-')) return false;  // only a time zone
  const std::string_view time = text.substr(before + 1, text.find_first_not_of("0123456789:.", colon) - (before + 1));
  return time.find_first_of(kNonZeroDigits) != std::string_view::npos;
}

// MySQL allows the year, month and day 0, and in one mode any day up to 31. Its zero date has a counterpart.
bool is_impossible_date(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;
  const std::string_view date = text.substr(0, kDateBytes);
  if (date.size() < kDateBytes || date[4] != '-' || date[7] != '-' || values::kind_of_time(date) == TypeKind::kDate) return false;
  return date.find_first_not_of("-0123456789") == std::string_view::npos && !is_zero_date(text);
}

bool is_outside_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  const auto hours = colon == std::string_view::npos ? std::nullopt : values::parse_integer(text.substr(0, colon));
  return hours &&
         (text.starts_with('-') || *hours > 24 || (*hours == 24 && text.find_first_of(kNonZeroDigits, colon) != std::string_view::npos));
}

// The servers read many spellings, so this looks only at the digits that they would drop.
Fit check_time(std::string_view text, const values::Storage& storage) {
  const std::string_view clock = text.substr(std::min(text.find(':'), text.size()));
  if (storage.kind == TypeKind::kDate ? has_time_of_day(text) : fraction_digits(clock) > storage.scale) return Fit::kRounded;
  return (storage.kind == TypeKind::kTime ? is_outside_day(text) : is_impossible_date(text)) ? Fit::kReplaced : Fit::kExact;
}

// Outside a database's text, an interval's fraction may be one of hours or days.
Fit check_interval(std::string_view text, const values::Storage& storage, bool has_database_text) {
  if (fraction_digits(text) > storage.scale && (has_database_text || has_character(text, ':'))) return Fit::kRounded;
  if (storage.adjust == nullptr) return Fit::kExact;
  values::Value value;
  value.text = text;
  return storage.adjust(value);
}

// Both servers drop the trailing spaces that do not fit.
Fit check_text(std::string_view text, const values::Storage& storage, bool is_padded) {
  const auto is_held = [&](std::string_view part) {
    if (std::ssize(part) > storage.max) return false;
    const auto starts_character = [](unsigned char c) { return (c & 0xC0U) != 0x80U; };
    return storage.precision == 0 || std::ssize(part) <= storage.precision ||
           std::ranges::count_if(part, starts_character) <= storage.precision;
  };
  if (is_held(text)) return Fit::kExact;
  if (!is_held(without_trailing_spaces(text))) return Fit::kReplaced;
  return is_padded ? Fit::kExact : Fit::kRounded;
}

// A column of a fixed size pads a shorter value with zeros.
Fit check_bytes(std::string_view text, const values::Storage& storage, bool has_database_text) {
  const std::int64_t size = has_database_text && text.starts_with("\\x") ? (std::ssize(text) / 2) - 1 : std::ssize(text);
  return size > storage.max ? Fit::kReplaced : size < storage.min ? Fit::kRounded : Fit::kExact;
}

Fit check_scalar(std::string_view text, const values::Storage& storage, bool is_padded, bool has_database_text) {
  if (values::is_number_kind(storage.kind)) return check_number(text, storage);
  if (values::is_time_kind(storage.kind)) return check_time(text, storage);
  if (storage.kind == TypeKind::kString) return check_text(text, storage, is_padded);
  if (storage.kind == TypeKind::kBinary) return check_bytes(text, storage, has_database_text);
  const bool is_interval = storage.kind == TypeKind::kOther && storage.notation.kind == Notation::Kind::kInterval;
  return is_interval ? check_interval(text, storage, has_database_text) : Fit::kExact;
}

const values::Storage& item_storage(const Column& column) {
  return column.storage.kind == TypeKind::kList ? column.storage.children.at(0) : column.storage;
}

}  // namespace

Fit check_fit(std::string_view text, const Column& column, bool has_database_text) {
  const values::Storage& storage = item_storage(column);
  if (column.storage.kind != TypeKind::kList) return check_scalar(text, storage, column.is_padded, has_database_text);
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  std::string item;
  Fit fit = Fit::kExact;
  for (Token token = scanner.next(); token != Token::kEnd && token != Token::kInvalid; token = scanner.next()) {
    if (token == Token::kItem) fit = std::max(fit, check_scalar(scanner.item(item), storage, column.is_padded, has_database_text));
  }
  return fit;
}

// JsonDocument bounds the depth of the recursion.
Fit check_fit(JsonValue value, const Column& column, bool has_database_text) {
  const JsonKind kind = value.kind();
  if (kind == JsonKind::kString || kind == JsonKind::kNumber) return check_fit(value.text(), column, has_database_text);
  Fit fit = Fit::kExact;
  if (kind != JsonKind::kArray || column.storage.kind != TypeKind::kList) return fit;
  for (const JsonValue item : value) {
    fit = std::max(fit, item.kind() == JsonKind::kArray
                            ? check_fit(item, column, has_database_text)
                            : check_scalar(item.text(), item_storage(column), column.is_padded, has_database_text));
  }
  return fit;
}

bool may_round(const Column& column) {
  const values::Storage& storage = item_storage(column);
  switch (storage.kind) {
    case TypeKind::kDecimal:
      return storage.precision > 0;
    case TypeKind::kString:
      return !column.is_padded && (storage.precision > 0 || storage.max != INT64_MAX);
    case TypeKind::kBinary:
      return storage.min > 0;
    case TypeKind::kOther:
      return storage.notation.kind == Notation::Kind::kInterval;
    default:
      return values::is_number_kind(storage.kind) || values::is_time_kind(storage.kind);
  }
}

}  // namespace sluice::sql
