# SPDX-License-Identifier: Apache-2.0
"""elasticsearch_sink, read through OpenSearch's REST API. The indexes of one destination share a prefix."""
import json
from decimal import Decimal

from sluice.mirror_conformance import Destination
from tests.servers.mirror_conformance.servers import shared
from tests.servers.opensearch.adapter import Server
from tests.support.catalogue_http import request


class Adapter(Destination):
    plugin = "elasticsearch_sink"

    def call(self, method, path, body=None):
        return json.loads(request(method, f"{shared(Server).url}/{path}", json.dumps(body) if body else ""), parse_float=Decimal)

    def settings(self):
        return {"url": shared(Server).url, "index": self.name + ".{topic}", "checkpoint_index": f"{self.name}-checkpoints"}

    def tables(self):
        return list(self.call("GET", f"{self.name}.*/_alias"))

    def rows(self, table):
        self.call("POST", f"{table}/_refresh")
        return [hit["_source"] for hit in self.call("GET", f"{table}/_search?size=10000")["hits"]["hits"]]

    def drop(self, table):
        self.call("DELETE", table)

    def delete_row(self, table, key):
        self.call("DELETE", f"{table}/_doc/{key}?refresh=true")

    def block(self, table):
        self.call("PUT", f"{table}/_settings", {"index.blocks.write": True})

    def unblock(self, table):
        self.call("PUT", f"{table}/_settings", {"index.blocks.write": False})
