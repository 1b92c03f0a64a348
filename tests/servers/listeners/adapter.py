# SPDX-License-Identifier: Apache-2.0
"""lines_source, beats_source and forward_source. The "server" is the sender: agent.py, which repeats what is not acknowledged."""
import gzip
import hashlib
import json
import math
import os
import select
import socket
import ssl
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

from tests.servers.listeners import clients
from tests.servers.listeners.clients import beats_ack, event_time, forward, pack, receive, window
from tests.support import catalogue, server
from tests.support.catalogue import ndjson
from tests.support.ports import reserve_port

SECONDS = 1_700_000_000


class Server(server.Server):
    def prepare(self):
        self.spool = self.directory / "spool"
        self.spool.mkdir()

    def command(self):
        return ["env", f"PYTHONPATH={catalogue.SYSTEMS.parents[1]}", clients.PYTHON, "-B", "-m", "tests.servers.listeners.agent", self.spool]

    def probe(self):
        pass


def row(n):
    return {"id": n, "text": "Grüße"}


class Listener(catalogue.SourceCase):
    backlog = False

    def setUp(self):
        self.port = reserve_port()
        super().setUp()

    def create(self):
        return {"port": self.port}

    def encode(self, rows):
        raise NotImplementedError

    def listen(self, settings, options=""):
        self.connect(self.create() | settings, options)
        self.wait_until_running()

    def pause(self):
        self.daemon.command("connector", "pause", self.name)
        self.wait(lambda: self.status()["state"] == "paused", "the pause")

    def open_socket(self):
        return self.enterContext(clients.connect(self.port))

    def records(self, count):
        self.wait(lambda: self.progress() >= count, f"{count} records")
        return self.daemon.consume()

    def expect_dead_letters(self, count):
        self.wait(lambda: self.dead_lettered() >= count, "the dead letters")
        self.assertEqual(self.dead_lettered(), count)

    def expect_closed(self, data, warning):
        """The source closes the connection without a response."""
        with clients.connect(self.port) as connection, suppress(ConnectionError):
            connection.sendall(data)
            self.assertEqual(connection.recv(1), b"")
        self.wait_for_error(warning)

    def with_tls(self, settings, ca):
        return settings | {"tls": {"cert_file": self.server.tls.cert_and_key, "client_ca_file": ca}}

    def write_tls(self, certificate, rows):
        context = ssl.create_default_context(cafile=self.server.tls.ca)
        if certificate:
            context.load_cert_chain(certificate)
        with suppress(OSError):
            connection = self.enterContext(clients.connect(self.port, context))
            connection.sendall(self.encode(rows))
            return connection

    def test_conformance(self):
        self.gtest(f"{self.plugin}_server_test", SLUICE_TEST_PORT=self.port)

    def test_wrong_credentials_move_nothing(self):
        self.listen(self.with_tls({}, self.server.tls.other_ca))
        self.write_tls(None, [row(0)])
        self.wait_for_error("did not return a certificate")
        self.write_tls(self.server.tls.client_cert_and_key, [row(0)])
        self.wait_for_error("certificate verify failed")
        self.assertEqual(self.read(), [])

    def test_tls_verifies_the_peer(self):
        self.listen({})
        self.write_tls(None, [row(0)])
        self.wait_for_error("tls.cert_file is not set")
        self.listen(self.with_tls({}, self.server.tls.ca))
        connection = self.write_tls(self.server.tls.client_cert_and_key, [row(1)])
        self.assertEqual(receive(connection, len(self.response(1))), self.response(1))
        self.expect([row(1)])
        self.assertEqual(self.daemon.stop(), 0)

    def test_listens_on_loopback_and_limits_connections(self):
        self.listen({"max_connections": 1})
        self.assertIn(f"listening on 127.0.0.1 port {self.port}", self.daemon.latest_log())
        first, second = self.open_socket(), self.open_socket()
        second.sendall(self.encode([row(2)]))
        self.wait_for_error("listener.connections")
        first.sendall(self.encode([row(1)]))
        first.shutdown(socket.SHUT_WR)
        self.assertEqual(receive(first, 100), self.response(1))
        self.records(2)
        self.assertEqual(self.read(), [row(1), row(2)])

    def test_backpressure_stops_reading_and_loses_nothing(self):
        self.listen({"queue_bytes": "64KiB"})
        self.pause()
        connection, rows = self.open_socket(), []
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65536)
        while select.select([], [connection], [], 1)[1]:
            self.assertLess(len(rows), 10_000, "the source does not push back")
            rows.append({"id": len(rows), "text": os.urandom(2000).hex()})
            connection.sendall(self.encode(rows[-1:]))
        self.daemon.command("connector", "resume", self.name)
        self.expect(rows)
        self.assertEqual(self.read(), rows)
        self.expect_healthy()


