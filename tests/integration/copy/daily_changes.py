# SPDX-License-Identifier: Apache-2.0
"""What loads must do with corrected, half uploaded and late files. A test class supplies `url`, `sql()`, `tables()` and `CASELESS`."""
import json

from tests.integration.copy.daily_cases import DailyHelpers
from tests.integration.copy.load_cases import LEDGER
from tests.integration.copy.workbooks import archive, workbook

LABEL = ("--file-column", "file")
UPSERT = ("--upsert", "--key", "id")
DIRECT = ("--bad-rows", "bad.jsonl")


class Changes(DailyHelpers):
    def labelled(self, *options):
        return self.new_files(*LABEL, *options)

    def stopped(self, *options, label=LABEL):
        """Returns the error of a load that leaves the table as it was."""
        before = self.rows()
        error = self.refusal("t", self.url, "--table", "t", "--new-files", *label, *options)
        self.assertEqual(self.rows(), before)
        return error

    def move(self, old, new):
        (self.root / new).parent.mkdir(exist_ok=True)
        (self.root / old).rename(self.root / new)

    def values(self):
        return self.sql("SELECT id, v FROM t ORDER BY id, v").split()

    def make_ledger_released(self):
        """Removes what releases up to 0.5 did not record."""
        for entry, text in (line.split("|", 1) for line in self.sql(f"SELECT entry, details FROM {LEDGER}").splitlines()):
            details = {name: value for name, value in json.loads(text).items() if name not in ("column", "labels", "count", "first_name")}
            self.sql(f"UPDATE {LEDGER} SET details = '{json.dumps(details)}' WHERE entry = {entry}")

    def test_a_corrected_file_replaces_its_rows(self):
        name = "t/o'dd %s {0} $$ \\ \u00e9.csv"
        self.write(name, "id,v\n1,a\n2,b\n")
        self.write("t/b.csv", "id,v\n3,c\n")
        self.labelled()
        for number, options in enumerate([(), DIRECT, ()]):
            self.write(name, f"id,v\n1,x{number}\n4,d\n")
            self.assertEqual((self.labelled(*options), self.labelled()), ((2, 1), (0, 2)))
            self.assertEqual(self.values(), [f"1|x{number}", "3|c", "4|d"])
        self.assertEqual(self.sql(f"SELECT count(*), sum(row_count) FROM {LEDGER}"), "2|3")
        self.assert_clean()

    def test_a_failed_correction_keeps_the_rows(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.write("t/b.csv", "id,v\n2,b\n")
        self.labelled("--key", "id")
        self.write("t/a.csv", "id,v\n2,taken\n")
        self.stopped()
        self.write("t/a.csv", "id,v\n1,c\n")
        self.assertEqual(self.copy("t", self.url, "--new-files", *LABEL, "--dry-run")["plan"]["rows"], 1)
        self.assertEqual((self.values(), self.labelled(), self.values()), (["1|a", "2|b"], (1, 1), ["1|c", "2|b"]))

    def test_a_file_with_bad_rows_can_be_corrected(self):
        self.write("t/a.csv", "id,v\n1,a\n2,b,surplus\n3,c\n")
        self.labelled(*DIRECT)
        self.write("t/a.csv", "id,v\n1,a\n2,b\n3,c\n")
        self.assertEqual((self.labelled(), self.values()), ((3, 0), ["1|a", "2|b", "3|c"]))

    def test_a_grown_file_keeps_its_rows(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled()
        self.sql("UPDATE t SET v = 'seen'")
        self.grow("t/a.csv", "2,b\n3,12")
        self.assertEqual((self.labelled(), self.values()), ((2, 0), ["1|seen", "2|b", "3|12"]))
        self.grow("t/a.csv", "34\n")
        self.assertEqual((self.labelled(), self.values()), ((3, 0), ["1|a", "2|b", "3|1234"]))

    def test_a_file_that_has_lost_all_rows_deletes_them(self):
        files = {"t/a.csv": ("id,v\n1,a\n", "id,v\n"), "t/b.jsonl": ('{"id": 2, "v": "b"}\n', ""),
                 "t/c.xlsx": (workbook(s=[["id", "v"], [3, "c"]]), workbook(s=[["id", "v"]]))}
        self.write("t/d.csv", "id,v\n4,d\n")
        for name, (content, _) in files.items():
            self.write(name, content)
        self.labelled()
        for gone, (name, (_, content)) in enumerate(files.items(), 1):
            self.write(name, content)
            self.assertIn("has changed", self.stopped(label=()))
            self.assertIn(f"Deleted the rows of {name[2:]}", self.finish(self.start("t", self.url, "--new-files", *LABEL))[0])
            self.assertEqual(self.values(), ["1|a", "2|b", "3|c", "4|d"][gone:])
        for name, (content, _) in files.items():
            self.write(name, content)
        self.assertEqual((self.labelled(), self.values()), ((3, 1), ["1|a", "2|b", "3|c", "4|d"]))
        self.assert_clean()

    def test_a_renamed_file_replaces_the_rows_of_its_old_name(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled()
        self.move("t/a.csv", "t/b.csv")
        self.grow("t/b.csv", "2,b\n")
        self.labelled()
        self.move("t/b.csv", "t/done/c.csv")
        self.assertEqual((self.labelled(), self.rows()), ((0, 1), "1|a|a.csv\n2|b|b.csv"))
        self.deliver("t/done/c.csv", "id,v\n1,c\n")
        self.assertEqual((self.labelled(), self.rows()), ((1, 0), "1|c|done/c.csv"))
        self.move("t/done/c.csv", "t/d.csv")
        self.write("t/d.csv", "id,v\n1,d\n")
        self.assertIn("d.csv: it has changed", self.stopped(label=()))
        self.assertEqual((self.labelled(), self.rows()), ((1, 0), "1|d|d.csv"))

    def test_files_that_have_had_one_name_are_replaced_together(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled()
        self.move("t/a.csv", "t/monday.csv")
        self.write("t/a.csv", "id,v\n2,b\n")
        self.labelled()
        self.write("t/a.csv", "id,v\n2,c\n")
        self.move("t/monday.csv", "away.csv")
        self.assertIn("the same file name, a.csv,", self.stopped())
        self.move("away.csv", "t/monday.csv")
        self.assertEqual((self.labelled(), self.rows()), ((2, 0), "1|a|monday.csv\n2|c|a.csv"))
        self.write("t/a.csv", "id,v\n2,d\n")
        self.assertEqual((self.labelled(), self.rows()), ((1, 1), "1|a|monday.csv\n2|d|a.csv"))

    def test_the_rows_of_an_overwritten_rotation_stay(self):
        for number in range(3):
            if number > 0:
                self.move("t/a.csv", "t/old.csv")
            self.write("t/a.csv", f"id,v\n{number},a\n")
            self.assertEqual(self.labelled(*DIRECT)[0], 1)
        self.write("t/a.csv", "id,v\n2,b\n")
        self.assertIn("the same file name", self.stopped())

    def test_a_rotation_outside_the_pattern_is_no_correction(self):
        self.write("t.csv", "id,v\n1,a\n")
        self.new_files(*LABEL, source="t.csv")
        self.write("t.csv.1", "id,v\n1,a\n")
        self.write("t.csv", "")
        self.assertEqual((self.new_files(*LABEL, source="t.csv")[0], self.values()), (0, ["1|a"]))
        self.write("t.csv", "id,v\n2,b\n")
        self.assertIn("t.csv.1 has its earlier rows", self.refusal("t.csv", self.url, "--new-files", *LABEL))
        self.assertEqual((self.new_files(*LABEL, source="t.csv*"), self.values()), ((1, 1), ["1|a", "2|b"]))

    def test_names_that_differ_in_case_are_two_files(self):
        self.sql(f"CREATE TABLE t (id int, v text, file {self.CASELESS})")
        self.write("t/a.csv", "id,v\n1,a\n")
        self.write("t/A.csv", "id,v\n2,b\n")
        self.labelled()
        self.write("t/a.csv", "id,v\n1,c\n")
        self.assertEqual((self.labelled(), self.values()), ((1, 1), ["1|c", "2|b"]))

    def test_rows_that_do_not_name_their_file_stop_the_load(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.new_files()
        self.grow("t/a.csv", "2,b\n")
        self.labelled()
        self.write("t/a.csv", "id,v\n1,c\n")
        self.assertRegex(self.stopped(), "a.csv: it has changed.*--replace.*--file-column")
        self.copy("t", self.url, "--replace", *LABEL)
        self.write("t/a.csv", "id,v\n1,d\n")
        self.assertIn("pass --file-column file", self.stopped(label=()))
        for statement in "UPDATE t SET file = 'other'", "UPDATE t SET file = 'a.csv'; INSERT INTO t VALUES (9, 'mine', 'a.csv')":
            self.sql(statement)
            self.assertIn("cannot replace its rows", self.stopped())
        self.sql("DELETE FROM t WHERE id = 9")
        self.assertEqual((self.labelled(), self.values()), ((1, 0), ["1|d"]))

    def test_the_table_confirms_the_entries_of_an_earlier_release(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.new_files()
        self.write("t/b.csv", "id,v\n2,b\n")
        self.labelled()
        self.make_ledger_released()
        self.write("t/b.csv", "id,v\n2,c\n")
        self.assertEqual((self.labelled(), self.values()), ((1, 1), ["1|a", "2|c"]))
        self.write("t/a.csv", "id,v\n1,d\n")
        self.assertIn("cannot replace its rows", self.stopped())

    def test_a_correction_deletes_no_row_that_another_refers_to(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v text, file text)")
        for action in "ON DELETE CASCADE", "ON DELETE SET NULL", "":
            with self.subTest(action):
                self.sql(f"DROP TABLE IF EXISTS child; DELETE FROM t; CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES t (id) {action})")
                self.write("t/a.csv", "id,v\n1,a\n2,b\n")
                self.write("t/b.csv", "id,v\n3,c\n")
                self.labelled()
                self.sql("INSERT INTO child VALUES (1)")
                self.write("t/b.csv", "id,v\n3,d\n")
                self.labelled()
                self.write("t/a.csv", "id,v\n2,e\n")
                for options in (), DIRECT, UPSERT:
                    self.assertRegex(self.stopped(*options), "a.csv has changed, but rows of .*child.* refer")
                self.write("t/a.csv", "id,v\n1,e\n")
                self.labelled(*UPSERT)
                self.assertEqual((self.values(), self.sql("SELECT id FROM child")), (["1|e", "3|d"], "1"))

    def test_a_correction_does_not_cascade_into_another_file(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v int, file text, FOREIGN KEY (v) REFERENCES t (id) ON DELETE CASCADE)")
        self.write("t/a.csv", "id,v\n1,1\n2,1\n")
        self.labelled()
        self.write("t/a.csv", "id,v\n1,1\n3,1\n")
        self.write("t/b.csv", "id,v\n4,3\n")
        self.assertEqual((self.labelled(), self.values()), ((3, 0), ["1|1", "3|1", "4|3"]))
        self.write("t/a.csv", "id,v\n1,1\n3,3\n")
        self.assertIn("refer to rows of table t", self.stopped())

    def test_a_follow_replaces_the_rows_of_an_edited_workbook(self):
        self.write("t/a.xlsx", workbook(Monday=[["id", "v"], [1, "a"], [2, "b"]]))
        self.write("t/b.jsonl", '{"id": 3, "v": "c"}\n')
        self.follow(*LABEL)
        self.arrives("1|a\n2|b\n3|c")
        self.deliver("t/a.xlsx", workbook(Tuesday=[["id", "v"], [1, "d"], [2, "b"]]))
        self.until(lambda: self.values() == ["1|d", "2|b", "3|c"], "the correction")
        self.write("t/b.jsonl", "")
        self.until(lambda: "Deleted the rows of b.jsonl" in self.log.read_text(), "the deletion")
        self.stop()
        self.assertEqual(self.values(), ["1|d", "2|b"])

    def test_a_follow_stops_at_a_changed_file(self):
        self.write("t/a.csv", "id,v\n1,a\n2,b\n")
        self.follow()
        self.arrives("1|a\n2|b")
        self.deliver("t/a.csv", "id,v\n1,c\n2,b\n")
        self.until(lambda: "a.csv: it has changed" in self.log.read_text(), "the error")
        self.stop(code=1)
        self.assertEqual(self.values(), ["1|a", "2|b"])

    def test_a_follow_finds_an_edit_beside_new_rows_and_a_backup(self):
        def follow_once(text):
            self.write("t.csv", "id,v\n" + text)
            self.follow(*LABEL, source="t.csv")
            self.until(lambda: "Copied" in self.log.read_text(), "the round")
            self.stop()
            return self.sql("SELECT count(*), max(v) FROM t")

        rows = "".join(f"{number},a\n" for number in range(1, 40_000))
        self.assertEqual(follow_once("0,a\n" + rows), "40000|a")
        self.assertEqual(follow_once("0,b\n" + rows + "40000,a\n"), "40001|b")
        self.move("t.csv", "t.csv~")
        self.assertEqual(follow_once("0,c\n"), "1|c")

    def test_a_renamed_sheet_is_the_same_file(self):
        rows = [["id", "v"], [1, "a"]]
        self.write("t/a.xlsx", workbook(first=rows))
        self.new_files()
        self.make_ledger_released()
        self.deliver("t/a.xlsx", workbook(second=rows))
        self.assertEqual(self.new_files(), (0, 1))
        self.move("t/a.xlsx", "t/b.xlsx")
        self.write("t/b.xlsx", workbook(third=[*rows, [2, "b"]]))
        self.assertEqual((self.new_files(), self.values()), ((1, 0), ["1|a", "2|b"]))
        self.deliver("t/b.xlsx", workbook(fourth=[["id", "v"], [1, "c"], [2, "b"]]))
        self.assertIn("has changed", self.stopped(label=()))

    def test_an_untouched_workbook_of_an_earlier_release_is_known(self):
        self.write("t/a.xlsx", workbook(first=[["id", "v"], [1, "a"]]))
        self.new_files()
        self.make_ledger_released()
        # That release made another text of the cells.
        self.sql(f"UPDATE {LEDGER} SET digest = '1', bytes = bytes + 9")
        self.assertEqual(self.new_files(), (0, 1))
        self.move("t/a.xlsx", "t/done/a.xlsx")
        self.assertEqual(self.new_files(), (0, 1))
        self.write("t/done/a.xlsx", workbook(first=[["id", "v"], [1, "b"]]))
        self.assertIn("has changed", self.stopped(label=()))

    def test_a_range_is_not_taken_for_the_text_of_an_earlier_release(self):
        self.write("t/a.xlsx", workbook(s=[["id", "v"], [1, "a"], [2, "b"]]))
        self.labelled()
        self.make_ledger_released()
        self.labelled("--sheet", "!A1:B2")
        self.assertEqual(self.values(), ["1|a"])

    def test_an_archived_workbook_of_an_earlier_release_stops_the_load(self):
        book = workbook(s=[["id", "v"], [1, "a"]])
        self.write("t/a.xlsx", book)
        self.new_files()
        self.make_ledger_released()
        self.sql(f"UPDATE {LEDGER} SET digest = '1', bytes = bytes + 9")
        (self.root / "t/a.xlsx").unlink()
        self.write("t/done.zip", archive({"a.xlsx": book}))
        self.assertRegex(self.stopped(label=()), "it may be .*t/a.xlsx/s")

    def test_other_ranges_replace_the_rows_of_a_sheet(self):
        self.write("t/a.xlsx", workbook(s=[["id", "v"], [1, "a"], [2, "b"], ["id", "v"], [3, "c"]]))
        self.labelled("--one-table", "--sheet", "s!A1:B3", "--sheet", "s!A4:B5")
        fewer = ("--one-table", "--sheet", "s!A1:B2", "--sheet", "s!A4:B5")
        self.assertIn("has changed", self.stopped(*fewer, label=()))
        self.labelled(*fewer)
        self.assertEqual((self.values(), self.labelled(*fewer)[0]), (["1|a", "3|c"], 0))

    def test_a_blank_or_deleted_sheet_loses_its_rows(self):
        first, second = [["id", "v"], [1, "a"]], [["id", "v"], [2, "b"]]
        self.write("t/b.xlsx", workbook(one=[["id", "v"], [3, "c"]], unused=[]))
        for name, before, after, kept in [
                ("a.xlsx", workbook(one=first, two=second), workbook(one=first, two=[]), ["1|a"]),
                ("a.xlsx", workbook(one=first, two=second), workbook(one=first), ["1|a"]),
                ("a.xlsx", workbook(one=first, two=second), workbook(one=[], two=[]), []),
                ("c.zip", archive({"1.csv": "id,v\n1,a\n", "2.csv": "id,v\n2,b\n"}), archive({"1.csv": "id,v\n1,a\n", "2.csv": ""}), ["1|a"])]:
            self.deliver(f"t/{name}", before)
            self.labelled("--one-table")
            self.assertEqual(self.values(), ["1|a", "2|b", "3|c"])
            self.deliver(f"t/{name}", after)
            self.assertIn("has changed", self.stopped("--one-table", label=()))
            self.labelled("--one-table")
            self.assertEqual((self.values(), self.labelled("--one-table")[0]), ([*kept, "3|c"], 0))

    def test_a_sheet_stays_in_its_table_when_another_comes_or_goes(self):
        def book(number, has_notes):
            return workbook(t=[["id", "v"], [number, "a"]], **{"notes": [["topic", "remark", "author"], [number, "y", "z"]]} if has_notes else {})

        for name, content in ("a", book(1, True)), ("b", book(2, True)), ("c", book(3, False)):
            self.write(f"in/{name}.xlsx", content)
        self.copy("in", self.url, "--new-files", *LABEL)
        self.deliver("in/a.xlsx", book(1, False))
        self.deliver("in/c.xlsx", book(3, True))
        self.copy("in", self.url, "--new-files", *LABEL)
        self.assertEqual((self.values(), self.sql("SELECT id FROM c"), self.sql("SELECT topic FROM notes ORDER BY 1")), (["1|a", "2|a"], "3", "2\n3"))
        self.assertNotIn("a", self.tables())

    def test_a_sheet_that_the_command_leaves_out_keeps_its_rows(self):
        first, second = [["id", "v"], [1, "a"]], [["id", "v"], [2, "b"]]
        self.write("t/a.xlsx", workbook(jan=first, feb=second))
        for sheet in "jan", "feb":
            self.labelled("--sheet", sheet)
        self.deliver("t/a.xlsx", workbook(closed=first, feb=second))
        self.assertEqual((self.labelled("--sheet", "feb")[0], self.values()), (0, ["1|a", "2|b"]))

    def test_a_blank_sheet_empties_its_own_table(self):
        first, second = [["id", "v"], [1, "a"]], [["topic", "remark", "author"], ["x", "y", "z"]]
        for options in (), ("--sheet", "t", "--sheet", "notes"):
            for rows, count in (second, "1"), ([], "0"):
                self.deliver("book.xlsx", workbook(t=first, notes=rows))
                self.copy("book.xlsx", self.url, "--new-files", *LABEL, *options)
                self.assertEqual((self.values(), self.sql("SELECT count(*) FROM notes")), (["1|a"], count))

    def test_unfinished_uploads_are_skipped_and_named(self):
        uploads = {f"b.csv.{suffix}": "id,v\n2,12" for suffix in ("part", "PARTIAL", "filepart", "crdownload", "tmp")}
        uploads |= {"c.xlsx.part": workbook(s=[["id", "v"], [3, "c"]])[:200], "d.csv~tmp123": "id,v\n4,1", "~$a.csv": "id,v\nowner,x\n"}
        for name, content in uploads.items():
            self.write(f"t/{name}", content)
        self.assertRegex(self.finish(self.start("t", self.url, "--new-files"))[0], "Skipped .*b.csv.filepart")
        self.write("t/a.csv", "id,v\n1,a\n")
        for source, *options in ["t"], ["t/*", "--replace"], ["t", *UPSERT], ["t", "--new-files"], ["t", "--one-table", "--replace"]:
            summary = self.copy(source, self.url, "--table", "t", *options)
            self.assertCountEqual([skipped["file"] for skipped in summary["input"]["skipped"]], uploads)
            self.assertEqual(self.values(), ["1|a"])
        self.assertEqual(self.copy("t", "out.csv")["rows"], 1)
        self.grow("t/b.csv.filepart", "34\n")
        self.move("t/b.csv.filepart", "t/b.csv")
        self.assertEqual((self.new_files(), self.values()), ((1, 1), ["1|a", "2|1234"]))

    def test_a_temporary_name_loads_if_the_user_asks_for_it(self):
        self.write("in/a.csv.part", "id,v\n1,a\n")
        self.write("b.zip", archive({"b.tmp": "id,v\n2,b\n3,c\n"}))
        for source, rows in ("in/a.csv.part", 1), ("in/*.part", 1), ("b.zip", 2):
            self.assertEqual(self.copy(source, self.url, "--table", "t", "--replace", "--format", "csv")["rows"], rows)

    def test_a_follow_waits_for_an_upload(self):
        self.write("t/a.csv.part", "id,v\n1,12\n")
        self.follow()
        self.until(lambda: "a.csv.part: it is an unfinished upload" in self.log.read_text(), "the note")
        self.deliver("t/b.csv", "id,v\n2,b\n")
        self.arrives("2|b")
        self.write("t/a.csv.part", "id,v\n1,1234\n")
        self.move("t/a.csv.part", "t/a.csv")
        self.arrives("1|1234\n2|b")
        self.stop()
        self.assertEqual(self.log.read_text().count("unfinished upload"), 1)

    def test_an_older_file_does_not_overwrite_a_newer_row(self):
        self.write("t/day-1.csv", "id,v\n0,first\n")
        self.write("t/day-10.csv", "id,v\n1,newer\n2,newer\n")
        self.new_files(*UPSERT)
        for options, text in ((), "1,late\n3,late\n"), (DIRECT, "2,late\n3,late\n"), ((), "2,late\n3,late\n1,grown\n"):
            self.write("t/day-9.csv", "id,v\n" + text)
            self.assertEqual(self.new_files(*UPSERT, *options)[1], 1)
            self.assertEqual(self.values(), ["0|first", "1|newer", "2|newer", "3|late"])
        self.write("t/day-11.csv", "id,v\n1,newest\n")
        self.assertEqual((self.new_files(*UPSERT), self.values()[1]), ((1, 3), "1|newest"))

    def test_names_sort_by_their_dates(self):
        for number, names in enumerate([
                ("30-12-2025", "31-12-2025", "01-01-2026"), ("12-30-2025", "12-31-2025", "01-01-2026"), ("30032026", "31032026", "01042026"),
                ("11.03.2026", "12.03.2026", "01.04.2026"), ("30-03-26", "31-03-26", "01-04-26"), ("26-03-30", "26-03-31", "26-04-01"),
                ("Feb 2026", "March 2026", "April 2026"), ("30 Dec 2025", "31 Dec 2025", "1 Jan 2026"), ("feb", "mar", "apr"),
                ("11_2025", "12_2025", "01_2026"), ("2026_03_30_1930", "2026_03_31_1930", "2026_04_01_1929"),
                ("30-03-2026-10-30", "31-03-2026-10-30", "01-04-2026-10-20"), ("30-Mar-2026_0930", "31-Mar-2026_0930", "01-Apr-2026_0930"), ("30.3.2026_0930", "31.3.2026_0930", "1.4.2026_0930"),
                ("Nov-25", "Dec-25", "Jan-26"), ("30-Dec", "31-Dec", "01-Jan"), ("20251230", "20251231", "20260101"),
                ("10051999", "10052000", "10052100")]):
            with self.subTest(names):
                first, late, last = (f"in{number}/sales-{name}.csv" for name in names)
                for name, rows in (first, "1,first\n2,first\n"), (last, "1,last\n"), (late, "1,late\n2,late\n"):
                    self.write(name, "id,v\n" + rows)
                    self.copy(f"in{number}", self.url, "--table", f"t{number}", "--new-files", *UPSERT)
                self.copy(f"in{number}", self.url, "--table", f"fresh{number}", *UPSERT)
                for table in f"t{number}", f"fresh{number}":
                    self.assertEqual(self.sql(f"SELECT v FROM {table} ORDER BY id").split(), ["last", "late"])

    def test_an_older_file_stops_if_a_newer_one_is_gone(self):
        self.write("t/2.csv", "id,v\n1,newer\n")
        self.new_files(*UPSERT)
        self.move("t/2.csv", "away.csv")
        self.write("t/1.csv", "id,v\n1,late\n")
        self.assertRegex(self.stopped(*UPSERT, label=()), "1.csv: .* rows of 2.csv.*--upsert")
        self.copy("t/1.csv", self.url, "--table", "t", *UPSERT)
        self.write("t/3.csv", "id,v\n2,newest\n")
        self.assertEqual((self.new_files(*UPSERT), self.values()), ((1, 1), ["1|late", "2|newest"]))

    def test_an_older_sheet_does_not_overwrite_a_newer_row(self):
        for value in "a", "b":
            self.write("t/a.xlsx", workbook(Jan=[["id", "v"], [1, "old"], [2, value]], Feb=[["id", "v"], [1, "new"]]))
            self.new_files(*UPSERT, "--one-table")
            self.assertEqual(self.values(), ["1|new", f"2|{value}"])

    def test_an_earlier_day_of_another_series_is_not_newer(self):
        self.write("t/full.csv", "id,v\n1,full\n")
        self.new_files(*UPSERT)
        for day in 1, 2, 3:
            self.write(f"t/us-{day}.csv", f"id,v\n2,us{day}\n")
            self.assertEqual(self.new_files(*UPSERT)[0], 1)
            if day != 2:
                (self.root / f"t/us-{day}.csv").unlink()
            self.write(f"t/eu-{day}.csv", f"id,v\n1,eu{day}\n")
            self.assertEqual((self.new_files(*UPSERT)[0], self.values()), (2 if day == 2 else 1, [f"1|eu{day}", f"2|us{day}"]))

    def test_an_archived_file_is_not_newer(self):
        self.write("t/done/1.csv", "id,v\n1,first\n")
        self.write("t/2.csv", "id,v\n1,second\n")
        self.new_files(*UPSERT)
        self.move("t/2.csv", "t/processed_2.csv")
        self.write("t/3.csv", "id,v\n1,third\n")
        self.assertEqual((self.new_files(*UPSERT), self.values()), ((1, 2), ["1|third"]))

    def test_a_follow_keeps_the_newer_row_while_a_file_is_faulty(self):
        self.write("t/3.csv", "id,v\n1,newer\n")
        self.follow(*UPSERT)
        self.arrives("1|newer")
        self.deliver("t/2.csv", "id,v\n2,a\n3,b,surplus\n")
        self.deliver("t/1.csv", "id,v\n1,late\n4,d\n")
        self.until(lambda: "2.csv line 3" in self.log.read_text(), "the error")
        self.assertEqual(self.values(), ["1|newer"])
        self.deliver("t/2.csv", "id,v\n2,a\n")
        self.arrives("1|newer\n2|a\n4|d")
        self.stop()

    def test_an_upsert_deletes_the_keys_that_a_correction_has_removed(self):
        self.write("t/1.csv", "id,v\n1,old\n")
        self.write("t/3.csv", "id,v\n4,new\n")
        for options in (), DIRECT:
            self.write("t/2.csv", "id,v\n1,a\n2,a\n3,a\n4,a\n")
            self.labelled(*UPSERT, *options)
            self.assertEqual(self.values(), ["1|a", "2|a", "3|a", "4|new"])
            self.write("t/2.csv", "id,v\n3,b\n4,b\n")
            self.labelled(*UPSERT, *options)
            self.assertEqual(self.rows(), "1|old|1.csv\n3|b|2.csv\n4|new|3.csv")

    def test_an_upsert_of_a_correction_keeps_the_other_columns(self):
        self.write("t/a.csv", "id,v\n1,a\n2,b\n")
        self.labelled(*UPSERT)
        self.sql("ALTER TABLE t ADD remark text; UPDATE t SET remark = 'mine'")
        self.write("t/a.csv", "id,v\n1,c\n")
        self.assertRegex(self.stopped(*UPSERT, *DIRECT), "(?s)column remark.*without --bad-rows")
        self.labelled(*UPSERT)
        self.assertEqual(self.rows(), "1|c|a.csv|mine")


class ServerChanges(Changes):
    """A test class also supplies `become()`."""

    def test_a_user_without_a_staging_table_replaces_rows(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.write("t/b.csv", "id,v\n2,b\n")
        self.labelled()
        self.become("corrector", "SELECT, INSERT")
        self.sql(f"GRANT SELECT, INSERT, DELETE ON {LEDGER} TO corrector")
        self.write("t/a.csv", "id,v\n1,c\n")
        self.assertIn("denied", self.stopped())
        self.sql("GRANT DELETE ON t TO corrector")
        self.assertEqual((self.labelled(), self.values()), ((1, 1), ["1|c", "2|b"]))
        self.write("t/a.csv", "id,v\n")
        self.assertEqual((self.labelled()[0], self.values()), (0, ["2|b"]))

    def test_an_upsert_without_a_staging_table_clears_no_column(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled(*UPSERT)
        self.become("upserter", "SELECT, INSERT, UPDATE, DELETE")
        self.sql(f"GRANT SELECT, INSERT, DELETE ON {LEDGER} TO upserter; ALTER TABLE t ADD remark text; UPDATE t SET remark = 'mine'")
        self.write("t/a.csv", "id,v\n1,b\n")
        self.assertIn("column remark", self.stopped(*UPSERT))

    def test_a_key_of_an_unreadable_table_does_not_cascade(self):
        self.sql("""CREATE TABLE t (id int PRIMARY KEY, v text, file text);
                    CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)""")
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled()
        self.become("blind", "SELECT, INSERT, DELETE")
        self.sql(f"GRANT SELECT, INSERT, DELETE ON {LEDGER} TO blind; INSERT INTO child VALUES (1)")
        self.write("t/a.csv", "id,v\n1,b\n")
        process = self.start("t", self.url, "--new-files", *LABEL)
        process.communicate(timeout=240)
        self.assertEqual((self.values(), self.sql("SELECT id FROM child")), (["1|b" if process.returncode == 0 else "1|a"], "1"))
