// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/private_table.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/mysql/table.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql {
namespace {

// Throws ConnectorError for a table of another kind.
bool has_transactional_table(Connection& sql, const std::string& name) {
  Statements queries = Table::queries(sql, name);
  queries.insert(queries.begin(),
                 "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = " + sql.literal(name));
  const ReadAhead ahead(sql, queries);
  if (sql.query(queries.front()).empty()) return false;
  const Table must_be_transactional(sql, name);
  return true;
}

}  // namespace

bool needs_primary_key(const ServerError& error) {
  constexpr unsigned kMysqlTableWithoutKey = 3750;
  return error.number() == kMysqlTableWithoutKey || error.number() == ER_REQUIRES_PRIMARY_KEY;
}

void create_private_table(Connection& sql, const PrivateTable& table) {
  // IF NOT EXISTS alone would need the CREATE privilege every time.
  if (table.is_shared && has_transactional_table(sql, table.name)) return;
  std::string definitions = table.definitions;
  if (table.primary_key.empty()) sql::append_item(definitions, fmt::format("{} BIGINT AUTO_INCREMENT", kRowNumberColumn));
  sql.query(fmt::format("CREATE TABLE {}{} ({}, PRIMARY KEY ({})) ENGINE=InnoDB ROW_FORMAT=DYNAMIC COLLATE=utf8mb4_bin",
                        table.is_shared ? "IF NOT EXISTS " : "", quote_name(table.name), definitions,
                        table.primary_key.empty() ? kRowNumberColumn : table.primary_key));
  if (!table.is_shared) return;
  const Table must_be_transactional(sql, table.name);
}

}  // namespace sluice::mysql
