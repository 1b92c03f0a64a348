// SPDX-License-Identifier: Apache-2.0
#include "enum_types.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include <sluice/change/columns_header.hpp>

#include "connectors/lib/postgres/stored_text.hpp"
#include "statement.hpp"

namespace sluice::postgres {
namespace {

std::string enum_name(const cdc::TypeDetails& type) {
  return checked_name(type.schema) + '.' + checked_name(type.name);
}

// Has no row if the name is free. A usable enum has its name, its comment and a label in each row.
Rows read_type(Connection& sql, const cdc::TypeDetails& type) {
  return sql.read(R"(
      SELECT CASE WHEN typtype = 'e' AND has_schema_privilege(n.oid, 'USAGE') THEN format_type(t.oid, -1) END,
        obj_description(t.oid, 'pg_type'), enumlabel
      FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace LEFT JOIN pg_enum ON enumtypid = t.oid
      WHERE nspname = $1 AND typname = $2)",
                  {type.schema, type.name});
}

}  // namespace

void EnumTypes::follow(const sql::SchemaChange& change) {
  create_schema(std::string(stored_name(change.target.schema)));
  for (const sql::TrackedColumn& column : change.after) {
    if (column.details.name.empty() || column.details.labels.empty()) continue;
    if (read_type(sql_, column.details).empty()) create(column.details);
    add_labels(column.details);
  }
  refresh_catalog();
}

// Taking a new lock makes the session refresh its cache of the catalog.
void EnumTypes::refresh_catalog() {
  if (second_) sql_.query("SELECT pg_relation_size('pg_catalog.pg_am')");
}

Connection& EnumTypes::second() {
  sql_.forget_reads();
  if (second_) return *second_;
  Connection& opened = second_.emplace(config_, context_, Connection::Kind::kSql, sql_.same_server());
  opened.set_up(Workload::kEnumTypes);
  opened.query("SELECT pg_advisory_lock(hashtext('sluice_enums'))");
  return opened;
}

void EnumTypes::create_schema(const std::string& name) {
  const Rows possible = sql_.read(
      "SELECT has_database_privilege(current_database(), 'CREATE') AND NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)", {name});
  if (!possible.flag(0, 0)) return;
  second().query("CREATE SCHEMA IF NOT EXISTS " + checked_name(name));
  refresh_catalog();
}

void EnumTypes::create_extension(const std::string& name, const std::string& schema) {
  try {
    create_schema(schema);
    second().query(fmt::format("CREATE EXTENSION IF NOT EXISTS {} SCHEMA {}", quote(name), checked_name(schema)));
  } catch (const SqlError& error) {
    // A hosted server can forbid any extension. Other errors may pass, so they must not decide a column's type.
    const std::string& state = error.sqlstate();
    if (!state.starts_with("42") && !state.starts_with("22") && state != "0A000" && state != "P0001") throw;
    context_.log(LogLevel::kInfo, fmt::format("cannot install extension {}: {}", name, error.what()));
  }
  refresh_catalog();
}

void EnumTypes::create(const cdc::TypeDetails& type) {
  create_schema(type.schema);
  if (sql_.query("SELECT FROM pg_namespace WHERE nspname = $1 AND has_schema_privilege(oid, 'CREATE')", {type.schema}).empty()) return;
  if (!read_type(second(), type).empty()) return;
  std::string labels;
  for (const std::string& label : type.labels) append_item(labels, string_literal(label));
  second().query(fmt::format("CREATE TYPE {0} AS ENUM ({1}); COMMENT ON TYPE {0} IS '{2}'", enum_name(type), labels, kOwnEnumComment));
}

void EnumTypes::add_labels(const cdc::TypeDetails& type) {
  const Rows rows = read_type(sql_, type);
  if (rows.empty() || rows.view(0, 1) != kOwnEnumComment) return;
  std::set<std::string_view> present;
  for (int i = 0; i < rows.size(); ++i) present.insert(rows.view(i, 2));
  std::string place;
  for (const std::string& label : std::vector(type.labels.rbegin(), type.labels.rend())) {
    if (!present.contains(label))
      second().query(fmt::format("ALTER TYPE {} ADD VALUE IF NOT EXISTS {}{}", enum_name(type), string_literal(label), place));
    place = " BEFORE " + string_literal(label);
  }
}

std::optional<std::string> find_enum(Connection& sql, const sql::TrackedColumn& column) {
  const Rows rows = column.details.labels.empty() ? Rows() : read_type(sql, column.details);
  if (rows.empty() || rows.is_null(0, 0)) return std::nullopt;
  return rows.text(0, 0) + (column.base_modifier == cdc::kTextArrayModifier ? "[]" : "");
}

}  // namespace sluice::postgres
