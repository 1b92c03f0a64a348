# SPDX-License-Identifier: Apache-2.0
"""Inputs that hold several tables or wrap one: directories, ZIP archives, workbooks and JSON documents."""
import gzip
import json
import random
import re
import shlex
import struct
import subprocess

from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import DATE, DURATION, METRES, TIME, TIMESTAMP, archive, parts, rows_of, styled, workbook
from tests.support.command_line import PROGRAM, main
from tests.support.seed import choose_seed

CUSTOMERS, ORDERS = "id,name,city\n1,Ann,Oslo\n", "id,customer_id,total\n7,1,9.5\n"


class Kinds:
    """Runs on each database."""

    def loaded(self):
        return sorted(name for name in self.tables() if not name.startswith("sluice_"))

    def write_all(self, files):
        for name, content in files.items():
            self.write(name, content)

    def test_a_directory_gives_a_table_for_each_kind_of_file(self):
        self.write_all({"shop/customers.csv": CUSTOMERS, "shop/orders-2026-03-01.csv": ORDERS, "shop/logo.png": b"\x89PNG\r\n\x1a\n",
                        "shop/orders-2026-03-02.csv.gz": gzip.compress(b"Total,ID,note\n1.5,8,late\n"), "shop/README.md": "a|b\n-|-\n1|2\n"})
        result = self.copy("shop", self.url, "--type", "customer_id=text", "--key", "id")
        self.assertEqual((result["rows"], result["tables"], self.loaded()), (3, {"customers": 1, "orders": 2}, ["customers", "orders"]))
        self.assertEqual(result["input"]["tables"], {"customers": ["customers.csv"], "orders": ["orders-2026-03-01.csv", "orders-2026-03-02.csv.gz"]})
        self.assertEqual([each["file"] for each in result["input"]["skipped"]], ["README.md", "logo.png"])
        self.assertEqual(self.sql("SELECT * FROM orders ORDER BY id"), "7|1|9.5|\n8||1.5|late")
        self.assertEqual(result["loads"]["orders"]["plan"]["columns"][1]["type"], "string")
        self.assertEqual(self.work_directories(), [])

    def test_an_archive_is_read_as_a_directory(self):
        self.write("shop.zip", archive({"shop/customers.csv": CUSTOMERS, "__MACOSX/shop/._customers.csv": b"\0\5\x16\7", "shop/.DS_Store": b"\0\0\0\1",
                                        "shop/orders.csv": ORDERS, "shop/stock.xlsx": workbook(Sheet1=[["sku", "units"], ["a", 5]])}))
        self.assertEqual(self.copy("shop.zip", self.url)["tables"], {"customers": 1, "orders": 1, "stock": 1})
        self.assertEqual(self.sql("SELECT name, total, units FROM customers, orders, stock"), "Ann|9.5|5")
        self.assertEqual(self.work_directories(), [])

    def test_cells_keep_their_stored_types(self):
        self.write("book.xlsx", workbook(
            items=[["id", "zip", "price", "day", "seen", "opens", "paid", "note"],
                   [1, "10115", "<c><v>1.1000000000000001</v></c>", styled(46106, DATE), styled(46106, DATE), styled(0.5625, TIME), True, 'a\t"b"\\n\nc'],
                   [2, "20095", styled("1.234E0", METRES), styled(61, DATE), styled(46106.416666666664, TIMESTAMP), None, False, "1,5"]],
            notes=[["text", "rank"], ["x", 1]]))
        result = self.copy("book.xlsx", self.url)
        self.assertEqual([column["type"] for column in result["loads"]["items"]["plan"]["columns"]],
                         ["int64", "string", "decimal(38,3)", "date", "timestamp", "time", "boolean", "string"])
        self.assertEqual(self.sql("SELECT note FROM items WHERE zip = '10115' AND price = 1.1 AND day = '2026-03-25' AND opens = '13:30:00' AND paid"),
                         'a\t"b"\\n\nc')
        self.assertEqual(self.sql("SELECT note FROM items WHERE price = 1.234 AND day = '1900-03-01' AND seen = '2026-03-25 10:00:00' AND NOT paid"), "1,5")
        self.assertEqual(self.loaded(), ["items", "notes"])

    def test_the_list_inside_a_document(self):
        self.write_all({"pages/1.json": '{"count":3,"links":[{"rel":"next"}],"results":[{"id":1,"v":"a"},{"id":2,"v":"b"}]}',
                        "pages/2.json": json.dumps({"results": [{"id": 3, "v": "c"}], "count": 3}, indent=1).encode("utf-16"),
                        "pages/3.json": '{"count":3,"results":[]}'})
        self.assertIn('"results", without count', str(self.copy("pages", self.url)["plan"]["notes"]))
        self.assertEqual(self.sql("SELECT * FROM pages ORDER BY id"), "1|a\n2|b\n3|c")

    def test_words_for_missing_numbers_are_null(self):
        self.write("t.csv", "id,mass,country\n1,9.5,NA\n2,NA,NO\n3,10.5,\n4,null,1\n")
        self.assertEqual(self.copy("t.csv", self.url)["plan"]["columns"][1]["note"], '"NA" is read as null')
        self.assertEqual(self.sql("SELECT max(mass), count(mass), count(country) FROM t"), "10.5|2|3")


