# SPDX-License-Identifier: Apache-2.0
"""What repeated and followed loads must do in every SQL database. A test class supplies `url`, `sql()` and `tables()`."""
import collections
import contextlib
import gzip
import json
import os
import random
import shutil
import signal
import time

from tests.integration.copy.daily_folder import ChangingFolder
from tests.integration.copy.load_cases import LEDGER, LoadHelpers, avro_file
from tests.integration.copy.workbooks import archive
from tests.support.seed import choose_seed
from tests.support.waiting import happens_within, wait_for


class DailyHelpers(LoadHelpers):
    def new_files(self, *options, source="t"):
        """Returns the numbers of loaded rows and of skipped files."""
        summary = self.copy(source, self.url, "--table", "t", "--new-files", *options)
        self.assertEqual(summary["warnings"], [])
        return summary["rows"], summary["skipped_files"]

    def grow(self, name, content):
        with (self.root / name).open("ab") as file:
            file.write(content.encode() if isinstance(content, str) else content)

    def write_packed(self, name, text):
        """A name such as a.zip/b.csv is the only member of an archive."""
        start, found, member = name.partition(".zip/")
        content = archive({member: text}) if found else gzip.compress(text.encode()) if name.endswith(".gz") else text
        self.write(f"{start}.zip" if found else name, content)

    def deliver(self, name, content):
        """The file appears at once."""
        self.write("part", content)
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / "part").rename(self.root / name)

    def follow(self, *options, source="t"):
        self.log = self.root / "follow.log"
        with self.log.open("w") as log:
            self.follower = self.start(source, self.url, "--follow", *options, stderr=log)

    def until(self, condition, what):
        wait_for(lambda: self.follower.poll() is not None or condition(), what, 240, interval=0.25)
        self.assertIsNone(self.follower.poll(), self.log.read_text())

    def arrives(self, rows, table="t"):
        with contextlib.suppress(AssertionError):
            self.until(lambda: table in self.tables() and len(self.sql(f"SELECT id FROM {table}").split()) >= len(rows.splitlines()), rows)
        self.assertEqual(self.sql(f"SELECT id, v FROM {table} ORDER BY id") if table in self.tables() else "", rows, self.log.read_text())

    def stop(self, code=0):
        self.follower.terminate()
        return self.finish(self.follower, code)[0]


