// SPDX-License-Identifier: Apache-2.0
#include "server/catalog.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include "binlog/bytes.hpp"
#include "connectors/lib/mysql/column_type.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/net/waiting.hpp"
#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr Duration kMigrationWaitMax{30'000};
constexpr Duration kMigrationPollInterval{20};

// A concurrent migration causes these errors.
bool is_migration_error(unsigned code) {
  return code == ER_WARN_I_S_SKIPPED_TABLE || code == ER_TABLE_DEF_CHANGED || code == ER_LOCK_DEADLOCK || code == ER_LOCK_WAIT_TIMEOUT;
}

bool is_missing_error(unsigned code) {
  return code == ER_NO_SUCH_TABLE || code == ER_BAD_DB_ERROR;
}

bool is_denied_error(unsigned code) {
  return code == ER_TABLEACCESS_DENIED_ERROR || code == ER_DBACCESS_DENIED_ERROR || code == ER_COLUMNACCESS_DENIED_ERROR;
}

bool may_select(Server& server, std::string_view columns, const TableName& table) {
  try {
    check_select(server, columns, table);
    return true;
  } catch (const mysql::ServerError& error) {
    if (is_denied_error(error.number())) return false;
    throw;
  }
}

// MariaDB shows a default as an expression.
std::optional<std::string> constant_default(const std::string& text, bool is_mariadb) {
  if (!is_mariadb || parse_number<double>(text) || text.starts_with("b'")) return text;
  const std::vector<Token> tokens = sql::tokenize(text, sql::Syntax::mysql_statement());
  return tokens.size() == 1 && tokens[0].kind == Token::Kind::kString ? std::optional(tokens[0].text) : std::nullopt;
}

// Whether a comparison with the text of a value follows the order of the index.
bool is_ordered_by_text(const Column& column, std::string_view charset) {
  using enum Type;
  if (column.type == kChar || column.type == kVarchar) return charset.starts_with("utf8") || charset == "latin1" || charset == "ascii";
  constexpr std::array kOrdered{kInteger, kDecimal, kYear, kDate, kTime, kDateTime, kTimestamp, kBinary, kVarbinary, kUuid, kInet4, kInet6};
  return std::ranges::count(kOrdered, column.type) > 0;
}

struct CatalogQueries {
  CatalogQueries(const Connection& sql, const TableName& name)
      : where(fmt::format(" WHERE table_schema = {} AND table_name = {}", sql.literal(name.database), sql.literal(name.table))),
        indexes("SHOW INDEX FROM " + name.sql()) {}

  std::string where;
  std::string indexes;
  std::string facts = "SELECT table_type, UPPER(engine), table_rows, UNIX_TIMESTAMP(create_time) FROM information_schema.tables" + where;
  std::string columns =
      "SELECT column_name, column_type, is_nullable, column_key, character_set_name, column_default, "
      "column_default IS NULL OR extra LIKE '%DEFAULT_GENERATED%', ordinal_position, CRC32(generation_expression), collation_name "
      "FROM information_schema.columns" +
      where + " ORDER BY ordinal_position";
};

// They have the order of read_definition, because some wait for a migration that is committing.
mysql::Statements definition_queries(Server& server, const TableName& name) {
  const CatalogQueries own(server.sql(), name);
  mysql::Statements queries = server.reads_log() ? KeyCatalog::queries(server.sql(), name) : mysql::Statements();
  queries.insert(queries.end(), {own.facts, select_check(server.sql(), "*", name), own.columns, own.indexes});
  return queries;
}

