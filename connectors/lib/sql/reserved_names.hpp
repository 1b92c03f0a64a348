// SPDX-License-Identifier: Apache-2.0
// The column names that PostgreSQL and MySQL reserve, and the names that a source's column gets instead. Tables keep these names, so the
// rules must not change.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

[[nodiscard]] inline std::string unreserved_name(std::string_view name) {
  return std::string(name) + '_';
}

// The unreserved_name of one of PostgreSQL's system columns, in static storage. Empty for any other name.
[[nodiscard]] constexpr std::string_view system_column_replacement(std::string_view name) {
  if (name.size() != 4) return name == "tableoid" ? "tableoid_" : "";
  for (const std::string_view replacement : {"xmin_", "xmax_", "cmin_", "cmax_", "ctid_"}) {
    if (replacement.starts_with(name)) return replacement;
  }
  return {};
}

[[nodiscard]] constexpr bool is_system_column(std::string_view name) {
  return !system_column_replacement(name).empty();
}

// InnoDB accepts this name only for a BIGINT UNSIGNED NOT NULL, which its full-text indexes then use.
inline constexpr std::string_view kDocumentIdColumn = "FTS_DOC_ID";

[[nodiscard]] inline bool is_innodb_column(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>({"DB_ROW_ID", "DB_TRX_ID", "DB_ROLL_PTR", kDocumentIdColumn});
  return std::ranges::any_of(kNames, [&](std::string_view reserved) { return same_ignoring_case(name, reserved); });
}

}  // namespace sluice::sql
