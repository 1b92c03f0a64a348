# SPDX-License-Identifier: Apache-2.0
"""A table keeps its name while its input gains and loses members, and an empty member is an empty table."""
import shutil
import subprocess

from tests.integration.copy.daily_cases import DailyHelpers
from tests.integration.copy.load_cases import LEDGER
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import archive, workbook
from tests.support.catalogue import PASSWORD
from tests.support.command_line import PROGRAM, main

NOTES = [["topic", "remark"], ["total", "with tax"]]
NOTES_CSV = "topic,remark\ntotal,with tax\n"
PEOPLE_CSV = "id,name,city,country\n7,Ann,Oslo,NO\n"
TIMETABLE = {"routes.txt": "route_id,route_type\n7,3\n8,3\n", "stops.txt": "stop_id,stop_name\n1,Main Street\n2,Park\n"}
TRANSFERS = "from_stop,to_stop,kind\n"


def orders(*numbers):
    return [["id", "v"], *([number, "a"] for number in numbers)]


def orders_csv(*numbers):
    return "id,v\n" + "".join(f"{number},a\n" for number in numbers)


class Helpers(DailyHelpers):
    def ids(self):
        """The ids in each table, or the number of its rows if it has the notes."""
        names = [name for name in self.tables() if not name.startswith("sluice_")]
        return {name: self.sql(f"SELECT {'count(*)' if 'notes' in name else 'id'} FROM {name} ORDER BY 1").split() for name in names}

    def book(self, *options, **sheets):
        self.write("t.xlsx", workbook(**sheets))
        return self.copy("t.xlsx", self.url, *options)

    def folder(self, files, *options):
        shutil.rmtree(self.root / "t", ignore_errors=True)
        for name, content in files.items():
            self.write(f"t/{name}", content)
        return self.copy("t", self.url, *options)

    def start_over(self):
        for name in self.tables():
            self.sql(f"DROP TABLE {name}")

    def skipped(self, summary):
        return "; ".join(f"{each['file']}: {each['reason']}" for each in summary["input"]["skipped"])


