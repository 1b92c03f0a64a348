# SPDX-License-Identifier: Apache-2.0
"""OTLP's ends in the matrix and the story. They need no package from PyPI in this process."""
import json
import subprocess

from tests.servers.matrix import destinations as to
from tests.servers.matrix.ends import Destination, Origin
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import run
from tests.support.command_line import SOURCE
from tests.support.ports import reserve_port
from tests.support.server import Server

PYTHON = ["env", f"PYTHONPATH={SOURCE}", SOURCE / "tests/servers/otlp/python.sh", "-m"]


class GrpcReceiver(Server):
    def command(self):
        return [*PYTHON, "tests.servers.otlp.receiver", self.port, self.tls.cert, self.tls.key]


class OtlpSdk(Origin):
    """Logs each row as the attributes of a record."""

    plugin, finishes, routes = "otlp", False, True

    def addresses(self):
        self.port = reserve_port()
        return {"grpc_port": self.port, "http_port": self.port}

    def add(self, rows):
        run(*PYTHON, "tests.servers.otlp.application", f"http://127.0.0.1:{self.port}", stdin=json.dumps(rows))

    def row(self, stored):
        return json.loads(stored["attributes"]) if isinstance(stored["attributes"], str) else stored["attributes"]


class OtlpAgent(OtlpSdk):
    """A sender that runs as long as the job, and reaches it through a proxy."""

    def reroute(self, proxy, settings):
        command = [*PYTHON, "tests.servers.otlp.agent", str(proxy.route(self.port))]
        self.agent = subprocess.Popen(command, stdin=subprocess.PIPE, text=True)
        self.cleanup(self.agent.communicate)
        self.cleanup(self.agent.kill)
        return settings

    def add(self, rows):
        print(json.dumps(rows), file=self.agent.stdin, flush=True)


class PostgresLogs(to.Postgres):
    def rows(self):
        return [row for table in self.client.tables() if table.endswith("logs") for row in self.client.rows(table)]


class Otlp(Destination):
    plugin = "otlp"

    def addresses(self):
        self.server = shared(GrpcReceiver)
        return {"url": f"https://127.0.0.1:{self.server.port}", "protocol": "grpc", "tls": {"ca_file": self.server.tls.ca},
                "headers": {"tenant": self.name}}

    def records(self):
        path = self.server.directory / f"{self.name}.jsonl"
        return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []

    def rows(self):
        return [record["attributes"] for record in self.records()]
