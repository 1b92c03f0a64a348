# SPDX-License-Identifier: Apache-2.0
"""Connector files and raw requests for the tests of the HTTP connectors and servers."""

import base64
import json
import re
import socket
import unittest

from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for


def exchange(port, request):
    """Sends a request as it is and returns everything that the server sends until it closes."""
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection, connection.makefile("rb") as response:
        connection.sendall(request.encode())
        return response.read().decode()


class HttpConnectorTest(unittest.TestCase):
    """One daemon per test. Each connector has the topic test/KEY."""

    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)

    def connector(self, key, plugin, settings):
        head = f'key = "{key}"\ntype = "{plugin.split("_")[1]}"\nplugin = "{plugin}"\n'
        stream = f'[[streams]]\nstream = "test"\ntopic = "{key}"\npartitions = 1\n'
        self.daemon.write(f"connectors.d/{key}.toml", f"{head}{stream}[plugin_config]\n{settings}\n")

    def status(self, key):
        return self.daemon.get(f"/api/v1/connectors/{key}")

    def error(self, key):
        return wait_for(lambda: self.status(key)["last_error"], f"error of {key}", 60)

    def start_webhook(self, settings=""):
        self.connector("hook", "webhook_source", f'port = 0\npath = "/in"\n{settings}')
        self.daemon.start()
        found = wait_for(lambda: re.search(r"listening on (\S+:(\d+)/in)", self.daemon.read("daemon.log")), "listening webhook", 60)
        self.url, self.port = found.group(1), int(found.group(2))

    def payloads(self):
        records = map(json.loads, self.daemon.http("GET", "/api/v1/topics/test/hook/records?limit=10000")[2].splitlines())
        return [r["payload"].encode() if "payload" in r else base64.b64decode(r["payload_base64"]) for r in records]
