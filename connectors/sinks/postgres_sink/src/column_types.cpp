// SPDX-License-Identifier: Apache-2.0
#include "column_types.hpp"

#include <algorithm>

#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/column_widening.hpp"

namespace sluice::postgres {
namespace {

// The server has both infinities, but not all the years between them.
values::Fit clamp_moment(values::Value& value) {
  constexpr std::int64_t kFirstDay = -2'440'588;     // 4714-11-24 BC
  constexpr std::int64_t kLastDay = 106'751'990;     // the last whole day that 64 bits of microseconds reach
  constexpr std::int64_t kLastDate = 2'145'042'905;  // 5874897-12-31
  const bool is_date = value.kind == TypeKind::kDate;
  const std::int64_t given = value.integer;
  if (std::abs(given) == (is_date ? INT32_MAX : INT64_MAX)) return values::Fit::kExact;
  const std::int64_t day = is_date ? 1 : values::kDaySeconds * values::counts_per_second(value.scale);
  value.integer = std::clamp(given, kFirstDay * day, is_date ? kLastDate : kLastDay * day);
  return value.integer == given ? values::Fit::kExact : values::Fit::kReplaced;
}

}  // namespace

oid::Modified column_type_for(const Type& type, bool has_database_text, bool is_native) {
  oid::Modified chosen = oid::of(is_native && !has_database_text ? sql::with_microseconds(type) : type);
  // Such as `timestamp` for `timestamp(6)`.
  if (type_of_postgres(chosen.type, -1) == type_of_postgres(chosen.type, chosen.modifier)) chosen.modifier = -1;
  if (has_database_text) return chosen;
  // A tap gives only a scale, which its values may exceed. The server would round them.
  const Type& element = type.kind == TypeKind::kList && !type.children.empty() ? type.children[0] : type;
  if (element.kind == TypeKind::kDecimal && element.precision == values::kOpenPrecision) chosen.modifier = -1;
  if (is_native) return chosen;
  // Outside a database's text, bytes are base64, which a bytea column would store undecoded.
  if (chosen.type == oid::kBytea) return {.type = oid::kText};
  return chosen.type == oid::array_of(oid::kBytea) ? oid::Modified{.type = oid::array_of(oid::kText)} : chosen;
}

values::Storage storage_for(const Type& type) {
  if (type.kind == TypeKind::kList) return {.kind = TypeKind::kList, .children = {storage_for(type.children.at(0))}};
  const oid::Modified column = column_type_for(type, /*has_database_text=*/false, /*is_native=*/true);
  values::Storage storage = values::Storage::of(type_of_postgres(column.type, column.modifier));
  if (type.accepts_count) storage.count_digits = type.scale;
  if (values::is_time_kind(type.kind) && type.kind != TypeKind::kTime) storage.adjust = clamp_moment;
  return storage;
}

}  // namespace sluice::postgres
