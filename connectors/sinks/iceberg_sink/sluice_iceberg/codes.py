# SPDX-License-Identifier: Apache-2.0
"""The sink's own codes. <sluice/mirror/codes.hpp> declares the mirror.* codes that it shares with other sinks."""
from sluice import Code, CodeKind

CODES = [
    Code("iceberg.catalog", CodeKind.RETRY, "The REST catalog is unreachable or failed. The sink finds out whether its commit took effect."),
    Code("iceberg.column", CodeKind.INVALID_INPUT, "A field of the record cannot become a column of the table."),
    Code("iceberg.conflict", CodeKind.RETRY, "Other writers changed the table in ways that conflict with a commit."),
    Code("iceberg.denied", CodeKind.RETRY, "The catalog rejected the credentials, or they lack a privilege."),
    Code("iceberg.event", CodeKind.INVALID_INPUT, "The record is not a change event that iceberg_sink can apply."),
    Code("iceberg.fenced", CodeKind.CONFLICT, "A newer instance of a connector with the same key has taken over the table."),
    Code("iceberg.history_expired", CodeKind.CONFLICT, "Another writer's snapshots of a table expired before the sink could check them."),
    Code("iceberg.key_order", CodeKind.CONFLICT, "In `upsert` mode, a retried dead letter or a record from another partition may have replaced a newer row."),
    Code("iceberg.late_start", CodeKind.CONFLICT, "The connector started in the middle of a topic, and its namespace lacks the earlier records."),
    Code("iceberg.maintenance", CodeKind.RETRY, "The compaction or snapshot expiry of a table keeps failing. Its rows are not affected."),
    Code("iceberg.migration", CodeKind.CONFLICT, "The table cannot follow a change of its source's columns. The hint says how to alter it."),
    Code("iceberg.no_key", CodeKind.INVALID_INPUT, "In `upsert` mode, a record lacks the description of its key, or a value that can identify its row."),
    Code("iceberg.no_table", CodeKind.RETRY, "The table does not exist. Create it, or set `create_tables`."),
    Code("iceberg.repeated_rows", CodeKind.CONFLICT, "Sluice was restored from a backup, so the table may have some records twice."),
    Code("iceberg.seek_ignored", CodeKind.CONFLICT, "A seek went back to records that a table already has. They are not written again."),
    Code("iceberg.setting_ignored", CodeKind.CONFLICT, "A table contradicts `columns`, `partition_by` or `table_properties`, and the sink cannot alter it."),
    Code("iceberg.shared_table", CodeKind.CONFLICT, "In `upsert` mode, two topics go to one table and would replace each other's rows."),
    Code("iceberg.stale_rows", CodeKind.CONFLICT, "A table in `upsert` mode may have rows that a newer record should have replaced."),
    Code("iceberg.state", CodeKind.GIVE_UP, "A table property of iceberg_sink is corrupt. Remove it."),
    Code("iceberg.storage", CodeKind.RETRY, "The table's files cannot be read or written. Check the [s3] settings."),
    Code("iceberg.table_changed", CodeKind.CONFLICT, "The table was rolled back, or another writer changed a mirror's rows."),
    Code("iceberg.table_dropped", CodeKind.CONFLICT, "The table was dropped, renamed or replaced, and lacks the rows written before."),
    Code("iceberg.value", CodeKind.INVALID_INPUT, "A value does not fit its column exactly."),
]
