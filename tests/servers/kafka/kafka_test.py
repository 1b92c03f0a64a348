# SPDX-License-Identifier: Apache-2.0
"""The Kafka connectors against a real broker, checked with kcat. Usage: kafka_test.py BUILD_DIR [unittest arguments]"""
import json
import signal

from tests.servers.kafka.access_cases import Access
from tests.servers.kafka.kafka_case import CURRENT_LIBRDKAFKA, KafkaCase
from tests.servers.kafka.login_cases import Login
from tests.servers.kafka.sasl_gateway import SaslGateway
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, PASSWORD, USER

__all__ = ["Access", "KafkaTest", "Login"]


class KafkaTest(KafkaCase):
    def test_driver_sink(self):
        self.run_binary("kafka_sink_test")

    def test_driver_source(self):
        self.run_binary("kafka_source_test")

    def test_driver_source_with_the_current_librdkafka(self):
        self.run_binary("kafka_source_test", "--gtest_filter=KafkaGaps.*:KafkaSource.*Group*", **CURRENT_LIBRDKAFKA)

    def test_driver_sink_with_the_current_librdkafka(self):
        self.run_binary("kafka_sink_test", "--gtest_filter=KafkaSink.*Topic*:KafkaSink.*Rejects", **CURRENT_LIBRDKAFKA)

    def test_a_topic_recreated_under_a_frozen_daemon_is_held_until_acknowledged(self):
        self.admin.create_topic("frozen")
        self.produce("frozen", b"old 0\nold 1\n")
        source = self.connector("source", "in", 'topics = ["frozen"]\nrefresh_interval = "200ms"')
        self.start(source)
        self.wait(lambda: len(self.payloads()) == 2, "the old records")
        self.daemon.process.send_signal(signal.SIGSTOP)
        self.admin.delete_topic("frozen")
        self.admin.create_topic("frozen")
        self.produce("frozen", b"new 0\nnew 1\nnew 2\n")
        self.daemon.process.send_signal(signal.SIGCONT)
        self.wait_for_status("in", "recreated")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.assertTrue(self.condition("in", "kafka.offset_out_of_range")["lasting"])
        self.assertNotIn("new 0", self.payloads())
        self.daemon.command("connector", "acknowledge", "in", "kafka.offset_out_of_range")
        self.wait(lambda: self.payloads()[-3:] == ["new 0", "new 1", "new 2"], "the new records")
        self.assertEqual(self.daemon.status("in")["conditions"], [])

    def test_a_one_off_job_ends_at_the_end_of_the_topic(self):
        self.admin.create_topic("once", PARTITIONS)
        self.produce("once", b"a|1\nb|2\nc|3\n", "-K|")
        self.prepare(self.connector("source", "in", 'topics = ["once"]\ngroup_id = "once"') | self.connector("sink", "out", 'topic = "once.copy"'))
        self.daemon.command("run", "--until-drained")
        self.assertEqual(self.read("once.copy"), self.read("once"))

    def test_a_job_splits_an_array_of_objects(self):
        self.admin.create_topic("arrays", 1)
        self.produce("arrays", b'k|[{"id":1},{"id":2}]\nk|{"id":3}\nk|[]\n', "-K|")
        daemon = self.enterContext(Daemon(BUILD))
        source = job_section("source", "kafka_source", brokers=[self.broker.address()], topics=["arrays"])
        daemon.deploy("job", "edition = 4\n" + source + job_section("sink", "file_sink", path="../out.ndjson"))
        for _ in range(2):
            self.assertEqual(daemon.spawn("--until-drained", "--strict").wait(120), 0, daemon.log_tail())
            self.assertEqual([json.loads(line)["id"] for line in daemon.read("out.ndjson").splitlines()], [1, 2, 3])

    def test_a_corrupt_batch_stops_only_its_partition_and_is_not_skipped(self):
        self.admin.create_topic("corrupt", 2)
        for line in (b"before", b"damaged", b"after"):
            self.produce("corrupt", line, "-p0")
        with next(self.broker.root.glob("data/corrupt-0/*.log")).open("r+b") as segment:
            segment.seek(segment.read().index(b"damaged"))
            segment.write(b"X")
        self.start(self.connector("source", "in", 'topics = ["corrupt"]'))
        self.assertIn("partition 0 at offset 1", self.condition("in", "kafka.unreadable")["text"])
        self.produce("corrupt", b"healthy", "-p1")
        self.wait(lambda: "healthy" in self.payloads(), "the other partition")
        self.assertCountEqual(self.payloads(), ["before", "healthy"])

    def assert_an_overtaken_request_is_sent_again(self, topic, **variables):
        """A broker that is still starting refuses a request, and then accepts any sequence number from the unknown producer."""
        refused = []

        def refuse_once(request):
            if refused or not request.startswith(b"\0\0"):  # only Produce
                return request
            refused.append(request)
            return request.replace(topic.encode(), topic.upper().encode())

        self.admin.create_topic(topic)
        self.addCleanup(SaslGateway(self.broker, bool, refuse_once).stop)
        settings = f'topic = "{topic}"\n{self.tls}token = "any"\nproperties."batch.num.messages" = "1"'
        self.start(self.connector("sink", "out", settings, "GATEWAY"), **variables)
        self.wait_for_status("out", '"running"')
        self.daemon.command("produce", "kafka/records", stdin="".join(f'{{"key":"k","payload":"{n}"}}\n' for n in range(4)))
        self.wait(lambda: self.daemon.delivered("out") == 4, "the delivery")
        self.assertEqual(self.broker.kcat("-Ce", "-t", topic).split()[-4:], [b"0", b"1", b"2", b"3"])

    def test_an_overtaken_request_is_sent_again(self):
        self.assert_an_overtaken_request_is_sent_again("overtaken")

    def test_an_overtaken_request_is_sent_again_with_the_current_librdkafka(self):
        self.assert_an_overtaken_request_is_sent_again("overtaken-current", **CURRENT_LIBRDKAFKA)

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
            return f'{tls}sasl.mechanism = "{mechanism}"\nusername = "{USER}"\npassword = "{password}"'

        def sink(key, settings, listener):
            return self.connector("sink", key, f'topic = "{key}"\nconnect.max_attempts = 1\n{settings}', listener)

        self.start(self.connector("source", "in", 'topics = ["secure"]\n' + sasl("PLAIN"), "SASL_SSL")
                   | sink("plain", sasl("PLAIN"), "SASL_SSL") | sink("mutual", mutual, "SSL")
                   | sink("denied", sasl("PLAIN", "outdated-secret"), "SASL_SSL") | sink("untrusted", "tls.enabled = true", "SSL"))
        for topic in ("plain", "mutual"):
            self.assert_mirrored("secure", topic)
        self.wait_for_status("denied", "kafka.access_denied")
        self.wait_for_status("untrusted", "certificate verify failed")
        self.assertEqual(self.daemon.stop(), 0)
        self.assertNotIn("outdated-secret", self.daemon.read("daemon.log"))
        self.daemon.write("connectors.d/denied.toml", sink("denied", sasl("PLAIN"), "SASL_SSL")["denied"])
        self.daemon.start()
        self.assert_mirrored("secure", "denied")

    def test_clean_restarts_of_the_broker_and_the_daemon_leave_the_connectors_healthy(self):
        self.admin.create_topic("steady", PARTITIONS)
        connectors = {}
        for name, settings in (("steady_solo", ""), ("steady_member", 'group_id = "steady"')):
            connectors |= self.connector("source", f"{name}_in", f'topics = ["steady"]\n{settings}', topic=name)
            connectors |= self.connector("sink", f"{name}_out", "", topic=name)
        self.start(connectors)
        for restarted in ("nothing", "broker", "daemon"):
            if restarted == "broker":
                self.broker.process.terminate()
                self.broker.process.wait(120)
                self.broker.start()
            elif restarted == "daemon":
                self.assertEqual(self.daemon.stop(), 0)
                self.daemon.start()
            self.produce("steady", f"key|{restarted}\n".encode(), "-K|")
            self.assert_mirrored("steady", "steady_solo")
            self.assert_mirrored("steady", "steady_member")
            for key in connectors:
                self.wait(lambda key=key: self.daemon.status(key)["health"] == "healthy", f"the health of {key} after restarting {restarted}")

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
