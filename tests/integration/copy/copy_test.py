# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` with files and PostgreSQL. tests/servers/copy has the cases with MySQL, S3 and Parquet."""
import gzip
import json
import os
import pty
import signal
import subprocess

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.support.command_line import PROGRAM, main
from tests.support.pgbouncer import PgBouncer
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

ORDERS = "id,zip,total\n1,007,10\n2,10115,19.99\n"
ROWS = 110_000  # more than one transaction takes
SESSION_STATE = """SELECT pg_backend_pid(); SHOW ALL; TABLE pg_prepared_statements; SELECT * FROM pg_locks WHERE locktype = 'advisory';
    SELECT relname FROM pg_class WHERE relpersistence = 't'"""
# Blocks the last row while `gate` has a row. The batches before it are committed. A staging table has the same check.
GATE = f"""
    CREATE TABLE gate AS SELECT 1 AS closed;
    CREATE FUNCTION pass_gate() RETURNS boolean LANGUAGE plpgsql AS
      $$ BEGIN WHILE EXISTS (SELECT FROM public.gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN true; END $$;
    ALTER TABLE numbers ADD CHECK (id <> {ROWS} OR pass_gate());"""


class Files(CopyCase):
    def test_a_copy_creates_a_typed_table_and_a_second_run_needs_a_flag(self):
        self.write("orders.csv", ORDERS)
        command = ["orders.csv", SHOP]
        self.assertEqual(self.finish(self.start(*command))[0], f"Copied 2 rows to orders in {SHOP}.\n")
        self.assertEqual(self.sql("SELECT id + 1, zip, total * 2 = 39.98 FROM orders ORDER BY id"), "2|007|f\n3|10115|t")
        self.assertEqual(self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1"), "orders\nsluice_load_files")

        self.assertIn("table orders already has rows", self.refusal(*command))
        self.assertEqual(self.copy(*command, "--append")["tables"], {"orders": 2})
        self.assertEqual(self.sql("SELECT count(*) FROM orders"), "4")
        self.assertIn("no file found", self.refusal("absent.csv", SHOP, "--table", "orders", "--replace"))
        self.write("malformed.csv", ORDERS + "3,x,1,extra\n")
        self.assertIn("line 4", self.refusal("malformed.csv", SHOP, "--table", "orders", "--replace"))
        self.assertEqual(self.sql("SELECT count(*) FROM orders"), "4")
        self.copy(*command, "--replace")
        self.assertEqual(self.sql("SELECT count(*) FROM orders"), "2")
        self.assertEqual(self.work_directories(), [])

    def test_globs_directories_and_unusual_names(self):
        self.write("in/sales-1.csv", b"\xef\xbb\xbfid;name\r\n1;a\r\n2;b")
        self.write("in/sales-2.csv.gz", gzip.compress(b"id,name\n3,c\n"))
        self.write("in/more/rest.jsonl", '{"id": 4, "name": "d"}\n')
        self.write("o'dd [1] ${x}.txt", "id,name\n5,\xe9\n".encode("latin-1"))
        self.assertEqual(self.copy("in/sales-*", SHOP)["tables"], {"sales": 3})
        self.assertEqual(self.copy("in/", SHOP)["tables"], {"in": 4})
        self.write("in/sales-2.csv", "id,name\n3,c\n")
        self.assertIn("sales-2.csv.gz may be a copy of", self.refusal("in/", SHOP, "--replace"))
        self.write("events.jsonl", '{"id": 1}\n\n{"id": 2}\n{"id":\n')
        self.assertIn("line 4", self.refusal("events.jsonl", SHOP))
        self.copy("in/sales-1.csv", "o'dd [1] ${x}.txt", SHOP, "--table", 'my.Odd "one"', "--format", "csv", "--source-option",
                  "encoding=windows-1252")
        self.assertEqual(self.sql('SELECT string_agg(name, $$$$ ORDER BY id) FROM my."Odd ""one"""'), "ab\xe9")

    def test_the_last_file_decides_the_type_of_the_first(self):
        for number in range(1, 40):
            self.write(f"flags/{number}.csv", f"id,flag,at\n{number},TRUE,2024-01-01T10:00:00+01:00\n")
        self.write("flags/40.csv.gz", gzip.compress(b"id,flag,at\n40,maybe,soon\n"))
        self.assertEqual(self.copy("flags/", SHOP)["warnings"], [])
        self.assertEqual(self.sql("SELECT flag, at, count(*) FROM flags WHERE id < 40 GROUP BY 1, 2"), "TRUE|2024-01-01T10:00:00+01:00|39")

    def test_a_rejected_row_is_named(self):
        self.write("orders.csv", ORDERS)
        self.sql("CREATE TABLE orders (id int, zip text, total numeric CONSTRAINT small CHECK (total < 15))")
        self.assertRegex(self.refusal("orders.csv", SHOP), r"row 2 of the input.*small")
        self.sql("ALTER TABLE orders DROP CONSTRAINT small")
        self.copy("orders.csv", SHOP)
        self.assertEqual(self.sql("SELECT id FROM orders ORDER BY id"), "1\n2")

    def test_a_copy_does_not_resume_on_the_rows_of_another(self):
        self.sql("CREATE TABLE t (id int CONSTRAINT small CHECK (id < 2), name text); CREATE TABLE child () INHERITS (t);"
                 "INSERT INTO child VALUES (0, 'child')")
        for name in "ab":
            self.write(f"{name}.csv", f"id,name\n1,{name}\n2,{name}\n")
            self.refusal(f"{name}.csv", SHOP, "--table", "t", "--replace")
        self.sql("ALTER TABLE t DROP CONSTRAINT small")
        self.assertFalse(self.copy("a.csv", SHOP, "--table", "t", "--replace")["resumed"])
        self.write("empty.csv", "")
        self.assertIn("no rows", self.refusal("empty.csv", SHOP, "--table", "t", "--replace"))
        self.assertEqual(self.sql("SELECT name FROM t ORDER BY id"), "child\na\na")

    def test_a_guessed_header_fails_the_copy(self):
        self.write("names.csv", "name\nann\nbob\nSmith;John\ncat;dog\n")
        self.assertIn("csv.header_line", self.refusal("names.csv", SHOP))
        self.refusal("names.csv", SHOP)
        self.write("titled.csv", "Report\n\n" + ORDERS)
        self.assertEqual(self.copy("titled.csv", SHOP, "--source-option", "csv.header_line=3")["rows"], 2)

    def test_a_password_is_neither_printed_nor_saved(self):
        self.write("orders.csv", ORDERS)
        password, port = self.env.pop("PGPASSWORD"), self.env["PGPORT"]
        url = f"postgres://postgres:{password}@127.0.0.1:{port}/shop"
        for code, *arguments in [(1, url.replace(f":{port}/", f":{reserve_port()}/")), (1, url + "_absent"), (2, url.replace("@", "/x@")),
                                 (2, url, url), (2, url.replace("postgres:/", "oracle:/")), (2, f"host=x password={password}")]:
            self.assertNotIn(password, self.refusal("orders.csv", *arguments, code=code))
        self.assertEqual(self.work_directories(), [])
        for arguments in ([url, "--save", "job"], [SHOP, "--destination-option", f"password={password}", "--save", "other"]):
            saved = self.copy("orders.csv", *arguments)
            self.assertEqual(saved["variables"], ["SLUICE_DESTINATION_PASSWORD"])
            self.assertNotIn(password, "".join((self.root / name).read_text() for name in saved["files"]))
        environment = self.env | {"SLUICE_DESTINATION_PASSWORD": password, "SLUICE__HTTP__TCP": "false"}
        done = subprocess.run([PROGRAM, "run", "--until-drained", "--strict"], cwd=self.root / "job", env=environment, capture_output=True,
                              text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn(password, "".join(self.finish(self.start("orders.csv", url, "--append"))))
        self.assertEqual(self.sql("SELECT count(*) FROM orders"), "4")

    def test_a_directory_as_the_destination(self):
        self.write("in/orders.csv", ORDERS)
        command = ["in/orders.csv", "out", "--format", "jsonl"]
        self.copy(*command)
        self.assertIn("--replace", self.refusal(*command))
        self.copy(*command, "--replace")
        rows = [json.loads(line) for path in (self.root / "out/orders").iterdir() for line in path.read_text().splitlines()]
        self.assertEqual([row["zip"] for row in rows], ["007", "10115"])
        self.assertIn("overlaps the source", self.refusal("out/orders", "out", "--format", "jsonl", "--replace", code=2))


class Interruptions(CopyCase):
    def start_and_block(self, *arguments, database="shop", **options):
        self.sql("CREATE TABLE numbers (id bigint" + (" PRIMARY KEY);" if database == "warehouse" else ");") + GATE, database)
        process = self.start(*arguments, **options)
        wait_for(lambda: process.poll() is not None or self.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") != "0",
                 "the last row")
        self.assertIsNone(process.poll())
        self.written = self.sql("SELECT tablename FROM pg_tables WHERE tablename ~ '^sluice_load_[0-9a-f]+$'", database) or "numbers"
        self.assertIn(int(self.sql(f"SELECT count(*) FROM {self.written}", database)), range(1, ROWS))
        return process

    def kill_and_unblock(self, process, database="shop"):
        process.kill()
        process.wait()
        self.sql("DELETE FROM gate", database)

    def assert_complete(self, database="shop"):
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM numbers", database), f"{ROWS}|{ROWS}")
        self.assertEqual(self.work_directories(), [])

    def setUp(self):
        super().setUp()
        self.write("numbers.csv", "id,note\n" + "".join(f"{i},x\n" for i in range(1, ROWS + 1)))

    def test_a_killed_copy_resumes(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        process = self.start_and_block("numbers.csv", SHOP, stderr=terminal)
        self.assertIn(b"copied", os.read(screen, 4096))
        (work,) = self.work_directories()
        self.assertEqual(work.stat().st_mode & 0o077, 0)
        self.assertFalse((work / "data/http.port").exists())
        self.assertIn("already running", self.refusal("numbers.csv", SHOP, code=7))
        self.kill_and_unblock(process)
        summary = self.copy("numbers.csv", SHOP)
        self.assertEqual((summary["resumed"], summary["rows"]), (True, ROWS))
        self.assert_complete()

    def test_rows_that_were_deleted_meanwhile_are_noticed(self):
        self.kill_and_unblock(self.start_and_block("numbers.csv", SHOP))
        self.sql(f"DELETE FROM {self.written} WHERE id = 1")
        self.assertIn(f"{ROWS - 1} of", self.refusal("numbers.csv", SHOP))
        self.assertFalse(self.copy("numbers.csv", SHOP)["resumed"])
        self.assert_complete()

    def test_a_load_with_other_options_supersedes_an_unfinished_one(self):
        self.kill_and_unblock(self.start_and_block("numbers.csv", SHOP))
        self.assertFalse(self.copy("numbers.csv", SHOP, "--format", "csv")["resumed"])
        self.assertEqual(self.sql(f"SELECT to_regclass('{self.written}')"), "")
        self.assert_complete()

    def test_a_killed_copy_of_a_database_resumes(self):
        self.sql(f"CREATE TABLE numbers (id bigint PRIMARY KEY); INSERT INTO numbers SELECT generate_series(1, {ROWS})")
        self.kill_and_unblock(self.start_and_block(SHOP, WAREHOUSE, database="warehouse"), "warehouse")
        summary = self.copy(SHOP, WAREHOUSE)
        self.assertEqual((summary["resumed"], summary["rows"]), (True, ROWS))
        self.assert_complete("warehouse")

    def test_an_outage_ends_the_copy_and_it_resumes(self):
        process = self.start_and_block("numbers.csv", SHOP)
        self.postgres.stop()
        try:
            self.assertIn("error: destination: ", self.finish(process, 1)[1])
        finally:
            self.postgres.start()
        self.sql("DELETE FROM gate")
        self.assertTrue(self.copy("numbers.csv", SHOP)["resumed"])
        self.assert_complete()

    def test_an_input_above_the_backlog_limit_waits_for_the_sink(self):
        self.write("wide.csv", "id,note\n" + "".join(f"{i},{os.urandom(2000).hex()}\n" for i in range(45_000)))
        self.sql("CREATE TABLE wide (id bigint, note text); ALTER TABLE wide ALTER note SET STORAGE EXTERNAL; INSERT INTO wide VALUES (-1)")
        self.copy("wide.csv", SHOP, "--replace")
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id), min(id) FROM wide"), "45000|45000|0")


class Databases(CopyCase):
    TABLES = ("orders", "crm.notes", "empty")

    def setUp(self):
        super().setUp()
        self.sql("""CREATE TABLE orders (id int PRIMARY KEY, total numeric(8, 2)); INSERT INTO orders VALUES (1, 19.99), (2, NULL);
                    CREATE SCHEMA crm; CREATE TABLE crm.notes (text text); INSERT INTO crm.notes VALUES ('a'), ('a');
                    ALTER TABLE crm.notes REPLICA IDENTITY FULL; CREATE TABLE empty (id int PRIMARY KEY)""")

    def is_equal(self):
        return all(self.postgres.digest("shop", table) == self.postgres.digest("warehouse", table) for table in self.TABLES)

    def test_a_copy_needs_only_select_and_replaces_rows_only_on_request(self):
        self.sql("CREATE USER reader PASSWORD 'only-reads'; GRANT USAGE ON SCHEMA crm TO reader; GRANT SELECT ON orders, empty TO reader")
        command = ["postgres://reader:only-reads@localhost/shop", WAREHOUSE]
        self.assertIn("notes", self.refusal(*command))
        self.sql("GRANT SELECT ON crm.notes TO reader")
        self.assertEqual(self.copy(*command)["tables"], {"public.orders": 2, "crm.notes": 2, "public.empty": 0})
        self.assertTrue(self.is_equal())
        self.assertEqual(self.sql("SELECT (SELECT count(*) FROM pg_replication_slots), (SELECT count(*) FROM pg_publication)"), "0|0")

        self.sql("DELETE FROM orders WHERE id = 1")
        self.assertIn("already have rows", self.refusal(*command))
        self.assertEqual(self.sql("SELECT count(*) FROM orders", "warehouse"), "2")
        self.assertEqual(self.copy(*command, "--replace", "--table", "orders")["rows"], 1)
        self.assertTrue(self.is_equal())
        self.assertIn("the same database", self.refusal(SHOP, "postgres://127.0.0.1/shop", "--replace"))

    def test_a_pool_that_shares_sessions_is_refused_and_left_unchanged(self):
        for mode in ("transaction", "statement"):
            with self.subTest(mode), PgBouncer(self.postgres, mode, default_pool_size=1) as pooler:
                shop, warehouse = pooler.uri("shop"), pooler.uri("warehouse")
                before = [self.sql(SESSION_STATE, pooled) for pooled in (shop, warehouse)]
                self.assertRegex(self.refusal(SHOP, warehouse), "(?s)destination: .*pooler.*session mode")
                self.assertRegex(self.refusal(shop, WAREHOUSE), "(?s)source: .*pooler.*session mode")
                self.assertEqual([self.sql(SESSION_STATE, pooled) for pooled in (shop, warehouse)], before)

    def test_a_pool_whose_mode_cannot_be_checked_is_not_used(self):
        with PgBouncer(self.postgres, "transaction", max_client_conn=1) as pooler:
            self.assertIn("max_client_conn", self.refusal(SHOP, pooler.uri("warehouse")))
            self.assertEqual(self.sql("SHOW session_replication_role", pooler.uri("warehouse")), "origin")

    def test_a_session_pool_needs_no_spare_server_connection(self):
        for limit in ({}, {"default_pool_size": 1}):
            with self.subTest(limit), PgBouncer(self.postgres, "session", **limit) as pooler:
                self.sql("UPDATE orders SET total = total + 1")
                self.copy(SHOP, pooler.uri("warehouse"), "--replace")
                self.assertTrue(self.is_equal())
                self.assertEqual(self.sql("SHOW session_replication_role", pooler.uri("warehouse")), "origin")

    def test_follow_names_a_held_table_at_once_and_fails(self):
        self.sql("ALTER TABLE crm.notes REPLICA IDENTITY DEFAULT")
        process = self.start(SHOP, WAREHOUSE, "--follow")
        self.assertTrue(any("no replica identity" in line for line in process.stderr))
        process.terminate()
        self.finish(process, 1)
        self.drop_slot()

    def test_follow_refuses_a_later_table_whose_target_has_rows(self):
        self.sql("CREATE TABLE mine (id int PRIMARY KEY); INSERT INTO mine VALUES (7)", "warehouse")
        process = self.start(SHOP, WAREHOUSE, "--follow", "--source-option", "idle_interval=200ms")
        wait_for(self.is_equal, "equal tables")
        self.sql("ALTER TABLE orders RENAME TO sales; INSERT INTO sales VALUES (3, 1)")
        wait_for(lambda: self.postgres.digest("shop", "sales") == self.postgres.digest("warehouse", "sales"), "the renamed table")
        self.sql("CREATE TABLE mine (id int PRIMARY KEY); INSERT INTO mine VALUES (1)")
        self.assertTrue(any("mine" in line and "has not written" in line for line in process.stderr))
        process.terminate()
        self.finish(process, 1)
        self.drop_slot()
        self.assertEqual(self.sql("TABLE mine", "warehouse"), "7")

    def test_a_resumed_copy_refuses_a_table_that_got_rows_meanwhile(self):
        self.sql("CREATE USER partial PASSWORD 'only-reads'; GRANT USAGE ON SCHEMA crm TO partial; GRANT SELECT ON orders, empty TO partial")
        command = ["postgres://partial:only-reads@localhost/shop", WAREHOUSE]
        self.refusal(*command)
        self.sql("CREATE SCHEMA IF NOT EXISTS crm; CREATE TABLE crm.notes (text text); INSERT INTO crm.notes VALUES ('mine')", "warehouse")
        self.sql("GRANT SELECT ON crm.notes TO partial")
        self.assertIn("has not written", self.refusal(*command))
        self.assertEqual(self.sql("TABLE crm.notes", "warehouse"), "mine")
        self.copy(*command, "--replace")
        self.assertTrue(self.is_equal())

    def drop_slot(self):
        wait_for(lambda: self.sql("SELECT count(*) FROM pg_replication_slots WHERE active") == "0", "the release of the slot")
        return self.sql("SELECT slot_name, pg_drop_replication_slot(slot_name) FROM pg_replication_slots").rstrip("|")

    def test_follow_resumes_after_a_signal(self):
        for number in (3, 4):
            process = self.start(SHOP, WAREHOUSE, "--follow")
            self.sql(f"INSERT INTO orders VALUES ({number}, 1)")
            wait_for(lambda process=process: process.poll() is not None or self.is_equal(), "equal tables")
            process.send_signal(signal.SIGINT)
            _, err = self.finish(process)
        self.assertIn(f"pg_drop_replication_slot('{self.drop_slot()}')", err)


if __name__ == "__main__":
    main()