class Postgres(Kinds, PostgresCase):
    def test_an_export_loads_as_its_tables(self):
        self.write("t.csv", "id\n1\n")
        for table in ("a", "b", "a"):
            self.copy("t.csv", "lake", "--format", "jsonl", "--table", table, "--append")
        self.assertEqual(self.copy("lake", self.url)["tables"], {"a": 2, "b": 1})

    def test_a_selected_table_can_have_a_schema(self):
        self.write("book.xlsx", workbook(Customers=[["id"], [1]], Orders=[["id"], [2]]))
        self.sql("CREATE SCHEMA sales; CREATE TABLE customers (id int)")
        self.copy("book.xlsx", self.url, "--table", "sales.orders", "--table", "customers")
        self.assertEqual(self.sql("TABLE customers; TABLE sales.orders"), "1\n2")


class Mysql(Kinds, MysqlCase):
    pass


class Sqlite(Kinds, SqliteCase):
    pass


class Rules(SqliteCase):
    """What does not depend on the destination."""

    def division(self, files, *options):
        self.directories = getattr(self, "directories", 0) + 1
        for name, content in files.items():
            self.write(f"{self.directories}/in/{name}", content)
        return self.copy(f"{self.directories}/in", self.url, "--dry-run", *options)["input"]["tables"]

    def printed(self, content, *options, name="book.xlsx"):
        self.write(name, content)
        return self.finish(self.start(name, "-", *options))

    def test_columns_and_names_divide_files(self):
        pair, links = "id,name\n1,a\n", "film_id,{}_id,changed\n1,2,3\n"
        for files, tables in (
                ({"monday.csv": "id,v\n1,a\n", "tuesday.jsonl": '{"id":2,"v":"b","w":1}\n', "empty.csv": ""}, {"in": 2}),
                ({"a-1.csv": "id,v\n1,a\n", "a-2.csv": "2,b\n3,c\n", "a-3.csv": "id,w\n4,d\n", "notes.txt": "Hello.\n"}, {"in": 3}),
                ({"north/x.csv": pair, "south/x.csv": pair}, {"in": 2}),
                ({"colors.csv": pair, "sizes.csv": pair, "film_actor.csv": links.format("actor"), "film_genre.csv": links.format("genre")},
                 {"colors": 1, "sizes": 1, "film_actor": 1, "film_genre": 1}),
                ({"orders_jan.csv": ORDERS, "orders_feb.csv": ORDERS, "customers_20260301.csv": CUSTOMERS}, {"orders": 2, "customers": 1}),
                ({"orders/a.csv": ORDERS, "orders/b.csv": ORDERS, "people/part-0.csv": CUSTOMERS}, {"orders": 2, "people": 1}),
                ({f"{year}/{name}.csv": rows for year in (2025, 2026) for name, rows in (("a", ORDERS), ("b", CUSTOMERS))}, {"a": 2, "b": 2}),
                ({"t1.csv": ORDERS, "t2.csv": CUSTOMERS, "t2.jsonl": '{"x":1}\n'}, {"t1": 1, "t2": 1, "t2_2": 1}),
                ({f"day{n}.xlsx": workbook(a=[["id"], [n]], b=[["id"], [n]]) for n in (1, 2)} | {"~$day1.xlsx": b"\5Owner"}, {"a": 2, "b": 2})):
            with self.subTest(list(files)):
                self.assertEqual({name: len(each) for name, each in self.division(files).items()}, tables)

    def test_table_selects_and_one_table_merges(self):
        self.write("shop/customers.csv", CUSTOMERS)
        self.write("shop/orders.csv", ORDERS)
        self.assertIn("customers, orders", self.refusal("shop", self.url, "--table", "ordrs", code=2))
        for destination in (["out.csv"], [self.url, "--destination-option", "table=t"]):
            self.assertIn("--one-table", self.refusal("shop", *destination, code=2))
        self.assertEqual(self.finish(self.start("shop", "-", "--table", "orders"))[0], ORDERS)
        for arguments, tables in ((["shop", self.url, "--one-table"], {"shop": 2}), (["shop/*.csv", self.url, "--table", "t"], {"t": 2}),
                                  (["shop/customers.csv", "shop/orders.csv", self.url], {"customers": 1, "orders": 1}),
                                  (["shop", "out", "--format", "jsonl"], {"customers": 1, "orders": 1})):
            self.assertEqual(self.copy(*arguments)["tables"], tables)
        out, err = self.finish(self.start("shop", self.url, "--replace"))
        self.assertRegex(err, r"customers +customers.csv\norders +orders.csv\n")
        self.assertRegex(out, r"orders.csv: Copied 1 row to orders in shop.db.\nSkipped table shop: it keeps its rows.*\nCopied 2 rows of 2 tables")

    def test_bad_rows_of_all_tables_go_to_one_file(self):
        self.write("in.zip", archive({"a.csv": CUSTOMERS + "2,Bob\n", "b.csv": ORDERS + "8\n"}))
        self.assertEqual(self.copy("in.zip", self.url, "--bad-rows", "bad.jsonl")["bad_rows"], 2)
        bad = [json.loads(line) for line in (self.root / "bad.jsonl").read_text().splitlines()]
        self.assertEqual([(row["table"], row["text"]) for row in bad], [("a", "2,Bob"), ("b", "8")])
        self.assertIn("in.zip/b.csv line 3", bad[1]["error"])

    def test_a_doubtful_file_is_named_and_not_skipped(self):
        for files, cause in (({"a.txt": "id,v\n1,a\n", "b.txt": "2,b\n"}, "b.txt"), ({"a.csv": ORDERS, "b.csv.xz": b"\xfd7zXZ\0"}, "b.csv.xz"),
                             ({"a.csv": ORDERS, "a.zip": archive({"a.csv": ORDERS})}, "may be a copy")):
            for name, content in files.items():
                self.write(f"{cause[-2:]}/{name}", content)
            self.assertIn(cause, self.refusal(cause[-2:], self.url))

    def test_a_members_name_never_becomes_a_path(self):
        self.write("in/evil.zip", archive({"../../up.csv": "a\n1\n", f"{self.root}/absolute.csv": "b\n1\n", "..\\back.csv": "c\n1\n"}))
        self.assertEqual(self.copy("in/evil.zip", "in/out", "--format", "jsonl")["rows"], 3)
        self.assertEqual(sorted(path.name for path in self.root.iterdir()), ["in", "state"])
        self.assertEqual(list(self.root.glob("**/*.csv")), [])
        self.write("in/dots.xlsx", archive(parts(dict.fromkeys(("..", "a/../../b"), rows_of([["id"], [1]])))))
        self.assertEqual(list(self.copy("in/dots.xlsx", "in/out", "--format", "jsonl")["tables"]), ["_.", "a_.._.._b"])

    def test_a_bomb_or_a_damaged_file_is_refused_with_its_cause(self):
        whole = archive({"t.csv": ORDERS * 100})
        directory = whole.rindex(b"PK\1\2")

        def patched(offset, form, value):
            return whole[:directory + offset] + struct.pack(form, value) + whole[directory + offset + struct.calcsize(form):]

        wide = rows_of([[1] * 16_384, *[[1]] * 20_000])
        for content, cause in ((patched(24, "<I", 1 << 30), "expands to more than 256 MiB"), (patched(24, "<I", 10), "t.csv is corrupt"),
                               (patched(16, "<I", 0), "t.csv is corrupt"), (patched(8, "<H", 1), "needs a password"), (whole[:-30], "truncated"),
                               (archive({"a": archive({"b": archive({"c": whole})})}), "nested more than 3"), (archive({}), "holds no table"),
                               (archive(parts({"s": wide})), "expands to more"), (archive(parts({"s": "<row>"})), "0.xml is corrupt"),
                               (archive(parts({"s": '<row><c t="s"><v>5</v></c></row>'})), "missing string in the cell A1"),
                               (archive(parts({"s": ""}) | {"xl/strings.xml": '<!DOCTYPE a [<!ENTITY b "c">]><sst/>'}), "document type")):
            self.write("t.zip", content)
            self.assertIn(cause, self.refusal("t.zip", self.url))
        self.assertEqual(self.work_directories(), [])

    def test_dates_and_numbers_are_exact(self):
        cells = {styled(1, DATE): "1900-01-01", styled(59, DATE): "1900-02-28", styled(60, DATE): "1900-02-29", styled(2958465, DATE): "9999-12-31",
                 styled(2958466, DATE): "2958466", styled(46106.5, DATE): "2026-03-25 12:00:00", styled(46106.99999999999, TIMESTAMP): "2026-03-26 00:00:00",
                 styled(46106.000001423611, TIMESTAMP): "2026-03-25 00:00:00.123", styled(1.1458333333333333, DURATION): "27:30:00",
                 styled("0.30000000000000004", 0): "0.30000000000000004", styled("9007199254740993", 0): "9007199254740993",
                 f'<c t="d" s="{DATE}"><v>2026-03-25T00:00:00</v></c>': "2026-03-25"}
        out, _ = self.printed(workbook(s=[["v"], *([each] for each in cells)]))
        self.assertEqual(out.splitlines(), ["v", *cells.values()])
        out, _ = self.printed(archive(parts({"s": rows_of([["v"], [styled(0, DATE)], [styled(44644, DATE)]])}, properties='date1904="true"')))
        self.assertEqual(out.split(), ["v", "1904-01-01", "2026-03-25"])

    def test_strings_formulas_and_gaps(self):
        strings = '<si><r><t>東</t></r><r><t>京</t></r><rPh><t>とうきょう</t></rPh></si><si><t/></si><si><t>a_x000A_b_x005F_x0041_</t></si>'
        rows = (rows_of([["<c r='C1' t='str'><v>Report</v></c>"]]) + '<row r="3">' + rows_of([[None, None, "id", "city", "sum"]])[5:] +
                '<row><c r="E4"><f>1+1</f><v>2</v></c><c r="C4"><v>1</v></c><c t="s"><v>0</v></c></row>'
                '<row r="9"><c r="C9"><v>2</v></c><c t="s"><v>1</v></c><c t="e"><v>#DIV/0!</v></c><c s="1"/></row>'
                '<row><c r="C10"><v>3</v></c><c t="s"><v>2</v></c><c><f>1+1</f><v/></c></row><row r="1048576"><c s="1"/></row>')
        out, err = self.printed(archive(parts({"s": rows, "empty": ""}, strings)), "--source-option", "encoding=windows-1252")
        self.assertEqual(out, 'id,city,sum\n1,東京,2\n2,,\n3,"a\nb_x0041_",\n')
        self.assertRegex(err, r"(?s)#DIV/0! in E9.*stored result.*E10.*Line 1 is skipped")

    def test_shared_strings_beyond_the_cache(self):
        chance = random.Random(choose_seed())
        texts = [f"s{n}" + "x" * chance.randrange(3000) for n in range(2000)]
        order = chance.sample(range(len(texts)), len(texts))
        rows = rows_of([["v"], *([f'<c t="s"><v>{n}</v></c>'] for n in order)])
        out, _ = self.printed(archive(parts({"s": rows}, "".join(f"<si><t>{text}</t></si>" for text in texts))))
        self.assertTrue(out.split() == ["v", *(texts[n] for n in order)])

    def test_a_hidden_sheet_needs_its_name(self):
        book = archive(parts({"Sheet1": rows_of([["id"], [1]]), "Lookup": rows_of([["id"], [2]])}, hidden="Lookup"))
        self.write("book.xlsx", book)
        result = self.copy("book.xlsx", self.url)
        self.assertEqual((result["tables"], result["input"]["skipped"][0]["file"]), ({"book": 1}, "Lookup"))
        subprocess.run([PROGRAM, "copy", "-", self.url, "--table", "lookup"], cwd=self.root, env=self.env, input=book, capture_output=True, check=True)
        self.assertEqual(self.sql("SELECT * FROM book, lookup"), "1|2")

    def test_array_field_alone_chooses_the_rows(self):
        document = '{"users":[{"a":1}],"posts":[{"b":2},{"b":3}]}'
        self.write("t.json", document)
        commands = re.findall(r": (sluice copy .*)", self.refusal("t.json", self.url, "--dry-run"))
        plans = [self.copy(*shlex.split(command)[2:])["plan"] for command in commands]
        self.assertEqual([[column["name"] for column in plan["columns"]] for plan in plans], [["a"], ["b"], ["users", "posts"]])
        self.assertEqual(self.printed(document, "--source-option", "array_field=posts", name="t.json")[0], "b\n2\n3\n")
        for name, rows in (("t.json", '{"order_id":1,"items":[{"a":1},{"a":2}]}'), ("t.jsonl", '{"items":[{"a":1},{"a":2}]}\n')):
            self.assertIn("load 1 row", self.printed(rows, name=name)[1])
        large = json.dumps({"data": [{"v": "x" * 1000}] * 200})
        self.assertIn("load 200 rows", self.printed(large, "--source-option", "max_line_bytes=2KiB", name="t.json")[1])


if __name__ == "__main__":
    main()
