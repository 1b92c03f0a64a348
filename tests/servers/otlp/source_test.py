# SPDX-License-Identifier: Apache-2.0
"""otlp_source with OpenTelemetry's SDK and grpcio as senders, and SQLite as the destination."""
import gzip
import json
import os
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import grpc
from google.rpc import status_pb2
from grpc import StatusCode
from opentelemetry.logs import SeverityNumber
from opentelemetry.exporter.otlp.proto.http import Compression
from opentelemetry.trace import StatusCode as SpanStatus

from tests.servers.otlp.application import Application
from tests.servers.otlp.fixture import JSON, PROTOBUF, PROTOCOLS, SINK, SOURCE, OtlpCase
from tests.servers.otlp.messages import SIGNALS, log_request, to_json
from tests.support.certificates import Certificates
from tests.support.command_line import main
from tests.support.waiting import wait_for

NOON_NS = 1_772_366_400_123_456_789  # 2026-03-01T12:00:00.123456789Z
GOOD = log_request("good").SerializeToString()
HEADERS, DATA, SETTINGS = 1, 0, 4


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def call_head(stream):
    fields = {":method": "POST", ":scheme": "http", ":authority": "a", ":path": f"/{SIGNALS['logs'].service}/Export", "content-type": "application/grpc"}
    return frame(HEADERS, 4, stream, b"".join(bytes([0, len(name), *name.encode(), len(value), *value.encode()]) for name, value in fields.items()))


class Tables(OtlpCase):
    def check_sdk(self, url, transport, **options):
        with Application(url, transport, **options) as shop:
            with shop.tracer.start_as_current_span("pay", attributes={"zip": "01067"}, start_time=NOON_NS, end_on_exit=False) as span:
                shop.logger.emit(timestamp=NOON_NS + 1000, body="2026-03-01", severity_text="WARN", severity_number=SeverityNumber.WARN)
                shop.logger.emit(timestamp=NOON_NS + 2000, body={"items": [1, 2]}, attributes={"price": 19.99})
                span.set_status(SpanStatus.ERROR, "declined")
                span.end(NOON_NS + 250_000_001)
            shop.tracer.start_span("browse", start_time=NOON_NS + 10**9).end(NOON_NS + 10**9 + 5)
            orders, seconds = shop.meter.create_counter("orders"), shop.meter.create_histogram("latency", "s")
            for city, value in ("Bonn", 2), ("Jena", 0.5), ("Bonn", 1):
                orders.add(value, {"city": city})
                seconds.record(value)
        self.wait_for_delivery(7)
        self.assertEqual(self.sql("SELECT strftime('%Y-%m-%d %H:%M:%f', l.timestamp), l.time_unix_nano, l.service_name, severity_text, message, "
                                  "body ->> '$.items[1]', l.attributes ->> 'price', s.name FROM logs l JOIN spans s USING (trace_id, span_id) ORDER BY 2"),
                         [("2026-03-01 12:00:00.123", NOON_NS + 1000, "shop", "WARN", "2026-03-01", None, None, "pay"),
                          ("2026-03-01 12:00:00.123", NOON_NS + 2000, "shop", None, None, 2, 19.99, "pay")])
        self.assertEqual(self.sql("""SELECT time(timestamp), name, duration_ns, status_code, status_message, attributes ->> 'zip', length(trace_id),
                                     resource ->> '$."host.name"', scope_version FROM spans ORDER BY timestamp"""),
                         [("12:00:00", "pay", 250_000_001, 2, "declined", "01067", 32, "web1", "1.0"),
                          ("12:00:01", "browse", 5, 0, None, None, 32, "web1", "1.0")])
        self.assertEqual(self.sql("SELECT name, type, attributes ->> 'city', value, count, sum, max, "
                                  "unixepoch(timestamp) - time_unix_nano / 1000000000 IN (0, 1) FROM metrics ORDER BY 1, 3"),
                         [("latency", "histogram", None, None, 3, 3.5, 2, 1), ("orders", "sum", "Bonn", 3, None, None, None, 1),
                          ("orders", "sum", "Jena", 0.5, None, None, None, 1)])
        self.assertEqual(self.conditions(), [])

    def test_the_sdk_fills_three_tables_over_grpc(self):
        self.start(self.source(), self.tables())
        self.check_sdk(f"http://127.0.0.1:{self.grpc_port}", "grpc")

    def test_the_sdk_fills_three_tables_over_http(self):
        self.start(self.source(), self.tables())
        self.check_sdk(f"http://127.0.0.1:{self.http_port}", "http", compression=Compression.Gzip)

    def test_tls_with_client_certificates_and_a_token(self):
        tls = Certificates(self.daemon.root)
        self.enterContext(mock.patch.dict(os.environ, REQUESTS_CA_BUNDLE=tls.ca))  # it would override certificate_file
        self.start(self.source(token="hush", tls={"cert_file": tls.cert, "key_file": tls.key, "client_ca_file": tls.ca}), self.tables())
        ca, key, cert = (Path(path).read_bytes() for path in (tls.ca, tls.client_key, tls.client_cert))
        trusted, login = grpc.ssl_channel_credentials(ca, key, cert), [("authorization", "Bearer hush")]
        self.check_sdk(f"https://127.0.0.1:{self.grpc_port}", "grpc", credentials=trusted, headers=login)
        with Application(f"https://127.0.0.1:{self.http_port}", "http", certificate_file=str(tls.ca), client_key_file=str(tls.client_key),
                         client_certificate_file=str(tls.client_cert), headers=dict(login)) as shop:
            shop.logger.emit(body="over HTTPS")
        for credentials, metadata, expected in (trusted, [], StatusCode.UNAUTHENTICATED), (grpc.ssl_channel_credentials(ca), login, StatusCode.UNAVAILABLE):
            with grpc.secure_channel(f"127.0.0.1:{self.grpc_port}", credentials) as channel:
                self.assertEqual(self.call(GOOD, channel=channel, metadata=metadata), expected)
        self.wait_for_delivery(8)
        self.assertEqual(self.sql("SELECT count(*), max(message) FROM logs"), [(3, "over HTTPS")])

    # github.com/langfuse/langfuse/issues/14068, github.com/open-telemetry/opentelemetry-go/issues/8830, github.com/vercel/ai/issues/6546
    def test_json_takes_each_spelling_of_a_value(self):
        self.start(self.source(), self.tables())
        values = [{"intValue": "9007199254740993"}, {"intValue": 7}, {"doubleValue": "1.2"}, {"doubleValue": None}, {"doubleValue": "NaN"}]
        record = {"observedTimeUnixNano": NOON_NS, "traceId": "AB" * 16, "later": [1], "severity_text": "INFO",
                  "attributes": [{"key": str(n), "value": value} for n, value in enumerate(values)]}
        status, headers, body = self.post(json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]}), JSON + "; charset=utf-8")
        self.assertEqual((status, headers["Content-Type"], body), (200, JSON, b"{}"))
        self.wait_for_delivery(1)
        [(*columns, attributes)] = self.sql("SELECT datetime(timestamp), trace_id, severity_text, attributes FROM logs")
        self.assertEqual((columns, list(json.loads(attributes).values())),
                         (["2026-03-01 12:00:00", "ab" * 16, "INFO"], [9007199254740993, 7, 1.2, None, {"$double": "NaN"}]))

    def test_invalid_text_costs_no_record(self):
        self.start(self.source(), self.tables())
        self.assertEqual(self.call(GOOD + GOOD.replace(b"good", b"go\xffd")), StatusCode.OK)
        for broken in b"go\xffd", rb"go\ud83dd":
            self.assertEqual(self.post(to_json(log_request("good")).replace(b"good", broken), JSON)[0], 200)
        self.wait_for_delivery(4)
        self.assertEqual(self.sql("SELECT message FROM logs"), [("good",)] + [("go\ufffdd",)] * 3)


