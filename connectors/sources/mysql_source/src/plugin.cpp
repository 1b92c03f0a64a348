// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

#include "connectors/lib/mysql/codes.hpp"

constexpr sluice::Code kMysqlSourceCodes[] = {
    {"mysql.connect_value", sluice::CodeKind::kGiveUp,
     "A value does not fit its Connect type, as a zero date does not. Correct or convert it, and restart the connector."},
    {"mysql.cursor_time_zone", sluice::CodeKind::kInvalidInput,
     "The cursor column has no time zone, so rows can be skipped. Set `cursor_time_zone`. Until then, the source assumes the server's "
     "zone, and can skip the rows of a writer whose zone is behind."},
    {"mysql.future_cursor", sluice::CodeKind::kRetry,
     "A cursor value is in the future. Such rows wait until their time. The warning appears if that is over a minute away."},
    {"mysql.hidden_statements", sluice::CodeKind::kRetry,
     "Without the PROCESS privilege, mysql_source can skip the row of another user's write that waits for a lock."},
    {"mysql.nullable_cursor", sluice::CodeKind::kRetry, "Rows whose cursor column is NULL are never read. Make the column NOT NULL."},
    {"mysql.open_transaction", sluice::CodeKind::kRetry,
     "New rows wait for an older statement or transaction, which could still commit a lower cursor value. The source first waits for the "
     "running statements other than SELECT. It then reads each page with and without READ UNCOMMITTED, and waits if that reveals an "
     "uncommitted row. A third read fetches the rows to send. None of the reads takes row locks."},
    {"mysql.polling_state", sluice::CodeKind::kGiveUp,
     "The stored state belongs to another plugin, table or cursor. Restore the settings, or run `sluice state reset KEY`."},
};

SLUICE_PLUGIN("mysql_source", SLUICE_SDK_VERSION, sluice::mysql_source::PollingSource);
SLUICE_CODES(kMysqlSourceCodes, sluice::kMysqlCodes);
