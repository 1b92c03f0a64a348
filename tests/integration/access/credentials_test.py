# SPDX-License-Identifier: Apache-2.0
"""TLS, key rotation, the listeners and the CLI, on one daemon."""
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
from unittest import mock

from tests.support.access import ADMIN, METRICS, TLS, VIEWER, WRONG, add_http, edit_config, https, make_certificate, make_keys, plain, secure, send, start
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import SOURCE, main

TOPICS, WHOAMI = "GET /api/v1/topics", "GET /api/v1/whoami"


class Credentials(ClusterTest):
    def setUp(self):
        self.node = self.nodes[0]
        self.root = self.node.root

    def test_request_headers(self):
        secure(self.node)
        start(self.node)
        with https(self.node) as api:
            for header in (f"bearer {ADMIN}", f"BEARER   {ADMIN} "):
                self.assertEqual(send(api, WHOAMI, Authorization=header).body, {"auth_required": True, "role": "admin", "key_name": "ops"})
            for header in ("", "Bearer", ADMIN, f"Basic {ADMIN}", f"Bearer {ADMIN[:-1]}", f"Bearer {ADMIN}0", f"Bearer {ADMIN.upper()}"):
                self.assertEqual(send(api, WHOAMI, Authorization=header).body, {"auth_required": True, "role": None, "key_name": None})
            self.assertEqual(send(api, TOPICS, ADMIN, authorization=f"Bearer {VIEWER}").status, 401)
            for host, status in {"a.sluice.test:443": 200, "192.0.2.7": 200, "[2001:db8::1]:1": 200, "other.test": 421, "192.0.2.7.test": 421}.items():
                self.assertEqual(send(api, TOPICS, ADMIN, Host=host).status, status, host)
            reply = send(api, "POST /api/v1/topics", ADMIN, '{"name": "s/t"}', Origin=f"https://127.0.0.1:{self.node.port()}")
            self.assertEqual((reply.status, reply.headers["Access-Control-Allow-Origin"]), (201, None))
            self.assertEqual(send(api, "POST /api/v1/topics/s/t/records", WRONG, "x" * 8_000_000).status, 401)
            self.assertIn("\ufffd", send(api, "GET /api/v1/topics?%ff=1&%ff=2", ADMIN).body["detail"])
        with plain(self.node) as api, plain(self.node, "metrics") as metrics:
            self.assertIn("use https://", send(api, TOPICS).body["detail"])
            self.assertEqual(send(metrics, "GET /metrics", Host="other.test").status, 421)

    def test_white_space_after_a_key_is_ignored(self):
        add_http(self.node, make_keys(self.node))
        (self.root / "admin.key").write_text("short" + " " * 20)
        self.assertIn("16", self.node.cli("check", code=5))
        (self.root / "admin.key").write_text(ADMIN + " \t\r\n\n")
        start(self.node)
        for variables in ({"SLUICE_API_KEY_FILE": "admin.key"}, {"SLUICE_API_KEY": ADMIN + " \n"}):
            with mock.patch.dict(os.environ, variables):
                self.node.cli("topic", "list", "--server", f"http://127.0.0.1:{self.node.port()}")

    def test_the_curl_example_of_the_security_guide(self):
        secure(self.node)
        start(self.node)
        (self.root / "ops.key").write_text(ADMIN + "\n")
        example = re.search(r"^curl [^`]+", (SOURCE / "docs/guides/security.md").read_text(), re.MULTILINE)[0]
        variables = {"PATH": os.environ["PATH"], "SLUICE_SERVER": f"https://127.0.0.1:{self.node.port()}"}
        subprocess.run(["sh", "-c", example], cwd=self.root, env=variables, check=True, capture_output=True, timeout=60)
        self.assertIn("shop/orders", self.node.cli("topic", "list"))

    def test_stalled_anonymous_clients_do_not_block_others(self):
        add_http(self.node, make_keys(self.node))
        start(self.node)
        with contextlib.ExitStack() as stack, plain(self.node) as api:
            for _ in range(130):
                client = stack.enter_context(socket.create_connection(("127.0.0.1", self.node.port()), timeout=60))
                client.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n")
                self.assertIn(b"100 Continue", client.recv(100))
            self.assertEqual(send(api, TOPICS, VIEWER).status, 200)

    def test_key_rotation_applies_to_open_connections(self):
        keys = make_keys(self.node)
        start(self.node)
        with plain(self.node) as api:
            def accepted():
                return [key for key in (None, ADMIN, WRONG) if send(api, TOPICS, key).status == 200]

            self.assertEqual(send(api, WHOAMI).body, {"auth_required": False, "role": "admin", "key_name": None})
            add_http(self.node, keys.replace("read_only", "readonly"))
            self.assertIn("still requires no key", self.node.cli("reload", code=5))
            edit_config(self.node, "readonly", "read_only")
            self.node.cli("reload")
            self.assertEqual(accepted(), [ADMIN])
            (self.root / "admin.key").write_text(f"\ufeff{WRONG}\r\n")
            self.node.cli("reload", "--dry-run")
            self.assertEqual(accepted(), [ADMIN])
            self.node.process.send_signal(signal.SIGHUP)
            eventually(lambda: accepted() == [WRONG], "the new key")
            (self.root / "admin.key").unlink()
            self.assertRegex(self.node.cli("reload", code=5), "previous API keys .* stay in use.*admin.key")
            self.assertEqual(accepted(), [WRONG])
            edit_config(self.node, keys, METRICS)
            self.assertRegex(self.node.cli("reload"), "(?s)restart the daemon.*no API keys are left")
            self.assertEqual(accepted(), [])

    def test_certificate_renewal(self):
        secure(self.node)
        edit_config(self.node, "[plugins]", '[reload]\ninterval = "50ms"\n[plugins]')
        start(self.node)
        make_certificate(self.node, "next")
        (self.root / "next.key").rename(self.root / "tls.key")
        eventually(lambda: "the previous certificate stays in use" in self.node.log(), "the warning about the mismatch")
        (self.root / "admin.key").write_text(WRONG)
        self.assertIn("http.tls.key_file", self.node.cli("reload", code=5))
        with https(self.node) as old:
            self.assertEqual(send(old, TOPICS, ADMIN).status, 401, "a bad certificate must not delay a revocation")
            (self.root / "next.crt").rename(self.root / "tls.crt")

            def renewed():
                with https(self.node) as new:
                    return send(new, TOPICS, VIEWER).status == 200
            eventually(renewed, "the new certificate")
            self.assertEqual(send(old, TOPICS, VIEWER).status, 200)

    def test_cli_over_https(self):
        secure(self.node)
        start(self.node)
        cli, url = self.node.cli, f"https://127.0.0.1:{self.node.port()}"
        remote = ["--server", url, "--ca-file", "tls.crt", "--api-key-file", "client.key"]
        (self.root / "client.key").write_text(ADMIN + "\r\n", encoding="utf-16")
        cli("topic", "create", "s/t", *remote)
        payload = "0123456789" * 120_000
        cli("produce", "s/t", *remote, stdin=json.dumps({"payload": payload}) + "\n")
        self.assertIn("--ca-file", cli("topic", "list", "--server", url, code=1))
        self.assertIn("http.untrusted_server", cli("topic", "list", "--server", url.replace("127.0.0.1", "localhost"), *remote[2:], code=1))
        self.assertIn("--api-key-file", cli("topic", "list", *remote[:4], code=1))
        with mock.patch.dict(os.environ, SLUICE_SERVER=url, SLUICE_CA_FILE="tls.crt", SLUICE_API_KEY=VIEWER):
            self.assertTrue(payload in cli("consume", "s/t"))
            self.assertIn("'viewer' is read-only", cli("topic", "create", "s/u", code=1))
            cli("topic", "create", "s/u", "--config", "sluice.toml")
        (self.root / "client.key").write_text(f"{ADMIN}\n{VIEWER}\n")
        self.assertIn("must be one line", cli("topic", "list", *remote, code=1))

    def test_tcp_can_be_switched_off(self):
        add_http(self.node, "tcp = false\n" + METRICS)
        self.node.cli("topic", "list", code=4)
        start(self.node)
        self.node.cli("topic", "create", "s/t")
        listening = subprocess.check_output(["ss", "-Hltnp"], text=True).splitlines()
        self.assertEqual([line.split()[3] for line in listening if f"pid={self.node.process.pid}," in line], [f"127.0.0.1:{self.node.port('metrics')}"])
        self.assertFalse((self.node.data / "http.port").exists())

    def test_check_explains_unsafe_settings(self):
        make_certificate(self.node)
        subprocess.run(["openssl", "pkey", "-in", "tls.key", "-aes128", "-passout", "pass:secret", "-out", "locked.key"], cwd=self.root, check=True)
        key = f'[[http.api_keys]]\nname = "a"\nrole = "admin"\nkey = "{ADMIN}"\n'
        cluster = '[cluster]\nname = "c"\nnode = "n"\nmembers = [{ name = "n", address = "127.0.0.1:7401" }]\n'
        for settings, message in [
            ('address = "0.0.0.0:0"\n' + key, "without TLS"),
            ('address = "[::]:0"\n' + TLS, "without an API key"),
            ('metrics_address = "127.0.0.1:8090"', "different ports"),
            (key + key, "(?s)same `name`.*same `key`"),
            (key.replace(ADMIN, "short"), "has 5 characters"),
            (key.replace(ADMIN, ADMIN + " x"), "contains a space"),
            (key.replace('role = "admin"', ""), "role` is required"),
            (key + cluster, "`cluster.secret` is required"),
            ("tcp = false\n" + cluster, "`cluster.secret` is required"),
            ('tls.key_file = "tls.key"', "requires `http.tls.cert_file`"),
            ('tls.cert_file = "none.crt"', "none.crt.*No such file"),
            (TLS.replace("tls.key", "locked.key"), "unencrypted private key"),
        ]:
            with self.subTest(message):
                (self.root / "sluice.toml").write_text('data_dir = "data"\n[http]\n' + settings)
                output = self.node.cli("check", code=5)
                self.assertRegex(output, message)
                self.assertNotIn(ADMIN, output)
        self.assertIn("http.tls", self.node.cli("run", code=1))


if __name__ == "__main__":
    main()
