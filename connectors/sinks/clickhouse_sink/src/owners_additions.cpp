// SPDX-License-Identifier: Apache-2.0
#include "owners_additions.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "column_ddl.hpp"

namespace sluice::clickhouse_sink {
namespace {

// Otherwise the source has dropped or renamed the column.
bool is_owners_column(const MirrorTable& table, const std::string& name, const Column& column, const mirror::Table& source) {
  if (table.is_sinks_column(name) || name.starts_with(values::kOriginalPrefix) || is_sinks_comment(column.comment)) return false;
  return std::ranges::count(source.former_columns, name) == 0;
}

// Empty if the owner has not changed the column.
std::string column_action(const MirrorTable& old, std::string_view definition, const MirrorTable& replacement,
                          const mirror::Table& source) {
  std::string_view rest = definition;
  const std::string name = take_element_name(rest);
  const auto before = old.columns.find(name);
  const auto after = replacement.columns.find(name);
  if (before == old.columns.end()) return "";
  const Column& column = before->second;
  if (after == replacement.columns.end())
    return is_owners_column(old, name, column, source) ? fmt::format("ADD COLUMN {}", definition) : "";
  if (name.starts_with(values::kOriginalPrefix)) return "";
  std::string attributes(rest.substr(std::min(find_outer(rest, " "), rest.size())));
  const std::string comment = " COMMENT " + quote_literal(column.comment);
  if (const std::size_t at = find_outer(attributes, comment); at != std::string::npos && is_sinks_comment(column.comment))
    attributes.erase(at, comment.size());
  const bool keeps_type = column.type.starts_with("LowCardinality(") && bare_type(column.type) == bare_type(after->second.type);
  if (attributes.empty() && !keeps_type) return "";
  return fmt::format("MODIFY COLUMN {} {}{}", quote_identifier(name), keeps_type ? column.type : after->second.type, attributes);
}

}  // namespace

OwnersAdditions find_owners_additions(const MirrorTable& old, std::string_view definition, const MirrorTable& replacement,
                                      const mirror::Table& source) {
  OwnersAdditions additions;
  for (const std::string_view element : arguments_of(definition)) {
    // The others are indexes, constraints and projections.
    std::string action = element.starts_with('`') ? column_action(old, element, replacement, source) : fmt::format("ADD {}", element);
    if (!action.empty()) additions.actions.push_back(std::move(action));
  }
  for (const std::string_view keyword : {" SAMPLE BY ", " TTL "}) {
    if (const std::string_view clause = engine_clause(old.engine, keyword); !clause.empty())
      additions.actions.push_back(fmt::format("MODIFY{}{}", keyword, clause));
  }
  if (const std::string_view clause = engine_clause(old.engine, " PARTITION BY "); !clause.empty())
    additions.lost.push_back(fmt::format("PARTITION BY {}", clause));
  return additions;
}

}  // namespace sluice::clickhouse_sink
