# SPDX-License-Identifier: Apache-2.0
"""RFC 9110 and RFC 9112 on both servers: the daemon's API and webhook_source."""

import email.utils
import os
import re
import socket
import subprocess
import time
import urllib.error
import urllib.request

from tests.integration.control.http_fixture import HttpConnectorTest, exchange
from tests.support.command_line import PROGRAM, main

PRODUCE = "/api/v1/topics/test/hook/records"
HOST = "Host: localhost\r\n"
COMMON = "X-Sluice-Request: 1\r\nContent-Type: application/json\r\n"
CLOSE = "Connection: close\r\n"
BODY = '{"payload":"x"}'
LENGTH = f"Content-Length: {len(BODY)}\r\n"


class ProtocolTest(HttpConnectorTest):
    def setUp(self):
        super().setUp()
        self.start_webhook("max_connections = 128")
        self.posts = [(self.daemon.port(), PRODUCE), (self.port, "/in")]
        self.heads = [(self.daemon.port(), "/health"), (self.port, "/in")]

    def test_invalid_requests_store_nothing_and_end_the_connection(self):
        cases = [
            (411, "1.1", HOST),
            (400, "1.1", LENGTH),
            (400, "1.1", HOST + HOST + LENGTH),
            (400, "1.1", "Host: local host\r\n" + LENGTH),
            (400, "1.1", HOST + "Transfer-Encoding: gzip\r\n"),
            (400, "1.1", HOST + "Transfer-Encoding: gzip\r\n" + LENGTH),
            (400, "1.1", HOST + "Transfer-Encoding: chunked\r\n" + LENGTH),
            (400, "1.1", HOST + "Transfer-Encoding: chunked, gzip\r\n"),
            (501, "1.1", HOST + "Transfer-Encoding: gzip, chunked\r\n"),
            (400, "1.0", HOST + "Transfer-Encoding: chunked\r\n"),
            (415, "1.1", HOST + "Content-Encoding: br\r\n" + LENGTH + CLOSE),
        ]
        for port, path in self.posts:
            for status, version, headers in cases:
                with self.subTest(path=path, headers=headers):
                    response = exchange(port, f"POST {path} HTTP/{version}\r\n{COMMON}{headers}\r\n{BODY}")
                    self.assertEqual(re.findall(r"HTTP/1\.\d (\d+)", response), [str(status)], response)
        self.assertEqual(self.payloads(), [])

    def test_a_command_without_a_body_needs_no_length(self):
        self.assertIn(" 200 OK", exchange(self.daemon.port(), f"POST /api/v1/connectors/hook/pause HTTP/1.1\r\n{HOST}{COMMON}{CLOSE}\r\n"))

    def test_head_has_a_date_and_no_body(self):
        for port, path in self.heads:
            head, body = exchange(port, f"HEAD {path} HTTP/1.1\r\n{HOST}{CLOSE}\r\n").split("\r\n\r\n")
            self.assertEqual((head.split()[1], body), ("200", ""))
            date = re.search(r"\nDate: (\w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT)", head).group(1)
            self.assertAlmostEqual(email.utils.parsedate_to_datetime(date).timestamp(), time.time(), delta=120)
        self.assertEqual(int(self.daemon.http("HEAD", "/health")[1]["Content-Length"]), len(self.daemon.http("GET", "/health")[2]))
        self.assertEqual(self.daemon.http_post("/health")[1]["Allow"], "GET, HEAD")

    def test_an_absolute_target_overrides_the_host_header(self):
        for port, path in self.posts:
            request = f"POST HTTP://localhost:{port}{path}?partition=0 HTTP/1.1\r\nHost: other.test\r\n{COMMON}{LENGTH}{CLOSE}\r\n{BODY}"
            self.assertIn(" 200 OK", exchange(port, request))
        self.assertEqual(self.payloads(), [b"x", BODY.encode()])
        self.assertIn("HTTP/1.1 421", exchange(self.daemon.port(), f"GET http://other.test/health HTTP/1.1\r\n{HOST}{CLOSE}\r\n"))

    def test_a_client_that_sends_everything_first_sees_413(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        headers = {"X-Sluice-Request": "1", "Content-Type": "application/json"}
        for port, path in self.posts:
            with self.assertRaises(urllib.error.HTTPError) as raised:
                opener.open(urllib.request.Request(f"http://127.0.0.1:{port}{path}", b"x" * 20_000_000, headers), timeout=60)
            self.assertEqual(raised.exception.code, 413)

    def test_the_cli_names_a_socket_that_it_may_not_open(self):
        path = f"{self.daemon.data}/sluice.sock"
        os.chmod(path, 0)
        unprivileged = ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"] if os.geteuid() == 0 else []
        done = subprocess.run([*unprivileged, PROGRAM, "topic", "list", "--server", f"unix:{path}"], capture_output=True, check=False)
        self.assertIn(f"cannot connect to unix:{path}: Permission denied", done.stderr.decode())

    def test_idle_connections_are_evicted_oldest_first(self):
        for port, path in self.heads:
            idle = [self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=20)) for _ in range(200)]
            request = f"HEAD {path} HTTP/1.1\r\n{HOST}\r\n".encode()
            idle[-1].sendall(request)
            self.assertIn(b" 200 OK", idle[-1].recv(4096))
            self.assertEqual(idle[0].recv(1), b"")
        with socket.socket(socket.AF_UNIX) as local:
            local.connect(f"{self.daemon.data}/sluice.sock")
            local.sendall(f"GET /health HTTP/1.1\r\n{HOST}\r\n".encode())
            self.assertIn(b" 200 OK", local.recv(4096))


if __name__ == "__main__":
    main()
