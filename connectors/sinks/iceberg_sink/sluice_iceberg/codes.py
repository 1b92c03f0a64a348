# SPDX-License-Identifier: Apache-2.0
"""The sink's own codes. <sluice/mirror/codes.hpp> declares the mirror.* codes that it shares with other sinks."""
from sluice import Code, CodeKind

CODES = [
    Code("iceberg.catalog", CodeKind.RETRY,
         "The REST catalog is unreachable or failed. The sink finds out whether its commit took effect. In AWS Glue, create the database with "
         "a location, and set `follow_migrations = false`, because Glue cannot rename tables."),
    Code("iceberg.column", CodeKind.INVALID_INPUT,
         "A field of the record cannot become a column of the table. A table has at most 2000 columns."),
    Code("iceberg.conflict", CodeKind.RETRY,
         "Other writers changed the table in ways that conflict with a commit. Another engine's compaction likewise fails if the sink changes "
         "one of its files meanwhile. Turn one of the two compactions off if that keeps happening."),
    Code("iceberg.denied", CodeKind.RETRY,
         "The catalog rejected the credentials, or they lack a privilege. With SigV4, the sink signs catalog requests with the daemon's AWS "
         "credentials, or with client.access-key-id and client.secret-access-key in `properties`. The keys in `s3` serve only the storage."),
    Code("iceberg.event", CodeKind.INVALID_INPUT, "The record is not a change event that iceberg_sink can apply."),
    Code("iceberg.fenced", CodeKind.CONFLICT, "A newer instance of a connector with the same key has taken over the table."),
    Code("iceberg.history_expired", CodeKind.CONFLICT, "Another writer's snapshots of a table expired before the sink could check them."),
    Code("iceberg.key_order", CodeKind.CONFLICT,
         "In `upsert` mode, a retried dead letter or a record from another partition may have replaced a newer row. Keep each row's records "
         "in one partition. Across partitions, the record that Sluice stored last wins; the sink compares the keys of the last 256 commits, "
         "which it lists in metadata/sluice-keys-*.parquet. It keeps a retried dead letter in order for each table's last 1000 rejected rows."),
    Code("iceberg.late_start", CodeKind.CONFLICT, "The connector started in the middle of a topic, and its namespace lacks the earlier records."),
    Code("iceberg.maintenance", CodeKind.RETRY, "The compaction or snapshot expiry of a table keeps failing. Its rows are not affected."),
    Code("iceberg.migration", CodeKind.CONFLICT, "The table cannot follow a change of its source's columns. The hint says how to alter it."),
    Code("iceberg.no_key", CodeKind.INVALID_INPUT,
         "In `upsert` mode, a record lacks the description of its key, or a value that can identify its row. To upsert files or plain JSON, "
         "name the key in the last transform: { type = 'add_fields', fields = { '$headers.sluice.schema' = 'key(id) struct<id: auto>' } }. A "
         "change event cannot be upserted."),
    Code("iceberg.no_table", CodeKind.RETRY, "The table does not exist. Create it, or set `create_tables`."),
    Code("iceberg.repeated_rows", CodeKind.CONFLICT, "Sluice was restored from a backup, so the table may have some records twice."),
    Code("iceberg.seek_ignored", CodeKind.CONFLICT, "A seek went back to records that a table already has. They are not written again."),
    Code("iceberg.setting_ignored", CodeKind.CONFLICT,
         "A table contradicts `columns`, `partition_by` or `table_properties`, and the sink cannot alter it. To alter a table that you or an "
         "earlier release created, use `tables.NAME`. Each stored value must fit a new type exactly. The sink cannot narrow a column, or "
         "change one that is nested or that partitions, orders or identifies the rows."),
    Code("iceberg.shared_table", CodeKind.CONFLICT, "In `upsert` mode, two topics go to one table and would replace each other's rows."),
    Code("iceberg.stale_rows", CodeKind.CONFLICT, "A table in `upsert` mode may have rows that a newer record should have replaced."),
    Code("iceberg.state", CodeKind.GIVE_UP, "A table property of iceberg_sink is corrupt. Remove it."),
    Code("iceberg.storage", CodeKind.RETRY,
         "The table's files cannot be read or written. Check the [s3] settings. The region of the catalog and of `s3.endpoint` comes from the "
         "environment or profile, and the endpoint falls back to us-east-1."),
    Code("iceberg.table_changed", CodeKind.CONFLICT,
         "The table was rolled back, or another writer changed a mirror's rows. `sluice mirror verify --repair` corrects a mirror. Idle "
         "tables are checked every 15 seconds, and less often above 15 tables."),
    Code("iceberg.table_dropped", CodeKind.CONFLICT,
         "The table was dropped, renamed or replaced, and lacks the rows written before. The sink notices that when it restarts or next "
         "writes to the table."),
    Code("iceberg.value", CodeKind.INVALID_INPUT,
         "A value does not fit its column exactly. Examples are a string such as '01234' in a numeric column, 16777217 in a float, a time "
         "that is not RFC 3339, is outside the years 1 to 9999 or is finer than a microsecond, a timestamptz without a zone, a timestamp with "
         "a zone other than UTC, and an array that has several dimensions or does not start at 1. With `create_tables` and without "
         "`ignore_unknown_fields`, an extra column usually keeps the original. A key column or a required column rejects the value, and so "
         "does a column whose type you chose for plain JSON."),
]
