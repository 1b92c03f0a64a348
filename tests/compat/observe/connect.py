# SPDX-License-Identifier: Apache-2.0
"""Kafka Connect's REST API, its connector classes, and `sluice import connect`."""
import json

from tests.support.connect_api import CONNECT_API, await_state, file_sink, request, sink_offsets
from tests.support.demo import DemoDaemon

from .observer import Observer


class Connect(Observer):
    def route(self, route, body=None):
        status, response = request(self.daemon.port("connect"), route, body)
        self.facts.note_json(f"connect: {route}", f"status={status}", json.dumps(response))
        return response

    def classes(self):
        for plugin in self.route("GET /connector-plugins"):
            self.facts[f"connect: {plugin['type']} classes"].add(plugin["class"])
        self.route("GET /connector-plugins/FileStreamSink/config")
        self.route("PUT /connector-plugins/FileStreamSink/config/validate", {"name": "out", "connector.class": "FileStreamSink"})

    def life_cycle(self, config):
        one = "/connectors/out"
        self.daemon.command("topic", "create", "kafka/lines")
        self.daemon.command("produce", "kafka/lines", "--lines", stdin="one\n")
        self.route("POST /connectors", {"name": "out", "config": config, "initial_state": "STOPPED"})
        self.route(f"PUT {one}/config", config)
        self.route(f"PATCH {one}/config", {"tasks.max": "2"})
        self.route(f"PUT {one}/resume")
        await_state(self.daemon, "out")
        self.await_count("out", "delivered", 1)
        for path in "/", "/health", "/connectors", "/connectors?expand=status&expand=info", "/connectors/absent", one:
            self.route(f"GET {path}")
        for path in "config", "status", "tasks", "tasks/0/status", "topics":
            self.route(f"GET {one}/{path}")
        for method, path, state in [("POST", "restart", "RUNNING"), ("POST", "tasks/0/restart", "RUNNING"), ("PUT", "topics/reset", "RUNNING"),
                                    ("PUT", "pause", "PAUSED"), ("PUT", "stop", "STOPPED")]:
            self.route(f"{method} {one}/{path}")
            await_state(self.daemon, "out", state)
        self.route(f"PATCH {one}/offsets", sink_offsets("lines", 1))
        for route in f"GET {one}/offsets", f"DELETE {one}/offsets", f"DELETE {one}":
            self.route(route)

    def imports(self, config):
        """A connector's offsets belong to the key that its name gives."""
        self.daemon.write("accepted.json", json.dumps({"name": "inventory-connector", "config": config}))
        self.daemon.write("refused.json", json.dumps(config | {"name": "refused", "transforms": "a", "transforms.a.type": "com.example.Mask"}))
        for arguments in "refused.json", "accepted.json --dry-run", "accepted.json":
            self.cli(f"import connect {arguments}")
        self.facts["import connect: files"] |= {path.name for path in self.daemon.root.glob("connectors.d/*")}


def observe(facts):
    with DemoDaemon({}, f'runtime_dir = "run"\ndefinitions.allowed_paths = ["output"]\n{CONNECT_API}') as daemon:
        (daemon.root / "output").mkdir()
        scenario, config = Connect(facts, daemon.start()), file_sink(daemon.root / "output/lines.txt", "lines")
        scenario.classes()
        scenario.life_cycle(config)
        scenario.imports(config)
