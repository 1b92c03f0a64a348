# SPDX-License-Identifier: Apache-2.0
"""Writes the settings table of each bundled connector's README from its plugin's JSON Schema.

The keys that docs/reference/connector-settings.md describes are only named, unless the connector has another type, default or range.
So are the keys that a related connector's page describes in the same words, the parts of `url`, and the advanced keys.
The keys in UNLISTED are left to `sluice plugin inspect`.
"""
import argparse
import json
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
HEADER = "| key | type | default | allowed | meaning |\n|---|---|---|---|---|\n"
SHARED_PAGE = "docs/reference/connector-settings.md"
TABLE = re.compile(re.escape(HEADER) + r"(?:\|.*\n)*(?:\n(?:It also has these |You can write parts of |`sluice plugin inspect \w+` describes ).*\n)*")
EDITIONS = "../../../docs/guides/upgrading.md#older-defaults"
DERIVED = "../../../docs/reference/job-file.md#derived-settings"

# The pages that describe the settings which a connector has in common with related ones. Such a page has no entry, or an earlier one.
RELATED = {
    "airbyte_source": ["singer_source"], "kafka_sink": ["kafka_source"], "mongodb_sink": ["mongodb_source"], "mqtt_sink": ["mqtt_source"],
    "nats_sink": ["nats_source"], "s3_source": ["file_source"], "s3_sink": ["s3_source", "file_sink"],
    "postgres_sink": ["postgres_cdc_source"], "postgres_source": ["postgres_cdc_source"], "mysql_cdc_source": ["postgres_cdc_source"],
    "mysql_sink": ["postgres_sink", "mysql_cdc_source"], "mysql_source": ["postgres_source", "mysql_cdc_source"],
} | {name: ["http_source"] for name in ("clickhouse_sink", "elasticsearch_sink", "elasticsearch_source", "http_sink", "influxdb_sink",
                                        "influxdb_source", "loki_sink", "meilisearch_sink", "otlp_sink")}
