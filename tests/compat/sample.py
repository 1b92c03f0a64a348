# SPDX-License-Identifier: Apache-2.0
"""Unpacks the data samples of the releases since aeaeaf7 and checks their content."""
import json
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from tests.support import connect_api, kafka_configs, schema_registry
from tests.support.cluster import Cluster, Node, eventually
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire

STATES = {"generate": "running", "drain": "running", "idle": "paused", "stored": "running", "strict": "running"}


def extract(archive, folder, *names):
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", archive, "--directory", folder, *names], check=True)


def extract_cluster(archive, cluster):
    """Gives three new nodes the sample's names, data and connectors. Returns the directory with its other files."""
    first, second, third = cluster.nodes
    cluster.nodes = [Node(cluster.build, cluster.root / "n0", third.address), first, second]
    unpacked = cluster.root / "sample"
    unpacked.mkdir()
    extract(archive, unpacked)
    for node in cluster.nodes:
        (unpacked / node.name).rename(node.data)
        shutil.copytree(unpacked / "connectors.d", node.root / "connectors.d", dirs_exist_ok=True)
        node.configure(cluster.nodes, "sample", "k" * 32)
    return unpacked


def add_settings(node, settings):
    node.write("sluice.toml", node.read("sluice.toml") + settings)


def await_connectors(node, states=STATES):
    eventually(lambda: {row["key"]: row["state"] for row in node.get("connectors")["connectors"]} == states, f"the states {states}")


def read(node, path):
    """A cluster answers with 503 during an election."""
    return eventually(lambda: node.get(path), path)


class SampleTest(unittest.TestCase):
    """The content that all samples share."""

    release, feature_level = "aeaeaf7", 1
    states = STATES
    settings = ""  # added to the sluice.toml of a single node

    def archive(self, name):
        return Path(__file__).parent / self.release / name

    def new_cluster(self, size):
        cluster = Cluster(sys.argv[1], size)
        self.addCleanup(cluster.remove)
        return cluster

    def load_expected(self, folder):
        self.expected = [json.loads(line) for line in (folder / "expected.ndjson").read_text().splitlines()]
        self.assertEqual(len(self.expected), 1400)
        self.assertEqual(sum(record["payload"] is None for record in self.expected), 18)

    def single_node(self, archive):
        cluster = self.new_cluster(1)
        extract(self.archive(archive), cluster.nodes[0].root)
        add_settings(cluster.nodes[0], self.settings)
        self.load_expected(cluster.nodes[0].root)
        return cluster

    def three_nodes(self, archive):
        cluster = self.new_cluster(3)
        self.load_expected(extract_cluster(self.archive(archive), cluster))
        return cluster

    def start(self, cluster):
        for node in cluster.nodes:
            node.start()
        if len(cluster.nodes) > 1:
            cluster.await_health()
            self.assertEqual(read(cluster.nodes[0], "cluster")["feature_level"], self.feature_level)
        for node in cluster.nodes:
            eventually(lambda: cluster.check_alive() and node.request("GET", "/ready"), "a ready daemon")
            await_connectors(node, self.states)

    def check(self, cluster):
        """Checks the content on every node, appends a record, restarts, and checks again."""
        try:
            self.start(cluster)
            for node in cluster.nodes:
                self.assert_content(node)
            self.assert_nothing_was_repeated(cluster.nodes[0])
            offset = cluster.nodes[0].produce("s/t", ["after the upgrade"], partition=1)
            self.assertGreater(offset, self.expected[-1]["offset"])
            self.expected.append({"partition": 1, "offset": offset, "payload": "after the upgrade"})
            cluster.stop()
            self.start(cluster)
            self.assert_content(cluster.nodes[-1])
            cluster.stop()
        except Exception:
            cluster.report()
            raise

    def assert_content(self, node):
        self.assert_records(node)
        self.assert_positions(node)
        self.assert_stored_definition(node)
        self.assert_dead_letter(node)

    def assert_records(self, node):
        records = eventually(lambda: node.records("s/t", 0) + node.records("s/t", 1), "the records of s/t")
        for record, wanted in zip(records, self.expected, strict=True):
            self.assertEqual({field: record[field] for field in wanted}, wanted)
        self.assertEqual(eventually(lambda: node.payloads("s/z"), "the records of s/z"), [f"line {number}" for number in range(1000)])
        for topic, compression in ("s/t", "lz4"), ("s/z", "zstd"):
            self.assertEqual(read(node, f"topics/{topic}")["options"]["compression"], compression)

    def assert_positions(self, node):
        for key, count in ("drain", len(self.expected)), ("stored", 1000), ("strict", 1):
            eventually(lambda: node.delivered(key) == count, f"{count} records delivered by {key}")
            self.assertTrue(read(node, f"connectors/{key}/audit")["consistent"], key)
        idle = read(node, "connectors/idle")
        self.assertEqual((idle["state"], [partition["committed_next"] for partition in idle["partitions"]]), ("paused", [500, 0]))
        state = read(node, "connectors/generate/state")["state"]
        self.assertEqual((state["in"], state["bytes"]), (500, "500"))

    def assert_nothing_was_repeated(self, node):
        """The byte counters start at 0 with the daemon. A connector that lost its position would have read its input again."""
        self.assertEqual({key: read(node, f"connectors/{key}")["bytes_in"] for key in STATES}, dict.fromkeys(STATES, 0))

    def assert_stored_definition(self, node):
        active = read(node, "definitions/stored")
        self.assertEqual((active["managed_by"], active["version"], active["definition"]["batching"]), ("api", 2, {"max_records": 200}))
        self.assertEqual(read(node, "definitions/stored/versions/1")["definition"]["batching"], {"max_records": 100})

    def assert_dead_letter(self, node):
        self.assertEqual(len(read(node, "connectors/strict/dead-letters")["dead_letters"]), 1)
        letter = read(node, "connectors/strict/dead-letters/0")
        self.assertEqual((letter["source"]["topic"], letter["source"]["offset"], letter["reason"]["code"], letter["record"]["payload"]),
                         ("s/mixed", 1, "pipeline.transform_failed", '{"n":"x"}'))


