# SPDX-License-Identifier: Apache-2.0
"""The records of the change sources, in Sluice's envelope and in Debezium's. Consumers parse them, and logs still hold them."""
import json
import re

from tests.compat.states.capture import DEBEZIUM, WHOLE_TRANSACTIONS, CaptureSample, content_of
from tests.compat.states.postgres_mirror_samples import PostgresTarget
from tests.compat.states.source_databases import MysqlSource, PostgresSource

SCHEMAS = {
    PostgresSource: r"""
CREATE TABLE items (id bigint PRIMARY KEY, body text, price numeric(12, 2), raw bytea, day date, at timestamptz, ratio float8, ok boolean, tags int[], doc jsonb);
ALTER TABLE items ALTER body SET STORAGE EXTERNAL;
INSERT INTO items VALUES (1, 'Zürich', 19.90, '\x00ff', '2024-02-03', '2024-02-03 01:02:03.456789Z', 0.1, true, '{1,2}', '{"a": 1}');""",
    MysqlSource: """
CREATE TABLE items (id bigint PRIMARY KEY, body text, price decimal(12, 2), raw blob, day date, at timestamp(6) NULL, ratio double, size enum('s', 'm'),
                    flags bit(4), local datetime(3));
INSERT INTO items VALUES (1, 'Zürich', 19.90, x'00ff', '2024-02-03', '2024-02-03 01:02:03.456789', 0.1, 'm', b'0101', '2024-02-03 01:02:03.5');"""}
CHANGES = """
BEGIN; INSERT INTO items (id, body) VALUES (2, repeat('x', 2100)), (3, 'deleted'); UPDATE items SET price = 0.5 WHERE id = 2; COMMIT;
UPDATE items SET id = 9223372036854775807 WHERE id = 1;
DELETE FROM items WHERE id = 3;
"""
# The members whose values differ between runs, by the name of their parent.
TIMES = {"ts_ms", "ts_us", "ts_ns"}
TABLE_IDS = {"origin", "id", "version", "publication"}
VARYING = {"payload": TIMES, "source": TIMES | {"lsn", "commit_lsn", "index", "txId", "sequence", "gtid", "pos", "thread"},
           "sluice.table": TABLE_IDS, "sluice.capture": TABLE_IDS}
ROWS = ("before", "after")


def parse(text):
    return json.loads(text) if text and text.startswith("{") else text


def decode(records):
    """Parses payloads and headers, joins split events, and masks positions. Keys stay text, because compaction compares their bytes."""
    decoded, parts = [], []
    for record in records:
        headers = {header["name"]: parse(header["value"]) for header in record["headers"] or []}
        for name in headers.keys() & {"sluice.marker", "sluice.position", "postgres.generation"}:
            headers[name] = re.sub(r"\b(\d+|[0-9a-f]{16})\b", "N", headers[name])
        index, count = map(int, headers.get("sluice.part", "0 1").split())
        parts[index:] = [record["payload"]]
        if index == count - 1:
            decoded.append(record | {"headers": headers, "payload": parse(record["payload"] and "".join(parts))})
    return decoded


def project(new, old, parent=""):
    """Returns `new` without added members, and with the varying values of `old` if their types agree. A row may not gain members."""
    if isinstance(new, list) and isinstance(old, list) and len(new) >= len(old) and parent == "fields":
        names = {field["field"]: field for field in old}
        return [project(field, names[field["field"]]) for field in new if field["field"] in names]
    if parent == "snapshot" and old == "true" and new in ("last", "last_in_data_collection"):  # the release lacked these marks of Debezium
        return old
    if not isinstance(new, dict) or not isinstance(old, dict) or parent in ROWS:
        return new
    return {name: old[name] if name in VARYING.get(parent, ()) and type(value) is type(old[name]) else project(value, old[name], name)
            for name, value in new.items() if name in old}


def is_marker(record):
    return record["key"] is None and record["payload"] is None


class Envelope(PostgresTarget, CaptureSample):
    def setUp(self):
        super().setUp()
        self.start_daemon()

    def capture_history(self):
        """Returns the records of each topic. Every step ends before the next begins, so their order is always the same."""
        def step(action, table, *texts):
            offset = self.topic_ends().get(f"test/{self.topic_of(table)}", 0)
            action()
            self.wait(lambda: all(text in str(self.consume(self.topic_of(table), offset)) for text in texts), f"{texts} in the records of {table}")
            self.wait_for_capture()

        def change(script, table, *texts):
            step(lambda: self.source.sql(script), table, *texts)

        self.source = self.source_type(self, SCHEMAS[self.source_type] + "CREATE TABLE notes (body text); INSERT INTO notes VALUES ('old');")
        step(lambda: self.start_capture(exclude_tables=["notes"]), "items", '"op":"r"')
        step(self.start_capture, "notes", '"op":"r"')
        step(lambda: self.request_snapshot("items"), "items", '"op":"r"')
        change(CHANGES, "items")
        change("TRUNCATE notes", "notes")
        change("INSERT INTO notes VALUES ('a'), ('b'); UPDATE notes SET body = 'c' WHERE body = 'a'; DELETE FROM notes WHERE body = 'b'", "notes")
        if not self.is_debezium:
            change("INSERT INTO items (id, body) VALUES (4, repeat('y', 20000))", "items")
            change("ALTER TABLE items RENAME COLUMN price TO cost", "items", "'schema ")
            change("DROP TABLE notes", "notes", "'gone ")
        return {topic: list(map(content_of, self.consume(topic))) for topic in sorted({self.topic_of("items"), self.topic_of("notes")})}

    def apply(self, topics):
        self.start_sink(self.settings, topics)
        self.wait_for_sink()
        self.assertEqual(self.dead_lettered(), 0)
        self.sql(f"ALTER DATABASE {self.target} SET TimeZone = 'UTC'")
        return {table: sorted(self.rows(table), key=str) for table in ("items", "notes")}

    def record(self):
        topics = self.capture_history()
        self.freeze(topics=topics, tables=self.apply(topics))

    def test_the_source_writes_the_same_records(self):
        """It may add headers, members and markers."""
        written = self.capture_history()
        for topic, frozen in self.thaw()["topics"].items():
            records = iter(decode(written[topic]))
            for old in decode(frozen):
                new = next((new for new in records if not is_marker(new) or project(new, old) == old), None)
                self.assertEqual(project(new, old), old)
            self.assertEqual([record for record in records if not is_marker(record)], [])

    def test_a_sink_applies_the_frozen_records(self):
        frozen = self.thaw()
        for topic, records in frozen["topics"].items():
            self.daemon.command("topic", "create", f"test/{topic}")
            self.append(topic, records)
        self.assertEqual(self.apply(frozen["topics"]), frozen["tables"])


class Postgres(Envelope):
    file, capture_settings = "postgres-events.json.xz", WHOLE_TRANSACTIONS | {"large_events": "split"}


class Mysql(Envelope):
    file, source_type, capture_settings = "mysql-events.json.xz", MysqlSource, {"large_events": "split"}


class PostgresDebezium(Envelope):
    file, capture_settings = "postgres-events-debezium.json.xz", DEBEZIUM


class MysqlDebezium(Envelope):
    file, source_type, capture_settings = "mysql-events-debezium.json.xz", MysqlSource, DEBEZIUM
