# SPDX-License-Identifier: Apache-2.0
"""What is particular to SQLite in `sluice copy`. Python's sqlite3 reads the results."""
import contextlib
import json
import sqlite3
import subprocess

from tests.integration.copy.copy_case import SHOP, CommandCase, CopyCase
from tests.support.command_line import PROGRAM, SOURCE, main
from tests.support.waiting import wait_for

LONG, FINE = "12345678901234567891", "0.12345678901234567891"


class SqliteCase(CommandCase):
    def query(self, statement, file="shop.db"):
        with contextlib.closing(sqlite3.connect(self.root / file, timeout=120, isolation_level=None)) as connection:
            return connection.execute(statement).fetchall()

    def script(self, statements, file="shop.db"):
        with contextlib.closing(sqlite3.connect(self.root / file)) as connection:
            connection.executescript(statements)

    def load(self, text, *options, name="t.csv"):
        self.write(name, text)
        return self.copy(name, "shop.db", *options)

    def rejection(self, text, *options):
        self.write("t.csv", text)
        return self.refusal("t.csv", "shop.db", *options)

    def assert_only(self, *names):
        self.assertEqual([path.name for path in self.root.glob("shop.db*")], ["shop.db"])
        self.assertCountEqual([name for name, in self.query("SELECT name FROM sqlite_schema WHERE sql IS NOT NULL AND name <> 'sluice_load_files'")], names)


class Files(SqliteCase):
    def test_own_queries_give_the_right_answers(self):
        result = self.load("n,price,zip,paid,at\n9,9.50,007,true,2026-03-25T12:00:00+09:00\n10,10.00,010,false,2026-03-25T08:00:00.5Z\n")
        self.assertEqual(result["warnings"], [])
        self.assertEqual(self.query("SELECT max(n), sum(price), max(price) / 4, min(zip), sum(paid), max(at) FROM t"),
                         [(10, 19.5, 2.5, "007", 1, "2026-03-25 08:00:00.5")])
        self.assertEqual(self.query("SELECT n FROM t WHERE at = datetime('2026-03-25 03:00')"), [(9,)])
        self.assert_only("t")

    def test_long_numbers_keep_their_originals(self):
        result = self.load(f"id,big,fine\n1,{2**63 - 1},0.5\n2,{LONG},{FINE}\n3,9,1\n")
        self.assertRegex(" ".join(sorted(result["warnings"])), "t.big.*t.fine")
        self.assertNotIn("sluice connector", " ".join(result["warnings"]))
        self.assertEqual(self.query("SELECT coalesce(_sluice_original_big, big), coalesce(_sluice_original_fine, fine) FROM t ORDER BY big"),
                         [(9, 1), (2**63 - 1, 0.5), (LONG, FINE)])
        self.load("id,big\n2,5\n", "--upsert", "--key", "id")
        self.assertEqual(self.query("SELECT big, _sluice_original_big, _sluice_original_fine FROM t WHERE id = 2"), [(5, None, FINE)])

    def test_no_file_is_created_before_the_load(self):
        self.load("id,v\n1,a\n", "--dry-run")
        self.rejection("id,v\n1,a\n2,b,c\n3,d\n")
        self.assertIn("does not exist", self.refusal("t.csv", "missing/shop.db"))
        self.assertEqual(list(self.root.glob("shop.db*")), [])

    def test_the_extension_or_the_content_selects_sqlite(self):
        self.write("t.csv", "id,v\n1,a\n")
        self.script("CREATE TABLE other (a)", "data")
        for name in "a.sqlite", "${b}?.SQLITE3", "{c}.db", "data":
            self.copy("t.csv", name)
            self.assertEqual(self.query("SELECT * FROM t", name), [(1, "a")])
        (self.root / "lake.db").mkdir()
        self.copy("t.csv", "lake.db", "--format", "jsonl")
        self.assertTrue((self.root / "lake.db/t").is_dir())
        self.write("notes.db", "some notes\n")
        self.assertIn("not a database", self.refusal("t.csv", "notes.db"))
        self.assertEqual((self.root / "notes.db").read_text(), "some notes\n")

    def test_a_database_keeps_its_journal_mode(self):
        for mode in "wal", "delete":
            self.script(f"PRAGMA journal_mode = {mode}")
            self.load("id,v\n1,a\n", "--replace")
            self.assert_only("t")
            self.assertEqual(self.query("PRAGMA journal_mode"), [(mode,)])


