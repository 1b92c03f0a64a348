# SPDX-License-Identifier: Apache-2.0
"""The document IDs and the checkpoints of elasticsearch_sink, and the positions of elasticsearch_source."""
import http.client
import json
from urllib.parse import quote

from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import MirrorJob
from tests.compat.states.postgres_mirror_samples import StagedTarget
from tests.compat.states.sample import SinkSample
from tests.compat.states.staged_job import URL, LogJob, StagedJob, forward, log_job
from tests.support.catalogue_http import request

USES_ADAPTER = True


def read_index(server, index):
    request("POST", f"{server.url}/{index}/_refresh")
    hits = json.loads(request("GET", f"{server.url}/{index}/_search?size=100"))["hits"]["hits"]
    return {hit["_id"]: hit["_source"] for hit in hits}


def fill_index(server, index, documents):
    for name, document in documents.items():
        request("PUT", f"{server.url}/{index}/_doc/{quote(name, safe='')}", json.dumps(document))
    request("POST", f"{server.url}/{index}/_refresh")


class Index(SinkSample):
    plugin = "elasticsearch_sink"

    def documents(self):
        return read_index(self.server, self.target)

    def settings(self):
        return {"url": self.server.url, "index": self.target}

    def load(self):
        fill_index(self.server, self.target, self.thaw()["documents"])


class Documents(Index):
    file = "elasticsearch_sink.json"

    def record(self):
        self.deliver(self.settings(), early=True)
        self.freeze(documents=self.documents())

    def test_repeated_records_replace_the_frozen_documents(self):
        self.load()
        self.deliver(self.settings())
        self.assertCountEqual(self.documents().values(), self.ALL)


class Mirror(Index):
    file = "elasticsearch_sink-cdc.json"

    def mirror(self, archive):
        """Applies the events of `items`. The release did not support tables without a key."""
        self.unpack(archive)
        self.start_daemon()
        total = len(self.daemon.command("consume", "test/public.items").splitlines())
        self.daemon.define(self.name, self.plugin, self.settings() | {"mode": "cdc"}, topics='topic = "public.items"')
        self.wait(lambda: self.progress() >= total, f"{total} committed events")

    def record(self):
        self.mirror("log-early.tar.xz")
        self.freeze(documents=self.documents())

    def test_events_address_the_frozen_documents(self):
        self.load()
        self.mirror("log.tar.xz")
        self.assertEqual(self.dead_lettered(), 0)  # apply_truncates is off, or the snapshot would hide documents with other IDs
        expected = [(row["id"], row["name"], row["price"]) for row in self.thaw("log.json")["tables"]["items"]]
        self.assertCountEqual([(row["id"], row["name"], row["price"]) for row in self.documents().values()], expected)


class Indexes:
    plugin = "elasticsearch_sink"
    pattern: str  # matches all indexes of the job

    def setUp(self):
        super().setUp()
        request("DELETE", f"{self.server.url}/{self.pattern}")

    def create_index(self, index, mappings):
        request("PUT", f"{self.server.url}/{index}", json.dumps({"mappings": mappings}))

    def dump(self):
        indexes = json.loads(request("GET", f"{self.server.url}/{self.pattern}/_mapping"))
        return {index: indexes[index] | {"documents": read_index(self.server, index)} for index in sorted(indexes)}

    def load(self, dump):
        for index, frozen in dump.items():
            self.create_index(index, frozen["mappings"])
            fill_index(self.server, index, frozen["documents"])


class Job(Indexes, MirrorJob):
    pattern, file, reloads = "copy-*", "postgres-to-elasticsearch.json", True
    tables = ("items", "loading", "rejected", "oversized")

    def setUp(self):
        super().setUp()
        self.settings = {"url": self.server.url, "index": "copy-{topic}", "checkpoint_index": "copy-checkpoints", "apply_truncates": True}

    def create_tables(self):
        for table in self.tables:
            self.create_index(f"copy-public.{table}", {"dynamic": False, "properties": {"n": {"type": "integer"}}})

    def rows(self, table):
        return list(read_index(self.server, f"copy-public.{table}").values())


