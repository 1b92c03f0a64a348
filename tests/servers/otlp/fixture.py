# SPDX-License-Identifier: Apache-2.0
"""A job with an OTLP end, and clients for its source."""
import gzip
import http.client
import sqlite3
import unittest
from contextlib import closing

import grpc

from tests.servers.otlp.messages import SIGNALS, to_json
from tests.servers.otlp.receiver import Receiver
from tests.support.command_line import BUILD
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

SOURCE, SINK = "otel_source", "otel_sink"
PROTOCOLS = "grpc", "http/protobuf", "http/json"
PROTOBUF, JSON = "application/x-protobuf", "application/json"


class OtlpCase(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.grpc_port, self.http_port = reserve_port(), reserve_port()
        self.channel = self.enterContext(grpc.insecure_channel(f"127.0.0.1:{self.grpc_port}", [("grpc.max_reconnect_backoff_ms", 200)]))

    def source(self, **settings):
        return job_section("source", "otlp_source", grpc_port=self.grpc_port, http_port=self.http_port, **settings)

    def tables(self, table="sink"):
        return job_section(table, "sqlite_sink", path=str(self.daemon.root / "otel.db"))

    def otlp_sink(self, protocol, table="sink", server_tls=None, **settings):
        self.receiver = Receiver(tls=server_tls)
        self.addCleanup(self.receiver.stop)
        url = self.receiver.grpc_url if protocol == "grpc" else self.receiver.http.url.removesuffix("/records")
        return job_section(table, "otlp_sink", **{"url": url, "protocol": protocol} | settings)

    def start(self, *sections):
        self.daemon.deploy("otel", "edition = 4\n" + "".join(sections))
        self.daemon.start()
        wait_for(lambda: self.daemon.serving([SOURCE]), "the source to run")

    def sql(self, query):
        with closing(sqlite3.connect(self.daemon.root / "otel.db", timeout=60)) as database:
            return database.execute(query).fetchall()

    def wait_for_delivery(self, count, sink=SINK):
        wait_for(lambda: self.daemon.delivered(sink) >= count, f"{count} events")

    def conditions(self, *keys):
        return [found["code"] for key in keys or (SOURCE, SINK) for found in self.daemon.status(key)["conditions"]
                if found["severity"] != "info" or found["lasting"]]

    def call(self, body, signal="logs", channel=None, **options):
        """Returns the gRPC status."""
        try:
            (channel or self.channel).unary_unary(f"/{SIGNALS[signal].service}/Export")(body, **{"timeout": 60} | options)
        except grpc.RpcError as error:
            return error.code()
        return grpc.StatusCode.OK

    def post(self, body, kind=PROTOBUF, path="/v1/logs", **headers):
        with closing(http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=60)) as connection:
            connection.request("POST", path, body, {"Content-Type": kind} | {name.replace("_", "-"): value for name, value in headers.items()})
            response = connection.getresponse()
            return response.status, response.headers, response.read()

    def export(self, protocol, request, signal="logs"):
        """Sends a compressed request, which must be acknowledged."""
        if protocol == "grpc":
            self.assertEqual(self.call(request.SerializeToString(), signal, compression=grpc.Compression.Gzip), grpc.StatusCode.OK)
            return
        body, kind, success = (to_json(request), JSON, b"{}") if protocol == "http/json" else (request.SerializeToString(), PROTOBUF, b"")
        status, headers, response = self.post(gzip.compress(body), kind, SIGNALS[signal].path, Content_Encoding="gzip")
        self.assertEqual((status, headers["Content-Type"], response), (200, kind, success))