class Lines(Listener):
    plugin, lossless = "lines_source", False

    def encode(self, rows):
        return ndjson(rows).encode()

    def response(self, count):
        return b""

    def write(self, data):
        with clients.connect(self.port) as connection:
            connection.sendall(data)

    def send(self, rows):
        self.write(self.encode(rows))

    def test_a_long_line_is_whole_or_a_dead_letter(self):
        self.listen({})
        trace = {"id": 1, "text": "\tat a.B.c\n" * 20_000}
        self.write(self.encode([trace]) + b"x" * (2 << 20) + b"\n" + self.encode([row(2)]))
        self.expect([trace, row(2)])
        self.expect_dead_letters(1)

    def test_the_last_line_of_a_broken_connection_is_a_dead_letter(self):
        self.listen({})
        with clients.connect(self.port) as connection:
            connection.sendall(b"whole\ncut")
            self.records(1)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.expect_dead_letters(1)
        self.write(b"without a newline")
        self.assertEqual([record["payload"] for record in self.records(2)], ["whole", "without a newline"])

    def test_multiline_state_belongs_to_a_connection(self):
        self.listen({"multiline": {"start_pattern": "^[A-Z]", "timeout": "24h", "max_lines": 3}})
        with ExitStack() as stack:
            first, second = (stack.enter_context(clients.connect(self.port)) for _ in range(2))
            first.sendall(b"A\nB\n")
            self.records(1)
            second.sendall(b"C\nD\n")
            self.records(2)
            first.sendall(b" b\n")
            second.sendall(b" d\n")
        self.assertEqual(sorted(record["payload"] for record in self.records(4)), ["A", "B\n b", "C", "D\n d"])
        self.expect_healthy()
        self.write(b"E\n 1\n 2\n 3\n")
        self.wait_for_error("lines.record_split")

    def test_a_silent_connection_delivers_its_last_record(self):
        self.listen({"multiline": {"continue_pattern": "^ ", "timeout": "50ms"}})
        self.open_socket().sendall(b"A\n a\n")
        self.assertEqual([record["payload"] for record in self.records(1)], ["A\n a"])

    def test_a_datagram_may_have_several_lines(self):
        self.listen({"protocol": "udp"})
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.sendto(b"<13>a\nb", ("127.0.0.1", self.port))
        self.assertEqual([(record["key"], record["payload"]) for record in self.records(2)], [("127.0.0.1", "<13>a"), ("127.0.0.1", "b")])


