// SPDX-License-Identifier: Apache-2.0
// A column that is declared as a boolean, a time or JSON keeps that type only if all its values are valid for it. In any other column,
// integers give int64, reals give double, and blobs give binary. A single text value, even '007', makes the column a string. So does a mix
// of types, unless all values are numbers that a double holds exactly.
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

struct ResultTypes {
  std::vector<TableColumn> columns;
  std::vector<std::string> mixed;  // the quoted names of the columns whose numbers or blobs become text
};

// Runs the query and finds the types that hold all of its values, because a SQLite column may have values of any type.
// Throws FatalError for a repeated column name, and for text that is not UTF-8.
[[nodiscard]] ResultTypes find_result_types(Database& database, const std::string& query);

}  // namespace sluice::sqlite
