# SPDX-License-Identifier: Apache-2.0
"""Runs load_cases.py on PostgreSQL, MariaDB and SQLite, with the cases that only one of them has."""
import contextlib
import sqlite3
import subprocess

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CommandCase, CopyCase
from tests.integration.copy.load_cases import CHECKED, OLD, Faults, Loads, ServerLoads
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import program
from tests.support.waiting import wait_for

# Its last row comes after several transactions, and does not fit PICKY.
SOURCE_TABLE = ("CREATE TABLE t (id int PRIMARY KEY, v varchar(3)); INSERT INTO t VALUES " +
                "".join(f"({number}, 'a'), " for number in range(5, 110_000)) + "(110000, 'bad');")
PICKY = "CREATE TABLE t (id int PRIMARY KEY, v varchar(3), CONSTRAINT picky CHECK (v <> 'bad')); INSERT INTO t VALUES (1, 'old'), (2, 'old');"


def as_psql_prints(rows):
    return "\n".join("|".join("" if value is None else str(value) for value in row) for row in rows)


class PostgresCase(CopyCase):
    SERIAL, JSON, BINARY, HEX = "int GENERATED ALWAYS AS IDENTITY", "jsonb", "bytea", "encode(data, 'hex')"
    url = SHOP

    def tables(self):
        return self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'").split()

    def become(self, user, privileges):
        self.sql(f"CREATE USER {user} PASSWORD '{PASSWORD}'; REVOKE CREATE ON SCHEMA public FROM PUBLIC; GRANT {privileges} ON t TO {user}")
        self.url = f"postgres://{user}:{PASSWORD}@localhost/shop"


class MysqlCase(CommandCase):
    SERIAL, JSON, BINARY, HEX = "int AUTO_INCREMENT PRIMARY KEY", "json", "blob", "hex(data)"

    @classmethod
    def setUpClass(cls):
        cls.mysql = MysqlServer.launch(cls.addClassCleanup)

    def setUp(self):
        super().setUp()
        self.mysql.sql("DROP DATABASE IF EXISTS shop; CREATE DATABASE shop")
        self.url = f"mysql://sluice:{PASSWORD}@127.0.0.1:{self.mysql.port}/shop"

    def sql(self, script):
        return as_psql_prints(self.mysql.sql(script, "shop"))

    def tables(self):
        return self.sql("SHOW TABLES").split()

    def become(self, user, privileges, on="t"):
        self.sql(f"CREATE USER {user} IDENTIFIED BY '{PASSWORD}'; GRANT {privileges} ON shop.{on} TO {user}")
        self.url = self.url.replace("//sluice:", f"//{user}:")


class SqliteCase(CommandCase):
    SERIAL, JSON, BINARY, HEX = "integer PRIMARY KEY", "json", "blob", "hex(data)"
    url = "shop.db"

    def sql(self, script):
        with contextlib.closing(sqlite3.connect(self.root / self.url, timeout=120)) as database:
            return as_psql_prints(database.execute(script) if script.startswith("SELECT") else database.executescript(script))

    def tables(self):
        return self.sql("SELECT name FROM sqlite_master WHERE type = 'table'").split()


