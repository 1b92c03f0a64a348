# SPDX-License-Identifier: Apache-2.0
"""A throw-away Meilisearch, read with its makers' client."""
import json
import urllib.request

from tests.support.catalogue import PASSWORD, run
from tests.support.catalogue_http import installed, request
from tests.support.server import Server
from tests.support.waiting import wait_for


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

    def call(self, method, path, body=None, **json_options):
        """Unlike the client, it starts no process."""
        data, headers = None if body is None else json.dumps(body).encode(), {"Authorization": f"Bearer {PASSWORD}", "Content-Type": "application/json"}
        with urllib.request.urlopen(urllib.request.Request(f"{self.url}/{path}", data, headers, method=method), timeout=120) as response:
            return json.load(response, **json_options)

    def run_task(self, method, path, body=None):
        task = f"tasks/{self.call(method, path, body)['taskUid']}"
        wait_for(lambda: self.call("GET", task)["finishedAt"], task)
        assert self.call("GET", task)["status"] == "succeeded", self.call("GET", task)

    def created_indexes(self):
        """Those that a task has created and none has deleted. Meilisearch 1.5 can fail or crash if it lists its indexes during a deletion."""
        tasks = self.call("GET", "tasks?types=indexCreation,indexDeletion&statuses=succeeded&limit=10000")["results"]
        latest = {task["indexUid"]: task["type"] for task in reversed(tasks)}
        return [name for name, kind in latest.items() if kind == "indexCreation"]
