# SPDX-License-Identifier: Apache-2.0
"""The tests of clickhouse_sink in edition 3. adapter.py and native_types.py have their helpers."""
import json
import re
from decimal import Decimal

from tests.servers.chdb import chinook
from tests.servers.chdb.native_types import described
from tests.servers.tracked_mirror import event
from tests.support.postgres_server import Postgres

EDITION = "edition = 3"
VERSIONS = "_sluice_versions_"


def cells(text, separator, null):
    return [[Decimal(cell) if re.fullmatch(r"[\d.]+", cell) else "" if cell == null else cell for cell in line.split(separator)]
            for line in text.splitlines()]


def typed(columns, **row):
    return {"payload": json.dumps(row), "headers": [{"name": "postgres.columns", "value": json.dumps(columns)}]}


class RowViewTests:
    def define_mirror(self, postgres, edition=EDITION, **settings):
        self.daemon.define("capture", "postgres_cdc_source",
                           {"connection": postgres.uri("postgres"), "tables": ["public.*"], "mirror_protocol": 3}, edition)
        self.daemon.define(self.name, self.plugin, self.settings("{plain_name}") | {"mode": "cdc"} | settings,
                           f"{edition}\nrequest_snapshots = true", topics='topic_pattern = "public.*"')

    def mirror_of(self, script, edition=EDITION, **settings):
        """Returns the source, and a function that changes it and waits until all tables are equal."""
        postgres = self.enterContext(Postgres())

        def change(statements):
            postgres.sql("postgres", statements)
            self.wait(lambda: self.daemon.run("mirror", "verify", "capture", self.name)[0] == 0, "equal tables")

        postgres.sql("postgres", script)
        self.define_mirror(postgres, edition, **settings)
        change("")
        return postgres, change

    def engines(self):
        lines = self.server.query(f"SELECT name, engine FROM system.tables WHERE database = '{self.name}' AND name != 'sluice_checkpoints'")
        return {name: "view" if engine == "View" else "table" for name, engine in map(str.split, lines.splitlines())}

    def objects(self, table="t"):
        return [json.loads(line) for line in self.server.query(f"SELECT * FROM {self.name}.{table} ORDER BY 1 FORMAT JSONEachRow").splitlines()]

    def test_row_views_answer_ordinary_queries_as_the_source_does(self):
        postgres, change = self.mirror_of(chinook.SCHEMA)
        self.server.query("SYSTEM STOP MERGES")
        self.addCleanup(self.server.query, "SYSTEM START MERGES")
        change(chinook.CHANGES)
        for query in chinook.QUERIES:
            with self.subTest(query):
                qualified = re.sub(r"(FROM|JOIN) (customer|track|invoice|line)\b", rf"\1 {self.name}.\2", query)
                expected = cells(postgres.sql("postgres", query), "|", "")
                self.assertNotEqual(expected, [])
                self.assertEqual(cells(self.server.query(f"{qualified} SETTINGS join_use_nulls = 1"), "\t", r"\N"), expected)
        self.assertEqual((self.select("count()", "invoice FINAL"), self.conditions()), ([[52]], {}))

    def test_row_views_follow_migrations_and_kills(self):
        _, change = self.mirror_of("CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL, gone int); INSERT INTO t VALUES (1, 1), (2, 2);"
                                   "CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES (1), (1), (2)")
        change("ALTER TABLE t DROP gone, ALTER a DROP NOT NULL, ADD b text; ALTER TABLE t RENAME a TO c; UPDATE t SET c = NULL, b = 'x';"
               "DELETE FROM t WHERE id = 2; DELETE FROM log WHERE n = 2")
        self.assertEqual((self.objects(), self.objects("log")), ([{"id": 1, "c": None, "b": "x"}], [{"n": 1}] * 2))
        self.daemon.command("connector", "snapshot", "capture", "public.log")
        change("ALTER TABLE t ALTER id TYPE bigint; UPDATE t SET id = 2^40; INSERT INTO log VALUES (3)")
        self.assertEqual((self.select("toString(id)"), self.objects("log")), ([[str(2**40)]], [{"n": 1}, {"n": 1}, {"n": 3}]))
        change("ALTER TABLE t RENAME TO u; UPDATE u SET c = 5; TRUNCATE log")
        self.assertEqual((self.select("c", "u"), self.objects("log")), ([[5]], []))
        self.assertEqual(self.engines(), {"u": "view", "public.u": "view", VERSIONS + "u": "table",
                                          "log": "view", "public.log": "view", VERSIONS + "log": "table"})
        # A kill can separate a table's creation or renaming from that of its view.
        self.server.query(f"DROP VIEW {self.name}.u")
        self.restart_daemon()
        change("UPDATE u SET c = 6")
        self.assertEqual(self.select("c", "u"), [[6]])
        self.server.query(f"DROP TABLE {self.name}.{VERSIONS}u SYNC")
        change("INSERT INTO u VALUES (7, 7)")
        self.assertEqual(self.select("c", "u ORDER BY c"), [[6], [7]])

    def test_row_views_leave_the_tables_of_another_edition_as_they_are(self):
        create = "CREATE TABLE {0} (code char(3) PRIMARY KEY, n int); INSERT INTO {0} VALUES ('DE', 1), ('FR', 1)"
        postgres, change = self.mirror_of(create.format("old"), "edition = 2")
        self.define_mirror(postgres)
        change(create.format("new") + "; UPDATE old SET n = 2; DELETE FROM old WHERE code = 'FR'")
        self.wait(lambda: "new" in self.engines(), "the new table")
        self.define_mirror(postgres, "edition = 2")
        change("UPDATE new SET n = 2; DELETE FROM new WHERE code = 'FR'; ALTER TABLE new ADD more int; UPDATE new SET more = 3")
        self.assertEqual((self.select("code, n", "old FINAL"), self.objects("new")), ([["DE ", 2]], [{"code": "DE ", "n": 2, "more": 3}]))
        self.assertEqual({name: kind for name, kind in self.engines().items() if "." not in name},
                         {"old": "table", "new": "view", VERSIONS + "new": "table"})
        # The conversion in the description of `row_views`.
        self.daemon.stop()
        self.server.query(f"RENAME TABLE {self.name}.old TO {self.name}.{VERSIONS}old; DROP VIEW {self.name}.`public.old`")
        self.daemon.start()
        change("UPDATE old SET n = 3")
        self.assertEqual((self.objects("old"), self.objects("`public.old`"), self.conditions()), (*[[{"code": "DE ", "n": 3}]] * 2, {}))

    def test_row_views_report_a_name_that_is_taken_or_refused(self):
        refused = [True]
        url, _ = self.front(lambda body: body.replace("CREATE VIEW", "CREATE NOTHING") if refused else body)
        self.connect(self.settings() | {"mode": "cdc", "url": url}, EDITION)
        self.deliver([event(1, "c", 1, n=1, big="a")])
        self.assertEqual(self.conditions()["clickhouse.view"]["severity"], "warning")
        refused.clear()
        self.table("(n Int8) ENGINE = Memory")
        self.restart_daemon()
        self.deliver([event(2, "c", 2, n=2, big="a")])
        self.wait_for_warning("another table has that name")
        self.server.query(f"DROP TABLE {self.name}.t")
        self.restart_daemon()
        self.deliver([event(3, "d", 1)])
        self.assertEqual((self.select("id"), self.conditions()), ([[2]], {}))

    def test_row_views_show_the_last_row_of_each_key_in_insert_mode(self):
        schema = "key(id) struct<id: int32, n: int32>"
        self.connect(self.settings(), EDITION)
        for n in 1, 2:
            self.deliver([described(schema, id=1, n=n), described(schema, id=2, n=n, **{f"new{n}": n})])
        self.deliver_rows({"n": 3})
        self.assertEqual(self.select("id, n, new2", "t ORDER BY id"), [[1, 2, None], [2, 2, 2]])
        self.assertEqual((self.engines(), self.dead_lettered(), self.conditions()), ({"t": "view", VERSIONS + "t": "table"}, 1, {}))
        self.server.query(f"DROP TABLE {self.name}.{VERSIONS}t")
        self.restart_daemon()
        self.deliver_rows({"id": 1, "n": 4})
        self.assertEqual((self.engines(), self.objects()), ({"t": "table"}, [{"id": 1, "n": 4}]))
        self.deliver([described(schema, id=1, n=5)])
        self.wait_for_warning("does not replace rows by it")

    def test_rows_without_their_key_do_not_replace_each_other(self):
        self.connect(self.settings() | {"create_tables": True})
        self.deliver([described("key(id) struct<id: int32, n: int32>", **row) for row in ({"id": 0, "n": 1}, {"n": 2}, {"id": None, "n": 3})])
        self.assertEqual((self.select("id, n", "t FINAL"), self.dead_lettered()), ([[0, 1]], 2))

    def test_reserved_column_names_reach_a_mirror(self):
        _, change = self.mirror_of("""
            CREATE TABLE t (_row_id int PRIMARY KEY, _version text, _deleted bool, _block_number numeric, big text, _part int);
            ALTER TABLE t ALTER _version SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, repeat('v', 4000), true, 'NaN'), (2, 'b', true, 2);
            CREATE TABLE log (_row_id int, _row_exists int); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES (1, 0), (1, 1)""")
        change("UPDATE t SET _row_id = 3 WHERE _row_id = 1; DELETE FROM t WHERE _row_id = 2; DELETE FROM log WHERE _row_exists = 1;"
               "ALTER TABLE t RENAME big TO _block_offset; UPDATE t SET _block_offset = 'o', _part = 4")
        self.assertEqual(self.objects(), [{"_row_id": 3, "_version": "v" * 4000, "_deleted": True, "_block_number": None, "_block_offset": "o",
                                           "_part": 4, "_sluice_original__block_number": "NaN"}])
        self.assertEqual(self.objects("log"), [{"_row_id": 1, "_row_exists": 0}])

    def test_reserved_column_names_reach_inserts(self):
        self.connect(self.settings("{topic}"), "edition = 2")
        self.deliver_rows({"_block_number": 1, "_version": 2}, {"_block_number": 3, "_row_exists": "x"})
        self.assertEqual(self.select("_sluice_source_block_number, _version, _sluice_source_row_exists", "data ORDER BY 1"),
                         [[1, 2, None], [3, None, "x"]])

    def test_no_column_hides_a_virtual_column(self):
        self.connect(self.settings("{topic}"), "edition = 2")
        self.server.query(f"CREATE TABLE {self.name}.probe (n Int8) ENGINE = MergeTree PARTITION BY n ORDER BY n")
        columns = self.server.query(f"DESCRIBE {self.name}.probe SETTINGS describe_include_virtual_columns = 1")
        names = [line.split("\t")[0] for line in columns.splitlines()[1:]]
        self.assertIn("_distance", names)
        self.deliver_rows({"n": 1, "_table": "a"})
        self.deliver_rows({"n": 2} | dict.fromkeys(names, "b"))
        stored = self.select(", ".join(f"_sluice_source{name}" for name in names), "data ORDER BY n")
        self.assertEqual(stored, [["a" if name == "_table" else None for name in names], ["b"] * len(names)])

    def test_a_reload_keeps_a_virtual_name_from_an_earlier_server(self):
        _, change = self.mirror_of("""CREATE TABLE t (id int PRIMARY KEY, _table text); INSERT INTO t VALUES (1, 'a');
            CREATE TABLE log (_table text); ALTER TABLE log REPLICA IDENTITY FULL; INSERT INTO log VALUES ('b')""")
        tables = f"FROM system.tables WHERE database = '{self.name}' AND name IN ('{VERSIONS}t', '{VERSIONS}log')"
        old_ids = self.server.query(f"SELECT uuid {tables}").split()
        for table in "t", "log":
            self.server.query(f"ALTER TABLE {self.name}.{VERSIONS}{table} RENAME COLUMN _sluice_source_table TO _table "
                              "SETTINGS allow_reserved_column_names = 1")
        self.restart_daemon()
        self.daemon.cli("connector", "snapshot", "capture", "public.log")
        change("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD n int NOT NULL DEFAULT 0, ADD PRIMARY KEY (n, id); INSERT INTO t VALUES (1, 'c', 1)")
        self.wait(lambda: not set(old_ids) & set(self.server.query(f"SELECT uuid {tables}").split()), "new tables")
        self.assertEqual([self.select("_table", f"{VERSIONS}{table} FINAL ORDER BY 1") for table in ("t", "log")], [[["a"], ["c"]], [["b"]]])
        self.assertEqual(self.conditions(), {})

    def test_inferred_times_nulls_and_fractions(self):
        self.connect(self.settings() | {"id_column": "_id"}, EDITION)
        self.deliver_rows({"at": "2026-03-01T10:00:00+01:00", "amount": None, "never": None, "day": "2026-03-01", "n": 1, "ratio": 1 / 3},
                          {"at": "2026-03-01T09:30:00Z", "amount": 19.9, "day": "2026-03-01 12:00:00", "n": 2**64, "ratio": 2},
                          {"at": "soon", "amount": 100, "n": 0.5}, {"amount": 0.1, "n": "007"}, {"never": None})
        self.assertEqual(self.types(), {"at": "Nullable(DateTime64(6, 'UTC'))", "day": "Nullable(DateTime64(6, 'UTC'))", "ratio": "Nullable(Float64)",
                                        "amount": "Nullable(Decimal(76, 9))", "n": "Nullable(Decimal(76, 9))"})
        self.assertEqual(self.select("count(), countIf(at >= '2026-03-01 09:07:00'), max(amount), sum(amount) = 120, toString(sum(n)), "
                                     "max(_sluice_original_at), max(_sluice_original_n), min(ratio)"),
                         [[5, 1, 100, 1, f"{2**64 + 8}.5", "soon", "007", 1 / 3]])
        self.assertEqual((self.subjects("value.replaced"), self.dead_lettered()), ({"t.at"}, 0))

    def test_a_payload_column_is_text_whatever_its_first_value(self):
        self.connect(self.settings() | {"payload_column": "line"}, EDITION)
        self.deliver([{"payload": "2026-03-01"}, {"payload": "text"}])
        self.assertEqual(self.objects(), [{"line": "2026-03-01"}, {"line": "text"}])

    def test_a_float_that_the_sink_chose_keeps_the_original_of_a_long_number(self):
        self.connect(self.settings(), "edition = 2")
        self.deliver_rows({"n": 0.1 + 0.2}, {"n": 2**53 + 1})
        self.assertEqual(self.select("_sluice_original_n", "t ORDER BY n"), [[None], [str(2**53 + 1)]])

    def test_no_value_changes_silently_in_the_owners_columns(self):
        bad = ['{"price": 1.239}', '{"day": "2023-02-29"}', '{"day": "2024-04-31"}', '{"ratio": 1e999}']
        for number, edition in enumerate(("", "edition = 2", EDITION), 1):
            self.connect(self.table("(price Decimal(10, 2), day Date, ratio Float64) ENGINE = MergeTree ORDER BY day"), edition)
            self.daemon.produce([{"payload": text} for text in (*bad, '{"price": 1.23, "day": "2024-02-29", "ratio": 1e300}')])
            self.wait(lambda number=number: self.progress() == number * (len(bad) + 1), "the records")
            self.assertEqual(self.objects(), [{"price": 1.23, "day": "2024-02-29", "ratio": 1e300}])

    def test_unsigned_bigints_are_integers(self):
        unsigned, signed = ["mysql:bigint unsigned", -1, 0, 1700, 20 * 2**16 + 4], [20, -1, 0]
        self.connect(self.settings(), EDITION)
        self.deliver([typed({"a": unsigned, "b": unsigned, "c": signed}, a=2**64 - 1, b=1, c=-1)])
        self.assertEqual(self.types(), {"a": "Nullable(UInt64)", "b": "Nullable(UInt64)", "c": "Nullable(Int64)"})
        self.deliver([typed({"a": unsigned, "b": signed, "c": unsigned}, a=-1, b=-1, c=2**64 - 1)])
        self.assertEqual(self.select("toString(a), toString(b), toString(c), _sluice_original_a", "t ORDER BY c"),
                         [[str(2**64 - 1), "1", "-1", None], [None, "-1", str(2**64 - 1), "-1"]])
