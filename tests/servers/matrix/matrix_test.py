# SPDX-License-Identifier: Apache-2.0
"""Runs job files of edition 3 that hold only plugins, addresses and logins. Each job stops, its source changes, and it continues.

Each group of cells is a class, and has a CTest entry. Usage: BUILD [GROUP...] [-k CELL], with sdk/python in PYTHONPATH.
"""
import json
import os
import unittest

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import PARQUET_LIBRARIES, TABLE
from tests.servers.otlp import ends as otlp
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 240))
EDITION_3 = "edition = 3\n"
TABLE_SOURCES = (of.Csv, of.Parquet, of.Singer, of.PostgresChanges, of.MysqlChanges)
POLLING = (of.PostgresPolling, of.KeylessPolling)  # for the sinks that upsert


def into(destination, *further):
    return [(origin, destination) for origin in (*TABLE_SOURCES, *further)]


GROUPS = {
    "postgres": into(to.Postgres, *POLLING, of.Airbyte, of.Query, of.HttpWithOwnKey),
    "mysql": into(to.Mysql, *POLLING, of.MysqlPolling),
    "sqlite": into(to.Sqlite, *POLLING, of.Http, of.HttpWithOwnKey, of.Sqlite),
    "clickhouse": into(to.Clickhouse, *POLLING),
    "mongodb": [*into(to.Mongodb, *POLLING), (of.Mongodb, to.Postgres)],
    "opensearch": [*into(to.Elasticsearch, *POLLING), (of.Elasticsearch, to.Postgres)],
    "iceberg": into(to.Iceberg, *POLLING, of.Http),
    "parquet": into(to.Parquet, *POLLING, of.Http, of.Airbyte),
    "s3": [(of.S3, to.Postgres), (of.Csv, to.S3)],
    "kafka": [(of.Kafka, to.Postgres), (of.Csv, to.Kafka)],
    "http": [(of.Http, to.Postgres), (of.Influxdb, to.Postgres), (of.Webhook, to.Postgres), (of.Csv, to.Http), (of.Csv, to.Influxdb)],
    "queues": [*((origin, to.Postgres) for origin in (of.Mqtt, of.Nats, of.Redis, of.Syslog)),
               *((of.Csv, destination) for destination in (to.Mqtt, to.Nats, to.Redis))],
    "amqp": [(of.Amqp, to.Postgres), (of.Csv, to.Amqp)],
    "listeners": [(origin, to.Postgres) for origin in (of.Beats, of.Forward, of.Lines)],
    "local": [(of.Csv, to.File), (of.Csv, to.Stdout), (of.Random, to.Null), (of.Csv, to.Loki)],
    "otlp": [(otlp.OtlpSdk, otlp.PostgresLogs), (of.Csv, otlp.Otlp)],
    "delta": [(of.Csv, to.Delta)],
    "meilisearch": [(of.Csv, to.Meilisearch), (of.PostgresPolling, to.Meilisearch), (of.HttpWithOwnKey, to.Meilisearch),
                    (of.PostgresChanges, to.Meilisearch)],
}


def new_rows(first, count):
    return [{"id": n, "text": f"""Zürich '); "a,b" {{{n}}}"""} for n in range(first, first + count)]


