// SPDX-License-Identifier: Apache-2.0
#include "snapshot.hpp"

#include <fmt/format.h>

namespace sluice::postgres {

Snapshot::Snapshot(const CdcConfig& config, const Context& context, std::vector<TableName> tables)
    : config_(config), context_(context), sql_(config, context), tables_(std::move(tables)) {
  // Only slot creation ties a snapshot to an LSN. The temporary slot disappears with its connection.
  Connection exporter(config, context, Connection::Kind::kReplication);
  const Rows slot = exporter.query(
      fmt::format("CREATE_REPLICATION_SLOT sluice_snapshot_{} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT", PQbackendPID(exporter.get())));
  // With row_security off, a policy causes an error instead of hiding rows.
  sql_.query("SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET row_security = off");
  sql_.query("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT " + quote(slot.view(0, 2), '\''));
  stamp_.lsn = sql_.query("SELECT $1::pg_lsn - '0/0'", {slot.text(0, 1)}).number(0, 0);
  stamp_.position.lsn = stamp_.lsn - 1;  // sorts before a transaction that commits exactly at the LSN
  stamp_.time_us = context.wall_us();
}

// A table that was rewritten after the snapshot was taken looks empty to it.
void Snapshot::lock(const TableName& table) {
  sql_.query(fmt::format("SELECT FROM {} LIMIT 0", table.sql()));
  const Rows changed = sql_.query(R"(
      SELECT FROM pg_class WHERE oid IN (SELECT $1::oid UNION SELECT relid::oid FROM pg_partition_tree($1::oid))
        AND (relfilenode <> pg_relation_filenode(oid) OR $2::regclass::oid <> $1::oid))",
                                  {std::to_string(table.oid), table.sql()});
  if (!changed.empty()) {
    throw ConnectorError("postgres.snapshot",
                         fmt::format("table {} was truncated or rewritten during the snapshot; taking a new one", table.sql()));
  }
}

void Snapshot::begin_table(const TableName& table, const Capture& capture) {
  lock(table);
  // to_jsonb reads the column list and row filter without failing on servers before 15, which have neither.
  const Rows rows = sql_.query(R"(
      SELECT attname, atttypid, atttypmod, CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END, coalesce(p ->> 'rowfilter', 'true')
      FROM (SELECT to_jsonb(t) p FROM pg_publication_tables t WHERE pubname = $2 AND schemaname = $3 AND tablename = $4 LIMIT 1) t
      JOIN pg_class c ON c.oid = $1
      LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
        AND coalesce(p -> 'attnames' ? attname, true)
      ORDER BY attnum)",
                               {std::to_string(table.oid), config_.publication, table.schema, table.name});
  if (rows.empty())
    throw ConnectorError("postgres.snapshot", fmt::format("table {} left the publication during the snapshot", table.sql()));
  std::vector<SourceColumn> columns;
  std::string list;
  for (int i = 0; i < rows.size() && !rows.is_null(i, 0); ++i) {
    columns.push_back({.name = rows.text(i, 0), .type = static_cast<Oid>(rows.number(i, 1)), .modifier = std::stoi(rows.text(i, 2))});
    append_item(list, quote(rows.view(i, 0)));
  }
  mark_key(columns, key_columns(sql_, table.oid));
  envelope_ = std::make_unique<Envelope>(config_, capture, table, columns, sql_);
  sql_.stream(fmt::format("SELECT {} FROM {} {} WHERE {}", list, rows.view(0, 3), table.sql(), rows.view(0, 4)));
  const std::string progress = fmt::format("reading the snapshot of {} (table {} of {})", table.sql(), current_ + 1, tables_.size());
  context_.log(LogLevel::kInfo, progress);
  context_.set_condition({.code = "postgres.snapshot", .severity = Severity::kInfo, .text = progress});
}

void Snapshot::step(CdcState& state, Outbox<CdcState>& outbox) {
  const TableName& table = tables_[current_];
  ++stamp_.position.index;
  if (!envelope_) {
    begin_table(table, *state.capture);
    // Tells consumers to discard the rows of any earlier attempt.
    if (config_.truncate_events) outbox.push(envelope_->truncate(stamp_), state);
  } else if (const Rows row = sql_.next_row()) {
    read_tuple(row, tuple_);
    outbox.push(envelope_->event('r', stamp_, {.after = &tuple_}), state);
  } else {
    state.edit().snapshots[table.id(config_)] = {.lsn = lsn(), .version = table.version};
    outbox.checkpoint(state);
    envelope_.reset();
    ++current_;
  }
}

}  // namespace sluice::postgres