class Tables(SqliteCase):
    def test_ordinary_files_load_without_options(self):
        for name, text, rows in (("years.csv", "country,2020,2021\nChile,1.5,2.5\nKenya,3.5,4.5\n", [("Chile", 1.5, 2.5), ("Kenya", 3.5, 4.5)]),
                                 ("comma.tsv", "id\tweight, kg\n1\t5\n2\t6\n", [(1, 5), (2, 6)]),
                                 ("unnamed.csv", "id,v,\n1,a,x\n2,b,y\n", [(1, "a", "x"), (2, "b", "y")]),
                                 ("escaped.csv", 'id,v\n1,"a \\"big\\" box"\n2,"plain"\n', [(1, 'a "big" box'), (2, "plain")]),
                                 ("orders.2026-03.csv", "id,v\n1,a\n", [(1, "a")]),
                                 ("floats.csv", "id,p\n1,9.5\n2,10.5\n3,1e-05\n", [(1, 9.5), (2, 10.5), (3, 1e-05)]),
                                 ("late.jsonl", '{"id":1,"n":null}\n{"id":2,"n":9}\n', [(1, None), (2, 9)])):
            with self.subTest(name):
                table, = self.load(text, name=name)["tables"]
                self.assertEqual(self.query(f"SELECT * FROM `{table}`"), rows)

    def test_affinity_changes_no_value(self):
        for declared, cell in (("INTEGER", "N/A"), ("INTEGER", "1.5"), ("BIGINT", LONG), ("REAL", "N/A"), ("REAL", "NaN"), ("REAL", 2**53 + 1),
                               ("DECIMAL(30,20)", FINE), ("STRING", "007"), ("ANY", "1e5"), ("JSON", LONG), ("BOOLEAN", "2"), ("DATE", "soon")):
            with self.subTest(declared=declared, cell=cell):
                self.script(f"DROP TABLE IF EXISTS t; CREATE TABLE t (id INT, amount {declared})")
                self.assertIn("column `amount` of table t", self.rejection(f"id,amount\n1,\n2,{cell}\n"))
                self.assertEqual(self.query("SELECT * FROM t"), [])
                self.assert_only("t")

    def test_times_are_spelled_like_those_of_the_table(self):
        self.script("CREATE TABLE t (iso DATETIME, unix DATETIME); INSERT INTO t VALUES ('2026-03-25T09:00:00.123Z', 5)")
        self.load("iso,unix\n2026-03-25 10:00,1714564800\n", "--append")
        self.assertEqual(self.query("SELECT max(iso), max(unix) FROM t"), [("2026-03-25T10:00:00.000Z", 1714564800)])
        self.assertIn("times as numbers", self.rejection("iso,unix\n,2026-03-25 10:00\n", "--append"))
        self.assertIn("column `iso`", self.rejection("iso,unix\n5,5\n", "--append"))

    def test_untyped_and_strict_tables(self):
        for definition in "(n, zip)", "(n ANY PRIMARY KEY, zip TEXT) STRICT, WITHOUT ROWID":
            self.script(f"DROP TABLE IF EXISTS t; CREATE TABLE t {definition}")
            self.load("n,zip,day\n9,007,2026-03-25\n10,10,\n")
            self.assertEqual(self.query("SELECT * FROM t ORDER BY n"), [(9, "007", "2026-03-25"), (10, "10", None)])

    def test_a_widened_table_keeps_its_dependents(self):
        self.load(f"id,n\n1,{2**53 + 1}\n", "--key", "id", "--upsert")
        self.script("CREATE INDEX i ON t (n); CREATE VIEW v AS SELECT n FROM t; CREATE TABLE log (id);"
                    "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.id); END")
        self.load("id,n,note\n2,2,a\n", "--append")
        self.load("id,n\n3,1.5\n", "--append")
        self.assertEqual(self.query("SELECT * FROM v ORDER BY n"), [(1.5,), (2,), (2**53 + 1,)])
        self.assertEqual(self.query("SELECT * FROM log"), [(2,), (3,)])
        self.assertIn("key column `id`", self.rejection("id,n\n,1\n", "--append"))
        self.assertIn("would be changed", self.rejection("id,n\n4,007\n", "--append"))
        self.assert_only("t", "i", "v", "log", "g")

    def test_a_conflict_clause_drops_no_row(self):
        self.script("CREATE TABLE t (id INT UNIQUE ON CONFLICT IGNORE, v TEXT DEFAULT 'a b')")
        self.assertIn("UNIQUE constraint failed: t.id", self.rejection("id,v\n1,a\n1,b\n"))
        self.assertEqual(self.load("id,v\n1,a\n1,b\n", "--bad-rows", "bad.jsonl")["bad_rows"], 1)
        self.assert_only("t")

    def test_a_trigger_that_rolls_back_ends_a_direct_load(self):
        self.script("CREATE TABLE t (id INT, v TEXT); INSERT INTO t VALUES (0, 'old');"
                    "CREATE TRIGGER g BEFORE INSERT ON t WHEN new.id = 2 BEGIN SELECT RAISE(ROLLBACK, 'not two'); END")
        self.assertIn("not two", self.rejection("id,v\n1,a\n2,b\n3,c\n", "--replace", "--bad-rows", "bad.jsonl"))
        self.assertEqual(self.query("SELECT * FROM t"), [(0, "old")])

    def test_a_load_breaks_no_foreign_key(self):
        self.script("CREATE TABLE t (id INT PRIMARY KEY, v); INSERT INTO t VALUES (1, 'a');"
                    "CREATE TABLE child (id INT REFERENCES T ON DELETE CASCADE, v); INSERT INTO child (id) VALUES (1), (9)")
        for options in ["--replace"], ["--append", "--table", "child", "--bad-rows", "bad.jsonl"]:
            self.assertIn("foreign key of table child", self.rejection("id,v\n2,b\n", *options))
        self.load("id,v\n1,c\n", "--upsert")
        self.assertEqual(self.query("SELECT id, t.v FROM child LEFT JOIN t USING (id)"), [(1, "c"), (9, None)])

    def test_a_missing_table_or_column_names_the_option_that_creates_it(self):
        for cause in "does not exist", "has no column":
            refusal = self.rejection("id,v\n1,a\n", "--destination-option", "create_tables=false")
            self.assertIn(cause, refusal)
            self.assertIn("--destination-option create_tables=", refusal)
            self.script("CREATE TABLE IF NOT EXISTS t (id)")

    def test_names_stay_text(self):
        self.load('rowid,a`b,"c""?1",select\n5,a,b,c\n', "--table", "x`; --")
        self.load('rowid,a`b,"c""?1",select\n5,d,e,f\n', "--table", "x`; --", "--upsert", "--key", "rowid")
        self.assertEqual(self.query('SELECT * FROM "x`; --"'), [(5, "d", "e", "f")])

    def test_a_followed_file_is_written_once_across_a_kill(self):
        for count in 1, 2:
            self.write(f"t/{count}.csv", f"id,v\n{count},a\n")
            process = self.start("t", "shop.db", "--follow")
            wait_for(lambda count=count: self.query(f"SELECT 1 FROM t WHERE id = {count}"), "the row", 240, tolerate=(sqlite3.OperationalError,))
            process.kill()
            self.finish(process, -9)
        self.assertEqual(self.query("SELECT id FROM t"), [(1,), (2,)])

    def test_a_tombstone_deletes_its_row(self):
        self.write("plugins/rows.py", (SOURCE / "tests/integration/sqlite/rows.py").read_text())
        self.write("t.toml", '[source]\nplugin = "plugins/rows.py"\n'
                             '[sink]\nplugin = "sqlite_sink"\npath = "shop.db"\nmode = "upsert"\nkey_columns = ["id"]\n')
        done = subprocess.run([PROGRAM, "run", "t.toml", "--until-drained", "--strict", "--idle-seconds", "2"], cwd=self.root, env=self.env,
                              capture_output=True, text=True, timeout=240, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.query("SELECT * FROM t"), [(2, "c")])

    def test_a_plugin_of_the_same_name_keeps_its_scheme(self):
        self.env["LEDGER"] = str(self.root)
        self.write("plugins/sqlite_sink.py", (SOURCE / "tests/integration/copy/plugins/ledger.py").read_text().replace("books.port", "sqlite.port"))
        self.load("id,v\n1,a\n", "--plugin-path", "plugins")
        self.assertEqual(self.query("SELECT * FROM t"), [(1, "a")])
        self.copy("t.csv", "sqlite://ann:open%2F${sesame}@127.0.0.1/shop", "--append", "--plugin-path", "plugins")
        self.assertEqual(json.loads((self.root / "t").read_text()), {"id": 1, "v": "a"})


