// SPDX-License-Identifier: Apache-2.0
#include "clickhouse_sink.hpp"

#include <sluice/mirror/codes.hpp>

constexpr sluice::Code kClickhouseSinkCodes[] = {
    {"clickhouse.definition_lost", sluice::CodeKind::kRetry,
     "A table that the sink has replaced lacks something that its owner had added. A migration of a key column replaces the table, and "
     "keeps additions such as indexes if they still fit."},
    {"clickhouse.missing_column", sluice::CodeKind::kRetry, "The table lacks a column that a setting or a change event names."},
    {"clickhouse.null_replaced", sluice::CodeKind::kInvalidInput,
     "The server stored a default for a null, because the column is not `Nullable`."},
    {"clickhouse.rejected", sluice::CodeKind::kInvalidInput,
     "The record does not fit the columns or constraints of the ClickHouse table. Fields are read by the rules of JSONEachRow. The sink "
     "rejects a tombstone, and a value that a column of yours would wrap or round. In a mirror, a column with the type that the sink would "
     "choose keeps the original instead. The sink grows a table to at most 1000 columns."},
    {"clickhouse.repeated_rows", sluice::CodeKind::kRetry,
     "A materialized view rejected a row, so its source table can hold repeats of that block."},
    {"clickhouse.table", sluice::CodeKind::kRetry,
     "A table is missing or not writable, or its engine or sorting key does not suit `cdc` mode. A mirror's table is a "
     "ReplacingMergeTree(_version, _deleted) with the columns `_version UInt64` and `_deleted UInt8`, whose sorting key includes the "
     "source's key. Query it with FINAL. A migration of a key column needs an Atomic database. In a Replicated database, a majority of the "
     "replicas must be up. The sink does not use ON CLUSTER, so for other replicated tables, turn off `create_tables` and "
     "`follow_migrations`, and create the tables yourself. Send all requests to one replica, or put insert_quorum = \"auto\" and "
     "insert_quorum_parallel = \"0\" in `settings`. `checkpoint_table` must then be a replicated ReplacingMergeTree with `id String, state "
     "String` and ORDER BY id. Once it exists, such a mirror needs only SELECT, INSERT and TRUNCATE. Only `insert` mode can write to a "
     "Distributed table."},
    {"clickhouse.time_truncated", sluice::CodeKind::kInvalidInput, "A time is more precise than its column, so the server dropped digits."},
    {"clickhouse.view", sluice::CodeKind::kRetry,
     "The sink cannot create or change the view that has the name of a table or of its topic. A table's view shows its current rows, and "
     "does not accept PREWHERE. If you drop it, the next write creates it again. If a table already has the topic's name, the sink writes "
     "there."},
};

SLUICE_PLUGIN("clickhouse_sink", SLUICE_SDK_VERSION, sluice::clickhouse_sink::ClickhouseSink);
SLUICE_CODES(kClickhouseSinkCodes, sluice::kMirrorCodes);
