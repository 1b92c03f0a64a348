// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/upsert_codes.hpp"
#include "mysql_sink.hpp"

#include <sluice/mirror/codes.hpp>
#include "connectors/lib/mysql/codes.hpp"

constexpr sluice::Code kMysqlSinkCodes[] = {
    {"mysql.base64", sluice::CodeKind::kInvalidInput,
     "A binary column stores base64 text undecoded. Set `connect_types` in the input format."},
    {"mysql.collation", sluice::CodeKind::kInvalidInput,
     "A key of a mirrored table ignores case, so rows can collide. Use a binary collation."},
    {"mysql.durability", sluice::CodeKind::kInvalidInput,
     "A server crash can lose committed rows. Set innodb_flush_log_at_trx_commit = 1."},
    {"mysql.offsets", sluice::CodeKind::kGiveUp,
     "The database lost committed rows or offsets. Seek back to its offset and restart the connector. To replay records after a seek, also "
     "delete the paused connector's rows from `offsets_table`."},
    {"mysql.triggers", sluice::CodeKind::kRetry, "A trigger on a mirrored table can change its rows. Drop the trigger at the target."},
};

SLUICE_PLUGIN("mysql_sink", SLUICE_SDK_VERSION, sluice::mysql_sink::MysqlSink);
SLUICE_CODES(kMysqlSinkCodes, sluice::kMysqlCodes, sluice::sql::kUpsertCodes, sluice::kMirrorCodes);
