# SPDX-License-Identifier: Apache-2.0
"""The document IDs of elasticsearch_sink."""
import json
from urllib.parse import quote

from tests.compat.states.sample import SinkSample
from tests.support.catalogue_http import request

USES_ADAPTER = True


class Index(SinkSample):
    plugin = "elasticsearch_sink"

    def documents(self):
        request("POST", f"{self.server.url}/{self.target}/_refresh")
        hits = json.loads(request("GET", f"{self.server.url}/{self.target}/_search?size=100"))["hits"]["hits"]
        return {hit["_id"]: hit["_source"] for hit in hits}

    def settings(self):
        return {"url": self.server.url, "index": self.target}

    def load(self):
        for name, document in self.thaw()["documents"].items():
            request("PUT", f"{self.server.url}/{self.target}/_doc/{quote(name, safe='')}?refresh", json.dumps(document))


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
        """Applies the events of `items`. The sink does not support tables without a key."""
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
        self.assertEqual(self.dead_lettered(), 1, "only the snapshot's truncate event, which would hide documents with other IDs")
        expected = [(row["id"], row["name"], row["price"]) for row in self.thaw("log.json")["tables"]["items"]]
        self.assertCountEqual([(row["id"], row["name"], row["price"]) for row in self.documents().values()], expected)