void read_columns(Server& server, const CatalogQueries& queries, bool has_all, Definition& table) {
  std::map<std::string, std::size_t> key;
  bool has_ranges = true;
  for (const auto& row : server.sql().query(queries.columns)) {
    if (!has_all && !may_select(server, quote_name(row.at(0)), table.name)) continue;
    const std::vector<Token> tokens = sql::tokenize(row.at(1), sql::Syntax::mysql_statement());
    Tokens type(tokens);
    Column& column = table.columns.emplace_back(take_type(type));
    if (column.type == Type::kUnknown && mysql::is_geometry(row[1])) column.type = Type::kGeometry;
    if (column.type == Type::kVector && server.is_mariadb())
      column = {.type = Type::kVarbinary, .length = static_cast<std::uint32_t>(mysql::ColumnType::parse(row[1]).length)};
    column.name = row[0];
    column.declared_type = row[1];
    column.catalog_charset = row.at(4);
    column.collation = row.at(9);
    column.ordinal = parse_number<std::uint32_t>(row.at(7)).value_or(0);
    column.expression_digest = parse_number<std::uint32_t>(row.at(8)).value_or(0);
    column.nullable = row.at(2) == "YES";
    if (row.at(6) == "0") column.default_value = constant_default(row[5], server.is_mariadb());
    if (lower_case(row[5]).starts_with("current_timestamp")) column.default_value = row[5];
    if (column.type == Type::kUnknown || row[1].ends_with("mariadb-5.3 */")) {
      table.blocked = {"mysql.table",
                       fmt::format("column {} of table {} has the unsupported type {}", quote_name(column.name), table.name.sql(), row[1]),
                       fmt::format("For an old format of times, run ALTER TABLE {} FORCE. Otherwise exclude the table.", table.name.sql())};
    }
    if (row[3] != "PRI") continue;
    key[column.name] = table.columns.size() - 1;
    has_ranges = has_ranges && is_ordered_by_text(column, row[4]);
  }
  // Table, Non_unique, Key_name, Seq_in_index, Column_name, Collation, Cardinality, Sub_part. The primary key comes first, or else the
  // unique index that the server uses as one.
  const auto parts = server.sql().query(queries.indexes);
  for (std::uint32_t i = 0; i < parts.size() && parts[i].at(2) == parts[0].at(2) && key.contains(parts[i].at(4)); ++i) {
    table.columns[key[parts[i][4]]].key_position = i + 1;
    table.descending.push_back(parts[i].at(5) == "D");
    has_ranges = has_ranges && !parts[i][5].empty() && parts[i].at(7).empty();
  }
  if (has_ranges && !table.descending.empty()) table.key_index = parts[0][2];
  if (!has_all) table.columns.push_back({.is_unnamed = true});
}

void read_definition(Server& server, KeyCatalog& keys, Definition& table) {
  Connection& sql = server.sql();
  const std::string name = table.name.sql();
  const CatalogQueries queries(sql, table.name);
  if (server.reads_log()) table.statement = keys.statement(table.name);
  const auto facts = sql.query(queries.facts);
  table.is_table = !facts.empty() && facts[0].at(0) != "VIEW" && facts[0].at(0) != "SEQUENCE";
  table.is_sequence = !facts.empty() && facts[0].at(0) == "SEQUENCE";
  if (!table.is_table) return;
  const std::string& engine = facts[0].at(1);
  table.is_innodb = engine == "INNODB";
  table.rows_estimate = parse_number(facts[0].at(2)).value_or(0);
  table.created = parse_number<std::int64_t>(facts[0].at(3)).value_or(0);
  const bool is_versioned = facts[0][0] == "SYSTEM VERSIONED";
  const bool is_unlogged = is_versioned || engine == "MRG_MYISAM" || engine == "FEDERATED" || engine == "CONNECT" || engine == "SPIDER";
  if (is_unlogged && server.reads_log()) {
    table.blocked = {
        "mysql.table",
        fmt::format("table {} is {}, so the binary log does not describe its rows", name, is_versioned ? "system-versioned" : engine),
        "Add it to `exclude_tables`."};
  } else if (!server.logs_database(table.name.database)) {
    table.blocked = {"mysql.table", fmt::format("the server does not log the changes of table {}", name),
                     "Change binlog_do_db or binlog_ignore_db, and restart the server."};
  }
  const bool has_all = table.blocked || may_select(server, "*", table.name);
  if (!has_all) check_select(server, "1", table.name);
  read_columns(server, queries, has_all, table);
  if (server.reads_log()) keys.add_lineage(table.name, table.cascades);
}

// Finds out which grant is missing.
void explain_denial(Server& server, Definition& table) {
  table.lacks_grant = true;
  bool has_grant = false;
  try {
    has_grant = may_select(server, "1", table.name);
    table.is_denied = !may_select(server, "*", table.name);
  } catch (const mysql::ServerError&) {
    table.is_denied = true;
  }
  const std::string name = table.name.sql();
  if (!has_grant) {
    table.unreadable.hint = fmt::format("Run GRANT SELECT ON {} TO {}.", name, server.account());
  } else if (table.cascades.empty()) {
    table.unreadable.hint =
        fmt::format("Run GRANT REFERENCES ON {} TO {}. With column grants alone, MariaDB hides foreign keys.", name, server.account());
  } else {
    table.unreadable.hint = fmt::format("Run GRANT SELECT ON that table, from which a foreign key cascades, TO {}.", server.account());
  }
}

