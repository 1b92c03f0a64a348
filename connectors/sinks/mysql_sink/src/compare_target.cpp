// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <sluice/compare/arguments.hpp>
#include "change_writer.hpp"
#include "connectors/lib/mysql/compared_table.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "mysql_sink.hpp"
#include "table_load.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr unsigned kLoadTableMissing = 1146;  // ER_NO_SUCH_TABLE

// The server says that a table is missing only to a user who could read it.
bool is_missing_table(Connection& sql, const std::string& select) {
  try {
    sql.query(select);
    return false;
  } catch (const mysql::ServerError& error) {
    if (error.number() != kLoadTableMissing) throw;
    return true;
  }
}

// The quoted names, also in lower case. Nothing if the user's grants may hide a table.
std::optional<std::set<std::string>> list_all_tables(Connection& sql) {
  const mysql::Statements queries{"SELECT table_name, LOWER(table_name) FROM information_schema.tables WHERE table_schema = DATABASE()",
                                  "SELECT 1 FROM sluice_grant_check"};
  const mysql::ReadAhead ahead(sql, queries);
  std::set<std::string> names;
  for (const auto& row : sql.query(queries[0])) names.insert({quote_name(row.at(0)), quote_name(row.at(1))});
  try {
    return is_missing_table(sql, queries[1]) ? std::optional(names) : std::nullopt;
  } catch (const mysql::ServerError&) {
    return std::nullopt;
  }
}

// Each failing statement costs a round trip, so it asks only for the tables that may exist.
std::vector<std::string> count_all(Connection& connection, const std::vector<std::string>& tables, std::string_view limit) {
  const auto listed = tables.size() > 1 ? list_all_tables(connection) : std::nullopt;
  const auto may_exist = [&](const std::string& table) { return !listed || listed->contains(table); };
  std::vector<mysql::Statements> queries;
  for (const std::string& table : tables) {
    if (may_exist(table)) queries.push_back({sql::count_statement(table, limit)});
  }
  const mysql::ReadAhead ahead(connection, queries);
  std::vector<std::string> counts;
  for (const std::string& table : tables) {
    const std::string count = sql::count_statement(table, limit);
    counts.push_back(may_exist(table) && !is_missing_table(connection, count) ? connection.query(count).at(0).at(0) : "null");
  }
  return counts;
}

std::string prepare_load(const Settings& config, Context& context, std::string_view arguments) {
  Connection connection(config, context);
  ChangeWriter names(connection, config, context);
  if (config.load.is_set) {
    TableLoad load(connection, config, names, context.connector_key());
    if (auto response = sql::act_on_load(load, config.load, arguments)) return std::move(*response);
  }
  // A waiting TRUNCATE blocks all readers.
  connection.query("SET lock_wait_timeout = 10");
  const auto query = [&](const std::string& statement) {
    const Connection::Rows rows = connection.query(statement);
    return rows.empty() ? std::string() : rows.front().front();
  };
  const auto target_of = [&](const std::string& schema, const std::string& table) {
    const std::string name = names.target_name(schema, config.table.empty() ? table : config.table);
    return sql::LoadTarget::Name{mysql::quote_name(name), name};
  };
  const auto exists = [&](const std::string& table) { return !is_missing_table(connection, "SELECT 1 FROM " + table + " LIMIT 0"); };
  const auto columns = [&](const std::string& table) {
    std::vector<std::string> found;
    if (!exists(table)) return found;
    for (const auto& row : connection.query("SHOW COLUMNS FROM " + table)) found.push_back(row.front());
    return found;
  };
  return sql::act_on_load_target({.query = query,
                                  .target_of = target_of,
                                  .exists = exists,
                                  .columns = columns,
                                  .identity = [&] { return connection.server_identity() + " " + query("SELECT DATABASE()"); },
                                  .literal = [&](std::string_view text) { return connection.literal(text); },
                                  .name_quote = '`',
                                  .offsets_table = config.offsets_table,
                                  .connector = std::string(context.connector_key()),
                                  .count_all = std::bind_front(count_all, std::ref(connection))},
                                 arguments);
}

}  // namespace

std::string MysqlSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (request.name == sql::kForgetOffsets.name) return MysqlSink(config, context).forget_offsets(request);
  if (request.name == sql::kLoadTarget.name) return prepare_load(config, context, request.arguments);
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  mysql::ConnectionConfig login = static_cast<const mysql::ConnectionConfig&>(config);
  // An index of a large table takes longer than any write.
  if (request.name == cutover::kCutOver.name) login.timeout = std::chrono::hours(24);
  Connection sql(login, context);
  ChangeWriter names(sql, config, context);
  const auto target_of = [&](const std::string& schema, const std::string& name) {
    return cutover::TableName{"", names.target_name(schema, config.table.empty() ? name : config.table)};
  };
  if (request.name == cutover::kCutOver.name) return mysql::cut_over(sql, login, context, request, {config.offsets_table, target_of});
  mysql::BatchedReads reads(sql);
  const auto open = [&](const std::string& schema, const std::string& name) {
    return std::make_unique<mysql::ComparedTable>(reads, /*database=*/"", target_of(schema, name).name);
  };
  const auto foresee = [&](const std::string& schema, const std::string& name) {
    return mysql::BatchedReads::Upcoming{.queries = mysql::ComparedTable::queries(sql, target_of(schema, name).name)};
  };
  return reads.respond(context, request, foresee, [&](const ActionRequest& one) {
    return compare::act_on_target(context, one, open, /*shared=*/!config.apply_truncates);
  });
}

}  // namespace sluice::mysql_sink
