# SPDX-License-Identifier: Apache-2.0
"""Workbooks in the binary format .xls. xlwt and xlrd are an independent writer and reader."""
import csv
import io
import random
import struct
import subprocess

import xlrd
import xlwt

from tests.integration.copy import xls_files as xls
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import DATE, DURATION, METRES, TIME, TIMESTAMP, archive, styled, workbook
from tests.integration.copy.xls_files import CONTINUE, book, cell, cells, compound, formula, record, section, stream, text
from tests.support.command_line import PROGRAM, main
from tests.support.seed import choose_seed

FORMATS = {DATE: "M/D/YY", TIMESTAMP: r"[$-407]dd\.mm\.yyyy\ hh:mm;@", TIME: "h:mm:ss", DURATION: "[hh]:mm", METRES: '[Red]0.0 "m"'}
STYLES = {style: xlwt.easyxf(num_format_str=code) for style, code in FORMATS.items()}
ITEMS = [["id", "name"], [1, "Ann"], [2, "Bob"]]
TEXT, BOOLEAN, ERROR, EMPTY = range(4)  # the kinds of a formula's result


def written(sheets, hidden=(), dates_1904=False):
    """xlwt's workbook. A tuple is a number and its style."""
    result, out = xlwt.Workbook(), io.BytesIO()
    result.dates_1904 = dates_1904
    for name, rows in sheets.items():
        sheet = result.add_sheet(name)
        sheet.visibility = hidden.index(name) + 1 if name in hidden else 0
        for y, row in enumerate(rows):
            for x, value in enumerate(row):
                sheet.write(y, x, *((value[0], STYLES[value[1]]) if isinstance(value, tuple) else (value,)))
    result.save(out)
    return out.getvalue()


def patched(content, offset, value):
    return content[:offset] + struct.pack("<I", value) + content[offset + 4:]


class Kinds:
    """Runs on each database."""

    def test_a_sheet_gives_the_same_table_as_in_xlsx(self):
        rows = [["Report of March"], [], ["id", "zip", "price", "day", "seen", "opens", "worked", "paid", "note"],
                [1, "10115", 1.1 * 3, (46106, DATE), (46106.416666666664, TIMESTAMP), (0.5625, TIME), (1.5625, DURATION), True, 'a\t"b"\\n\nc'],
                [-2, "01067", (1.25, METRES), (61, DATE), (46106, TIMESTAMP), None, (0.25, DURATION), False, "東京 😀"]]
        self.write("old.xls", written({"s": rows}))
        self.write("new.xlsx", workbook(s=[[styled(*value) if isinstance(value, tuple) else value for value in row] for row in rows]))
        old, new = (self.copy(name, self.url)["plan"] for name in ("old.xls", "new.xlsx"))
        self.assertEqual(old["columns"], new["columns"])
        self.assertEqual(self.sql("SELECT * FROM old ORDER BY id"), self.sql("SELECT * FROM new ORDER BY id"))
        self.assertEqual(self.sql("SELECT id, zip FROM old WHERE price = 3.3 AND day = '2026-03-25' AND seen = '2026-03-25 10:00:00' AND paid"),
                         "1|10115")

    def test_directories_and_archives_hold_workbooks(self):
        files = {"users.XLS": written({"s": ITEMS}), "shop.xls": written({"orders": [["total"], [9.5]], "stock": [["sku", "units"], ["a", 5]]}),
                 "Thumbs.db": compound({"Catalog": b"x"}), "letter.doc": compound({"WordDocument": b"x"}), "cut.msg": compound({"a": b"x"})[:600],
                 "~$shop.xls": b"\5owner", "Backup of users.xlk": written({"s": ITEMS}), "tools.xla": book(b"", record(0x2F, "H", 0))}
        for name, content in files.items():
            self.write(f"in/{name}", content)
        self.write("in.zip", archive(files))
        for source in ("in", "in.zip"):
            result = self.copy(source, self.url, "--replace")
            self.assertEqual(result["tables"], {"users": 2, "orders": 1, "stock": 1})
            self.assertLessEqual({"Thumbs.db", "cut.msg", "letter.doc", "Backup of users.xlk", "tools.xla"},
                                 {each["file"] for each in result["input"]["skipped"]})
            self.assertEqual(self.sql("SELECT name, total, units FROM users, orders, stock WHERE id = 1"), "Ann|9.5|5")
        self.assertEqual(self.work_directories(), [])


class Postgres(Kinds, PostgresCase):
    pass


class Mysql(Kinds, MysqlCase):
    pass


class Sqlite(Kinds, SqliteCase):
    pass


