# SPDX-License-Identifier: Apache-2.0
"""The sources of a load besides ordinary files, and what the command says about a load."""
import gzip
import http.server
import os
import random
import re
import shlex
import subprocess
import threading

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.support.command_line import PROGRAM, main
from tests.support.seed import choose_seed

ROWS = b"id,v\n1,a\n2,b\n"


class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, headers, body = {
            "/orders.csv?signature=hidden": (302, {"Location": "/packed"}, b""),
            "/packed": (200, {"Content-Encoding": "gzip"}, gzip.compress(ROWS)),
            "/cut.csv": (200, {"Content-Length": 100}, ROWS),
            "/page.csv": (200, {}, b"\n<!DOCTYPE html>\n<p>id,v</p>\n"),
        }.get(self.path, (404, {}, ROWS))
        self.send_response(status)
        for name, value in ({"Content-Length": len(body)} | headers).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        pass


class Inputs(CopyCase):
    def piped(self, data, *arguments, code=0):
        done = subprocess.run([PROGRAM, "copy", *arguments], cwd=self.root, env=self.env, input=data, capture_output=True, timeout=240, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr.decode()

    def tables(self):
        return self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename !~ '^sluice_'").split()

    def test_a_pipe_in_any_format(self):
        self.assertIn("--table", self.piped(ROWS, "-", SHOP, code=2))
        for source, data in (("-", ROWS), ("/dev/stdin", gzip.compress(ROWS)), ("-", b'{"id":1,"v":"a"}\n{"id":2,"v":"b"}')):
            self.piped(data, source, SHOP, "--table", "t", "--append")
        self.assertEqual(self.sql("SELECT count(*), sum(id), max(v) FROM t"), "6|9|b")
        self.assertNotIn(str(self.root), self.piped(ROWS + b"3,c,d\n", "-", SHOP, "--table", "u", code=1))
        self.assertEqual(self.work_directories(), [])

    def test_an_http_address(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Site))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.env["no_proxy"] = "*"
        site = f"http://127.0.0.1:{server.server_port}"
        for path, cause in (("cut.csv", "bytes"), ("page.csv", "web page"), ("gone.csv?signature=hidden", "404")):
            said = self.refusal(f"{site}/{path}", SHOP)
            self.assertIn(cause, said)
            self.assertNotIn("hidden", said)
        self.assertEqual(self.tables(), [])
        self.copy(f"{site}/orders.csv?signature=hidden", SHOP)
        self.assertEqual(self.sql("SELECT * FROM orders ORDER BY id"), "1|a\n2|b")
        self.assertEqual(self.work_directories(), [])

    def test_any_file_name(self):
        names = {"orders.2026-03.csv": "orders_2026-03", "{a}.csv": "_a_", "sluice_x.csv": "_sluice_x",
                 "it's\"[1].dat": "it's\"[1]_dat", ".hidden": "_hidden", os.fsdecode(b"caf\xe9.csv"): "caf_e9"}
        for name in names:
            self.write(name, ROWS)
            self.assertEqual(self.copy(name, SHOP)["rows"], 2)
        self.assertCountEqual(self.tables(), names.values())
        for name in ("é" * 40 + "_jan.csv", "é" * 40 + "_feb.csv"):
            self.write(name, ROWS)
            self.copy(name, SHOP, "--replace")
        self.assertEqual(len(self.tables()), len(names) + 2)

    def test_a_workbook_is_no_destination(self):
        self.assertIn("--spreadsheet", self.refusal(SHOP, "out.xlsx", code=2))

    def test_a_dry_run_shows_the_plan_that_the_load_follows(self):
        self.write("Shop Orders.csv", "Order ID,Zip,Day,Amount\n1,10115,3/25/2026,1.5\n2,20095,4/1/2026,open\n")
        command = ("Shop Orders.csv", SHOP, "--snake-case", "--type", "zip=text")
        plan, _ = self.finish(self.start(*command, "--dry-run"))
        self.assertRegex(plan, r'(?s)2 rows.*shop_orders.*order_id +int64.*zip +string.*day +date.*month.*amount +string.*"open" in line 3')
        self.assertEqual((self.tables(), self.work_directories()), ([], []))
        self.assertEqual(self.finish(self.start(*command))[1] + "Nothing was copied.\n", plan)
        self.assertEqual(self.sql("SELECT pg_typeof(zip), day FROM shop_orders WHERE order_id = 2"), "text|2026-04-01")

    def test_each_corrected_command_cures_a_tie(self):
        self.sql("CREATE TABLE t (id int, day date)")
        self.write("t.csv", "id\tday\n1\t01/02/2026\n")
        for command in re.findall(r": (sluice copy .*)", self.refusal("t.csv", SHOP, "--append", "--source-option", r"csv.delimiter=\t")):
            self.copy(*shlex.split(command)[2:])
        self.assertEqual(self.sql("SELECT day FROM t ORDER BY day").split(), ["2026-01-02", "2026-02-01"])

    def test_only_a_load_is_advised_to_set_rows_aside(self):
        self.write("t.csv", ROWS + b"3,c,d\n")
        self.assertIn("--bad-rows", self.refusal("t.csv", SHOP))
        self.assertNotIn("--bad-rows", self.refusal("t.csv", "out.jsonl"))

    def test_shortened_names_match_again(self):
        self.write("t.csv", f"{'q' * 70}1,{'q' * 70}2\n1,2\n")
        self.copy("t.csv", SHOP)
        self.assertEqual([column["is_new"] for column in self.copy("t.csv", SHOP, "--append")["plan"]["columns"]], [False, False])
        self.assertEqual(self.sql("SELECT * FROM t"), "1|2\n1|2")

    def test_the_survey_finds_one_odd_row_anywhere_in_a_large_file(self):
        chance = random.Random(choose_seed())
        usual = "1,2.5,2026-01-02,{}".format("x" * 2000)
        cases = {"a,2.5,2026-01-02,x": 'text because of "a" in line {} ', "1.5,2.5,2026-01-02,x": "id      decimal(38,1)",
                 "1,2.5,25/01/2026,x": "day/month/year",
                 ",,,": "all empty are loaded too (1)", '1,2.5,2026-01-02,"x"y': "A cell in line {} continues", "id,n,day,v": "skipped (1)",
                 "1,2.5": "line {}: the row has 2 fields"}
        for odd, expected in cases.items():
            # The second and fourth MiB go to another thread. A row with several lines may span two of them.
            rows = [chance.choice([usual, usual.replace("x" * 2000, '"' + "x\n" * 2 + "x" * 1994 + '"')]) for _ in range(2200)]
            at = chance.choice([*range(500, 1100), *range(1500, 2200)])
            line = 2 + at + "".join(rows[:at]).count("\n")
            self.write("t.csv", "\n".join(["id,n,day,v", *rows[:at], odd, *rows[at:], ""]))
            with self.subTest(odd=odd, line=line):
                text = "".join(self.finish(self.start("t.csv", "lines/", "--format", "jsonl", "--dry-run"), 1 if odd == "1,2.5" else 0))
                self.assertIn(expected.format(line), text)
                if odd != "1,2.5":
                    self.assertRegex(text, "load 2,?200 rows" if odd.startswith("id") else "load 2,?201 rows")


if __name__ == "__main__":
    main()
