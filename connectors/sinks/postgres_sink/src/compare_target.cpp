// SPDX-License-Identifier: Apache-2.0
#include <map>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/postgres/compared_table.hpp"
#include "connectors/lib/postgres/cutover.hpp"
#include "connectors/lib/postgres/pipeline.hpp"
#include "connectors/lib/postgres/table_case.hpp"
#include "postgres_sink.hpp"
#include "suspended_objects.hpp"
#include "table_load.hpp"

namespace sluice::postgres {
namespace {

// The table that the sink writes for a source's table. Its schema is empty for the current one.
cutover::TableName find_target(Connection& sql, const SinkConfig& config, const std::string& schema, const std::string& name) {
  cutover::TableName target{.schema = config.schema.empty() ? schema : config.schema,
                            .name = config.table.empty() ? name : config.table,
                            .may_fold_case = config.folds_table_case(schema)};
  if (target.may_fold_case) target.name = match_table_case(sql, target.schema, name);
  return target;
}

std::vector<std::string> count_tables(Connection& connection, const std::vector<std::string>& tables, std::string_view limit) {
  Pipeline pipeline(connection);
  for (const std::string& table : tables) {
    pipeline.add(
        "SELECT relkind = 'r', row_security_active(oid) AND pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1)",
        {table});
  }
  const std::vector<Rows> facts = pipeline.run();
  std::vector<std::size_t> places(tables.size());
  for (std::size_t i = 0; i < tables.size(); ++i) {
    if (facts[i].empty()) continue;
    pipeline.add("BEGIN");  // so that the tables' locks do not add up
    // An owner can lift forced row security for one transaction.
    const bool is_forced = facts[i].flag(0, 1);
    if (is_forced) pipeline.add(fmt::format("ALTER TABLE {} NO FORCE ROW LEVEL SECURITY", tables[i]));
    places[i] = pipeline.add(sql::count_statement((facts[i].flag(0, 0) ? "ONLY " : "") + tables[i], limit));
    pipeline.add("ROLLBACK");
  }
  const std::vector<Rows> results = pipeline.run();
  std::vector<std::string> counts(tables.size(), "null");
  for (std::size_t i = 0; i < tables.size(); ++i) {
    if (!facts[i].empty()) counts[i] = results[places[i]].text(0, 0);
  }
  return counts;
}

std::vector<std::string> target_column_names(Connection& connection, const std::string& table) {
  const Rows rows =
      connection.query("SELECT attname FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped", {table});
  std::vector<std::string> names;
  names.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) names.push_back(rows.text(i, 0));
  return names;
}

std::string prepare_load(const SinkConfig& config, const Context& context, std::string_view arguments) {
  // `sluice copy` also identifies its source with this action.
  ConnectionConfig server = config;
  JsonDocument document;
  if (document.parse(arguments)["step"].text() == "identify") server.oldest_server = kOldestReadServer;
  Connection connection(server, context, config.load.is_set ? Workload::kLoad : Workload::kCommon);
  if (config.load.is_set) {
    TableLoad load(connection, config, context.connector_key());
    if (auto response = sql::act_on_load(load, config.load, arguments)) return std::move(*response);
  }
  const Rows facts = connection.query(
      fmt::format("{}SELECT current_schema(), EXISTS (SELECT FROM pg_event_trigger), name, to_regclass(name) "
                  "FROM unnest(ARRAY[{}, '{}', '{}', '{}']) name",
                  session_setup(Workload::kAction, PQserverVersion(connection.get())), string_literal(quote(config.offsets_table)),
                  quote(sql::kTablesTable), quote(sql::kHeldTable), quote(sql::kSuspendedTable)));
  const auto exists = [&](const std::string& table) {
    for (int i = 0; i < facts.size(); ++i) {
      if (facts.view(i, 2) == table && !facts.is_null(i, 3)) return true;
    }
    return !connection.query("SELECT to_regclass($1)", {table}).is_null(0, 0);
  };
  if (config.mode == Mode::kCdc && facts.flag(0, 1)) pg_dump::silence_event_triggers(connection);
  const auto query = [&](const std::string& statement) {
    const Rows rows = connection.query(statement);
    return rows.empty() ? std::string() : rows.text(0, 0);
  };
  const std::string current_schema = facts.text(0, 0);
  const auto target_of = [&](const std::string& schema, const std::string& table) {
    const cutover::TableName found = find_target(connection, config, schema, table);
    const std::string& chosen = found.schema.empty() ? current_schema : found.schema;
    const std::string& name = found.name;
    return sql::LoadTarget::Name{quote(chosen) + "." + quote(name), chosen == current_schema ? name : chosen + "." + name};
  };
  const auto own_rows = [&](const std::string& table) {
    return connection.query("SELECT relkind = 'r' FROM pg_class WHERE oid = $1::regclass", {table}).flag(0, 0) ? "ONLY " + table : table;
  };
  const auto truncate = [&](const std::vector<std::string>& tables) {
    std::string list;
    for (const std::string& table : tables) append_item(list, own_rows(table));
    connection.query("TRUNCATE TABLE " + list);
  };
  std::string response = sql::act_on_load_target(
      {.query = query,
       .target_of = target_of,
       .exists = exists,
       .columns = [&](const std::string& table) { return target_column_names(connection, table); },
       .own_rows = own_rows,
       .identity = [&] { return query("SELECT extract(epoch FROM pg_postmaster_start_time()) || ' ' || current_database()"); },
       .literal = string_literal,
       .offsets_table = config.offsets_table,
       .connector = std::string(context.connector_key()),
       .execute = [&](const std::string& statement) { connection.enqueue(statement); },
       .truncate = truncate,
       .count_all = [&](const std::vector<std::string>& tables, std::string_view limit) { return count_tables(connection, tables, limit); },
       .restore = [&] { return SuspendedObjects(connection, context).restore(); },
       .validate = [&] { return SuspendedObjects(connection, context).validate(); }},
      arguments);
  connection.settle();
  return response;
}

}  // namespace

std::string PostgresSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (request.name == sql::kForgetOffsets.name) return PostgresSink(config, context).forget_offsets(request);
  if (request.name == sql::kLoadTarget.name) return prepare_load(config, context, request.arguments);
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  Connection sql(config, context);
  if (request.name == pg_dump::kMove.name) {
    const char* const obstacle = config.schema.empty() && config.table.empty() ? "" : "the sink's `schema` or `table` renames the tables";
    return pg_dump::move_into(sql, context, request, {.obstacle = obstacle, .offsets_table = config.offsets_table, .server = &config});
  }
  const auto target_of = [&](const std::string& schema, const std::string& name) { return find_target(sql, config, schema, name); };
  if (request.name == cutover::kCutOver.name) return cut_over(sql, config, context, request, {config.offsets_table, target_of});
  BatchedReads reads(sql);
  std::map<std::pair<std::string, std::string>, cutover::TableName> targets;  // a batch opens each table several times
  const auto open = [&](const std::string& schema, const std::string& name) {
    cutover::TableName& target = targets[{schema, name}];
    if (target.name.empty()) target = target_of(schema, name);
    return std::make_unique<ComparedTable>(
        reads, ComparedTable::Options{.schema = target.schema, .name = target.name, .is_target = true, .replaces_nul = config.replace_nul});
  };
  return reads.respond(context, request, [&](const ActionRequest& one) {
    return compare::act_on_target(context, one, open, /*shared=*/!config.apply_truncates);
  });
}

}  // namespace sluice::postgres
