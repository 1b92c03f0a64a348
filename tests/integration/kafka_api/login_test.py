# SPDX-License-Identifier: Apache-2.0
"""TLS, SASL and the limits of API keys on the Kafka listener."""
import base64
import hashlib
import hmac
import secrets
import struct
import unittest

from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.access import TLS, edit_config, make_certificate
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, records, sized, string

SECRETS = {name: secrets.token_hex(16) for name in ("ops", "shop", "viewer")}
KEYS = ('socket = "api.sock"\napi_keys = [{{ name = "ops", role = "admin", key = "{ops}" }},\n'
        '{{ name = "shop", role = "read_write", streams = ["shop"], key = "{shop}" }},\n'
        '{{ name = "viewer", role = "read_only", key = "{viewer}" }}]\n').format(**SECRETS)


class Login(unittest.TestCase):
    def start(self, http_settings):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER, http_settings=http_settings))
        self.daemon.api_socket = self.daemon.root / "api.sock"
        make_certificate(self.daemon)
        self.daemon.start()

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())
        self.assertFalse([secret for secret in SECRETS.values() if secret in self.daemon.log()])

    def settings(self, name):
        return {"bootstrap.servers": bootstrap(self.daemon), "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": name,
                "sasl.password": SECRETS[name], "ssl.ca.location": str(self.daemon.root / "tls.crt")}

    def produce(self, name, topic):
        producer, errors = Producer(self.settings(name)), []
        producer.produce(topic, b"v", on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(60)
        return errors[0]

    def log_in(self, name, secret):
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        self.assertEqual(wire.call(17, 1, string("PLAIN")).take("h"), (0,))
        return wire, wire.call(36, 0, sized(f"\0{name}\0{secret}".encode())).take("h")[0]

    def scram(self, name, secret, *, version=1, header="n,,", extension="", final="c={binding},r={nonce}"):
        """Returns the connection, or None if the login is refused."""
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        self.assertEqual(wire.call(17, version, string("SCRAM-SHA-512")).take("h"), (0,))

        def exchange(token):
            if version == 0:
                wire.socket.sendall(sized(token.encode()))
                return wire.read(int.from_bytes(wire.read(4))).decode()
            response = wire.call(36, 0, sized(token.encode()))
            if error := response.take("h")[0]:
                self.assertEqual((error, wire.is_closed()), (KafkaError.SASL_AUTHENTICATION_FAILED, True))
            response.string()
            return response.rest[4:].decode()
        first = f"n={name},r=client{extension}"
        if not (challenge := exchange(header + first)):
            return None
        fields = dict(field.split("=") for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha512", secret.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        final = final.format(binding=base64.b64encode(header.encode()).decode(), nonce=fields["r"])
        transcript, key = f"{first},{challenge},{final}".encode(), hmac.digest(salted, b"Client Key", "sha512")
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.sha512(key).digest(), transcript, "sha512"), strict=True))
        if not (reply := exchange(f"{final},p={base64.b64encode(proof).decode()}")):
            return None
        self.assertEqual(base64.b64decode(reply[2:]), hmac.digest(hmac.digest(salted, b"Server Key", "sha512"), transcript, "sha512"))
        return wire

    def test_a_client_logs_in_with_scram(self):
        self.start(KEYS + TLS)
        self.assertIsNone(self.produce("ops", "hr.pay"))
        for mechanism in "SCRAM-SHA-256", "SCRAM-SHA-512":
            options = [f"-X{key}={value}" for key, value in (self.settings("viewer") | {"sasl.mechanism": mechanism}).items()]
            self.assertEqual(kcat(bootstrap(self.daemon), "-C", "-e", "-t", "hr.pay", *options), "v\n")

    def test_scram_takes_the_variants_of_clients_and_checks_every_field(self):
        self.start(KEYS)
        for variant in ({"version": 0}, {"header": "y,,"}, {"header": "n,a=ops,"}, {"extension": ",tokenauth=false"},
                        {"final": "c={binding},r=client{nonce}"}):
            self.assertEqual(self.scram("ops", SECRETS["ops"], **variant).call(3, 1, struct.pack(">i", -1)).take("i"), (1,), variant)
        for variant in ({"header": "p=tls-unique,,"}, {"header": "n,a=shop,"}, {"header": "n,,m=required,"}, {"final": "c={binding},r=client"},
                        {"final": "c=eSws,r={nonce}"}):
            self.assertIsNone(self.scram("ops", SECRETS["ops"], **variant), variant)
        for name in "shop", "nobody", "":
            self.assertIsNone(self.scram(name, SECRETS["ops"]), name)

    def test_scram_guesses_are_throttled_without_locking_out_other_users(self):
        self.start(KEYS)
        with self.assertRaises(ConnectionError):
            for guess in range(200):
                self.scram("shop", str(guess))
        self.assertIsNotNone(self.scram("ops", SECRETS["ops"]))
        self.assertEqual(self.log_in("viewer", SECRETS["viewer"])[1], 0)

    def test_scram_follows_a_changed_key_and_its_streams(self):
        self.start(KEYS)
        limited, admin = (self.scram(name, SECRETS[name]) for name in ("shop", "ops"))
        changed = "with,commas=and=2C-" + secrets.token_hex(8)
        edit_config(self.daemon, SECRETS["shop"], changed)
        self.daemon.post("reload")
        self.assertTrue(limited.is_closed())
        self.assertIsNone(self.scram("shop", SECRETS["shop"]))
        for wire, error in (self.scram("shop", changed), KafkaError.TOPIC_AUTHORIZATION_FAILED), (admin, KafkaError.UNKNOWN_TOPIC_OR_PART):
            wire.send_fetch("hr.pay", 0)
            self.assertEqual(wire.receive_fetch()[0], error)

    def test_roles_and_streams_apply_over_tls(self):
        self.start(KEYS + TLS)
        denied = KafkaError.TOPIC_AUTHORIZATION_FAILED
        for name, topic, expected in [("ops", "hr.pay", None), ("shop", "shop.orders", None), ("shop", "hr.pay", denied), ("shop", "hr.none", denied),
                                      ("viewer", "shop.orders", denied)]:
            self.assertEqual(self.produce(name, topic), expected, (name, topic))
        options = [f"-X{key}={value}" for key, value in self.settings("viewer").items()]
        self.assertEqual(kcat(bootstrap(self.daemon), "-C", "-e", "-t", "hr.pay", *options), "v\n")
        limited = AdminClient(self.settings("shop"))
        self.assertEqual(set(limited.list_topics(timeout=60).topics), {"shop.orders"})
        for futures in limited.create_topics([NewTopic("shop.new", 1, 1)]), limited.delete_topics(["shop.orders"]):
            with self.assertRaises(KafkaException) as raised:
                next(iter(futures.values())).result()
            self.assertEqual(raised.exception.args[0].code(), denied)

    def test_nothing_is_served_before_a_login_or_after_a_revocation(self):
        self.start(KEYS)
        self.daemon.post("topics", name="hr/pay")
        with Wire(self.daemon.port("kafka")) as anonymous:
            anonymous.send(3, 1, struct.pack(">i", -1))
            self.assertTrue(anonymous.is_closed())
        for name, secret in ("ops", SECRETS["shop"]), ("", ""), (SECRETS["ops"], "ops"):
            wire, error = self.log_in(name, secret)
            self.assertEqual((error, wire.is_closed()), (KafkaError.SASL_AUTHENTICATION_FAILED, True))
        limited, admin = (self.log_in(name, SECRETS[name])[0] for name in ("shop", "ops"))
        limited.send_fetch("hr.pay", 0)
        self.assertEqual(limited.receive_fetch()[0], KafkaError.TOPIC_AUTHORIZATION_FAILED)
        edit_config(self.daemon, SECRETS["shop"], secrets.token_hex(16))
        self.daemon.post("reload")
        self.assertTrue(limited.is_closed())
        self.assertEqual(admin.produce("hr.pay", batch(records([b"v"]), 1)), (0, 0))

    def test_the_first_handshake_version_takes_a_bare_token(self):
        self.start(KEYS)
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        self.assertEqual(wire.call(17, 0, string("PLAIN")).take("h"), (0,))
        wire.socket.sendall(sized(f"\0ops\0{SECRETS['ops']}".encode()))
        self.assertEqual(wire.read(4), bytes(4))
        self.assertEqual(wire.call(3, 1, struct.pack(">i", -1)).take("i"), (1,))

    def test_guessing_is_throttled(self):
        self.start(KEYS)
        with self.assertRaises(ConnectionError):
            for guess in range(200):
                self.log_in("ops", guess)
        self.daemon.wait_for_log("too many failed logins")


if __name__ == "__main__":
    main()
