// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <sluice/compare/codes.hpp>
#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/postgres/codes.hpp"

constexpr sluice::Code kPostgresCdcSourceCodes[] = {
    {"postgres.action", sluice::CodeKind::kInvalidInput, "The action names a table that is not captured, or has invalid arguments."},
    {"postgres.invalid_text", sluice::CodeKind::kRetry,
     "A row of a SQL_ASCII database is not UTF-8 and was not sent. Correct it and request a snapshot."},
    {"postgres.large_event", sluice::CodeKind::kRetry,
     "An event exceeds max_record_bytes and was not sent. Set `large_events` and request a snapshot."},
    {"postgres.no_column", sluice::CodeKind::kRetry, "An entry of `exclude_columns` matches no column, so nothing is excluded by it."},
    {"postgres.no_table", sluice::CodeKind::kRetry, "An entry of `tables` matches no table. The other tables are captured."},
    {"postgres.partial_publication", sluice::CodeKind::kRetry, "The publication omits some of insert, update, delete and truncate."},
    {"postgres.partitions", sluice::CodeKind::kRetry, "Change events use only partition 0 of each topic, to keep a table in order."},
    {"postgres.protocol", sluice::CodeKind::kRetry, "PostgreSQL sent a replication message that the connector cannot decode."},
    {"postgres.replica_identity", sluice::CodeKind::kRetry,
     "A published table needs a primary key or REPLICA IDENTITY FULL for updates and deletes."},
    {"postgres.skipped_changes", sluice::CodeKind::kInvalidInput,
     "A short-lived row of a table without a key may have no events. Give the table a key."},
    {"postgres.skipped_schema", sluice::CodeKind::kRetry, "The pattern `*.*` skips a schema. To capture it, also name it in `tables`."},
    {"postgres.slot_lost", sluice::CodeKind::kGiveUp,
     "The replication slot no longer has all changes after the stored position. Set `slot` to a new name to take a new snapshot."},
    {"postgres.slot_taken", sluice::CodeKind::kGiveUp,
     "The replication slot exists, but this job did not create it. Set `slot` to a new name."},
    {"postgres.snapshot", sluice::CodeKind::kRetry, "A snapshot is in progress, or restarts because a table's definition changed."},
    {"postgres.snapshot_needed", sluice::CodeKind::kRetry,
     "A migration changed rows without WAL records, and `snapshot` is off. Request a snapshot."},
    {"postgres.standby", sluice::CodeKind::kRetry,
     "The slot is on a standby without hot_standby_feedback, so the primary can invalidate it."},
    {"postgres.table", sluice::CodeKind::kRetry,
     "One table cannot be published or read. The message names the cure; the other tables go on."},
};

SLUICE_PLUGIN("postgres_cdc_source", SLUICE_SDK_VERSION, sluice::postgres::CdcSource);
SLUICE_CODES(kPostgresCdcSourceCodes, sluice::kPostgresCodes, sluice::kDebeziumCodes, sluice::kCompareCodes);