class Daily(DailyHelpers):
    def test_only_new_files_are_loaded(self):
        (self.root / "t").mkdir()
        self.assertEqual(self.new_files(), (0, 0))
        self.assertIn("no file found", self.refusal("absent", self.url, "--new-files"))
        self.write("t/monday.csv", "id,v\n1,a\n")
        self.copy("t", self.url)
        self.write("t/tuesday.csv", "id,w,v\n2,x,b\n")
        self.write("t/late.jsonl", '{"id": 3, "v": "c"}\n')
        os.utime(self.root / "t/late.jsonl", (0, 0))
        self.assertEqual(self.copy("t", self.url, "--new-files", "--dry-run")["plan"]["rows"], 2)
        self.assertEqual((self.new_files(), self.new_files("--upsert", "--key", "id")), ((2, 1), (0, 3)))
        self.assertEqual(self.rows(), "1|a|\n2|b|x\n3|c|")
        self.assertEqual(self.sql(f"SELECT table_name, count(*), sum(row_count) FROM {LEDGER} GROUP BY table_name"), "t|3|3")
        self.assertEqual(self.copy("t", self.url, "--new-files", "--table", "other")["rows"], 3)
        self.assert_clean()

    def test_an_append_names_the_files_that_it_repeats(self):
        self.write("t/monday.csv", "id,v\n1,a\n")
        self.assertEqual(self.copy("t", self.url, "--append")["warnings"], [])
        self.write("t/tuesday.csv", "id,v\n2,b\n")
        self.assertRegex(*self.copy("t", self.url, "--append")["warnings"], "rows of monday.csv, .*--new-files")
        self.assertEqual(self.load("id,v\n3,c\n", "--append", "--table", "t", name="t/tuesday.csv")["warnings"], [])
        self.assertEqual(self.rows(), "1|a\n1|a\n2|b\n3|c")

    def test_a_file_is_recognised_wherever_it_goes(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.write("t/b.csv.gz", gzip.compress(b"id,v\n2,b\n"))
        self.write("t/c.csv", "id,v\n3,c\n")
        self.new_files()
        (self.root / "t/a.csv").rename(self.root / "t/done.csv")
        self.write("t/a.csv", "id,v\n4,d\n")
        self.write("t/b.csv.gz", gzip.compress(b"id,v\n2,b\n", mtime=7))
        self.write("t/c.csv.gz", gzip.compress(b"id,v\n3,c\n"))
        self.assertEqual(self.new_files(), (1, 3))
        (self.root / "t/c.csv").unlink()
        (self.root / "t").rename(self.root / "moved")
        shutil.copytree(self.root / "moved", self.root / "copied")
        self.assertEqual((self.new_files(source="moved"), self.new_files(source="copied/*")[0]), ((0, 4), 0))
        self.assertEqual(self.rows(), "1|a\n2|b\n3|c\n4|d")

    def test_a_file_is_recognised_after_it_was_archived(self):
        moves = {"a.csv": "done/a.csv.gz", "b.csv": "b.zip/b.csv", "c.csv": "old/all.zip/t/c.csv", "d.csv": "done/2026/d.csv",
                 "in/e.csv": "done/e_20260301.csv.gz", "in/f.csv": "done/in/f.csv.gz", "g.zip/g.csv": "g.csv", "in/h.csv.gz": "h.csv",
                 "i.csv": "done/renamed.csv.gz", "j.csv": "done/j.csv.gz"}
        texts = {name: f"id,v\n{number},a\n" for number, name in enumerate(moves)}
        for name, text in texts.items():
            self.write_packed(f"t/{name}", text)
        self.assertEqual(self.new_files(), (10, 0))
        texts["j.csv"] += "10,late\n"
        (self.root / "t").rename(self.root / "originals")
        for name, text in texts.items():
            self.write_packed(f"t/{moves[name]}", text)
        shutil.copystat(self.root / "originals/i.csv", self.root / "t/done/renamed.csv.gz")
        self.write("t/a.csv", "id,v\n11,b\n")
        self.assertEqual((self.new_files(), self.new_files()), ((2, 9), (0, 11)))
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM t"), "12|12")

    def test_an_archived_copy_is_not_loaded_beside_its_original(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.new_files()
        self.write_packed("t/done/a.csv.gz", "id,v\n1,a\n")
        self.assertEqual(self.new_files(), (0, 1))
        (self.root / "t/a.csv").unlink()
        self.assertEqual((self.new_files(), self.rows()), ((0, 1), "1|a"))

    def test_equal_rows_on_another_day_are_another_file(self):
        names = ["1/stock.csv", "2/stock.csv", "3.csv", "31.csv.gz", "4/stock.csv.gz"]
        for name in names:
            shutil.rmtree(self.root / "t", ignore_errors=True)
            self.write_packed(f"t/{name}", "id,v\n1,a\n")
            self.assertEqual(self.new_files("--file-column", "file"), (1, 0))
        self.assertCountEqual(self.sql("SELECT file FROM t").split(), names)

    def test_a_changed_file_stops_the_load_unless_it_upserts(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.new_files()
        self.write("t/a.csv", "id,v\n1,b\n")
        self.write("t/b.csv", "id,v\n2,c\n")
        self.assertRegex(self.refusal("t", self.url, "--new-files"), "a.csv: it has changed.*--upsert.*--append")
        self.assertEqual(self.rows(), "1|a")
        self.assertEqual(self.new_files("--upsert", "--key", "id"), (2, 0))
        self.write("t/a.csv", "id,v\n1,a\n")
        self.assertEqual(self.new_files("--upsert", "--key", "id"), (2, 0))
        self.write("t/a.csv", "id,v\n3,d\n")
        self.copy("t/a.csv", self.url, "--table", "t", "--append")
        self.assertEqual((self.new_files(), self.rows()), ((0, 2), "1|a\n2|c\n3|d"))

    def test_a_grown_file_gives_only_its_new_rows(self):
        avro = avro_file("t", 9, "i")
        parts = {"t/a.csv": (b"Report\r\n\r\nid;v\r\n1;a", b"\r\n2;b\r\n"), "t/b.jsonl": (b'{"id": 3, "v": "c"}', b'\n{"id": 4, "v": "d"}\n'),
                 "t/c.csv.gz": (gzip.compress(b"id,v\n5,e\n"), gzip.compress(b"6,f\n")),
                 "t/d.csv": ("id,v\n7,g\n".encode("utf-16"), "8,h\n".encode("utf-16-le")),
                 "t/e.avro": (avro, avro_file("t", 10, "j")[avro.index(b"s" * 16) + 16:])}
        for name, (first, _) in parts.items():
            self.write(name, first)
        self.copy("t", self.url)
        for name, (_, second) in parts.items():
            self.grow(name, second)
        self.assertEqual((self.new_files(), self.new_files()), ((5, 0), (0, 5)))
        self.assertEqual(self.rows().split(), [f"{number}|{letter}" for number, letter in enumerate("abcdefghij", 1)])
        self.grow("t/a.csv", "11;k;surplus\r\n")
        self.assertIn("a.csv line 6", self.refusal("t", self.url, "--new-files"))

    def test_a_row_that_is_being_written_waits(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        with (self.root / "t/a.csv").open("a") as writer:
            for part, rows in ("2,b", 1), ('c\n3,"d\n', 1), ('e"\n', 1):
                print(part, end="", file=writer, flush=True)
                self.assertEqual(self.new_files("--bad-rows", "bad.jsonl")[0], rows)
        self.assertEqual((self.rows(), self.bad_rows()), ("1|a\n2|bc\n3|d\ne", []))
        self.grow("t/a.csv", "4,f")
        self.new_files()
        self.grow("t/a.csv", "g\n")
        self.assertIn("without a line end", self.refusal("t", self.url, "--new-files"))

    def test_the_files_go_with_the_rows(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.write("t/b.csv", "id,v\n2,b\n")
        self.new_files()
        for statement in ("DELETE FROM t", "DROP TABLE t"):
            self.sql(statement)
            self.assertEqual((self.new_files(source="t/a.csv"), self.new_files()), ((1, 0), (1, 1)))
        self.load("id,v\n3,too long\n3,c\n", "--table", "t", "--replace", "--type", "id=text", name="c.csv")
        self.assertEqual(self.new_files(), (2, 0))
        self.sql(f"DROP TABLE {LEDGER}")
        self.assertIn("does not know which files", self.refusal("t", self.url, "--new-files"))
        self.assertEqual(self.new_files("--append"), (2, 0))

    def test_a_failed_load_remembers_nothing(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'old')")
        self.write("t/a.csv", "id,v\n1,a\n2,b\n")
        self.refusal("t", self.url, "--new-files", "--append")
        self.assertEqual(self.new_files("--append", "--bad-rows", "bad.jsonl"), (1, 0))
        self.write("t/b.csv", "id,v\n2,c\n")
        self.assertEqual((self.new_files("--bad-rows", "bad.jsonl"), self.new_files()), ((0, 1), (0, 2)))
        self.assertEqual([bad["values"]["v"] for bad in self.bad_rows()], ["a", "c"])

    def test_two_loads_at_once_add_each_file_once(self):
        for day in range(2):
            self.write(f"t/{day}.csv", f"id,v\n{day},a\n")
            for process in [self.start(source, self.url, "--table", "t", "--new-files") for source in ("t", "t/*.csv")]:
                errors = process.communicate(timeout=240)[1]
                self.assertTrue(process.returncode == 0 or "meanwhile" in errors, errors)
        self.assertEqual((self.new_files(), self.rows()), ((0, 2), "0|a\n1|a"))

    def test_files_are_upserted_in_the_order_of_their_names(self):
        for day in random.Random(1).sample(range(10, 30), 20):
            self.write(f"t/{day}.csv", "id,v\n" + "".join(f"{key},{day}\n" for key in range(day, 30)))
        self.new_files("--upsert", "--key", "id")
        self.assertEqual(self.sql("SELECT count(*) FROM t WHERE id = v"), "20")

    def test_each_row_names_its_file(self):
        self.write("t/o'dd, \u00e9.csv", "id,v\n1,a\n")
        self.write("t/more/b.jsonl", '{"id": 2, "v": "b"}\n')
        self.write("t/c.avro", avro_file("t", 3, "c"))
        self.copy("t", self.url, "--file-column", "Source File", "--snake-case")
        self.load("id,v\n4,d\n", "--append", "--table", "t", "--file-column", "Source File", name="d.csv")
        self.assertEqual(self.sql("SELECT id, source_file FROM t ORDER BY id"), "1|o'dd, \u00e9.csv\n2|more/b.jsonl\n3|c.avro\n4|d.csv")
        self.assertIn("another name", self.refusal("t", self.url, "--replace", "--file-column", "V"))

    def test_earlier_files_decide_a_spelling(self):
        self.write("t/a.csv", "id,day,total\n1,3/25/2026,9.5\n")
        self.new_files()
        self.write("t/b.csv", 'id,day,total\n2,4/1/2026,"1,200"\n')
        self.new_files()
        self.write("t/c.csv", "id,day,total\n3,4/2/2026,NA\n")
        self.new_files()
        self.assertEqual(self.sql("SELECT day FROM t WHERE total = 1200 OR total IS NULL ORDER BY id"), "2026-04-01\n2026-04-02")

    def test_a_replace_retypes_a_guess(self):
        for first, second in [("10115", "SW1A"), ("2026-03-01", "soon"), ("true", "7"), ("7", "2026-03-01")]:
            with self.subTest(second):
                self.sql("DROP TABLE IF EXISTS t")
                self.load(f"id,v\n1,{first}\n")
                self.assertRegex(self.load(f"id,v\n2,{second}\n", "--replace")["plan"]["columns"][1]["note"], "^was ")
                self.assertEqual(self.rows(), f"2|{second}")
        self.load("id,v\n3,2026-03-01 10:00\n", "--replace")
        self.assertEqual(self.load("id,v\n4,\n", "--replace")["plan"]["columns"][1]["note"], "")

    def test_other_modes_stop_with_a_hint_that_works(self):
        for first, second, mode in [("10115", "01067", "--append"), ("10115", "SW1A", "--upsert"), ("10115", "01067", "--new-files"),
                                    ("2026-03-01 10:00:00", "2026-03-01T10:00:00+02:00", "--append")]:
            with self.subTest(second):
                self.sql("DROP TABLE IF EXISTS t")
                self.load(f"id,v\n1,{first}\n", "--key", "id")
                before = self.rows()
                options = [mode, "--table", "t"]
                self.assertIn("--type 'v=text'", self.refused(f"id,v\n2,{second}\n", *options, name="next.csv"))
                self.assertEqual(self.rows(), before)
                self.copy("next.csv", self.url, *options, "--type", "v=text")
                self.assertRegex(self.rows(), rf"^1\|{first.replace(' ', '.')}.*\n2\|{second.replace('+', '[+]')}$")

    def test_a_folder_of_tables_keeps_their_names(self):
        self.write("shop/orders-2026-03-01.csv", "id,total,v\n1,5,a\n")
        self.write("shop/customers-2026-03-01.csv", "id,name,city,country,v\n1,ann,Oslo,NO,a\n")
        self.copy("shop", self.url, "--new-files")
        self.write("shop/orders-2026-03-02.csv", "id,total,v\n2,6,b\n")
        self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"customers": 0, "orders": 1})
        (self.root / "shop/customers-2026-03-01.csv").unlink()
        self.follow(source="shop")
        self.deliver("shop/orders-2026-03-03.csv", "id,total,v\n3,7,c\n")
        self.arrives("1|a\n2|b\n3|c", "orders")
        self.deliver("shop/customers-2026-03-03.csv", "id,name,city,country,v\n2,bob,Rome,IT,b\n")
        self.arrives("1|a\n2|b", "customers")
        self.stop()
        self.assertCountEqual(self.tables(), ["orders", "customers", LEDGER])

    def test_a_further_file_does_not_rename_its_table(self):
        self.write("shop/orders_1.csv", "id,total,v\n1,5,a\n")
        self.write("shop/customers.csv", "id,name,city,country\n1,ann,Oslo,NO\n")
        self.copy("shop", self.url, "--new-files")
        self.write("shop/orders_2.csv", "id,total,v\n2,6,b\n")
        self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"customers": 0, "orders_1": 1})
        shutil.rmtree(self.root / "shop")
        self.write("shop/products.csv", "sku,price\nx,3\n")
        self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"products": 1})

    def test_archived_files_stay_in_their_table(self):
        orders = "id,total,v\n{},5,a\n"
        self.write("shop/customers.csv", "id,name,city,country\n1,ann,Oslo,NO\n")
        self.write("shop/orders-2026-03-01.csv", orders.format(1))
        self.copy("shop", self.url, "--new-files")
        for day, place in (2, "done/{}.gz"), (3, "done/march.zip/{}"):
            name = f"orders-2026-03-0{day - 1}.csv"
            self.write_packed("shop/" + place.format(name), orders.format(day - 1))
            (self.root / "shop" / name).unlink()
            self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"customers": 0, "orders": 0})
            self.write(f"shop/orders-2026-03-0{day}.csv", orders.format(day))
            self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"customers": 0, "orders": 1})
        self.assertCountEqual(self.tables(), ["orders", "customers", LEDGER])

    def test_a_renamed_archive_is_known(self):
        self.write("t/monday.zip", archive({"t.csv": "id,v\n1,a\n"}))
        self.assertEqual(self.new_files(), (1, 0))
        (self.root / "t/monday.zip").rename(self.root / "t/done.zip")
        self.write("t/tuesday.zip", archive({"t.csv": "id,v\n1,a\n"}))
        self.assertEqual(self.new_files(), (1, 1))

    def test_one_further_json_line_is_no_wrapped_list(self):
        self.write("t/e.json", '{"id":1,"v":"a","items":[{"id":7}]}\n{"id":2,"v":"b","items":[{"id":7}]}\n')
        self.new_files()
        self.grow("t/e.json", '{"id":3,"v":"c","items":[{"id":8},{"id":9}]}\n')
        self.new_files()
        self.assertEqual(self.sql("SELECT id, v FROM t ORDER BY id"), "1|a\n2|b\n3|c")

    def test_a_follow_is_a_load(self):
        self.write("t/a.csv", "Id,V,Day,Zip\n1,a,3/25/2026,1\n")
        self.follow("--upsert", "--key", "id", "--snake-case", "--type", "zip=text", "--file-column", "file", "--bad-rows", "bad.jsonl")
        self.arrives("1|a")
        self.deliver("t/b.csv", "Id,V,Day\n1,b,3/26/2026\n2,c,never\n3,d,3/27/2026\n")
        self.arrives("1|b\n3|d")
        self.grow("t/a.csv", "4,e,4/1/2026,007\n5,f,too,many,cells\n")
        self.arrives("1|b\n3|d\n4|e")
        self.assertIn("Stopped after 6 rows", self.stop())
        self.assertEqual(self.sql("SELECT day, zip, file FROM t ORDER BY id"), "2026-03-26|1|b.csv\n2026-03-27||b.csv\n2026-04-01|007|a.csv")
        self.assertRegex(self.bad_rows()[1]["error"], "/t/a.csv line 4")
        # The newer file is loaded again after the rows of the older one.
        self.assertEqual(len(self.bad_rows()), 3)

    def test_a_follow_replaces_once(self):
        self.load("id,v\n9,old\n")
        (self.root / "t").mkdir()
        self.follow("--replace")
        self.deliver("t/a.csv", "id,v\n1,a\n")
        self.until(lambda: self.rows() == "1|a", "the replace")
        self.stop()
        (self.root / "t/a.csv").unlink()
        self.write("t/b.csv", "id,v\n2,b\n")
        self.follow("--replace", "--json")
        self.arrives("1|a\n2|b")
        # An application may take the rows out as they arrive.
        self.sql("DELETE FROM t")
        self.deliver("t/c.csv", "id,v\n3,c\n")
        self.arrives("3|c")
        summary = json.loads(self.stop())
        self.assertEqual((summary["resumed"], summary["tables"]), (True, {"t": 2}))

    def test_a_follow_replaces_each_of_several_tables(self):
        self.load("id,total,v\n9,5,old\n", name="orders.csv")
        self.load("id,name,city,country,v\n9,ann,Oslo,NO,old\n", name="customers.csv")
        self.write("shop/orders.csv", "id,total,v\n1,5,a\n")
        self.write("shop/customers.csv", "id,name,city,country,v\n1,bob,Rome,IT,a\n2,half a row\n")
        self.follow("--replace", source="shop")
        self.until(lambda: "customers.csv line 3" in self.log.read_text(), "the error")
        self.assertEqual((self.sql("SELECT id FROM orders"), self.sql("SELECT id FROM customers")), ("1", "9"))
        self.deliver("shop/customers.csv", "id,name,city,country,v\n1,bob,Rome,IT,a\n2,eve,Graz,AT,b\n")
        self.arrives("1|a\n2|b", "customers")
        # Its summary shows that the replacing round has ended.
        self.until(lambda: "Copied 2 rows to customers" in self.log.read_text().replace("public.", ""), "the round's end")
        (self.root / "shop/orders.csv").unlink()
        self.deliver("shop/orders-2026-03-02.csv", "id,total,v\n2,6,b\n")
        self.arrives("1|a\n2|b", "orders")
        self.stop()

    def test_a_follow_outlasts_a_faulty_file(self):
        self.sql("CREATE TABLE t (id int, v text); INSERT INTO t VALUES (0, 'old')")
        self.write("t/a.csv", "id,v\n1,a\n2,b,c\n")
        self.write("t/b.csv", "id,v\n3,c\n")
        self.assertIn("copy.not_empty", self.refusal("t", self.url, "--follow"))
        self.follow("--append")
        self.arrives("0|old\n3|c")
        self.until(lambda: "a.csv line 3" in self.log.read_text(), "the error")
        self.deliver("t/a.csv", "id,v\n1,a\n2,b\n")
        self.arrives("0|old\n1|a\n2|b\n3|c")
        self.deliver("t/c.csv", "id,v\nfour,d\n")
        self.until(lambda: "row 1 of the input" in self.log.read_text(), "the second error")
        self.stop(code=1)

    def test_a_followed_log_arrives_once_through_its_rotations(self):
        log, expected = self.root / "t.csv", []

        def add(name, text="{0},v{0}\n"):
            expected.append(f"{len(expected) + 1}|v{len(expected) + 1}")
            self.grow(name, text.format(len(expected)))

        self.write("t.csv.9", "id,v\n0,older\n")
        os.utime(self.root / "t.csv.9", (0, 0))
        add("t.csv", "id,v\n{0},v{0}\n2,v")
        self.follow(source="t.csv")
        self.arrives("\n".join(expected))
        self.stop()
        add("t.csv", "2\n")
        log.rename(self.root / "t.csv.2")
        add("t.csv.1", "id,v\n{0},v{0}\n")
        add("t.csv", "id,v\n{0},v{0}\n")
        self.follow(source="t.csv")
        self.arrives("\n".join(expected))
        self.follower.send_signal(signal.SIGSTOP)
        add("t.csv")
        self.write("t.csv-20260301.gz", gzip.compress(log.read_bytes()))
        self.write("t.csv", "id,v\n")
        add("t.csv")
        self.follower.send_signal(signal.SIGCONT)
        self.arrives("\n".join(expected))
        add("t.csv")
        self.arrives("\n".join(expected))
        self.stop()


