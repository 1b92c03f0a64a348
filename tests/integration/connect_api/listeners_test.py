# SPDX-License-Identifier: Apache-2.0
"""The access rule that Connect's API, the registry and Sluice's own API share."""
import contextlib
import http.client
import socket
import ssl
import unittest

from tests.support import access
from tests.support.access import ADMIN, TLS, WRITER, WRONG, add_http, add_limited_keys, edit_config, make_certificate, make_keys, plain, send
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, call, file_sink, file_source
from tests.support.daemon import Daemon
from tests.support.schema_registry import REGISTRY
from tests.support.waiting import wait_for

# A read, and a change that an admin gets 404 for.
ROUTES = {"connect": ("GET /connectors", "DELETE /connectors/a"), "registry": ("GET /subjects", "DELETE /subjects/a"),
          "http": ("GET /api/v1/topics", "DELETE /api/v1/definitions/a")}
READ_ONLY = 'anonymous_role = "read_only"\n'


class Listeners(unittest.TestCase):
    def create(self, settings):
        self.daemon = self.enterContext(Daemon(BUILD, settings=settings))
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        return self.daemon

    def statuses(self, listener, key=None, **headers):
        with plain(self.daemon, listener) as connection:
            return [send(connection, route, key, **headers).status for route in ROUTES[listener]]

    def test_a_client_without_a_login_gets_the_anonymous_role(self):
        add_http(self.create(CONNECT_API + READ_ONLY + REGISTRY + READ_ONLY), READ_ONLY)
        self.daemon.start()
        for listener in ROUTES:
            self.assertEqual([self.statuses(listener, key) for key in (None, ADMIN)], [[200, 401]] * 2, listener)
            hosts = "kafka_connect-1:8083", "192.0.2.1", "rebound.test", "rebound."
            self.assertEqual([self.statuses(listener, Host=host)[0] for host in hosts], [200, 200, 421, 421], listener)
        for listener in "connect", "registry":
            self.assertEqual(self.statuses(listener, Origin="http://localhost"), [403, 403])
        self.daemon.stop()
        add_http(self.daemon, make_keys(self.daemon))
        self.daemon.start()
        for listener in ROUTES:
            self.assertEqual([self.statuses(listener, key) for key in (None, WRONG, ADMIN)], [[200, 401], [401, 401], [200, 404]], listener)

    def test_busy_clients_without_a_login_cannot_lock_out_a_key(self):
        add_http(daemon := self.create(CONNECT_API + READ_ONLY), make_keys(daemon))
        port = daemon.start().port("connect")
        for _ in range(128):  # the listener's limit
            client = self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=60))
            client.sendall(b"GET /connectors HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n")
            self.assertIn(b"100 Continue", client.recv(100))
        self.assertEqual(self.statuses("connect", ADMIN), [200, 404])

    def test_an_open_listener_opens_no_other_and_takes_no_key_in_plaintext(self):
        daemon = self.create(CONNECT_API.replace("127.0.0.1", "0.0.0.0") + READ_ONLY + REGISTRY)
        add_http(daemon, make_keys(daemon))
        daemon.start()
        self.assertEqual([self.statuses(listener)[0] for listener in ROUTES], [200, 401, 401])
        self.assertEqual(self.statuses("registry", ADMIN, Host="registry")[0], 421)
        self.assertEqual(self.statuses("connect", ADMIN), [403, 403])

    def test_plaintext_beyond_loopback_needs_the_anonymous_role(self):
        daemon = self.create(REGISTRY + "tls = true\n")
        self.assertIn("`registry_api.tls` requires a certificate", daemon.output("check"))
        make_certificate(daemon)
        add_http(daemon, TLS + f'api_keys = [{{ name = "ops", role = "admin", key = "{ADMIN}" }}]\n')
        edit_config(daemon, REGISTRY + "tls = true", REGISTRY.replace("127.0.0.1", "0.0.0.0") + "tls = false")
        self.assertIn("set `registry_api.anonymous_role`", daemon.output("check"))

    def test_connects_api_has_tls_when_it_is_the_only_port(self):
        make_certificate(daemon := self.create(CONNECT_API))
        add_http(daemon, TLS + "tcp = false\n")
        context = ssl.create_default_context(cafile=daemon.root / "tls.crt")
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", daemon.start().port("connect"), context=context, timeout=60)) as connection:
            self.assertEqual(send(connection, "GET /connectors").body, [])

    def test_avro_converter_trusts_the_daemons_certificate_or_a_pem_store(self):
        daemon = self.create(f'{CONNECT_API}tls = false\nanonymous_role = "admin"\n{REGISTRY}[definitions]\nallowed_paths = ["files"]')
        (files := daemon.root / "files").mkdir()
        make_certificate(daemon)
        add_http(daemon, TLS + make_keys(daemon))
        add_limited_keys(daemon)
        daemon.write("files/ca.pem", daemon.read("tls.crt"))
        daemon.write("files/in.txt", "a\n")
        daemon.start().post("reload")  # it must not turn TLS on for Connect's API
        avro = {"value.converter": "AvroConverter", "value.converter.schema.registry.url": f"https://127.0.0.1:{daemon.port('registry')}",
                "value.converter.basic.auth.credentials.source": "USER_INFO", "value.converter.basic.auth.user.info": f"writer:{WRITER}"}
        call(daemon, "PUT /connectors/in/config", file_source(files / "in.txt", "lines") | avro)
        store = "value.converter.schema.registry.ssl.truststore."
        sink = file_sink(files / "out.txt", "lines") | avro | {store + "location": str(files / "ca.pem"), store + "type": "PEM"}
        for change, problem in ({store + "type": "JKS"}, "no Java key stores"), ({store + "location": str(daemon.root / "tls.crt")}, "allowed_paths"):
            with self.assertRaisesRegex(AssertionError, problem):
                call(daemon, "PUT /connectors/out/config", sink | change)
        call(daemon, "PUT /connectors/out/config", sink)
        wait_for(lambda: daemon.read("files/out.txt") == "a\n", "the line", tolerate=(OSError,))


if __name__ == "__main__":
    access.set_up_private_network()
    main()