class Init(Indexes, InitMirror):
    pattern, file = "*", "postgres-to-elasticsearch-init.json.xz"

    def setUp(self):
        super().setUp()
        self.settings = {"url": self.server.url}
        self.addCleanup(request, "DELETE", f"{self.server.url}/*")  # other samples also use the default checkpoint index
        self.addCleanup(self.daemon.kill)

    def described_tables(self):
        return {name: {"types": index["mappings"]["properties"], "rows": index["documents"]} for name, index in self.dump().items() if "sluice" not in name}


class Events(Indexes, LogJob):
    pattern, file = "*", "job-log-opensearch.json.xz"
    jobs = {"shop.toml": log_job('plugin = "elasticsearch_sink"\nurl = "${env:TARGET}"')}

    def setUp(self):
        super().setUp()
        self.addCleanup(request, "DELETE", f"{self.server.url}/*")

    def variables(self):
        return {"TARGET": self.server.url}

    def output(self):
        indexes = {name: {"types": index["mappings"], "rows": list(index["documents"].values())} for name, index in self.dump().items() if "sluice" not in name}
        self.assert_each_line_once([row["message"] for row in indexes["app"]["rows"]], [row["bytes"] for row in indexes["web"]["rows"]])
        found = request("POST", f"{self.server.url}/web/_count", json.dumps({"query": {"range": {"bytes": {"gte": 9, "lt": 70}}}}))
        self.assertEqual(json.loads(found)["count"], 61)
        for name, field in ("app", "message"), ("web", "bytes"):
            indexes[name]["rows"].sort(key=lambda row: row[field])
        return indexes


class Source(StagedTarget, StagedJob):
    """Reads an index of two shards. Each stage adds five documents and updates one, which edition 3 appends as a row."""

    file, order = "job-elasticsearch-source.json.xz", "elasticsearch_id, price"
    options = ()  # it warns of the updates
    jobs = {"shop.toml": f'edition = 3\n[source]\nplugin = "elasticsearch_source"\nurl = "{URL}"\nindex = "orders"\n[sink]\n{StagedTarget.SINK}\n'}

    def setUp(self):
        super().setUp()
        self.index, self.replacements = f"{self.server.url}/orders", []
        request("PUT", self.index, json.dumps({"settings": {"number_of_shards": 2, "number_of_replicas": 0}}))
        self.addCleanup(request, "DELETE", self.index)
        forward(self, lambda: http.client.HTTPConnection("127.0.0.1", self.server.port), self.replacements)

    def add(self, stage):
        for n, price in [*((n, 10.5) for n in range(5 * stage, 5 * stage + 5)), *([(stage, 19.99)] if stage else [])]:
            document = {"id": n, "price": price, "zip": "01067", "at": "2024-02-03T01:02:03Z", "user": {"name": "Zürich"}}
            request("PUT", f"{self.index}/_doc/order-{n}", json.dumps(document))

    def save_input(self):
        """The UUIDs of the index and of each shard's history."""
        stats = json.loads(request("GET", f"{self.index}/_stats?level=shards"))["indices"]["orders"]
        return [stats["uuid"], *(stats["shards"][shard][0]["commit"]["user_data"]["history_uuid"] for shard in "01")]

    def restore_input(self, saved):
        """The same writes get the same sequence numbers. The source sees the recorded UUIDs, so its state stays as it is."""
        super().restore_input(saved)
        self.replacements += zip(self.save_input(), saved, strict=True)

    def output(self):
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT elasticsearch_id) FROM shop WHERE zip = '01067'"), "23|20")
        self.assertEqual(self.sql("SELECT id FROM shop WHERE price > 11 ORDER BY 1").split(), ["1", "2", "3"])
        return self.described_tables()
