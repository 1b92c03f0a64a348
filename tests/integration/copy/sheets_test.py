# SPDX-License-Identifier: Apache-2.0
"""The range of a sheet, the option --sheet, and the numbers and durations of a workbook."""
import random
import re
import resource
import shlex
import signal

from tests.integration.copy.daily_cases import DailyHelpers
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import DATE, DURATION, TIME, archive, formula, parts, rows_of, styled, table, workbook
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

ITEMS = [["item", "amount"], ["chair", 10], ["desk", 20]]
REPORT = [["Orders in March"], [], ["id", "v"], [1, "a"], [2, "b"], [], ["Source: the shop"]]


def declared(rows, *tables):
    return archive(parts({"Sheet1": rows_of(rows)}, tables=tables))


def hours(count):
    return styled(count / 24, DURATION)


class SheetHelpers(DailyHelpers):
    def book(self, content, *options):
        self.write("t.xlsx", content)
        return self.copy("t.xlsx", self.url, *options)

    def loaded(self):
        return sorted(name for name in self.tables() if not name.startswith("sluice_"))

    def names(self, result):
        return [column["name"] for column in result["plan"]["columns"]]


class Kinds(SheetHelpers):
    """Runs on each database. SECONDS gives the seconds of a duration."""

    SECONDS = "{}"

    def seconds(self, expression, rest=""):
        return [float(each) for each in self.sql(f"SELECT {self.SECONDS.format(expression)} FROM t {rest}").split()]

    def test_a_declared_table_is_loaded_without_its_totals(self):
        rows = [["Stock"], [None, "item", "amount"], [None, "chair", 10, "cheap"], [None, "desk", 20], [None, "Ergebnis", 30], [], [None, "net"]]
        notes = self.book(declared(rows, table("Stock", "B2:C5", totals=1)))["plan"]["notes"]
        self.assertEqual(self.sql("SELECT * FROM t ORDER BY amount"), "chair|10\ndesk|20")
        self.assertRegex(" ".join(notes), r'^Row 5 has the totals of the Excel table "Stock".* B2:C4.* 3 cells within A1:D7')

    def test_one_option_names_a_sheet_a_range_and_a_table(self):
        book = workbook(Orders=REPORT, Both=[["sku", "units", None, "city"], ["a", 5, None, "Oslo"], [None, None, None, "Rome"]], Odd=[[1, 2], [3]])
        result = self.book(book, "--sheet", "Orders!A3:B5=orders", "--sheet", "Both!A1:B=stock", "--sheet", "both!$D:$D=cities")
        self.assertEqual((result["tables"], self.loaded()), ({"orders": 2, "stock": 1, "cities": 2}, ["cities", "orders", "stock"]))
        self.assertEqual(self.sql("SELECT id, v, units, city FROM orders, stock, cities WHERE id = 2 ORDER BY city"), "2|b|5|Oslo\n2|b|5|Rome")
        self.assertEqual(result["input"]["skipped"], [{"file": "Odd", "reason": "--sheet does not select it"}])
        self.assertEqual(result["loads"]["orders"]["plan"]["notes"], ["The range A3:B5 leaves out the cell A7 below it."])
        self.assertEqual(self.work_directories(), [])

    def test_the_suggested_option_corrects_the_same_table(self):
        rows = [["Counts"], ["day", "north", "south"], *([styled(46100 + n, DATE), n, 2 * n] for n in (5, 7, 9)), ["Gesamt", 21, 42], [], ["* rounded"]]
        (note,) = (each for each in self.book(workbook(Sheet1=rows))["plan"]["notes"] if "--sheet" in each)
        self.assertEqual(note, "Rows 6 to 8 look like totals or notes, but are loaded as data; pass --sheet 'Sheet1!A2:C5=t' to leave them out.")
        self.copy("t.xlsx", self.url, "--replace", "--sheet", "Sheet1!A2:C5=t")
        self.assertEqual((self.sql("SELECT sum(north), max(day) FROM t"), self.loaded()), ("21|2026-03-28", ["t"]))

    def test_a_decimal_has_the_digits_that_excel_shows(self):
        rows = [["id", "price", "count", "big"], [1, 1.1 * 3, 0.1 * 3 * 10, 2**53 + 1], [2, 0.1 + 0.2, 4, 1234567890123456], [3, 2.5, 5, 1]]
        self.assertEqual([column["type"] for column in self.book(workbook(s=rows))["plan"]["columns"]], ["int64", "decimal(38,1)", "int64", "int64"])
        self.assertEqual(self.sql("SELECT count, big FROM t WHERE price IN (3.3, 0.3) ORDER BY id"), "3|9007199254740993\n4|1234567890123456")
        self.copy("t.xlsx", self.url, "--append")
        self.assertEqual(self.sql("SELECT count(*) FROM t WHERE price = 3.3"), "2")
        self.sql("DROP TABLE t; CREATE TABLE t (id int, price numeric(10,2), count int, big bigint)")
        self.copy("t.xlsx", self.url)
        self.assertEqual(self.sql("SELECT id FROM t WHERE price = 3.3 AND count = 3"), "1")

    def test_a_cell_of_spaces_is_null_among_values(self):
        rows = [["id", "n", "day", "spent", "word"], [1, 9, styled(46106, DATE), hours(30), "a"], [2, " ", " ", "  ", " "], [3, 10]]
        self.book(workbook(s=rows))
        self.assertEqual(self.sql("SELECT max(n), count(day), count(spent), count(word) FROM t"), "10|1|1|2")

    def test_a_double_keeps_all_digits(self):
        self.book(workbook(s=[["asked", "tiny"], [1.1 * 3, 1.2345678901234567e-40]]), "--type", "asked=double")
        self.assertEqual([float(each) for each in self.sql("SELECT * FROM t").split("|")], [1.1 * 3, 1.2345678901234567e-40])

    def test_a_duration_sorts_and_adds_up(self):
        self.book(workbook(s=[["id", "spent"], [1, hours(7.5)], [2, styled(0.25, TIME)]]))
        self.book(workbook(s=[["id", "spent"], [3, hours(137.5)], [4, hours(37.5)], [5, hours(-1 / 7200)], [6, hours(1000)], [7, "N/A"]]), "--append")
        self.assertEqual(self.sql("SELECT id FROM t WHERE spent IS NOT NULL ORDER BY spent").split(), ["5", "2", "1", "4", "3", "6"])
        self.assertEqual(self.seconds("sum(spent)"), [1188.5 * 3600 - 0.5])
        self.book(workbook(s=[["id", "spent"], [1, hours(25)]]), "--replace", "--bad-rows", "bad.jsonl")
        self.book(workbook(s=[["id", "spent", "rest"], [2, hours(1), hours(48)]]), "--upsert", "--key", "id")
        self.assertEqual(self.seconds("sum(spent) + sum(rest)"), [74 * 3600])

    def test_the_type_of_durations_suits_later_days(self):
        self.book(workbook(s=[["id", "spent"], [1, hours(30)], [2, "ill"]]))
        self.book(workbook(s=[["id", "spent"], [1, hours(30)]]), "--replace")
        self.book(workbook(s=[["id", "spent"], [2, styled(0.25, TIME)]]), "--append")
        self.book(workbook(s=[["id", "spent", "rest"], [3, None, None]]), "--append")
        self.book(workbook(s=[["id", "rest"], [4, hours(40)], [5, hours(100)]]), "--append")
        self.assertEqual(self.seconds("sum(spent) + max(rest)"), [136 * 3600])

    def test_a_column_of_another_unit_takes_no_seconds(self):
        self.sql("CREATE TABLE t (id int, spent numeric(10,2))")
        self.write("t.xlsx", workbook(s=[["id", "spent"], [1, hours(37.5)]]))
        self.assertIn("spent", self.refusal("t.xlsx", self.url).partition("error")[2])

    def test_a_stray_cell_adds_one_column(self):
        rows = rows_of([["id", None, "v"], [1, None, "a"], [2, None, "b"]]) + '<row r="200"><c r="XFD200"><v>7</v></c></row>'
        result = self.book(archive(parts({"s": rows})))
        self.assertEqual(self.names(result), ["id", "v", "column_16384"])
        self.assertIn("--sheet 's!A1:C3=t'", result["plan"]["notes"][0])
        self.assertEqual(self.sql("SELECT sum(id), sum(column_16384) FROM t"), "3|7")

    def test_an_open_range_serves_daily_workbooks(self):
        def deliver(day, sheet, *rows):
            self.write("part", archive(parts({sheet: rows_of([["Report", day], [], ["id", "v", "remark"], *rows])})))
            (self.root / "part").rename(self.root / f"in/day-{day}.xlsx")

        (self.root / "in").mkdir()
        deliver(1, "As of 1 March", [1, "a", "x"])
        self.follow("--sheet", "!A3:B=t", source="in")
        self.arrives("1|a")
        deliver(2, "As of 2 March", [2, "b"], [3, "c", "y"])
        self.arrives("1|a\n2|b\n3|c")
        self.stop()
        deliver(2, "As of 2 March", [2, "b"], [3, "c", "z"], [4, "d"])
        self.assertEqual(self.copy("in", self.url, "--new-files", "--sheet", "!A3:B=t")["rows"], 1)
        self.assertEqual((self.sql("SELECT * FROM t ORDER BY id"), self.loaded()), ("1|a\n2|b\n3|c\n4|d", ["t"]))


