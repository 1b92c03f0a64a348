// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

// Runs the query and finds the types that hold all of its values, because a SQLite column may have values of any type.
// Throws FatalError for a repeated column name, and for text that is not UTF-8.
[[nodiscard]] std::vector<TableColumn> find_result_types(Database& database, const std::string& query);

}  // namespace sluice::sqlite
