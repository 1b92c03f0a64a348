# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` is a job of the newest edition: it has that job's types, saves that job, and lets the user's settings win."""
import gzip
import sqlite3
import subprocess
from contextlib import closing

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.integration.copy.workbooks import archive, workbook
from tests.support.command_line import PROGRAM, main

TYPED = """CREATE TYPE level AS ENUM ('low', 'mid', 'high'); CREATE TABLE t (id int PRIMARY KEY, code char(5), l level, name text COLLATE "C");
           INSERT INTO t VALUES (1, 'ab', 'high', 'a'), (2, 'abc', 'low', 'b')"""
COLUMNS = """SELECT string_agg(concat_ws(' ', udt_name, collation_name), ', ' ORDER BY ordinal_position)
             FROM information_schema.columns WHERE table_name = 't'"""


class AsJob(CopyCase):
    def run_saved(self, *arguments):
        saved = self.copy(*arguments, "--save", "job")
        done = subprocess.run([PROGRAM, "run", "--until-drained", "--strict"], cwd=self.root / "job", capture_output=True, text=True,
                              env=self.env | {"SLUICE__HTTP__TCP": "false"}, timeout=240, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(saved["warnings"], [])

    def query(self, database, statement):
        with closing(sqlite3.connect(self.root / database)) as connection:
            return connection.execute(statement).fetchall()

    def test_a_copy_and_its_job_keep_the_sources_types(self):
        self.sql(TYPED)
        for send in (self.copy, self.run_saved):
            with self.subTest(send.__name__):
                send(SHOP, WAREHOUSE)
                self.assertEqual(self.sql(f"{COLUMNS}; SELECT max(l) FROM t; DROP TABLE t", "warehouse"), "int4, bpchar, level, text C\nhigh")

    def test_an_existing_table_keeps_its_types(self):
        self.sql(TYPED)
        self.sql("CREATE TABLE t (id int PRIMARY KEY, code char(5), l text, name text); INSERT INTO t VALUES (3, 'x', 'mid', 'c')", "warehouse")
        self.copy(SHOP, WAREHOUSE, "--replace")
        self.assertEqual(self.sql(f"{COLUMNS}; SELECT id, l FROM t ORDER BY id", "warehouse"), "int4, bpchar, text, text\n1|high\n2|low")

    def test_exported_text_keeps_its_padding(self):
        self.sql(TYPED)
        expected = "id,code,l,name\n1,ab   ,high,a\n2,abc  ,low,b\n"
        self.assertEqual(self.finish(self.start(SHOP, "-"))[0].replace('"', ""), expected)
        self.copy(SHOP, "copied/", "--format", "csv")
        self.run_saved(SHOP, "saved/", "--format", "csv")
        for directory in ("copied", "saved"):
            self.assertEqual([path.read_text().replace('"', "") for path in self.root.glob(f"{directory}/t/*.csv")], [expected])

    def test_save_refuses_what_a_job_cannot_repeat(self):
        for directory in ("shop", "noted"):
            self.write(f"{directory}/orders.csv", "id,total\n1,2.5\n")
        self.write("shop/customers.csv", "name,city\nAnn,Köln\n")
        self.write("noted/README.md", "These are the orders.\n")
        for name in ("o.csv", "o.csv.1"):
            self.write(f"rotated/{name}", "id\n1\n")
        self.write("t.xlsx", workbook(Sheet1=[["id", "v"], [1, 2]]))
        self.write("t.zip", archive({"t.csv": "id,v\n1,2\n"}))
        for cause, *arguments in [("several tables (customers, orders)", "shop"), ("several tables", "shop", "--follow"), ("several tables", "shop/*.csv"),
                                  ("also read customers.csv", "shop", "--table", "orders"), ("also read README.md", "noted"), ("may be a copy", "rotated"),
                                  ("archives and workbooks", "t.xlsx"), ("archives and workbooks", "t.zip")]:
            with self.subTest(arguments):
                self.assertIn(cause, self.refusal(arguments[0], "t.db", *arguments[1:], "--save", "job", code=2))
                self.assertFalse((self.root / "job").exists())
        self.assertEqual(self.work_directories(), [])
        self.run_saved("shop", "t.db", "--one-table")
        self.assertEqual(self.query("t.db", "SELECT max(total), max(city) FROM shop"), [(2.5, "Köln")])

    def test_save_warns_about_a_table_that_a_job_may_take_for_a_log(self):
        for number, name in enumerate(("people.txt", "people.dat")):
            self.write(name, "name\tcity\nAda\tLondon\nBob\tParis\n")
            self.assertRegex(self.copy(name, "t.db", "--save", f"job{number}")["warnings"][0], f"{name} as lines .* --format csv")
        self.run_saved("people.txt", "t.db", "--format", "csv")
        self.assertEqual(self.query("t.db", "SELECT city FROM people"), [("London",), ("Paris",)])

    def test_a_job_skips_an_upload_until_it_is_renamed(self):
        self.write("in/a.csv", "id,v\n1,a\n")
        self.write("in/b.csv.filepart", "id,v\n2,12")
        self.write("t.toml", 'edition = 4\nsource = { plugin = "file_source", paths = ["in/*"] }\n'
                             'sink = { plugin = "sqlite_sink", path = "t.db", table = "t" }\n')
        for rows in [(1, "a")], [(1, "a"), (2, "1234")]:
            done = subprocess.run([PROGRAM, "run", "t.toml", "--until-drained", "--strict"], cwd=self.root, capture_output=True, text=True,
                                  env=self.env | {"SLUICE__HTTP__TCP": "false"}, timeout=240, check=False)
            self.assertEqual((done.returncode, "b.csv.filepart" in done.stderr), (0, len(rows) == 1), done.stderr)
            self.assertEqual(self.query("t.db", "SELECT id, v FROM t ORDER BY id"), rows)
            self.write("in/b.csv.filepart", "id,v\n2,1234\n")
            (self.root / "in/b.csv.filepart").rename(self.root / "in/b.csv")

    def test_save_needs_no_files_yet(self):
        (self.root / "later").mkdir()
        saved = self.copy("later", "t.db", "--save", "job")
        self.assertIn("were not checked", saved["warnings"][0])
        self.assertTrue((self.root / "job/sluice.toml").exists())

    def test_a_source_option_wins_over_a_guess(self):
        self.write("t.json", '{"other": [{"x": 1}], "data": [{"id": 1, "day": "2026-03-25"}, {"id": 2, "day": "2026-03-26"}]}')
        self.write("t.jsonl", '{"id": 1, "day": "2026-03-25"}\n{"id": 2, "day": "2026-03-26"}\n')
        self.write("csv.json", "id,day\n1,2026-03-25\n2,2026-03-26\n")
        for number, (file, *settings) in enumerate([("t.json", "format=json_values", "array_field=data"), ("t.jsonl", "format=lines"),
                                                    ("t.jsonl", "format=json_values", "csv.date_order=dmy"), ("csv.json", "format=csv")]):
            with self.subTest(settings):
                self.copy(file, "t.db", "--table", f"t{number}", *(f"--source-option={setting}" for setting in settings))
                self.assertEqual(self.query("t.db", f"SELECT * FROM t{number}"), [(1, "2026-03-25"), (2, "2026-03-26")])
        self.run_saved("t.json", "saved.db", "--source-option=format=json_values", "--source-option=array_field=data")
        self.assertEqual(self.query("saved.db", "SELECT * FROM t"), [(1, "2026-03-25"), (2, "2026-03-26")])

    def test_a_destination_option_wins_over_the_default_format(self):
        self.write("t.csv", "id,phone\n1,+49 30\n")
        self.copy("t.csv", "out/", "--destination-option", "format=csv", "--compression", "gzip")
        self.assertEqual([gzip.decompress(path.read_bytes()) for path in self.root.glob("out/t/*.csv.gz")], [b"id,phone\n1,'+49 30\n"])


if __name__ == "__main__":
    main()
