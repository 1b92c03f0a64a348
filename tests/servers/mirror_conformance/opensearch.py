# SPDX-License-Identifier: Apache-2.0
"""elasticsearch_sink, read through OpenSearch's REST API. The indexes of one destination share a prefix."""
import base64
import json
from decimal import Decimal

from sluice.mirror_conformance import Destination
from tests.servers.mirror_conformance.servers import shared
from tests.servers.opensearch import adapter
from tests.support.catalogue_http import request

ORIGINAL = "_sluice_original_"


class Server(adapter.Server):
    request_limit = "100mb"  # the default


def source_value(document, name, field):
    value = document[name]
    if document.get(ORIGINAL + name) is not None:
        return document[ORIGINAL + name]
    if field.get("type") == "binary" and isinstance(value, str):
        return base64.b64decode(value)
    if isinstance(value, dict) and "_sluice_value" in value:
        return json.dumps(value["_sluice_value"], default=float)
    return value


class Adapter(Destination):
    plugin = "elasticsearch_sink"
    misfit_columns = ("types.doc",)  # a field cannot hold both a number and a string

    def call(self, method, path, body=None):
        return json.loads(request(method, f"{shared(Server).url}/{path}", json.dumps(body) if body else ""), parse_float=Decimal)

    def settings(self):
        return {"url": shared(Server).url, "index": self.name + ".{topic}", "checkpoint_index": f"{self.name}-checkpoints"}

    def tables(self):
        return list(self.call("GET", f"{self.name}.*/_alias"))

    def rows(self, table):
        self.call("POST", f"{table}/_refresh")
        documents = [hit["_source"] for hit in self.call("GET", f"{table}/_search?size=10000")["hits"]["hits"]]
        [index] = self.call("GET", f"{table}/_mapping").values()
        fields = index["mappings"].get("properties", {})
        return [{name: source_value(row, name, fields.get(name, {})) for name in row if not name.startswith(ORIGINAL)} for row in documents]

    def drop(self, table):
        self.call("DELETE", table)

    def delete_row(self, table, key):
        self.call("DELETE", f"{table}/_doc/{key}?refresh=true")

    def insert(self, table):
        self.call("PUT", f"{table}/_doc/99", {"id": 99})

    def add_view(self, table):
        self.call("PUT", f"{table}/_alias/report_{self.name}")

    def block(self, table):
        self.call("PUT", f"{table}/_settings", {"index.blocks.write": True})

    def unblock(self, table):
        self.call("PUT", f"{table}/_settings", {"index.blocks.write": False})