class Names(Helpers):
    """Runs on each database."""

    def test_a_workbook_gains_a_sheet_in_every_mode(self):
        for options, expected in ((["--replace"], ["2", "3"]), (["--append"], ["1", "2", "2", "3"]), (["--upsert", "--key", "id"], ["1", "2", "3"])):
            with self.subTest(options):
                self.start_over()
                notes = [["id", "topic", "remark", "author"], [1, "total", "with tax", "Ann"]]
                self.book(*options, orders=orders(1, 2))
                summary = self.book(*options, notes=notes, orders=orders(2, 3))
                self.assertEqual((summary["input"]["tables"], self.skipped(summary)), ({"t": ["orders"], "notes": ["notes"]}, ""))
                self.assertEqual(self.ids(), {"t": expected, "notes": ["1"]})

    def test_a_plain_load_does_not_pass_the_earlier_table(self):
        self.book(orders=orders(1))
        self.write("t.xlsx", workbook(orders=orders(2), notes=NOTES))
        self.assertIn("table t already has rows", self.refusal("t.xlsx", self.url))
        self.assertNotIn("orders", self.tables())

    def test_new_files_load_no_row_twice_while_sheets_come_and_go(self):
        self.book("--new-files", orders=orders(1))
        self.book("--new-files", orders=orders(1, 2), notes=NOTES)
        self.book("--new-files", orders=orders(1, 2, 3), notes=NOTES)
        self.assertEqual(self.book("--new-files", notes=NOTES)["tables"], {"notes": 0})
        self.book("--new-files", orders=orders(1, 2, 3, 4))
        self.assertEqual(self.ids(), {"t": ["1", "2", "3", "4"], "notes": ["1"]})

    def test_a_followed_folder_gains_a_table(self):
        self.write("t/orders-1.csv", orders_csv(1))
        self.follow()
        self.arrives("1|a")
        self.deliver("t/notes.csv", NOTES_CSV)
        self.until(lambda: "notes" in self.tables(), "the notes")
        (self.root / "t/orders-1.csv").unlink()
        self.deliver("t/orders-2.csv", orders_csv(2))
        self.arrives("1|a\n2|a")
        self.stop()
        self.assertEqual(self.ids(), {"t": ["1", "2"], "notes": ["1"]})

    def test_a_workbook_loses_sheets_until_one_is_left(self):
        self.book("--replace", orders=orders(1), notes=NOTES)
        summary = self.book("--replace", orders=orders(2))
        self.assertEqual(self.ids(), {"orders": ["2"], "notes": ["1"]})
        self.assertRegex(self.skipped(summary), "^notes: .* table notes keeps its earlier rows$")
        self.sql("DROP TABLE notes")
        self.assertEqual((self.skipped(self.book("--replace", orders=orders(3))), self.ids()), ("", {"orders": ["3"]}))

    def test_an_empty_member_is_an_empty_table(self):
        for mode in ([], ["--new-files"]):
            with self.subTest(mode):
                self.start_over()
                self.write("gtfs.zip", archive(TIMETABLE | {"transfers.txt": TRANSFERS, "shapes.txt": ""}))
                self.assertEqual(self.copy("gtfs.zip", self.url, *mode)["tables"], {"routes": 2, "stops": 2, "transfers": 0})
                self.assertEqual(self.sql("SELECT count(from_stop), count(to_stop), count(kind) FROM transfers"), "0|0|0")
        for emptied in (TRANSFERS, ""):
            with self.subTest(emptied):
                self.write("gtfs.zip", archive(TIMETABLE | {"transfers.txt": TRANSFERS + "1,2,9\n2,1,10\n"}))
                self.copy("gtfs.zip", self.url, "--replace")
                self.assertEqual(self.sql("SELECT max(kind) FROM transfers"), "10")
                self.write("gtfs.zip", archive(TIMETABLE | {"transfers.txt": emptied}))
                self.assertEqual(self.skipped(self.copy("gtfs.zip", self.url, "--replace")), "")
                self.assertEqual(self.sql("SELECT count(*) FROM transfers"), "0")


class ServerNames(Names):
    """A test class also supplies `lose_ledger()`, which changes `url` to a user who may do everything but use the ledger."""

    def test_columns_tell_the_sheet_without_the_ledger(self):
        self.lose_ledger("guesser")
        self.book("--replace", orders=orders(1))
        for number in (2, 3):
            self.book("--replace", notes=NOTES, orders=orders(number))
            self.assertEqual(self.ids(), {"t": [str(number)], "notes": ["1"]})
        self.write("t.xlsx", workbook(orders=orders(4), notes=NOTES, returns=orders(5)))
        self.assertIn("not clear which of them continues table t", self.refusal("t.xlsx", self.url, "--replace"))
        self.assertEqual(self.ids(), {"t": ["3"], "notes": ["1"]})

    def test_a_last_sheet_needs_its_name_without_the_ledger(self):
        self.lose_ledger("namer")
        self.book("--replace", orders=orders(1), notes=NOTES)
        self.write("t.xlsx", workbook(orders=orders(2)))
        self.assertRegex(self.refusal("t.xlsx", self.url, "--replace"), "(?s)table t or in orders.*--table")
        self.copy("t.xlsx", self.url, "--replace", "--table", "orders")
        self.assertEqual(self.ids(), {"orders": ["2"], "notes": ["1"]})


class Postgres(ServerNames, PostgresCase):
    def lose_ledger(self, user):
        self.sql(f"CREATE TABLE {LEDGER} (entry int); CREATE USER {user} PASSWORD '{PASSWORD}'; GRANT CREATE ON SCHEMA public TO {user}")
        self.url = f"postgres://{user}:{PASSWORD}@localhost/shop"


class Mysql(ServerNames, MysqlCase):
    def lose_ledger(self, user):
        self.sql(f"CREATE USER {user} IDENTIFIED BY '{PASSWORD}'")
        for table in ("t", "orders", "notes", "returns"):
            self.sql(f"GRANT ALL ON shop.{table} TO {user}")
        self.url = self.url.replace("//sluice:", f"//{user}:")


