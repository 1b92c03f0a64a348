# SPDX-License-Identifier: Apache-2.0
"""Daemons that write to the shared catalog."""
import collections
import itertools
import json
import unittest

import psycopg2

from tests.servers.iceberg.servers import PYTHON, LakeTable, shared_catalog
from tests.servers.postgres.database import quoted
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import BUILD
from tests.support.connector_files import connector_file
from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.waiting import wait_for

QUICK = 'batching.flush_interval = "100ms"'
NUMBERS = itertools.count()


def use_pyiceberg(daemon):
    daemon.write("sluice.toml", daemon.read("sluice.toml") + f'python = "{PYTHON}"\n')
    return daemon


def text_of(name, is_list):
    """SQL for a member of the JSON object `row`."""
    return f"(CASE WHEN row ->> {name} IS NOT NULL THEN ARRAY(SELECT json_array_elements_text(row -> {name})) END)" if is_list else f"(row ->> {name})"


class SinkCase(unittest.TestCase):
    """The sink `lake` reads the topic db/events, which the test fills."""

    def setUp(self):
        self.namespace = f"case_{next(NUMBERS)}"
        self.table = LakeTable(self.namespace, "events")
        self.daemon = self.new_daemon()

    def new_daemon(self):
        return use_pyiceberg(self.enterContext(Daemon(BUILD)))

    def deploy(self, options=QUICK, **settings):
        settings = shared_catalog().settings(self.namespace) | {name.replace("__", "."): value for name, value in settings.items()}
        self.daemon.deploy("lake", connector_file("lake", "iceberg_sink", 'topic = "events"', options, **settings))

    def start(self, options=QUICK, **settings):
        """Stops the daemon if it runs, and starts it with these settings."""
        if self.daemon.running():
            self.assertEqual(self.daemon.stop(), 0)
        self.deploy(options, **settings)
        self.daemon.start()
        if not any(topic["name"] == "db/events" for topic in self.daemon.get("topics")["topics"]):
            self.daemon.http_post("/api/v1/topics", '{"name": "db/events"}')
        self.wait(lambda: self.status()["state"] in ("running", "stalled") and self.status()["partitions"], "the sink to open")

    def wait(self, condition, what):
        try:
            return wait_for(condition, what, 120, interval=0.15, tolerate=(*UNAVAILABLE, LookupError))
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}\n{self.daemon.log_tail()}") from None

    def status(self):
        return self.daemon.status("lake")

    def produce(self, *payloads):
        self.daemon.command("produce", "--lines", "db/events", stdin="".join(f"{p if isinstance(p, str) else json.dumps(p)}\n" for p in payloads))

    def settle(self):
        def is_committed():
            ends = {topic["name"]: topic["partitions"][0]["next_offset"] for topic in self.daemon.get("topics")["topics"]}
            return self.status()["partitions"][0]["committed_next"] == ends["db/events"]

        self.wait(is_committed, "the sink to commit")

    def write(self, *payloads):
        self.produce(*payloads)
        self.settle()

    def write_numbers(self, first, end):
        self.write(*({"n": n} for n in range(first, end)))

    def dead_letters(self):
        return self.status()["partitions"][0]["accounting"]["dead_lettered"]

    def conditions(self):
        return {condition["code"]: condition for condition in self.status()["conditions"]}

    def acknowledge(self, code):
        self.assertIn(f"`sluice connector acknowledge lake {code}`", self.conditions()[code]["hint"])
        self.daemon.command("connector", "acknowledge", "lake", code)

    def stops_with(self, code):
        self.wait(lambda: self.status()["state"] == "error", "the sink to stop")
        self.assertEqual(self.status()["last_error"]["code"], code, self.status()["last_error"])


class LakeJob(MirrorJob):
    """Mirrors a new PostgreSQL database."""

    def __init__(self, server, whole_transactions=False):
        super().__init__(BUILD, server, whole_transactions)
        use_pyiceberg(self.daemon)
        self.sink = shared_catalog().settings(self.name) | {"mode": "cdc"}
        self.sink_options = QUICK

    def files(self):
        return {key: text.replace("postgres_sink", "iceberg_sink") for key, text in super().files().items()}

    def table(self, name):
        return LakeTable(self.name, name)

    def differences(self, *tables):
        return "\n".join(filter(None, map(self.difference, tables)))

    def difference(self, table):
        """PostgreSQL parses the values that the Java reader has found, so that both sides are compared in its text format."""
        columns = self.source.columns(quoted(table))
        try:
            if (found := sorted(self.table(table).columns())) != sorted(columns):
                return f"{table}: the lake has the columns {found} instead of {sorted(columns)}"
            lists = [name for name, kind in self.table(table).columns().items() if isinstance(kind, dict)]
            values = ", ".join(f"{text_of(f'$name${name}$name$', name in lists)}::{kind}::text" for name, kind in columns.items())
            present = collections.Counter(self.source(f"SELECT {values} FROM json_array_elements($rows${self.table(table).engine('read')}$rows$) row"))
        except (LookupError, psycopg2.DataError) as error:
            return f"{table}: {error}"
        wanted = collections.Counter(self.source(f"SELECT {', '.join(quoted(name) + '::text' for name in columns)} FROM {quoted(table)}"))
        missing, extra = list((wanted - present).elements()), list((present - wanted).elements())
        return f"{table}: {len(missing)} rows are missing {str(missing)[:600]}, {len(extra)} are extra {str(extra)[:600]}" if missing or extra else ""
