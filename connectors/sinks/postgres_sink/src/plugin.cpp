// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/upsert_codes.hpp"
#include "postgres_sink.hpp"

#include <sluice/mirror/codes.hpp>
#include "connectors/lib/postgres/codes.hpp"

constexpr sluice::Code kPostgresSinkCodes[] = {
    {"postgres.base64", sluice::CodeKind::kInvalidInput,
     "A bytea column stores base64 text undecoded. Set `connect_types` in the input format."},
    {"postgres.offsets", sluice::CodeKind::kConflict,
     "The offsets that postgres_sink stored in the database disappeared or went back, for example after a failover. Seek to the stored "
     "offset and restart the connector."},
    {"postgres.record", sluice::CodeKind::kInvalidInput,
     "The record does not fit the target table. The message names the value or constraint."},
    {"postgres.suspended", sluice::CodeKind::kRetry,
     "A mirror has disabled triggers or dropped foreign keys at the target, so that its rows stay exact. The cut-over restores them."},
    {"postgres.triggers", sluice::CodeKind::kRetry,
     "A trigger or foreign key of the target can change mirrored rows, and the user cannot turn it off."},
};

SLUICE_PLUGIN("postgres_sink", SLUICE_SDK_VERSION, sluice::postgres::PostgresSink);
SLUICE_CODES(kPostgresSinkCodes, sluice::kPostgresCodes, sluice::sql::kUpsertCodes, sluice::kMirrorCodes);
