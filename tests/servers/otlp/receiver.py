# SPDX-License-Identifier: Apache-2.0
"""An OTLP receiver made of grpcio and OpenTelemetry's classes. As a program, it appends log records to TENANT.jsonl. Usage: GRPC_PORT CERT KEY"""
import gzip
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import grpc
from google.rpc import status_pb2

from tests.servers.otlp.messages import SIGNALS, from_json, log_records, plain, to_json
from tests.support.quiet_server import QuietHandler, QuietServer


class Refusal(Exception):
    def __init__(self, http_status, grpc_status, text="refused", trailers=()):
        super().__init__(text)
        self.http_status, self.grpc_status, self.trailers = http_status, grpc_status, trailers


class Receiver:
    """`judge` may raise a Refusal, or return the fields of a partial success. `requests` has the accepted requests of each signal."""

    def __init__(self, port=0, tls=None, judge=lambda signal, request, headers: None):
        self.requests = {name: [] for name in SIGNALS}
        self.judge = judge
        self.grpc = grpc.server(ThreadPoolExecutor(8), [self.grpc_service(name) for name in SIGNALS])
        if tls:
            keys = [(Path(tls.key).read_bytes(), Path(tls.cert).read_bytes())]
            self.grpc_url = f"https://127.0.0.1:{self.grpc.add_secure_port(f'127.0.0.1:{port}', grpc.ssl_server_credentials(keys))}"
        else:
            self.grpc_url = f"http://127.0.0.1:{self.grpc.add_insecure_port(f'127.0.0.1:{port}')}"
        self.grpc.start()
        self.http = QuietServer(self.http_handler())

    def stop(self):
        self.grpc.stop(0).wait()
        self.http.stop()

    def export(self, name, request, headers):
        partial = self.judge(name, request, headers)
        self.requests[name].append(request)
        return SIGNALS[name].response(partial_success=partial)

    def grpc_service(self, name):
        def export(request, context):
            try:
                return self.export(name, request, dict(context.invocation_metadata()))
            except Refusal as refusal:
                context.set_trailing_metadata(refusal.trailers)
                return context.abort(refusal.grpc_status, str(refusal))

        signal = SIGNALS[name]
        method = grpc.unary_unary_rpc_method_handler(export, signal.request.FromString, signal.response.SerializeToString)
        return grpc.method_handlers_generic_handler(signal.service, {"Export": method})

    def http_handler(self):
        receiver = self

        class Export(QuietHandler):
            def do_POST(self):
                [name] = [name for name, signal in SIGNALS.items() if signal.path == self.path]
                body, kind, request = self.read_body(), self.headers["Content-Type"], SIGNALS[name].request
                body = gzip.decompress(body) if self.headers["Content-Encoding"] == "gzip" else body
                request = from_json(body, request()) if kind == "application/json" else request.FromString(body)
                try:
                    status, response = 200, receiver.export(name, request, {key.lower(): value for key, value in self.headers.items()})
                except Refusal as refusal:
                    status, response = refusal.http_status, status_pb2.Status(message=str(refusal))
                body = to_json(response) if kind == "application/json" else response.SerializeToString()
                self.send_response(status)
                self.send_header("Content-Type", kind)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        return Export


def append_to_file(_signal, request, headers):
    records = [{"time": record.time_unix_nano, "attributes": plain(record.attributes)} for record in log_records([request])]
    with open(f"{headers['tenant']}.jsonl", "ab", buffering=0) as file:
        file.write("".join(json.dumps(record) + "\n" for record in records).encode())


if __name__ == "__main__":
    server = Receiver(int(sys.argv[1]), SimpleNamespace(cert=sys.argv[2], key=sys.argv[3]), append_to_file)
    server.grpc.wait_for_termination()
