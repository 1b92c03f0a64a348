# SPDX-License-Identifier: Apache-2.0
"""The document IDs and the checkpoints of elasticsearch_sink."""
import json
from urllib.parse import quote

from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import MirrorJob
from tests.compat.states.sample import SinkSample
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