class Protocol(OtlpCase):
    def expect_only_good(self, count):
        self.assertEqual(self.call(log_request("last").SerializeToString()), StatusCode.OK)
        self.wait_for_delivery(count + 1)
        self.assertEqual(self.sql("SELECT message FROM logs"), [("good",)] * count + [("last",)])

    def test_an_empty_request_succeeds(self):
        self.start(self.source(), self.tables())
        for protocol in PROTOCOLS:
            for name, signal in SIGNALS.items():
                self.export(protocol, signal.request(), name)
        self.expect_only_good(0)

    def test_bad_requests_get_the_errors_of_otlp_and_store_nothing(self):
        self.start(self.source(max_body="64KiB", queue_bytes="1MiB"), self.tables())
        large, gzipped = log_request("x" * 70_000).SerializeToString(), {"Content_Encoding": "gzip"}
        repeated = log_request(*["a"] * 100)
        repeated.resource_logs[0].resource.attributes.add(key="x" * 20_000)
        for body, expected in (GOOD + GOOD[:-1], StatusCode.INVALID_ARGUMENT), (large, StatusCode.RESOURCE_EXHAUSTED):
            for compression in grpc.Compression.NoCompression, grpc.Compression.Gzip:
                self.assertEqual(self.call(body, compression=compression), expected)
        self.assertEqual(self.call(repeated.SerializeToString()), StatusCode.RESOURCE_EXHAUSTED)
        self.assertEqual(self.call(large[:9000], compression=grpc.Compression.Deflate), StatusCode.UNIMPLEMENTED)
        for body, headers, expected in [(GOOD[:-1], {}, 400), (large, {}, 413), (gzip.compress(large), gzipped, 413), (GOOD, gzipped, 400),
                                        (GOOD, {"Content_Encoding": "br"}, 415), (GOOD, {"path": "/v1/profiles"}, 404)]:
            status, response_headers, response = self.post(body, **headers)
            self.assertEqual((status, response_headers["Content-Type"]), (expected, PROTOBUF))
            self.assertTrue(status_pb2.Status.FromString(response).message)
        base64_id = '{"resourceLogs": [{"scopeLogs": [{"logRecords": [{"spanId": "AAAAAAAAAAE="}]}]}]}'
        for text in "{", "[]", '{"resourceLogs": {}}', '{"resourceSpans": [{}]}', base64_id, "[" * 50_000:
            status, _, response = self.post(text, JSON)
            self.assertEqual((status, json.loads(response)["code"]), (400, 3), text[:50])
        self.assertEqual(self.post(GOOD, "text/plain")[0], 415)
        self.expect_only_good(0)
        self.assertEqual(self.conditions(), ["otlp.rejected"])

    def test_an_item_above_the_size_of_a_record_is_not_acknowledged(self):
        self.start(self.source(), self.tables())
        body = log_request("x" * 9_000_000).SerializeToString()
        self.assertEqual((self.post(body)[0], self.call(body)), (413, StatusCode.RESOURCE_EXHAUSTED))
        self.expect_only_good(0)
        self.assertEqual(self.conditions(), ["otlp.rejected"])

    def test_a_health_check_is_no_rejected_request(self):
        self.start(self.source(token="hush"), self.tables())
        with self.assertRaises(grpc.RpcError) as refused:
            self.channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=60)
        with socket.create_connection(("127.0.0.1", self.http_port), 60) as probe:
            probe.sendall(b"HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n")
            self.assertEqual(probe.recv(12, socket.MSG_WAITALL), b"HTTP/1.1 405")
        self.assertEqual((refused.exception.code(), self.conditions()), (StatusCode.UNIMPLEMENTED, []))

    def test_a_sink_that_starts_before_its_source_has_no_warning(self):
        self.daemon.deploy("otel", "edition = 4\n" + self.source(enabled=False) + self.tables())
        self.daemon.start()
        wait_for(lambda: self.daemon.status(SINK)["state"] == "running", "the sink to run")
        self.assertEqual(self.conditions(SINK), [])

    def test_a_paused_source_makes_senders_retry(self):
        self.start(self.source(), self.tables())
        self.daemon.command("connector", "pause", SOURCE)
        wait_for(lambda: self.daemon.status(SOURCE)["state"] == "paused", "the pause")
        status, headers, _ = self.post(GOOD)
        self.assertEqual((status, headers["Retry-After"], self.call(GOOD)), (503, "1", StatusCode.UNAVAILABLE))
        self.daemon.command("connector", "resume", SOURCE)
        wait_for(lambda: self.call(GOOD) == StatusCode.OK, "the source to resume")
        self.expect_only_good(1)
        self.assertEqual(self.conditions(), [])

    def test_concurrent_and_large_calls_share_a_connection(self):
        self.start(self.source(), self.tables())
        bodies = [log_request(*[f"{n} {'x' * 100_000}"] * (60 if n % 100 == 0 else 1)).SerializeToString() for n in range(300)]
        with ThreadPoolExecutor(150) as pool:
            self.assertEqual(set(pool.map(self.call, bodies)), {StatusCode.OK})
        self.wait_for_delivery(477)
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT message) FROM logs"), [(477, 300)])

    def connect_http2(self):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.grpc_port), 60))
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0))
        return connection

    def next_response(self, connection):
        """The stream of the next response, or None once the source has closed the connection."""
        while head := connection.recv(9, socket.MSG_WAITALL):
            if size := int.from_bytes(head[:3]):
                connection.recv(size, socket.MSG_WAITALL)
            if head[3] == HEADERS:
                return int.from_bytes(head[5:])
        return None

    def test_broken_and_stalled_connections_do_not_affect_others(self):
        self.start(self.source(timeout="2s"), self.tables())
        broken, stalled, started = self.connect_http2(), self.connect_http2(), time.monotonic()
        stalled.sendall(call_head(1) + frame(DATA, 0, 1, b"\0\0\0\0\x10part"))
        broken.sendall(frame(HEADERS, 4, 1, b"\xff" * 20))
        self.assertIsNone(self.next_response(broken))
        wait_for(lambda: self.call(GOOD) == StatusCode.OK, "another sender's success")
        self.assertEqual(self.next_response(stalled), 1)
        self.assertGreaterEqual(time.monotonic() - started, 2)
        self.assertEqual(self.conditions(), [])

    def test_one_more_connection_evicts_an_idle_one(self):
        self.start(self.source(max_connections=1), self.tables())
        idle = self.connect_http2()
        idle.recv(1, socket.MSG_PEEK)
        self.expect_only_good(0)
        self.assertIsNone(self.next_response(idle))

    def test_open_connections_do_not_delay_a_stop(self):
        self.start(self.source(timeout="1h"), self.tables())
        self.connect_http2().sendall(call_head(1))
        self.expect_only_good(0)
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_tail())


if __name__ == "__main__":
    main()