class Exports(SqliteCase):
    def test_values_survive_an_export_and_a_load(self):
        columns = "(i INTEGER, r REAL, n NUMERIC, s TEXT, b BLOB, f BOOLEAN, d DATE, at DATETIME, z TIMESTAMPTZ, j JSON TEXT)"
        self.script(f"""PRAGMA journal_mode = WAL; CREATE TABLE a {columns}; CREATE TABLE t {columns}; INSERT INTO a DEFAULT VALUES; INSERT INTO a VALUES
            ({-2**63}, 0.1 + 0.2, {2**63 - 1}, '007', x'00ff', 1, '2026-03-25', '2026-03-25 10:00:00.5', '1969-12-31 23:59:59', '{{"a":[1.10]}}'),
            (0, -9e999, 1.5, '', x'', 0, '0001-01-01', '9999-12-31 00:00:00', 'infinity', '"x"')""")
        for name in "t.csv", "t.jsonl":
            with self.subTest(name):
                self.copy("shop.db", name, "--table", "a")
                self.assert_only("a", "t")
                self.copy(name, "shop.db", "--replace")
                self.assertEqual(self.query("SELECT * FROM t"), self.query("SELECT * FROM a"))

    def test_a_column_of_mixed_values_is_text(self):
        self.script("CREATE TABLE t (n INTEGER, d DATE); INSERT INTO t VALUES (1, 5), ('N/A', 6); CREATE VIEW v AS SELECT * FROM t")
        self.copy("shop.db", "v.jsonl", "--table", "v")
        self.assertEqual((self.root / "v.jsonl").read_text(), '{"n":"1","d":5}\n{"n":"N/A","d":6}\n')

    def test_a_bad_query_names_its_cause_and_changes_nothing(self):
        self.script("CREATE TABLE t (n); INSERT INTO t VALUES (1)")
        for query, cause in (("DELETE FROM t RETURNING n", "one SELECT"), ("SELECT 1; DELETE FROM t", "one SELECT"), ("SELECT n, n FROM t", "two columns"),
                             ("SELECT * FROM u", "no such table"), ("SELECT CAST(x'ff' AS TEXT)", "not UTF-8")):
            self.assertIn(cause, self.refusal("shop.db", "out.csv", "--query", query))
        self.assertEqual(self.query("SELECT * FROM t"), [(1,)])


