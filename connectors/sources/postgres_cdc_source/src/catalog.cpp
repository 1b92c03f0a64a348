// SPDX-License-Identifier: Apache-2.0
#include "catalog.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/topic_name.hpp>

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_setup(std::string text, std::string hint) {
  throw ConnectorError("postgres.setup", std::move(text), {.hint = std::move(hint)});
}

[[noreturn]] void throw_slot_lost(const std::string& slot, std::string_view reason) {
  throw FatalError("postgres.slot_lost", fmt::format("replication slot {} {}, so changes may be missing", slot, reason),
                   {.hint = "Check `connection`. To start over with a new snapshot, set `slot` to a new name and drop the old slot."});
}

TableName table_at(const Rows& rows, int row) {
  return {.oid = static_cast<Oid>(rows.number(row, 0)), .schema = rows.text(row, 1), .name = rows.text(row, 2)};
}

}  // namespace

std::string TableName::topic(const CdcConfig& config) const {
  // Quoting keeps "a.b".c apart from a."b.c".
  return to_topic_name(fmt::format("{}{}.{}", config.topic_prefix, schema.find('.') == std::string::npos ? schema : quote(schema), name));
}

void Catalog::check(const CdcState& state) {
  if (const std::string level = sql_.query("SHOW wal_level").text(0, 0); level != "logical") {
    throw_setup(fmt::format("wal_level is {}, but change data capture needs logical", level),
                "Run ALTER SYSTEM SET wal_level = logical, then restart PostgreSQL.");
  }
  try {
    // Managed services grant replication through roles of their own, so pg_roles cannot tell.
    const Connection probe(config_, context_, Connection::Kind::kReplication);
  } catch (const ConnectorError& error) {
    throw_setup(error.what(), fmt::format("Run ALTER ROLE {} REPLICATION, and check max_wal_senders.", quote(PQuser(sql_.get()))));
  }
  check_slot(state);
  if (!check_publication() && !sql_.query("SELECT has_database_privilege(current_database(), 'CREATE')").flag(0, 0)) {
    throw_setup(fmt::format("the user may not create publication {}", config_.publication),
                "Grant CREATE on the database, or create the publication as an administrator.");
  }
  for (const TableName& table : unpublished()) check_table(table, /*is_published=*/false);
  for (const TableName& table : published()) check_table(table, /*is_published=*/true);
}

// Returns whether the publication exists.
bool Catalog::check_publication() {
  const Rows rows = sql_.query("SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate FROM pg_publication WHERE pubname = $1",
                               {config_.publication});
  if (rows.empty() && config_.tables.empty()) {
    throw_setup(fmt::format("publication {} does not exist", config_.publication), "Create it, or list the tables in `tables`.");
  }
  if (rows.empty() || rows.flag(0, 0)) {
    context_.clear_condition("postgres.partial_publication");
  } else {
    context_.set_condition({.code = "postgres.partial_publication",
                            .text = fmt::format("publication {} omits some kinds of changes", config_.publication),
                            .hint = "For a mirror, set publish = 'insert, update, delete, truncate' on the publication."});
  }
  return !rows.empty();
}

void Catalog::check_table(const TableName& table, bool is_published) {
  const Rows rows = sql_.query(R"(
      SELECT has_table_privilege(t.oid, 'SELECT'), pg_has_role(t.relowner, 'USAGE'),
        (SELECT min(c.oid::regclass::text) FROM pg_class c
         WHERE c.oid IN (SELECT t.oid UNION SELECT relid::oid FROM pg_partition_tree(t.oid)) AND c.relreplident <> 'f' AND NOT EXISTS (
           SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND (indisreplident OR indisprimary AND c.relreplident = 'd')))
      FROM pg_class t WHERE t.oid = $1)",
                               {std::to_string(table.oid)});
  if (rows.empty()) return;
  if (config_.snapshot && !rows.flag(0, 0)) {
    throw_setup(fmt::format("the user may not read table {}", table.sql()),
                fmt::format("Run GRANT SELECT ON {} TO {}.", table.sql(), quote(PQuser(sql_.get()))));
  }
  if (!is_published && !rows.flag(0, 1)) {
    throw_setup(fmt::format("only the owner of table {} can add it to publication {}", table.sql(), config_.publication),
                "Add the table to the publication as its owner.");
  }
  if (rows.is_null(0, 2)) {
    context_.clear_condition("postgres.replica_identity", table.sql());
    return;
  }
  const std::string text =
      fmt::format("table {} has no replica identity; PostgreSQL rejects UPDATE and DELETE on it while it is published", rows.view(0, 2));
  const std::string hint = fmt::format("Add a primary key, or run ALTER TABLE {} REPLICA IDENTITY FULL.", rows.view(0, 2));
  // Publishing the table would break the application that writes it.
  if (!is_published) throw_setup(text, hint);
  context_.set_condition({.code = "postgres.replica_identity", .subject = table.sql(), .text = text, .hint = hint});
}

