// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <sluice/compare/codes.hpp>
#include "connectors/lib/cdc/one_time_codes.hpp"
#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/mysql/codes.hpp"

constexpr sluice::Code kMysqlCdcSourceCodes[] = {
    {"mysql.action", sluice::CodeKind::kInvalidInput, "The action names a table that is not captured, or has invalid arguments."},
    {"mysql.binlog", sluice::CodeKind::kGiveUp, "A binary log event is corrupt or unknown. Raise `generation` to read every table again."},
    {"mysql.cascade", sluice::CodeKind::kRetry,
     "A foreign key can change rows that the server does not log. Request a snapshot, or set `cascades`. A mirror gets most cascades as "
     "one bulk change, which needs SELECT on the referenced tables. It needs a snapshot if a column of the key is excluded or "
     "floating-point, if a text key has a trailing space or a collation that a sink cannot imitate, if the cascade passes through a table "
     "that is not captured, is held or is in a snapshot, or if deletes cascade in a cycle of several keys. With `cascades = \"snapshot\"`, "
     "as in a mirror, the source waits ten times as long as the table's last snapshot took, and at least `idle_interval`. With `hold`, the "
     "table's logged changes still arrive. `ignore` also turns off the bulk changes."},
    {"mysql.invalid_text", sluice::CodeKind::kRetry,
     "A row has text that is not UTF-8 and was not sent. Correct it and request a snapshot."},
    {"mysql.large_event", sluice::CodeKind::kRetry,
     "An event exceeds max_record_bytes and was not sent. Set `large_events` and request a snapshot."},
    {"mysql.no_column", sluice::CodeKind::kRetry,
     "An entry of `exclude_columns` matches no column, so nothing is excluded by it. A name without a database matches in every database. "
     "An exclusion follows renames, and copies made by CREATE TABLE ... LIKE, gh-ost or pt-online-schema-change."},
    {"mysql.no_table", sluice::CodeKind::kRetry,
     "An entry of `tables` matches no table that the user may read. The other tables are captured. Quote a name with backticks; case "
     "matters if it does on the server. Patterns skip system tables, Sluice's own tables and those of migration tools, so list such a "
     "table by its exact name."},
    {"mysql.partitions", sluice::CodeKind::kRetry, "Change events use only partition 0 of each topic, to keep a table in order."},
    {"mysql.position_lost", sluice::CodeKind::kGiveUp,
     "The server's binary log does not continue the stored position. Raise `generation` to start over. A power failure can cause this with "
     "sync_binlog = 0, which is MariaDB's default. Turning GTIDs on or off does not, and needs no snapshot."},
    {"mysql.replica", sluice::CodeKind::kRetry,
     "The server is a replica that has stopped or lags, so the events are behind its primary. Repair its replication. A replica must log "
     "its updates. On MariaDB, the source needs SLAVE MONITOR to see the state of the replication."},
    {"mysql.skipped_changes", sluice::CodeKind::kInvalidInput,
     "A short-lived row of a table without a key may have no events. Give the table a key."},
    {"mysql.snapshot", sluice::CodeKind::kRetry,
     "A table is being read again, or its snapshot cannot go on. The message gives the reason. A new key, a renamed table, a change of "
     "columns during a snapshot and any migration with an unknown effect need a snapshot. These do not: creating, truncating or optimizing "
     "a table; altering an empty one; changing a secondary index, constraint, comment or default; adding or reorganizing a partition; "
     "renaming or dropping a column, or adding one with NULL in the existing rows; widening a column, giving it more labels or converting "
     "it to utf8mb4. A mirror also follows a new column with a constant default, and a dropped or truncated RANGE or LIST partition. A "
     "write that is logged as a statement costs a snapshot of every captured table, on MySQL only in the databases that it used. Grant "
     "TRIGGER, which also allows changing triggers, to narrow that to the affected tables."},
    {"mysql.snapshot_needed", sluice::CodeKind::kRetry,
     "Rows changed without events, and the connector may not read the table again. Request a snapshot."},
    {"mysql.state", sluice::CodeKind::kGiveUp, "The stored state belongs to another kind of connector. Run `sluice state reset`."},
    {"mysql.table", sluice::CodeKind::kRetry,
     "One table cannot be captured or read. The message names the cure; the other tables go on. SELECT on some columns is enough if "
     "`exclude_columns` lists the others; MariaDB then also needs REFERENCES. A table is also held if its excluded column cannot be found. "
     "After a restart, the source remembers the excluded columns of only 64 uncaptured table copies."},
    {"mysql.unlogged", sluice::CodeKind::kRetry,
     "An earlier release saw a session set sql_log_bin. Run `sluice mirror verify`, and acknowledge the condition."},
    {"mysql.unlogged_unchecked", sluice::CodeKind::kRetry,
     "No longer raised. A scheduled `sluice mirror verify` finds writes that bypass the log."},
};

SLUICE_PLUGIN("mysql_cdc_source", SLUICE_SDK_VERSION, sluice::mysql_cdc::CdcSource);
SLUICE_CODES(kMysqlCdcSourceCodes, sluice::kMysqlCodes, sluice::kDebeziumCodes, sluice::kCompareCodes, sluice::cdc::kOneTimeCodes);
