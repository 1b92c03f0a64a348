# SPDX-License-Identifier: Apache-2.0
"""The document IDs of meilisearch_sink, which must repeat."""
from tests.compat.states.staged_job import LogJob, log_job
from tests.servers.meilisearch.server import Meilisearch
from tests.support.catalogue import PASSWORD


class Events(LogJob):
    file = "job-log-meilisearch.json.xz"
    jobs = {"shop.toml": log_job('plugin = "meilisearch_sink"\nurl = "${env:TARGET}"\ntoken = "${env:TOKEN}"')}

    def setUp(self):
        super().setUp()
        self.server = Meilisearch(self.daemon.root)
        self.server.start()
        self.addCleanup(self.server.stop)

    def variables(self):
        return {"TARGET": self.server.url, "TOKEN": PASSWORD}

    def dump(self):
        keys = self.server.ask("{index.uid: index.primary_key for index in client.get_indexes()['results']}")
        return {name: {"key": key, "documents": self.server.documents(name)} for name, key in keys.items()}

    def load(self, dump):
        for name, index in dump.items():
            task = f"client.index({name!r}).add_documents({index['documents']!r}, {index['key']!r}).task_uid"
            self.assertEqual(self.server.ask(f"client.wait_for_task({task}, 120_000).status"), "succeeded")

    def output(self):
        indexes = self.dump()
        self.assert_each_line_once([row["message"] for row in indexes["app"]["documents"]], [row["bytes"] for row in indexes["web"]["documents"]])
        self.assertEqual(self.server.ask("client.index('app').search('warn')['estimatedTotalHits']"), 8)
        return {name: sorted((row | {indexes[name]["key"]: "*"} for row in indexes[name]["documents"]), key=lambda row: row[field])
                for name, field in (("app", "message"), ("web", "bytes"))}
