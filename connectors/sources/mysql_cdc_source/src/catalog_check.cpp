// SPDX-License-Identifier: Apache-2.0
#include "catalog_check.hpp"

#include <mysqld_error.h>

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/cdc/actions.hpp"
#include "server/catalog.hpp"

namespace sluice::mysql_cdc {
namespace {

// The server checks the grants first, so this also works for a table that does not exist.
bool is_select_denied(Server& server, const TableName& name) {
  try {
    server.sql().query(fmt::format("SELECT 1 FROM {} LIMIT 0", name.sql()));
  } catch (const mysql::ServerError& error) {
    return error.number() == ER_TABLEACCESS_DENIED_ERROR || error.number() == ER_DBACCESS_DENIED_ERROR;
  }
  return false;
}

// The catalog hides a table without a grant. Only a grant on the whole database shows that a pattern has no hidden match.
Problem partial_grants(Server& server, const std::string& entry, std::string database) {
  const bool is_pattern = database.find_first_of("*?") != std::string::npos;
  const std::string scope = is_pattern ? "*" : quote_name(database);
  std::ranges::replace_if(database, [](char c) { return c == '*' || c == '?'; }, '0');
  if (!is_select_denied(server, {database, "sluice_no_such_table"})) return {};
  return {
      "mysql.table",
      fmt::format("the user's grants cover only a part of {}.*, so \"{}\" in `tables` may match tables that it cannot see", scope, entry),
      fmt::format("Run GRANT SELECT ON {}.* TO {}, or name each {} in `tables`.", scope, server.account(),
                  is_pattern ? "database" : "table")};
}

void list_selected(const Settings& settings, Server& server, const Selection& selection, cdc::CatalogCheck& check) {
  const auto visible = list_tables(server, selection.databases());
  for (const auto& [name, version] : visible) {
    if (selection.selects(name)) check.tables.push_back({.schema = selection.schema(name), .name = name.table});
  }
  for (const std::string& entry : settings.tables) {
    const cdc::NamePattern pattern = pattern_of(server.fold(entry));
    const TableName name{pattern.size() == 1 ? selection.database() : pattern.part(0), pattern.part(pattern.size() - 1)};
    if (pattern.has_wildcard()) {
      if (Problem problem = partial_grants(server, entry, name.database)) check.problems.push_back(std::move(problem));
    } else if (!visible.contains(name) && selection.selects(name) && is_select_denied(server, name)) {
      check.tables.push_back({.schema = selection.schema(name),
                              .name = name.table,
                              .problem = {"mysql.table", fmt::format("the user may not read table {}", name.sql()),
                                          fmt::format("Run GRANT SELECT ON {} TO {}.", name.sql(), server.account())}});
    }
  }
}

}  // namespace

std::string check_source_catalog(const Settings& settings, Server& server, const Selection& selection, bool with_tables) {
  const ReplicaHealth replica = server.replica_health();
  cdc::CatalogCheck check{.replica_stopped = replica.stopped, .replica_lag_s = replica.lag_s};
  if (replica.unknown) check.problems.push_back(replica.unknown);
  if (with_tables) list_selected(settings, server, selection, check);
  return check.json();
}

}  // namespace sluice::mysql_cdc
