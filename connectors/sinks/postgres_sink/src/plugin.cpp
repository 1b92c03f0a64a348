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
     "offset and restart the connector. To replay records after a seek, also delete the paused connector's rows from `offsets_table`. Do "
     "the same before a connector uses that table again after a time with `store_offsets = \"never\"`."},
    {"postgres.record", sluice::CodeKind::kInvalidInput,
     "The record does not fit the target table. The message names the value or constraint. An upsert needs every NOT NULL column that has "
     "no default, even if the row exists. A key column's value can also come from the record key, such as {\"id\": 7} or 7. A tombstone is "
     "rejected in `insert` mode. Fields for generated columns are ignored."},
    {"postgres.suspended", sluice::CodeKind::kRetry,
     "A mirror has disabled triggers or dropped foreign keys at the target, so that its rows stay exact. The cut-over restores them. So do "
     "the end of a one-off job and a start with `fire_triggers = true`. To empty a table, the sink also drops the foreign keys that refer "
     "to it. An object that you add later is suspended at the table's next change. Nothing is suspended for Debezium's events. `sluice run "
     "--until-drained` validates the restored foreign keys for at most 15 seconds, and logs those that remain NOT VALID. Validation locks "
     "a table that has forced row security, and briefly blocks the writers of a partitioned one."},
    {"postgres.triggers", sluice::CodeKind::kRetry,
     "A trigger or foreign key of the target can change mirrored rows, and the user cannot turn it off. Suspending it needs the table's "
     "ownership, and REFERENCES on a referenced table."},
};

SLUICE_PLUGIN("postgres_sink", SLUICE_SDK_VERSION, sluice::postgres::PostgresSink);
SLUICE_CODES(kPostgresSinkCodes, sluice::kPostgresCodes, sluice::sql::kUpsertCodes, sluice::kMirrorCodes);
