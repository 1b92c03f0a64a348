// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "cdc_source.hpp"
#include "connectors/lib/postgres/compared_table.hpp"

namespace sluice::postgres {
namespace {

constexpr int kColumnListsVersion = 150000;

// The table's OID with each of its columns that the publication can send. Unlike pg_publication_tables, this locks no table.
Rows published_columns(Connection& sql, const std::string& publication, const std::string& schema, const std::string& name) {
  const bool recent = PQserverVersion(sql.get()) >= kColumnListsVersion;
  return sql.query(
      fmt::format(
          R"(
      SELECT c.oid, attname
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
        JOIN pg_publication p ON pubname = $1
      WHERE nspname = $2 AND relname = $3 AND c.oid >= 16384 AND (puballtables OR EXISTS (
        SELECT FROM pg_class level
        WHERE level.oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(c.oid)))
          AND (EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = level.oid AND {}) OR {}))))",
          recent ? "(prrelid <> c.oid OR prattrs IS NULL OR attnum = ANY (prattrs::int2[]))" : "true",
          recent ? "EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = level.relnamespace)" : "false"),
      {publication, schema, name});
}

}  // namespace

std::string CdcSource::act_detached(const Config& given, Context& context, const ActionRequest& request) {
  Config config = given;
  config.set_default_names(context.connector_key());
  const TableSelection selection(config);
  Connection sql(config, context);
  return compare::act_on_source(context, request, [&](const std::string& schema, const std::string& name) {
    const Rows rows = published_columns(sql, config.publication, schema, name);
    if (rows.empty()) compare::reject_request(fmt::format("table {}.{} is not in publication {}", schema, name, config.publication));
    const TableName table{.oid = static_cast<Oid>(rows.number(0, 0)), .schema = schema, .name = name};
    std::set<std::string> captured;
    for (int i = 0; i < rows.size(); ++i) {
      if (selection.excluding(table, rows.view(i, 1)) == nullptr) captured.insert(rows.text(i, 1));
    }
    return std::make_unique<ComparedTable>(
        sql, ComparedTable::Options{
                 .schema = schema, .name = name, .filter = row_filter(sql, config.publication, table.oid), .columns = captured});
  });
}

}  // namespace sluice::postgres