# A page describes these even if the related page does.
ESSENTIAL = {"url", "mode", "command", "config", "select", "tables", "query", "cursor_columns"}
# These only repeat a part of the `url` that replaces them.
URL_PARTS = {"address", "brokers", "host", "port", "username", "password"}
# Keys that a job, `sluice copy` or a Connect configuration sets, or that keep the behaviour of an earlier edition. A page does not name them.
UNLISTED = {
    "accept_unlogged_risk", "acknowledge_gaps_before", "add_key_columns", "allow_approximation", "connect_schemas", "create_scope",
    "csv.infer_types", "csv.survey", "multiline.unwrap_containers",
    "default_id", "defer_tables", "detect_format", "detect_tables", "existing_files", "export", "export_codec", "export_columns",
    "export_compression", "export_file", "export_key", "failover_slot", "follow_description", "full_schema", "include_timestamp", "infer_types",
    "keep_existing_rows", "keep_types",
    "key_format", "large_events", "list_file", "load", "mapping", "metadata_headers", "mirror_protocol", "narrow_numbers", "native_ids",
    "native_types", "nested_payload", "new_url_starts_over", "number_type", "numeric_mapping", "offsets_valid_from", "on_tombstone", "partial_rows",
    "payload_only", "plain_values", "plan_file", "query_name", "raw_bson", "row_format", "row_views", "sink_schemas", "skip_foreign_schemas",
    "snapshot_as_reload", "split_events", "staged", "store_offsets", "topic_per_table", "trim_padding", "unsigned_integers", "views",
}
ADVANCED = {
    # Sizes, intervals and names of Sluice's own tables, whose defaults suit most jobs.
    "ack_wait", "checkpoint_collection", "checkpoint_index", "checkpoint_table", "conflict_retries", "connect_timeout", "flush_bytes",
    "idle_interval", "insert_interval", "insert_rows", "max_connections", "max_decompressed_body", "max_files", "max_objects", "max_open_objects",
    "max_request_size", "max_response_size", "max_tables", "offsets_table", "page_rows", "page_size", "parquet.max_columns", "parquet.row_group_size",
    "part_size", "queue_records", "refresh_interval", "retry_after", "snapshot_chunk_rows",
    # Keys for an unusual server or value.
    "activate_version", "addressing", "allow_separators", "auth_source", "catalog_flag", "check_foreign_keys", "max_failed_runs",
    "paging.end_statuses", "parquet.skip_tombstones", "records_optional", "replace_nul", "sasl.extensions", "sasl.token_ca_file", "sasl.token_proxy",
    "skip_tombstones", "stray_output", "tombstone_text", "truncate_decimals", "truncate_times", "wait_for_transactions", "zero_dates_as_null",
    # Keys that a job derives, or that a guide introduces with the task that needs them.
    "apply_truncates", "drop_columns", "follow_migrations", "ignore_unknown_fields", "record_envelope", "snapshot_rows_per_second", "tombstones",
    "truncate_events", "whole_transactions",
    # Limits and timeouts that matter only for a slow server or unusually large input.
    "audit_interval", "buffer_size", "idle_timeout", "max_bytes", "max_line_bytes", "max_message_bytes", "max_records", "queue_bytes", "timeout",
}
CSV = ["csv.date_order", "csv.decimal_separator", "csv.escape", "csv.header_line", "csv.keep_bad_rows", "csv.null_values", "csv.quoting"]
# Patterns of the keys that are advanced in one connector. Many reproduce a property of a Kafka Connect connector.
ADVANCED_IN = {
    "airbyte_source": ["directory", "ignore_deletes", "records"],
    "amqp_sink": ["vhost"],
    "amqp_source": ["format", "vhost"],
    "beats_source": ["tls.key_password"],
    "clickhouse_sink": ["compression", "payload_column", "settings", "token"],
    "delta_sink": ["tls.ca_file"],
    "elasticsearch_sink": ["compression", "failover_urls", "nested_text", "payload_field", "pipeline", "token"],
    "elasticsearch_source": ["check_keys", "keep_source"],
    "file_sink": ["csv.escape_formulas", "csv.header", "flush_interval"],
    "file_source": [*CSV, "compression", "encoding", "ignore_older", "include_metadata", "long_line", "multiline.continue_pattern",
                    "multiline.max_lines", "multiline.timeout", "partial_line_wait", "rotated_wait", "split_by_folder"],
    "forward_source": ["tls.key_password"],
    "http_sink": ["body_prefix", "body_suffix", "compression", "idempotent", "items.*", "max_in_flight", "response.*", "retry_statuses"],
    "http_source": ["parameters_in"],
    "iceberg_sink": ["tls.*"],
    "influxdb_sink": ["point_time", "compression", "payload_field", "precision", "retention_policy"],
    "influxdb_source": ["retention_policy", "rows", "warn_of_repeats"],
    "kafka_sink": ["secret_properties"],
    "kafka_source": ["on_out_of_range", "partitioning", "secret_properties", "start_time"],
    "lines_source": ["multiline.continue_pattern", "multiline.max_lines", "multiline.timeout", "tls.key_password"],
    "meilisearch_sink": ["payload_field"],
    "mongodb_sink": ["bson.*", "date_fields", "payload_field", "topic_collections"],
    "mongodb_source": ["debezium.*", "heartbeat_interval", "password", "pre_image", "snapshot_only", "topic_prefix", "username"],
    "mqtt_source": ["client_id", "format", "session_expiry"],
    "mysql_cdc_source": ["cascades", "debezium.*", "global_read_lock", "query", "start_position"],
    "mysql_sink": ["payload_column"],
    "nats_source": ["consumer", "format"],
    "otlp_source": ["tls.key_password"],
    "postgres_cdc_source": ["debezium.*", "jobs", "publication", "query"],
    "postgres_sink": ["jobs", "payload_column"],
    "redis_sink": ["database"],
    "redis_source": ["consumer", "database", "format", "group"],
    "s3_sink": ["acl", "avro_codec", "csv.escape_formulas", "csv.header", "envelope", "object_records", "object_template", "offset_digits",
                "parquet.codec", "path_time", "rotate_interval", "schema_changes", "separator", "state_prefix", "storage_class", "time_field",
                "time_step", "timezone"],
    "s3_source": [*CSV, "encoding", "start_time"],
    "singer_source": ["directory", "ignore_deletes", "records"],
    "syslog_source": ["fallback_encoding", "tls.key_password"],
    "webhook_source": ["encoding", "signature.algorithm", "tls.key_password"],
}

Json = dict[str, Any]


class Written(str):
    """A fractional number as the schema spells it."""


