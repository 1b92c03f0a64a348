# SPDX-License-Identifier: Apache-2.0
"""Routes, fields, metrics and commands that only a worker on the Kafka back end has. Starts a broker."""
import json
import tempfile
from pathlib import Path

from tests.support.cluster import eventually
from tests.support.connector_files import connector
from tests.support.demo import DemoDaemon
from tests.support.kafka_broker import Broker

from .cluster import running, settled
from .observer import Observer
from .schemas import note_openapi


class KafkaWorker(Observer):
    def migrate(self, broker):
        self.daemon.start()
        self.await_count("drain", "delivered", 5)
        self.daemon.stop()
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f'[backend]\ntype = "kafka"\nbrokers = ["{broker.address()}"]\nnode = "a"\n')
        self.cli("migrate")
        self.cli("backup worker")

    def read(self, path):
        """An error response is returned too, because a worker answers with 503 during a rebalance."""
        return json.loads(self.daemon.http("GET", path)[2])

    def reads(self):
        self.daemon.start()
        note = self.facts.note_field_names
        note("kafka: GET /api/v1/cluster", eventually(lambda: settled(self.read("/api/v1/cluster")), "a settled worker"))
        note("kafka: sluice cluster status --json",
             eventually(lambda: settled(json.loads(self.run("cluster", "status", "--json").stdout or "{}")), "a settled worker"))
        for key in "numbers", "drain":
            for path in f"/api/v1/connectors/{key}", f"/api/v1/connectors/{key}/why", f"/ready/{key}":
                note(f"kafka: GET {path}", eventually(lambda: running(self.read(path)), f"{key} to run"))
            note(f"kafka: GET /api/v1/connectors, item {key}",
                 eventually(lambda: next((row for row in self.read("/api/v1/connectors").get("connectors", []) if row["key"] == key and running(row)), None),
                          f"{key} to run"))
        note_openapi(self.facts, self.daemon.get("/api/v1/openapi.json"), "kafka")
        self.facts.note_metrics(self.metrics(), ("sluice_backend_",))


def observe(facts):
    daemon = DemoDaemon({"numbers": connector("numbers", "random_source", "s/numbers", config="count = 5"),
                     "drain": connector("drain", "null_sink", "s/numbers")}, 'runtime_dir = "run"')
    with tempfile.TemporaryDirectory(prefix="sluice-kafka-") as root:
        broker = Broker(Path(root))
        try:
            scenario = KafkaWorker(facts, daemon)
            scenario.migrate(broker)
            scenario.reads()
        finally:
            daemon.remove()
            broker.kill()
