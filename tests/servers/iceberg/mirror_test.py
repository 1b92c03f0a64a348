# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink in cdc mode, with PostgreSQL, MariaDB and events in Debezium's form."""
import json
import subprocess
import unittest
from unittest.mock import ANY

from tests.servers.iceberg.job import QUICK, LakeJob, SinkCase, use_pyiceberg
from tests.servers.iceberg.servers import PYTHON, LakeTable, shared_catalog
from tests.servers.mysql_cdc.job import CaptureJob
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.connector_files import connector_file

ITEMS = "CREATE TABLE items (id int PRIMARY KEY, v text); INSERT INTO items VALUES (1, 'a'), (2, 'b'), (3, 'c');"


def update(table, *updates):
    shared_catalog().request("POST", table.path, {"requirements": [], "updates": updates})


def table_headers(table):
    """For a table with the integer column `n`."""
    return [{"name": "sluice.table", "value": json.dumps(table)}, {"name": "postgres.columns", "value": '{"n": [23, -1, 0]}'}]


class Bulk(unittest.TestCase):
    def test_arrow_converts_values_as_the_sink_does(self):
        done = subprocess.run([PYTHON, "-m", "tests.servers.iceberg.bulk_inputs"], capture_output=True, text=True, cwd=SOURCE, check=False,
                              env={"PATH": f"{BUILD}/bin", "PYTHONPATH": f"{SOURCE}/sdk/python:{SOURCE}/connectors/sinks/iceberg_sink"})
        self.assertEqual(done.returncode, 0, done.stderr)


