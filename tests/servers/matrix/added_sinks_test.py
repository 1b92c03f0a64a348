# SPDX-License-Identifier: Apache-2.0
"""Adds sinks to a running mirror, one at a time. Usage: BUILD [-k CASE], with sdk/python in PYTHONPATH."""
import os
import unittest

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import PARQUET_LIBRARIES
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

MIRROR = to.Postgres  # the base class of the destinations that mirror


class AddedSinks(unittest.TestCase):
    def await_tables(self, daemon, key, sink):
        def has_both():
            status = daemon.status(key)
            if isinstance(sink, MIRROR):
                return [table["state"] for table in status.get("tables", [])] == ["streaming"] * 2
            return sum(partition["in"] for partition in status["partitions"]) >= 5  # two truncates and three rows

        try:
            wait_for(has_both, f"both tables in {type(sink).__name__}")
        except AssertionError as error:
            raise AssertionError(daemon.output("connector", "status", key)) from error

    def check(self, source, *destinations):
        daemon = self.enterContext(Daemon(BUILD))
        origin = source(daemon, self.addCleanup)
        text, sinks, rows = origin.section("source"), {}, []
        origin.sql("CREATE TABLE other (id int PRIMARY KEY, size int); INSERT INTO other VALUES (1, 1), (100, 2)")
        daemon.start()
        for number, destination in enumerate(destinations):
            rows.append({"id": number, "text": "new"})
            origin.add(rows[-1:])
            key = f"{origin.name}_s{number}"
            sinks[key] = destination(daemon, self.addCleanup)
            text += sinks[key].section(f"sinks.s{number}")
            daemon.deploy(origin.name, text)
            daemon.cli("reload")
            for started, sink in sinks.items():
                self.await_tables(daemon, started, sink)

        rows[0]["text"] = "changed"
        origin.edit(rows[0], rows.pop(1))
        for key, sink in sinks.items():
            if isinstance(sink, MIRROR):
                daemon.cli("mirror", "verify", f"{origin.name}_source", key)
        wait_for(lambda: daemon.run("status")[0] == 0, "a healthy job")
        self.assertEqual(daemon.stop(), 0)
        self.assertEqual(daemon.spawn("--until-drained", "--strict").wait(240), 0, daemon.log_tail())
        self.assertEqual(daemon.log().count("reading the snapshot"), 2, daemon.log())
        for sink in sinks.values():
            with self.subTest(type(sink).__name__):
                if sink.has_columns:
                    self.assertCountEqual([{"id": row["id"], "text": row["text"]} for row in sink.rows()], rows)
                else:
                    self.assertIn("changed", daemon.read("output/records.ndjson"))

    def test_after_a_sink_with_a_topic_for_each_table(self):
        self.check(of.PostgresChanges, to.Clickhouse, to.Postgres, to.File)

    def test_after_a_sink_with_one_topic(self):
        self.check(of.PostgresChanges, to.Postgres, to.Clickhouse, to.Elasticsearch, to.Parquet, to.File)

    def test_after_a_sink_with_one_topic_from_mysql(self):
        self.check(of.MysqlChanges, to.Postgres, to.Clickhouse)

    def test_after_a_sink_that_is_no_mirror(self):
        self.check(of.PostgresChanges, to.File, to.Postgres, to.Clickhouse)


if __name__ == "__main__":
    os.environ["LD_LIBRARY_PATH"] = str(PARQUET_LIBRARIES)
    main()
