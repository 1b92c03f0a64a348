# SPDX-License-Identifier: Apache-2.0
"""Status, topics, records, metrics and offline commands of a single node that runs healthy and failing connectors."""
import http.server
import json
import threading
from pathlib import Path

from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

from .observer import SECONDS, Observer


class FailingBackEnd(http.server.BaseHTTPRequestHandler):
    """/down is unavailable. Any other path rejects the payload `bad line` and accepts the rest."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.reply(503 if self.path == "/down" else 400 if b"bad line" in body else 200)

    def do_HEAD(self):
        self.reply(200)

    def reply(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Pipeline(Observer):
    def start_jobs(self, port):
        """Runs a plain source, a source with splits, and a healthy, a dead-lettering and a retrying sink."""
        root = Path(self.daemon.root)
        (root / "in/a").mkdir(parents=True)
        (root / "in/a/app.log").write_text("one\ntwo\nthree\nbad line\nfive\n")
        for key, plugin, topic, settings in [
            ("numbers", "random_source", "numbers", "count = 5"),
            ("files", "file_source", "lines", f'paths = ["{root}/in/*/*.log"]\nsplit_by_folder = true'),
            ("drain", "null_sink", "numbers", ""),
            ("picky", "http_sink", "lines", f'url = "http://127.0.0.1:{port}/"\nmode = "individual"'),
            ("stuck", "http_sink", "lines", f'url = "http://127.0.0.1:{port}/down"'),
        ]:
            self.daemon.write(f"connectors.d/{key}.toml", f'key = "{key}"\ntype = "{plugin.split("_")[1]}"\nplugin = "{plugin}"\n'
                              f'[[streams]]\nstream = "s"\ntopic = "{topic}"\n[plugin_config]\n{settings}\n')
        self.daemon.start()
        for key, count in ("drain", 5), ("picky", 4):
            self.await_count(key, "delivered", count)
        wait_for(lambda: any(p["problem"] for p in self.status("stuck")["partitions"]), "failed delivery", SECONDS)
        wait_for(lambda: "open_files" in self.status("files")["plugin_metrics"], "plugin metrics", SECONDS)

    def reads(self):
        for path in "/health", "/ready", "/ready/drain", "/api/v1/version", "/api/v1/topics", "/api/v1/topics/s/absent", "/api/v1/connectors":
            self.http("GET", path)
        for path in ("numbers", "files", "drain", "stuck", "stuck/why", "picky/audit", "numbers/audit", "files/state",
                     "picky/dead-letters?offset=0&limit=1", "picky/dead-letters/0"):
            self.http("GET", f"/api/v1/connectors/{path}")
        for command in ("version", "plugin list", "topic list", "topic describe s/lines", "consume s/lines", "connector list", "connector status drain",
                        "connector status absent", "why drain", "connector audit drain", "dlq list picky", "dlq show picky 0"):
            self.cli(command)
        self.facts.note_metrics(self.metrics())

    def topic_changes(self):
        topic = "/api/v1/topics/s/new"
        self.http("POST", "/api/v1/topics", json.dumps({
            "name": "s/new", "partitions": 1, "enforce_fsync": False, "flush_interval_ms": 500, "segment_bytes": 1 << 20,
            "retention_bytes": 1 << 30, "retention_age_ms": 86400000, "wait_for_consumers": True, "hard_bytes": 1 << 31}))
        text = {"key": "k", "payload": "p", "headers": [{"name": "n", "value": "v"}], "id": "01" * 16, "format": 0, "schema_id": 0}
        binary = {"key_base64": "/w==", "payload_base64": "/w==", "headers": [{"name": "n", "value_base64": "/w=="}], "origin_timestamp_us": 1}
        self.http("POST", f"{topic}/records?partition=0&producer={'01' * 16}&request=1&origin_timestamp_us=1", f"{json.dumps(text)}\n{json.dumps(binary)}\n")
        self.http("GET", f"{topic}/records?partition=0&offset=earliest&limit=5&bytes_max=4096&wait_ms=0")
        self.http("GET", f"{topic}/records?time=2000-01-01T00:00:00Z")
        self.http("GET", topic)
        self.http("POST", f"{topic}/purge", "{}")
        self.http("DELETE", topic, "{}")
        for command in "topic create s/new", "produce s/new --lines", "topic purge s/new", "topic purge s/new --yes", "topic delete s/new --yes":
            self.cli(command, stdin="a line\n")

    def connector_changes(self):
        connectors = "/api/v1/connectors"
        self.cli("state show numbers")
        self.http("POST", f"{connectors}/numbers/state", self.http("GET", f"{connectors}/numbers/state"))
        self.http("POST", f"{connectors}/picky/dead-letters/retry", '{"offset": 0}')
        for action, body, state in [("pause", "{}", "paused"), ("resume", "{}", "running"), ("restart", "{}", "running"),
                                    ("seek", '{"to": "latest", "topic": "s/numbers", "partition": 0}', "running")]:
            self.http("POST", f"{connectors}/drain/{action}", body)
            self.await_state("drain", state)

    def offline_commands(self):
        self.exit_code("data directory in use", "run")
        self.facts["exit code: drained"].add(str(self.daemon.stop()))
        self.exit_code("no daemon", "connector", "list")
        self.exit_code("wrong usage", "version", "--absent")
        self.cli("explain")
        self.cli("log dump data")
        self.cli("log repair data/groups/0-0")
        self.cli("new sink example")
        self.cli("log verify data")
        self.daemon.write("connectors.d/stuck.toml", "absent = 1\n")
        self.cli("check")
        self.cli("doctor")


def observe(facts):
    scenario = Pipeline(facts, DemoDaemon({}))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), FailingBackEnd) as back_end:
        threading.Thread(target=back_end.serve_forever).start()
        try:
            scenario.start_jobs(back_end.server_port)
            scenario.reads()
            scenario.topic_changes()
            scenario.connector_changes()
            scenario.offline_commands()
        finally:
            back_end.shutdown()
            scenario.daemon.remove()