class Rules(SqliteCase):
    """What does not depend on the destination."""

    def printed(self, content, name="t.xls"):
        self.write(name, content)
        return self.finish(self.start(name, "-"))

    def assert_refused(self, content, cause, name="t.xls"):
        self.write(name, content)
        message = self.refusal(name, self.url)
        self.assertIn(cause, message)
        self.assertNotIn("libgsf", message)

    def test_random_cells_equal_xlrds(self):
        chance = random.Random(choose_seed())

        def words():
            letters = chance.choice(("abc äß", "aЖ東", 'a,"\n\t\\_x0041'))
            return "w" + "".join(chance.choices(letters, k=chance.choice((3, 40, 40, 40, 9000)))) + "."

        rows = [["whole", "cents", "small", "words"],
                *([chance.randint(-2**31, 2**31) >> chance.randrange(30), chance.randint(-10**8, 10**8) / 100, chance.randint(-999, 999) / 64,
                   words()] for _ in range(2000))]
        content = written({"s": rows})
        header, *found = csv.reader(io.StringIO(self.printed(content)[0]))
        sheet = xlrd.open_workbook(file_contents=content).sheet_by_index(0)
        self.assertEqual((header, len(found)), (rows[0], 2000))
        for number, row in enumerate(found, 1):
            self.assertEqual([*map(float, row[:3]), row[3]], sheet.row_values(number))

    def test_formulas_give_their_stored_results(self):
        shared = record(0x4BC, "HHBBxBH", 2, 2, 1, 1, 1, 3, tail=b"\x1e\1\0")
        records = (cells([["n", "word", "flag", "day"]]) +
                   formula(1, 0, 2.5) + formula(1, 1, (TEXT, 0)) + record(0x207, tail=text("größer")) + formula(1, 2, (BOOLEAN, 1)) +
                   formula(1, 3, 46106, style=1) + formula(2, 0, (ERROR, 0x07)) + formula(2, 1, (TEXT, 0)) + shared +
                   record(0x207, "HB", 4, 0, tail=b"ab") + record(CONTINUE, "B", 1, tail="東京".encode("utf-16-le")) + formula(2, 2, (BOOLEAN, 0)) +
                   formula(3, 0, -1.0) + formula(3, 1, (EMPTY, 0)) + record(0x205, "3HBB", 3, 2, 0, 0x2A, 1) +
                   formula(4, 1, (TEXT, 0)) + cell(4, 0, 7))
        out, err = self.printed(book(records))
        self.assertEqual(out, "n,word,flag,day\n2.5,größer,true,2026-03-25\n,ab東京,false,\n-1,,,\n7,,,\n")
        self.assertRegex(err, r"(?s)error are null \(2\).*#DIV/0! in A3.*stored result.*B5")

    def test_dates_count_from_1904(self):
        out, _ = self.printed(written({"s": [["day", "worked"], [(0, DATE), (1.5, DURATION)], [(44644, DATE), (0.5, DURATION)]]}, dates_1904=True))
        self.assertEqual(out, "day,worked\n1904-01-01,36:00:00\n2026-03-25,12:00:00\n")

    def test_a_format_may_have_a_wrong_length(self):
        formats = record(0x41E, "HHB", 14, 9, 0, tail=b"h:mm") + record(0x41E, "HHB", 44, 0, 0x3A, tail=b"0")
        self.assertEqual(self.printed(book(cell(0, 0, "at") + formula(1, 0, 1.5, style=1), formats))[0], "at\n1900-01-01 12:00:00\n")

    def test_shared_strings_continue_anywhere(self):
        smile = "😀".encode("utf-16-le")
        strings = (record(0xFC, "II", 9, 9, tail=text("v") + struct.pack("<HBHI", 4, 12, 2, 5) + b"a\xe4") +
                   record(CONTINUE, tail=b"\1" + smile[:2]) + record(CONTINUE, tail=b"\1" + smile[2:] + bytes(4)) +  # and the first font
                   record(CONTINUE, tail=bytes(6)) + record(CONTINUE, tail=bytes(3) + text("") + struct.pack("<HB", 7, 1)) +
                   record(CONTINUE, tail=b"\0_x0041_") + record(CONTINUE, tail=text("b\ud800")))
        out, _ = self.printed(book(b"".join(record(0xFD, "3HI", n, 0, 0, n) for n in range(5)), strings))
        self.assertEqual(out.split(), ["v", "aä😀", "_x0041_", "b\ufffd"])

    def test_excel_95_has_code_pages(self):
        for number, encoding, word in ((1252, "cp1252", "Köln €"), (1251, "cp1251", "Москва"), (932, "cp932", "表示"), (1255, "cp1255", "שלום"),
                                       (32768, "mac_roman", "Zürich"), (866, "cp866", "Омск"), (None, "utf-8", "Łódź"), (None, "cp1252", "Köln")):
            settings = record(0x42, "H", number) if number else b""
            sheets = {word.encode(encoding): section(cells([[b"id", b"city"], [1, word.encode(encoding)]]), version=5),
                      b"other": section(cells([[b"n"], [1]]), version=5)}
            self.write("t.xls", compound({"Book": stream(sheets, settings, 5)}))
            self.assertEqual(self.copy("t.xls", self.url, "--replace")["tables"], {word: 1, "other": 1})
            self.assertEqual(self.sql(f'SELECT city FROM "{word}"'), word)
        for number, cause in ((None, "does not name its code page"), (65001, "invalid in its code page 65001"), (10081, "code page 10081")):
            self.assert_refused(book(cells([[b"city"], ["Москва".encode("cp1251")]]), record(0x42, "H", number) if number else b"", 5), cause)

    def test_the_oldest_versions_are_bare_records(self):
        formats = (b"General", b"d/m/yy")
        second = (record(0x09, "HH", 2, 0x10) + b"".join(record(0x1E, tail=text(code, "B")) for code in formats) +
                  record(0x04, "HH3x", 0, 0, tail=text(b"id", "B")) + record(0x04, "HH3x", 0, 1, tail=text(b"day", "B")) +
                  record(0x02, "HH3xH", 1, 0, 7) + record(0x06, "HHxBxd2x", 1, 1, 1, 46106))
        fourth = (record(0x409, "HH2x", 0, 0x10) + b"".join(record(0x41E, "2x", tail=text(code, "B")) for code in formats) +
                  record(0x443, "xB10x", 0) + record(0x443, "xB10x", 1) + cells([[b"id", b"day"], [7]]) + record(0x406, "3Hd4x", 1, 1, 1, 46106))
        export = record(0x809, "4H", 0, 0x10, 0, 0) + cells([[b"id", b"day"], [7, b"2026-03-25"]])
        for content, name in ((second, "t.xls"), (fourth, "t.dat"), (export, "t.xls")):
            self.assertEqual(self.printed(content + record(0x0A), name)[0], "id,day\n7,2026-03-25\n")

    def test_cells_come_in_any_order_and_the_last_value_counts(self):
        chance = random.Random(choose_seed())
        records = [cell(y, x, value) for y, row in enumerate([["a", "b"], *([n, -n] for n in range(1, 500))]) for x, value in enumerate(row)]
        chance.shuffle(records)
        out, _ = self.printed(book(cell(9, 1, "overwritten") + b"".join(records)))
        self.assertEqual(out.split(), ["a,b", *(f"{n},{-n}" for n in range(1, 500))])
        self.assert_refused(book(cell(0, 0, "a") + cell(65535, 0, 1) + cell(0, 0, 2)), "more than the 65,536 rows")

    def test_hidden_sheets_need_their_names(self):
        self.write("t.xls", written({"Sheet1": ITEMS, "Lookup": [["id"], [7]], "Secret": [["id"], [8]], "Empty": []}, hidden=("Lookup", "Secret")))
        result = self.copy("t.xls", self.url)
        self.assertEqual((result["tables"], [each["file"] for each in result["input"]["skipped"]]), ({"t": 2}, ["Lookup", "Secret"]))
        self.copy("t.xls", self.url, "--table", "lookup")
        self.assertEqual(self.sql("SELECT * FROM lookup"), "7")

    def test_the_cached_cells_of_charts_are_no_data(self):
        chart = section(cells([["x"], [99], [99], [99]]), xls.CHART)
        sheets = {"Chart": chart, "Data": section(cells(ITEMS[:2]) + chart + cell(2, 0, 2)), "Macro": section(cells(ITEMS), xls.MACROS)}
        self.assertEqual(self.printed(compound({"Workbook": stream(sheets)}))[0], "id,name\n1,Ann\n2,\n")

    def test_a_declared_table_is_loaded_without_its_totals(self):
        rows = [["Sales"], [None, "city", "sum"], [None, "Oslo", 2], [None, "Rome", 3], [None, "Both", 5]]
        self.assertEqual(self.printed(book(cells(rows) + xls.declared_table("Sales", (1, 4), (1, 2), 1)))[0], "city,sum\nOslo,2\nRome,3\n")

    def test_a_formula_that_sums_the_rows_above_is_pointed_out(self):
        # The stored sum is stale, so only the formula tells.
        rows = cells([["city", "n"], ["Oslo", 2], ["Rome", 3], ["Bern", 8], ["All"]])
        add_up = b"\x19\x10\0\0"
        plain = formula(4, 1, 99, tokens=struct.pack("<B4H", 0x25, 1, 3, 0xC001, 0xC001) + add_up)
        shared = (formula(4, 1, 99, tokens=struct.pack("<BHH", 1, 4, 1)) +
                  record(0x4BC, "HHBBxBHB2h2H", 4, 4, 1, 1, 1, 13, 0x2D, -3, -1, 0xC000, 0xC000, tail=add_up))
        for last, is_total in ((plain, True), (shared, True), (formula(4, 1, 99), False)):
            self.assertEqual("A1:B4" in self.printed(book(rows + last))[1], is_total)

    def test_the_content_decides_the_format(self):
        records = stream({"s": section(cells(ITEMS))})
        older = stream({b"s": section(cells([[b"id"], [9]]), version=5)}, version=5)
        unpadded = compound({"Workbook": records.ljust(5000, b"\0")})[:-700]
        for content, name in ((written({"s": ITEMS}), "t.csv"), (workbook(s=ITEMS), "t.xls"), (records, "t.xls"), (unpadded, "t.xls"),
                              (compound({"Book": older, "WORKBOOK": records}, shift=12), "t.xls"),
                              ("id\tname\r\n1\tAnn\r\n2\tBob\r\n".encode("utf-16"), "t.xls")):
            self.assertEqual(self.printed(content, name)[0], "id,name\n1,Ann\n2,Bob\n")
        subprocess.run([PROGRAM, "copy", "-", self.url, "--table", "piped"], cwd=self.root, env=self.env, input=written({"s": ITEMS}),
                       capture_output=True, check=True)
        self.assertEqual(self.sql("SELECT * FROM piped"), "1|Ann\n2|Bob")

    def test_text_that_is_named_xls_keeps_its_table(self):
        self.write("report.xls", "id\tname\n1\tAnn\n")
        self.copy("report.xls", self.url)
        self.assertEqual(self.sql('SELECT * FROM "report.xls"'), "1|Ann")

    def test_other_formats_are_named(self):
        page = "<table>\n<tr><td>1,2</td></tr>\n<tr><td>3,4</td></tr>\n</table>"
        for content, cause in ((page, "web page"), (f"<html>{page}".encode("utf-16"), "web page"), (f"<!DOCTYPE html>{page}", "web page"),
                               ("MIME-Version: 1.0\r\n", "web page"), ('<?xml version="1.0"?>\n<Workbook><Table>', "XML Spreadsheet"),
                               ("ID;PWXL;N;E\nC;Y1;X1;K1\nE\n", "SYLK"), (book(b"", record(0x2F, "3H", 0, 1, 2)), "password"),
                               (compound({"WordDocument": b"x"}), "Word document"), (compound({"Catalog": b"x"}), "without a readable workbook"),
                               (record(0x409, "HH2x", 0, 0x100), "Excel 4")):
            self.assert_refused(content, cause)
        self.assert_refused(compound({"EncryptionInfo": b"x", "EncryptedPackage": b"x"}), "password", "t.xlsx")
        self.assert_refused(archive({"a.csv": "id\n1\n", "b.xls": page}), "b.xls: it is a web page", "t.zip")

    def test_a_corrupt_file_is_refused_with_its_cause(self):
        whole = book(cells([["id"], *([n] for n in range(2000))]))
        twice = stream({"a": section(b""), "b": section(b"")})
        first, second = (twice.index(text(name, "B")) - 6 for name in "ab")
        for content, cause in ((whole[:8], "ends before byte"), (whole[:1100], "directory"), (whole[:-2000], "truncated"),
                               (whole[:9216] + bytes(512) + whole[9728:], "run of zeros"), (patched(whole, 30, 30), "header is invalid"),
                               (patched(whole, 44, 2**31), "header is invalid"), (patched(whole, 512 + 4, 1), "directory has a loop"),
                               (patched(whole, 512 + 4 * 20, 10), 'the sheet "s" is incomplete'),
                               (compound({f"s{n}": b"" for n in range(40_000)}), "more than 8,192 entries"),
                               (twice[:second] + twice[first:first + 4] + twice[second + 4:], "without records of its own"),
                               (patched(twice, first, 20), "does not start where it should"),
                               (book(record(0xFD, "3HI", 0, 0, 0, 5)), "missing string in the cell A1"), (book(cell(0, 256, 1)), "256 columns"),
                               (book(record(0x203, "3H", 0, 0, 0)), "too short"), (book(record(0xBD, "3HIH", 0, 0, 0, 2, 9)), "wrong length")):
            self.assert_refused(content, cause)
        self.assertEqual(self.work_directories(), [])

    def test_a_repeated_string_meets_the_limit_of_archives(self):
        strings = record(0xFC, "II", 1, 1, tail=text("x" * 30_000))
        self.assert_refused(book(b"".join(record(0xFD, "3HI", n, 0, 0, 0) for n in range(10_000)), strings), "expands to more than 256 MiB")


if __name__ == "__main__":
    main()
