# SPDX-License-Identifier: Apache-2.0
"""One-off jobs that read and write PostgreSQL."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for


class OneOff(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))

    def database(self, name, script=""):
        self.server.sql("postgres", f"CREATE DATABASE {name}")
        self.server.sql(name, script)
        return self.server.uri(name)

    def deploy(self, key, plugin, **settings):
        self.daemon.deploy(key, connector_file(key, plugin, 'topic = "t"', **settings))

    def job(self, *flags, code=0):
        return self.daemon.cli("run", "--until-drained", *flags, code=code)

    def count(self, database):
        return int(self.server.sql(database, "SELECT count(*) FROM t"))

    def test_a_held_table_fails_the_copy(self):
        self.deploy("capture", "postgres_cdc_source", tables=["public.t"], whole_transactions=True,
                    connection=self.database("held_a", "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 9)"))
        self.deploy("mirror", "postgres_sink", mode="cdc", create_tables=True,
                    connection=self.database("held_b", "CREATE TABLE t (id int PRIMARY KEY, v int CHECK (v < 5))"))
        self.assertRegex(self.job(code=1), r"cannot drain: mirror: table \S*t is held.*check")

    def test_a_rejected_csv_load_is_explained_and_loads_afresh(self):
        self.daemon.write("orders.csv", "id,name\n1,tea\n2,cup")
        self.deploy("files", "file_source", paths=["../orders.csv"])
        self.deploy("table", "postgres_sink", connection=self.database("orders"), create_tables=True)
        self.assertIn("3 dead letter(s) with", self.job("--strict", code=1))
        self.deploy("files", "file_source", paths=["../orders.csv"], format="csv")
        self.job("--strict", "--fresh")
        self.assertEqual(self.count("orders"), 2)
        self.server.sql("orders", "TRUNCATE t")
        self.job("--strict", "--fresh")
        self.assertEqual(self.count("orders"), 2)

    def test_a_polled_table_is_read_to_its_last_page(self):
        self.deploy("rows", "postgres_source", table="t", cursor_columns=["id"], page_rows=7, poll_interval="1h",
                    connection=self.database("polled_a", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 100)"))
        self.deploy("table", "postgres_sink", connection=self.database("polled_b"), create_tables=True)
        self.job("--strict")
        self.assertEqual(self.count("polled_b"), 100)

    def test_a_column_that_the_source_has_widened_is_not_rounded(self):
        source = self.database("grown_a", "CREATE TABLE t (id int PRIMARY KEY, n numeric(9, 2), at timestamp(0), day date,"
                                          "ns numeric(9, 2)[] DEFAULT '{1.25,NULL,NaN}', days date[] DEFAULT '[0:1]={2026-01-01,infinity}');"
                                          "INSERT INTO t VALUES (1, 1.25, '2026-01-01', '2026-01-01')")
        self.deploy("rows", "postgres_source", table="t", cursor_columns=["id"], connection=source)
        self.deploy("strict", "postgres_sink", connection=self.database("grown_b"), create_tables=True)
        self.deploy("lenient", "postgres_sink", connection=self.database("grown_c"), create_tables=True, allow_rounding=True)
        self.job("--strict")
        self.server.sql("grown_a", "ALTER TABLE t ALTER n TYPE numeric(9, 4), ALTER at TYPE timestamp(3), ALTER day TYPE timestamp,"
                                   "ALTER ns TYPE numeric(9, 4)[], ALTER days TYPE timestamp[];"
                                   "INSERT INTO t SELECT i, 1.25, '2026-01-01', '2026-01-01' FROM generate_series(2, 100) i;"
                                   "UPDATE t SET n = 1.2345 WHERE id = 20; UPDATE t SET at = at + '0.5 s' WHERE id = 40;"
                                   "UPDATE t SET day = day + '1 h' WHERE id = 60; UPDATE t SET ns[2] = 1.2345 WHERE id = 70;"
                                   "UPDATE t SET days[1] = '2026-01-01 10:00' WHERE id = 80")
        self.assertIn("5 dead letter(s) with", self.job("--strict", code=1))
        self.assertEqual((self.count("grown_b"), self.count("grown_c")), (95, 100))

    def test_a_faulty_query_fails_the_job(self):
        connection = self.database("faulty", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        for settings, cause in (({"query": "SELECT id, nmae FROM t"}, 'column "nmae" does not exist'),
                                ({"query": "SELECT id FROM missing"}, 'relation "missing" does not exist'),
                                ({"table": "missing"}, 'relation "missing" does not exist'),
                                ({"query": "SELECT id FORM t"}, "syntax error"),
                                ({"query": "SELECT id, 1 / (id - 1) AS ratio FROM t"}, "division by zero")):
            with self.subTest(settings):
                self.deploy("rows", "postgres_source", cursor_columns=["id"], connection=connection, **settings)
                self.assertRegex(self.job(code=1), f"cannot drain: rows: .*{cause}")

    def test_a_refused_login_fails_the_job(self):
        connection = self.database("refused", "CREATE TABLE t (id int PRIMARY KEY)")
        for plugin, settings in (("postgres_source", {"table": "t", "cursor_columns": ["id"]}), ("postgres_cdc_source", {"tables": ["t"]})):
            for login, cause in (({"connection": connection, "password": "wrong"}, "FATAL:  password authentication failed"),
                                 ({"connection": self.server.uri("missing")}, 'FATAL:  database "missing" does not exist')):
                with self.subTest(plugin=plugin, cause=cause):
                    self.deploy("rows", plugin, **settings, **login)
                    output = self.job(code=1)
                    self.assertRegex(output, f"cannot drain: rows: .*{cause}")
                    self.assertNotIn("LOCATION", output)

    def test_a_daemon_waits_for_a_missing_table(self):
        self.deploy("rows", "postgres_source", table="t", cursor_columns=["id"], connection=self.database("migrated"))
        self.deploy("drain", "null_sink")
        self.daemon.start()
        wait_for(lambda: "does not exist" in self.daemon.log(), "the error")
        self.server.sql("migrated", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        wait_for(lambda: self.daemon.delivered("drain") == 1, "the row")


if __name__ == "__main__":
    main()
