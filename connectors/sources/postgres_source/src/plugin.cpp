// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

#include "connectors/lib/postgres/codes.hpp"

constexpr sluice::Code kPostgresSourceCodes[] = {
    {"postgres.coarse_cursor", sluice::CodeKind::kRetry,
     "The cursor is a date or a rounded timestamp. Later rows with the same value are skipped. `cursor_delay` protects a first cursor "
     "column that is a timestamp, or a date if the delay is over a day."},
    {"postgres.connect_value", sluice::CodeKind::kGiveUp,
     "A value does not fit its Connect type, as NaN in a numeric column does not. Correct or convert it, and restart the connector."},
    {"postgres.cursor_time_zone", sluice::CodeKind::kInvalidInput,
     "The cursor column has no time zone, so rows can be skipped. Set `cursor_time_zone`. A zone that is ahead of a writer's can skip that "
     "writer's rows. With writers in Paris and New York, choose New York; the rows from Paris then arrive six hours late."},
    {"postgres.future_cursor", sluice::CodeKind::kRetry,
     "A cursor value is in the future. Such rows wait until their time. They would otherwise move the cursor past rows that are not "
     "written yet. When daylight saving time ends, rows in the repeated hour likewise wait until their time occurs for the second time."},
    {"postgres.nullable_cursor", sluice::CodeKind::kRetry, "Rows whose cursor column is NULL are never read. Make the column NOT NULL."},
    {"postgres.omitted_columns", sluice::CodeKind::kInvalidInput,
     "Records lack the columns for which Connect's format has no type. Cast them to text in a view or `query`."},
    {"postgres.open_transaction", sluice::CodeKind::kRetry,
     "New rows wait for an older transaction, which could still commit a lower cursor value."},
};

SLUICE_PLUGIN("postgres_source", SLUICE_SDK_VERSION, sluice::postgres::PollingSource);
SLUICE_CODES(kPostgresSourceCodes, sluice::kPostgresCodes);