class Cell(unittest.TestCase):
    maxDiff = None

    def create_job(self, sink_settings=""):
        name = self.origin.name if self.origin.routes else TABLE  # a job names its slot, or else its only topic
        self.daemon.deploy(name, EDITION_3 + self.ends + sink_settings)
        self.keys = {kind: f"{name}_{kind}" for kind in ("source", "sink")}

    def stored(self):
        rows = [self.origin.row(row) for row in self.destination.rows()]
        if self.destination.has_columns and self.origin.is_typed:
            self.assertEqual([row for row in rows if isinstance(row["id"], str)], [], "a number is stored as text")
        if isinstance(self.origin, of.Singer) and self.destination.plugin not in ("postgres", "mysql"):  # their clients give a decimal as text
            self.assertEqual({(isinstance(row["price"], str), float(row["price"])) for row in rows}, {(False, 19.99)})
        return sorted((int(row["id"]), row["text"]) for row in rows)

    def drain(self, rows):
        self.origin.add(rows)
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict", "--idle-seconds", "2").wait(PATIENCE), 0, self.daemon.log_tail())

    def stream(self, rows):
        daemon, sink = self.daemon.start(), self.keys["sink"]
        for key in self.keys.values():
            wait_for(lambda key=key: daemon.status(key)["state"] == "running", f"{key} to run")
        self.origin.add(rows)
        total = rows[-1]["id"]
        wait_for(lambda: sum(part["in"] - part["pending"] for part in daemon.status(sink)["partitions"]) >= total, "the sink to commit")
        for key in self.keys.values():
            self.assertEqual([found for found in daemon.status(key)["conditions"] if found["severity"] != "info"], [])
        self.assertEqual(daemon.stop(), 0, daemon.log_tail())

    def run_and_compare(self, added, expected):
        (self.drain if self.origin.finishes else self.stream)(added)
        if not isinstance(self.destination, to.Null):
            self.assertEqual(self.stored(), sorted((row["id"], row["text"]) for row in expected), self.daemon.log_tail())

    def prepare(self, origin, destination):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.origin, self.destination = origin(self.daemon, self.addCleanup), destination(self.daemon, self.addCleanup)
        self.ends = self.origin.section("source") + self.destination.section("sink")

    def check_foreign_rows(self, destination):
        """A file fills the table that a mirror then wants."""
        self.prepare(of.PostgresChanges, destination)
        self.ends = self.ends.replace("{topic}", "{plain_name}")
        foreign, own = new_rows(50, 1), new_rows(1, 2)
        self.daemon.write("foreign.jsonl", json.dumps(foreign[0]) + "\n")
        source = job_section("source", "file_source", paths=[str(self.daemon.root / "foreign.jsonl")])
        self.daemon.deploy(TABLE, EDITION_3 + source + self.ends[self.ends.index("[sink]"):])
        self.daemon.cli("run", "--until-drained", "--strict")
        (self.daemon.root / f"connectors.d/{TABLE}.toml").unlink()
        self.create_job()
        for row in own:  # one in the snapshot, and one as a change
            self.origin.add([row])
            self.assertIn("has rows that this sink has not written", self.daemon.cli("run", "--until-drained", code=1))
            self.assertEqual(self.stored(), [(50, foreign[0]["text"])])
        if destination is to.Clickhouse:  # the engine of a file's table cannot hold changes
            self.destination.client.query(f"DROP TABLE {self.destination.name}.{TABLE}")
        self.create_job("keep_existing_rows = false\n")
        self.run_and_compare(new_rows(3, 1), new_rows(1, 3))
        self.create_job()
        self.run_and_compare(new_rows(4, 1), new_rows(1, 4))

    def check(self, origin, destination):
        self.prepare(origin, destination)
        self.create_job()
        first, second = new_rows(1, 5), new_rows(6, 2)
        self.run_and_compare(first, first)

        expected = first + second
        if origin.can_edit:
            updated = first[0] | {"text": "changed"}
            expected = [updated, *(self.origin.edit(updated, first[1]) or []), *expected[2:]]
        self.run_and_compare(second, expected)


class Coverage(unittest.TestCase):
    def test_every_bundled_plugin_is_in_a_cell(self):
        cells = [cell for group in GROUPS.values() for cell in group]
        covered = {f"{origin.plugin}_source" for origin, _ in cells} | {f"{destination.plugin}_sink" for _, destination in cells}
        self.assertEqual({path.parent.name for path in SOURCE.glob("connectors/s*/*/README.md")} - covered, set())


def group_class(name, cells):
    def test_of(origin, destination):
        return lambda self: self.check(origin, destination)

    tests = {f"test_{origin.__name__}_to_{destination.__name__}": test_of(origin, destination) for origin, destination in cells}
    if hasattr(mirror := dict(cells).get(of.PostgresChanges), "adapter"):
        tests["test_a_mirror_keeps_foreign_rows_until_it_may_replace_them"] = lambda self: self.check_foreign_rows(mirror)
    return type(name, (Cell,), tests)


globals().update({name: group_class(name, cells) for name, cells in GROUPS.items()})

if __name__ == "__main__":
    os.environ |= {"SLUICE__HTTP__ADDRESS": "127.0.0.1:0", "LD_LIBRARY_PATH": str(PARQUET_LIBRARIES)}
    main()
