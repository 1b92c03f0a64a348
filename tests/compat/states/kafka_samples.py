# SPDX-License-Identifier: Apache-2.0
"""The offsets of kafka_source, and the partition that kafka_sink chooses for a key."""
import tempfile
import unittest
from pathlib import Path

from tests.compat.states.sample import SinkSample, SourceSample, rows
from tests.support.catalogue import ndjson
from tests.support.kafka_broker import PARTITIONS, Broker

brokers = []


def setUpModule():
    brokers[:] = [Broker(Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="sluice-kafka-"))))]
    unittest.addModuleCleanup(brokers[0].kill)


class Offsets(SourceSample):
    """The state names the Kafka cluster. Every test broker has the same cluster id."""

    plugin, file = "kafka_source", "kafka_source.json"

    def create(self, count):
        for partition in range(PARTITIONS):
            brokers[0].kcat("-P", "-t", "orders", "-p", str(partition), stdin=ndjson(rows(0, count)[partition::PARTITIONS]).encode())
        return {"brokers": [brokers[0].address()], "topics": ["orders"]}

    def record(self):
        self.connect(self.create(7))
        self.freeze(state=self.state_after(7))

    def test_resumes_each_partition_at_its_offset(self):
        self.resume_from(self.thaw()["state"], self.create(12))
        self.expect_exactly(rows(7, 12))


class Partitions(SinkSample):
    plugin, file = "kafka_sink", "kafka_sink.json"

    def partitions(self, early):
        self.deliver({"brokers": [brokers[0].address()]}, early=early)
        return dict(line.split() for line in brokers[0].kcat("-Ce", "-t", "data", "-f", r"%k %p\n").decode().splitlines())

    def record(self):
        self.freeze(partition_of_key=self.partitions(early=True))

    def test_keys_stay_in_their_partitions(self):
        frozen, found = self.thaw()["partition_of_key"], self.partitions(early=False)
        self.assertEqual(({key: found[key] for key in frozen}, len(frozen), len(found)), (frozen, len(self.EARLY), len(self.ALL)))
