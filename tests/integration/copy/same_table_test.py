# SPDX-License-Identifier: Apache-2.0
"""`sluice copy`, the job that it saves and a job file give one table for the same files."""
import random
import sqlite3
import subprocess
from contextlib import closing

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.support.command_line import BUILD, PROGRAM, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

FILES = {
    "grouped": {"a.csv": 'id,day,total\n1,3/25/2026,"1,234.50"\n2,3/4/2026,19.90\n'},
    "german": {"a.csv": "Umsätze März\r\n\r\nid;Straße;day;total\r\n1;Köln;25.03.2026;1.234,50\r\n2;Süd;04.03.2026;19,9\r\n".encode("cp1252")},
    "parts": {"a.csv": "id,day,total\n1,03/04/2026,1234.5\n", "b.csv": "2,03/25/2026,9.9\n3,03/26/2026,5\n", "c.csv": "TOTAL,Id,zip\n5,4,007\n"},
    "escaped": {"a.csv": 'id,note,at,total\n1,"a \\"b\\", c",2026-03-01T10:00:00.123456789Z,1254.4\n2,d,2026-03-01T10:00:01Z,0\n'},
}
# Each has a statement, and the results of the newest edition and of edition 3.
DETECTED = {
    "missing": ({"a.csv": "id,mass\n1,9.5\n2,NA\n3,10.5\n"}, "max(mass)", "10.5", "NA"),
    "listed": ({"a.json": '{"count":2,"results":[{"id":1},{"id":2}]}\n'}, "count(*)", "2", "1"),
    "blank": ({"a.csv": "id,note,n\n1,,5\n2,,6\n"}, "to_json(min(t::text))", '"(1,5)"', '"(1,5)"'),
    "quoted": ({"a.json": '[{"id":1,"zip":10115},{"id":2,"zip":"01067"}]'}, "pg_typeof(min(zip))", "text", "bigint"),
    "parted": ({"a.jsonl": '{"id":1,"day":"2026-03-01"}\n{"id":2,"day":"unknown"}\n', "b.jsonl": '{"id":3,"day":"2026-03-02"}\n'},
               "max(day)", "unknown", "2026-03-02"),
    "tabs": ({"a.txt": "id\tname\n1\tAda\n2\tBob\n"}, "count(*)", "2", "3"),
}