std::vector<TableName> Catalog::published() {
  const Rows rows = sql_.query(R"(
      SELECT DISTINCT c.oid, nspname, relname FROM pg_publication_tables
      JOIN pg_namespace n ON nspname = schemaname JOIN pg_class c ON relnamespace = n.oid AND relname = tablename
      WHERE pubname = $1 ORDER BY 2, 3)",
                               {config_.publication});
  std::vector<TableName> tables;
  for (int i = 0; i < rows.size(); ++i) {
    if (TableName table = table_at(rows, i); selects(table.oid)) tables.push_back(std::move(table));
  }
  return tables;
}

std::vector<TableName> Catalog::unpublished() {
  std::vector<TableName> tables;
  selected_.clear();
  for (const std::string& name : config_.tables) {
    const Rows rows = sql_.query(
        "SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
        "WHERE c.oid = to_regclass($1) AND relkind IN ('r', 'p')",
        {name});
    if (rows.empty())
      throw_setup(fmt::format("table {} does not exist", name), "Check `tables`. Names with capitals need double quotes, as in SQL.");
    if (TableName table = table_at(rows, 0); selected_.insert(table.oid).second) tables.push_back(std::move(table));
  }
  for (const TableName& table : published()) std::erase(tables, table);
  return tables;
}

std::string Catalog::version(Oid table) {
  const Rows rows = sql_.query(R"(
      SELECT format('%s/%s',
        (SELECT r.oid FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = $1 AND pubname = $2),
        (SELECT indkey FROM pg_index WHERE indrelid = $1 AND indimmediate AND (indisprimary OR indisreplident)
         ORDER BY indisreplident DESC LIMIT 1)))",
                               {std::to_string(table), config_.publication});
  return rows.text(0, 0);
}

std::vector<TableName> Catalog::publish() {
  add_to_publication();
  std::vector<TableName> tables = published();
  for (TableName& table : tables) table.version = version(table.oid);
  return tables;
}

void Catalog::add_to_publication() {
  const bool exists = check_publication();
  std::string list;
  for (const TableName& table : unpublished()) {
    check_table(table, /*is_published=*/false);
    append_item(list, "ONLY " + table.sql());
  }
  if (list.empty()) return;
  const std::string name = quote(config_.publication);
  sql_.query(exists ? fmt::format("BEGIN; ALTER PUBLICATION {} ADD TABLE {}", name, list)
                    : fmt::format("BEGIN; CREATE PUBLICATION {} FOR TABLE {} WITH (publish_via_partition_root)", name, list));
  if (const auto hidden = unpublished(); !hidden.empty()) {
    throw_setup(fmt::format("publication {} does not publish {} under its own name", name, hidden.front().sql()),
                "List a partitioned table without its partitions, and set publish_via_partition_root on the publication.");
  }
  sql_.query("COMMIT");
}

std::optional<std::uint64_t> Catalog::slot_lsn() {
  const Rows rows = sql_.query(
      "SELECT confirmed_flush_lsn - '0/0', wal_status = 'lost', plugin = 'pgoutput' AND database = current_database() "
      "FROM pg_replication_slots WHERE slot_name = $1",
      {config_.slot});
  if (rows.empty()) return std::nullopt;
  if (!rows.flag(0, 2)) throw ConfigError("/slot", fmt::format("slot {} is not a pgoutput slot of this database", config_.slot));
  if (rows.flag(0, 1)) throw_slot_lost(config_.slot, "was invalidated by the server (see max_slot_wal_keep_size)");
  if (rows.is_null(0, 0)) throw_setup(fmt::format("slot {} is still being created", config_.slot), "End long-running transactions.");
  return rows.number(0, 0);
}

void Catalog::check_slot(const CdcState& state) {
  const std::optional<std::uint64_t> confirmed = slot_lsn();
  if (!state.capture) return;
  if (state.capture->system_id != system_id()) throw_slot_lost(config_.slot, "belongs to a different PostgreSQL cluster");
  if (!confirmed) throw_slot_lost(config_.slot, "no longer exists");
  if (*confirmed > state.position.lsn) {
    throw_slot_lost(config_.slot,
                    fmt::format("is at {}, past the stored position {}", format_lsn(*confirmed), format_lsn(state.position.lsn)));
  }
  if (wal_end() < state.position.lsn) throw_slot_lost(config_.slot, "is on a server that was restored to an earlier point");
}

std::uint64_t Catalog::ensure_slot() {
  if (const auto confirmed = slot_lsn()) return *confirmed;
  return sql_.query("SELECT lsn - '0/0' FROM pg_create_logical_replication_slot($1, 'pgoutput')", {config_.slot}).number(0, 0);
}

std::string Catalog::system_id() {
  return sql_.query("SELECT system_identifier FROM pg_control_system()").text(0, 0);
}

std::uint64_t Catalog::wal_end() {
  return sql_.query("SELECT pg_current_wal_flush_lsn() - '0/0'").number(0, 0);
}

}  // namespace sluice::postgres
