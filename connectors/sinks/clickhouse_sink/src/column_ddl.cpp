// SPDX-License-Identifier: Apache-2.0
#include "column_ddl.hpp"

#include <fmt/format.h>

#include <stdexcept>

#include "sql_text.hpp"
#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

// The server's UUID type compares its second half first. Lower-case text has the order of the bytes.
Type with_uuids_as_text(Type type) {
  if (type.kind == TypeKind::kUuid) type.kind = TypeKind::kString;
  for (Type& child : type.children) child = with_uuids_as_text(child);
  return type;
}

}  // namespace

Type commented_type(std::string_view comment) {
  const std::size_t colon = comment.find(": ");
  if (!is_sinks_comment(comment) || colon == std::string_view::npos) return {};
  try {
    return parse_type(comment.substr(colon + 2));
  } catch (const std::invalid_argument&) {
    return {};  // the owner's own words
  }
}

std::string column_definition(const TableColumn& column, bool nullable, bool native) {
  const Type stored = native ? with_uuids_as_text(stored_type(column, native)) : stored_type(column, native);
  std::string definition = fmt::format("{} {}", quote_identifier(column.name), spell_type(stored, nullable));
  if (!native) return definition;
  std::string comment(column.key ? kKeyComment : kValueComment);
  if (has_bytes(stored)) comment += ": " + format_type(stored);
  return definition + " COMMENT " + quote_literal(comment);
}

std::string add_column_actions(const std::string& name, const Type& type, bool native) {
  const TableColumn column{.name = name, .type = type};
  std::string action = "ADD COLUMN IF NOT EXISTS " + column_definition(column, /*nullable=*/true, native);
  if (!is_nested(stored_type(column, native))) return action;
  return fmt::format("{}, ADD COLUMN IF NOT EXISTS {} Nullable(String) DEFAULT 'null'", action,
                     quote_identifier(values::original_column(name)));
}

std::string relax_action(std::string_view name, std::string_view type) {
  std::string nullable = fmt::format("Nullable({})", bare_type(type));
  if (type.starts_with("LowCardinality(")) nullable = fmt::format("LowCardinality({})", nullable);
  return fmt::format("MODIFY COLUMN {} {}", quote_identifier(name), nullable);
}

TableParts table_parts(const std::vector<TableColumn>& columns, bool native) {
  TableParts parts;
  if (native) parts.key = key_names(columns);
  for (const TableColumn& column : columns) {
    // A key column cannot become Nullable later, and a part of a tap's key can be null.
    const bool nullable = native ? !column.not_null && (!column.key || parts.key.size() > 1) : !column.key;
    parts.columns.push_back(column_definition(column, nullable, native));
    if (column.key && nullable) parts.settings = {"allow_nullable_key = 1"};
    if (column.key && !native) parts.key.push_back(column.name);
  }
  for (std::string& name : parts.key) name = quote_identifier(name);
  return parts;
}

std::string create_statement(std::string_view qualified_name, const TableParts& parts, std::string_view engine, std::string_view comment) {
  return fmt::format("CREATE TABLE IF NOT EXISTS {} ({}) ENGINE = {} ORDER BY {}({}){}{} COMMENT {}", qualified_name,
                     fmt::join(parts.columns, ", "), engine, parts.key.empty() ? "tuple" : "", fmt::join(parts.key, ", "),
                     parts.settings.empty() ? "" : " SETTINGS ", fmt::join(parts.settings, ", "), quote_literal(comment));
}

}  // namespace sluice::clickhouse_sink
