# SPDX-License-Identifier: Apache-2.0
"""A column without values gets its type from the load or job that brings the first ones."""
import json
import subprocess

from tests.integration.copy.daily_cases import DailyHelpers
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import DATE, DURATION, styled, workbook
from tests.support.command_line import PROGRAM, main

MONDAY, TUESDAY = "id,v\n1,\n", "id,v\n2,9.5\n3,10.5\n"
# A column that is always null is left out. This one must exist for its empty string.
QUOTED = 'id,v\n1,""\n'


class Untyped(DailyHelpers):
    """Runs on each database. A test class supplies `sink()`, the section of a job file."""

    def largest(self):
        """It is 10.5 among numbers, and 9.5 among texts."""
        return self.sql("SELECT max(v) FROM t")

    def note(self, summary):
        return summary["plan"]["columns"][1]["note"]

    def test_the_first_values_choose_the_type_in_every_mode(self):
        for options, rows in ((["--append"], 3), (["--replace"], 2), (["--upsert", "--key", "id"], 3), (["--new-files"], 3),
                              (["--append", "--bad-rows", "bad.jsonl"], 3)):
            with self.subTest(options):
                self.sql("DROP TABLE IF EXISTS t")
                self.assertIn("no values yet", self.note(self.load(QUOTED, "--table", "t", *options, name="monday.csv")))
                summary = self.load(TUESDAY, "--table", "t", *options, name="tuesday.csv")
                self.assertEqual((self.largest(), self.sql("SELECT count(*) FROM t"), summary["warnings"]), ("10.5", str(rows), []))
        self.assert_clean()

    def test_a_follow_chooses_the_type(self):
        self.write("t/monday.csv", MONDAY)
        self.follow()
        self.until(lambda: "t" in self.tables(), "the table")
        self.deliver("t/tuesday.csv", TUESDAY)
        self.arrives("1|\n2|9.5\n3|10.5")
        self.stop()
        self.assertEqual(self.largest(), "10.5")

    def test_sheets_documents_and_quoted_cells(self):
        for name, first, second in (("t.xlsx", workbook(s=[["id", "v"], [1, None]]), workbook(s=[["id", "v"], [2, 9.5], [3, 10.5]])),
                                    ("t.jsonl", '{"id":1,"v":null}\n', '{"id":2,"v":9.5}\n{"id":3,"v":10.5}\n'),
                                    ("t.json", '[{"v":null}]', '[{"v":9.5},{"v":10.5}]'),
                                    ("t.csv", MONDAY, TUESDAY),
                                    ("t.csv", '"id","v"\n"1",""\n', '"id","v"\n"2","9.5"\n"3","10.5"\n')):
            with self.subTest(first):
                self.sql("DROP TABLE IF EXISTS t")
                for content in (first, first, second):
                    self.load(content, "--append", name=name)
                self.assertEqual((self.largest(), self.sql("SELECT count(*), count(v) FROM t")), ("10.5", "4|2"))

    def test_the_column_gets_the_type_of_a_fresh_load(self):
        def types():
            return [column["type"] for column in self.load(later, "--append", "--dry-run", name="t.xlsx")["plan"]["columns"]]

        names = ["id", "day", "flag", "code", "amount", "hours"]
        later = workbook(s=[names, [2, styled(46106, DATE), True, "007", 5, styled(1.5625, DURATION)]])
        self.load(later, name="t.xlsx")
        fresh = types(), self.rows()
        self.sql("DROP TABLE t")
        self.write("in.xlsx", workbook(t=[names], people=[["name", "age"], ["Ann", 3]]))
        self.copy("in.xlsx", self.url)
        self.sql("CREATE VIEW seen AS SELECT id, amount FROM t; CREATE INDEX by_id ON t (id)")
        self.load(later, "--append", name="t.xlsx")
        self.assertEqual((types(), self.sql("SELECT * FROM t WHERE id = 2")), fresh)
        self.load("id,amount\n3,10.25\n", "--append")
        self.assertEqual(self.sql("SELECT max(amount) FROM seen"), "10.25")

    def test_a_column_that_is_added_later_waits_too(self):
        for statement in ("CREATE TABLE t (id int)", None):
            with self.subTest(statement):
                self.sql("DROP TABLE IF EXISTS t")
                self.sql(statement) if statement else self.load("id\n0\n")
                self.load(QUOTED, "--append")
                self.load(TUESDAY, "--append")
                self.assertEqual(self.sql("SELECT max(v) FROM t WHERE id > 1"), "10.5")

    def test_a_table_from_a_header_gets_all_its_types(self):
        self.write("in/people.csv", "id,name,city,country\n1,Ann,Oslo,NO\n")
        self.write("in/t.csv", "id,v\n")
        self.copy("in", self.url, "--upsert", "--key", "id")
        self.write("in/t.csv", "id,v\n9,9.5\n10,10.5\n")
        self.copy("in", self.url, "--upsert", "--key", "id")
        self.assertEqual(self.sql("SELECT max(id), max(v) FROM t"), "10|10.5")

    def test_text_stays_text(self):
        steps = {"the user's column": [lambda: self.sql("CREATE TABLE t (id int, v text)"), lambda: self.load(QUOTED)],
                 "--type": [lambda: self.load(QUOTED, "--type", "v=text")],
                 "a later --type": [lambda: self.load(QUOTED), lambda: self.load(QUOTED, "--append", "--type", "v=text")],
                 "earlier text": [lambda: self.load(QUOTED), lambda: self.load("id,v\n1,007\n", "--append"), lambda: self.load(QUOTED, "--replace")]}
        for name, each in steps.items():
            with self.subTest(name):
                self.sql("DROP TABLE IF EXISTS t")
                for step in each:
                    step()
                self.load(TUESDAY, "--append")
                self.assertEqual(self.largest(), "9.5")

    def test_a_later_option_can_choose_the_type(self):
        self.load(QUOTED)
        self.load("id,v\n2,009\n3,010\n", "--append", "--type", "v=bigint")
        self.assertEqual(self.largest(), "10")

    def test_the_value_of_another_writer_is_not_converted(self):
        self.load(QUOTED)
        self.sql("UPDATE t SET v = '007'")
        self.load(TUESDAY, "--append")
        self.assertEqual(self.rows(), "1|007\n2|9.5\n3|10.5")

    def test_a_failed_load_and_a_dry_run_choose_nothing(self):
        self.load(QUOTED)
        self.assertIn("had no values", self.note(self.load("id,v\n2,2026-03-01\n", "--append", "--dry-run")))
        self.refused("id,v\nx,2026-03-01\n", "--append")
        self.load(TUESDAY, "--append")
        self.assertEqual(self.largest(), "10.5")

    def test_a_job_gives_the_same_result(self):
        source = '[source]\nplugin = "file_source"\npaths = ["{0}/*"]\n[sink]\n{1}\n'
        self.write("t.toml", "edition = 4\n" + source.format("t", self.sink()))
        for name, content in (("header.csv", "id,v\n"), ("blank.csv", ""), ("monday.csv", MONDAY), ("null.jsonl", '{"id":0,"v":null}\n'),
                              ("tuesday.csv", TUESDAY)):
            self.write(f"t/{name}", content)
            done = subprocess.run([PROGRAM, "run", "t.toml", "--until-drained", "--strict"], cwd=self.root, capture_output=True, text=True,
                                  env=self.env | {"SLUICE__HTTP__TCP": "false"}, timeout=240, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.copy("t", self.url, "--table", "copied", "--new-files")
        self.assertEqual((self.largest(), self.sql("SELECT max(v) FROM copied")), ("10.5", "10.5"))
        self.assertEqual(self.rows(), self.sql("SELECT * FROM copied ORDER BY 1"))


class ServerUntyped(Untyped):
    def test_a_user_who_may_not_alter_the_table_still_appends(self):
        self.load(QUOTED)
        self.become("appender", "INSERT")
        self.assertIn("may not alter", self.note(self.load(TUESDAY, "--append")))
        self.assertEqual(self.rows(), "1|\n2|9.5\n3|10.5")

    def test_a_default_or_a_check_makes_the_column_the_users(self):
        for change in ("ALTER COLUMN v SET DEFAULT '0'", self.CHECK):
            with self.subTest(change):
                self.sql("DROP TABLE IF EXISTS t")
                self.load(QUOTED)
                self.sql(f"ALTER TABLE t {change}")
                self.load(TUESDAY, "--append")
                self.assertEqual(self.largest(), "9.5")


class Postgres(ServerUntyped, PostgresCase):
    CHECK = "ADD CHECK (v <> 'none')"

    def sink(self):
        return f'plugin = "postgres_sink"\nconnection = "{self.url}"'

    def test_a_view_that_needs_text_stops_the_load_with_a_hint_that_works(self):
        self.load(QUOTED)
        self.sql("CREATE VIEW loud AS SELECT upper(v) FROM t")
        self.assertIn("--type 'v=text'", self.refused(TUESDAY, "--append"))
        self.copy("t.csv", self.url, "--append", "--type", "v=text")
        self.assertEqual(self.rows(), "1|\n2|9.5\n3|10.5")


class Mysql(ServerUntyped, MysqlCase):
    CHECK = "MODIFY v longtext CHECK (v <> 'none')"

    def sink(self):
        return f'plugin = "mysql_sink"\nurl = {json.dumps(self.url)}'


class Sqlite(Untyped, SqliteCase):
    def sink(self):
        return f'plugin = "sqlite_sink"\npath = "{self.url}"'


if __name__ == "__main__":
    main()