def text(value: object) -> str:
    return value if isinstance(value, Written) else json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def type_name(field: Json) -> str:
    if field["type"] == "array":
        return f"list of {type_name(field['items'])}s"
    if "properties" in field:
        return "table"
    if field["type"] == "object":
        return f"table of {type_name(field['additionalProperties'])}s"
    if field.get("writeOnly"):
        return "secret"
    return {"sluice-duration": "duration", "sluice-size": "size"}.get(field.get("format", ""), str(field["type"]))


def allowed(field: Json) -> str:
    if "enum" in field:
        return ", ".join(f"`{name}`" for name in field["enum"] if name not in field.get("x-sluice-deprecated-values", []))
    if field["type"] == "object" and "enum" in field["additionalProperties"]:
        return allowed(field["additionalProperties"])
    for prefix in "", "x-sluice-":
        if f"{prefix}minimum" in field:
            return f"{field[f'{prefix}minimum']} … {field[f'{prefix}maximum']}"
    return ""


def dotted(settings: Json, prefix: str = "") -> Iterator[tuple[str, object]]:
    for name, value in settings.items():
        yield from dotted(value, f"{prefix}{name}.") if isinstance(value, dict) else [(prefix + name, value)]


def edition_of(entry: Json) -> int:
    """Returns the edition of a [[defaults]] entry. Job files came with edition 2."""
    return int(entry.get("edition", 2))


def default_note(entry: Json, value: object, first_change: int) -> str:
    """Returns the cell for a default of `entry`. `first_change` is the first edition that changes the default of the same key."""
    modes = entry.get("when", {}).get("mode", [])
    named = " or ".join(f"`{mode}`" for mode in ([modes] if isinstance(modes, str) else modes))
    new = f"`{text(value)}`" + (f" in {named} mode" if named else "")
    edition = edition_of(entry)
    if entry.get("jobs_only"):
        return f"{{}}; {new} in a [job]({DERIVED})" + (f" since edition {edition}" if edition > 2 else "")
    if edition == 2:
        return f"{new}; {{}} in [edition 1]({EDITIONS})"
    return f"{new}; {'{}' if first_change == edition else 'differs'} before [edition {edition}]({EDITIONS})"


def default_notes(schema: Json) -> dict[str, str]:
    """Returns, for each key whose default the job declaration changes, a text for its cell with {} for the schema's default."""
    declaration = tomllib.loads(schema.get("x-sluice-job", ""))
    fragments = [fragment for part in (declaration, *declaration.get("variants", {}).values()) for kind in ("offers", "accepts")
                 for fragment in part.get(kind, {}).values()]
    derived = [key for fragment in fragments for key, _ in dotted(fragment.get("plugin_config", {}))]
    notes = dict.fromkeys(derived + declaration.get("unique_names", []), f"{{}}; a [job]({DERIVED}) derives it")
    first_changes: dict[str, int] = {}
    # Each key keeps the note of its last entry in this order: the newest edition, and within it the first entry of the declaration.
    for entry in sorted(reversed(declaration.get("defaults", [])), key=lambda entry: (edition_of(entry), "edition" in entry and "jobs_only" in entry)):
        if entry.keys() & {"with", "sources", "when_ends"}:  # the connector's page explains such an exception
            continue
        for key, value in dotted(entry.get("plugin_config", {})):
            notes[key] = default_note(entry, value, first_changes.setdefault(key, edition_of(entry)))
    return notes


def rows(schema: Json, prefix: str, notes: dict[str, str]) -> Iterator[str]:
    fields: dict[str, Json] = schema["properties"]
    for name, field in fields.items():
        if "properties" in field:
            yield from rows(field, f"{prefix}{name}.", notes)
        elif not field.get("deprecated"):
            required = name in schema.get("required", []) or field.get("x-sluice-required")
            default = "required" if required else f"`{text(field['default'])}`" if "default" in field else "none"
            if required and name in fields.get("url", {}).get("x-sluice-replaces", []):
                default = "required, or in `url`"
            default = notes.get(prefix + name, "{}").replace("{}", default)
            yield f"| `{prefix}{name}` | {type_name(field)} | {default} | {allowed(field)} | {field['description']} |\n"


def facts(row: str) -> tuple[str, ...]:
    """Returns the key, type, default and range of a row."""
    return tuple(cell.strip() for cell in row.split("|")[1:5])


