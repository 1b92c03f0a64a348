# SPDX-License-Identifier: Apache-2.0
"""Several Kafka listeners on one daemon: their security, their advertised addresses and their configuration."""
import secrets
import socket
import ssl
import struct
import unittest

from confluent_kafka import KafkaError

from tests.support.access import TLS, add_http, edit_config, make_certificate
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, kcat
from tests.support.kafka_wire import Wire, batch, records, sized, string
from tests.support.ports import reserve_port

SECRET = secrets.token_hex(16)
KEYS = f'api_keys = [{{ name = "ops", role = "admin", key = "{SECRET}" }}]\n'
ALL_TOPICS = struct.pack(">i", -1)
RECORD = batch(records([b"v"]), 1)
DENIED = KafkaError.TOPIC_AUTHORIZATION_FAILED


def named(name, settings="", address="127.0.0.1:0"):
    return f'[kafka_api.listeners.{name}]\naddress = "{address}"\n{settings}\n'


def advertised(wire):
    response = wire.call(3, 1, ALL_TOPICS)
    response.take("ii")
    return response.string(), response.take("i")[0]


def log_in(wire):
    """Returns the first error code."""
    return wire.call(17, 1, string("PLAIN")).take("h")[0] or wire.call(36, 0, sized(f"\0ops\0{SECRET}".encode())).take("h")[0]


class Listeners(unittest.TestCase):
    def start(self, settings, http_settings=""):
        self.daemon = self.enterContext(Daemon(BUILD, settings=settings, http_settings='tcp = false\nsocket = "api.sock"\n' + http_settings))
        self.daemon.api_socket = self.daemon.root / "api.sock"
        self.daemon.config.chmod(0o600)
        make_certificate(self.daemon, hosts="DNS:*.sluice.test,DNS:localhost,DNS:broker,IP:127.0.0.3")
        self.daemon.start()
        self.daemon.post("topics", name="kafka/t")

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def listeners(self):
        return {row["name"]: row for row in self.daemon.get("nodes")["nodes"][0]["kafka_listeners"]}

    def connect(self, name):
        host, port = self.listeners()[name]["address"].replace("0.0.0.0", "127.0.0.1").split(":")
        return self.enterContext(Wire(int(port), host))

    def connect_with_tls(self, name, server_name=None):
        context = ssl.create_default_context(cafile=self.daemon.root / "tls.crt")
        context.check_hostname = server_name is not None
        wire = self.connect(name)
        wire.socket = context.wrap_socket(wire.socket, server_hostname=server_name)
        return wire

    def test_each_listener_has_its_own_security(self):
        self.start(LISTENER + named("viewer", 'tls = false\nanonymous_role = "read_only"', "0.0.0.0:0") +
                   named("login", "tls = false\nallow_plaintext_login = true", "0.0.0.0:0") +
                   named("both", 'anonymous_role = "read_only"'), KEYS + TLS)
        for closed in self.connect_with_tls("default"), self.connect("login"):
            closed.send(3, 1, ALL_TOPICS)
            self.assertTrue(closed.is_closed())

        viewer, both, login = self.connect("viewer"), self.connect_with_tls("both"), self.connect("login")
        self.assertEqual([wire.produce("t", RECORD)[0] for wire in (viewer, both)], [DENIED, DENIED])
        self.assertEqual([log_in(wire) or wire.produce("t", RECORD) for wire in (both, login)], [(0, 0), (0, 1)])
        self.assertEqual(log_in(self.connect("viewer")), KafkaError.ILLEGAL_SASL_STATE)
        self.daemon.wait_for_log("on the listener viewer: it uses SASL, but the listener has neither `tls` nor `allow_plaintext_login`")
        login.call(3, 1, struct.pack(">i", 1) + string("fresh"))
        self.assertRegex(self.daemon.log(), r"fresh by \S+ with key 'ops': ok \(listener=login\)")

        status = self.daemon.cli("status")
        for line in (r"kafka +\S+, TLS, SASL", r"kafka viewer +\S+, plaintext, anonymous as read_only", r"kafka login +\S+, plaintext, SASL",
                     r"kafka both +\S+, TLS, SASL, anonymous as read_only"):
            self.assertRegex(status, f"(?m)^{line}$")

        edit_config(self.daemon, SECRET, secrets.token_hex(16))
        edit_config(self.daemon, 'tls = false\nanonymous_role = "read_only"', 'tls = false\nanonymous_role = "admin"')
        self.assertIn("`kafka_api.listeners.viewer.anonymous_role`", self.daemon.cli("reload"))
        self.assertTrue(both.is_closed() and login.is_closed())
        self.assertEqual((viewer.list_offset("t", -1)[2], viewer.produce("t", RECORD)[0]), (2, DENIED))
        self.assertEqual(self.listeners()["viewer"]["anonymous_role"], "read_only")

    def test_the_first_key_closes_only_the_listener_without_a_role(self):
        self.start(LISTENER + named("open", 'anonymous_role = "read_write"'))
        implicit, explicit = self.connect("default"), self.connect("open")
        self.assertEqual([wire.produce("t", RECORD)[0] for wire in (implicit, explicit)], [0, 0])
        self.assertEqual([row["anonymous_role"] for row in self.listeners().values()], ["admin", "read_write"])
        add_http(self.daemon, KEYS)
        self.daemon.post("reload")
        self.assertTrue(implicit.is_closed())
        self.assertEqual(explicit.produce("t", RECORD)[0], 0)
        self.assertEqual([row["anonymous_role"] for row in self.listeners().values()], [None, "read_write"])

    def test_listeners_share_the_connection_limit_and_the_metrics(self):
        self.start(LISTENER + "max_connections = 2\n" + named("other", 'advertised_address = "[::1]:7"', f"127.0.0.1:{reserve_port()}"))
        self.assertEqual(advertised(self.connect("default")), ("127.0.0.1", self.daemon.port("kafka")))
        self.assertEqual(advertised(self.connect("other")), ("::1", 7))
        self.assertTrue(self.connect("other").is_closed())
        self.assertIn("\nsluice_kafka_api_connections 2\n", self.daemon.request("GET", "/metrics"))

        self.assertRegex(self.daemon.output("doctor"), "Kafka port other .* in use by the running daemon")
        with socket.create_server(("127.0.0.1", 0)) as foreign:
            edit_config(self.daemon, "[http]", named("taken", address=f"127.0.0.1:{foreign.getsockname()[1]}") + "[http]")
            self.assertRegex(self.daemon.output("doctor"), "Kafka port taken .* in use by another process")

    def test_a_web_page_cannot_send_a_request(self):
        self.start(named("only", 'anonymous_role = "admin"'))
        self.assertEqual(self.daemon.port("kafka"), 0)
        request = sized(struct.pack(">hhi", 3, 1, 1) + string("page") + struct.pack(">i", 1) + string("planted"))
        for start in b"POST / HTTP/1.1\r\n\r\n", b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n", b"OPTIONS / HTTP/1.1\r\n\r\n", b"\x16\3\1\0":
            wire = self.connect("only")
            wire.socket.sendall(start + request)
            self.assertTrue(wire.is_closed())
        self.daemon.wait_for_log("it sent an HTTP request")
        self.assertNotIn("planted", self.daemon.cli("topic", "list"))

    def test_a_tls_client_is_told_a_host_in_the_certificate(self):
        self.start(LISTENER + named("short", address="127.0.0.2:0") + named("numeric", address="127.0.0.3:0"), TLS)
        for listener, server_name, expected in [("default", "a.sluice.test", "a.sluice.test"), ("default", None, "localhost"),
                                                ("short", None, "broker"), ("numeric", None, "127.0.0.3")]:
            self.assertEqual(advertised(self.connect_with_tls(listener, server_name))[0], expected)
        kcat(f"localhost:{self.daemon.port('kafka')}", "-P", "-t", "t", "-Xsecurity.protocol=SSL", f"-Xssl.ca.location={self.daemon.root}/tls.crt",
             "-Xssl.endpoint.identification.algorithm=https", stdin=b"v\n")

        self.assertIn(" 0 warning(s)", self.daemon.cli("check"))
        edit_config(self.daemon, LISTENER, LISTENER + 'advertised_address = "other.test:9092"\n')
        for command in "check", "doctor":
            self.assertRegex(self.daemon.output(command), "`other.test`, which is not in the certificate.*`kafka_api.advertised_address`")