class Sqlite(Names, SqliteCase):
    pass


class Rules(Helpers, SqliteCase):
    """What does not depend on the database."""

    def test_the_name_of_a_sheet_tells_it_from_its_twins(self):
        self.book("--replace", january=orders(1))
        self.book("--replace", february=orders(3), january=orders(2))
        self.assertEqual(self.ids(), {"t": ["2"], "february": ["3"]})
        self.assertIn("table t keeps its earlier rows", self.skipped(self.book("--replace", february=orders(4), march=orders(5))))
        self.book("--replace", march=orders(6))
        self.assertEqual(self.ids(), {"t": ["2"], "february": ["4"], "march": ["6"]})

    def test_the_columns_tell_a_renamed_sheet(self):
        self.book("--replace", monday=orders(1))
        self.book("--replace", notes=NOTES, tuesday=orders(2))
        self.book("--replace", notes=NOTES, wednesday=[["id", "v", "more"], [3, "a", "b"]])
        self.assertEqual(self.ids(), {"t": ["3"], "notes": ["1"]})

    def test_a_load_stops_if_nothing_tells_the_sheet(self):
        self.book("--replace", january=orders(1))
        for sheets in ({"february": orders(2), "march": orders(3)}, {"notes": NOTES, "people": [["name", "age"], ["Ann", 3]]}):
            self.write("t.xlsx", workbook(**sheets))
            self.assertIn("not clear which of them continues table t", self.refusal("t.xlsx", self.url, "--replace"))
        self.assertEqual(self.ids(), {"t": ["1"]})
        self.sql("ALTER TABLE t RENAME TO february")
        self.book("--replace", february=orders(2), march=orders(3))
        self.assertEqual(self.ids(), {"february": ["2"], "march": ["3"]})

    def test_a_new_sheet_with_the_name_of_the_table_gets_another(self):
        self.book("--replace", orders=orders(1))
        for number in (2, 3):
            self.book("--replace", t=[["id", "topic", "remark", "author"], [9, "a", "b", "c"]], orders=orders(number))
            self.assertEqual(self.ids(), {"t": [str(number)], "t_2": ["9"]})

    def test_a_named_table_keeps_its_sheet(self):
        self.book("--replace", "--table", "sales", orders=orders(1))
        summary = self.book("--replace", "--table", "sales", notes=NOTES, orders=orders(2))
        self.assertEqual((self.ids(), self.skipped(summary)), ({"sales": ["2"]}, "notes: --table does not select it"))
        self.assertIn("does not select among them", self.refusal("t.xlsx", self.url, "--replace", "--table", "sails", code=2))

    def test_a_table_of_the_users_choice_is_not_taken_over(self):
        self.book("--table", "backup", orders=orders(1))
        self.assertEqual(self.skipped(self.book("--replace", orders=orders(2), notes=NOTES)), "")
        self.assertEqual(self.ids(), {"backup": ["1"], "orders": ["2"], "notes": ["1"]})

    def test_a_users_table_with_the_same_name_is_not_taken_over(self):
        self.sql("CREATE TABLE orders (id int, v text); INSERT INTO orders VALUES (9, 'mine')")
        self.book("--replace", orders=orders(1))
        self.assertEqual(self.ids(), {"orders": ["9"], "t": ["1"]})
        self.start_over()
        self.sql("CREATE TABLE t (id int, v text); INSERT INTO t VALUES (9, 'mine')")
        self.assertIn("table t: it keeps its rows", self.skipped(self.book("--replace", orders=orders(1), notes=NOTES)))
        self.assertEqual(self.ids(), {"t": ["9"], "orders": ["1"], "notes": ["1"]})

    def test_a_workbook_that_has_moved_or_is_piped_keeps_its_table(self):
        self.book("--replace", orders=orders(1))
        self.write("tuesday/t.xlsx", workbook(notes=NOTES, orders=orders(2)))
        self.copy("tuesday/t.xlsx", self.url, "--replace")
        for content in (workbook(january=orders(3)), workbook(february=orders(5), january=orders(4))):
            subprocess.run([PROGRAM, "copy", "-", self.url, "--table", "piped", "--replace"], cwd=self.root, env=self.env, input=content,
                           capture_output=True, check=True)
        self.assertEqual(self.ids(), {"t": ["2"], "notes": ["1"], "piped": ["4"]})

    def test_an_archive_gains_and_loses_a_member(self):
        for number, others in enumerate(({}, {"a-notes.csv": NOTES_CSV}, {})):
            self.write("t.zip", archive({"orders.csv": orders_csv(number)} | others))
            self.copy("t.zip", self.url, "--replace", "--snake-case")
        self.assertEqual(self.ids(), {"t": ["2"], "a_notes": ["1"]})

    def test_the_files_of_a_folder_stay_together(self):
        files = {"monday.csv": orders_csv(1), "tuesday.csv": orders_csv(2)}
        self.folder(files, "--new-files")
        files |= {"notes.csv": NOTES_CSV, "wednesday.csv": orders_csv(3)}
        self.assertEqual(self.folder(files, "--new-files")["tables"], {"t": 1, "notes": 1})
        self.folder(files, "--replace")
        self.assertEqual(self.ids(), {"t": ["1", "2", "3"], "notes": ["1"]})

    def test_the_files_of_a_folder_stay_apart(self):
        self.folder({"colors.csv": orders_csv(1), "sizes.csv": orders_csv(2), "notes.csv": NOTES_CSV}, "--replace")
        self.folder({"colors.csv": orders_csv(3), "sizes.csv": orders_csv(4)}, "--replace")
        self.folder({"sizes.csv": orders_csv(5)}, "--append")
        self.assertEqual(self.ids(), {"colors": ["3"], "sizes": ["4", "5"], "notes": ["1"]})

    def test_one_workbook_of_a_folder_gains_a_sheet(self):
        files = {"day1.xlsx": workbook(Sheet1=orders(1))}
        self.folder(files, "--new-files")
        self.folder(files | {"day2.xlsx": workbook(Sheet1=orders(2), notes=NOTES)}, "--new-files")
        self.assertEqual(self.ids(), {"t": ["1", "2"], "notes": ["1"]})
        self.start_over()
        people = {"people.csv": PEOPLE_CSV}
        self.folder(people | {"orders.xlsx": workbook(Sheet1=orders(1))}, "--replace")
        self.folder(people | {"orders.xlsx": workbook(Sheet1=orders(2), notes=NOTES)}, "--replace")
        self.assertEqual(self.ids(), {"orders": ["2"], "people": ["7"], "notes": ["1"]})

    def test_a_dry_run_shows_the_earlier_name(self):
        self.book(orders=orders(1))
        self.assertEqual(list(self.book("--replace", "--dry-run", orders=orders(2), notes=NOTES)["loads"]), ["t", "notes"])
        self.assertEqual(self.ids(), {"t": ["1"]})

    def test_an_exported_table_is_not_left_behind(self):
        self.write("t.xlsx", workbook(orders=orders(1)))
        self.copy("t.xlsx", "out", "--format", "jsonl")
        self.write("t.xlsx", workbook(orders=orders(2), notes=NOTES))
        self.assertIn("continues table t", self.refusal("t.xlsx", "out", "--format", "jsonl", "--replace"))
        shutil.rmtree(self.root / "out/t")
        self.copy("t.xlsx", "out", "--format", "jsonl", "--replace")
        self.write("t.xlsx", workbook(orders=orders(3)))
        self.assertIn("table orders: it keeps its rows", self.skipped(self.copy("t.xlsx", "out", "--format", "jsonl", "--replace")))

    def test_a_short_file_takes_the_format_of_its_siblings(self):
        for name, content, rows in (("transfers", "from_stop,to_stop", 0), ("levels", "\ufefflevel\r\n", 0), ("fares", "Fare name,Fare zone\n", 0),
                                    ("agency", "agency_name, agency_url\nCity Lines, http://example.com\n", 1)):
            with self.subTest(name):
                self.start_over()
                self.assertEqual(self.folder(TIMETABLE | {f"{name}.txt": content})["tables"], {"routes": 2, "stops": 2, name: rows})
                self.assertIn(name, self.tables())
        self.start_over()
        self.assertEqual(self.folder({"1.txt": "id\tv\n", "2.txt": "id\tv\n1\ta\n2\tb\n", "3.txt": ""})["tables"], {"t": 2})

    def test_a_file_without_bytes_empties_only_its_own_table(self):
        self.folder({"orders.csv": orders_csv(1), "notes.csv": NOTES_CSV})
        self.folder({"orders.csv": orders_csv(2), "notes.csv": ""}, "--append")
        self.assertEqual(self.ids(), {"orders": ["1", "2"], "notes": ["1"]})
        self.sql("CREATE TABLE users (id int); INSERT INTO users VALUES (9)")
        empty = dict.fromkeys(("orders-2.csv", "notes.csv", "new.csv", "users.csv"), "")
        self.folder({"orders.csv": orders_csv(3), "people.csv": PEOPLE_CSV} | empty, "--replace", "--type", "v=text")
        self.assertEqual(self.ids(), {"orders": ["3"], "people": ["7"], "notes": ["0"], "users": ["9"]})

    def test_new_files_notice_that_the_only_file_of_a_table_has_lost_its_bytes(self):
        files = {"orders.csv": orders_csv(1), "notes.csv": NOTES_CSV}
        self.folder(files, "--new-files")
        self.write("t/notes.csv", "")
        self.assertRegex(self.finish(self.start("t", self.url, "--new-files"), 1)[1], "notes.csv: it has changed")
        self.start_over()
        self.folder(files, "--new-files", "--file-column", "file")
        self.write("t/notes.csv", "")
        self.copy("t", self.url, "--new-files", "--file-column", "file")
        self.assertEqual(self.ids(), {"orders": ["1"], "notes": ["0"]})

    def test_a_new_file_joins_its_kin_while_the_other_tables_have_no_files(self):
        for first, second in (("orders/part-1.csv", "orders/part-2.csv"), ("orders_eu.csv", "orders_asia.csv")):
            with self.subTest(second):
                self.start_over()
                self.folder({"people.csv": PEOPLE_CSV}, "--new-files")
                table, = set(self.folder({"people.csv": PEOPLE_CSV, first: orders_csv(1)}, "--new-files")["tables"]) - {"t"}
                self.folder({first: orders_csv(1), second: orders_csv(2)}, "--new-files")
                self.assertEqual(self.ids(), {"t": ["7"], table: ["1", "2"]})
        self.start_over()
        self.folder({"people/1.csv": PEOPLE_CSV, "orders/part-1.csv": orders_csv(1)}, "--new-files")
        self.folder({"orders/part-2.csv": orders_csv(2)}, "--new-files")
        self.assertEqual(self.ids(), {"people": ["7"], "orders": ["1", "2"]})

    def test_other_files_do_not_take_the_place_of_the_first_tables(self):
        self.folder({"people.csv": PEOPLE_CSV}, "--new-files")
        self.folder({"people.csv": PEOPLE_CSV, "orders_1.csv": orders_csv(1)}, "--new-files")
        self.folder({"orders_2.csv": orders_csv(2)}, "--new-files")
        self.folder({"notes.csv": NOTES_CSV}, "--new-files")
        self.assertEqual(self.ids(), {"t": ["7"], "orders_1": ["1", "2"], "notes": ["1"]})

    def test_a_table_with_its_own_files_is_not_moved_to_an_older_one(self):
        files = {"people.csv": PEOPLE_CSV, "orders_1.csv": orders_csv(1)}
        self.folder(files, "--replace")
        self.folder(files | {"orders_2.csv": orders_csv(2)}, "--replace", "--table", "orders")
        self.folder(files | {"orders_2.csv": orders_csv(3)}, "--replace")
        self.assertEqual(self.ids(), {"people": ["7"], "orders_1": ["1"], "orders": ["1", "3"]})


if __name__ == "__main__":
    main()
