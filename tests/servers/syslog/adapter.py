# SPDX-License-Identifier: Apache-2.0
"""syslog_source, with logger as the sender and rsyslog as a relay."""
import json
import logging.handlers
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

from tests.support import catalogue, server
from tests.support.catalogue import ndjson, run, timed
from tests.support.ports import reserve_port


class Server(server.Server):
    """Forwards a message to Sluice or writes it to a file, depending on its tag."""

    def prepare(self):
        self.sluice_port = reserve_port()
        forward = f'type="omfwd" target="127.0.0.1" port="{self.sluice_port}" protocol="tcp" action.resumeRetryCount="-1" action.resumeInterval="1"'
        (self.directory / "rsyslog.conf").write_text(f"""
global(net.enableDNS="off" DefaultNetstreamDriverCAFile="{self.tls.ca}" DefaultNetstreamDriverCertFile="{self.tls.client_cert}"
       DefaultNetstreamDriverKeyFile="{self.tls.client_key}")
module(load="imptcp")
input(type="imptcp" address="127.0.0.1" port="{self.port}")
if $app-name == "plain" then action({forward})
if $app-name == "tls" then action({forward} TCP_Framing="octet-counted" template="RSYSLOG_SyslogProtocol23Format"
                                  StreamDriver="ossl" StreamDriverMode="1" StreamDriverAuthMode="x509/certvalid")
template(name="text" type="string" string="%msg%\\n")
if $app-name == "file" then action(type="omfile" file="{self.directory}/received" template="text")
""")
        (self.directory / "received").touch()

    def command(self):
        return ["/usr/sbin/rsyslogd", "-n", "-iNONE", "-f", self.directory / "rsyslog.conf"]


def logger(port, text, *options):
    run("logger", "--server", "127.0.0.1", "--port", port, "--size", 8000, *options, stdin=text)


