# SPDX-License-Identifier: Apache-2.0
"""A throw-away Meilisearch, read with its makers' client."""
import json

from tests.support.catalogue import PASSWORD, run
from tests.support.catalogue_http import installed, request
from tests.support.server import Server


class Meilisearch(Server):
    @property
    def url(self):
        return f"http://127.0.0.1:{self.port}"

    def command(self):
        return [installed("meilisearch/bin/meilisearch", "meilisearch"), "--no-analytics", "--http-addr", f"127.0.0.1:{self.port}",
                "--master-key", PASSWORD, "--max-indexing-threads", 1, "--max-indexing-memory", "256MiB"]

    def probe(self):
        request("GET", f"{self.url}/health")

    def ask(self, expression):
        """The JSON value of a Python expression that uses `client`."""
        script = f"import json, meilisearch; client = meilisearch.Client({self.url!r}, {PASSWORD!r}); print(json.dumps({expression}))"
        return json.loads(run(installed("meilisearch/client/bin/python", "meilisearch"), "-c", script))

    def documents(self, index):
        return self.ask(f"client.http.get('indexes/{index}/documents?limit=100000')['results']")
