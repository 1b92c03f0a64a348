# SPDX-License-Identifier: Apache-2.0
"""webhook_source with real senders: encodings, gzip, signatures and TLS."""

import base64
import bz2
import gzip
import hmac
import http.client
import socket
import ssl
import subprocess

from tests.integration.control.http_fixture import HttpConnectorTest
from tests.support.certificates import make_certificate
from tests.support.command_line import main

GZIP = {"Content-Encoding": "gzip"}
TEXT = '{"name":"Zoë"}\n{"id":18446744073709551617}'
CLEAN = TEXT.encode()


class WebhookInputTest(HttpConnectorTest):
    def post(self, body, headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        self.addCleanup(connection.close)
        connection.request("POST", "/in", body, headers or {})
        response = connection.getresponse()
        return f"{response.status} {response.read().decode().strip()}"

    def assert_stores(self, payloads, body, headers=None):
        before = len(self.payloads())
        self.assertEqual(self.post(body, headers), "200 stored")
        self.assertEqual(self.payloads()[before:], payloads, (body, headers))

    def test_saved_text_gives_the_same_lines_as_clean_text(self):
        self.start_webhook('mode = "ndjson"')
        lines = CLEAN.splitlines()
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"):
            body = TEXT.replace("\n", "\r\n\r\n").encode(encoding)
            self.assert_stores(lines, body)
            self.assert_stores(lines, gzip.compress(body), GZIP)
        for encoding in ("latin-1", "utf-8"):
            self.assert_stores(lines, TEXT.encode(encoding), {"Content-Type": 'text/plain; charset="ISO-8859-1"'})
        self.assert_stores(lines, bytes(4096) + CLEAN)
        self.assert_stores(lines, iter([CLEAN[:30], CLEAN[30:]]))
        self.assert_stores(lines, gzip.compress(CLEAN[:9]) + gzip.compress(CLEAN[9:]), {"Content-Encoding": "X-GZIP"})
        self.assert_stores([], b"")

    def test_individual_mode_converts_only_text(self):
        self.start_webhook()
        for body in (TEXT.encode("utf-8-sig"), TEXT.encode("utf-16")):
            self.assert_stores([CLEAN], body, {"Content-Type": "application/json"})
            self.assert_stores([body], body, {"Content-Type": "application/octet-stream"})
        packed = gzip.compress(CLEAN)
        self.assert_stores([CLEAN], packed, GZIP)
        self.assert_stores([packed], packed, {"Content-Type": "application/gzip"})

    def test_a_configured_encoding_applies_to_every_body(self):
        self.start_webhook('encoding = "windows-1252"')
        self.assert_stores([CLEAN], TEXT.encode("cp1252"))

    def test_an_unreadable_body_is_rejected_whole_with_its_cause(self):
        self.start_webhook('mode = "ndjson"\nmax_decompressed_body = "1KiB"\nqueue_records = 10')
        self.assertRegex(self.post(gzip.compress(CLEAN)), "^415 .*gzip.*Content-Encoding")
        self.assertRegex(self.post(bz2.compress(CLEAN)), "^415 .*bzip2")
        self.assertRegex(self.post(gzip.compress(CLEAN)[:-4], GZIP), "^400 cannot decompress")
        self.assertRegex(self.post(CLEAN, GZIP), "^400 cannot decompress")
        self.assertRegex(self.post(gzip.compress(b"x" * 1025), GZIP), "^413 .*max_decompressed_body")
        self.assertRegex(self.post(b"x\n" * 11), "^413 .*queue_records")
        self.assertEqual(self.payloads(), [])
        self.assert_stores([b"x" * 1024], gzip.compress(b"x" * 1024), GZIP)

    def test_signatures_cover_the_body_as_sent(self):
        body = gzip.compress(CLEAN)
        for algorithm in ("sha1", "sha256", "sha512"):
            self.daemon.write("daemon.log", "")
            self.start_webhook(f'signature = {{ header = "X-Sig", secret = "hush-hush", algorithm = "{algorithm}" }}')
            digest = hmac.digest(b"hush-hush", body, algorithm)
            for good in (f"{algorithm}={digest.hex()}", digest.hex().upper(), base64.b64encode(digest)):
                self.assert_stores([CLEAN], body, {**GZIP, "X-Sig": good})
            for bad in ("", f"{algorithm}=", digest.hex()[:-2], hmac.digest(b"other", body, algorithm).hex()):
                self.assertRegex(self.post(body, {**GZIP, "X-Sig": bad}), "^403 .*X-Sig")
            self.assertRegex(self.post(body), "^403")
            self.assertRegex(self.post(b"changed", {"X-Sig": digest.hex()}), "^403")
            self.assertEqual(self.daemon.stop(), 0)

    def test_https_serves_others_while_a_handshake_hangs(self):
        cert, key = make_certificate(self.daemon.root, "server", "hush-hush")
        self.start_webhook(f'max_connections = 1\ntls = {{ cert_file = "{cert}", key_file = "{key}", key_password = "hush-hush" }}')
        self.enterContext(socket.create_connection(("127.0.0.1", self.port)))
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=ssl.create_default_context(cafile=cert))
        self.addCleanup(connection.close)
        for body, status in ((b"one", 200), (b"x" * 20_000_000, 413), (b"y" * 100_000, 200)):
            connection.request("POST", "/in", body)
            response = connection.getresponse()
            self.assertEqual(response.status, status, response.read())
        self.assertEqual(self.payloads(), [b"one", b"y" * 100_000])
        self.assertEqual(self.daemon.stop(), 0)

    def test_mutual_tls_admits_only_trusted_senders(self):
        server, client, stranger = (make_certificate(self.daemon.root, name) for name in ("server", "client", "stranger"))
        self.start_webhook(f'tls = {{ cert_file = "{server[0]}", key_file = "{server[1]}", client_ca_file = "{client[0]}" }}')
        for identity in (None, stranger, client):
            command = ["curl", "-sSf", "--noproxy", "*", "--cacert", server[0], "-H", "Expect: 100-continue", "-d", "hello", self.url]
            command += ["--cert", identity[0], "--key", identity[1]] if identity else []
            done = subprocess.run(command, capture_output=True, check=False, timeout=60)
            self.assertEqual(done.returncode == 0, identity is client, done.stderr)
        self.assertEqual(self.payloads(), [b"hello"])

    def test_an_unusable_key_is_named(self):
        cert, _ = make_certificate(self.daemon.root, "server", "hush-hush")
        make_certificate(self.daemon.root, "other")
        for name in ("server", "other", "missing"):
            self.connector(name, "webhook_source", f'port = 0\ntls = {{ cert_file = "{cert}", key_file = "{self.daemon.root}/{name}.key" }}')
        self.daemon.start()
        self.assertRegex(self.error("server")["text"], r"tls\.key_file .*/server\.key")
        self.assertRegex(self.error("other")["text"], r"other\.key: .*match")
        self.assertRegex(self.error("missing")["text"], r"missing\.key: No such file")


if __name__ == "__main__":
    main()