class Source(catalogue.SourceCase):
    plugin, bulk_client, bench_rows = "syslog_source", "`logger` to rsyslogd", 150_000
    backlog = lossless = False
    relay_tag = None  # sends through rsyslog if set

    def create(self):
        return {"port": self.server.sluice_port}

    def with_tls(self, settings, ca):
        return settings | {"protocol": "tcp", "tls": {"cert_file": self.server.tls.cert_and_key, "client_ca_file": ca}}

    def send(self, rows):
        logger(self.server.port if self.relay_tag else self.server.sluice_port, ndjson(rows), "--tcp", "--tag", self.relay_tag or "test")

    def row(self, record):
        return json.loads("{" + record["payload"].partition("{")[2])

    def bulk(self, rows):
        output = self.server.directory / "received"
        size = output.stat().st_size + len(ndjson(rows))
        seconds = timed(lambda: logger(self.server.port, ndjson(rows), "--tcp", "--tag", "file"))
        return seconds + timed(lambda: self.wait(lambda: output.stat().st_size >= size, "rsyslog's output"))

    def listen(self, settings, options=""):
        self.connect(self.create() | settings, options)
        self.wait_until_running()

    def open_socket(self):
        return socket.create_connection(("127.0.0.1", self.server.sluice_port), 120)

    def write(self, data):
        with self.open_socket() as connection:
            connection.sendall(data)

    def write_tls(self, certificate):
        context = ssl.create_default_context(cafile=self.server.tls.ca)
        if certificate:
            context.load_cert_chain(certificate)
        with suppress(OSError), context.wrap_socket(self.open_socket(), server_hostname="localhost") as connection:
            connection.sendall(b'<13>{"id": 0, "text": "direct"}\n')

    def records(self, count):
        self.wait(lambda: self.progress() >= count, f"{count} records")
        return self.daemon.consume()

    def test_conformance(self):
        self.gtest("syslog_source_server_test", SLUICE_TEST_PORT=self.server.sluice_port)

    def test_crashes_of_the_daemon_and_the_server(self):
        self.relay_tag = "plain"
        super().test_crashes_of_the_daemon_and_the_server()

    def test_wrong_credentials_move_nothing(self):
        self.listen(self.with_tls({}, self.server.tls.other_ca))
        self.write_tls(None)
        self.wait_for_error("did not return a certificate")
        self.write_tls(self.server.tls.client_cert_and_key)
        self.wait_for_error("certificate verify failed")
        self.assertEqual(self.read(), [])

    def test_tls_verifies_the_peer(self):
        self.listen({})
        self.write_tls(None)
        self.wait_for_error("tls.cert_file is not set")
        self.connect(self.with_tls(self.create(), self.server.directory / "missing"))
        self.wait_for_error("No such file")
        self.listen(self.with_tls({}, self.server.tls.ca))
        self.write_tls(self.server.tls.client_cert_and_key)
        self.relay_tag = "tls"
        self.send([{"id": 1, "text": "relayed"}])
        self.expect([{"id": 0, "text": "direct"}, {"id": 1, "text": "relayed"}])
        self.daemon.process.terminate()  # with rsyslog's connection open
        self.assertEqual(self.daemon.process.wait(60), 0)

    def test_both_formats_over_every_transport(self):
        self.listen({}, 'transforms = [{ type = "parse_syslog" }]')
        self.write(b"not syslog\n")
        for rfc in ("--rfc3164", "--rfc5424"):
            for transport in (["--udp"], ["--tcp"], ["--tcp", "--octet-count"]):
                logger(self.server.sluice_port, "Grüße: 1\n", rfc, *transport, "--tag", "shop", "--priority", "local3.err")
        found = [(record["key"], catalogue.SourceCase.row(self, record)) for record in self.records(6)]
        self.assertEqual([(key, row["facility"], row["severity"], row["app_name"], row["message"]) for key, row in found],
                         [("127.0.0.1", "local3", "err", "shop", "Grüße: 1")] * 6)
        self.assertEqual(self.dead_lettered(), 1)

    def test_untidy_messages(self):
        self.listen({"max_message_bytes": "1KiB", "fallback_encoding": "windows-1252"})
        self.write(b"<1>" + "é".encode() * 5000 + b"\r\n<1>caf\xe9")
        self.assertIn("syslog.truncated", str(self.records(2)[0]["headers"]))
        self.wait(lambda: [(found["code"], found["lasting"]) for found in self.status()["conditions"]] == [("syslog.truncated", True)], "the warning")
        for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
            with closing(logging.handlers.SysLogHandler(("127.0.0.1", self.server.sluice_port), socktype=kind)) as handler:
                handler.emit(logging.makeLogRecord({"msg": "python"}))
        self.assertEqual([record["payload"] for record in self.records(4)], ["<1>" + "é" * 510, "<1>café", "<12>python", "<12>python"])

    def test_a_clean_stop_stores_everything_that_has_arrived(self):
        self.listen({"queue_bytes": "256KiB"}, "rate_limit = { records_per_second = 10 }")
        self.daemon.command("connector", "pause", self.name)
        self.wait(lambda: self.status()["state"] == "paused", "the pause")
        lines = [f"<1>{n:050}" for n in range(3000)]
        with self.open_socket() as connection, socket.socket(type=socket.SOCK_DGRAM) as udp:
            connection.sendall("\n".join([*lines, "<1>cut"]).encode())
            for _ in range(50):
                udp.sendto(b"<1>udp", ("127.0.0.1", self.server.sluice_port))
            self.daemon.command("connector", "restart", self.name)
            self.assertEqual(connection.recv(1), b"")
            records = self.records(3051)
        self.assertEqual([record["payload"] for record in records if record["payload"] != "<1>udp"], [*lines, "<1>cut"])
        self.assertEqual([record["payload"] for record in records if "syslog.truncated" in str(record["headers"])], ["<1>cut"])

    def test_a_clean_stop_stores_the_backlog_in_the_senders_kernel(self):
        self.listen({"queue_bytes": "64KiB"}, "rate_limit.records_per_second = 1\nbatching.max_records = 10")
        line = b"<1>" + b"x" * 996 + b"\n"
        sent = 0
        with self.open_socket() as connection, suppress(TimeoutError):
            connection.settimeout(0.2)
            while True:
                sent += connection.send(line[sent % len(line):])
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait_until_running()
        self.assertEqual((len(self.daemon.consume()), self.status()["conditions"]), (-(-sent // len(line)), []))

    def test_a_stop_that_runs_out_of_time_is_reported(self):
        self.daemon.stop()
        self.daemon.write_config('shutdown_deadline = "2s"', "", "run")
        self.daemon.start()
        self.listen({}, "rate_limit.records_per_second = 1\nbatching.max_records = 1")
        self.write(b"<1>x\n" * 100_000)
        self.wait(self.progress, "the first message")
        self.daemon.stop()
        self.daemon.start()
        self.wait_for_error("the last stop ended before")

    def test_the_status_warns_while_most_messages_become_dead_letters(self):
        self.listen({}, 'transforms = [{ type = "parse_syslog" }]')
        self.write(b"not syslog\n" * 20)
        self.wait_for_error("100% of the recent records became dead letters")
        self.write(b"<13>good\n" * 30)
        self.wait(lambda: not self.status()["conditions"], "the end of the warning")

    def test_backpressure_delays_tcp_and_reports_udp_drops(self):
        self.listen({"queue_bytes": "64KiB", "max_connections": 1})
        self.daemon.command("connector", "pause", self.name)
        self.wait(lambda: self.status()["state"] == "paused", "the pause")
        lines = [f"<1>{n:0100}" for n in range(3000)]
        with ThreadPoolExecutor(1) as pool, socket.socket(type=socket.SOCK_DGRAM) as udp:
            for _ in range(3000):
                udp.sendto(b"<1>udp", ("127.0.0.1", self.server.sluice_port))
            for half in (lines[:1500], lines[1500:]):
                pool.submit(self.write, "\n".join(half).encode())
            self.daemon.command("connector", "resume", self.name)
        self.wait_for_error("syslog.dropped")
        dropped = self.status()["plugin_metrics"]["datagrams_dropped"]
        self.assertEqual([record["payload"] for record in self.records(6000 - dropped) if record["payload"] != "<1>udp"], lines)
        self.listen({"queue_bytes": "128KiB"})
        self.wait_for_error("syslog.dropped")
        self.listen({"acknowledge_gaps_before": "2200-01-01T00:00:00Z"})
        self.wait(lambda: not self.status()["conditions"], "the acknowledgement")
