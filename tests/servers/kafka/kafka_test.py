# SPDX-License-Identifier: Apache-2.0
"""The Kafka connectors against a real broker, checked with kcat. Usage: kafka_test.py BUILD_DIR [unittest arguments]"""
import ctypes
import json
import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.demo import DemoDaemon
from tests.support.kafka_broker import PARTITIONS, PASSWORD, USER, Broker
from tests.support.waiting import wait_for


class KafkaTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker(Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-kafka-"))))
        cls.addClassCleanup(cls.broker.kill)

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
brokers = ["{self.broker.address(listener)}"]
properties."reconnect.backoff.max.ms" = "500"
{settings}
"""}

    def start(self, connectors):
        self.daemon = DemoDaemon(connectors)
        self.addCleanup(self.daemon.remove)
        self.daemon.start()

    def wait(self, condition, what):
        try:
            wait_for(condition, what, 90)
        except AssertionError as error:
            error.add_note(self.daemon.read("daemon.log")[-6000:])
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
        self.wait(lambda: len(set(self.read(target))) >= len(expected), f"copy of {source} in {target}")
        self.assertEqual(list(dict.fromkeys(self.read(target))), expected)

    def wait_for_status(self, key, text):
        self.wait(lambda: text in json.dumps(self.daemon.get(f"/api/v1/connectors/{key}")), f"'{text}' in the status of {key}")

    def run_binary(self, name):
        environment = {**os.environ, "SLUICE_TEST_KAFKA": self.broker.address(), "SLUICE_TEST_KAFKA_PID": str(self.broker.process.pid)}
        self.addCleanup(self.broker.process.send_signal, signal.SIGCONT)
        subprocess.run([f"{BUILD}/bin/{name}"], env=environment, check=True, timeout=300)

    def test_driver_sink(self):
        self.run_binary("kafka_sink_test")

    def test_driver_source(self):
        self.run_binary("kafka_source_test")

    def test_every_field_survives_and_bad_records_are_dead_lettered(self):
        self.produce("fields", b"k|\xff\x00binary\n|empty key\nempty value|\nno key\n", "-K|", "-Ha=1", "-Ha=2", "-Hempty=", "-zzstd")
        self.produce("fields", b"tombstone|\n", "-K|", "-Z")
        self.produce("bad", b"oversized header name\n", f"-H{'h' * 2000}=x")
        isolated = 'isolation = "process"'
        self.start(self.connector("source", "in", 'topics = ["fields", "bad"]\nformat = "text"', options=isolated)
                   | self.connector("sink", "out", 'topic = "{stream}.{topic}"\npartitioning = "preserve"', options=isolated))
        self.assert_mirrored("fields", "kafka.records")
        code, _, error = self.daemon.run("produce", "kafka/records", "--lines", stdin=b"x" * 2_000_000)
        self.assertEqual(code, 0, error)
        for key, reason in (("in", "header"), ("out", "kafka.record_rejected")):
            self.wait(lambda key=key, reason=reason: reason in self.daemon.run("dlq", "list", key, "--json")[1], f"dead letter of {key}")
        self.assert_mirrored("fields", "kafka.records")
        self.assertEqual(self.daemon.stop(), 0)

    def test_topics_are_mirrored_by_pattern(self):
        self.produce("shop.orders", b"a|1\nb|2\nc|3\n", "-K|")
        sink = self.connector("sink", "out", 'topic = "copy.{topic}"')["out"]
        self.start(self.connector("source", "in", 'topic_pattern = "shop[.].*"\nroute_by_topic = true\nrefresh_interval = "200ms"')
                   | {"out": sink.replace(f'topic = "records"\npartitions = {PARTITIONS}', 'topic_pattern = "shop.*"')})
        self.assert_mirrored("shop.orders", "copy.shop.orders")
        self.produce("shop.users", b"d|4\n", "-K|")
        self.assert_mirrored("shop.users", "copy.shop.users")

    def test_a_retried_dead_letter_keeps_its_topic_and_partition(self):
        self.produce("large", b"x" * 5000, "-p2", "-Xtransactional.id=large")
        sink = self.connector("sink", "out", 'topic = "retried.{topic}"\npartitioning = "preserve"')["out"]
        self.start(self.connector("source", "in", 'topics = ["large"]') | {"out": sink + 'properties."message.max.bytes" = "1000"'})
        self.wait(lambda: "kafka.record_rejected" in self.daemon.run("dlq", "list", "out", "--json")[1], "dead letter")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.write("connectors.d/out.toml", sink)
        self.daemon.start()
        self.wait_for_status("out", '"running"')
        code, _, error = self.daemon.run("dlq", "retry", "out")
        self.assertEqual(code, 0, error)
        self.assert_mirrored("large", "retried.records")

    def test_tls_and_sasl(self):
        self.produce("secure", b"key|value\n", "-K|")
        tls = f'tls.enabled = true\ntls.ca_file = "{self.broker.certificate}"\n'
        mutual = f'{tls}tls.cert_file = "{self.broker.certificate}"\ntls.key_file = "{self.broker.key}"'

        def sasl(mechanism, password=PASSWORD):
            return f'{tls}sasl = {{ mechanism = "{mechanism}", username = "{USER}", password = "{password}" }}'

        def sink(key, settings, listener):
            return self.connector("sink", key, f'topic = "{key}"\nconnect.max_attempts = 1\n{settings}', listener)

        self.start(self.connector("source", "in", 'topics = ["secure"]\n' + sasl("PLAIN"), "SASL_SSL")
                   | sink("plain", sasl("PLAIN"), "SASL_SSL") | sink("scram", sasl("SCRAM-SHA-256"), "SASL_SSL") | sink("mutual", mutual, "SSL")
                   | sink("denied", sasl("PLAIN", "outdated-secret"), "SASL_SSL") | sink("untrusted", "tls.enabled = true", "SSL"))
        for topic in ("plain", "mutual"):
            self.assert_mirrored("secure", topic)
        if ctypes.CDLL("librdkafka.so.1").rd_kafka_version() >= 0x02060100:
            self.assert_mirrored("secure", "scram")
        else:
            self.wait_for_status("scram", "needs librdkafka 2.6.1")
        self.wait_for_status("denied", "kafka.access_denied")
        self.wait_for_status("untrusted", "certificate verify failed")
        self.assertEqual(self.daemon.stop(), 0)
        self.assertNotIn("outdated-secret", self.daemon.read("daemon.log"))
        self.daemon.write("connectors.d/denied.toml", sink("denied", sasl("PLAIN"), "SASL_SSL")["denied"])
        self.daemon.start()
        self.assert_mirrored("secure", "denied")

    def test_kills_of_the_daemon_and_the_broker_lose_nothing(self):
        def produce(numbers):
            self.produce("load", "".join(f"key{n % 50}|{n}\n" for n in numbers).encode(), "-K|")

        paced = "rate_limit.records_per_second = 1500\nbatching.max_records = 50"
        group = 'group_id = "load"\nproperties."group.instance.id" = "one"'
        connectors = {}
        for name, settings in (("solo", ""), ("member", group)):
            connectors |= self.connector("source", f"{name}_in", f'topics = ["load"]\n{settings}', options=paced, topic=name)
            connectors |= self.connector("sink", f"{name}_out", "", topic=name)
        produce(range(2000))
        self.start(connectors)
        for start in range(2000, 10000, 2000):
            self.daemon.stop(signal.SIGKILL)
            produce(range(start, start + 2000))
            before = len(self.read("solo"))
            self.daemon.start()
            self.wait(lambda before=before: len(self.read("solo")) > before, "progress")
        self.broker.kill()
        self.broker.start()
        produce(range(10000, 10100))
        self.assertEqual(self.broker.count("load"), 10100)
        self.assert_mirrored("load", "solo")
        self.assert_mirrored("load", "member")
        self.broker.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.broker.process.send_signal, signal.SIGCONT)
        self.assertEqual(self.daemon.stop(), 0, "an unresponsive broker must not block the shutdown")


if __name__ == "__main__":
    main()
