// SPDX-License-Identifier: Apache-2.0
#include "column_types.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/column_widening.hpp"
#include "connectors/lib/sql/text.hpp"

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

enum class IntervalField : std::uint8_t { kYear, kMonth, kDay, kHour, kMinute };

// The server drops the fields after an interval's last one. The text is like 1 year 2 mons 3 days 04:05:06, or P1Y2M3DT4H5M6S.
template <IntervalField kLast>
values::Fit check_interval_fields(values::Value& interval) {
  const std::string_view text = interval.text;
  const auto is_kept = [](std::size_t field) { return field <= static_cast<std::size_t>(kLast); };
  std::size_t clock_field = 3;
  bool is_after_t = false;
  for (std::size_t at = text.find_first_of("0123456789"); at < text.size(); at = text.find_first_of("0123456789", at)) {
    const std::size_t end = std::min(text.find_first_not_of("0123456789.", at), text.size());
    is_after_t = is_after_t || (text.starts_with('P') && text.find('T') < at);
    const bool is_clock = (end < text.size() && text[end] == ':') || (at > 0 && text[at - 1] == ':');
    std::string unit = sql::lower_case(text.substr(std::min(text.find_first_not_of(' ', end), text.size()), 2));
    if (text.starts_with('P') && unit.starts_with('m')) unit = is_after_t ? "mi" : "mo";
    constexpr auto kUnits = std::to_array<std::string_view>({"y", "mo", "d", "h", "mi", "s"});
    const auto* const named = std::ranges::find_if(kUnits, [&](std::string_view start) { return unit.starts_with(start); });
    const std::size_t field = is_clock ? clock_field++ : named == kUnits.end() ? 0 : static_cast<std::size_t>(named - kUnits.begin());
    if (!is_kept(field) && text.substr(at, end - at).find_first_of("123456789") != std::string_view::npos) return values::Fit::kRounded;
    at = end;
  }
  return values::Fit::kExact;
}

int number_after(std::string_view text, char mark, int fallback) {
  if (const std::size_t at = text.find(mark); at != std::string_view::npos)
    std::from_chars(text.data() + at + 1, text.data() + text.size(), fallback);
  return fallback;
}

values::Storage interval_limits(std::string_view type, int second_digits) {
  using enum IntervalField;
  values::Storage storage{.kind = TypeKind::kOther, .scale = second_digits, .notation = {.kind = Notation::Kind::kInterval}};
  if (type.ends_with("year")) storage.adjust = check_interval_fields<kYear>;
  if (type.ends_with("month")) storage.adjust = check_interval_fields<kMonth>;
  if (type.ends_with("day")) storage.adjust = check_interval_fields<kDay>;
  if (type.ends_with("hour")) storage.adjust = check_interval_fields<kHour>;
  if (type.ends_with("minute")) storage.adjust = check_interval_fields<kMinute>;
  return storage;
}

// `type` is spelled as format_type does.
values::Storage scalar_limits(std::string_view type) {
  using enum TypeKind;
  constexpr int kSecondDigitsMax = 6;
  const std::string_view word = type.substr(0, type.find_first_of(" ("));
  const int second_digits = number_after(type, '(', kSecondDigitsMax);
  if (type == "smallint") return {.kind = kInt16, .min = INT16_MIN, .max = INT16_MAX};
  if (type == "integer") return {.kind = kInt32, .min = INT32_MIN, .max = INT32_MAX};
  if (type == "bigint") return {.kind = kInt64};
  if (type == "real") return {.kind = kFloat};
  if (type == "double precision") return {.kind = kDouble};
  if (type == "money") return {.kind = kDecimal, .precision = 19, .scale = 2};
  if (type == "date") return {.kind = kDate};
  if (word == "numeric") return {.kind = kDecimal, .precision = number_after(type, '(', 0), .scale = number_after(type, ',', 0)};
  if (word == "character") return {.kind = kString, .precision = number_after(type, '(', 0)};
  if (word == "time" || word == "timestamp") return {.kind = word == "time" ? kTime : kTimestamp, .scale = second_digits};
  return word == "interval" ? interval_limits(type, second_digits) : values::Storage{.kind = kOther};
}

}  // namespace

void set_limits(sql::Column& column) {
  std::string_view type = column.base_type;
  const bool is_list = type.ends_with("[]");
  if (is_list) type.remove_suffix(2);
  values::Storage storage = scalar_limits(type);
  column.is_padded = type.starts_with("character(");
  const bool has_seconds = type.starts_with("time") || type == "interval";
  column.is_approximate =
      storage.kind == TypeKind::kFloat || storage.kind == TypeKind::kDouble || (has_seconds && !sql::has_character(type, '('));
  column.storage = is_list ? values::Storage{.kind = TypeKind::kList, .children = {std::move(storage)}} : std::move(storage);
}

oid::Modified column_type_for(const Type& type, bool has_database_text, bool is_native) {
  if (type.kind == TypeKind::kOther && type.notation.kind == Notation::Kind::kInterval) return {.type = oid::kInterval};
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
