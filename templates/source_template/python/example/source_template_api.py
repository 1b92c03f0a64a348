# SPDX-License-Identifier: Apache-2.0
"""A stand-in for your API, for the tests and the example job. Usage: source_template_api.py [PORT]

GET /items?after=ID&limit=N lists items in the order of their ids. POST /items adds one.
"""
import json
import sys
import urllib.parse
from http.server import BaseHTTPRequestHandler, HTTPServer

import sluice

TOKEN = "example-token"


class Api(HTTPServer):
    def __init__(self, port: int = 0) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.items: list[dict[str, object]] = []
        self.failures: list[int] = []  # statuses for the next requests

    def add(self, **fields: object) -> dict[str, object]:
        self.items.append({"id": len(self.items) + 1, **fields})
        return self.items[-1]


class Handler(BaseHTTPRequestHandler):
    server: Api

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            self.send_error(401)
        elif self.server.failures:
            self.send_error(self.server.failures.pop(0))
        else:
            self.respond({"items": self.server.items[int(query.get("after", 0)):][:int(query.get("limit", 100))]})

    def do_POST(self) -> None:
        self.respond(self.server.add(**json.loads(self.rfile.read(int(self.headers["Content-Length"])))))

    def respond(self, value: object) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(sluice.to_json(value) + b"\n")

    def log_message(self, format: str, *args: object) -> None:
        pass


if __name__ == "__main__":
    api = Api(int(sys.argv[1]) if len(sys.argv) > 1 else 8091)
    for name in ("tea", "cup", "pot"):
        api.add(name=name)
    print(f"listening on {api.url}", flush=True)
    api.serve_forever()
