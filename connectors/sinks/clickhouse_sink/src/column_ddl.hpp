// SPDX-License-Identifier: Apache-2.0
// The definitions of the columns that the sink creates, in both modes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table.hpp>

namespace sluice::clickhouse_sink {

// The comments of columns with native types. If a column has bytes, a colon and its stored type follow.
inline constexpr std::string_view kValueComment = "Type chosen by Sluice";
inline constexpr std::string_view kKeyComment = "Key chosen by Sluice";

[[nodiscard]] inline bool is_sinks_comment(std::string_view comment) {
  return comment.starts_with(kValueComment) || comment.starts_with(kKeyComment);
}
// The type in such a comment, or kUnknown.
[[nodiscard]] Type commented_type(std::string_view comment);

[[nodiscard]] std::string column_definition(const TableColumn& column, bool nullable, bool native);
// The actions of an ALTER TABLE that add a column, which is null in the existing rows.
[[nodiscard]] std::string add_column_actions(const std::string& name, const Type& type, bool native);
// The action that makes a column of this type Nullable.
[[nodiscard]] std::string relax_action(std::string_view name, std::string_view type);

// Lists for a CREATE TABLE.
struct TableParts {
  std::vector<std::string> columns{};
  std::vector<std::string> key{};
  std::vector<std::string> settings{};
};
[[nodiscard]] TableParts table_parts(const std::vector<TableColumn>& columns, bool native);
[[nodiscard]] std::string create_statement(std::string_view qualified_name, const TableParts& parts, std::string_view engine,
                                           std::string_view comment);

}  // namespace sluice::clickhouse_sink
