# SPDX-License-Identifier: Apache-2.0
"""clickhouse_sink against a current ClickHouse engine. engine.py stands in for the server's HTTP interface, TLS and login."""
import json
import random
from pathlib import Path

from tests.servers.chdb.native_types import MIRROR, NativeTypeTests, described
from tests.servers.chdb.row_views import RowViewTests
from tests.servers.tracked_mirror import UNCHANGED, TrackedMirrorTests, debezium, event, reload
from tests.support import catalogue, server
from tests.support.catalogue import PASSWORD, ndjson, run, timed
from tests.support.catalogue_http import installed, login
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres
from tests.support.seed import choose_seed

GIVE_UP = 'failure.transient = { policy = 3, then = "dead_letter" }'


class Server(server.Server):
    def prepare(self):
        self.url, self.tls_port = f"http://127.0.0.1:{self.port}", reserve_port()

    def command(self):
        return ["env", f"PYTHONPATH={Path(__file__).resolve().parents[3]}", installed("chdb/bin/python", "chdb"), "-B", "-m",
                "tests.servers.chdb.engine", self.port, self.tls_port, self.tls.cert_and_key, PASSWORD]

    def query(self, text):
        return run("curl", "-sS", "--fail-with-body", "--noproxy", "*", "-u", f"sluice:{PASSWORD}", "--data-binary", "@-", self.url, stdin=text)


