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

    def test_a_widened_real_or_interval_is_not_rounded(self):
        source = self.database("finer_a", """
            CREATE TABLE t (id int PRIMARY KEY, r real DEFAULT 0.1::real, rs real[] DEFAULT '{3.4028235e38,1e-45,NULL,NaN,-Infinity}'::real[],
                            n real DEFAULT 0, span interval(1) DEFAULT '1 day -0.5 s', spans interval day to second(0)[] DEFAULT '{1 day 2 s}');
            INSERT INTO t (id, r) SELECT i, 1.0 / i FROM generate_series(1, 50) i""")
        self.deploy("rows", "postgres_source", table="t", cursor_columns=["id"], connection=source, poll_interval="100ms")
        self.deploy("strict", "postgres_sink", connection=self.database("finer_b"), create_tables=True)
        rename = 'transforms = [{ type = "rename_fields", fields = { r = "ratio" } }]'
        self.daemon.deploy("upserts", connector_file("upserts", "postgres_sink", 'topic = "t"', rename, connection=self.database("finer_c"),
                                                     create_tables=True, mode="upsert", key_columns=["id"]))
        self.deploy("lenient", "postgres_sink", connection=self.database("finer_d"), create_tables=True, allow_rounding=True)
        self.daemon.start()
        wait_for(lambda: all(self.daemon.delivered(key) == 50 for key in ("strict", "upserts", "lenient")), "the first rows")
        self.server.sql("finer_a", """BEGIN;
            ALTER TABLE t ALTER r TYPE float8, ALTER rs TYPE float8[], ALTER n TYPE numeric, ALTER span TYPE interval, ALTER spans TYPE interval[];
            INSERT INTO t SELECT generate_series(51, 150);
            UPDATE t SET r = pi() WHERE id = 60; UPDATE t SET rs[3] = 16777217 WHERE id = 70; UPDATE t SET n = 1.23456789 WHERE id = 80;
            UPDATE t SET span = '0.25 s' WHERE id = 90; UPDATE t SET spans[2] = '1 day 0.5 s' WHERE id = 100; COMMIT""")
        rows = "SELECT id, {}::float8, rs::float8[], n::numeric, span, spans FROM t {} ORDER BY id"
        exact = self.server.sql("finer_a", rows.format("r", "WHERE id NOT IN (60, 70, 80, 90, 100)"))
        for copy, real in (("finer_b", "r"), ("finer_c", "ratio")):
            wait_for(lambda copy=copy: int(self.server.sql(copy, "SELECT max(id) FROM t")) == 150, "the last row")
            self.assertEqual(self.server.sql(copy, rows.format(real, "")), exact)
        wait_for(lambda: self.count("finer_d") == 150, "the rounded rows")

    def test_a_double_that_became_numeric_and_further_interval_fields_are_not_rounded(self):
        source = self.database("wider_a", "CREATE TABLE t (id int PRIMARY KEY, x float8 DEFAULT 0.1, days interval day DEFAULT '2 days',"
                                          "months interval year to month DEFAULT '14 months', minutes interval hour to minute DEFAULT '-1:05');"
                                          "INSERT INTO t VALUES (1)")
        self.deploy("rows", "postgres_source", table="t", cursor_columns=["id"], connection=source)
        self.deploy("table", "postgres_sink", connection=self.database("wider_b"), create_tables=True)
        self.job("--strict")
        self.server.sql("wider_a", "ALTER TABLE t ALTER x TYPE numeric, ALTER days TYPE interval, ALTER months TYPE interval, ALTER minutes TYPE interval;"
                                   "INSERT INTO t SELECT generate_series(2, 100);"
                                   "UPDATE t SET x = 0.12345678901234567890123 WHERE id = 20; UPDATE t SET days = '24 hours' WHERE id = 40;"
                                   "UPDATE t SET months = '30 days' WHERE id = 60; UPDATE t SET minutes = '1:05:01' WHERE id = 80")
        self.assertIn("4 dead letter(s) with", self.job("--strict", code=1))
        rows = "SELECT id, x::numeric, days, months, minutes FROM t WHERE id % 20 <> 0 OR id = 100 ORDER BY id"
        self.assertEqual((self.count("wider_b"), self.server.sql("wider_b", rows)), (96, self.server.sql("wider_a", rows)))

    def test_a_file_fills_the_users_own_real_and_interval_columns(self):
        self.daemon.write("laps.csv", "r,span\n3.141592653589793,1.5 hours\n2.718281828459045,0.5 days\n")
        self.deploy("files", "file_source", paths=["../laps.csv"], format="csv")
        self.deploy("table", "postgres_sink", connection=self.database("laps", "CREATE TABLE t (r real, span interval(0))"), create_tables=True)
        self.job("--strict")
        self.assertEqual(self.count("laps"), 2)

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
