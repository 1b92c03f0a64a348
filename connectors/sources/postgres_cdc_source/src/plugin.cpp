// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <sluice/compare/codes.hpp>
#include "connectors/lib/cdc/one_time_codes.hpp"
#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/postgres/codes.hpp"

constexpr sluice::Code kPostgresCdcSourceCodes[] = {
    {"postgres.action", sluice::CodeKind::kInvalidInput,
     "The action names a table that is not captured, or has invalid arguments. `snapshot` takes `table`, a name or pattern, and returns "
     "`tables`. With `keys`, up to 1000 record keys, it reads only those rows and sends deletes for those that no longer exist. `position` "
     "returns three WAL positions: the server is at `current`, Sluice has the changes up to `stored`, and migrations are checked up to "
     "`compared`. To wait for the source, note `current`, and repeat the action until the other two reach it. `tables` returns each "
     "captured table with its state, columns and row filter. `sample_rows` takes a table's `schema` and `name`, and returns `columns` and "
     "up to ten `rows`. The daemon passes signals with `topic_signals`."},
    {"postgres.invalid_text", sluice::CodeKind::kRetry,
     "A row of a SQL_ASCII database is not UTF-8 and was not sent. Correct it and request a snapshot."},
    {"postgres.large_event", sluice::CodeKind::kRetry,
     "An event exceeds max_record_bytes and was not sent. Set `large_events` and request a snapshot. Only mirroring sinks reassemble a "
     "split event, up to 512 MiB, and a transform fails each part."},
    {"postgres.no_column", sluice::CodeKind::kRetry,
     "An entry of `exclude_columns` matches no column, so nothing is excluded by it. A name without a schema matches in every schema. An "
     "exclusion follows renames, and covers partitions and inheritance children. A key column cannot be excluded."},
    {"postgres.no_table", sluice::CodeKind::kRetry,
     "An entry of `tables` matches no table. The other tables are captured. A name is written as in SQL, follows renames, and includes "
     "inheritance children as tables of their own unless it starts with ONLY. A partitioned table is captured as one table. A pattern also "
     "matches later tables. It skips those of an extension, and Sluice's own sluice_offsets, sluice_tables, sluice_held, sluice_suspended, "
     "sluice_move, sluice_load_* and sluice_reload_*."},
    {"postgres.partial_publication", sluice::CodeKind::kRetry, "The publication omits some of insert, update, delete and truncate."},
    {"postgres.partitions", sluice::CodeKind::kRetry, "Change events use only partition 0 of each topic, to keep a table in order."},
    {"postgres.protocol", sluice::CodeKind::kRetry, "PostgreSQL sent a replication message that the connector cannot decode."},
    {"postgres.replica_identity", sluice::CodeKind::kRetry,
     "A published table needs a primary key or REPLICA IDENTITY FULL for updates and deletes. With REPLICA IDENTITY FULL, the publication "
     "must have no column list for the table, or PostgreSQL rejects its updates and deletes."},
    {"postgres.skipped_changes", sluice::CodeKind::kInvalidInput,
     "A short-lived row of a table without a key may have no events. Give the table a key."},
    {"postgres.skipped_schema", sluice::CodeKind::kRetry,
     "The pattern `*.*` skips a schema. To capture it, also name it in `tables`. It skips a schema that belongs to an extension, one in "
     "which the user cannot read and publish any table, and one that has the name of a sink's `schema`, so that a mirror within one "
     "database does not capture its own output."},
    {"postgres.slot_lost", sluice::CodeKind::kGiveUp,
     "The replication slot no longer has all changes after the stored position. Set `slot` to a new name to take a new snapshot. This "
     "happens after the slot was dropped or invalidated, after a restore of Sluice, and after a failover to a server that lacks the slot. "
     "From PostgreSQL 17, set sync_replication_slots on the standby, and synchronized_standby_slots on the primary so that the source "
     "never gets ahead of the standby. In earlier versions, your tooling must copy the slot. List several hosts in `connection` with "
     "target_session_attrs=read-write."},
    {"postgres.slot_taken", sluice::CodeKind::kGiveUp,
     "The replication slot exists, but this job did not create it. Set `slot` to a new name. Two sources that share a slot each consume "
     "changes that the other needs. The source refuses only a slot with a generated name, and takes over an idle slot under any other "
     "name."},
    {"postgres.snapshot", sluice::CodeKind::kRetry,
     "A snapshot is in progress, or restarts because a table's definition changed. It first waits for the transactions that are writing "
     "its table, or on a standby for all write transactions of the primary. A table is read again when a column is added with a volatile "
     "default, is rewritten by ALTER COLUMN ... TYPE or is no longer generated; when one column is added and another dropped within one "
     "`idle_interval`; when the table is renamed, gets another primary key or replica identity, or has been unpublished or UNLOGGED; when "
     "the publication's options, row filter or column list change; when a partition with rows is attached, a partition is truncated, or a "
     "hash partition is removed; and when an enum label is renamed or a composite type changes. Outside a mirror, the same goes for a new "
     "column with any default and for a removed RANGE or LIST partition. Adding an empty partition or a column without a default needs no "
     "snapshot, nor does dropping or renaming a column."},
    {"postgres.snapshot_needed", sluice::CodeKind::kRetry,
     "A migration changed rows without WAL records, and `snapshot` is off. Request a snapshot. With `snapshot = false`, the source still "
     "reads a newly created table once, because the stream lacks the rows from before it was published."},
    {"postgres.standby", sluice::CodeKind::kRetry,
     "The slot is on a standby without hot_standby_feedback, so the primary can invalidate it. Capturing from a standby needs PostgreSQL "
     "16, and a publication that was created on the primary. It continues if the standby is promoted."},
    {"postgres.table", sluice::CodeKind::kRetry,
     "One table cannot be published or read. The message names the cure; the other tables go on."},
    {"postgres.wal_retained", sluice::CodeKind::kRetry,
     "The source is far behind, so its slot retains WAL and can fill the server's disk. The unread WAL exceeds max_wal_size, or half of "
     "max_slot_wal_keep_size. The source may be paused, failing, or waiting for a sink."},
};

SLUICE_PLUGIN("postgres_cdc_source", SLUICE_SDK_VERSION, sluice::postgres::CdcSource);
SLUICE_CODES(kPostgresCdcSourceCodes, sluice::kPostgresCodes, sluice::kDebeziumCodes, sluice::kCompareCodes, sluice::cdc::kOneTimeCodes);
