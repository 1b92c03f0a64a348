# SPDX-License-Identifier: Apache-2.0
"""http_sink in the daemon: trusted CAs, client certificates, a real proxy, and responses that break off."""

import http.server
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import threading
from unittest import mock

from tests.integration.control.http_fixture import HttpConnectorTest
from tests.support.certificates import make_certificate
from tests.support.command_line import PROGRAM, main
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

OK = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
TRUNCATED = b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n[{}]"


class ScriptedHandler(http.server.BaseHTTPRequestHandler):
    """Sends the server's `responses` in turn, then OK."""

    def do_HEAD(self):
        self.wfile.write(OK)

    def do_POST(self):
        self.server.bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.wfile.write(next(self.server.responses, OK))


class HttpSinkTest(HttpConnectorTest):
    def serve(self, responses=(), identity=None, client_ca=None):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), ScriptedHandler)
        server.bodies, server.responses = [], iter(responses)
        server.url = f"{'https' if identity else 'http'}://127.0.0.1:{server.server_port}/"
        if identity:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=client_ca)
            context.load_cert_chain(*identity)
            context.verify_mode = ssl.CERT_REQUIRED if client_ca else ssl.CERT_NONE
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def sink(self, key, url, settings=""):
        self.connector(key, "http_sink", f'url = "{url}"\nconnect.max_attempts = 1\n{settings}')

    def produce(self, key):
        wait_for(lambda: self.status(key)["state"] == "running", f"running {key}", 60)
        self.assertEqual(self.daemon.http_post(f"/api/v1/topics/test/{key}/records", '{"payload":"hello"}')[0], 200)

    def deliver(self, key):
        self.produce(key)
        wait_for(lambda: self.status(key)["partitions"][0]["accounting"]["delivered"] == 1, f"delivery by {key}", 60)

    def start_proxy(self):
        port = reserve_port()
        self.daemon.write("proxy.conf", f"Listen 127.0.0.1\nPort {port}\nBasicAuth user password\n")
        proxy = self.enterContext(subprocess.Popen(["tinyproxy", "-d", "-c", f"{self.daemon.root}/proxy.conf"], stdout=subprocess.DEVNULL))
        self.addCleanup(proxy.kill)
        wait_for(lambda: f":{port:04X} 00000000:0000 0A" in pathlib.Path("/proc/net/tcp").read_text(), "listening proxy", 30)
        return port

    def test_only_an_unknown_result_is_sent_again(self):
        cases = {
            "cut_body": ([TRUNCATED], "", 1),
            "cut_items": ([TRUNCATED, TRUNCATED.replace(b"100", b"4")], 'mode = "ndjson"\nitems.error = "/error"', 2),
            "cut_headers": ([b"HTTP/1.1 200 OK\r\nServer: x\r\n", b"HTTP/1.1 200 OK\r\nContent-Ty"], "", 3),
            "only_interim": ([b"HTTP/1.1 100 Continue\r\n\r\n"], "", 2),
            "conflict": ([b"", OK.replace(b"200 OK", b"409 Conflict")], "", 3),
        }
        servers = {key: self.serve(responses) for key, (responses, _, _) in cases.items()}
        for key, (_, settings, _) in cases.items():
            self.sink(key, servers[key].url, settings)
        self.daemon.start()
        for key, (_, _, requests) in cases.items():
            self.deliver(key)
            self.assertEqual(len(servers[key].bodies), requests, key)

    def test_ca_file_replaces_the_system_cas(self):
        store = f"{self.daemon.root}/certs"
        os.mkdir(store)
        public, private = make_certificate(store, "public"), make_certificate(self.daemon.root, "private")
        subprocess.run(["openssl", "rehash", store], check=True)
        shutil.copy(public[0], f"{store}/ca-certificates.crt")
        server = self.serve(identity=public)
        self.sink("default", server.url)
        self.sink("pinned", server.url, f'ca_file = "{private[0]}"')
        # In a private mount namespace the test's CA is a system CA.
        wrapper = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', store]
        done = subprocess.run([*wrapper, PROGRAM, "doctor", "--json", "--config", self.daemon.config], stdout=subprocess.PIPE, check=False)
        checks = {row["check"]: row for row in json.loads(done.stdout)["checks"]}
        self.assertEqual(checks["connector default"]["result"], "ok", checks)
        self.assertRegex(checks["connector pinned"]["detail"], "self.signed certificate")

    def test_client_certificates(self):
        identity, client = make_certificate(self.daemon.root, "server"), make_certificate(self.daemon.root, "client", "hush-hush")
        server = self.serve(identity=identity, client_ca=client[0])
        files = f'ca_file = "{identity[0]}"\ncert_file = "{client[0]}"\nkey_file = "{client[1]}"\n'
        self.sink("good", server.url, files + 'key_password = "hush-hush"')
        self.sink("no_password", server.url, files)
        self.sink("anonymous", server.url, f'ca_file = "{identity[0]}"')
        self.daemon.start()
        self.deliver("good")
        self.assertIn("key_password", self.error("no_password")["hint"])
        self.assertEqual(self.error("anonymous")["scope"], "connector")

    def test_tls_files_are_relative_to_the_connector_file(self):
        identity = make_certificate(f"{self.daemon.root}/connectors.d", "own")
        files = 'cert_file = "own.pem"\nkey_file = "own.key"\n'
        self.sink("out", self.serve(identity=identity, client_ca=identity[0]).url, f'{files}ca_file = "own.pem"')
        self.start_webhook(f'[plugin_config.tls]\n{files}client_ca_file = "own.pem"')
        self.assertRegex(self.url, "^https:")
        self.deliver("out")

    def test_check_rejects_what_run_would_reject(self):
        self.sink("no_scheme", "127.0.0.1/in")
        self.sink("header", "http://127.0.0.1/", r'headers.X-Token = "first\r\nsecond"')
        self.connector("hook", "webhook_source", 'port = 0\naddress = "localhost"')
        code, out, err = self.daemon.run("check")
        self.assertNotEqual(code, 0)
        for cause in ("must start with http://", "X-Token has a line break", "is not an IP address"):
            self.assertIn(cause, out + err)

    def test_why_shows_the_connect_attempt(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}/"
        self.connector("out", "http_sink", f'url = "{url}"\nconnect = {{ base_delay = "1m", max_delay = "1m" }}')
        self.daemon.start()
        wait_for(lambda: self.status("out")["connect_attempts"] == 1, "failed attempt", 30)
        why = self.daemon.run("connector", "why", "out")[1]
        for part in ("Connection refused", "attempt", "next retry"):
            self.assertIn(part, why)
        self.assertNotIn("(past)", why)

    def test_recovery_is_logged_once_and_why_marks_the_error_as_past(self):
        for key, status in (("record", b"503 Unavailable"), ("connector", b"401 Unauthorized")):
            self.sink(key, self.serve([OK.replace(b"200 OK", status)] * 2).url)
        self.daemon.start()
        for key in ("record", "connector"):
            self.deliver(key)
            self.produce(key)
            wait_for(lambda key=key: self.status(key)["partitions"][0]["accounting"]["delivered"] == 2, "second delivery", 60)
            self.assertRegex(self.daemon.run("why", key)[1], r"(?m)^last error +\(past\) POST ")
            wait_for(lambda key=key: f"[{key}] recovered" in self.daemon.read("daemon.log"), "log line about the recovery", 30)
            self.assertEqual(self.daemon.read("daemon.log").count(f"[{key}] recovered"), 1)

    def test_proxy(self):
        port = self.start_proxy()
        identity = make_certificate(self.daemon.root, "server")
        servers = {"plain": self.serve(), "tunnel": self.serve(identity=identity)}
        common = f'ca_file = "{identity[0]}"\nprobe = "none"\n'
        for key, server in servers.items():
            self.sink(key, server.url, common + f'proxy = "http://user:password@127.0.0.1:{port}"')
            self.sink(f"{key}_denied", server.url, common + f'proxy = "http://127.0.0.1:{port}"')
        with mock.patch.dict(os.environ, no_proxy="*"):
            self.daemon.start()
        for key, server in servers.items():
            self.deliver(key)
            self.produce(f"{key}_denied")
            error = self.error(f"{key}_denied")
            self.assertEqual(error["scope"], "connector", error)
            self.assertIn("407", error["text"])
            self.assertIn("`proxy` setting", error["hint"])
            self.assertEqual(server.bodies, [b"hello"])


if __name__ == "__main__":
    main()
