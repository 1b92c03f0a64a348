// SPDX-License-Identifier: Apache-2.0
// MySQL's values in columns whose type does not hold all of them.
#pragma once

#include <string_view>

#include "target_table.hpp"

namespace sluice::postgres {

[[nodiscard]] bool is_from_mysql(const RowChange& change);
// The text for a uuid column. The server reads the 32 digits of a BINARY(16), but not their prefix.
[[nodiscard]] constexpr std::string_view uuid_text(std::string_view text) {
  return text.starts_with("\\x") ? text.substr(2) : text;
}
// Throws RecordError for a value that the server would reject without naming its row and column.
void check_mysql_values(const TargetTable& table, const RowChange& change);

}  // namespace sluice::postgres