class Configuration(unittest.TestCase):
    def test_check_names_the_setting_to_change(self):
        def cluster(extra=""):
            members = ", ".join(f'{{ name = "n{number}", address = "127.0.0.1:740{number}"{extra} }}' for number in (1, 2, 3))
            return f'[cluster]\nname = "c"\nnode = "n1"\nsecret = "a secret for the tests"\nmembers = [{members}]'
        remote, local = named("lan", address="0.0.0.0:9093"), named("lan", address="127.0.0.1:9093")
        for settings, http_settings, message in [
                ('[kafka_api]\naddress = "0.0.0.0:9092"', "", "set `kafka_api.anonymous_role`"),
                (LISTENER + 'anonymous_role = "admin"\n' + remote, "", "set `kafka_api.listeners.lan.anonymous_role`"),
                (remote + "tls = false", KEYS, "`kafka_api.listeners.lan.allow_plaintext_login`"),
                (remote + "allow_plaintext_login = true", "", "without TLS or SASL"),
                (remote + 'anonymous_role = "root"', "", "must be one of read_only"),
                ('[kafka_api]\nanonymous_role = "read_only"\n' + local, "", "applies only to `kafka_api.address`"),
                ('[kafka_api]\naddress = "0.0.0.0:9093"\nanonymous_role = "admin"\n' + local, "", "lan.address` needs a port of its own"),
                ("[kafka_api.listeners.lan]\ntls = false", "", "`kafka_api.listeners.lan.address` is required"),
                (named("default"), "", "needs another name"),
                (local, 'tls = { cert_file = "absent.pem" }\ntcp = false', "cannot load `http.tls.cert_file`"),
                (local + cluster(), "", "set `kafka_addresses.lan` in each"),
                (local + cluster(', kafka_addresses = { wan = "a:1" }'), "", "`kafka_addresses.wan` is for a listener that does not exist")]:
            with self.subTest(message), Daemon(BUILD, settings=settings, http_settings=http_settings) as daemon:
                code, out, err = daemon.run("check")
                self.assertNotEqual(code, 0)
                self.assertIn(message, out + err)


if __name__ == "__main__":
    main()
