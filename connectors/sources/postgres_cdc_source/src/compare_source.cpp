// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "cdc_source.hpp"
#include "connectors/lib/cdc/actions.hpp"
#include "connectors/lib/postgres/compared_table.hpp"
#include "move_action.hpp"

namespace sluice::postgres {
namespace {

constexpr int kColumnListsVersion = 150000;

// The table's OID with each of its columns that the publication can send, and whether it may have a row filter. Unlike
// pg_publication_tables, this locks no table.
Rows published_columns(BatchedReads& reads, const std::string& publication, const std::string& schema, const std::string& name) {
  const bool recent = PQserverVersion(reads.connection().get()) >= kColumnListsVersion;
  return reads.query(
      fmt::format(
          R"(
      SELECT c.oid, attname, {}
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
        JOIN pg_publication p ON pubname = $1
      WHERE nspname = $2 AND relname = $3 AND c.oid >= 16384 AND (puballtables OR EXISTS (
        SELECT FROM pg_class level
        WHERE level.oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(c.oid)))
          AND (EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = level.oid AND {}) OR {}))))",
          recent ? "EXISTS (SELECT FROM pg_publication_rel WHERE prrelid = c.oid AND prqual IS NOT NULL)" : "false",
          recent ? "(prrelid <> c.oid OR prattrs IS NULL OR attnum = ANY (prattrs::int2[]))" : "true",
          recent ? "EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = level.relnamespace)" : "false"),
      {publication, schema, name});
}

// The same for a source that needs no publication, or has yet to create it.
Rows columns_before_publication(Connection& sql, const std::string& publication, const std::string& schema, const std::string& name) {
  return sql.query(R"(
      SELECT c.oid, attname, true FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
      WHERE nspname = $2 AND relname = $3 AND c.oid >= 16384 AND NOT EXISTS (SELECT FROM pg_publication WHERE pubname = $1))",
                   {publication, schema, name});
}

// Without pg_read_all_stats, the receiver's row has only its process id. The row appears once the receiver has connected.
void check_standby(Connection& sql, cdc::CatalogCheck& check) {
  const Rows state = sql.query(R"(
      SELECT pg_is_wal_replay_paused(), EXISTS (SELECT FROM pg_stat_wal_receiver),
        CASE WHEN pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()
          THEN greatest(1, ceil(extract(epoch FROM now() - pg_last_xact_replay_timestamp())))::bigint ELSE 0 END)");
  if (state.flag(0, 0)) {
    check.replica_stopped = {"postgres.setup", "the source database is a replica whose replay is paused",
                             "Run SELECT pg_wal_replay_resume() on the standby."};
  } else if (!state.flag(0, 1)) {
    check.replica_stopped = {"postgres.setup", "the source database is a replica that does not stream from its primary",
                             "The standby's log gives the cause. Restore its replication, or promote it."};
  }
  check.replica_lag_s = static_cast<std::int64_t>(state.number(0, 2));
}

void list_selected(Connection& sql, const CdcConfig& config, const TableSelection& selection, cdc::CatalogCheck& check) {
  const auto denied = sql.later("SELECT oid FROM pg_class WHERE relkind IN ('r', 'p') AND NOT has_any_column_privilege(oid, 'SELECT')");
  const CatalogListing listing(sql, config.publication);
  const TableSelection::Result selected = selection.select(sql, listing, CdcState());
  std::set<Oid> unreadable;
  for (int i = 0; i < denied->size(); ++i) unreadable.insert(static_cast<Oid>(denied->number(i, 0)));
  for (const auto& [oid, entry] : selected.tables) {
    const ListedTable& table = listing.tables.at(oid);
    check.tables.push_back({.schema = table.name.schema, .name = table.name.name});
    if (table.schema_usable && !table.hides_rows && !unreadable.contains(oid)) continue;
    const std::string user = quote(PQuser(sql.get()));
    check.tables.back().problem = {"postgres.table", fmt::format("the user may not read all rows of table {}", table.name.sql()),
                                   !table.schema_usable ? fmt::format("Run GRANT USAGE ON SCHEMA {} TO {}.", quote(table.name.schema), user)
                                   : table.hides_rows   ? fmt::format("Run ALTER ROLE {} BYPASSRLS.", user)
                                                        : fmt::format("Run GRANT SELECT ON {} TO {}.", table.name.sql(), user)};
  }
}

}  // namespace

std::string CdcSource::act_detached(const Config& given, Context& context, const ActionRequest& request) {
  Config config = given;
  config.set_default_names(context.connector_key());
  if (request.name == kCheckResources.name) return check_slot(config, context).json();
  const TableSelection selection(config);
  Connection sql(config, context);
  if (request.name == compare::kCatalog.name) {
    JsonDocument document;
    cdc::CatalogCheck check;
    const auto is_standby = sql.later("SELECT pg_is_in_recovery()");
    if (document.parse(request.arguments)["tables"].as_bool().value_or(true)) list_selected(sql, config, selection, check);
    sql.settle();
    if (is_standby->flag(0, 0)) check_standby(sql, check);
    return check.json();
  }
  if (request.name == kRetire.name) return retire_slot(sql, config, context, request);
  if (request.name == pg_dump::kMove.name) return act_for_move(sql, config, context, request);
  debezium::refuse_filtered_comparison(config.debezium, "postgres.action");
  if (request.name == cutover::kSchema.name) return describe_for_move(sql, config, request);
  const debezium::NameFilter lists(config.debezium);
  BatchedReads reads(sql);
  std::map<Oid, std::string> filters;  // a batch opens each table several times
  const auto open = [&](const std::string& schema, const std::string& name) {
    if (!lists.selects_table(schema, name)) compare::reject_request(fmt::format("table {}.{} is not captured", schema, name));
    Rows rows = published_columns(reads, config.publication, schema, name);
    const bool may_lack_publication =
        config.snapshot_only || (request.name == cdc::kSampleRows.name && selection.selects_name({.schema = schema, .name = name}));
    if (rows.empty() && may_lack_publication) rows = columns_before_publication(sql, config.publication, schema, name);
    if (rows.empty() && config.publication.empty()) compare::reject_request(fmt::format("the source has no table {}.{}", schema, name));
    if (rows.empty()) compare::reject_request(fmt::format("table {}.{} is not in publication {}", schema, name, config.publication));
    const TableName table{.oid = static_cast<Oid>(rows.number(0, 0)), .schema = schema, .name = name};
    std::set<std::string> captured;
    for (int i = 0; i < rows.size(); ++i) {
      if (selection.excluding(table, rows.view(i, 1)) == nullptr) captured.insert(rows.text(i, 1));
    }
    std::string& filter = filters[table.oid];
    if (filter.empty()) filter = rows.flag(0, 2) ? row_filter(sql, config.publication, table.oid) : "true";
    return std::make_unique<ComparedTable>(reads,
                                           ComparedTable::Options{.schema = schema, .name = name, .filter = filter, .columns = captured});
  };
  if (request.name == cdc::kSampleRows.name) return cdc::sample_rows(request, open);
  return reads.respond(context, request, [&](const ActionRequest& one) { return compare::act_on_source(context, one, open); });
}

}  // namespace sluice::postgres
