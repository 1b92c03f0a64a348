# SPDX-License-Identifier: Apache-2.0
"""Serves the embedded ClickHouse engine like ClickHouse's HTTP interface, on loopback. Usage: engine.py PORT TLS_PORT PEM PASSWORD"""
import base64
import http.server
import re
import ssl
import sys
import threading
from urllib.parse import parse_qsl, urlsplit

from chdb import session

from tests.support.quiet_server import QuietHandler

STATUSES = {60: 404, 81: 404, 516: 403}


class Handler(QuietHandler):
    def do_POST(self):
        settings = dict(parse_qsl(urlsplit(self.path).query))
        statement = settings.pop("query", "") + "\n" + self.read_body().decode()
        try:
            if self.headers["Authorization"] != self.server.login:
                raise RuntimeError("Code: 516. DB::Exception: Authentication failed")
            status, headers, body = 200, {}, self.server.engine.run(statement, settings)
        except Exception as error:  # chDB raises several types
            code = int(re.search(r"Code: (\d+)", str(error))[1])
            status, headers, body = STATUSES.get(code, 500), {"X-ClickHouse-Exception-Code": code}, str(error).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class Engine:
    def __init__(self):
        self.session, self.lock = session.Session("data"), threading.Lock()

    def run(self, statement, settings):
        with self.lock:
            try:
                if settings:
                    self.session.query("SET " + ", ".join(f"{name} = '{value}'" for name, value in settings.items()))
                result = self.session.query(statement, "TabSeparated")
                return result.bytes() if result else b""
            finally:
                if settings:
                    self.session.query("SET " + ", ".join(f"{name} = DEFAULT" for name in settings))


def main(port, tls_port, pem, password):
    engine, context = Engine(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    secure, plain = (http.server.ThreadingHTTPServer(("127.0.0.1", int(number)), Handler) for number in (tls_port, port))
    secure.socket = context.wrap_socket(secure.socket, server_side=True)
    for server in (secure, plain):
        server.engine, server.login = engine, "Basic " + base64.b64encode(f"sluice:{password}".encode()).decode()
    threading.Thread(target=secure.serve_forever, daemon=True).start()
    plain.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
