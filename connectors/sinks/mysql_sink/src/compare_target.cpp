// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>
#include "change_writer.hpp"
#include "connectors/lib/mysql/compared_table.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "mysql_sink.hpp"
#include "table_load.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr unsigned kLoadTableMissing = 1146;  // ER_NO_SUCH_TABLE

std::string prepare_load(const Settings& config, Context& context, std::string_view arguments) {
  Connection connection(config, context);
  ChangeWriter names(connection, config, context);
  if (config.load.is_set) {
    TableLoad load(connection, config, names, context.connector_key());
    if (auto response = sql::act_on_load(load, arguments)) return std::move(*response);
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
  const auto exists = [&](const std::string& table) {
    try {
      connection.query("SELECT 1 FROM " + table + " LIMIT 0");
      return true;
    } catch (const mysql::ServerError& error) {
      if (error.number() != kLoadTableMissing) throw;
      return false;
    }
  };
  return sql::act_on_load_target({.query = query,
                                  .target_of = target_of,
                                  .exists = exists,
                                  .identity = [&] { return connection.server_identity() + " " + query("SELECT DATABASE()"); },
                                  .literal = [&](std::string_view text) { return connection.literal(text); },
                                  .name_quote = '`',
                                  .offsets_table = config.offsets_table,
                                  .connector = std::string(context.connector_key())},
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
  if (request.name == cutover::kCutOver.name) return mysql::cut_over(sql, context, request, {config.offsets_table, target_of});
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