class Postgres(Kinds, PostgresCase):
    SECONDS = "extract(epoch FROM {})"

    def test_an_existing_column_decides(self):
        self.sql("CREATE SCHEMA hr; CREATE TABLE hr.t (exact float8, spent interval, shown text, opens time)")
        rows = [["exact", "spent", "shown", "opens"], [1.1 * 3, hours(37.5), hours(37.5), hours(8)]]
        self.book(workbook(s=rows), "--sheet", "s=hr.t")
        self.assertEqual(self.sql("TABLE hr.t"), "3.3000000000000003|37:30:00|37:30:00|08:00:00")

    def test_a_stopped_load_resumes_only_with_its_ranges(self):
        self.sql("""CREATE TABLE b (id int, v text); CREATE TABLE gate (); INSERT INTO gate DEFAULT VALUES;
                    CREATE FUNCTION pass_gate() RETURNS trigger LANGUAGE plpgsql AS
                      $$ BEGIN WHILE EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NEW; END $$;
                    CREATE TRIGGER gate BEFORE INSERT ON b FOR EACH ROW EXECUTE FUNCTION pass_gate()""")
        self.write("t.xlsx", workbook(Orders=REPORT))
        arguments = ["t.xlsx", self.url, "--append", "--sheet", "Orders!A3:B4=a", "--sheet", "Orders!A3:B5=b"]
        process = self.start(*arguments)
        wait_for(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the second table")
        process.send_signal(signal.SIGKILL)
        self.sql("DELETE FROM gate")
        process.communicate(timeout=240)
        self.assertEqual(self.copy("t.xlsx", self.url, "--append", "--sheet", "Orders!A3:A5=c")["resumed"], False)
        self.copy(*arguments)
        self.assertEqual(self.sql("TABLE a; TABLE b; TABLE c"), "1|a\n1|a\n2|b\n1\n2")


class Mysql(Kinds, MysqlCase):
    pass


class Sqlite(Kinds, SqliteCase):
    pass


class Rules(SheetHelpers, SqliteCase):
    """What does not depend on the destination."""

    def printed(self, content, *options):
        self.write("t.xlsx", content)
        return self.finish(self.start("t.xlsx", "-", *options))[0].splitlines()

    def notes(self, sheets):
        """The notes on each sheet's rows, from one plan."""
        loads = self.book(workbook(**sheets), "--dry-run")["loads"]
        return {name: [note for note in load["plan"]["notes"] if "loaded as" in note] for name, load in loads.items()}

    def test_a_declared_table_that_covers_its_sheet_needs_no_note(self):
        self.assertEqual(self.book(declared(ITEMS, table("Items", "A1:B3")))["plan"]["notes"], [])

    def test_a_declared_table_may_lack_a_header(self):
        for top, cells in (([], "A1:C2"), ([["Title"], []], "A3:C4")):
            book = declared([*top, ["chair", None, "oak"], ["desk", None, "elm"]], table("t", cells, ["item", "count", "wood"], header=0))
            self.assertEqual(self.printed(book), ["item,count,wood", "chair,,oak", "desk,,elm"])

    def test_each_declared_table_of_a_sheet_is_a_table(self):
        rows = [["item", "amount", None, "city"], ["chair", 10, None, "Oslo"], ["Sum", 10], [], [2025, 2026], [1, 2]]
        tables = table("Years", "A5:B6"), table("Items", "A1:B3", totals=1), table("Cities", "D1:D2"), table("Gone", "F1:G9"), table("Bad", "?")
        self.assertEqual(self.book(declared(rows, *tables))["tables"], {"Sheet1_Items": 1, "Sheet1_Cities": 1, "Sheet1_Years": 1})
        self.assertEqual(self.sql('SELECT amount, city, "2026" FROM Sheet1_Items, Sheet1_Cities, Sheet1_Years'), "10|Oslo|2")
        self.assertIn("3 Excel tables", self.refusal("t.xlsx", self.url, "--sheet", "Sheet1=t", code=2))

    def test_a_small_declared_table_does_not_displace_the_data(self):
        rows = [["id", "v", None, "choices"], [0, "a", None, "a"], *([n, "a"] for n in range(1, 40))]
        result = self.book(declared(rows, table("Choices", "D1:D2")))
        self.assertEqual(self.sql("SELECT count(id) FROM t"), "40")
        self.assertRegex(result["plan"]["notes"][0], "whole sheet.*Choices.*D1:D2")

    def test_another_option_repeats_no_rows(self):
        book = workbook(s=[["a", "b", None, "c"], [1, 2, None, 3], [4, 5, None, 6]])
        for options in (["s!A1:B2=t"], ["s!A1:B2=t", "--sheet", "s!D1:D=u"], ["s!A1:B=t", "--sheet", "s!D1:D=u"]):
            self.book(book, "--new-files", "--sheet", *options)
        self.assertEqual((self.sql("SELECT a FROM t ORDER BY a"), self.sql("SELECT c FROM u ORDER BY c")), ("1\n4", "3\n6"))

    def test_a_range_overrides_a_declared_table(self):
        book = declared([*ITEMS, ["Sum", 30], ["lamp", 5]], table("Items", "A1:B4", totals=1))
        self.assertEqual(self.printed(book, "--sheet", "Sheet1!A1:B")[3:], ["lamp,5"])
        self.assertEqual(self.printed(book, "--sheet", "Sheet1!1:4")[3:], ["Sum,30"])

    def test_rows_below_a_range_are_named_when_no_row_is_new(self):
        self.book(declared(ITEMS, table("Items", "A1:B3")), "--new-files")
        result = self.book(declared([*ITEMS, ["lamp", 5]], table("Items", "A1:B3")), "--new-files")
        self.assertEqual((result["rows"], result["input"]["skipped"][0]["file"]), (0, "2 cells within A4:B4 of Sheet1"))

    def test_the_first_row_of_a_range_is_its_header(self):
        book = workbook(s=[["x", "y", "z"], [2008, 2009, None, 2009], [], [1, 2, 3, 4], ["(kg)", "(kg)"], [5, 6, 7, 8]])
        self.assertEqual(self.printed(book, "--sheet", "s!A2:D4,A6:D", "--source-option", "csv.header_line=1"),
                         ["2008,2009,column_3,2009_2", "1,2,3,4", "5,6,7,8"])
        self.assertEqual(self.printed(book, "--sheet", "s!B2:B2,B4:B4,B6:B6"), ["2009", "2", "6"])

    def test_a_sheet_may_have_any_name(self):
        names = ["a", "a=b", "a!", "Wow! 1=1", "It's \"new\"", "=", "late ", "東京 (2)", "hidden"]
        self.write("t.xlsx", archive(parts({name: rows_of([["id"], [n], [99]]) for n, name in enumerate(names)}, hidden="hidden")))
        options = [f"--sheet={name}!A1:A2=t{n}" for n, name in enumerate(names)]
        self.copy("t.xlsx", self.url, *options)
        self.assertEqual([self.sql(f"SELECT id FROM t{n}") for n in range(len(names))], [str(n) for n in range(len(names))])
        result = self.copy("t.xlsx", self.url, "--dry-run", "--sheet", "a=b", "--sheet", "'a'=b", "--sheet", "'It''s \"new\"'=c", "--sheet", "LATE")
        self.assertEqual(result["input"]["tables"], {"a=b": ["a=b"], "b": ["a"], "c": [names[4]], "late": ["late "]})

    def test_the_table_of_a_sheet(self):
        self.write("in/a.xlsx", workbook(Jan=ITEMS, Feb=ITEMS))
        self.write("in/b.csv", "id\n1\n")
        for arguments, tables in ((["in/a.xlsx", "--sheet", "Jan"], {"Jan": ["Jan"]}), (["in/a.xlsx", "--sheet", "Jan", "--table", "t"], {"t": ["Jan"]}),
                                  (["in/a.xlsx", "--sheet", "!A1:B"], {"a": ["Jan"]}),
                                  (["in/a.xlsx", "--sheet", "Jan", "--sheet", "Feb", "--one-table"], {"a": ["Jan", "Feb"]}),
                                  (["in", "--sheet", "Jan=t", "--sheet", "Feb!A1:B2=t"], {"t": ["a.xlsx/Jan", "a.xlsx/Feb"], "b": ["b.csv"]})):
            with self.subTest(arguments):
                self.assertEqual(self.copy(arguments[0], self.url, "--dry-run", *arguments[1:])["input"]["tables"], tables)
        self.assertEqual((self.loaded(), self.work_directories()), ([], []))

    def test_a_wrong_option_is_a_usage_error(self):
        self.write("t.xlsx", workbook(Orders=REPORT, Items=ITEMS, Cleared=[]))
        self.write("t.csv", "id\n1\n")
        self.write("in/a.xlsx", workbook(Orders=REPORT))
        self.write("in/b.xlsx", workbook(Items=ITEMS))
        ranges = ("", "A3", "B5:A3", "A0:B5", "A3:XFE9", "A3:5", "A3:B5x", "A3:B5,A4:B9", "A3:B4,A5:C5", "A3:B,A9:B9")
        for source, options, cause in (
                ("t.xlsx", ["Ordrs"], 'names no sheet; t.xlsx has "Orders", "Items"'), ("t.xlsx", ["Orders="], "name of a table"),
                *(("t.xlsx", [f"Orders!{cells}"], "is not a range") for cells in ranges),
                ("t.xlsx", ["Orders!A2:B5"], "row 2 is empty"), ("t.xlsx", ["Orders!H1:K9"], "no values"),
                ("t.xlsx", ["Orders=sluice_x"], "cannot name a table"), ("t.xlsx", ["Orders=items", "--sheet", "Items"], "two tables"),
                ("t.xlsx", ["Orders!A3:B=t", "--sheet", "Orders!A3:B5=t"], "overlaps"), ("t.xlsx", ["Orders=a", "--table", "b"], "--table b"),
                ("t.xlsx", ["Orders=a", "--sheet", "Items=b", "--one-table"], "--one-table"), ("t.xlsx", ["Orders", "--save", "job"], "--save"),
                ("t.xlsx", ["Orders", "--sheet", "Cleared", "--replace"], "not even a header"),
                ("t.csv", ["Orders"], "needs an Excel workbook"), ("in", ["Orders"], "no --sheet names a sheet of b.xlsx")):
            with self.subTest(options):
                self.assertIn(cause, self.refusal(source, self.url, "--sheet", *options, code=2))
        self.assertEqual((self.loaded(), self.work_directories()), ([], []))

    def test_the_plan_suggests_a_range_without_odd_rows(self):
        head, body = ["place", "count", "area"], [[f"p{n}", count, count / 4 + n] for n, count in enumerate((12, 7, 31, 5, 18, 44, 9, 26))]
        sums = [sum(row[column] for row in body) for column in (1, 2)]
        sheets = {
            "formula": ([*ITEMS, ["Celkem", formula("SUM(B2:B3)", 30)]], "A1:B3"),
            "filtered": ([*ITEMS, [None, formula("SUBTOTAL(109,$B$2:$B$3)", 10)]], "A1:B3"),
            "pasted": ([head, *body, ["England", *sums]], "A1:C9"),
            "rounded": ([head, *body, [], ["alle", sums[0] + 1, None], ["Mittel", 19]], "A1:C9"),
            "almost": ([head, *body, ["England", sums[0] + 0.1, 3]], "A1:C9"),
            "above": ([head, ["Chile", *sums], *body], "A1:C1,A3:C"),
            "levels": ([head, ["all", 1977], *(["part", count * 13 + (count == 12)] for _ in range(3) for _, count, _ in body)], "A1:C1,A3:C"),
            "heading": ([head, ["north", formula("SUM(B3:B4)", 19)], *body], "A1:C1,A3:C"),
            "between": ([head, *body[:3], ["north", formula("SUM(B2:B4)", 50)], *body[3:], ["south", formula("SUM(B6:B10)", 102)]], "A1:C4,A6:C10"),
            "footnote": ([["Title"], [], head, *body, ["Figures for the last year are provisional."]], "A3:C11"),
            "words": ([["name", "city"], ["Ann", "Oslo"], ["Bob", "Rome"], [], ["Quelle: Amt"]], "A1:B3"),
            "second": ([head, *body, [], ["year", "rate"], [2025, 1.5], [2026, 2.5]], "A1:C9"),
            "It's": ([[None, *row] for row in (head, *body, [], ["1) estimated"])], "B1:D9")}
        for name, notes in self.notes({name: rows for name, (rows, _) in sheets.items()}).items():
            with self.subTest(name):
                self.assertEqual([shlex.split(each) for each in re.findall(r"pass (.*) to leave", " ".join(notes))],
                                 [["--sheet", f"{name}!{sheets[name][1]}"]])

    def test_the_rows_before_a_slash_are_joined_into_one_header(self):
        rows = [["Report"], ["region", 2025, None, 2026, None, "remark"], [None, "in", "out", "in", "out"], ["all", 3, 5, 7, 9], ["north", 1, 2, 3, 4, "x"]]
        self.book(workbook(s=rows), "--sheet", "s!A2:F3/A5:F=t")
        self.assertEqual(self.sql('SELECT region, "2025 in", "2025 out", "2026 in", "2026 out", remark FROM t'), "north|1|2|3|4|x")
        for wrong in ("A2:F3/", "A2:F/A5:F", "A2:F3/A3:F", "A2:F3/A4:F4/A5:F", "A1:F30/A31:F"):
            self.assertIn("is not a range", self.finish(self.start("t.xlsx", self.url, "--sheet", f"s!{wrong}"), 2)[1])

    def test_a_subtotal_above_its_group_is_named(self):
        parts_of_group = [[f"part {n}", n, 2 * n + 1, n * n] for n in (3, 8, 5, 2)]
        rows = [["kind", "a", "b", "c"], ["group", 18, 40, 102], *parts_of_group, ["other", 7, 4, 11]]
        self.assertIn("Row 2 looks like a total", self.book(workbook(s=rows))["plan"]["notes"][0])

    def test_the_subtotals_of_a_table_below_another_are_named(self):
        def group(name, sizes):
            parts = [[f"{name} {size}", *(size * month + month % 3 for month in range(1, 13))] for size in sizes]
            return [[name, *(sum(part[month] for part in parts) for month in range(1, 13))], *parts]

        rows = [["measure", "cases"], ["region", "all"], ["period", "monthly"], [], [None, 2026], ["kind", *range(1, 13)],
                *group("theft", (3, 8, 5)), *group("fraud", (2, 9, 4, 7))]
        self.assertIn("Rows 7 and 11 look like totals", " ".join(self.book(workbook(s=rows), "--sheet", "!A1:M")["plan"]["notes"]))

    def test_a_total_of_percentages_above_its_parts_is_named(self):
        rows = [["area", "rate"], ["Total of all areas", 4.5], ["north", 4.2], ["south", 5.8], ["east", 2.1]]
        self.assertIn("Row 2 looks like a total", self.book(workbook(s=rows))["plan"]["notes"][0])

    def test_a_total_that_moves_into_a_range_is_named(self):
        rows = [*ITEMS, ["lamp", 5], [], ["provisional"]]
        self.assertEqual(self.book(workbook(s=rows), "--sheet", "s!A1:B6=t")["plan"]["notes"], [])
        rows = [*ITEMS, ["all", formula("SUM(B2:B3)", 30)]]
        self.assertIn("'s!A1:B3=t'", self.book(workbook(s=rows), "--sheet", "s!A1:B4=t", "--replace")["plan"]["notes"][0])

    def test_a_healthy_sheet_gets_no_suggestion(self):
        chance = random.Random(choose_seed())
        sheets = {
            "counting": [["id", "amount"], [1, 10], [2, 20], [3, 30]],
            "ranking": [["name", "points"], *([f"n{n}", n * 1000] for n in range(9, 0, -1))],
            "fibonacci": [["n", "value"], *enumerate((1, 1, 2, 3, 5, 8, 13, 21), 1)],
            "budget": [["item", *"abcdefghijkl"], *([f"n{n}", *[cost] * 12] for n, cost in enumerate((70, 500, 200, 200, 100, 30)))],
            "ages": [["age", "people"], *([n, 90 - n] for n in range(20)), ["20+", 400]],
            "sparse": [["name", "score", "rank"], ["Ann", 1, 2], ["Bob", None, None], ["Cy", 3, "n/a"], ["Dee", None, None]],
            "groups": [["name", "score"], ["Ann", 4], ["Bob", 9], [], ["Cy", 2], ["Dee", 7], [], ["Eve", 5]],
            "across": [["a", "b", "both"], *([n, 5, formula(f"SUM(A{n}:B{n})", n + 5)] for n in range(2, 9))],
            "running": [["a", "so_far"], *([7, formula(f"SUM(A$2:A{n})", 7 * n - 7)] for n in range(2, 9))],
            "titled": [["Report"], ["As of", styled(46100, DATE)], [], ["name", "a", "b"], ["x", 1, 2], ["y", 4, 3], ["z", 9, 9]],
            "list": [["name"], ["Ann"], ["Bob"], ["Someone with a much longer name"]],
            **{f"random{n}": [["id", "name", "amount"], *([k, f"n{k}", round(chance.uniform(-500, 5000), 2)] for k in range(1, chance.randrange(3, 300)))]
               for n in range(4)}}
        self.assertEqual(self.notes(sheets), {name: [] for name in sheets})

    def test_a_column_with_neither_name_nor_value_is_left_out(self):
        book = workbook(s=[["Title"], [], [None, "id", " ", None, "note"], [None, 1, None, 5], [None, 2, None, 6]])
        self.assertEqual(self.printed(book), ["id,column_4,note", "1,5,", "2,6,"])

    def test_a_stray_cell_costs_little(self):
        def seconds(rows):
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            self.book(archive(parts({"s": rows})), "--replace")
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

        rows = rows_of([["id", "v"], *([n, "a"] for n in range(20_000))])
        self.assertLess(seconds(rows + '<row><c r="XFD20002"><v>7</v></c></row>') - seconds(rows), 1)

    def test_only_the_numbers_of_sheets_are_rounded(self):
        self.write("in/a.xlsx", workbook(s=[["id", "v"], [1, 2 / 3], [2, 1.1e-5 * 3], [3, 1234567890123456.5]]))
        self.write("in/b.csv", "id,v\n4,0.12345678901234567\n")
        out, _ = self.finish(self.start("in", "-"))
        self.assertEqual(sorted(out.split()[1:]), ["1,0.666666666666667", "2,0.000033", "3,1234567890123456.5", "4,0.12345678901234567"])

    def test_a_word_among_durations_is_named(self):
        plan = self.book(workbook(s=[["id", "spent"], [1, hours(30)], [2, "ill"], [3, hours(2)], [4, 0]]))["plan"]
        self.assertEqual((plan["columns"][1]["type"], plan["columns"][1]["note"]), ("string", 'text because of "ill" in line 3 of s'))


if __name__ == "__main__":
    main()
