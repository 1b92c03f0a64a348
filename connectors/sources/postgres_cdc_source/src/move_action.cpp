// SPDX-License-Identifier: Apache-2.0
#include "move_action.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_document.hpp>

#include "catalog/deferred_tables.hpp"
#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/pg_dump/actions.hpp"
#include "connectors/lib/postgres/cutover.hpp"

namespace sluice::postgres {
namespace {

// One row for each transaction that keeps readers out of tables $1 or their partitions. A request that is still queued does so too.
constexpr const char* kExclusiveLocks = R"(
    SELECT coalesce('server process ' || min(pid), 'a prepared transaction'), min(format('%I.%I', nspname, relname)), count(*)
    FROM pg_locks JOIN pg_class c ON c.oid = relation JOIN pg_namespace n ON n.oid = relnamespace
    WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND locktype = 'relation'
      AND mode = 'AccessExclusiveLock' AND ARRAY[c.oid, pg_partition_root(c.oid)::oid] && $1::oid[]
    GROUP BY virtualtransaction ORDER BY 2, 1)";

// Leaves out the locks that end within a second.
std::string describe_locks(Connection& sql, const Context& context, const pg_dump::SourceFacts& facts) {
  constexpr std::uint64_t kPollNs = 100'000'000;
  const Connection::Parameters tables{fmt::format("{{{}}}", fmt::join(facts.tables, ","))};
  const std::uint64_t deadline = deadline_after(context, Duration(1000));
  Rows rows = sql.query(kExclusiveLocks, tables);
  while (!rows.empty() && context.monotonic_ns() < deadline) {
    context.wait_until_ns(context.monotonic_ns() + kPollNs);
    rows = sql.query(kExclusiveLocks, tables);
  }
  return cdc::json_text([&](JsonWriter& json) {
    json.begin_object().key("locks").begin_array();
    for (int i = 0; i < rows.size(); ++i) {
      json.begin_object().key("owner").string(rows.view(i, 0)).key("table").raw(cutover::json_of(rows.view(i, 1)));
      json.key("tables").raw(rows.view(i, 2)).end_object();
    }
    json.end_array().end_object();
  });
}

void add_selection(Connection& sql, const CdcConfig& config, pg_dump::SourceFacts& facts) {
  const CatalogListing listing(sql, config.publication);
  bool omits_columns =
      !config.exclude_columns.empty() || !config.debezium.column_include_list.empty() || !config.debezium.column_exclude_list.empty();
  for (const auto& [oid, entry] : TableSelection(config).select(sql, listing, CdcState()).tables) {
    facts.tables.insert(oid);
    omits_columns = omits_columns || !listing.tables.at(oid).column_list.empty();
  }
  if (omits_columns) facts.obstacle = "the source leaves out some columns";
}

}  // namespace

std::string act_for_move(Connection& sql, const CdcConfig& config, const Context& context, const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const auto flag = [&](std::string_view name) { return arguments[name].as_bool().value_or(false); };
  const auto observe = [&] { return Catalog(config, sql).observe(CdcState()); };
  if (arguments["stage"].text() == "deferred") return describe_deferred_tables(sql, observe, flag("versions"));
  pg_dump::SourceFacts facts{.slot = config.snapshot_only ? "" : config.slot, .publication = config.publication};
  add_selection(sql, config, facts);
  if (arguments["stage"].text() == "locks") return describe_locks(sql, context, facts);
  if (config.defer_tables && flag("rehearse")) {
    for (const auto& [oid, table] : observe().deferred) facts.deferred.insert(oid);
  }
  return pg_dump::move_from(sql, context, request, facts);
}

std::string describe_for_move(Connection& sql, const CdcConfig& config, const ActionRequest& request) {
  const TableSelection selection(config);
  const debezium::NameFilter lists(config.debezium);
  const CatalogListing listing(sql, config.publication);
  const TableSelection::Result selected = selection.select(sql, listing, CdcState());
  std::map<std::pair<std::string, std::string>, const ListedTable*> by_name;
  std::vector<Oid> oids;
  for (const auto& [oid, table] : listing.tables) {
    if (!selected.tables.contains(oid) && !(listing.publishes(table) && lists.selects_table(table.name.schema, table.name.name))) continue;
    by_name[{table.name.schema, table.name.name}] = &table;
    oids.push_back(oid);
  }
  auto columns = CatalogListing::columns(sql, oids);
  return describe_schema(sql, request, [&](const cutover::TableName& name) {
    const ListedTable* const table = by_name[{name.schema, name.name}];
    if (table == nullptr) compare::reject_request(fmt::format("table {}.{} is not captured", name.schema, name.name));
    std::set<std::string> captured;
    for (const ListedColumn& column : columns[table->name.oid]) {
      const bool is_sent = table->column_list.empty() || std::ranges::count(table->column_list, column.number) > 0;
      if (is_sent && selection.excluding(table->name, column.column.name) == nullptr) captured.insert(column.column.name);
    }
    return captured;
  });
}

}  // namespace sluice::postgres