// With `may_wait`, returns nothing if a migration is changing the table.
std::optional<Definition> describe_one(Server& server, const TableName& name, KeyCatalog& keys, bool may_wait) {
  Definition table{.name = name};
  try {
    read_definition(server, keys, table);
    // information_schema skips such a table without an error.
    if (may_wait && table.is_table && table.columns.empty()) return std::nullopt;
    return table;
  } catch (const mysql::ServerError& error) {
    if (is_missing_error(error.number())) return Definition{.name = name, .is_table = false};
    if (may_wait && is_migration_error(error.number())) return std::nullopt;
    table = {.name = name,
             .cascades = table.cascades,
             .unreadable = {"mysql.table", fmt::format("cannot read the definition of table {}: {}", name.sql(), error.what()),
                            "The connector retries."}};
    if (is_denied_error(error.number())) explain_denial(server, table);
    return table;
  }
}

Definition describe_after_migration(Server& server, const TableName& name, std::uint64_t deadline_ns) {
  const Context& context = server.context();
  while (true) {
    context.wait_until_ns(net::deadline_after(context, kMigrationPollInterval));
    KeyCatalog keys(server);
    if (auto table = describe_one(server, name, keys, context.monotonic_ns() < deadline_ns)) return *std::move(table);
  }
}

}  // namespace

std::map<TableName, std::string> list_tables(Server& server, const std::optional<std::set<std::string>>& databases) {
  std::map<TableName, std::string> tables;
  // MariaDB opens every database unless the condition is a single equality.
  const auto list = [&](const std::string& condition) {
    for (const auto& row : server.sql().query("SELECT table_schema, table_name, create_time FROM information_schema.tables WHERE "
                                              "table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_schema " +
                                              condition)) {
      tables[server.fold(TableName{row.at(0), row.at(1)})] = '/' + row.at(2);
    }
  };
  if (!databases) list("NOT IN ('information_schema', 'performance_schema', 'sys')");
  for (const std::string& database : databases.value_or(std::set<std::string>())) list("= " + server.sql().literal(database));
  return tables;
}

Definition describe(Server& server, const TableName& name) {
  return std::move(describe_all(server, std::span(&name, 1)).front());
}

std::vector<Definition> describe_all(Server& server, std::span<const TableName> names) {
  constexpr std::size_t kTablesPerRequest = 160;
  KeyCatalog keys(server);
  std::vector<Definition> tables;
  std::vector<std::size_t> migrating;
  while (tables.size() < names.size()) {
    const auto part = names.subspan(tables.size(), std::min(kTablesPerRequest, names.size() - tables.size()));
    std::vector<mysql::Statements> queries;
    for (const TableName& name : part) queries.push_back(definition_queries(server, name));
    const mysql::ReadAhead ahead(server.sql(), queries);
    for (const TableName& name : part) {
      std::optional<Definition> table = describe_one(server, name, keys, /*may_wait=*/true);
      if (!table) migrating.push_back(tables.size());
      tables.push_back(std::move(table).value_or(Definition()));
    }
  }
  // A ReadAhead would repeat its error.
  const std::uint64_t deadline_ns = net::deadline_after(server.context(), kMigrationWaitMax);
  for (const std::size_t i : migrating) tables[i] = describe_after_migration(server, names[i], deadline_ns);
  return tables;
}

void reload_grants(Server& server, const std::string& database) {
  try {
    server.sql().query("USE " + quote_name(database));
  } catch (const mysql::ServerError& error) {
    if (!is_missing_error(error.number()) && !is_denied_error(error.number())) throw;
  }
}

// The server says that a table is missing only to a user who could read it. Unlike SHOW GRANTS, this covers roles and wildcards.
bool may_read_database(Server& server, const std::string& database) {
  try {
    return may_select(server, "1", {database, "sluice_grant_check"});
  } catch (const mysql::ServerError&) {
    return true;
  }
}

}  // namespace sluice::mysql_cdc
