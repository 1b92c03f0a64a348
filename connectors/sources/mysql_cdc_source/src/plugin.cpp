// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <sluice/compare/codes.hpp>
#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/mysql/codes.hpp"

constexpr sluice::Code kMysqlCdcSourceCodes[] = {
    {"mysql.action", sluice::CodeKind::kInvalidInput, "The action names a table that is not captured, or has invalid arguments."},
    {"mysql.binlog", sluice::CodeKind::kGiveUp, "A binary log event is corrupt or unknown. Raise `generation` to read every table again."},
    {"mysql.cascade", sluice::CodeKind::kRetry,
     "A foreign key can change rows that the server does not log. Request a snapshot, or set `cascades`."},
    {"mysql.invalid_text", sluice::CodeKind::kRetry,
     "A row has text that is not UTF-8 and was not sent. Correct it and request a snapshot."},
    {"mysql.large_event", sluice::CodeKind::kRetry,
     "An event exceeds max_record_bytes and was not sent. Set `large_events` and request a snapshot."},
    {"mysql.no_column", sluice::CodeKind::kRetry, "An entry of `exclude_columns` matches no column, so nothing is excluded by it."},
    {"mysql.no_table", sluice::CodeKind::kRetry,
     "An entry of `tables` matches no table that the user may read. The other tables are captured."},
    {"mysql.partitions", sluice::CodeKind::kRetry, "Change events use only partition 0 of each topic, to keep a table in order."},
    {"mysql.position_lost", sluice::CodeKind::kGiveUp,
     "The server's binary log does not continue the stored position. Raise `generation` to start over."},
    {"mysql.replica", sluice::CodeKind::kRetry,
     "The server is a replica that has stopped or lags, so the events are behind its primary. Repair its replication."},
    {"mysql.skipped_changes", sluice::CodeKind::kInvalidInput,
     "A short-lived row of a table without a key may have no events. Give the table a key."},
    {"mysql.snapshot", sluice::CodeKind::kRetry,
     "A table is being read again, or its snapshot cannot go on. The message gives the reason."},
    {"mysql.snapshot_needed", sluice::CodeKind::kRetry,
     "Rows changed without events, and the connector may not read the table again. Request a snapshot."},
    {"mysql.state", sluice::CodeKind::kGiveUp, "The stored state belongs to another kind of connector. Run `sluice state reset`."},
    {"mysql.table", sluice::CodeKind::kRetry, "One table cannot be captured or read. The message names the cure; the other tables go on."},
    {"mysql.unlogged", sluice::CodeKind::kRetry,
     "An earlier release saw a session set sql_log_bin. Run `sluice mirror verify`, and acknowledge the condition."},
    {"mysql.unlogged_unchecked", sluice::CodeKind::kRetry,
     "No longer raised. A scheduled `sluice mirror verify` finds writes that bypass the log."},
};

SLUICE_PLUGIN("mysql_cdc_source", SLUICE_SDK_VERSION, sluice::mysql_cdc::CdcSource);
SLUICE_CODES(kMysqlCdcSourceCodes, sluice::kMysqlCodes, sluice::kDebeziumCodes, sluice::kCompareCodes);