class Changes(SqliteCase):
    def test_events_without_a_schema_create_and_extend_their_table(self):
        self.write("events.txt", "")
        self.write("job.toml", """edition = 4
source = { plugin = "file_source", paths = ["events.txt"], format = "lines", event = false }
transforms = [{ type = "set_key", field = "key" }]
sink = { plugin = "sqlite_sink", path = "shop.db", mode = "cdc", table = "t" }
""")
        runs = [[("d", 9, None), ("c", 1, {"a": "x"}), ("c", 2, {"a": None}), ("u", 1, {"a": "y", "n": 1.5})],
                [("c", 3, {"later": 7}), ("d", 2, None)]]
        for run in runs:
            with (self.root / "events.txt").open("a") as file:
                for op, key, row in run:
                    print(json.dumps({"key": {"id": key}, "op": op, "before": None if row else {"id": key}, "after": row and {"id": key} | row,
                                      "source": {"connector": "postgresql", "schema": "public", "table": "t"}}), file=file)
            done = subprocess.run([PROGRAM, "run", "job.toml", "--until-drained"], cwd=self.root, capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.query("SELECT id, a, n, later FROM t ORDER BY id"), [(1, "y", 1.5, None), (3, None, None, 7)])
        self.assertEqual(self.query("SELECT name FROM pragma_table_info('t') WHERE pk"), [("id",)])


class Databases(SqliteCase, CopyCase):
    def test_a_database_is_copied_and_replaced(self):
        self.sql("CREATE TABLE orders (id int PRIMARY KEY, price numeric(10,2), wait interval); CREATE SCHEMA crm; CREATE TABLE crm.notes (v text);"
                 "INSERT INTO orders VALUES (1, 9.5, '9 seconds'), (2, 10.5, '1 day')")
        self.assertEqual(self.copy(SHOP, "shop.db")["warnings"], [])
        self.assert_only("orders", "crm_notes")
        self.assertIn("already has rows", self.refusal(SHOP, "shop.db"))
        self.script("CREATE INDEX i ON orders (price)")
        self.sql("UPDATE orders SET id = 3, wait = '2 days' WHERE id = 1")
        self.assertEqual(self.copy(SHOP, "shop.db", "--replace")["warnings"], [])
        self.assertEqual(self.query("SELECT sum(id), max(price), max(wait) FROM orders"), [(5, 10.5, 172_800)])
        self.assert_only("orders", "crm_notes", "i")

    def test_a_failed_replace_keeps_the_old_rows(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (200)")
        self.script("CREATE TABLE t (id INTEGER PRIMARY KEY CHECK (id < 100)); INSERT INTO t VALUES (7)")
        self.assertIn("CHECK", self.refusal(SHOP, "shop.db", "--replace"))
        self.assertEqual(self.query("SELECT * FROM t"), [(7,)])

    def test_names_that_differ_by_case_are_refused(self):
        self.sql('CREATE TABLE t (id int); CREATE TABLE "T" (id int)')
        self.assertIn("would both be copied", self.refusal(SHOP, "shop.db"))


if __name__ == "__main__":
    main()
