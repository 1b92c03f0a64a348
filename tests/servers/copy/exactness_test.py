# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` with reserved column names, bytes for a text column, and long numbers in JSON. Usage: exactness_test.py BUILD_DIR"""
import json

from tests.servers.copy.move_case import NEW
from tests.servers.copy.mysql_move_test import MysqlMoveCase
from tests.support.command_line import main

LONG = "12345678901234567890.123456789012345678901234567890"


class Exactness(MysqlMoveCase):
    flavor = "8.4"

    def write_avro(self, value):
        """The file t.avro gets one row, whose field `v` has these bytes."""
        def sized(data):
            return bytes([2 * len(data)] if len(data) < 64 else [2 * len(data) % 128 + 128, len(data) // 64]) + data

        schema = json.dumps({"type": "record", "name": "t", "fields": [{"name": "id", "type": "int"}, {"name": "v", "type": "bytes"}]}).encode()
        sync = bytes(range(16))
        self.write("t.avro", b"Obj\1\2" + sized(b"avro.schema") + sized(schema) + b"\0" + sync + b"\2" + sized(b"\2" + sized(value)) + sync)

    def test_a_copy_and_a_move_rename_reserved_columns(self):
        self.my("""CREATE TABLE box (xmin INT AUTO_INCREMENT PRIMARY KEY, xmax INT NOT NULL DEFAULT 5, UNIQUE (xmax), CHECK (xmax > 0));
            CREATE TABLE part (ctid INT, FOREIGN KEY (ctid) REFERENCES box (xmin)); INSERT INTO box VALUES (1, 2); INSERT INTO part VALUES (1)""")
        self.assertEqual(self.copy(self.url, NEW, "--with-schema")["not_carried_over"], [])
        self.assertEqual(self.new("INSERT INTO box DEFAULT VALUES; SELECT xmin_, xmax_, ctid_ FROM box LEFT JOIN part ON ctid_ = xmin_ ORDER BY 1"), "1|2|1\n2|5|")
        self.assertEqual(self.new("SELECT string_agg(contype::text, '' ORDER BY contype) FROM pg_constraint WHERE conrelid IN ('box'::regclass, 'part'::regclass)"), "cfpu")
        self.new("DROP TABLE part, box")
        self.copy(self.url, NEW)
        self.assertEqual(self.new("SELECT xmin_, xmax_ FROM box"), "1|2")

    def test_a_load_renames_reserved_columns(self):
        self.write("t.csv", "xmin,db_row_id,v\n1,2,b\n")
        for url, query, key, columns in ((NEW, self.new, "xmin", "xmin_, db_row_id, v"), (self.url, self.my, "db_row_id", "xmin, db_row_id_, v")):
            with self.subTest(url):
                self.copy("t.csv", url, "--table", "t")
                for table in ("t", "keyed", "keyed"):
                    self.copy("t.csv", url, "--table", table, "--upsert", "--key", key)
                    self.assertEqual(query(f"SELECT {columns} FROM {table}"), "1|2|b")

    def test_bytes_are_text_in_an_existing_text_column(self):
        self.my("CREATE TABLE t (id INT PRIMARY KEY, v VARBINARY(9))")
        other = self.url.replace("/shop", "/other")
        for url, query in ((NEW, self.new), (other, lambda script: self.my(script, "other"))):
            query("CREATE TABLE t (id int PRIMARY KEY, v text)")
            for source, store in ((self.url, lambda value: self.my(f"REPLACE INTO t VALUES (1, X'{value.hex()}')")), ("t.avro", self.write_avro)):
                with self.subTest(source=source, target=url):
                    store("é".encode())
                    self.copy(source, url, "--table", "t", "--replace")
                    self.assertEqual(query("SELECT v FROM t"), "é")
                    store(b"\xff")
                    self.assertIn('text column "v" are not UTF-8', self.finish(self.start(source, url, "--table", "t", "--replace"), 1)[1])

    def test_a_load_keeps_long_numbers_in_json(self):
        self.write("t.jsonl", f'{{"id": 1, "doc": {{"a": {LONG}}}}}\n')
        self.write("long.jsonl", f'{{"id": 1, "doc": {{"a": 0.{"3" * 70}}}}}\n')
        self.my("CREATE TABLE own (id INT, doc JSON)")
        for table in ("new", "own"):
            self.copy("t.jsonl", self.url, "--table", table)
            self.assertEqual(self.my(f"SELECT doc FROM {table}"), f'{{"a": {LONG}}}')
        self.assertIn("column `doc` has a number", self.finish(self.start("long.jsonl", self.url, "--table", "own", "--append"), 1)[1])
        self.copy("long.jsonl", self.url, "--table", "rounded")
        self.assertEqual(self.my("SELECT doc, _sluice_original_doc FROM rounded"), f'{{"a": 0.{"3" * 16}}}|{{"a":0.{"3" * 70}}}')


if __name__ == "__main__":
    main()