class SameTable(CopyCase):
    def run_job(self, *arguments, directory=".", code=0):
        done = subprocess.run([PROGRAM, "run", *arguments, "--until-drained"], cwd=self.root / directory, capture_output=True, text=True,
                              env=self.env | {"SLUICE__HTTP__TCP": "false"}, timeout=240, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def write_job(self, name, sink, edition=3):
        self.write(f"{name}.toml", f'edition = {edition}\n[source]\nplugin = "file_source"\npaths = ["{name}/*"]\n[sink]\n{sink}\n')

    def query(self, database, statement):
        with closing(sqlite3.connect(self.root / database, timeout=60)) as connection:
            return connection.execute(statement).fetchall()

    def test_three_routes_into_sqlite(self):
        for name, files in FILES.items():
            with self.subTest(name):
                for file, content in files.items():
                    self.write(f"{name}/{file}", content)
                self.copy(name, "copied.db", "--table", name)
                self.copy(name, "saved.db", "--table", name, "--save", f"saved_{name}")
                self.run_job(directory=f"saved_{name}")
                self.write_job(name, 'plugin = "sqlite_sink"\npath = "job.db"')
                self.run_job(f"{name}.toml")
                columns = self.query("copied.db", f"SELECT name, type FROM pragma_table_info('{name}') ORDER BY name")
                rows = f"SELECT {', '.join(column for column, _ in columns)} FROM {name} ORDER BY id"
                for database in ("saved.db", "job.db"):
                    self.assertEqual(self.query(database, f"SELECT name, type FROM pragma_table_info('{name}') ORDER BY name"), columns)
                    self.assertEqual(self.query(database, rows), self.query("copied.db", rows))
                    self.assertEqual(self.query(database, f"SELECT round(sum(total), 6) FROM {name}"), [(1254.4,)])

    def test_a_job_detects_the_table_that_a_copy_does(self):
        for name, (files, value, *results) in DETECTED.items():
            with self.subTest(name):
                for edition, result in zip((4, 3), results, strict=True):
                    job = f"{name}{edition}"
                    for file, content in files.items():
                        self.write(f"{job}/{file}", content)
                    self.write_job(job, f'plugin = "postgres_sink"\nconnection = "{SHOP}"', edition)
                    self.run_job(f"{job}.toml", *["--strict"] * (edition == 4))
                    self.assertEqual(self.sql(f"SELECT {value} FROM {job} t").strip(), result)
                self.copy(f"{name}4", SHOP, "--table", name)
                for statement in ("SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '{}'::regclass AND attnum > 0 "
                                  "ORDER BY attnum", "SELECT t::text FROM {} t ORDER BY id"):
                    self.assertEqual(self.sql(statement.format(f"{name}4")), self.sql(statement.format(name)))

    def test_a_later_json_file_of_mixed_types_loses_no_value(self):
        self.write_job("t", f'plugin = "postgres_sink"\nconnection = "{SHOP}"', 4)
        self.write("t/a.jsonl", '{"id":1,"zip":10115}\n')
        self.run_job("t.toml", "--strict")
        self.write("t/b.jsonl", '{"id":2,"zip":20095}\n{"id":3,"zip":"SW1"}\n{"id":4,"zip":"01067"}\n')
        self.run_job("t.toml")
        self.assertEqual(self.sql("SELECT coalesce(_sluice_original_zip, zip::text) FROM t ORDER BY id").split(), ["10115", "20095", "SW1", "01067"])

    def test_a_job_writes_the_format_that_the_name_has(self):
        rows = 'id,phone,note\n1,+49 30,"a, b"\n2,=1+1,\n'
        for number, name in enumerate(("out.csv", "out.TSV", "out.jsonl")):
            with self.subTest(name):
                self.write(f"j{number}/a.csv", rows)
                self.write_job(f"j{number}", f'plugin = "file_sink"\npath = "{name}"', 4)
                self.run_job(f"j{number}.toml", "--strict")
                self.copy(f"j{number}/a.csv", f"copied_{name}")
                self.assertEqual((self.root / name).read_text(), (self.root / f"copied_{name}").read_text())
        self.assertEqual((self.root / "out.csv").read_text(), rows)
        self.write("j0/b.csv", "phone,id\n-,3\n")
        self.run_job("j0.toml", "--strict")
        self.assertEqual((self.root / "out.csv").read_text(), rows + "3,-,\n")

    def test_an_older_edition_or_a_setting_decides_instead_of_the_name(self):
        line = '{"id":1,"phone":"+49 30"}\n'
        cases = [(3, "", line), (3, 'format = "csv"\ncsv.columns = ["phone"]', "phone\n'+49 30\n"), (4, 'format = "raw"', line),
                 (4, 'format = "csv"', "id,phone\n1,+49 30\n"),
                 (4, "csv.escape_formulas = true", "id,phone\n1,'+49 30\n"),
                 (4, 'output_format = { type = "csv", columns = ["phone", "id"] }', "'+49 30,1\n")]
        for number, (edition, settings, expected) in enumerate(cases):
            with self.subTest(settings):
                self.write(f"j{number}/a.jsonl", line)
                self.write_job(f"j{number}", f'plugin = "file_sink"\npath = "{number}.csv"\n{settings}', edition)
                self.run_job(f"j{number}.toml")
                self.assertEqual((self.root / f"{number}.csv").read_text(), expected)

    def test_a_directory_of_csv_files_keeps_its_text(self):
        self.write("j/a.csv", "id,phone\n1,+49 30\n")
        self.write_job("j", 'plugin = "s3_sink"\ndirectory = "lake"\nformat = "csv"', 4)
        self.run_job("j.toml")
        self.assertEqual([file.read_text() for file in self.root.glob("lake/**/*.csv")], ["id,phone\n1,+49 30\n"])

    def test_nanoseconds_are_a_time_with_an_original_and_a_null_creates_no_column(self):
        self.write("a.jsonl", '{"id":1,"at":"2026-03-01T10:00:00.123456789Z","nothing":null}\n')
        self.write("b.csv", "id,at\n1,2026-03-01T10:00:00.123456789Z\n")
        for file in ("a.jsonl", "b.csv"):
            self.copy(file, SHOP)
            self.assertEqual(self.sql(f"SET timezone = UTC; SELECT pg_typeof(at), * FROM {file[0]}").splitlines()[-1],
                             "timestamp with time zone|1|2026-03-01 10:00:00.123456+00|2026-03-01T10:00:00.123456789Z")
        self.copy("b.csv", SHOP, "--table", "keyed", "--key", "at")
        self.assertEqual(self.sql("SELECT * FROM keyed").strip(), "1|2026-03-01T10:00:00.123456789Z")

    def test_later_cells_that_do_not_fit_keep_their_text(self):
        self.write_job("t", f'plugin = "postgres_sink"\nconnection = "{SHOP}"')
        self.write("t/a.csv", "id;day;total;late\n1;25.03.2026;1.234,5;\n")
        self.run_job("t.toml", "--strict")
        self.write("t/b.csv", "id;day;total;new\n2;01.02.2026 10:00;0,25;x\n")
        self.run_job("t.toml", "--strict")
        self.write("t/c.csv", "id;total\n3;n/a\n4;1.234\n")
        self.assertIn("value.replaced", self.run_job("t.toml", "--strict", code=1))
        self.assertEqual(self.sql("SELECT id, day, total::float, _sluice_original_total, new FROM t ORDER BY id").splitlines(),
                         ["1|2026-03-25 00:00:00|1234.5||", "2|2026-02-01 10:00:00|0.25||x", "3|||n/a|", "4||1234||"])
        self.write("t/d.csv", "id,total\n5,1.5\n")
        self.assertIn("csv.decimal_separator", self.run_job("t.toml", code=1))
        self.assertEqual(self.sql("SELECT count(*) FROM t").strip(), "4")

    def test_a_killed_job_keeps_its_plan(self):
        rng = random.Random(choose_seed())
        job = "edition = 3\n" + job_section("source", "file_source", paths=[f"{self.root}/t/*"])
        daemon = self.enterContext(Daemon(BUILD, {"t": job + job_section("sink", "sqlite_sink", path=f"{self.root}/job.db")}))
        # Only the first row shows how to read the others.
        self.write("t/a.csv", "Report\n\nid;day;total\n0;25/03/2026;0,5\n")
        rows = 20_000

        def count():
            try:
                return self.query("job.db", "SELECT count(*) FROM t")[0][0]
            except sqlite3.OperationalError:
                return 0

        for kill in range(3):
            lines = "".join(f"{n + 1};01/02/2026;1.000\n" for n in range(kill * rows, (kill + 1) * rows))
            with open(self.root / "t/a.csv", "a", encoding="utf-8") as file:
                file.write(lines)
            goal = kill * rows + rng.randrange(rows)
            daemon.spawn()
            wait_for(lambda goal=goal: count() > goal, "more rows", 120, interval=0.01)
            daemon.kill()
        self.assertEqual(daemon.spawn("--until-drained", "--strict").wait(240), 0)
        self.assertEqual(self.query("job.db", "SELECT day, count(DISTINCT id), sum(total) FROM t GROUP BY day ORDER BY day"),
                         [("2026-02-01", 3 * rows, 3000 * rows), ("2026-03-25", 1, 0.5)])


if __name__ == "__main__":
    main()