class ServerDaily(Daily):
    """A test class also supplies `become()` and `grant()`."""

    def test_a_user_who_may_only_insert_needs_the_ledger(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.new_files()
        self.become("daily", "INSERT")
        self.write("t/b.csv", "id,v\n2,b\n")
        self.assertIn("grant SELECT, INSERT and DELETE", self.refusal("t", self.url, "--new-files"))
        self.load("id,v\n3,c\n", "--append")
        self.grant("daily", "SELECT, INSERT, DELETE", LEDGER)
        self.assertEqual((self.new_files(), self.new_files()), ((1, 1), (0, 2)))
        self.assertEqual(self.rows(), "1|a\n2|b\n3|c")


class DailyFaults(DailyHelpers):
    DAYS = 8

    def write_day(self, generator, day):
        """Returns the number of rows. The columns drift, and their order changes."""
        columns = ["id", "v", "day", *(f"c{number}" for number in range(max(0, day // 2 - 1), day // 2 + 1))]
        generator.shuffle(columns)
        rows = [{name: {"id": number, "v": "x", "day": day}.get(name, number * (1 + day % 2 / 2)) for name in columns}
                for number in range(generator.randrange(1, 3000))]
        text = ",".join(columns) + "\n" + "".join(",".join(map(str, row.values())) + "\n" for row in rows)
        name, content = generator.choice([("csv", text), ("csv.gz", gzip.compress(text.encode())), ("jsonl", "\n".join(map(json.dumps, rows)))])
        self.deliver(f"t/{day:02}.{name}", content)
        return {f"{day:02}.{name}": len(rows)}

    def counts(self):
        found = self.sql("SELECT file, count(*), count(DISTINCT id) FROM t GROUP BY file") if "t" in self.tables() else ""
        return {name: (int(rows), int(distinct)) for name, rows, distinct in (line.split("|") for line in found.splitlines())}

    def has_reached(self, member):
        with contextlib.suppress(FileNotFoundError):
            return any(member in (json.loads(path.read_text())["load"] or ()) for path in self.root.glob("state/sluice/copy/*/attempt.json"))
        return False

    def kill_a_load(self, generator, *options, codes=(0,)):
        mode = generator.choice([["--new-files"], ["--new-files", "--bad-rows", "bad.jsonl"], ["--follow"], ["--new-files", "--fresh"]])
        member = generator.choice(["setting", "rows", "is_published"])
        process = self.start("t", self.url, *options, *mode)
        # A follow that has nothing to publish, or that has stopped at a file, reaches no such point.
        limit = 4 if mode == ["--follow"] else 20
        happens_within(lambda: process.poll() is not None or self.has_reached(member), limit, interval=0.002)
        happens_within(lambda: process.poll() is not None, generator.uniform(0, 0.3 if member == "setting" else 0.05), 0.002)
        process.kill()
        self.assertIn(process.wait(), (*codes, -signal.SIGKILL), process.stderr.read())

    def contents(self, table):
        return sorted(self.sql(f"SELECT id, v FROM {table}").split())

    def check_changing_files(self, *options):
        """After each change and a killed load, the table equals a fresh load. Only without --file-column may the load stop instead."""
        generator = random.Random(choose_seed())
        folder = ChangingFolder(self.root / "t", generator)
        upserts, may_stop = "--upsert" in options, "--file-column" not in options
        self.new_files(*options)
        for change in folder.changes():
            before, expected = self.contents("t"), folder.rows(upserts)
            stops = may_stop and change in ("edit", "empty", "finish_row")
            if change != "cut_row":  # a follow leaves that row for later
                self.kill_a_load(generator, "--table", "t", *options, codes=(1,) if stops else (0,))
                self.assertIn(self.contents("t"), [before] if stops else [before, expected], change)
            if stops:
                self.assertRegex(self.refusal("t", self.url, "--table", "t", "--new-files"), "has (changed|grown) since.*--replace")
                self.assertEqual(self.contents("t"), before, change)
                self.copy("t", self.url, "--table", "t", "--replace")
            self.new_files(*options)
            self.sql("DROP TABLE IF EXISTS fresh")
            self.copy("t", self.url, "--table", "fresh", *options)
            self.assertEqual((self.contents("t"), self.contents("fresh")), (expected, expected), change)

    def test_changing_files_replace_their_rows_across_kills(self):
        self.check_changing_files("--file-column", "file")

    def test_changing_files_are_upserted_in_order_across_kills(self):
        self.check_changing_files("--file-column", "file", "--upsert", "--key", "id")

    def test_changing_files_without_a_file_column_add_nothing_twice_across_kills(self):
        self.check_changing_files()

    def test_daily_files_arrive_once_across_kills(self):
        generator, files = random.Random(choose_seed()), {}
        for day in range(self.DAYS):
            files |= self.write_day(generator, day)
            self.kill_a_load(generator, "--file-column", "file")
            counts = self.counts()
            self.assertEqual(counts, {name: (files[name], files[name]) for name in counts})
            if generator.random() < 0.4 or day == self.DAYS - 1:
                self.new_files("--file-column", "file")
                self.assertEqual(self.counts(), {name: (rows, rows) for name, rows in files.items()})

    def test_a_growing_file_arrives_once_across_kills(self):
        generator = random.Random(choose_seed())
        rows = [f'{number},"{number}\n,""end"\n' for number in range(4000)]
        text = "id,v\n" + "".join(rows)
        cuts = sorted(generator.sample(range(1, len(text)), 60))
        self.write("t.csv", "")
        self.follow(source="t.csv")
        for start, end in zip([0, *cuts], [*cuts, len(text)], strict=True):
            self.grow("t.csv", text[start:end])
            time.sleep(generator.uniform(0, 0.3))  # paces the writer
            if generator.random() < 0.1:
                self.follower.kill()
                self.assertEqual(self.follower.wait(), -signal.SIGKILL, self.log.read_text())
                self.follow(source="t.csv")
        self.until(lambda: "t" in self.tables() and self.sql("SELECT id FROM t WHERE id = 3999"), "the last row")
        self.stop()
        self.assertEqual(collections.Counter(self.sql("SELECT id, v FROM t").splitlines()),
                         collections.Counter(line for number in range(4000) for line in (f"{number}|{number}", ',"end')))
