// SPDX-License-Identifier: Apache-2.0
#include "cell_rule.hpp"

#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

#include "usual_text.hpp"

namespace sluice::postgres {
namespace {

bool is_json_bool(std::string_view text) {
  return text == "true" || text == "false";
}

bool fits_unchanged(std::string_view text, UsualNumber number, const values::Storage& storage) {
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
      return text.size() >= 8 && text.size() <= 15 && text[5] == ':' && values::parse_time(text, storage.scale);
    case kDate:
    case kTimestamp:
    case kTimestampTz: {
      const auto moment = parse_usual_moment(text);
      if (!moment || storage.kind == kDate) return moment && !moment->has_clock;
      return moment->fraction <= storage.scale && (storage.kind == kTimestampTz || !moment->is_shifted);
    }
    default:
      return false;
  }
}

bool is_within_scale(std::string_view text, UsualNumber number, int scale) {
  if (number) return number.fraction <= scale;
  const auto moment = parse_usual_moment(text);
  return moment ? moment->fraction <= scale : scale >= 0 && scale <= 6 && values::parse_time(text, scale);
}

}  // namespace

bool CellRule::has_nul(std::string_view text) {
  return text.find('\0') != std::string_view::npos || text.find("\\u0000") != std::string_view::npos;
}

bool CellRule::passes(const blocks::Cell& cell) const {
  if (cell.kind == blocks::CellKind::kNull) return true;
  const std::string_view text = cell.text;
  const bool is_bare = cell.kind == blocks::CellKind::kBare;
  const UsualNumber number = is_bare || storage || scale ? measure_usual_number(text) : UsualNumber();
  if (is_bare && !number && !is_json_bool(text) && !values::split_number(text, values::NumberSyntax::kJson)) return false;
  if (!is_sent) return is_utf8(text);
  if ((quotes_strings && !is_bare) || (may_have_nul && has_nul(text))) return false;
  if (storage) return fits_unchanged(text, number, *storage);
  if (kind == TypeKind::kBinary) return text.starts_with('\\');
  if (kind == TypeKind::kTimestamp && text.starts_with("0000")) return false;
  if (forbids_time && text.find(':') != std::string_view::npos) return false;
  return !scale || is_within_scale(text, number, *scale);
}

}  // namespace sluice::postgres
