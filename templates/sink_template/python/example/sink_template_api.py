# SPDX-License-Identifier: Apache-2.0
"""A stand-in for your API, for the tests and the example job. Usage: sink_template_api.py [PORT]

POST /events stores and prints a list of {"id", "data"}. It ignores a known id, and stores nothing if some data is null.
"""
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import sluice

TOKEN = "example-token"


class Api(HTTPServer):
    def __init__(self, port: int = 0) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.events: dict[str, Any] = {}  # the data by id
        self.failures: list[int] = []  # statuses for the next requests


class Handler(BaseHTTPRequestHandler):
    server: Api

    def do_POST(self) -> None:
        self.send_response(self.store(sluice.from_json(self.rfile.read(int(self.headers["Content-Length"])))))
        self.send_header("Location", "/events")
        self.end_headers()

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(sluice.to_json(list(self.server.events.values())) + b"\n")

    def store(self, events: list[dict[str, Any]]) -> int:
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            return 401
        if self.server.failures:
            return self.server.failures.pop(0)
        if any(event["data"] is None for event in events):
            return 422
        for event in events:
            if event["id"] not in self.server.events:
                self.server.events[event["id"]] = event["data"]
                print("stored", sluice.to_json(event["data"]).decode(), flush=True)
        return 204

    def log_message(self, format: str, *args: object) -> None:
        pass


if __name__ == "__main__":
    api = Api(int(sys.argv[1]) if len(sys.argv) > 1 else 8091)
    print(f"listening on {api.url}", flush=True)
    api.serve_forever()
