// SPDX-License-Identifier: Apache-2.0
// The one check of a value that the server parses itself. RowFitter converts the values of the columns whose type Sluice has chosen.
#pragma once

#include <string_view>

#include "connectors/lib/sql/target_column.hpp"

namespace sluice::sql {

// kRounded if the server would store another value without an error. kReplaced if the value is outside the range that the column has in
// every database. Otherwise kExact, which includes a text that only the server can judge.
[[nodiscard]] values::Fit check_fit(std::string_view text, const Column& column, bool has_database_text);
[[nodiscard]] values::Fit check_fit(JsonValue value, const Column& column, bool has_database_text);
// False if the result for this column is never kRounded.
[[nodiscard]] bool may_round(const Column& column);

}  // namespace sluice::sql