def key_of(row: str) -> str:
    return facts(row)[0].strip("`")


def rows_of(page: Path) -> list[str]:
    return [row for table in TABLE.findall(page.read_text(encoding="utf-8")) for row in table.splitlines(keepends=True) if row.startswith("| `")]


def names(chosen: list[str], described: list[str]) -> str:
    """Lists the keys of the rows `chosen`. A section is named as a whole if they include each of its keys among the rows `described`."""
    keys = [key_of(row) for row in chosen]
    sections = [key.partition(".")[0] for key in keys]
    partial = {key.partition(".")[0] for key in map(key_of, described) if key not in keys}
    whole = {section for section in sections if sections.count(section) > 1} - partial
    return ", ".join(dict.fromkeys(f"`{section}.*`" if section in whole else f"`{key}`" for key, section in zip(keys, sections)))


def is_advanced(connector: str, key: str) -> bool:
    return key in ADVANCED or any(fnmatchcase(key, pattern) for pattern in ADVANCED_IN.get(connector, []))


def table_of(name: str, schema: Json) -> str:
    every = [row for row in rows(schema, "", default_notes(schema)) if key_of(row) not in UNLISTED]
    shared = rows_of(ROOT / SHARED_PAGE)
    if "client_ca_file" in schema["properties"].get("tls", {}).get("properties", {}):  # a listener's files are the server's
        shared = [row for row in shared if not key_of(row).startswith("tls.")]
    # Each group has the start of its sentence, its rows, and the rows at the place that the sentence names.
    groups = [(f"It also has these [shared settings](../../../{SHARED_PAGE}#keys)", [row for row in every if facts(row) in map(facts, shared)], shared)]

    def add(start: str, chosen: list[str], described: list[str]) -> None:
        groups.append((start, [row for row in chosen if not any(row in earlier for _, earlier, _ in groups)], described))

    parts = URL_PARTS.intersection(schema["properties"].get("url", {}).get("x-sluice-replaces", []))
    add("You can write parts of `url` separately", [row for row in every if key_of(row) in parts], every)
    for page in RELATED.get(name, []):
        folder = f"{page.rpartition('_')[2]}s/{page}"
        related = rows_of(ROOT / "connectors" / folder / "README.md")
        add(f"It also has these settings of [{page}](../../{folder}/README.md#settings)",
            [row for row in every if row in related and key_of(row) not in ESSENTIAL], related)
    add(f"`sluice plugin inspect {name}` describes these advanced settings", [row for row in every if is_advanced(name, key_of(row))], every)
    own = [row for row in every if not any(row in chosen for _, chosen, _ in groups)]
    return HEADER + "".join(own) + "".join(f"\n{start}: {names(chosen, described)}.\n" for start, chosen, described in groups if chosen)


def updated(readme: Path, build: Path) -> str | None:
    """Returns the page with a current table, or None if the plugin is not built."""
    suffix = ".py" if (readme.parent / f"{readme.parent.name}.py").exists() else ".so"
    plugin = build / "plugins" / f"{readme.parent.name}{suffix}"
    if not plugin.exists():
        return None
    page = readme.read_text(encoding="utf-8")
    description = json.loads(subprocess.check_output([build / "bin/sluice", "plugin", "inspect", plugin, "--json"]), parse_float=Written)
    schema = description["connectors"][0]["config_schema"]
    if not schema.get("properties"):
        return page
    old, table = TABLE.search(page), table_of(readme.parent.name, schema)
    return page.replace(old[0], table) if old else f"{page}\n## Settings\n\n{table}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a table is out of date")
    arguments = parser.parse_args()
    status = 0
    # A page that refers to a related one is written after it.
    rank = {name: number for number, name in enumerate(RELATED, 1)}
    for readme in sorted(ROOT.glob("connectors/s*/*/README.md"), key=lambda readme: (rank.get(readme.parent.name, 0), readme)):
        page = updated(readme, arguments.build.resolve())
        if page is None:
            print(f"skipped {readme.parent.name}: the plugin is not built")
        elif not arguments.check:
            readme.write_text(page, encoding="utf-8")
        elif page != readme.read_text(encoding="utf-8"):
            print(f"{readme.relative_to(ROOT)}: the settings are out of date; run scripts/update-docs {arguments.build}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
