# SPDX-License-Identifier: Apache-2.0
"""Runs daily_cases.py and daily_changes.py on PostgreSQL, MariaDB and SQLite, with the cases that only one of them has."""
from tests.integration.copy.daily_cases import Daily, DailyFaults, ServerDaily
from tests.integration.copy.daily_changes import Changes, ServerChanges
from tests.integration.copy.load_cases import LEDGER
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Postgres(ServerDaily, PostgresCase):
    def grant(self, user, privileges, table):
        self.sql(f"GRANT {privileges} ON {table} TO {user}")

    def test_the_slower_of_two_loads_adds_nothing(self):
        self.sql("""CREATE TABLE gate (); INSERT INTO gate DEFAULT VALUES;
                    CREATE FUNCTION pass_gate() RETURNS boolean LANGUAGE plpgsql AS
                      $$ BEGIN WHILE current_setting('application_name') = 'slow' AND EXISTS (TABLE public.gate) LOOP PERFORM pg_sleep(0.05);
                         END LOOP; RETURN true; END $$;
                    CREATE TABLE t (id int CHECK (id > 0 AND pass_gate()), v text)""")
        self.write("t/a.csv", "id,v\n1,a\n")
        slow = self.start("t", f"{self.url}?application_name=slow", "--new-files")
        wait_for(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the staged row")
        self.new_files()
        self.sql("DELETE FROM gate")
        self.assertIn("meanwhile", self.finish(slow, 1)[1])
        self.assertEqual(self.rows(), "1|a")

    def test_a_folder_of_known_tables_reads_only_their_entries(self):
        self.write("shop/orders.csv", "id,total,v\n1,5,a\n")
        self.write("shop/customers.csv", "id,name,city,country\n1,ann,Oslo,NO\n")
        self.copy("shop", self.url, "--new-files")
        self.sql(f"INSERT INTO {LEDGER} SELECT 'other', n, 'a.csv', 1, 1, '0', '', '{{}}' FROM generate_series(1, 50000) n; ANALYZE {LEDGER}")

        def rows_read():
            others = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()"
            wait_for(lambda: not self.sql(others), "the sessions to report their statistics")
            return int(self.sql(f"SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = '{LEDGER}'"))

        before = rows_read()
        self.write("shop/orders-2.csv", "id,total,v\n2,6,b\n")
        self.assertEqual(self.copy("shop", self.url, "--new-files")["tables"], {"customers": 0, "orders": 1})
        self.assertIn(rows_read() - before, range(1, 100))

    def test_a_plain_load_gives_a_subscriber_no_new_table(self):
        self.sql("CREATE PUBLICATION everything FOR ALL TABLES")
        self.load("id,v\n1,a\n")
        self.assertEqual(self.tables(), ["t"])

    def test_a_streaming_follow_waits_for_an_upload(self):
        self.sql("CREATE TABLE t (id int, v text)")
        self.write("t/a.csv.part", "id,v\n1,12\n")
        self.write("t/b.csv", "id,v\n2,b\n")
        self.follow("--source-option", "start_from=earliest")
        self.arrives("2|b")
        self.write("t/a.csv.part", "id,v\n1,1234\n")
        (self.root / "t/a.csv.part").rename(self.root / "t/a.csv")
        self.arrives("1|1234\n2|b")
        self.stop()

    def test_a_follow_without_the_ledger_streams(self):
        self.sql("CREATE TABLE t (id int, v text)")
        self.write("t/a.csv", "id,v\n1,a\n")
        self.follow("--source-option", "start_from=earliest")
        self.arrives("1|a")
        self.stop()
        self.become("streamer", "ALL")
        self.sql("GRANT ALL ON sluice_offsets TO streamer; TRUNCATE t")
        self.follow()
        self.arrives("1|a")
        self.stop()
        self.assertIn("began by streaming", self.refusal("t", self.url, "--follow", "--snake-case"))
        self.grow("t/a.csv", "2,b\n")
        self.follow()
        self.arrives("1|a\n2|b")
        self.stop()
        self.assertNotIn(LEDGER, self.tables())


class Mysql(ServerDaily, MysqlCase):
    def grant(self, user, privileges, table):
        self.sql(f"GRANT {privileges} ON shop.{table} TO {user}")


class Sqlite(Daily, SqliteCase):
    def test_the_options_need_a_load(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        for arguments in (["out/", "--new-files"], ["out/", "--follow", "--file-column", "file"],
                          [self.url, "--new-files", "--destination-option", "create_tables=false"],
                          [self.url, "--follow", "--upsert", "--source-option", "start_from=latest"]):
            self.refusal("t", *arguments, code=2)
        self.copy("t", "out.csv", "--file-column", "file")
        self.assertEqual((self.root / "out.csv").read_text().split(), ["id,v,file", "1,a,a.csv"])
        self.assertEqual(self.copy("t", self.url, "--follow", "--dry-run")["plan"]["rows"], 1)


class PostgresChanges(ServerChanges, PostgresCase):
    CASELESS = "text COLLATE caseless"

    def setUp(self):
        super().setUp()
        self.sql("CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")

    def test_a_trigger_that_keeps_the_rows_stops_the_load(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled()
        self.sql("""CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
                    CREATE TRIGGER keep BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION keep()""")
        self.write("t/a.csv", "id,v\n1,b\n")
        self.assertIn("keeps the earlier rows of a.csv", self.stopped())

    def test_a_correction_does_not_scan_a_child_table_for_each_row(self):
        def scans():
            wait_for(lambda: self.sql("SELECT n_tup_del FROM pg_stat_user_tables WHERE relname = 't'") == "1000", "the statistics", 60)
            return int(self.sql("SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'child'"))

        self.write("t/0.csv", "id,v\n0,a\n")
        self.write("t/a.csv", "id,v\n" + "".join(f"{number},a\n" for number in range(1, 1001)))
        self.labelled("--key", "id")
        self.sql("CREATE TABLE child (parent bigint REFERENCES t); INSERT INTO child SELECT 0 FROM generate_series(1, 20000)")
        self.write("t/a.csv", "id,v\n1,b\n")
        self.labelled()
        self.assertEqual(self.values(), ["0|a", "1|b"])
        self.assertLess(scans(), 10)
        self.assertEqual(self.sql("SELECT count(*) FROM pg_indexes WHERE tablename = 'child'"), "0")
        self.write("t/0.csv", "id,v\n0,a\n" + "".join(f"{number},a\n" for number in range(2, 100)))
        self.labelled()
        self.write("t/0.csv", "id,v\n0,b\n")
        self.assertIn("rows of child refer to", self.stopped())

    def test_a_deferred_key_lets_the_rows_come_back(self):
        self.write("t/a.csv", "id,v\n1,a\n")
        self.labelled("--key", "id")
        self.sql("CREATE TABLE child (id bigint REFERENCES t INITIALLY DEFERRED); INSERT INTO child VALUES (1)")
        self.write("t/a.csv", "id,v\n1,b\n")
        self.labelled()
        self.assertEqual(self.rows(), "1|b|a.csv")


class MysqlChanges(ServerChanges, MysqlCase):
    CASELESS = "varchar(99) COLLATE utf8mb4_general_ci"


class SqliteChanges(Changes, SqliteCase):
    CASELESS = "text COLLATE NOCASE"


class PostgresFaults(DailyFaults, PostgresCase):
    pass


class MysqlFaults(DailyFaults, MysqlCase):
    pass


class SqliteFaults(DailyFaults, SqliteCase):
    pass


if __name__ == "__main__":
    main()
