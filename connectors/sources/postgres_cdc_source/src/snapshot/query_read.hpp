// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "catalog/table_definition.hpp"

namespace sluice::postgres {

// A view or the setting `query`, which a one-time read sends as a table without a key.
struct QueryRead {
  TableName name;
  std::string sql;
  std::vector<SourceColumn> columns = {};

  // Nothing unless this entry of `tables` names a view, a materialized view or a foreign table.
  [[nodiscard]] static std::optional<QueryRead> of_view(Connection& connection, const std::string& entry);
  // Sets `columns` without running the query. Throws SqlError, also if there are several statements.
  void describe(Connection& connection);
  // Rewrites a row's timestamps as a session in UTC prints them. The changed cells point into `texts`.
  void move_to_utc(Tuple& row, std::vector<std::string>& texts) const;
};

}  // namespace sluice::postgres
