# SPDX-License-Identifier: Apache-2.0
"""A mirror finds the tables that it lacks, and gets them with `request_snapshots`."""
import itertools
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_mirror import ALL_TABLES
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

TABLES = ["t", "quiet"]
SCRIPT = """CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);
            CREATE TABLE quiet (id int PRIMARY KEY); INSERT INTO quiet VALUES (1);
            CREATE SCHEMA sales; CREATE TABLE sales.orders (id int PRIMARY KEY)"""
REQUESTS = "request_snapshots = true"
NUMBERS = itertools.count()


class MissingTables(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.shop = self.database()
        self.server.sql(self.shop, SCRIPT)

    def database(self):
        name = f"db{next(NUMBERS)}"
        self.server.sql("postgres", f"CREATE DATABASE {name}")
        return name

    def capture(self, *tables, **settings):
        self.daemon.deploy("capture", connector_file("capture", "postgres_cdc_source", 'topic = "capture"', slot=self.shop,
                                                     connection=self.server.uri(self.shop), tables=tables or ["public.*"], **settings))

    def sink(self, options="", key="mirror", topics=ALL_TABLES):
        """Points the sink at a new database."""
        copy = self.database()
        self.daemon.deploy(key, connector_file(key, "postgres_sink", topics, options, connection=self.server.uri(copy), mode="cdc",
                                               create_tables=True))
        return copy

    def is_equal(self, copy):
        return all(self.server.digest(self.shop, table) == self.server.digest(copy, table) for table in TABLES)

    def warnings(self, key="mirror"):
        return {condition["code"]: condition for condition in self.daemon.status(key)["conditions"] if condition["severity"] != "info"}

    def test_a_one_off_job_fills_a_new_database(self):
        self.capture()
        self.sink(REQUESTS)
        self.assertNotIn("requested a snapshot", self.daemon.cli("run", "--until-drained", "--strict"))
        copy = self.sink(REQUESTS)
        self.assertEqual(self.daemon.cli("run", "--until-drained", "--strict").count("requested a snapshot"), 2)
        self.assertTrue(self.is_equal(copy))

    def test_only_the_sink_that_lost_its_tables_requests_them(self):
        self.capture()
        copy = self.sink(REQUESTS + '\nisolation = "process"')
        self.sink(REQUESTS, "partial", 'topic = "public.t"')
        self.sink(REQUESTS + '\ntransforms = [{ type = "filter", drop = { field = "source.table", equals = "quiet" } }]', "filtered")
        self.daemon.start()
        wait_for(lambda: self.is_equal(copy), "the first copy")
        self.server.sql(copy, "DROP TABLE quiet")
        wait_for(lambda: self.is_equal(copy) and not self.warnings(), "the dropped table to return")
        self.assertEqual(self.daemon.log().count("requested a snapshot"), 1)
        self.assertEqual((self.warnings("partial"), self.warnings("filtered")), ({}, {}))

    def test_without_the_setting_the_sink_names_the_table_and_the_command(self):
        self.capture()
        copy = self.sink()
        self.daemon.cli("run", "--until-drained", "--strict")
        self.server.sql(copy, "DELETE FROM sluice_tables WHERE state::text LIKE '%public.quiet%'; DROP TABLE quiet")
        self.daemon.start()
        found = wait_for(self.warnings, "a warning")
        self.assertEqual(len(found), 1, found)
        self.assertIn("`sluice connector snapshot capture public.quiet`", found["pipeline.tables_missing"]["hint"])
        self.assertNotIn("requested a snapshot", self.daemon.log())
        self.daemon.cli("connector", "snapshot", "capture", "public.quiet")
        wait_for(lambda: self.is_equal(copy) and not self.warnings(), "the table to return")

    def restart_mirror(self, copy, topics=ALL_TABLES, **settings):
        self.daemon.deploy("mirror", connector_file("mirror", "postgres_sink", topics, connection=self.server.uri(copy),
                                                    mode="cdc", create_tables=True, **settings))
        self.daemon.cli("reload")

    def expect_warning_until_snapshot(self, copy, table, target):
        self.assertIn("snapshot SOURCE '*'", wait_for(lambda: self.warnings().get("mirror.incomplete"), "a warning")["hint"])
        self.daemon.cli("connector", "snapshot", "capture", "*")
        self.expect_copy(copy, table, target)

    def expect_copy(self, copy, table, target):
        wait_for(lambda: self.server.digest(self.shop, table) == self.server.digest(copy, target) and not self.warnings(), target)

    def test_each_change_of_the_schema_setting_is_reported(self):
        self.capture("public.quiet")
        copy = self.database()
        self.daemon.start()
        self.restart_mirror(copy, schema="a")
        self.expect_copy(copy, "quiet", "a.quiet")
        for row, settings in enumerate(({}, {"schema": "a"}, {}, {"schema": "a"}), start=2):
            target = settings.get("schema", "public") + ".quiet"
            self.restart_mirror(copy, **settings)
            self.expect_warning_until_snapshot(copy, "quiet", target)
            self.server.sql(self.shop, f"INSERT INTO quiet VALUES ({row})")
            self.expect_copy(copy, "quiet", target)

    def test_a_removed_schema_setting_is_reported_if_it_moves_one_table_of_a_topic(self):
        self.server.sql(self.shop, "INSERT INTO sales.orders VALUES (1)")
        self.capture("public.quiet", "sales.orders", whole_transactions=True)
        copy = self.database()
        self.daemon.start()
        self.restart_mirror(copy, 'topic = "capture"', schema="public")
        self.expect_copy(copy, "quiet", "quiet")
        self.expect_copy(copy, "sales.orders", "public.orders")
        self.restart_mirror(copy, 'topic = "capture"')
        self.expect_warning_until_snapshot(copy, "sales.orders", "sales.orders")

    def test_tables_that_stay_in_their_schema_are_not_reported(self):
        self.capture("public.t")
        self.daemon.start()
        transform = 'transforms = [{ type = "add_fields", copy = { "source.schema" = "source.db" } }]'
        copy = self.database()
        self.daemon.deploy("routed", connector_file("routed", "postgres_sink", ALL_TABLES, transform, connection=self.server.uri(copy),
                                                    mode="cdc", create_tables=True))
        for row, settings in enumerate(({"schema": "public"}, {}), start=3):
            self.restart_mirror(copy, **settings)
            self.daemon.stop()
            self.server.sql(self.shop, f"INSERT INTO t VALUES ({row})")
            self.daemon.start()
            self.expect_copy(copy, "t", "public.t")
            self.expect_copy(copy, "t", f"{self.shop}.t")
            self.assertEqual(self.warnings("routed"), {})

    def test_a_schema_outside_the_pattern_is_named(self):
        self.capture("public.*", "sales.*")
        self.sink()
        self.daemon.start()
        found = wait_for(lambda: self.warnings().get("pipeline.tables_not_read"), "a warning")
        self.assertIn("table sales.orders", found["text"])
        self.sink(key="sales", topics='topic_pattern = "sales.*"')
        self.daemon.cli("reload")
        wait_for(lambda: not self.warnings(), "the warning to end")


if __name__ == "__main__":
    main()
