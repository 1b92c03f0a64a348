// SPDX-License-Identifier: Apache-2.0
// A load creates a column without values as an untyped one, and the load that brings its first values chooses its type.
// See docs/internals/copy.md.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::sql {

// In PostgreSQL and MySQL, an untyped column is text with this comment. In SQLite, it has no declared type.
inline constexpr std::string_view kUntypedComment = "No values yet. Sluice will choose the type.";

// The result of the step `inspect_untyped`.
struct UntypedColumns {
  bool may_alter = false;              // the user may read and alter the table
  std::vector<std::string> kept = {};  // these must stay text, because they have got values or the user relies on their type
};

// Looks for values in a table's untyped columns. An empty string is no value, because some programs quote every cell.
struct ValueSearch {
  std::function<std::vector<std::vector<std::string>>(const std::string& query)> select;
  std::string table;  // quoted
  char name_quote = '"';

  // Returns those of the unquoted `columns` that have a value. It reads the whole table for each of the others.
  [[nodiscard]] std::vector<std::string> filled(const std::vector<std::string>& columns) const;
  // Refuses the load if the column has a value.
  void check_empty(const std::string& column) const;
};

// Refuses a load whose untyped column cannot get its type.
[[noreturn]] void refuse_first_type(std::string_view column, std::string_view cause);

}  // namespace sluice::sql
