// SPDX-License-Identifier: Apache-2.0
#include <charconv>

#include <sluice/change/table_schema.hpp>

namespace sluice {
namespace {

constexpr std::uint32_t kIntervalOid = 1186;

template <typename Number>
Number number_or(const std::string& text, Number fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

}  // namespace

Type type_of(const ColumnDescription& column) {
  const auto native = number_or<std::uint32_t>(column.native_type, 0);
  // Debezium's events describe MySQL's TIME as an interval with the base type time, although it can exceed a day.
  if (column.base_type.empty() || native == kIntervalOid)
    return type_of_postgres(native, number_or<std::int64_t>(column.native_modifier, -1));
  return type_of_postgres(number_or<std::uint32_t>(column.base_type, 0), number_or<std::int64_t>(column.base_modifier, -1));
}

}  // namespace sluice