class Postgres(ServerLoads, PostgresCase):
    def test_a_reader_keeps_the_old_rows_of_a_partitioned_table(self):
        self.sql("""CREATE TABLE t (id serial, v text) PARTITION BY RANGE (id); CREATE TABLE rest PARTITION OF t DEFAULT;
                    INSERT INTO t (v) VALUES ('old')""")
        with subprocess.Popen([program("psql"), "-XAtq", "shop"], env=self.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as reader:
            print("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t;", file=reader.stdin, flush=True)
            self.assertEqual(reader.stdout.readline(), "1|old\n")
            self.load("id,v\n5,new\n", "--replace")
            self.assertEqual(reader.communicate("TABLE t;")[0], "1|old\n")
        self.assertEqual(self.rows(), "5|new")

    def test_a_replace_does_not_scan_for_the_children_of_each_row(self):
        for timing in ("IMMEDIATE", "DEFERRED"):
            self.sql(f"""CREATE TABLE t (id int PRIMARY KEY, parent int); INSERT INTO t SELECT generate_series(1, 10000), 1;
                         ALTER TABLE t ADD FOREIGN KEY (parent) REFERENCES t INITIALLY {timing}; ANALYZE t""")
            self.load("id,parent\n1,2\n2,\n", "--replace")
            scans = wait_for(lambda: self.sql("SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 't' AND n_tup_ins > 10000"), "statistics")
            self.assertLess(int(scans), 100)
            self.assertEqual(self.sql("TABLE t; SELECT indexname FROM pg_indexes WHERE tablename = 't'; DROP TABLE t"), "1|2\n2|\nt_pkey")

    def test_a_publication_sees_only_the_table(self):
        self.sql("CREATE PUBLICATION everything FOR ALL TABLES; SELECT pg_create_logical_replication_slot('watch', 'test_decoding')")
        self.addCleanup(self.sql, "SELECT pg_drop_replication_slot('watch')")
        self.load("id,v\n1,a\n")
        self.load("id,v\n2,b\n", "--replace")
        changes = self.sql("SELECT substring(data FROM '^table (.*?:.*?):') FROM pg_logical_slot_get_changes('watch', NULL, NULL) WHERE data ~ '^table'")
        self.assertEqual(changes.splitlines(), ["public.t: INSERT", "public.t: TRUNCATE", "public.t: INSERT"])

    def test_a_trigger_sees_each_row_once_and_may_correct_it(self):
        self.sql("""CREATE TABLE t (id int, v text NOT NULL); CREATE SEQUENCE calls;
                    CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.v = nextval('calls'); RETURN NEW; END $$;
                    CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION fill()""")
        self.load("id,v\n7,\n8,x\n")
        self.assertEqual(self.rows(), "7|1\n8|2")

    def test_a_replace_from_a_database_handles_foreign_keys(self):
        for database, number in (("shop", 1), ("warehouse", 2)):
            self.sql(f"""CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE);
                         INSERT INTO t VALUES ({number}); INSERT INTO child VALUES ({number})""", database)
        self.copy(WAREHOUSE, SHOP, "--replace")
        self.assertEqual(self.sql("TABLE t; TABLE child"), "2\n2")

    def test_a_kill_during_the_commit_repeats_no_row(self):
        self.sql("""CREATE TABLE t (id int, v text); CREATE TABLE gate (); GRANT SELECT ON gate TO PUBLIC;
                    CREATE FUNCTION pass_gate() RETURNS trigger LANGUAGE plpgsql AS
                      $$ BEGIN WHILE EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NEW; END $$;
                    CREATE CONSTRAINT TRIGGER gate AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pass_gate()""")
        self.write("t.csv", "id,v\n1,a\n")
        self.become("killed", "INSERT")
        for url in (SHOP, self.url):
            self.sql("TRUNCATE t; INSERT INTO gate DEFAULT VALUES")
            process = self.start("t.csv", url, "--append")
            wait_for(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the commit")
            process.kill()
            process.wait()
            self.sql("DELETE FROM gate")
            self.assertTrue(self.copy("t.csv", url, "--append", "--bad-rows", "bad.jsonl")["resumed"])
            self.assertEqual(self.rows(), "1|a")

    def test_a_failed_replace_from_a_database_keeps_the_old_rows(self):
        self.sql(PICKY)
        self.sql(SOURCE_TABLE, "warehouse")
        self.assertEqual(self.copy(WAREHOUSE, SHOP, "--replace", "--dry-run")["plan"], {"tables": ["public.t"]})
        self.assertIn("check constraint", self.refusal(WAREHOUSE, SHOP, "--replace"))
        self.assertEqual(self.rows(), OLD)
        self.sql("DELETE FROM t WHERE id > 5", "warehouse")
        self.copy(WAREHOUSE, SHOP, "--replace")
        self.assertEqual(self.rows(), "5|a")


class Mysql(ServerLoads, MysqlCase):
    TEMPLATE_OPTIONS = ("--destination-option", "create_tables=false")

    def test_queries_run_in_the_servers_time_zone_and_mode(self):
        # In this zone, both rows have the local time 02:30.
        self.sql("""INSERT INTO mysql.time_zone VALUES (9000, 'N'); INSERT INTO mysql.time_zone_name VALUES ('Fold', 9000);
                    INSERT INTO mysql.time_zone_transition_type VALUES (9000, 0, 7200, 1, 'S'), (9000, 1, 3600, 0, 'W');
                    INSERT INTO mysql.time_zone_transition VALUES (9000, 1774746000, 0), (9000, 1792890000, 1);
                    SET time_zone = '+00:00', sql_mode = ''; CREATE TABLE t (id int, seen timestamp(1) NULL);
                    INSERT INTO t VALUES (1, '2026-10-25 00:30:00.5'), (2, '2026-10-25 01:30:00.5'), (3, NULL), (4, 0);
                    CREATE VIEW v AS SELECT * FROM t WHERE hour(seen) = 2 OR id > 2 ORDER BY id DESC""")
        zone, mode = self.sql("SELECT @@global.time_zone, @@global.sql_mode").split("|")
        self.addCleanup(self.sql, f"SET GLOBAL time_zone = '{zone}', GLOBAL sql_mode = '{mode}'")
        self.sql("SET GLOBAL time_zone = 'Fold', GLOBAL sql_mode = 'ANSI_QUOTES'")
        header, *rows = self.finish(self.start(self.url, "-", "--table", "t"))[0].splitlines()
        self.assertEqual(rows[1], "2,2026-10-25T01:30:00.5Z")
        query = 'SELECT "id", seen FROM t WHERE hour(seen) = 2 OR id > 2 ORDER BY id DESC'
        for selection in (["--table", "v"], ["--query", "SELECT * FROM v"], ["--query", query + ";"], ["--query", query + " LIMIT 4 -- all"],
                          ["--query", f"WITH q AS ({query}) SELECT * FROM q UNION SELECT * FROM q ORDER BY id DESC"]):
            with self.subTest(selection):
                self.assertEqual(self.finish(self.start(self.url, "-", *selection))[0].splitlines(), [header, *reversed(rows)])
        self.assertRegex(self.refusal(self.url, "-", "--query", query + "; -- all"), "^error: source: .*after its semicolon")
        unnamed = self.finish(self.start(self.url, "-", "--query", f"SELECT max(seen), count(*){' + 0' * 20} FROM t WHERE id = 2"))[0]
        self.assertEqual(unnamed.splitlines()[1], "2026-10-25T01:30:00.5Z,1")

    def test_a_table_without_transactions_is_refused(self):
        self.sql(CHECKED + "ALTER TABLE t ENGINE=MyISAM")
        self.assertIn("not a transactional table", self.refused("id,v\n3,a\n", "--replace"))
        self.assertEqual(self.rows(), OLD)

    def test_a_replace_deletes_no_row_of_a_hidden_table(self):
        self.sql(CHECKED)
        for name, action in {"follows": "CASCADE", "forbids": "RESTRICT"}.items():
            self.sql(f"CREATE TABLE {name} (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE {action}); INSERT INTO {name} VALUES (1)")
        self.become("narrow", "ALL")
        self.assertIn("foreign key", self.refused("id,v\n1,a\n", "--replace"))
        self.sql("DROP TABLE forbids")
        self.assertIn("lose their parent", str(self.load("id,v\n1,a\n", "--replace")["plan"]["notes"]))
        self.assertEqual((self.rows(), self.sql("SELECT * FROM follows")), ("1|a", "1"))

    def test_a_user_who_may_not_drop_tables_creates_one(self):
        self.become("creator", "CREATE, SELECT, INSERT, UPDATE", on="*")
        self.load("id,v\n1,a\n")
        self.assertEqual((self.rows(), self.tables()), ("1|a", ["t"]))

    def test_a_failed_replace_from_a_database_keeps_the_old_rows(self):
        self.sql(f"{PICKY} CREATE DATABASE other; USE other; {SOURCE_TABLE}")
        self.assertIn("constraint", self.refusal(self.url.replace("/shop", "/other"), self.url, "--replace").lower())
        self.assertEqual(self.rows(), OLD)
        self.sql("ALTER TABLE t DROP CONSTRAINT picky")
        self.copy(self.url.replace("/shop", "/other"), self.url, "--replace")
        self.assertEqual(self.sql("SELECT min(id), count(*) FROM t"), "5|109996")


class Sqlite(Loads, SqliteCase):
    def test_an_upsert_follows_the_collation_of_the_key(self):
        self.sql("CREATE TABLE t (name text COLLATE NOCASE, n int); INSERT INTO t VALUES ('a', 0)")
        self.load("name,n\na,1\nA,2\nB,3\nb,4\n", "--upsert", "--key", "name")
        self.assertEqual(self.rows(), "A|2\nb|4")


class PostgresFaults(Faults, PostgresCase):
    pass


class MysqlFaults(Faults, MysqlCase):
    pass


class SqliteFaults(Faults, SqliteCase):
    pass


if __name__ == "__main__":
    main()
