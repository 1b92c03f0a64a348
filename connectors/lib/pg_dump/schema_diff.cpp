// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/schema_diff.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "connectors/lib/pg_dump/dump_parser.hpp"

namespace sluice::pg_dump {
namespace {

constexpr std::string_view kOwnerKeyPrefix = "OWNER of ";

// A server that restores `v IN ('a', 'b')` on a varchar prints its casts in other places than the first server did.
std::string comparable_sql(std::string sql) {
  if (sql.find("::character varying") == std::string::npos || sql.find("ARRAY[") == std::string::npos) return sql;
  for (const std::string_view cast : {"::text[]", "::text"}) {
    for (std::size_t at = 0; (at = sql.find(cast, at)) != std::string::npos;) sql.erase(at, cast.size());
  }
  std::erase_if(sql, [](char c) { return c == '(' || c == ')'; });
  return sql;
}

std::string first_line_not_in(const std::string& sql, const std::string& other) {
  const auto lines_of = [](const std::string& text) {
    std::vector<std::string> lines;
    std::istringstream stream(text);
    for (std::string line; std::getline(stream >> std::ws, line);) lines.push_back(line.substr(0, line.find_last_not_of(",;") + 1));
    return lines;
  };
  std::set<std::string> known;
  for (const std::string& line : lines_of(other)) known.insert(comparable_sql(line));
  for (const std::string& line : lines_of(sql)) {
    if (!known.contains(comparable_sql(line))) return line;
  }
  return "";
}

// One missing role must not undo the other grants, or a REVOKE. A grant by another user stays with the statements around it.
std::vector<std::string> privilege_statements(const std::string& sql) {
  std::vector<std::string> statements;
  bool is_in_group = false;
  for (const std::string& line : split_lines(sql)) {
    sql::append_item(is_in_group ? statements.back() : statements.emplace_back(), line, "\n");
    is_in_group = line.starts_with("SET SESSION ") || (is_in_group && !line.starts_with("RESET SESSION "));
  }
  return statements;
}

std::string type_clause(const Part& column) {
  return column.collation.empty() ? column.text : column.text + " COLLATE " + column.collation;
}

// `follows` also changes and removes what the target has.
void add_column_changes(const Definition& table, const Part& column, const Part& existing, bool follows, std::string& clauses) {
  const auto add = [&](const std::string& change) { sql::append_item(clauses, fmt::format("\n  ALTER {} {}", column.name, change), ","); };
  // A sink stores a type that the target lacks as text, and a domain as its base type.
  if (column.text != existing.text && column.has_custom_type && !existing.has_custom_type) {
    add(fmt::format("TYPE {} USING {}::text::{}", type_clause(column), column.name, column.text));
  } else if (column.text == existing.text && column.collation != existing.collation && (follows || existing.collation.empty())) {
    add("TYPE " + type_clause(column));
  }
  if (!column.generated.empty() || !existing.generated.empty()) {
    if (column.not_null && !existing.not_null && !existing.generated.empty()) add("SET NOT NULL");
    return;
  }
  // pg_dump sets a default in an entry of its own if it needs an object that comes later.
  const bool is_inline = table.sql.find(" DEFAULT " + column.default_value) != std::string::npos;
  if (column.default_value != existing.default_value && (follows || existing.default_value.empty())) {
    if (column.default_value.empty()) add("DROP DEFAULT");
    if (!column.default_value.empty() && is_inline) add("SET DEFAULT " + column.default_value);
  }
  if (column.not_null != existing.not_null && (follows || column.not_null)) add(column.not_null ? "SET NOT NULL" : "DROP NOT NULL");
}

}  // namespace

SchemaDiff::SchemaDiff(std::vector<Definition> target, std::map<std::string, std::string> created) : created_(std::move(created)) {
  for (Definition& definition : target) target_[definition.key] = std::move(definition);
}

const Definition* SchemaDiff::find(const std::string& key) const {
  const auto found = target_.find(key);
  return found == target_.end() ? nullptr : &found->second;
}

// FNV-1a. A later release must find the same value.
std::string SchemaDiff::fingerprint(const Definition& source) {
  std::uint64_t hash = 14695981039346656037U;
  for (const char c : source.sql) hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211U;
  return fmt::format("{:016x}", hash);
}

void SchemaDiff::note_created(const Definition& source) {
  created_[source.key] = fingerprint(source);
  target_[source.key] = source;
}

// Servers of different versions print the same expression differently, so an object also counts as equal if it was created from this
// very text. A table must still have the same columns, because the sink can alter it.
bool SchemaDiff::is_equal(const Definition& source) const {
  const Definition* const existing = find(source.key);
  if (existing == nullptr) return false;
  if (comparable_sql(existing->sql) == comparable_sql(source.sql)) return true;
  const auto created = created_.find(source.key);
  const auto is_alike = [](const Part& a, const Part& b) {
    return a.name == b.name && a.not_null == b.not_null && a.default_value.empty() == b.default_value.empty() &&
           (a.kind != "column" || a.text == b.text);
  };
  const auto without_key = [](std::vector<Part> parts) {
    std::erase_if(parts, [](const Part& part) { return part.kind == "key"; });
    return parts;
  };
  return created != created_.end() && created->second == fingerprint(source) &&
         existing->sql.ends_with(" NOT VALID;") == source.sql.ends_with(" NOT VALID;") &&
         std::ranges::equal(without_key(source.parts), without_key(existing->parts), is_alike);
}

bool SchemaDiff::becomes_equal(const Definition& source) const {
  return !source.type.ends_with("ACL") && (find(source.key) == nullptr || source.object.empty());
}

std::vector<std::string> SchemaDiff::table_changes(const Definition& source, const Definition& existing) const {
  const bool follows = created_.contains(source.key);
  std::string clauses;
  for (const Part& part : existing.parts) {
    const Part* const wanted = source.part(part.kind, part.name);
    if (follows && part.kind == "check" && (wanted == nullptr || comparable_sql(wanted->text) != comparable_sql(part.text))) {
      sql::append_item(clauses, "\n  DROP CONSTRAINT " + part.name, ",");
      if (wanted != nullptr) sql::append_item(clauses, fmt::format("\n  ADD CONSTRAINT {} {}", part.name, wanted->text), ",");
    }
  }
  for (const Part& part : source.parts) {
    const Part* const present = existing.part(part.kind, part.name);
    if (part.kind == "check" && present == nullptr) {
      sql::append_item(clauses, fmt::format("\n  ADD CONSTRAINT {} {}", part.name, part.text), ",");
    } else if (part.kind == "column" && present != nullptr) {
      add_column_changes(source, part, *present, follows, clauses);
    } else if (part.kind == "column" && !part.generated.empty()) {
      sql::append_item(
          clauses, fmt::format("\n  ADD {} {} {}{}", part.name, type_clause(part), part.generated, part.not_null ? " NOT NULL" : ""), ",");
    }
  }
  std::vector<std::string> statements;
  if (!clauses.empty()) statements.push_back(fmt::format("ALTER TABLE {}{};", source.object, clauses));
  const std::string identity = fmt::format("ALTER TABLE ONLY {} REPLICA IDENTITY FULL;", source.object);
  if (source.sql.find(identity) != std::string::npos && existing.sql.find(identity) == std::string::npos) statements.push_back(identity);
  return statements;
}

// A sink gives a key PostgreSQL's default name, and may list its columns in the table's order.
std::vector<std::string> SchemaDiff::primary_key_changes(const Definition& source, const Definition& table, const Part& key) const {
  const std::string existing = fmt::format("ADD CONSTRAINT {} {};", source.constraint, key.text);
  const std::string wanted = source.sql.substr(std::min(source.sql.find("ADD CONSTRAINT "), source.sql.size()));
  if (existing == wanted && key.name == source.constraint) return {};
  if (existing == wanted) return {fmt::format("ALTER TABLE {} RENAME CONSTRAINT {} TO {};", source.object, key.name, source.constraint)};
  if (!created_.contains(table.key) && !std::ranges::is_permutation(existing, wanted)) return {};
  return {fmt::format("ALTER TABLE {} DROP CONSTRAINT {};\n{}", source.object, key.name, source.sql)};
}

std::vector<std::string> SchemaDiff::statements(const Definition& source) const {
  if (is_equal(source)) return {};
  const Definition* const existing = find(source.key);
  const Definition* const table = find(source.root);
  if (source.type == "CONSTRAINT" && table != nullptr && source.sql.find(source.constraint + " PRIMARY KEY (") != std::string::npos) {
    if (const Part* const key = table->part("key", "")) return primary_key_changes(source, *table, *key);
  }
  if (source.type == "OWNER") {
    // The schema `public` has no other entry.
    const std::string object = source.key.substr(kOwnerKeyPrefix.size());
    return created_.contains(object) || find(object) == nullptr ? std::vector{source.sql} : std::vector<std::string>();
  }
  if (source.type.ends_with("ACL")) return privilege_statements(source.sql);
  if (existing == nullptr) return {source.sql};
  if (source.type == "TABLE") return table_changes(source, *existing);
  std::vector<std::string> statements;
  // A table can get its replica identity during the move, so that it is followed.
  for (const std::string& line :
       source.type == "INDEX" || source.type == "CONSTRAINT" ? split_lines(source.sql) : std::vector<std::string>()) {
    const bool sets_identity = line.starts_with("ALTER TABLE ONLY ") && line.find(" REPLICA IDENTITY USING INDEX ") != std::string::npos;
    if (sets_identity && existing->sql + '\n' + line == source.sql) statements.push_back(line);
  }
  for (const Part& label : source.parts) {
    if (existing->part(label.kind, label.name) != nullptr || existing->parts.empty()) continue;
    statements.push_back(fmt::format("ALTER TYPE {} ADD VALUE {} {};", source.object, label.name,
                                     label.text.empty() ? "BEFORE " + existing->parts.front().name : label.text));
  }
  if (!created_.contains(source.key)) return statements;
  if (source.type == "COMMENT" || source.type == "DEFAULT") return {source.sql};
  constexpr std::string_view kCreate = "CREATE ";
  const bool is_replaceable = source.type == "FUNCTION" || source.type == "PROCEDURE" || source.type == "VIEW";
  return is_replaceable && source.sql.starts_with(kCreate) ? std::vector{"CREATE OR REPLACE " + source.sql.substr(kCreate.size())}
                                                           : statements;
}

std::string SchemaDiff::difference(const Definition& source) const {
  const std::string& existing = target_.at(source.key).sql;
  std::string text;
  if (const std::string line = first_line_not_in(source.sql, existing); !line.empty()) text = fmt::format("the source has `{:.200}`", line);
  if (const std::string line = first_line_not_in(existing, source.sql); !line.empty())
    sql::append_item(text, fmt::format("the target has `{:.200}`", line), " and ");
  return text.empty() ? "in another order" : text;
}

}  // namespace sluice::pg_dump
