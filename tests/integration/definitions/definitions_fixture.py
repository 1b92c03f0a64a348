# SPDX-License-Identifier: Apache-2.0
"""A standalone daemon with an allow-list, and a loopback HTTP server that acts as a destination and as a provider."""
import http.server
import json
import os
import sys
import threading
import unittest

from tests.support.cluster import Cluster, eventually
from tests.support.connector_files import connector
from tests.support.daemon import ApiError


def definition(key, plugin="null_sink", topic=None, top=None, **settings):
    return {"key": key, "type": plugin.split("_")[-1], "plugin": plugin, "streams": [{"stream": "s", "topic": topic or key}],
            "plugin_config": settings, **(top or {})}


def put(node, document, **fields):
    return json.loads(node.request("PUT", "/api/v1/definitions/" + document["key"], json.dumps({"definition": document, **fields})))


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.respond(*(self.server.response if self.headers["Authorization"] == "Bearer provider-token" else (401, b"")))

    def do_POST(self):
        self.server.received.append((self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"]))))
        self.respond(200, b"")

    def log_message(self, *_):
        pass


class StandaloneTest(unittest.TestCase):
    """One daemon for all cases of the class. Each case uses its own keys."""

    provider = ""

    @classmethod
    def setUpClass(cls):
        cls.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        cls.server.received, cls.server.response = [], (503, b"")
        cls.host = f"127.0.0.1:{cls.server.server_port}"
        threading.Thread(target=cls.server.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.server.server_close)
        cls.addClassCleanup(cls.server.shutdown)
        cluster = Cluster(sys.argv[1], 1)
        cls.addClassCleanup(cluster.remove)
        cls.node = cluster.nodes[0]
        cls.files = cls.node.root / "files"
        cls.files.mkdir()
        cls.config = cls.node.root / "sluice.toml"
        with cls.config.open("a") as config:
            config.write('[definitions]\nallowed_paths = ["files"]\nallowed_env = ["*_OPEN"]\n' + cls.provider.format(host=cls.host))
        os.environ.update(TEST_OPEN="open-value", TEST_CLOSED="private-value", SLUICE_TEST_OPEN="private-value")
        cls.node.deploy("filed", connector("filed", "null_sink", "s/filed"))
        cls.start()

    @classmethod
    def tearDownClass(cls):
        cls.node.stop()

    @classmethod
    def start(cls):
        cls.node.start()
        eventually(lambda: cls.node.get("connectors"), "the daemon")

    def run_connector(self, document):
        applied = put(self.node, document)
        self.await_running(document["key"])
        return applied

    def await_running(self, key):
        eventually(lambda: self.node.get("connectors/" + key)["state"] == "running", key + " to run")

    def refuses(self, status, text):
        return self.assertRaisesRegex(ApiError, f"^{status} .*{text}")
