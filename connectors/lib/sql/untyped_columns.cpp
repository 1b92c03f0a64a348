// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/untyped_columns.hpp"

#include <fmt/format.h>

#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

std::vector<std::string> ValueSearch::filled(const std::vector<std::string>& columns) const {
  if (columns.empty()) return {};
  std::string tests;
  for (const std::string& column : columns) {
    append_item(
        tests, fmt::format("CASE WHEN EXISTS (SELECT 1 FROM {} WHERE length({}) > 0) THEN 1 ELSE 0 END", table, quote(column, name_quote)));
  }
  const std::vector<std::string> flags = select("SELECT " + tests).at(0);
  std::vector<std::string> found;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (flags.at(i) == "1") found.push_back(columns[i]);
  }
  return found;
}

void ValueSearch::check_empty(const std::string& column) const {
  if (!filled({column}).empty()) refuse_load(fmt::format("column {} has got values during the load", column), "Run the command again.");
}

void refuse_first_type(std::string_view column, std::string_view cause) {
  refuse_load(fmt::format("column {} has had no values so far, and cannot get their type: {}", column, cause),
              fmt::format("To keep it as text, pass --type '{}=text'.", column));
}

}  // namespace sluice::sql
