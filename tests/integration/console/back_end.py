# SPDX-License-Identifier: Apache-2.0
"""An HTTP endpoint for http_sink that can go down, and that rejects and echoes any payload containing "invalid"."""
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.respond(200)

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.server.outage:
            self.respond(503, self.server.outage.encode())
        elif b"invalid" in body:
            self.respond(422, body)
        else:
            self.server.received.append(body)
            self.server.authorization = self.headers["Authorization"]
            self.respond(200)

    def log_message(self, *_):
        pass


class BackEnd(ThreadingHTTPServer):
    request_queue_size = socket.SOMAXCONN

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/orders"
        self.outage = ""
        self.received = []
        self.authorization = None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
