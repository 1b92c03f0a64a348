// SPDX-License-Identifier: Apache-2.0
#include "cell_rule.hpp"

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "binary_format.hpp"
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/usual_values.hpp"
#include "connectors/lib/sql/value_check.hpp"

namespace sluice::postgres {
namespace {

// A time has a binary form only if the server reads it as the fitter does.
bool encode_exact_time(std::string_view text, const values::Storage& storage, EncodedCell& encoded) {
  using enum TypeKind;
  constexpr int kBinaryScale = 6;
  const TypeKind kind = storage.kind;
  const std::uint32_t type = kind == kTime        ? oid::kTime
                             : kind == kDate      ? oid::kDate
                             : kind == kTimestamp ? oid::kTimestamp
                                                  : oid::kTimestampTz;
  encoded.encoding = blocks::encoding_of(type);
  encoded.field.clear();
  return append_binary_value({.base = type}, text, encoded.field) &&
         (storage.scale >= kBinaryScale || sql::fraction_digits(text) <= storage.scale);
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
  const sql::UsualNumber number =
      is_bare || storage || (checked && checked->storage.kind <= TypeKind::kDecimal) ? sql::measure_usual_number(text) : sql::UsualNumber();
  if (is_bare && !number && !sql::is_json_bool(text) && !values::split_number(text, values::NumberSyntax::kJson)) return false;
  if (!is_sent) return is_utf8(text);
  if (is_converted || (quotes_strings && !is_bare) || (may_have_nul && has_nul(text))) return false;
  if (storage)
    return values::is_time_kind(storage->kind) ? encode_exact_time(text, *storage, encoded) : sql::fits_unchanged(text, number, *storage);
  if (kind == TypeKind::kBinary) return text.starts_with('\\');
  if (kind == TypeKind::kTimestamp && text.starts_with("0000")) return false;
  if (!checked) return true;
  const TypeKind held = checked->storage.kind;
  if (number && (values::is_integer_kind(held) || held == TypeKind::kDecimal)) return number.fraction <= checked->storage.scale;
  return sql::check_fit(text, *checked, has_database_text) != values::Fit::kRounded;
}

}  // namespace sluice::postgres
