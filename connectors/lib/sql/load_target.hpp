// SPDX-License-Identifier: Apache-2.0
// The action that `sluice copy` calls before and after a load. docs/reference/actions.md describes its arguments.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/compare/actions.hpp>

namespace sluice::sql {

inline constexpr Action kLoadTarget{"load_target", "Inspects or empties the target tables for `sluice copy`", ActionKind::kDetached, true};

// The operations in which databases differ. Table names are quoted SQL names, unless noted.
struct LoadTarget {
  struct Name {
    std::string sql;
    std::string shown;
  };
  struct Problem {
    std::string text;
    std::string hint;
  };
  using Step = std::function<std::vector<Problem>()>;

  // Returns the first value of the result, or an empty string.
  std::function<std::string(const std::string& statement)> query;
  // The target table of a source's table. The arguments are unquoted.
  std::function<Name(const std::string& schema, const std::string& table)> target_of;
  std::function<bool(const std::string& table)> exists;
  // The unquoted names, or none if the table is missing.
  std::function<std::vector<std::string>(const std::string& table)> columns;
  // The table without its inheritance children, as FROM and TRUNCATE take it.
  std::function<std::string(const std::string& table)> own_rows = [](const std::string& table) { return table; };
  // Differs between any two databases.
  std::function<std::string()> identity;
  std::function<std::string(std::string_view text)> literal;
  char name_quote = '"';
  std::string offsets_table;  // unquoted
  std::string connector;      // the key

  // The remaining operations are optional.
  // Like `query`, but need not wait for the server. The caller of act_on_load_target then waits before it responds.
  std::function<void(const std::string& statement)> execute = query;
  // Empties existing tables, which may refer to each other.
  std::function<void(const std::vector<std::string>& tables)> truncate = {};
  // The number of rows in each table, or "null" for a missing one. `limit` is for count_statement.
  std::function<std::vector<std::string>(const std::vector<std::string>& tables, std::string_view limit)> count_all = {};
  // The steps of these names.
  Step restore = {};
  Step validate = {};
};

// `limit` is empty, or a LIMIT clause after a space.
[[nodiscard]] std::string count_statement(std::string_view own_rows, std::string_view limit);
// Throws RecordError for invalid arguments.
[[nodiscard]] std::string act_on_load_target(const LoadTarget& target, std::string_view arguments);

}  // namespace sluice::sql
