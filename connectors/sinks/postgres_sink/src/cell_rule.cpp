// SPDX-License-Identifier: Apache-2.0
#include "cell_rule.hpp"

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "binary_format.hpp"
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/value_check.hpp"

namespace sluice::postgres {
namespace {

// The digits on each side of the point. False unless the text is a JSON number without an exponent.
struct UsualNumber {
  int whole = 0;
  int fraction = 0;

  explicit operator bool() const { return whole > 0; }
};

const char* after_digits(const char* at, const char* end) {
  while (at != end && *at >= '0' && *at <= '9') ++at;
  return at;
}

UsualNumber measure_usual_number(std::string_view text) {
  const char* const end = text.data() + text.size();
  const char* const start = text.data() + (text.starts_with('-') ? 1 : 0);
  const char* const point = after_digits(start, end);
  const auto whole = static_cast<int>(point - start);
  if (whole > 1 && *start == '0') return {};
  if (point == end) return {.whole = whole};
  if (*point != '.' || point + 1 == end || after_digits(point + 1, end) != end) return {};
  return {.whole = whole, .fraction = static_cast<int>(end - point - 1)};
}

// A time has a binary form only if the server reads it as the fitter does.
bool is_exact_time(std::uint32_t type, std::string_view text, int scale, EncodedCell& encoded) {
  constexpr int kBinaryScale = 6;
  encoded.encoding = blocks::encoding_of(type);
  encoded.field.clear();
  return append_binary_value({.base = type}, text, encoded.field) && (scale >= kBinaryScale || sql::fraction_digits(text) <= scale);
}

bool is_json_bool(std::string_view text) {
  return text == "true" || text == "false";
}

bool fits_unchanged(std::string_view text, UsualNumber number, const values::Storage& storage, EncodedCell& encoded) {
  using enum TypeKind;
  constexpr int kOpenDigitsMax = 1000;
  constexpr int kExactDoubleDigits = 15;
  switch (storage.kind) {
    case kBool:
      return is_json_bool(text);
    case kInt16:
    case kInt32:
    case kInt64: {
      if (!number || number.fraction > 0) return false;
      if (number.whole <= (storage.kind == kInt16 ? 4 : 9)) return true;
      const auto value = values::parse_integer(text);
      const std::int64_t limit = storage.kind == kInt16 ? INT16_MAX : storage.kind == kInt32 ? INT32_MAX : INT64_MAX;
      return value && *value <= limit && *value >= -limit;
    }
    case kDecimal:
      if (storage.precision == 0) return number && number.whole + number.fraction <= kOpenDigitsMax;
      return number && number.whole <= storage.precision - storage.scale && number.fraction <= storage.scale;
    case kFloat:
      return number && values::parse_float(text);
    case kDouble:
      if (number && number.whole + number.fraction <= kExactDoubleDigits) return true;
      return values::split_number(text, values::NumberSyntax::kJson) && values::parse_double(text);
    case kUuid:
      return values::is_uuid(text);
    case kTime:
      return is_exact_time(oid::kTime, text, storage.scale, encoded);
    case kDate:
      return is_exact_time(oid::kDate, text, storage.scale, encoded);
    case kTimestamp:
      return is_exact_time(oid::kTimestamp, text, storage.scale, encoded);
    case kTimestampTz:
      return is_exact_time(oid::kTimestampTz, text, storage.scale, encoded);
    default:
      return false;
  }
}

bool is_stored_exactly(const values::Storage& storage, blocks::Encoding encoding, std::string_view bytes) {
  using enum blocks::Encoding;
  if (values::is_integer_kind(storage.kind)) return encoding >= kInt16 && encoding <= kInt64;
  if (storage.kind == TypeKind::kFloat) return encoding == kFloat;
  if (storage.kind == TypeKind::kDouble) return encoding == kDouble;
  if (storage.kind == TypeKind::kDecimal) return encoding == kNumeric && blocks::Numeric(bytes).scale <= storage.scale;
  if (storage.kind == TypeKind::kDate) return encoding == kDate;
  if (!values::is_time_kind(storage.kind) || (encoding != kTime && encoding != kTimestamp && encoding != kTimestampTz)) return false;
  return storage.scale >= 6 || blocks::read_big_endian<std::int64_t>(bytes.data()) % values::counts_per_second(6 - storage.scale) == 0;
}

}  // namespace

bool CellRule::has_nul(std::string_view text) {
  return text.find('\0') != std::string_view::npos || text.find("\\u0000") != std::string_view::npos;
}

bool CellRule::passes_typed(blocks::Encoding encoding, std::string_view bytes) const {
  using enum blocks::Encoding;
  if (is_converted || quotes_strings || storage) return false;
  if (kind == TypeKind::kBinary) return encoding == kBytes;
  return !checked || is_stored_exactly(checked->storage, encoding, bytes);
}

bool CellRule::passes(const blocks::Cell& cell, EncodedCell& encoded) const {
  if (cell.kind == blocks::CellKind::kNull) return true;
  const std::string_view text = cell.text;
  const bool is_bare = cell.kind == blocks::CellKind::kBare;
  const UsualNumber number =
      is_bare || storage || (checked && checked->storage.kind <= TypeKind::kDecimal) ? measure_usual_number(text) : UsualNumber();
  if (is_bare && !number && !is_json_bool(text) && !values::split_number(text, values::NumberSyntax::kJson)) return false;
  if (!is_sent) return is_utf8(text);
  if (is_converted || (quotes_strings && !is_bare) || (may_have_nul && has_nul(text))) return false;
  if (storage) return fits_unchanged(text, number, *storage, encoded);
  if (kind == TypeKind::kBinary) return text.starts_with('\\');
  if (kind == TypeKind::kTimestamp && text.starts_with("0000")) return false;
  if (!checked) return true;
  const TypeKind held = checked->storage.kind;
  if (number && (values::is_integer_kind(held) || held == TypeKind::kDecimal)) return number.fraction <= checked->storage.scale;
  return sql::check_fit(text, *checked, has_database_text) != values::Fit::kRounded;
}

}  // namespace sluice::postgres
