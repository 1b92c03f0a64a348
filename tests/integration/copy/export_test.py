# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` to one file, to standard output and to a directory. Usage: export_test.py BUILD_DIR [unittest arguments]"""
import gzip
import json
import signal
import subprocess

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.support.command_line import PROGRAM, main
from tests.support.waiting import wait_for


class Exports(CopyCase):
    def printed(self, source, *arguments):
        return self.finish(self.start(source, "-", *arguments))[0]

    def names(self):
        return sorted(path.name for path in self.root.iterdir() if path.name != "state")

    def test_cells_are_exact_unless_a_spreadsheet_is_asked_for(self):
        self.sql(r"""CREATE TABLE t (n numeric, "=v" text, b bytea, j jsonb, a int[]);
                     INSERT INTO t VALUES (-1.50, '=1+1', '\x00ff', '{"a": 1}', '{1,NULL}'), ('NaN', '', NULL, 'null', NULL)""")
        exact = 'n,=v,b,j,a\n-1.50,=1+1,\\x00ff,"{""a"": 1}","{1,NULL}"\nNaN,"",,null,\n'
        self.assertEqual(self.finish(self.start(SHOP, "-")), (exact, "Copied 2 rows to standard output.\n"))
        self.assertEqual(self.printed(SHOP, "--spreadsheet"), exact.replace("=", "'="))
        out, err = self.finish(self.start(SHOP, "-", "--format", "jsonl", "--json"))
        self.assertEqual(out, '{"n":-1.50,"=v":"=1+1","b":"\\\\x00ff","j":{"a":1},"a":[1,null]}\n'
                              '{"n":"NaN","=v":"","b":null,"j":null,"_sluice_original_j":"null","a":null}\n')
        self.assertEqual(json.loads(err)["tables"], {"public.t": 2})

    def test_a_single_column_keeps_its_nulls(self):
        self.sql("CREATE TABLE a (v text); CREATE TABLE b (v text); INSERT INTO a VALUES (NULL), (''), ('a b'), ('v'), ('c,d'), (NULL)")
        self.copy(SHOP, "b.csv", "--table", "a")
        self.copy("b.csv", SHOP)
        self.assertEqual(self.postgres.digest("shop", "b"), self.postgres.digest("shop", "a"))

    def test_views_and_queries_only_read(self):
        self.sql("CREATE TABLE t AS SELECT generate_series(1, 3) id; CREATE TABLE u (LIKE t); CREATE VIEW v AS TABLE t ORDER BY id DESC")
        self.assertEqual(self.printed(SHOP, "--table", "v"), "id\n3\n2\n1\n")
        self.assertEqual(self.printed(SHOP, "--table", "u"), "id\n")
        self.assertEqual(self.printed(SHOP, "--query", "SELECT '${env:HOME}' x; -- text"), "x\n${env:HOME}\n")
        self.assertIn("a file holds one table", self.refusal(SHOP, "-"))
        for query, cause in (("DELETE FROM t RETURNING id", "read-only"), ("COMMIT; DELETE FROM t", "multiple commands"), ("DROP VIEW v", "no columns"),
                             ("SELECT id, id FROM t", "two columns named id"), ("SELECT 1 / (3 - id) FROM t", "division by zero")):
            self.assertIn(cause, self.refusal(SHOP, "-", "--query", query))
        self.assertEqual(self.sql("SELECT count(*) FROM v"), "3")

    def test_queries_run_in_the_servers_time_zone(self):
        self.sql("""ALTER DATABASE shop SET TimeZone = 'Asia/Kolkata'; CREATE TABLE t AS SELECT timestamptz '2026-03-01 20:00:10Z' at;
                    CREATE VIEW v AS SELECT at, ARRAY[at + '0.5s', NULL, 'infinity'] a FROM t WHERE at::date = '2026-03-02';""")
        self.env.pop("PGTZ", None)
        self.sql("SET TimeZone = 'Asia/Kolkata'; CREATE TABLE kept AS TABLE v")
        expected = self.printed(SHOP, "--table", "kept")
        self.assertIn("2026-03-01T20:00:10Z", expected)
        for selection in (["--table", "v"], ["--query", "TABLE v"]):
            self.assertEqual(self.printed(SHOP, *selection), expected)

    def test_a_query_that_always_fails_late_ends_the_copy(self):
        self.sql("CREATE FUNCTION fail() RETURNS int LANGUAGE plpgsql AS $$BEGIN RAISE disk_full; END$$")
        self.assertIn("disk_full", self.refusal(SHOP, "t.csv", "--query", "SELECT generate_series(1, 200000) id UNION ALL SELECT fail()"))
        self.assertEqual(self.names(), [])

    def test_the_advice_for_a_single_column_works(self):
        self.write("days", "day\n01/02/2026\n")
        self.assertIn("pass --source-option format=csv", self.refusal("days", "t.jsonl"))
        said = "".join(self.finish(self.start("days", "t.jsonl", "--source-option", "format=csv")))
        self.assertIn(" days line 2: the date", said)
        self.assertEqual((self.root / "t.jsonl").read_text(), '{"day":"01/02/2026"}\n')

    def test_a_pipe_is_written_to_a_file(self):
        subprocess.run([PROGRAM, "copy", "-", "t.tsv"], input=b"id,v\n1,a\n", cwd=self.root, env=self.env, check=True, timeout=240)
        self.assertEqual((self.root / "t.tsv").read_text(), "id\tv\n1\ta\n")

    def test_a_file_appears_whole_or_not_at_all(self):
        self.sql("CREATE TABLE pause AS SELECT 600 seconds")
        self.write("t.csv", "old")
        file = self.root / "t.csv"
        file.chmod(0o600)
        command = [SHOP, "t.csv", "--query", "SELECT id FROM generate_series(1, 200000) id UNION ALL SELECT 0 FROM pause, pg_sleep(seconds)"]
        self.assertIn("--replace", self.refusal(*command))
        for number, code in ((signal.SIGINT, 1), (signal.SIGKILL, -9)):
            self.assertEqual(self.names(), ["t.csv"])
            process = self.start(*command, "--replace")
            wait_for(lambda: any(path.stat().st_size for path in self.root.glob(".sluice-*/*")), "the first rows")
            process.send_signal(number)
            self.finish(process, code)
            self.assertEqual(file.read_text(), "old")
        self.sql("DELETE FROM pause")
        self.copy(*command, "--replace")
        self.assertEqual(file.read_text().split(), ["id", *map(str, range(1, 200001))])
        self.assertEqual((file.stat().st_mode & 0o777, self.names(), self.work_directories()), (0o600, ["t.csv"], []))

    def test_files_are_converted(self):
        self.write("a.jsonl", '{"id": 1}\n{"tags": ["x"], "id": 2}\n')
        self.write("b.csv", "\ufeffzip;id\r\n007;3\r\n")
        self.write("empty.csv", "id,zip\n")
        self.copy("a.jsonl", "b.csv", "new/all.tsv")
        header, *rows = (self.root / "new/all.tsv").read_text().splitlines()
        self.assertEqual((header, sorted(rows)), ("id\ttags\tzip", ["1\t\t", '2\t"[""x""]"\t', "3\t\t007"]))
        self.assertEqual(self.printed("b.csv", "--format", "jsonl"), '{"zip":"007","id":3}\n')
        self.assertEqual(self.printed("empty.csv"), "id,zip\n")
        for *arguments, cause in (("b.csv", "--replace", "overlaps"), ("c.csv", "--append", "need a directory"), ("c.txt", "--format"),
                                  ("c.jsonl", "--spreadsheet", "CSV"), ("c.csv", "--query", "SELECT 1", "reads a database")):
            self.assertIn(cause, self.refusal("b.csv", *arguments, code=2))

    def test_a_name_gives_the_format_and_the_compression(self):
        self.write("t.csv", "id,v\n1,a\n2,\n")
        self.copy("t.csv", "T.JSON.GZ")
        self.assertEqual(json.loads(gzip.decompress((self.root / "T.JSON.GZ").read_bytes())), [{"id": 1, "v": "a"}, {"id": 2, "v": None}])
        self.copy("t.csv", "lines.json", "--format", "jsonl")
        self.assertEqual((self.root / "lines.json").read_text(), '{"id":1,"v":"a"}\n{"id":2,"v":null}\n')
        for *arguments, cause in (("shop.duckdb", "shop.duckdb/"), ("out.sql", "--format", "jsonl", "a .sql file"), ("s3://lake/out.sql", "a .sql file"),
                                  ("c.csv.bz2", "--format", "csv", ".gz or .zst"), ("c.parquet.gz", "--compression gzip"), ("c.gz", "--format"),
                                  ("c.csv", "--compression", "gzip", "contradicts"), ("c.csv.gz", "--compression", "zstd", "contradicts"),
                                  ("c.csv.gz", "--format", "json", "contradicts"), ("c.db", "--compression", "gzip", "files that are written")):
            self.assertIn(cause, self.refusal("t.csv", *arguments, code=2))
        self.assertEqual(self.names(), ["T.JSON.GZ", "lines.json", "t.csv"])
        for name in ("shop.duckdb/", "backup.2026-03-01"):
            self.copy("t.csv", name, "--format", "jsonl")
        self.assertEqual(len(list(self.root.glob("*/t/*.txt"))), 2)

    def test_each_table_gets_a_directory_of_csv_files(self):
        self.sql("CREATE TABLE a AS SELECT '=1' v; CREATE TABLE b (id int, v text)")
        self.copy(SHOP, "out/", "--format", "csv", "--spreadsheet")
        self.assertEqual({path.parent.name: path.read_text() for path in self.root.glob("out/*/*.csv")}, {"a": "v\n'=1\n", "b": "id,v\n"})

    def test_a_directory_stays_one_and_its_tables_stay_apart(self):
        self.write("t.csv", "id\n1\n")
        self.write("out.csv/a/README", "kept")
        for table, mode in (("a", "--replace"), ("b", "--replace"), ("a", "--replace"), ("a", "--append"), ("b", "--replace")):
            self.copy("t.csv", "out.csv", "--format", "jsonl", "--table", table, mode)
        self.assertEqual([len(list(self.root.glob(f"out.csv/{files}"))) for files in ("a/*", "b/*", "**/*.staged")], [3, 1, 0])
        (self.root / "out.csv/a/README").unlink()
        self.assertEqual(self.copy("out.csv", WAREHOUSE, "--table", "a")["tables"], {"a": 2})
        self.assertEqual(self.copy("out.csv/**", WAREHOUSE)["rows"], 3)


if __name__ == "__main__":
    main()
