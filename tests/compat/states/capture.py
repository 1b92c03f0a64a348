# SPDX-License-Identifier: Apache-2.0
"""The base of the samples in which the connector `capture` reads a source database."""
import json
import os

from tests.compat.states.sample import Sample
from tests.compat.states.source_databases import PostgresSource
from tests.support.catalogue import ndjson
from tests.support.daemon import UNAVAILABLE
from tests.support.waiting import Timeout, wait_for

DEBEZIUM = {"envelope": "debezium", "topic_prefix": "dbz", "debezium": {"skipped_operations": "none"}}
WHOLE_TRANSACTIONS = {"whole_transactions": True}


def content_of(record):
    return {name: record.get(name) for name in ("key", "payload", "headers", "format")}


class CaptureSample(Sample):
    source_type = PostgresSource
    source_key = "capture"
    capture_settings = {}

    @property
    def is_debezium(self):
        return "envelope" in self.capture_settings

    @property
    def has_one_topic(self):
        return "whole_transactions" in self.capture_settings

    def topic_of(self, table):
        return "capture" if self.has_one_topic else f"{'dbz.' if self.is_debezium else ''}{self.source.namespace}.{table}"

    def wait(self, condition, what):
        try:
            return wait_for(condition, what, float(os.environ.get("SLUICE_TEST_TIMEOUT", 120)), interval=0.05, tolerate=UNAVAILABLE)
        except Timeout as error:
            error.add_note(f"{self.daemon.get('connectors')}\n{self.daemon.log_tail()}")
            raise

    def start_capture(self, options="", **settings):
        self.daemon.define("capture", self.source.plugin, self.source.settings | self.capture_settings | {"idle_interval": "200ms"} | settings,
                           f'max_record_bytes = "16KiB"\n{options}', 'topic = "capture"')

    def start_sink(self, settings, topics, options=""):
        self.daemon.define(self.name, self.plugin, settings | {"mode": "cdc"}, options + '\ninput_format = "connect_json"' * self.is_debezium,
                           '\n[[streams]]\nstream = "test"\n'.join(f'topic = "{topic}"' for topic in sorted(set(topics))))

    def consume(self, topic, offset=0):
        return [json.loads(line) for line in self.daemon.request("GET", f"topics/test/{topic}/records?limit=10000&offset={offset}").splitlines()]

    def append(self, topic, records):
        self.daemon.command("produce", f"test/{topic}", stdin=ndjson(map(content_of, records)))

    def table_states(self, key):
        return {table["name"].rpartition(".")[2]: table["state"] for table in self.daemon.status(key)["tables"]}

    def request_snapshot(self, table):
        self.wait(lambda: self.daemon.post("connectors/capture/actions/snapshot", table=self.source.label(table)), f"a snapshot of {table}")

    def wait_for_position(self):
        """Waits until the log has every committed transaction."""
        def position():
            return self.daemon.post(f"connectors/{self.source_key}/actions/position")

        current = self.wait(position, "the source's position")["current"]
        self.wait(lambda: position()["stored"] >= current, "the source to catch up")

    def wait_for_capture(self):
        self.wait_for_position()
        self.wait(lambda: set(self.table_states(self.source_key).values()) <= {"streaming", "held"}, "the end of the snapshots")
        self.wait_for_position()

    def wait_for_sink(self):
        def has_committed_all():
            committed = {partition["topic"]: partition["committed_next"] for partition in self.status()["partitions"]}
            return all((committed.get(topic) or 0) >= end for topic, end in self.topic_ends().items())

        self.wait(has_committed_all, "the sink to catch up")