class Acknowledged(Listener):
    def send(self, rows):
        for first in range(0, len(rows), 100):
            draft = self.server.spool / "draft"
            draft.write_text(json.dumps({"plugin": self.plugin, "port": self.port, "rows": rows[first:first + 100]}))
            draft.rename(self.server.spool / f"{time.monotonic_ns():020}.json")

    def tearDown(self):
        self.server.stop()
        for file in self.server.spool.iterdir():
            file.unlink()

    def test_the_acknowledgement_follows_the_last_stored_event(self):
        self.listen({}, "rate_limit.records_per_second = 100\nbatching.max_records = 10")
        rows = [row(n) for n in range(200)]
        connection = self.open_socket()
        connection.sendall(self.encode(rows))
        while (response := receive(connection, len(self.response(200)))) == beats_ack(0):
            pass
        self.daemon.kill()
        self.assertEqual(response, self.response(200))
        self.daemon.start()
        self.assertEqual(self.read(), rows)

    def test_an_event_above_the_record_limit_is_kept_whole_in_dead_letters(self):
        self.listen({}, "batching.max_records = 2")
        huge = {"id": 1, "text": os.urandom(9 << 20).hex()}
        connection = self.open_socket()
        connection.sendall(self.encode([row(0), huge, row(2)]))
        while (response := receive(connection, len(self.response(3)))) == beats_ack(0):
            pass
        self.daemon.kill()
        self.assertEqual(response, self.response(3))
        self.daemon.start()
        self.assertEqual(self.read(), [row(0), row(2)])
        parts = [json.loads(line) for line in self.daemon.command("consume", f"dlq/dlq.{self.name}").splitlines()]
        self.assertEqual([header["value"] for part in parts for header in part["headers"] if header["name"] == "record.part"],
                         [f"{n}/5" for n in range(1, 6)])
        self.assertTrue(json.loads("".join(part["payload"] for part in parts)) == huge)

    def test_a_sender_waits_while_a_sink_is_too_far_behind(self):
        topic = 'topic = "small"\nsegment_bytes = "1MiB"\nretention = { hard_bytes = "2MiB" }'
        self.daemon.define(self.name, self.plugin, self.create(), topics=topic)
        self.wait_until_running()
        self.daemon.define("reader", "null_sink", {}, topics='topic = "small"')
        self.wait(lambda: self.daemon.status("reader")["state"] == "running", "the sink")
        self.daemon.command("connector", "pause", "reader")
        rows = [{"id": n, "text": os.urandom(10_000).hex()} for n in range(1000)]
        self.send(rows)
        self.wait_for_error("pipeline.sink_behind")
        self.daemon.command("connector", "resume", "reader")
        self.wait(lambda: self.daemon.delivered("reader") >= len(rows), "the sink")

    def test_a_clean_stop_with_a_busy_sender_reports_no_loss(self):
        self.listen({})
        connection = self.open_socket()

        def flood():
            count = 0
            with suppress(ConnectionError):
                while True:
                    connection.sendall(self.encode([row(count)]))
                    if receive(connection, len(self.response(1))) not in (self.response(1), beats_ack(0)):
                        break
                    count += 1
            return count

        with ThreadPoolExecutor(1) as pool:
            sender = pool.submit(flood)
            self.records(20)
            self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait_until_running()
        stored = self.read()
        self.assertEqual(stored, [row(n) for n in range(len(stored))])
        self.assertGreaterEqual(len(stored), sender.result())
        self.assertEqual(self.status()["conditions"], [])


class Beats(Acknowledged):
    plugin = "beats_source"

    def encode(self, rows):
        return window(*(json.dumps(one).encode() for one in rows))

    def response(self, count):
        return beats_ack(count)

    def next_ack(self, connection):
        while (response := receive(connection, 6)) == beats_ack(0):
            pass
        return response

    def test_the_client_library_over_tls(self):
        tls = self.server.tls
        self.listen(self.with_tls({}, tls.ca))
        clients.send_beats(self.port, [row(1) | {"@timestamp": "2023-11-14T23:13:20.123+01:00"}], ssl_enable=True, ca_certs=tls.ca,
                           certfile=tls.client_cert, keyfile=tls.client_key)
        self.assertEqual([record["origin_timestamp_us"] for record in self.daemon.consume()], [SECONDS * 10**6 + 123_000])

    def test_every_waiting_sender_gets_keepalives(self):
        self.listen({"queue_bytes": "64KiB"})
        self.pause()
        idle, queued, unread = (self.open_socket() for _ in range(3))
        queued.sendall(self.encode([row(n) for n in range(5000)]))
        self.wait(lambda: self.status()["plugin_metrics"]["messages_received"] == 1, "a full queue")
        unread.sendall(self.encode([row(5000)]))
        self.assertEqual([receive(connection, 12) for connection in (queued, unread)], [beats_ack(0) * 2] * 2)
        self.assertEqual((self.progress(), select.select([idle], [], [], 0)[0]), (0, []))
        self.daemon.command("connector", "resume", self.name)
        self.assertEqual([self.next_ack(queued), self.next_ack(unread)], [beats_ack(5000), beats_ack(1)])
        self.expect([row(n) for n in range(5001)])

    def test_an_empty_window_is_acknowledged(self):
        self.listen({})
        connection = self.open_socket()
        connection.sendall(b"2W\0\0\0\0")
        self.assertEqual(receive(connection, 6), beats_ack(0))

    def test_bad_input_affects_only_its_event_or_connection(self):
        self.listen({"max_message_bytes": "1MiB"})
        good, data = self.open_socket(), window(b"{cut", json.dumps(row(1)).encode(), b"[]", b'{"a":"\xff"}')
        good.sendall(data[:20])
        self.expect_closed(b"GET / HTTP/1.1\r\n\r\n", "not version 2")
        self.expect_closed(window(b" " * (50 << 20)), "max_message_bytes")
        self.expect_closed(window(b"{}")[:-4] + b"sum!", "corrupt")
        good.sendall(data[20:])
        self.assertEqual(self.next_ack(good), beats_ack(4))
        self.assertEqual(self.read(), [row(1)])
        self.expect_dead_letters(3)


