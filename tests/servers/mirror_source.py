# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL database whose changes a sink's adapter mirrors."""
import json

from tests.support.catalogue import ndjson
from tests.support.postgres_server import Postgres

TABLES = ("items", "notes")
# `big` is stored out of line, so an update leaves it out. `notes` has no key.
SNAPSHOT = r"""
CREATE TABLE items (id bigint PRIMARY KEY, "a.b`c" text, big text, price numeric(30, 2), ok boolean, at timestamptz, raw bytea);
ALTER TABLE items ALTER big SET STORAGE EXTERNAL;
INSERT INTO items SELECT n, '$é😀''\', repeat(n::text, 3000), 12345678901234567890.10, true, '2044-02-03 03:02:03.5+02', '\x00ff27'
  FROM generate_series(1, 5) n;
CREATE TABLE notes (body text, weight real);
ALTER TABLE notes REPLICA IDENTITY FULL;
INSERT INTO notes VALUES ('truncated', 1);
"""
CHANGES = """
UPDATE items SET "a.b`c" = '$id' WHERE id = 1;
UPDATE items SET id = 9223372036854775807 WHERE id = 2;
INSERT INTO items (id, big) VALUES (2, 'reused key'), (6, '');
UPDATE items SET id = 7 WHERE id = 6;
DELETE FROM items WHERE id = 3;
UPDATE items SET big = NULL WHERE id = 4;
TRUNCATE notes;
INSERT INTO notes VALUES ('A', 0.1), ('a', 0.1), ('twin', NULL), ('twin', NULL), ('twin', NULL);
UPDATE notes SET body = '$b' WHERE body = 'a';
DELETE FROM notes WHERE ctid = (SELECT min(ctid) FROM notes WHERE body = 'twin');
INSERT INTO notes VALUES ('last', 2.5);
"""
COMPARED = {"items": ("id", "a.b`c", "big"), "notes": ("body", "weight")}


def check_mirror(case, settings, read):
    """Mirrors the tables through kill -9, then repeats every event. `read(table, columns)` returns the target's rows."""
    postgres = case.enterContext(Postgres())
    postgres.sql("postgres", SNAPSHOT)

    def wait_until_equal():
        for table, columns in COMPARED.items():
            rows = json.loads(postgres.sql("postgres", f"SELECT json_agg(t) FROM {table} t"))
            expected = sorted(([row[name] for name in columns] for row in rows), key=str)
            case.wait(lambda: sorted(read(table, columns), key=str) == expected, f"an equal copy of {table}")

    case.daemon.define("capture", "postgres_cdc_source", {"connection": postgres.uri("postgres"), "tables": ["public.*"]})
    case.daemon.define(case.name, case.plugin, settings | {"mode": "cdc"}, topics='topic_pattern = "public.*"')
    wait_until_equal()
    before = case.progress()
    postgres.sql("postgres", CHANGES)
    case.wait(lambda: case.progress() > before, "the first change")
    case.daemon.kill()
    case.daemon.start()
    postgres.sql("postgres", """UPDATE items SET "a.b`c" = 'after the crash' WHERE id = 4""")
    wait_until_equal()
    total = 0
    for table in TABLES:
        records = map(json.loads, case.daemon.command("consume", f"test/public.{table}").splitlines())
        events = [{name: record.get(name) for name in ("key", "payload", "headers", "format")} for record in records]
        for repeated in (events, events[-3:]):
            case.daemon.command("produce", f"test/public.{table}", stdin=ndjson(repeated))
        total += 2 * len(events) + 3
    case.wait(lambda: case.progress() >= total, "the repeated events")
    wait_until_equal()
    case.assertEqual(case.dead_lettered(), 0)
    return postgres


def check_migrations(case, postgres, documents):
    """Follows check_mirror, for a target without fixed columns. `documents(table)` returns the rows as dictionaries."""
    def migrate(script, table):
        postgres.sql("postgres", script)
        rows = json.loads(postgres.sql("postgres", f"SELECT json_agg(t) FROM {table} t"))

        def comparable(rows):  # the spelling of the other types differs
            return sorted((sorted((k, v) for k, v in row.items() if v is not None and k not in ("price", "at")) for row in rows), key=str)

        case.wait(lambda: comparable(documents(table)) == comparable(rows), f"an equal copy after {script}")
        case.wait(lambda: not case.status()["conditions"], f"a healthy sink after {script}")

    migrate("""ALTER TABLE items RENAME "a.b`c" TO "$name"; ALTER TABLE items RENAME id TO n; INSERT INTO items (n, "$name") VALUES (60, 'x')""", "items")
    migrate("ALTER TABLE items DROP raw; INSERT INTO items (n) VALUES (61)", "items")
    migrate("ALTER TABLE items ALTER ok TYPE text USING 'was ' || ok; INSERT INTO items (n, ok) VALUES (62, 'text')", "items")
    migrate("ALTER TABLE items RENAME TO goods; INSERT INTO goods (n) VALUES (63)", "goods")
    case.assertEqual(documents("items"), [])
    migrate("CREATE TABLE pairs (a int, b int, PRIMARY KEY (b, a)); INSERT INTO pairs VALUES (1, 2), (3, 4)", "pairs")
    postgres.sql("postgres", "ALTER TABLE pairs RENAME a TO c; DELETE FROM pairs WHERE c = 1")
    case.wait(lambda: "mirror.held" in case.conditions(), "the held table")  # the ids contain the key's names
    case.daemon.command("connector", "snapshot", "capture", "public.pairs")
    migrate("INSERT INTO pairs VALUES (5, 6)", "pairs")
    case.daemon.command("mirror", "verify", "capture", case.name)
