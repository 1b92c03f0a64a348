// SPDX-License-Identifier: Apache-2.0
#include "clickhouse_sink.hpp"

#include <sluice/mirror/codes.hpp>

constexpr sluice::Code kClickhouseSinkCodes[] = {
    {"clickhouse.definition_lost", sluice::CodeKind::kRetry,
     "A table that the sink has replaced lacks something that its owner had added."},
    {"clickhouse.missing_column", sluice::CodeKind::kRetry, "The table lacks a column that a setting or a change event names."},
    {"clickhouse.null_replaced", sluice::CodeKind::kInvalidInput,
     "The server stored a default for a null, because the column is not `Nullable`."},
    {"clickhouse.rejected", sluice::CodeKind::kInvalidInput, "The record does not fit the columns or constraints of the ClickHouse table."},
    {"clickhouse.repeated_rows", sluice::CodeKind::kRetry,
     "A materialized view rejected a row, so its source table can hold repeats of that block."},
    {"clickhouse.table", sluice::CodeKind::kRetry,
     "A table is missing or not writable, or its engine or sorting key does not suit `cdc` mode."},
    {"clickhouse.time_truncated", sluice::CodeKind::kInvalidInput, "A time is more precise than its column, so the server dropped digits."},
    {"clickhouse.view", sluice::CodeKind::kRetry,
     "The sink cannot create or change the view that has the name of a table or of its topic."},
};

SLUICE_PLUGIN("clickhouse_sink", SLUICE_SDK_VERSION, sluice::clickhouse_sink::ClickhouseSink);
SLUICE_CODES(kClickhouseSinkCodes, sluice::kMirrorCodes);
