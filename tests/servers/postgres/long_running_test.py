# SPDX-License-Identifier: Apache-2.0
"""Connections are replaced when they are old or dead, but not while the server works."""
import threading
import unittest

from tests.support.clock import WallClock
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.faulty_proxy import FaultyProxy, Link
from tests.support.postgres_server import Postgres
from tests.support.waiting import happens_within, wait_for

TOPIC = 'topic = "t"'
LONGER_THAN_THE_STALL_LIMIT = 320


class LongRunning(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(Postgres())
        self.sql("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE copy (id int); INSERT INTO t VALUES (1)")
        self.uri = self.server.uri("postgres")

    def sql(self, script: str) -> str:
        return self.server.sql("postgres", script)

    def source(self, key: str, uri: str, **settings: object) -> str:
        return connector_file(key, "postgres_source", f'topic = "{key}"', connection=uri, **{"cursor_columns": ["id"], "poll_interval": "200ms", **settings})

    def test_old_connections_are_replaced_without_a_repeat(self) -> None:
        files = {"t": self.source("t", self.uri, table="t"), "out": connector_file("out", "postgres_sink", TOPIC, connection=self.uri, table="copy")}
        daemon = self.enterContext(Daemon(BUILD, files))
        clock = WallClock(daemon)
        daemon.start()

        def sessions_after(count: int) -> set[str]:
            self.sql(f"INSERT INTO t VALUES ({count})")
            wait_for(lambda: daemon.delivered("out") == count, f"{count} rows")
            return set(self.sql("SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'sluice %'").split())

        first = sessions_after(2)
        self.assertEqual((len(first), sessions_after(3)), (2, first))
        clock.set(700)
        sessions_after(4)
        self.assertFalse(first & sessions_after(5))
        self.assertEqual(self.sql("SELECT array_agg(id ORDER BY id) FROM copy"), "{1,2,3,4,5}")
        self.assertEqual([daemon.status(key)[count] for key in files for count in ("retries", "restarts")], [0] * 4)

    def test_old_connections_stay_while_new_ones_are_refused(self) -> None:
        self.sql("CREATE ROLE job LOGIN SUPERUSER PASSWORD 'first-password'")
        uri = "postgresql://job:first-password@" + self.uri.split("@")[1]
        files = {"t": self.source("t", uri, table="t"), "out": connector_file("out", "postgres_sink", TOPIC, connection=uri, table="copy")}
        daemon = self.enterContext(Daemon(BUILD, files))
        clock = WallClock(daemon)
        daemon.start()
        wait_for(lambda: daemon.delivered("out") == 1, "the first row")
        self.sql("ALTER ROLE job NOLOGIN")
        clock.set(700)
        for count in 2, 3:
            self.sql(f"INSERT INTO t VALUES ({count})")
            wait_for(lambda count=count: daemon.delivered("out") == count, f"{count} rows")
        self.assertEqual(daemon.log().count("keeping the old connection"), 2)
        self.assertEqual([daemon.status(key)[count] for key in files for count in ("retries", "restarts")], [0] * 4)

    def test_a_mirror_keeps_the_connection_that_has_its_row_locators(self) -> None:
        self.sql("CREATE TABLE keyless AS SELECT generate_series(1, 100) AS n; ALTER TABLE keyless REPLICA IDENTITY FULL")
        self.sql("CREATE DATABASE mirror")
        files = {"in": connector_file("in", "postgres_cdc_source", TOPIC, connection=self.uri, tables=["public.keyless"], whole_transactions=True),
                 "out": connector_file("out", "postgres_sink", TOPIC, connection=self.server.uri("mirror"), mode="cdc", create_tables=True)}
        daemon = self.enterContext(Daemon(BUILD, files))
        clock = WallClock(daemon)
        daemon.start()

        def locator_after(statement: str) -> str:
            self.sql(statement)
            wait_for(lambda: self.server.digest("mirror", "keyless") == self.server.digest("postgres", "keyless"), "equal tables")
            return self.server.sql("mirror", "SELECT oid FROM pg_class WHERE relpersistence = 't' AND relkind = 'r'")

        locator_after("SELECT 1")
        locator = wait_for(lambda: locator_after("UPDATE keyless SET n = n + 100 WHERE n % 2 = 0"), "the locator")
        clock.set(700)
        self.assertEqual(locator_after("DELETE FROM keyless WHERE n = 1"), locator)

    def test_a_poll_of_many_short_statements_is_no_stall(self) -> None:
        views = [f"slow{number}" for number in range(15)]
        self.sql("".join(f"CREATE VIEW {view} AS SELECT id FROM t WHERE (SELECT pg_sleep(1)::text = 'never');" for view in views))
        source = connector_file("in", "postgres_source", TOPIC, 'stall_after = "10s"', connection=self.uri, tables=views, read_all=True)
        daemon = self.enterContext(Daemon(BUILD, {"in": source})).start()
        wait_for(lambda: daemon.status("in")["state"] == "running", "the source")
        self.assertFalse(happens_within(lambda: daemon.status("in")["state"] != "running", len(views), interval=0.2))

    def test_a_dead_proxy_reopens_its_source_and_a_long_statement_goes_on(self) -> None:
        proxy, is_dead = self.enterContext(FaultyProxy()), threading.Event()

        def swallow(link: Link, _: bytes) -> None:
            link.is_live = link.is_live and not is_dead.is_set()

        proxy.before_forwarding = swallow
        self.sql("CREATE DATABASE other")  # a source waits for the open transactions of its database
        self.server.sql("other", f"CREATE TABLE t AS SELECT 1 AS id; CREATE VIEW slow AS SELECT id FROM t, pg_sleep({2 * LONGER_THAN_THE_STALL_LIMIT})")
        files = {"proxied": self.source("proxied", proxy.reroute(self.uri), table="t"), "slow": self.source("slow", self.server.uri("other"), table="slow")}
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: (daemon.status("proxied")["source"] or {}).get("in") == 1, "the first row")
        sleeper = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        session = wait_for(lambda: self.sql(sleeper), "the long statement")
        is_dead.set()
        wait_for(lambda: "[pipeline.stalled]" in daemon.log(), "the stall limit", LONGER_THAN_THE_STALL_LIMIT + 60, interval=1)
        is_dead.clear()
        self.sql("INSERT INTO t VALUES (2)")
        wait_for(lambda: (daemon.status("proxied")["source"] or {}).get("in") == 2, "the second row", interval=0.2)

        self.assertFalse(happens_within(lambda: daemon.status("slow")["restarts"], 12, interval=1))
        self.assertEqual((self.sql(sleeper), daemon.log().count("[pipeline.stalled]")), (session, 1))
        self.assertIn("pipeline.long_call", [condition["code"] for condition in daemon.get("connectors/slow/why")["conditions"]])


if __name__ == "__main__":
    main()