class Forward(Acknowledged):
    plugin = "forward_source"

    def encode(self, rows):
        return pack(["test", [[SECONDS, one] for one in rows], {"chunk": str(len(rows))}])

    def response(self, count):
        return pack({"ack": str(count)})

    def test_every_mode_and_kind_of_time(self):
        self.listen({})
        connection, exact = self.open_socket(), event_time(SECONDS, 123_456_789)
        times = [SECONDS, exact, [exact, {}], [exact, {"trace": "a"}], SECONDS + 0.25, clients.msgpack.Timestamp(SECONDS, 5000), 0]
        entries = [[one, row(n)] for n, one in enumerate(times)]
        connection.sendall(pack(None))
        for entry in entries:
            forward(connection, "single", *entry)
        forward(connection, "array", entries)
        forward(connection, "packed", pack(*entries), size=len(entries), compressed="text")
        forward(connection, "gzip", gzip.compress(pack(*entries[:2])) + gzip.compress(pack(*entries[2:])), compressed="gzip")
        forward(connection, "empty", [])
        expected_us = [SECONDS * 10**6 + fraction for fraction in (0, 123_456, 123_456, 123_456, 250_000, 5)] + [0]
        self.assertEqual([([header["value"] for header in record["headers"]], record["origin_timestamp_us"], self.row(record))
                          for record in self.daemon.consume()],
                         [([tag, '{"trace":"a"}'] if n == 3 else [tag], time_us, row(n))
                          for tag in ("single", "array", "packed", "gzip") for n, time_us in enumerate(expected_us)])

    def test_the_markers_of_a_group_are_no_events_and_its_entries_get_its_attributes(self):
        self.listen({}, "batching.max_records = 1")
        connection, group = self.open_socket(), {"resource": {"service.name": "shop"}}
        start, end = [[event_time(2**32 - 1), {"schema": "otlp"}], group], [[event_time(2**32 - 2), {}], {}]
        forward(connection, "t", [start, [[SECONDS, {"a": 1}], row(0)], [SECONDS, row(1)], end, [SECONDS, row(2)], start, end, start, [SECONDS, row(3)]])
        forward(connection, "t", [[SECONDS, row(4)]])
        forward(connection, "t", 2**32 - 1, group)
        forward(connection, "t", 2**32 - 2, {})
        within = {"group_attributes": group}
        self.assertEqual([(self.row(record), [json.loads(header["value"]) for header in record["headers"][1:]]) for record in self.daemon.consume()],
                         [(row(0), [{"a": 1} | within]), (row(1), [within]), (row(2), []), (row(3), [within]), (row(4), []), (group, [])])

    def test_values_keep_their_meaning(self):
        self.listen({})
        same = {"integers": [-1, -33, -129, -40_000, -2**63, 200, 70_000, 2**64 - 1], "floats": [0.1, 1e300], "text": 'a"\n\0😀' * 20_000,
                "others": [None, True, False, {}, {str(n): [n] * n for n in range(20)}]}
        forward(self.open_socket(), "t", SECONDS, same | {"whole": 10.0, "nan": math.nan, "bin": "é".encode(), "latin": b"caf\xe9",
                                                          "list": [b"\xff"], 7: event_time(SECONDS)})
        [found] = self.read()
        self.assertEqual(found, same | {"whole": 10.0, "nan": "NaN", "bin": "é", "latin_base64": "Y2Fm6Q==", "list": [{"value_base64": "/w=="}],
                                        "7": "2023-11-14T22:13:20.000000Z"})
        self.assertIsInstance(found["whole"], float)

    def test_a_clean_stop_stores_requests_without_a_chunk(self):
        self.listen({})
        self.pause()
        clients.send_fluent(self.port, "test", [(SECONDS, row(n)) for n in range(500)])
        self.daemon.command("connector", "restart", self.name)
        self.expect([row(n) for n in range(500)])

    def test_a_stop_that_times_out_warns_only_of_requests_without_a_chunk(self):
        self.daemon.stop()
        self.daemon.write_config('shutdown_deadline = "3s"', "", "run")
        self.daemon.start()
        self.listen({"queue_bytes": "64KiB"}, "batching.max_records = 1")
        for options, warnings in (({"chunk": "1"}, []), ({}, ["listener.dropped"])):
            self.pause()
            self.open_socket().sendall(pack(["t", pack([SECONDS, {}]) * 1_000_000, {"chunk": "1"}]))
            self.wait(lambda: self.status()["plugin_metrics"]["messages_received"] == 1, "a full queue")
            self.open_socket().sendall(pack(["t", [[SECONDS, row(0)]], options]))
            self.assertEqual(self.daemon.stop(), 0)
            self.daemon.start()
            self.daemon.command("connector", "resume", self.name)
            self.wait_until_running()
            self.assertEqual([condition["code"] for condition in self.status()["conditions"]], warnings)

    def test_large_requests_wait_for_memory_and_small_ones_pass(self):
        self.listen({})
        request = pack(["t", [[SECONDS, {"text": "x" * (1 << 20)}]] * 50, {"chunk": "1"}])
        first, second, stalled, waiting = (self.open_socket() for _ in range(4))
        for connection in (first, second, stalled):
            connection.sendall(request[:-1])
        waiting.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65536)
        forward(self.open_socket(), "small", SECONDS, row(0))
        waiting.sendall(request)
        self.assertIn("has stalled within a large frame", str(self.status()["conditions"]))
        self.assertEqual(receive(waiting, len(self.response(1))), self.response(1))
        self.assertEqual(self.progress(), 51)

    def shake_hands(self, key):
        """Returns the connection, the PONG, and the digest that a source with this key sends."""
        connection, unpacker = self.open_socket(), clients.msgpack.Unpacker()

        def message():
            unpacker.feed(connection.recv(1024))
            return next(unpacker)

        def digest(host):
            return hashlib.sha512(b"salt" + host.encode() + options["nonce"] + key.encode()).hexdigest()

        kind, options = message()
        self.assertEqual((kind, len(options["nonce"]), options["auth"], options["keepalive"]), ("HELO", 16, "", True))
        connection.sendall(pack(["PING", "web", "salt", digest("web"), "", ""]))
        pong = message()
        return connection, pong, digest(pong[3])

    def test_only_a_sender_with_the_shared_key_can_write(self):
        self.listen({"shared_key": catalogue.PASSWORD})
        connection, pong, _ = self.shake_hands(catalogue.WRONG_PASSWORD)
        self.assertEqual((pong, connection.recv(1)), (["PONG", False, "shared_key mismatch", "", ""], b""))
        self.wait_for_error("shared_key differs")
        self.daemon.wait_for_log("shared_key differs")
        self.open_socket().sendall(self.encode([row(0)]))
        self.wait_for_error("set the sender's shared_key")
        connection, pong, digest = self.shake_hands(catalogue.PASSWORD)
        self.assertEqual(pong[:2] + pong[4:], ["PONG", True, digest])
        forward(connection, "t", SECONDS, row(1))
        self.assertEqual(self.read(), [row(1)])
        self.assertNotIn(catalogue.PASSWORD, str(self.status()) + self.daemon.latest_log())

    def test_the_status_explains_a_sender_that_waits_for_a_handshake(self):
        self.listen({})
        self.open_socket()
        self.wait_for_error("shared_key")
        self.expect_healthy()

    def test_bad_input_affects_only_its_entry_or_connection(self):
        self.listen({"max_message_bytes": "1MiB"})
        good = self.open_socket()
        entries = pack([SECONDS, "text"], [SECONDS * 1000, row(0)], 5, [SECONDS, row(1)]) + b"\x92\x01"
        data = pack(["t", entries, {"chunk": "1"}])
        good.sendall(data[:20])
        self.expect_closed(b'["t", 1, {}]', "not the Forward protocol")
        self.expect_closed(pack(["t", gzip.compress(b" " * (50 << 20)), {"compressed": "gzip", "chunk": "1"}]), "max_message_bytes")
        self.expect_closed(pack(["t", b"\x28\xb5\x2f\xfd", {"compressed": "zstd", "chunk": "1"}]), "not gzip")
        self.expect_closed(pack(["t", b" " * (2 << 20)]), "max_message_bytes")
        good.sendall(data[20:])
        self.assertEqual(receive(good, len(self.response(1))), self.response(1))
        forward(good, "metrics", pack({"meta": {}, "metrics": []}), fluent_signal=1)
        self.assertEqual(self.read(), [row(1)])
        self.expect_dead_letters(5)