class Sink(NativeTypeTests, RowViewTests, TrackedMirrorTests, catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "clickhouse_sink", "`curl`, JSONEachRow", 500_000
    poison = {"payload": '{"id": "not a number"}'}

    def settings(self, table="t"):
        self.server.query(f"CREATE DATABASE IF NOT EXISTS {self.name}")
        return login(self.server.url) | {"database": self.name, "table": table, "insert_interval": "0s"}

    def table(self, definition, name="t"):
        settings = self.settings(name)
        self.server.query(f"CREATE OR REPLACE TABLE {self.name}.`{name}` {definition}")
        return settings

    def select(self, columns, source="t"):
        return [json.loads(line) for line in self.server.query(f"SELECT {columns} FROM {self.name}.{source} FORMAT JSONCompactEachRow").splitlines()]

    def deliver_rows(self, *rows):
        self.deliver([{"payload": json.dumps(row)} for row in rows])

    def create(self):
        return self.table("(id Int32, text String) ENGINE = MergeTree ORDER BY id")

    def read(self):
        return [{"id": key, "text": text} for key, text in self.select("id, text")]

    def with_tls(self, settings, ca):
        return settings | {"url": f"https://127.0.0.1:{self.server.tls_port}", "tls": {"ca_file": ca}}

    def bulk(self, rows):
        lines = ndjson(rows)
        return timed(lambda: self.server.query(f"INSERT INTO {self.name}.t FORMAT JSONEachRow\n{lines}"))

    def create_mirror(self):
        return self.table(f"(id Int64, n Int32, big String, {MIRROR} id") | {"mode": "cdc"}

    def mirrored(self):
        return {key: (n, big) for key, n, big in self.select("id, n, big", "t FINAL")}

    def test_the_connection_test_of_a_mirror_creates_no_table(self):
        job = {"name": "shop", "source": {"plugin": "random_source"}, "sink": {"plugin": self.plugin, "mode": "cdc", **self.settings()}}
        with Daemon(self.build) as daemon:
            self.assertEqual(daemon.start().post("jobs/test", job=job, end="sink"), {"name": "shop", "result": "ok", "messages": []})
            job["sink"]["password"] = "not-the-password"
            self.assertEqual(daemon.post("jobs/test", job=job, end="sink")["result"], "failed")
        self.assertEqual(self.server.query(f"SHOW TABLES FROM {self.name}").strip(), "")

    def test_created_tables_gain_and_widen_columns(self):
        self.connect(self.settings() | {"create_tables": True})
        self.deliver([described("struct<id: int32, code: int64, day: date>", id=1, code=7, day="2025-01-31"),
                      described("struct<id: decimal(12,2), code: string>", id=19.99, code="007")])
        self.deliver_rows({"n": 2**62 + 1, "a`b": True, "late": None}, {"": 1}, {"n": 0.5, "late": {"x": [1]}})
        self.assertEqual(dict(row[:2] for row in map(str.split, self.server.query(f"DESCRIBE {self.name}.t").replace(", ", ",").splitlines())),
                         {"id": "Nullable(Decimal(12,2))", "code": "Nullable(String)", "day": "Nullable(Date32)",
                          "n": "Nullable(Decimal(38,18))", "a`b": "Nullable(Bool)", "late": "Nullable(String)"})
        self.assertCountEqual(self.select("toString(id), code, toString(n)"),
                              [["1", "7", None], ["19.99", "007", None], [None, None, str(2**62 + 1)], [None, None, "0.5"]])
        self.assertEqual((self.dead_lettered(), self.conditions()), (1, {}))

    def test_create_tables_keeps_the_types_of_an_existing_table(self):
        self.connect(self.table("(id Int64) ENGINE = MergeTree ORDER BY tuple()") | {"create_tables": True})
        self.deliver_rows({"id": 1.5}, {"id": 2, "text": "new"})
        self.assertEqual((self.select("id, text"), self.dead_lettered()), ([[2, "new"]], 1))

    def test_no_value_is_wrapped_clamped_or_dropped(self):
        self.connect(self.table("(at DateTime, day Date, ms DateTime64(3), ns DateTime64(9), small Nullable(UInt8), list Array(Int32), "
                                "wide Int64, pair Tuple(a Int8), exact Decimal(28, 18)) ENGINE = MergeTree ORDER BY at"))
        bad = [{"at": 1700000000123}, {"at": "1960-01-01T00:00:00Z"}, {"day": "2200-01-01"}, {"day": 100000}, {"ms": 1700000000123},
               {"ns": 1700000000123}, {"small": 256}, {"small": "300"}, {"list": [1, 2**31]}, {"wide": -2**63 - 1}, {"pair": {"a": 1, "b": 2}}]
        self.deliver_rows(*bad, {"ns": "2025-01-02T04:04:05.123+01:00", "small": 255, "list": [-2**31], "wide": -2**63, "exact": 100.0})
        self.assertEqual(self.select("toUnixTimestamp64Milli(ns), small, list, wide, exact"), [[1735787045123, 255, [-2**31], -2**63, 100]])
        self.assertEqual(self.dead_lettered(), len(bad))
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY COLUMN small Nullable(UInt16)")
        self.deliver_rows({"small": 256})
        self.assertEqual(self.dead_lettered(), len(bad))

    def test_no_nested_or_wide_number_is_wrapped_and_no_decimal_is_truncated(self):
        settings = self.table("(pair Tuple(a Int8, `b\\`, (` Tuple(String, UInt8)), map Map(Int8, Array(UInt8)), wide Int128, f Float32, "
                              "e Enum8('a,)' = 1), top SimpleAggregateFunction(max, Int8), d Decimal(5, 2)) ENGINE = MergeTree ORDER BY d")
        self.connect(settings)
        bad = [{"pair": {"a": 128}}, {"pair": {"b`, (": ["x", 256]}}, {"map": {"300": []}}, {"map": {"1": [256]}}, {"wide": 2**127},
               {"f": 1e60}, {"e": 257}, {"top": 300}, {"d": 1.239}, {"d": "-1.239"}, {"d": 1e-7}]
        good = {"pair": {"b`, (": ["300", 255], "a": -128}, "map": {"127": [255]}, "wide": -2**127, "f": 1.5, "e": 1, "top": 1, "d": "1.2300"}
        self.deliver_rows(*bad, good)
        self.assertEqual(self.select("pair, map, toString(wide), d"), [[good["pair"], good["map"], str(-2**127), 1.23]])
        self.assertEqual((self.dead_lettered(), self.conditions()), (len(bad), {}))
        self.connect(settings | {"truncate_decimals": True})
        self.daemon.produce([{"payload": '{"d": 4.569}'}])
        self.wait(lambda: [4.56] in self.select("d"), "the truncated value")

    def test_a_replaced_null_is_reported_unless_a_setting_decides(self):
        settings = self.table("(id Int8, n Array(Int8), s LowCardinality(Nullable(String))) ENGINE = MergeTree ORDER BY id")
        self.connect(settings)
        self.deliver_rows({"id": 1, "s": None})
        self.assertEqual(self.conditions(), {})
        self.deliver_rows({"id": 2, "n": [None]})
        self.assertIn("column n of t", str(self.conditions()["clickhouse.null_replaced"]))
        for choice, last in (("1", 4), ("0", 6)):
            self.connect(settings | {"settings": {"input_format_null_as_default": choice}})
            self.daemon.produce([{"payload": json.dumps(row)} for row in ({"id": last - 1, "n": [None]}, {"id": last})])
            self.wait(lambda last=last: [last] in self.select("id"), "the rows")
            self.assertEqual(self.conditions(), {})
        self.assertCountEqual(self.select("id"), [[1], [2], [3], [4], [6]])

    def test_a_function_that_fails_on_a_value_rejects_its_row_alone(self):
        for expression in ("toInt32(a / b)", "accurateCast(a - 1, 'UInt8')", "intDiv(a, b)", "toDecimal32(a / b, 2)", "range(a - 1)"):
            with self.subTest(expression):
                settings = self.table(f"(a Int32, b Int32, c MATERIALIZED {expression}) ENGINE = MergeTree ORDER BY a")
                self.connect(settings)
                self.deliver_rows({"a": 1, "b": 1}, {"a": 0, "b": 0}, {"a": 2, "b": 1})
                self.assertCountEqual(self.select("a"), [[1], [2]])

    def test_a_rejecting_view_raises_a_condition(self):
        settings = self.table("(s String) ENGINE = MergeTree ORDER BY s SETTINGS non_replicated_deduplication_window = 100")
        self.server.query(f"CREATE MATERIALIZED VIEW {self.name}.numbers ENGINE = MergeTree ORDER BY n AS SELECT toInt32(s) n FROM {self.name}.t")
        self.connect(settings)
        self.deliver_rows({"s": "1"}, {"s": "x"}, {"s": "2"}, {"s": "3"})
        self.assertCountEqual(self.select("n", "numbers"), [[1], [2], [3]])
        self.assertIn(f"view {self.name}.numbers rejected a row of t", str(self.conditions()["clickhouse.repeated_rows"]))
        self.restart_daemon()
        self.acknowledge("clickhouse.repeated_rows")

    def test_a_missing_table_holds_only_its_topic(self):
        self.table("(n Int32) ENGINE = MergeTree ORDER BY n", "log_other")
        self.daemon.command("topic", "create", "test/other")
        self.daemon.define(self.name, self.plugin, self.settings("log_{topic}"), topics='topic_pattern = "*"')
        self.daemon.produce([{"payload": '{"n": 1}'}])
        self.wait_for_error("log_data")
        self.daemon.command("produce", "test/other", "--lines", stdin='{"n": 2}\n')
        self.wait(lambda: self.select("n", "log_other"), "the other topic")
        self.table("(n Int32) ENGINE = MergeTree ORDER BY n", "log_data")
        self.wait(lambda: self.progress() == 2, "the retry")
        self.assertEqual((self.select("n", "log_data"), self.select("n", "log_other")), ([[1]], [[2]]))

    def test_tables_from_a_field_obey_the_retry_limit_without_repeats(self):
        for name in ("a", "dropped", "z"):
            self.table("(app String, n Int32) ENGINE = MergeTree ORDER BY n", name)
        self.connect(self.settings("{field.app}"), GIVE_UP)
        self.deliver_rows({"app": "dropped"})
        self.server.query(f"DROP TABLE {self.name}.dropped")
        apps = ["z", "dropped", "a", "z", "missing", "a", "system`.`one", ".inner", "", "z"]
        self.deliver_rows(*({"app": app, "n": n} for n, app in enumerate(apps)))
        self.assertEqual((sorted(self.select("n", "a")), sorted(self.select("n", "z"))), ([[2], [5]], [[0], [3], [9]]))
        self.assertEqual(self.dead_lettered(), 5)

    def test_doctor_finds_an_unusable_target(self):
        self.assertIn("cannot hold changes", self.doctor(self.create() | {"mode": "cdc"}))
        self.assertIn("database absent does not exist", self.doctor(self.settings("{topic}") | {"database": "absent"}))

    def wait_for_warning(self, text):
        self.wait(lambda: text in str(self.status()["conditions"]), f"a warning with {text}")

    def test_mirror_waits_for_the_right_key_and_a_new_column(self):
        self.connect(self.table(f"(id Int64, n Int32, big String, {MIRROR} (n, id)") | {"mode": "cdc"})
        self.deliver([event(1, "c", 1, n=1, big="a"), event(2, "c", 2, n=2, big="b", added=1)])
        self.wait_for_warning("but the source's is (id)")
        self.create_mirror()
        self.wait_for_warning("has no column added")
        self.server.query(f"ALTER TABLE {self.name}.t ADD COLUMN added Int8")
        self.wait(lambda: len(self.mirrored()) == 2, "the retry")
        self.assertEqual((self.mirrored(), self.dead_lettered()), ({1: (1, "a"), 2: (2, "b")}, 0))

    def test_mirror_ignores_unknown_fields_if_asked(self):
        self.connect(self.table(f"(id Int64, n Int32, {MIRROR} id") | {"mode": "cdc", "ignore_unknown_fields": True})
        self.deliver([event(1, "c", 1, n=1, big="a"), event(2, "u", 1, n=2, big=UNCHANGED)])
        self.assertEqual((self.select("id, n", "t FINAL"), self.conditions()), ([[1, 2]], {}))

    def test_mirror_writes_above_the_stored_versions(self):
        settings = self.create_mirror()
        self.server.query(f"INSERT INTO {self.name}.t VALUES (1, 0, 'from the future', {2**63}, 0)")
        self.connect(settings)
        self.deliver([event(1, "u", 1, n=1, big=UNCHANGED)])
        self.assertEqual(self.mirrored(), {1: (1, "from the future")})

    def test_mirror_inserts_the_gathered_batches_as_one_part(self):
        settings = self.create_mirror()
        self.server.query(f"SYSTEM STOP MERGES {self.name}.t")
        self.daemon.produce([event(n, "c", n, n=n, big="a") for n in range(1, 41)])
        self.connect(settings | {"insert_interval": "1m", "insert_rows": 40}, "batching.max_records = 2")
        self.wait(lambda: len(self.mirrored()) == 40, "the rows")
        self.assertLess(self.select("uniqExact(_part)")[0][0], 20)

    def test_mirror_refuses_a_second_table_in_one_target_unless_truncates_are_off(self):
        settings, other = self.create_mirror(), {"id": "2", "name": "other"}
        self.connect(settings)
        self.deliver([event(1, "c", 1, n=1, big="a")])
        self.restart_daemon()
        self.deliver([event(2, "t", table=other), event(3, "c", 2, other, n=2, big="b")])
        self.wait_for_warning("already mirrors public.items")
        self.assertEqual(self.mirrored(), {1: (1, "a")})
        self.connect(settings | {"apply_truncates": False})
        self.daemon.produce([event(4, "c", 2, other, n=2, big="b")])
        self.wait(lambda: len(self.mirrored()) == 2, "both tables")

    def test_mirror_never_stores_a_default_silently(self):
        self.connect(self.create_mirror())
        self.deliver([debezium(event(1, "u", 1, {"phase": "snapshot"}, n=1, big=UNCHANGED))])
        self.assertEqual((self.mirrored(), self.conditions()), ({}, {}))
        for commit, change, text in ((2, event(3, "u", 1, n=1, big=UNCHANGED), "TOAST column"),
                                     (4, event(5, "c", 1, n=None, big="a"), "rejected"),
                                     (6, event(7, "c", n=1, big="a"), "has no key")):
            self.deliver([debezium(event(commit, "t")), debezium(change)])
            self.assertIn(text, str(self.conditions()["mirror.incomplete"]))
            self.assertEqual(self.mirrored(), {})

    def test_mirror_rejects_a_zero_date(self):
        self.connect(self.table(f"(id Int64, n DateTime64(6), big String, {MIRROR} id") | {"mode": "cdc"})
        self.deliver([event(1, "c", 1, n="0000-00-00T00:00:00", big="a")])
        self.wait_for_warning("cannot store the date 0000-00-00")
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY COLUMN n String")
        self.wait(lambda: self.mirrored() == {1: ("0000-00-00T00:00:00", "a")}, "the held event")

    def test_mirror_keeps_newer_changes_when_a_dead_letter_is_retried(self):
        self.connect(self.create_mirror())
        self.deliver(list(map(debezium, [event(1, "c", 3, n=2**40, big="truncated"), event(2, "t"), event(3, "c", 1, n=2**40, big="old"),
                                         event(4, "u", 1, n=1, big="new"), event(5, "c", 2, n=2**40, big="b")])))
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY COLUMN n Int64")
        self.daemon.command("dlq", "retry", self.name)
        self.wait(lambda: 2 in self.mirrored(), "the retried events")
        self.assertEqual(self.mirrored(), {1: (1, "new"), 2: (2**40, "b")})

    def test_mirror_reloads_across_a_restart_and_a_new_column(self):
        def changed(records, old, new):
            return [json.loads(json.dumps(record).replace(old, new)) for record in records]

        self.connect(self.settings() | {"mode": "cdc", "create_tables": True, "follow_migrations": True})
        self.deliver([event(1, "c", 1, n=1, big="a")])
        for commit, key_type, tables in (10, "[20, -1, 1]", 2), (20, "[25, -1, 1]", 3):  # in place, then beside the table
            first, second, *rest = changed(reload(commit, {2: (commit, "b"), 3: (3, "c")}), "[20, -1, 1]", key_type)
            self.deliver([first, second])
            self.assertEqual(len(self.server.query(f"SHOW TABLES FROM {self.name}").split()), tables)
            self.restart_daemon()
            self.deliver(changed(rest, "[25, -1, 0]", rf'[25, -1, 0], \"added{commit}\": [23, -1, 0]'))
            self.assertEqual((self.select("toInt8(id), n", "t FINAL ORDER BY id"), self.conditions()), ([[2, commit], [3, 3]], {}))
            self.assertEqual(self.select(f"count(added{commit})"), [[0]])

    def check_deletes_repeat_their_rows(self, clause):
        self.connect(self.table(f"(id Int64, n Int32, big String, mine UInt8 DEFAULT 7, {MIRROR} id {clause}") | {"mode": "cdc"})
        self.deliver([event(key, "c", key, n=99, big="a") for key in (1, 2, 3)])
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY COLUMN mine DEFAULT 8")
        self.deliver([event(4, "d", 1), event(5, "c", 4, n=98, big="a"), event(6, "d", 4), event(7, "u", 2, n=99, big=UNCHANGED)])
        self.deliver(reload(8, {3: (99, "kept")}))
        self.assertEqual(self.select("id, n, mine", "t WHERE _deleted ORDER BY id"), [[1, 99, 7], [2, 99, 8], [4, 98, 8]])
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY SETTING allow_experimental_replacing_merge_with_cleanup = 1")
        self.server.query(f"OPTIMIZE TABLE {self.name}.t FINAL CLEANUP")
        self.assertEqual((self.mirrored(), self.conditions()), ({3: (99, "kept")}, {}))

    def test_mirror_deletes_stay_in_the_partition_of_their_rows(self):
        self.check_deletes_repeat_their_rows("PARTITION BY n")

    def test_mirror_deletes_expire_with_their_rows(self):
        self.check_deletes_repeat_their_rows("TTL toDate('2000-01-01') + toIntervalYear(n)")

    def mirror_postgres(self, script, **settings):
        postgres = self.enterContext(Postgres())
        postgres.sql("postgres", script)
        self.daemon.define("capture", "postgres_cdc_source", {"connection": postgres.uri("postgres"), "tables": ["items"]})
        self.daemon.define(self.name, self.plugin, self.settings() | {"mode": "cdc"} | settings, topics='topic_pattern = "public.*"')
        return postgres

    def verify(self, *options):
        return json.loads(self.daemon.run("mirror", "verify", "capture", self.name, "--json", *options)[1] or '{"tables": [{}]}')["tables"][0]

    def wait_until_verified(self):
        self.wait(lambda: self.verify().get("result") == "equal", "an equal copy")

    def test_mirror_keeps_what_the_owner_of_a_table_chose(self):
        self.table(f"(id Int64, n Nullable(Int128), price Decimal(6, 2), v LowCardinality(String), mine UInt8 DEFAULT 7, {MIRROR} id")
        postgres = self.mirror_postgres("CREATE TABLE items (id int PRIMARY KEY, n int, price numeric(6, 2), v varchar(9));"
                                        "INSERT INTO items VALUES (1, 1, 1.5, 'a')", create_tables=True, follow_migrations=True)
        self.wait_until_verified()
        self.server.query(f"INSERT INTO {self.name}.t (id, _version) VALUES (9, 1)")
        postgres.sql("postgres", "ALTER TABLE items ALTER id TYPE bigint, ALTER n TYPE bigint, ALTER price TYPE numeric(12, 4), ALTER v TYPE text;"
                                 "UPDATE items SET price = 12345678.1234")
        self.wait_until_verified()
        self.assertEqual(self.select("toTypeName((id, n, price, v)), mine", "t FINAL"),
                         [["Tuple(Int64, Nullable(Int128), Decimal(12, 4), LowCardinality(String))", 7]])
        postgres.sql("postgres", "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, n)")
        self.wait_for_warning("the sink has not created it")
        self.assertEqual(self.select("mine", "t FINAL"), [[7]])
        self.server.query(f"DROP TABLE {self.name}.t SYNC")
        self.wait_until_verified()

    def test_mirror_without_a_key_finds_a_null_that_became_a_default(self):
        self.table(f"(id Int32, n Int32, _row_id String, {MIRROR} _row_id")
        postgres = self.mirror_postgres("CREATE TABLE items (id int, n int); ALTER TABLE items REPLICA IDENTITY FULL; INSERT INTO items VALUES (1), (2)",
                                        settings={"input_format_null_as_default": "1"})
        self.wait(lambda: len(self.select("id", "t FINAL")) == 2, "the snapshot")
        postgres.sql("postgres", "DELETE FROM items WHERE id = 1; UPDATE items SET n = 5")
        self.wait(lambda: [2, 5] in self.select("id, n", "t FINAL") or self.conditions(), "the changes")
        self.assertEqual((self.select("id, n", "t FINAL"), self.conditions()), ([[2, 5]], {}))

    def test_mirror_tells_the_owners_plain_column_from_dropped_ones(self):
        postgres = self.mirror_postgres("CREATE TABLE items (id int PRIMARY KEY, early int); INSERT INTO items VALUES (1)",
                                        create_tables=True, follow_migrations=True)
        self.wait_until_verified()
        postgres.sql("postgres", "ALTER TABLE items ADD late int; UPDATE items SET late = 1")
        self.wait(lambda: "late" in self.types(), "the column")
        self.server.query(f"ALTER TABLE {self.name}.t ADD COLUMN mine Nullable(Int32), ADD COLUMN amid Nullable(Int32) AFTER id")
        postgres.sql("postgres", "ALTER TABLE items DROP id, DROP early, DROP late, ADD k int PRIMARY KEY DEFAULT 1; UPDATE items SET k = 2")
        self.wait(lambda: self.types().get("k") == "Int32", "the new table")
        self.assertEqual(self.types(), {"k": "Int32", "mine": "Nullable(Int32)", "amid": "Nullable(Int32)"})
        self.wait_for_conditions()

    def replace_key(self):
        postgres = self.mirror_postgres("CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items VALUES (1, 1), (2, 2)",
                                        create_tables=True, follow_migrations=True)
        self.wait_until_verified()
        postgres.sql("postgres", """BEGIN; ALTER TABLE items ADD new_id uuid DEFAULT gen_random_uuid(); ALTER TABLE items DROP id;
                                    ALTER TABLE items RENAME new_id TO id; ALTER TABLE items ADD PRIMARY KEY (id); COMMIT""")

    def wait_for_replaced_key(self):
        self.wait(lambda: self.select("toTypeName(id), n", "t FINAL ORDER BY n") == [["UUID", 1], ["UUID", 2]], "the new key")
        self.wait_until_verified()
        self.wait_for_conditions()

    def test_mirror_follows_a_replaced_key_with_a_new_table(self):
        self.replace_key()
        self.wait_for_replaced_key()

    def test_mirror_holds_a_replaced_key_until_the_owner_creates_the_table_again(self):
        self.table(f"(id Int32, n Int32, {MIRROR} id")
        self.replace_key()
        self.wait_for_warning("the sink has not created it")
        self.assertCountEqual(self.select("id", "t FINAL"), [[1], [2]])
        self.table(f"(id UUID, n Int32, {MIRROR} id")
        self.wait_for_replaced_key()

    def test_verify_finds_and_repairs_each_kind_of_difference(self):
        postgres = self.mirror_postgres("""
            CREATE TABLE items (at timestamptz, id int, price numeric(9, 2), pad char(70), big text, raw bytea, list text[], doc jsonb,
                                ratio float8, small real, cash money, amount numeric, PRIMARY KEY (price, id, at));
            INSERT INTO items SELECT '2024-02-03Z'::timestamptz + n % 2 * interval '0.5s', n, n / 600 * 0.5, 'p', repeat('é', n % 70),
                repeat('x', n % 140)::bytea, ARRAY['a b', NULL], '{"b": 1.50, "a": []}', nullif(n, 7) / 7.0, 'NaN', 1234.5, n / 3.0
            FROM generate_series(1, 6000) n""", create_tables=True, follow_migrations=True)
        self.wait_until_verified()
        self.server.query(f"INSERT INTO {self.name}.t SELECT * REPLACE (_version + 1 AS _version, 'damaged' AS big, id = 600 AS _deleted) "
                          f"FROM {self.name}.t WHERE id IN (600, 5999)")
        self.server.query(f"INSERT INTO {self.name}.t (id, _version) VALUES (0, 1)")
        report = self.verify("--repair")
        self.assertEqual({row["kind"]: row["key"]["id"] for row in report["repair"]["before"]["differences"]},
                         {"changed": "5999", "missing": "600", "extra": "0"})
        self.assertEqual((report["result"], report["rows"], report["repair"]["copied"]), ("equal", 6000, "keys"))
        postgres.sql("postgres", "ALTER TABLE items ALTER id TYPE bigint; UPDATE items SET id = 2^40 WHERE id = 1")
        self.wait_until_verified()
        self.assertEqual(self.server.query(f"SHOW TABLES FROM {self.name}").split(), ["sluice_checkpoints", "t"])
        self.assertIn("has no sequences", self.daemon.run("mirror", "sequences", "capture", self.name)[2])

    def test_mirror_keeps_compound_and_toasted_keys_apart(self):
        postgres = self.enterContext(Postgres())
        postgres.sql("postgres", """
            CREATE TABLE items (name text, role int, n int, big text, PRIMARY KEY (name, role));
            ALTER TABLE items ALTER name SET STORAGE EXTERNAL, ALTER big SET STORAGE EXTERNAL;
            INSERT INTO items SELECT repeat(letter, 2500), 1, 0, repeat(letter, 3000) FROM unnest('{a,b,c}'::text[]) letter""")
        settings = self.table(f"(name String, role Int32, n Int32, big String, {MIRROR} (name, role)") | {"mode": "cdc"}
        self.daemon.define("capture", "postgres_cdc_source", {"connection": postgres.uri("postgres"), "tables": ["items"]})
        self.daemon.define(self.name, self.plugin, settings, topics='topic_pattern = "public.*"')
        self.wait(lambda: len(self.select("n", "t FINAL")) == 3, "the snapshot")
        postgres.sql("postgres", """BEGIN; UPDATE items SET n = 1 WHERE name LIKE 'a%'; DELETE FROM items WHERE name LIKE 'b%';
            INSERT INTO items VALUES (repeat('b', 2500), 2, 2, 'x'); UPDATE items SET role = 3 WHERE name LIKE 'c%'; COMMIT""")
        expected = [["a" * 2500, 1, 1, "a" * 3000], ["b" * 2500, 2, 2, "x"], ["c" * 2500, 3, 0, "c" * 3000]]
        self.wait(lambda: sorted(self.select("name, role, n, big", "t FINAL")) == expected, "an equal copy")
        self.assertEqual(self.conditions(), {})

    def test_mirror_follows_random_changes_of_postgres(self):
        seed = choose_seed()
        choose = random.Random(seed)
        postgres = self.enterContext(Postgres())
        # The key has several types, so that the lookup of an old row must parse each as an INSERT does.
        postgres.sql("postgres", """
            CREATE TABLE items (id int, owner uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT now(), "a`b" numeric(30, 2), ok bool,
                                big text, PRIMARY KEY (id, owner, at));
            ALTER TABLE items ALTER big SET STORAGE EXTERNAL;
            INSERT INTO items (id, "a`b", big) SELECT n, 12345678901234567890.12, repeat('é''\\' || n, 900) FROM generate_series(1, 12) n""")
        self.table(f"(id Int32, owner UUID, at DateTime64(6, 'UTC'), `a\\`b` Nullable(Decimal(30, 2)), ok Nullable(Bool), big Nullable(String), "
                   f"{MIRROR} (owner, at, id)", "items")
        self.daemon.define("capture", "postgres_cdc_source", {"connection": postgres.uri("postgres"), "tables": ["items"]})
        self.daemon.define(self.name, self.plugin, self.settings("{field.source.table}") | {"mode": "cdc"}, "batching.max_records = 7",
                           topics='topic_pattern = "public.*"')

        def change():
            a, b = choose.randrange(16), choose.randrange(16)
            return choose.choice([f"UPDATE items SET ok = {a % 2 == 0} WHERE id <= {a}", f"UPDATE items SET id = {b} WHERE id = {a}",
                                  f"DELETE FROM items WHERE id = {a}", f"UPDATE items SET big = repeat('{b}', 3000) WHERE id = {a}",
                                  f"INSERT INTO items (id, big) VALUES ({a}, repeat('{b}x', 2000)), ({b}, NULL)"])

        def wait_until_equal():
            rows = postgres.sql("postgres", """SELECT coalesce(json_agg(json_build_array(id, owner, "a`b"::text, ok, big)), '[]') FROM items""")
            expected = sorted(json.loads(rows), key=str)
            self.wait(lambda: sorted(self.select("id, owner, toString(`a\\`b`), ok, big", "items FINAL"), key=str) == expected, "an equal copy")

        wait_until_equal()
        for last in ("SELECT 1", "TRUNCATE items", "SELECT 1"):
            applied, before = self.progress(), len(self.daemon.command("consume", "test/public.items").splitlines())
            postgres.sql("postgres", ";".join(["INSERT INTO items (id) VALUES (0)", *(change() for _ in range(25)), last]))
            self.wait(lambda: self.progress() > applied, "the first change")
            self.restart_daemon()
            wait_until_equal()
        # A replay that starts after the truncate event meets rows that are newer than its events.
        self.daemon.command("connector", "pause", self.name)
        self.daemon.command("connector", "seek", self.name, "--offset", str(before + 3))
        self.daemon.command("connector", "resume", self.name)
        postgres.sql("postgres", "INSERT INTO items (id) VALUES (99)")
        wait_until_equal()
        self.assertEqual((self.conditions(), self.dead_lettered()), ({}, 0))
        postgres.sql("postgres", "ALTER TABLE items ADD added int DEFAULT 7")
        self.wait_for_warning("has no column added")
        self.assertIn([99], self.select("id", "items FINAL"))
        self.server.query(f"ALTER TABLE {self.name}.items ADD COLUMN added Int32")
        self.wait(lambda: self.select("min(added)", "items FINAL") == [[7]], "the new snapshot")
        wait_until_equal()
