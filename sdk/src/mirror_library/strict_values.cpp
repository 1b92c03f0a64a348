// SPDX-License-Identifier: Apache-2.0
#include "strict_values.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/values/array_text.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/times.hpp>

namespace sluice::mirror {
namespace {

using values::Fit;
using values::Storage;

// The text of these two is known to be a time.
bool is_rfc3339_clock(std::string_view text) {
  return text.size() > 5 && text[5] == ':' && !text.starts_with("24");
}

bool is_rfc3339_moment(std::string_view text, TypeKind kind) {
  constexpr std::size_t kDateSize = 10;
  if (text.size() < kDateSize || text[4] != '-' || text.starts_with("0000") || text.ends_with("BC")) return false;
  if (kind == TypeKind::kDate) return text.size() == kDateSize;
  if (text.size() == kDateSize || !is_rfc3339_clock(text.substr(kDateSize + 1))) return false;
  const auto offset = values::parse_moment(text).value_or(values::Moment()).offset;
  return kind == TypeKind::kTimestampTz ? offset.has_value() : offset.value_or(0) == 0;
}

// Java prints a tie away from zero, and the decoder expects the even digit.
bool rounds_to(double real, std::string_view text) {
  constexpr int kDigitsMax = 100;
  const values::Number number = values::split_number(text).value_or(values::Number());
  if (real == 0 || number.count > kDigitsMax) return false;
  std::array<char, 128> buffer{};
  char* const end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), real, std::chars_format::scientific, kDigitsMax).ptr;
  std::string rounded;
  values::append_rounded(values::split_number({buffer.data(), end}).value_or(values::Number()),
                         number.written_exponent ? number.scale() : number.written_scale, rounded);
  return number.has_same_magnitude(values::split_number(rounded).value_or(values::Number()));
}

bool decodes_exactly(std::string_view text, const Storage& storage) {
  values::Value value;
  const Fit fit = values::decode_scalar(text, storage, value);
  if (fit == Fit::kRounded && (storage.kind == TypeKind::kFloat || storage.kind == TypeKind::kDouble)) {
    // JavaScript writes a large double as its shortest digits, followed by zeros.
    return rounds_to(value.real, text) || (storage.kind == TypeKind::kDouble && values::parse_double(std::string(text) + "e0"));
  }
  if (storage.kind == TypeKind::kBinary && storage.precision > 0 && std::ssize(value.text) != storage.precision) return false;
  return fit == Fit::kExact && (storage.adjust == nullptr || storage.adjust(value) == Fit::kExact);
}

// `written` is kMissing for an item in the text of an array.
bool is_strict_scalar(std::string_view text, JsonKind written, const Storage& storage, Fit fit) {
  using enum TypeKind;
  const bool has_fixed_size = storage.kind == kBinary && storage.precision > 0;
  if ((fit != Fit::kExact || has_fixed_size) && storage.kind != kJson && !decodes_exactly(text, storage)) return false;
  if (storage.notation) return true;
  if (storage.kind == kBool) return written == JsonKind::kMissing ? text == "t" || text == "f" : written == JsonKind::kBool;
  if (storage.kind == kBinary) return written == JsonKind::kString || written == JsonKind::kMissing;
  if (storage.kind == kTime) return is_rfc3339_clock(text);
  if (storage.kind >= kDate) return is_rfc3339_moment(text, storage.kind);
  if (storage.kind < kInt16 || storage.kind > kDecimal || written == JsonKind::kNumber) return storage.kind != kUnknown;
  const auto number = values::split_number(text, values::NumberSyntax::kJson);
  return number ? storage.kind > kInt64 || !number->written_exponent : values::is_non_finite(text);
}

bool is_strict_array(std::string_view text, const Storage& element, Fit fit) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (scanner.next() != Token::kOpen || scanner.has_bounds()) return false;
  std::string buffer;
  for (Token token = scanner.next(); token != Token::kClose; token = scanner.next()) {
    if (token == Token::kNull && element.has_null) continue;
    if (token != Token::kItem || !is_strict_scalar(scanner.item(buffer), JsonKind::kMissing, element, fit)) return false;
  }
  return true;
}

}  // namespace

bool fits_strictly(JsonValue field, const Storage& storage, Fit fit) {
  if (fit == Fit::kReplaced) return false;
  if (!field.exists() || field.is_null()) return storage.has_null;
  if (storage.kind < TypeKind::kList) return is_strict_scalar(field.text(), field.kind(), storage, fit);
  if (field.kind() == JsonKind::kString) return is_strict_array(field.text(), storage.children.at(0), fit);
  for (std::size_t i = 0; i < storage.names.size(); ++i) {
    if (!fits_strictly(field[storage.names[i]], storage.children.at(i), fit)) return false;
  }
  bool fits = true;
  for (const JsonValue item : storage.kind == TypeKind::kStruct ? JsonValue() : field) {
    // The decoder does not look at a map's keys.
    fits = fits && fits_strictly(item, storage.children.back(), fit) &&
           (storage.kind == TypeKind::kList || is_strict_scalar(item.key(), JsonKind::kString, storage.children.front(), Fit::kRounded));
  }
  return fits;
}

bool fits_strictly(std::string_view text, JsonKind written, const Storage& storage, Fit fit) {
  return fit != Fit::kReplaced && is_strict_scalar(text, written, storage, fit);
}

Fit to_uuid_digits(values::Value& value) {
  constexpr std::size_t kUuidDigits = 32;
  for (const std::string_view prefix : {"urn:", "uuid:"}) {
    if (value.text.starts_with(prefix)) value.text.erase(0, prefix.size());
  }
  std::erase_if(value.text, [](char c) { return c == '-' || c == '{' || c == '}'; });
  if (value.text.size() == kUuidDigits && value.text.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos) return Fit::kExact;
  value.reset();
  return Fit::kReplaced;
}

}  // namespace sluice::mirror
