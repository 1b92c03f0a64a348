# SPDX-License-Identifier: Apache-2.0
"""The labels, times and lines of loki_sink, which must repeat so that Loki merges a repeated entry with the stored one."""
import json

from tests.compat.states.staged_job import LogJob, log_job
from tests.servers.loki.server import Loki


class Events(LogJob):
    file, jobs = "job-log-loki.json.xz", {"shop.toml": log_job('plugin = "loki_sink"\nurl = "${env:TARGET}"\ntenant = "shop"')}

    def setUp(self):
        super().setUp()
        self.server = Loki(self.daemon.root)
        self.server.max_age_hours = 1_000_000  # the frozen records get older
        self.server.prepare()
        self.server.start()
        self.addCleanup(self.server.stop)

    def variables(self):
        return {"TARGET": f"http://127.0.0.1:{self.server.port}"}

    def dump(self):
        return self.server.sql("SELECT * FROM entries ORDER BY stream, at")

    def load(self, dump):
        for entry in dump:
            self.server.sql("INSERT INTO entries VALUES (?, ?, ?, ?)", entry)

    def output(self):
        entries = self.server.entries("shop")
        app, web = ([line for labels, line in entries if labels["topic"] == topic] for topic in ("app", "web"))
        self.assert_each_line_once([json.loads(line)["message"] if line.startswith("{") else line for line in app], [json.loads(line)["bytes"] for line in web])
        return sorted(entries, key=lambda entry: entry[0]["topic"])