class Postgres(unittest.TestCase):
    def mirror(self, script=ITEMS, whole_transactions=False, **sink):
        job = self.enterContext(LakeJob(shared_server(), whole_transactions))
        job.source(script)
        job.capture["tables"] = ["public.*"]
        job.sink.update(sink)
        job.start().settle()
        return job

    def test_types_with_and_without_a_key(self):
        columns = """id int, ok bool, small smallint, big bigint, f real, d float8, price numeric(12, 2), wide numeric, b bytea, day date, ts timestamp,
                     tz timestamptz, t time, span interval, u uuid, j jsonb, list int[], "Odd name.ü" text, own cents"""
        rows = """(1, true, -32768, 9223372036854775807, 0.1, 1e-300, -9999999999.99, 1e50 + 0.5, '\\x00ff', '0001-01-01', '9999-12-31 23:59:59.999999',
                   '1969-12-31 23:59:59.5+05:30', '23:59:59.5', '1 mon', gen_random_uuid(), '{"a": 1.10}', '{1,NULL}', '😀', 1.5),
                  (2, false, 0, 0, 'NaN', '-Infinity', 0, 'NaN', '', '2024-02-29', '2024-01-01', now(), NULL, NULL, NULL, 'null', '{}', '', NULL),
                  (3, NULL, 0, 0, 3.4028235e38, '-0', 0, 0, '', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)"""
        job = self.mirror(f"""CREATE DOMAIN cents AS numeric(8, 2); CREATE TABLE keyed ({columns}, PRIMARY KEY (price, id)); CREATE TABLE empty (id int PRIMARY KEY);
                              CREATE TABLE keyless ({columns}); ALTER TABLE keyless REPLICA IDENTITY FULL;
                              INSERT INTO keyed VALUES {rows}; INSERT INTO keyless VALUES {rows}, {rows}""")
        job.converges("keyed", "keyless", "empty")
        self.assertEqual(list(job.table("keyed").columns().values()),
                         ["int", "boolean", "int", "long", "float", "double", "decimal(12, 2)", "string", "binary", "date", "timestamp", "timestamptz",
                          "time", *["string"] * 3, ANY, "string", "decimal(8, 2)"])
        self.assertEqual((job.table("keyed").columns()["list"]["element"], job.table("keyless").columns()["list"]), ("int", "string"))
        job.source("UPDATE keyed SET small = 7 WHERE id < 3; UPDATE keyless SET small = 7 WHERE ctid IN (SELECT min(ctid) FROM keyless GROUP BY id)")
        job.converges("keyed", "keyless")
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)
        job.source("DELETE FROM keyed WHERE id = 1; DELETE FROM keyless WHERE small = 7; TRUNCATE empty")
        job.converges("keyed", "keyless", "empty")

    def test_unchanged_toast_values_follow_their_row(self):
        job = self.mirror(f"CREATE TABLE docs (id int PRIMARY KEY, n int, body text); INSERT INTO docs SELECT i, 0, i || {TOASTED} FROM generate_series(1, 4) i")
        job.source(f"""UPDATE docs SET n = 1 WHERE id = 1; UPDATE docs SET id = 9 WHERE id = 2; UPDATE docs SET id = 2 WHERE id = 3;
                       UPDATE docs SET id = 3 WHERE id = 9; INSERT INTO docs VALUES (5, 0, {TOASTED}); UPDATE docs SET n = 2, id = 6 WHERE id = 5""")
        job.converges("docs")

    def test_many_changes_with_a_composite_key_rewrite_only_their_files(self):
        job = self.mirror("CREATE TABLE pairs (a int, b text, n int, PRIMARY KEY (b, a)); INSERT INTO pairs SELECT i, 'k' || i % 7, 0 FROM generate_series(1, 20000) i")
        job.source("UPDATE pairs SET n = 1 WHERE a % 5 > 0; DELETE FROM pairs WHERE a % 100 = 0")
        job.converges("pairs")
        job.source("INSERT INTO pairs VALUES (1, 'z', 0)")
        job.settle()
        job.source("UPDATE pairs SET n = 2 WHERE b = 'z'")
        job.converges("pairs")
        self.assertEqual(job.table("pairs").snapshot()["summary"]["deleted-records"], "1")

    def test_rows_that_arrive_in_bulk_change_before_their_commit(self):
        columns = "id int, n int, f float8, price numeric(9, 2), at timestamptz, body text"
        job = self.mirror(f"""CREATE TABLE keyed ({columns}, PRIMARY KEY (id)); CREATE TABLE keyless ({columns}); ALTER TABLE keyless REPLICA IDENTITY FULL;
                              INSERT INTO keyed VALUES (-1), (7); INSERT INTO keyless VALUES (-1), (7)""")
        job.sink_options = 'batching.flush_interval = "1h"\nbatching.max_records = 100'
        job.reload()
        for name in ("keyed", "keyless"):
            job.source(f"""DELETE FROM {name} WHERE id = 7;
                INSERT INTO {name} SELECT i, 0, i / 3.0, i / 4.0, now(), CASE WHEN i % 250 = 0 THEN {TOASTED} END FROM generate_series(1, 1000) i;
                UPDATE {name} SET n = 1 WHERE id % 125 = 0; UPDATE {name} SET id = 2000 WHERE id = 750; DELETE FROM {name} WHERE id % 9 = 0;
                ALTER TABLE {name} ADD note text; INSERT INTO {name} (id, note) SELECT 9 * i, 'again' FROM generate_series(1, 300) i""")
        job.wait(lambda: len(job.table("keyless").columns()) == 7, "the last changes")
        job.sink_options = QUICK
        job.reload()
        job.converges("keyed", "keyless")

    def test_a_comparison_does_not_wait_for_the_flush_interval(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
        job.converges("items")
        job.sink_options = ""
        job.reload()
        job.source("INSERT INTO items VALUES (2)")
        job.wait(lambda: job.state(job.sink_key, "items") == "streaming", "the new instance")
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)
        job.sink_options = 'verify.interval = "1s"'
        job.reload()
        job.source("INSERT INTO items VALUES (3)")
        job.converges("items")

    def test_a_row_moves_between_partitions(self):
        job = self.mirror("""CREATE TABLE items (id int PRIMARY KEY, v text, at timestamptz);
                             INSERT INTO items SELECT i, 'a', '2024-01-01'::timestamptz + i * interval '9h' FROM generate_series(1, 9) i""",
                          partition_by=["day(at)"])
        job.source("UPDATE items SET at = '2025-01-01' WHERE id = 1; UPDATE items SET at = NULL, v = 'x/y' WHERE id = 5")
        job.converges("items")
        del job.sink["partition_by"]
        job.reload()
        job.table("items").engine("partition", "v")
        job.source("UPDATE items SET v = 'b' WHERE id IN (1, 5, 7); DELETE FROM items WHERE id = 9")
        job.converges("items")

    def test_keys_of_every_kind_find_their_row(self):
        keys = {"floats": "f, n", "ids": "u", "texts": "s", "apart": "s, at"}
        job = self.mirror("".join(f"""CREATE TABLE {name} (n int, s text, f float8, u uuid, at timestamptz, v int, PRIMARY KEY ({key}));
            INSERT INTO {name} SELECT i, repeat('\U0010FFFF', i % 2 * 20) || repeat('é', 20) || i, (ARRAY['NaN', '-0', '1.5'])[1 + i % 3]::float8,
                                      gen_random_uuid(), now(), 0 FROM generate_series(1, 9) i;""" for name, key in keys.items()),
                          partition_by=["v"], **{"columns.u": "uuid"})
        job.source("".join(f"UPDATE {name} SET v = 1 WHERE n < 6; DELETE FROM {name} WHERE n > 2 AND n % 2 = 0;" for name in keys))
        job.converges(*keys)

    def test_follows_migrations(self):
        job = self.mirror(whole_transactions=True)
        for script in ("ALTER TABLE items ADD n int, ADD price numeric(5, 2); UPDATE items SET n = 1, price = 1.5 WHERE id = 1",
                       "ALTER TABLE items RENAME v TO x; ALTER TABLE items RENAME n TO v; ALTER TABLE items RENAME x TO n; INSERT INTO items VALUES (4, 'd', 4)",
                       "ALTER TABLE items ALTER price TYPE numeric(9, 2); UPDATE items SET price = 1234567.89 WHERE id = 2",
                       "ALTER TABLE items DROP n", "ALTER TABLE items ADD n text", "ALTER TABLE items ADD flag bool DEFAULT true",
                       "ALTER TABLE items ALTER id TYPE bigint; INSERT INTO items VALUES (1::bigint << 40)",
                       "ALTER TABLE items ALTER v TYPE timestamptz USING to_timestamp(v); UPDATE items SET v = now() WHERE id = 2",
                       "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (flag, id); DELETE FROM items WHERE id = 3",
                       "TRUNCATE items; INSERT INTO items VALUES (7)"):
            with self.subTest(script):
                job.source(script)
                job.converges("items")
        job.source("ALTER TABLE items RENAME TO things")
        job.converges("things")
        job.complains("mirror.dropped")

    def test_renames_keep_the_table_and_its_field_ids(self):
        job = self.mirror(follow_migrations=True)
        before = job.table("items").metadata()
        for script in ("ALTER TABLE items RENAME v TO w", "ALTER TABLE items RENAME w TO v", "ALTER TABLE items RENAME TO things"):
            job.source(script)
            job.converges("things" if "things" in script else "items")
        after = job.table("things").metadata()
        self.assertEqual((after["table-uuid"], after["last-column-id"]), (before["table-uuid"], before["last-column-id"]))
        job.no_complaints()

    def test_a_required_column_that_appears_before_a_commit_holds_the_table(self):
        job = self.mirror(f"{ITEMS} INSERT INTO items SELECT generate_series(10, 500)", buffer_size="64KiB")
        job.sink_options = 'batching.flush_interval = "1h"\nbatching.max_records = 100'
        job.reload()
        table = job.table("items")
        job.source("INSERT INTO items VALUES (4, 'buffered'); ALTER TABLE items ADD n int; INSERT INTO items VALUES (5, 'e', 5)")
        job.wait(lambda: "n" in table.columns(), "the buffered rows")
        metadata = table.metadata()
        fields = [*metadata["schemas"][-1]["fields"], {"id": metadata["last-column-id"] + 1, "name": "own", "type": "int", "required": True}]
        update(table, {"action": "add-schema", "schema": {"type": "struct", "fields": fields}}, {"action": "set-current-schema", "schema-id": -1})
        job.source("DELETE FROM items WHERE id >= 10")  # fills the buffer
        job.wait(lambda: job.daemon.status(job.sink_key)["state"] == "error" or job.held("items"), "the failed commit")
        self.assertIn("column own", str(job.held("items")), job.complaints())
        update(table, {"action": "set-current-schema", "schema-id": metadata["current-schema-id"]})
        job.sink_options = QUICK
        job.reload()
        job.converges("items")

    def test_a_reload_hides_no_row_also_through_a_crash(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT i, i FROM generate_series(1, 1000) i", buffer_size="64KiB")
        table = job.table("items")
        metadata = table.metadata()
        fields = [*metadata["schemas"][0]["fields"], {"id": metadata["last-column-id"] + 1, "name": "own", "type": "string", "required": False}]
        update(table, {"action": "add-schema", "schema": {"type": "struct", "fields": fields}}, {"action": "set-current-schema", "schema-id": -1})
        seen = table.metadata()["last-sequence-number"]
        job.capture["snapshot_chunk_rows"] = 100
        job.capture_options = "rate_limit.records_per_second = 200"
        job.reload()
        job.source("ALTER TABLE items ADD flag bool NOT NULL DEFAULT false, ALTER n TYPE text")
        job.wait(lambda: "sluice_reload" in table.metadata()["refs"], "the reload")
        job.crash()
        job.wait(lambda: [row.get("flag") for row in table.rows()] == [False] * 1000, "the published reload")
        job.settle()
        job.no_complaints()
        metadata = table.metadata()
        shown = {entry["snapshot-id"] for entry in metadata["snapshot-log"]}
        counts = {each["summary"]["total-records"] for each in metadata["snapshots"] if each["sequence-number"] > seen and each["snapshot-id"] in shown}
        self.assertEqual((counts, list(metadata["refs"]), table.columns()),
                         ({"1000"}, ["main"], {"id": "int", "n": "string", "own": "string", "flag": "boolean"}))
        table.engine("expire")
        self.assertEqual(table.values("n"), sorted(map(str, range(1, 1001))))

    def test_a_value_that_does_not_fit_holds_its_table_until_the_column_takes_it(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, due date, v text); CREATE TABLE other (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
        job.source(f"INSERT INTO items VALUES (2, 'infinity', {TOASTED} || {TOASTED} || repeat('x', 20000))")
        job.holds("items", "does not fit column due", "connector snapshot")
        registry = job.table("sluice_registry")
        self.assertLess(max(map(len, registry.metadata()["properties"].values())), 10_000)
        registry.engine("expire")
        job.sink["columns.due"] = "string"
        job.reload()
        job.follow_snapshots(job.complains("cannot convert", "connector snapshot"))
        job.converges("items")
        job.wait(lambda: not registry.metadata().get("snapshots"), "the queue to be deleted")

    def test_a_type_that_iceberg_cannot_convert_is_shown_until_a_snapshot(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, price numeric(5, 2)); INSERT INTO items VALUES (1, 1.5)")
        job.source("ALTER TABLE items ALTER price TYPE numeric; INSERT INTO items VALUES (2, 0.001)")
        job.settle()
        job.crash()
        job.follow_snapshots(job.complains("cannot convert", "connector snapshot"))
        job.arrives("items")
        job.wait(lambda: not job.complaints(), "the condition to end")
        job.crash()
        job.settle()
        self.assertEqual((job.complaints(), job.records(dead=True)), ([], 0))

    def test_changes_to_the_target_are_shown(self):
        job = self.mirror()
        table = job.table("items")
        table.engine("compact")
        table.engine("expire")
        job.source("UPDATE items SET v = 'x' WHERE id = 3")
        job.converges("items")
        for operation, argument, cause in (("delete_first_row", "", "another writer"), ("drop_column", "v", "column v")):
            with self.subTest(operation):
                table.engine(operation, argument)
                job.source("UPDATE items SET v = v || 'x' WHERE id = 3")
                job.settle()
                self.assertEqual(len(table.rows()), 2 if operation == "delete_first_row" else 3)
                job.complains(cause, "connector snapshot")
                job.snapshot("items")
                job.converges("items")

    def test_a_change_that_a_transform_rejects_is_shown_until_a_snapshot(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, v text); INSERT INTO items VALUES (1, '1')")
        job.sink_options += '\ntransforms = [{ type = "cast", fields = { "after.v" = "integer" } }, { type = "cast", fields = { "after.v" = "string" } }]'
        job.reload()
        job.source("UPDATE items SET v = 'x'")
        job.complains("change_not_transformed.*public.items", "connector snapshot")
        job.source("UPDATE items SET v = '2'")
        job.crash()
        job.settle()
        job.follow_snapshots(job.complains("change_not_transformed.*public.items", "connector snapshot"))
        job.arrives("items")
        job.wait(lambda: not job.complaints(), "the condition to end")

    def test_a_field_that_a_transform_adds_becomes_a_column(self):
        job = self.mirror()
        job.sink_options += '\ntransforms = [{ type = "add_fields", fields = { "after.site" = "eu" } }]'
        job.reload()
        job.source("ALTER TABLE items RENAME v TO w; UPDATE items SET w = 'x' WHERE id = 1")
        job.settle()
        self.assertEqual({(row["w"], row["site"]) for row in job.table("items").rows()}, {("x", "eu"), ("b", None), ("c", None)})
        self.assertEqual(job.complaints(), [])

    def test_two_tables_cannot_share_a_target(self):
        job = self.mirror()
        job.source("CREATE SCHEMA other; CREATE TABLE other.items (id int PRIMARY KEY)")
        job.capture["tables"] = ["*.*"]
        job.reload()
        job.complains("mirror.same_target.*other.items", "Exclude one")
        self.assertEqual(job.differences("items"), "")


class Mysql(unittest.TestCase):
    def test_mirrors_types_changes_and_a_new_column(self):
        job = self.enterContext(CaptureJob())
        job.source("""CREATE TABLE items (id BIGINT UNSIGNED PRIMARY KEY, price DECIMAL(8, 2), at DATETIME(3), b BLOB, f FLOAT);
                      INSERT INTO items VALUES (18446744073709551615, 1.5, '2024-01-02 03:04:05.678', x'00ff', 0.1), (2, 0, NULL, NULL, NULL), (3, 0, NULL, NULL, NULL)""")
        sink = connector_file("mirror", "iceberg_sink", job.table_topics(), QUICK, mode="cdc", **shared_catalog().settings(job.name))
        use_pyiceberg(job.daemon).deploy_all(job.files() | {"mirror": sink})
        job.daemon.start()
        job.settle()
        job.source("ALTER TABLE items ADD note TEXT; UPDATE items SET id = 4, note = 'x' WHERE id = 2; DELETE FROM items WHERE id = 3")
        expected = [{"id": "18446744073709551615", "price": "1.50", "at": "2024-01-02T03:04:05.678", "b": "\\x00ff", "f": 0.1, "note": None},
                    {"id": "4", "price": "0.00", "at": None, "b": None, "f": None, "note": "x"}]
        table = LakeTable(job.name, "items")
        job.wait(lambda: sorted(table.rows(), key=lambda row: row["id"]) == expected, "equal rows", table.rows)
        job.wait(lambda: not job.complaints(), "a healthy job")


class Debezium(SinkCase):
    def send(self, *events):
        records = ({"key": json.dumps({"id": key}), "payload": json.dumps({"op": op, "after": after, "source": {"table": "events"}})} for op, key, after in events)
        self.daemon.command("produce", "db/events", stdin="".join(json.dumps(record) + "\n" for record in records))
        self.settle()

    def test_infers_columns_and_reports_a_missing_toast_value(self):
        self.start(mode="cdc")
        unavailable = "__debezium_unavailable_value"
        self.send(("r", 1, {"id": 1, "body": "long", "n": None}), ("c", 2, {"id": 2, "body": "x", "n": None}))
        self.write({"ts_ms": 1})
        self.send(("u", 1, {"id": 1, "body": unavailable, "n": 5}), ("d", 2, None))
        self.assertEqual((self.table.rows(), self.conditions()), ([{"id": 1, "body": "long", "n": 5}], {}))
        self.send(("u", 3, {"id": 3, "body": unavailable, "n": 1}))
        self.assertIn("TOAST", self.conditions()["mirror.incomplete"]["text"])

    def test_a_protobuf_integer_that_may_be_a_time_is_shown(self):
        self.start(mode="cdc")
        record = {"key": '{"id": 1}', "payload": json.dumps({"op": "c", "after": {"id": 1, "at": 5}, "source": {"table": "events"}}),
                  "headers": [{"name": "sluice.untyped_integer", "value": "at"}]}
        self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
        self.settle()
        self.assertEqual(self.table.rows(), [{"id": 1, "at": 5}])
        self.assertIn("time.precision.mode", self.conditions()["mirror.encoded_values"]["hint"])

    def test_foreign_snapshots_that_expired_unchecked_are_shown_until_acknowledged(self):
        self.start(mode="cdc")
        self.send(("c", 1, {"id": 1}))
        self.assertEqual(self.daemon.stop(), 0)
        for operation in ("compact", "compact", "expire"):
            self.table.engine(operation)
        self.table.forget_metadata()
        self.start(mode="cdc")
        self.assertIn("take a new snapshot", self.conditions()["iceberg.history_expired"]["hint"])
        self.acknowledge("iceberg.history_expired")
        self.send(("c", 2, {"id": 2}))
        self.assertEqual(self.conditions(), {})

    def test_a_missed_start_is_not_reported_again_after_its_acknowledgement(self):
        def insert(n):
            record = {"payload": json.dumps({"op": "c", "after": {"n": n}, "source": {"table": "events"}}),
                      "headers": table_headers(table)}
            self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
            self.settle()

        table = {"connector": "c", "origin": "o", "id": 1, "schema": "", "name": "events", "version": 1, "phase": "streaming"}
        self.start(mode="cdc")
        insert(1)
        self.assertIn("did not receive its snapshot", self.conditions()["mirror.incomplete"]["text"])
        self.acknowledge("mirror.incomplete")
        insert(2)
        self.start(mode="cdc")
        insert(3)
        self.assertEqual((self.table.values("n"), self.conditions()), ([1, 2, 3], {}))

    def test_a_problem_of_version_0_2_is_migrated_unless_a_truncate_has_ended_it(self):
        def store(found_us):
            self.assertEqual(self.daemon.stop(), 0)
            problem = json.dumps({"text": "old", "cure": "Fix it.", "found_us": found_us})
            checkpoint = json.loads(self.table.metadata()["properties"]["sluice.checkpoint.lake"]) | {"source": ["", "events"]}
            engine_state = [name for name in registry.metadata()["properties"] if name.startswith("sluice-mirror:")]
            update(self.table, {"action": "set-properties", "updates": {"sluice.checkpoint.lake": json.dumps(checkpoint)}})
            update(registry, {"action": "set-properties", "updates": {key: problem}}, {"action": "remove-properties", "removals": engine_state})
            self.start(mode="cdc")
            self.wait(lambda: self.status()["tables"], "the migration")

        registry, key = LakeTable(self.namespace, "sluice_registry"), "sluice:lake:problem:mirror.incomplete:events"
        self.start(mode="cdc")
        self.send(("c", 1, {"id": 1}), ("t", None, None))
        emptied_us = json.loads(self.table.metadata()["properties"]["sluice.checkpoint.lake"])["emptied_us"]
        store(emptied_us - 1)
        self.assertEqual(self.conditions(), {})
        store(emptied_us + 1)
        self.assertEqual(self.conditions()["mirror.incomplete"]["text"], "old")
        self.send(("t", None, None))
        self.assertEqual(self.conditions(), {})

    def test_a_table_is_not_streaming_during_its_first_snapshot(self):
        self.start(mode="cdc")
        table = {"connector": "c", "origin": "o", "id": 1, "schema": "", "name": "events", "version": 1, "ends": True}
        for op, phase, marker in ("t", "snapshot", [{"name": "sluice.marker", "value": "begin 1 0"}]), ("r", "snapshot", []), ("c", "streaming", []):
            record = {"payload": json.dumps({"op": op, "after": {"n": 1}, "source": {"table": "events"}}),
                      "headers": table_headers(table | {"phase": phase}) + marker}
            self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
            self.wait(lambda phase=phase: [shown["state"] for shown in self.status()["tables"]] == [phase], phase)

    def test_an_event_that_a_snapshot_covers_is_skipped(self):
        self.start(mode="cdc")
        table = {"connector": "c", "origin": "o", "id": 1, "schema": "", "name": "events", "version": 1, "markers": False}
        for op, state in ("c", {"phase": "pending", "covered": True}), ("r", {"phase": "snapshot"}):
            record = {"payload": json.dumps({"op": op, "after": {"n": 1}, "source": {"table": "events"}}),
                      "headers": table_headers(table | state)}
            self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
        self.settle()
        self.assertEqual((self.table.rows(), self.conditions()), ([{"n": 1}], {}))


if __name__ == "__main__":
    main()