class KafkaSampleTest(SampleTest):
    """Samples that also have a compacted topic and a consumer group."""

    release, feature_level = "3522de02", 2
    settings = LISTENER + 'offsets_retention = "36500d"\n'

    def assert_content(self, node):
        super().assert_content(node)
        self.assertEqual(read(node, "topics/s/c")["options"]["cleanup"], "compact")
        # A kill can interrupt the last compaction pass.
        records = eventually(lambda: len(found := node.records("s/c")) <= 10 and found, "the compacted records of s/c")
        self.assertEqual([(record["offset"], record["key"], int(record["payload"])) for record in records],
                         [(n, f"k{n % 10}", n) for n in range(99_990, 100_000)])
        self.assertEqual([(row["topic"], row["committed_offset"]) for row in read(node, "groups/readers")["partitions"]], [("s/z", 1000)])
        if node.port("kafka"):
            self.assertEqual(kcat(bootstrap(node), "-C", "-t", "s.c", "-o", "beginning", "-c", "10").split(), [record["payload"] for record in records])


class ApiSampleTest(KafkaSampleTest):
    """Samples that also have a topic config, registered schemas and a connector from Kafka Connect's API."""

    release, feature_level = "055c8a1a", 3
    states = STATES | {"posted": "stopped"}
    settings = KafkaSampleTest.settings + schema_registry.REGISTRY + connect_api.CONNECT_API

    def assert_content(self, node):
        super().assert_content(node)
        with Wire(node.port("kafka")) as wire:
            self.assertEqual(kafka_configs.overrides(wire, "orders")["max.message.bytes"], "77777")
        self.assert_schemas(node)
        self.assertEqual(connect_api.call(node, "GET /connectors"), ["posted"])
        config = connect_api.call(node, "GET /connectors/posted/config")
        self.assertEqual([config[key] for key in ("connector.class", "topics", "connection.password")],
                         ["io.confluent.connect.jdbc.JdbcSinkConnector", "orders", "***"])
        connect_api.await_state(node, "posted", "STOPPED")

    def assert_schemas(self, node):
        """A known schema keeps its id, and a new schema gets an unused one."""
        eventually(lambda: schema_registry.call(node, "GET /subjects/orders-value/versions") == [1, 2], "the two versions")
        self.assertEqual(schema_registry.call(node, "GET /config/orders-value")["compatibilityLevel"], "FULL")
        for number, kind in (1, "int"), (2, "long"):
            schema = schema_registry.record("r", a=kind)
            version = schema_registry.call(node, f"GET /subjects/orders-value/versions/{number}")
            self.assertEqual((version["id"], json.loads(version["schema"])), (number, json.loads(schema)))
            self.assertEqual(schema_registry.register(node, "orders-value", schema), number)
        self.assertGreater(schema_registry.register(node, "later-value", schema_registry.record("Later", n="int")), 2)


class TransactionSampleTest(ApiSampleTest):
    """Samples whose topic s/x has six transactions of ten records, each followed by its marker. The second, fourth and sixth were aborted."""

    release, feature_level = "d7eadeb5", 5

    def assert_content(self, node):
        super().assert_content(node)
        written = [(11 * transaction + n, f"{transaction}-{n}") for transaction in range(6) for n in range(10)]
        committed = [record for record in written if record[0] // 11 % 2 == 0]
        self.assertEqual([(record["offset"], record["payload"]) for record in node.records("s/x") if record["offset"] < 66], committed)
        for isolation, records in ("read_committed", committed), ("read_uncommitted", written):
            read = kcat(bootstrap(node), "-C", "-e", "-t", "s.x", f"-Xisolation.level={isolation}", "-f", r"%o %s\n")
            self.assertEqual([line for line in read.splitlines() if not line.endswith("later")], [f"{offset} {text}" for offset, text in records])

    def assert_nothing_was_repeated(self, node):
        """Also checks that no transaction is still open, which would hide a new one."""
        super().assert_nothing_was_repeated(node)
        kcat(bootstrap(node), "-P", "-t", "s.x", "-m", "60", "-Xtransactional.id=later", stdin=b"later\n")
        eventually(lambda: node.payloads("s/x")[30:] == ["later"], "the new transaction")
