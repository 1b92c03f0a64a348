# SPDX-License-Identifier: Apache-2.0
"""The broker that all cases of kafka_test.py share, and their common steps."""
import atexit
import functools
import json
import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.servers.kafka.admin import Admin
from tests.servers.kafka.oidc_provider import SigningKey
from tests.support.command_line import BUILD
from tests.support.demo import DemoDaemon
from tests.support.kafka_broker import JARS, PARTITIONS, QUICK_START, Broker
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

# install.sh provides both.
LIBRDKAFKA_PREFIX = Path(f"{JARS}-librdkafka")
MSK_SIGNER = Path(f"{JARS}-msk-signer")
CURRENT_LIBRDKAFKA = {"LD_LIBRARY_PATH": str(LIBRDKAFKA_PREFIX / "lib/sluice/lib")}


@functools.cache
def shared_broker():
    """Also has ACLs, the listener OIDC, and the listener GATEWAY for a proxy. Returns the broker and the key that it trusts."""
    folder = tempfile.TemporaryDirectory(prefix="sluice-kafka-")
    atexit.register(folder.cleanup)
    root = Path(folder.name)
    key = SigningKey(root)
    oauth = "org.apache.kafka.common.security.oauthbearer"
    broker = Broker(root, (*QUICK_START, f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={key.jwks.as_uri()}"), f"""
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:ANONYMOUS
sasl.oauthbearer.jwks.endpoint.url={key.jwks.as_uri()}
sasl.oauthbearer.jwt.validator.class={oauth}.BrokerJwtValidator
sasl.oauthbearer.expected.audience=kafka
sasl.oauthbearer.clock.skew.seconds=0
listener.name.oidc.sasl.enabled.mechanisms=OAUTHBEARER
listener.name.oidc.oauthbearer.connections.max.reauth.ms=600000
listener.name.oidc.oauthbearer.sasl.server.callback.handler.class={oauth}.OAuthBearerValidatorCallbackHandler
listener.name.oidc.oauthbearer.sasl.jaas.config={oauth}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="unused";
""", {"OIDC": "SASL_SSL", "GATEWAY": "PLAINTEXT"}, {"GATEWAY": reserve_port()})
    atexit.register(broker.kill)
    return broker, key


class KafkaCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker, cls.signing_key = shared_broker()
        cls.admin = Admin(cls.broker)
        cls.tls = f'tls.ca_file = "{cls.broker.certificate}"\n'

    def connector(self, kind, key, settings, listener="PLAINTEXT", options="", topic="records"):
        return {key: f"""key = "{key}"
type = "{kind}"
plugin = "kafka_{kind}"
restart.max_delay = "1s"
{options}
[[streams]]
stream = "kafka"
topic = "{topic}"
partitions = {PARTITIONS}
[plugin_config]
brokers = ["127.0.0.1:{self.broker.advertised_ports[listener]}"]
properties."reconnect.backoff.max.ms" = "500"
{settings}
"""}

    def prepare(self, connectors):
        self.daemon = DemoDaemon(connectors)
        self.addCleanup(self.daemon.remove)

    def start(self, connectors, **variables):
        self.prepare(connectors)
        self.daemon.start(wrapper=["env", *(f"{name}={value}" for name, value in variables.items())])

    def wait(self, condition, what):
        try:
            return wait_for(condition, what, 90, interval=0.1)
        except AssertionError as error:
            error.add_note(self.daemon.read("daemon.log")[-6000:] + self.daemon.output("connector", "list") + self.daemon.output("doctor"))
            raise

    def produce(self, topic, lines, *options):
        self.broker.kcat("-P", "-t", topic, "-Xenable.idempotence=true", "-Xpartitioner=murmur2_random", *options, stdin=lines)

    def read(self, topic):
        """Every field of every record, by partition and then by offset."""
        if f'"{topic}"'.encode() not in self.broker.kcat("-L"):
            return []
        output = self.broker.kcat("-Ce", "-t", topic, "-Xfetch.wait.max.ms=10", "-f", r"%p %T %K:%k %S:%s %h\n")
        return sorted(output.splitlines(), key=lambda line: line[0])

    def assert_mirrored(self, source, target):
        expected = self.read(source)
        self.assertTrue(expected)
        try:
            self.wait(lambda: len(set(self.read(target))) >= len(expected), f"copy of {source} in {target}")
        except AssertionError as error:
            found = set(self.read(target))
            missing = [line for line in expected if line not in found]
            error.add_note(f"{len(missing)} of {len(expected)} records are missing: {missing[:50]}")
            raise
        self.assertEqual(list(dict.fromkeys(self.read(target))), expected)

    def wait_for_status(self, key, text):
        self.wait(lambda: text in json.dumps(self.daemon.get(f"/api/v1/connectors/{key}")), f"'{text}' in the status of {key}")

    def condition(self, key, code):
        return self.wait(lambda: [found for found in self.daemon.status(key)["conditions"] if found["code"] == code], f"{code} of {key}")[0]

    def payloads(self):
        return [json.loads(line)["payload"] for line in self.daemon.run("consume", "kafka/records")[1].splitlines()]

    def run_binary(self, name, *arguments, **variables):
        environment = {**os.environ, **variables, "SLUICE_TEST_KAFKA": self.broker.address(),
                       "SLUICE_TEST_KAFKA_PID": str(self.broker.process.pid)}
        self.addCleanup(self.broker.process.send_signal, signal.SIGCONT)
        subprocess.run([f"{BUILD}/bin/{name}", *arguments], env=environment, check=True, timeout=300)
