# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` from PostgreSQL to Parquet. Usage: copy_test.py BUILD_DIR [unittest arguments]"""
import json
from decimal import Decimal

import duckdb

from tests.integration.copy import copy_case
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Copy(copy_case.CopyCase):
    def test_numbers_are_decimals_and_the_command_names_misfits(self):
        large = "79812042284098215031627424085742912847.808901592419987254"
        self.sql("CREATE TABLE t (id int PRIMARY KEY, price numeric, odd numeric, hundreds numeric(5,-2));"
                 f"INSERT INTO t VALUES (1, 20, 1/3.0, 1200), (2, 17.685, {large}, NULL), (3, 100, 'NaN', NULL)")
        warnings = self.copy(copy_case.SHOP, "lake")["warnings"]
        self.assertEqual(["_sluice_original_odd" in text for text in warnings], [True, True], warnings)
        files = f"'{self.root}/lake/t/*.parquet'"
        self.assertEqual(duckdb.sql(f"SELECT max(price), sum(price), sum(hundreds) FROM {files}").fetchall(), [(100, Decimal("137.685"), 1200)])
        self.assertEqual(duckdb.sql(f"SELECT max(price * price) FROM {files}").fetchall(), [(10000,)])
        self.assertEqual(duckdb.sql(f"SELECT _sluice_original_odd FROM read_parquet({files}, union_by_name = true) ORDER BY id").fetchall(),
                         [("0.33333333333333333333",), (large,), ("NaN",)])
        self.copy("lake/t", copy_case.WAREHOUSE)
        self.assertIn(large, str(self.sql("SELECT _sluice_original_odd FROM t", "warehouse")))

    def test_a_json_null_stays_one_at_every_depth(self):
        duckdb.sql(f"""COPY (SELECT id, doc, [doc] list, {{'doc': doc, 'deeper': [[doc]], 'text': 'null'}} struct, MAP {{'key': doc}} map
                             FROM (VALUES (1, 'null'::JSON), (2, NULL), (3, '"null"'), (4, '{{"a":[null]}}')) t(id, doc)) TO '{self.root}/t.parquet'""")
        query = f"SELECT id, doc, list, struct, map FROM '{self.root}/{{}}' ORDER BY id"
        for output, files in (("u.parquet", "u.parquet"), ("lake", "lake/t/*.parquet")):
            with self.subTest(output):
                self.assertEqual(self.copy("t.parquet", output)["warnings"], [])
                self.assertEqual(duckdb.sql(query.format(files)).fetchall(), duckdb.sql(query.format("t.parquet")).fetchall())
        self.copy("t.parquet", copy_case.SHOP)
        self.assertEqual(self.sql("SELECT list[1] IS NULL, list[1], struct->'doc' FROM t ORDER BY id").splitlines(),
                         ["f|null|null", "t||null", 'f|"null"|"null"', 'f|{"a": [null]}|{"a": [null]}'])

    def test_a_wide_key_keeps_its_digits(self):
        keys = [(9.5, "1"), (10**19, str(2**256))]
        self.sql(f"CREATE TABLE t (id numeric, wide numeric(78,0), PRIMARY KEY (id, wide)); INSERT INTO t VALUES {keys[0]}, {keys[1]}")
        self.assertEqual(self.copy(copy_case.SHOP, "lake")["warnings"], [])
        self.assertEqual(duckdb.sql(f"FROM '{self.root}/lake/t/*.parquet' ORDER BY id").fetchall(), keys)

    def test_a_key_that_does_not_fit_keeps_its_row_and_its_original(self):
        keys = ["0." + "3" * 20, "0." + "3" * 21, str(10**29), str(10**29 + 1)]
        self.sql(f"CREATE TABLE t (id numeric PRIMARY KEY); INSERT INTO t VALUES ({'), ('.join(keys)})")
        warnings = self.copy(copy_case.SHOP, "lake")["warnings"]
        self.assertEqual(["_sluice_original_id" in text for text in warnings], [True, True], warnings)
        stored = duckdb.sql(f"SELECT _sluice_original_id FROM read_parquet('{self.root}/lake/t/*.parquet', union_by_name = true)").fetchall()
        self.assertCountEqual(stored, [(key,) for key in keys])

    def test_one_file_has_the_columns_that_its_last_row_needs(self):
        query = "SELECT repeat('x', 1000) pad, CASE id WHEN 20000 THEN 'NaN' ELSE id::numeric END n FROM generate_series(1, 20000) id"
        self.assertIn("_sluice_original_n", self.copy(copy_case.SHOP, "t.parquet", "--query", query)["warnings"][0])
        file = f"'{self.root}/t.parquet'"
        self.assertEqual(duckdb.sql(f"SELECT count(*), max(n), max(_sluice_original_n) FROM {file}").fetchall(), [(20000, 19999, "NaN")])
        self.copy(copy_case.SHOP, "t.parquet", "--query", query + " LIMIT 0", "--replace")
        self.assertEqual(duckdb.sql(f"FROM {file}").types, ["VARCHAR", "DECIMAL(38,9)"])

    def test_a_repeated_field_has_its_last_value_in_one_file(self):
        self.write("t.jsonl", '{"id":1,"a":1,"a":2}\n{"id":2,"a":3}\n')
        self.copy("t.jsonl", "t.parquet")
        self.assertEqual(duckdb.sql(f"FROM '{self.root}/t.parquet'").fetchall(), [(1, 2), (2, 3)])

    def test_json_lines_keep_their_values_where_the_rows_change_their_form(self):
        notes = ["plain", "", None, "null", "12", 'a "b" \\ \n é 😀']
        rows = [{"id": n, "note": notes[n % 6], "paid": (True, False, None)[n % 3], "price": n / 8} for n in range(3000)]
        odd_rows = {"order": {"note": "x", "id": -1, "paid": True, "price": 1.5}, "fewer": {"id": -1}, "more": rows[1] | {"id": -1, "late": "x"},
                    "nested": rows[1] | {"id": -1, "tags": [1, 2]}}
        for name, odd in odd_rows.items():
            self.write(f"{name}.jsonl", "".join(json.dumps(row) + "\n" for row in [*rows[:2000], odd, *rows[2000:]]))
            query = "SELECT to_json(t) FROM (SELECT * REPLACE (price::double AS price) FROM {}) t ORDER BY id"
            expected = duckdb.sql(query.format(f"read_json('{self.root}/{name}.jsonl', sample_size = -1)")).fetchall()
            for output, files in ((f"{name}.parquet", f"{name}.parquet"), ("lake", f"lake/{name}/*.parquet")):
                with self.subTest(files):
                    self.assertEqual(self.copy(f"{name}.jsonl", output)["warnings"], [])
                    self.assertEqual(duckdb.sql(query.format(f"read_parquet('{self.root}/{files}', union_by_name = true)")).fetchall(), expected)

    def test_a_failed_or_killed_copy_leaves_the_old_files(self):
        self.sql("CREATE TABLE a AS SELECT 1 id, 0 seconds; CREATE VIEW v AS SELECT n / id id FROM a, generate_series(1, 50000) n "
                 "UNION ALL SELECT 0 FROM a, pg_sleep(seconds)")
        command = [copy_case.SHOP, "lake", "--table", "a", "--table", "v", "--replace"]
        self.copy(*command)
        old = sorted(self.root.glob("lake/**/*.parquet"))
        self.sql("UPDATE a SET id = 0")
        self.assertIn("division by zero", self.refusal(*command))
        failed = set(self.root.glob("lake/**/*.staged"))
        self.sql("UPDATE a SET id = 2, seconds = 600")
        process = self.start(*command, "--fresh")
        wait_for(lambda: set(self.root.glob("lake/**/a/*.staged")) - failed, "the first table", tolerate=(FileNotFoundError,))
        process.kill()
        process.wait()
        self.assertEqual(sorted(self.root.glob("lake/**/*.parquet")), old)
        self.sql("UPDATE a SET seconds = 0")
        self.assertTrue(self.copy(*command)["resumed"])
        for table, answer in (("a", (1, 2)), ("v", (50001, 25000))):
            self.assertEqual(duckdb.sql(f"SELECT count(*), max(id) FROM '{self.root}/lake/{table}/*.parquet'").fetchall(), [answer])
        self.assertEqual(list(self.root.glob("lake/**/*.staged")), [])
        self.assertEqual(self.copy("lake", copy_case.WAREHOUSE)["tables"], {"a": 1, "v": 50001})

    def test_a_resumed_copy_notices_deleted_files(self):
        self.sql("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1); CREATE TABLE empty (id int PRIMARY KEY);"
                 "CREATE TABLE b (id int PRIMARY KEY); INSERT INTO b SELECT generate_series(1, 1100);"
                 "CREATE TABLE c (id int PRIMARY KEY); INSERT INTO c SELECT generate_series(1, 4000)")
        command = [copy_case.SHOP, "lake", "--source-option", "snapshot_rows_per_second=400", "--destination-option", "object_records=500"]
        process = self.start(*command)
        wait_for(lambda: list(self.root.glob("lake/_sluice/**/c/*.staged")), "the third table")
        process.kill()
        process.wait()
        for table, text in (("a", "is missing"), ("b", "at most {} of the 5101")):
            file = min(self.root.glob(f"lake/_sluice/**/{table}/*.staged"))
            # The sink ends a file early when it restarts for a new topic. The empty table's file counts as one row.
            remaining = 5102 - duckdb.read_parquet(str(file)).shape[0]
            moved = file.rename(self.root / "moved")
            self.assertIn(text.format(remaining), self.refusal(*command))
            moved.rename(file)
        result = self.copy(*command)
        self.assertEqual((result["rows"], result["resumed"], result["warnings"]), (5101, True, []))


if __name__ == "__main__":
    main()
