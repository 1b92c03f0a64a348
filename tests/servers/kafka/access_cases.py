# SPDX-License-Identifier: Apache-2.0
"""Missing topics and permissions. kafka_test.py runs these cases."""
from tests.servers.kafka.admin import ALL, DESCRIBE, GROUP, READ, WRITE
from tests.servers.kafka.kafka_case import CURRENT_LIBRDKAFKA, KafkaCase
from tests.support.kafka_broker import PASSWORD, USER


class Access(KafkaCase):
    def as_user(self, kind, key, settings, options=""):
        login = f'{self.tls}sasl.mechanism = "PLAIN"\nusername = "{USER}"\npassword = "{PASSWORD}"\nconnect.max_attempts = 1\n'
        return self.connector(kind, key, login + settings, "SASL_SSL", options)

    def restricted_topic(self, name, user=USER, operation=DESCRIBE):
        self.admin.allow(user, operation, name)
        self.admin.create_topic(name)

    def test_doctor_names_missing_topics_and_permissions_and_creates_nothing(self):
        self.admin.allow("another", ALL, "foreign", GROUP)
        self.restricted_topic("hidden", "another", ALL)
        self.restricted_topic("visible")
        self.admin.create_topic("open")
        self.prepare(self.as_user("sink", "typo", 'topic = "misspelt"') | self.as_user("sink", "hidden", 'topic = "hidden"')
                     | self.as_user("sink", "writer", 'topic = "visible"') | self.as_user("source", "reader", 'topics = ["visible"]')
                     | self.as_user("source", "member", 'topics = ["open"]\ngroup_id = "foreign"')
                     | self.as_user("sink", "fine", 'topic = "open"') | self.as_user("source", "good", 'topics = ["open"]'))
        findings = {"typo": "misspelt did not exist", "hidden": "could not write to Kafka topic hidden", "member": "group foreign.*access_denied",
                    "fine": "opened successfully", "good": "opened successfully"}
        # librdkafka 2.0 cannot ask which operations are allowed.
        for environment, more in (({}, {}), (CURRENT_LIBRDKAFKA, {"writer": "could not write", "reader": "may not read Kafka topic visible"})):
            report = self.daemon.run("doctor", environment=environment)[1]
            for key, finding in (findings | more).items():
                self.assertRegex(report, f"connector {key} .*{finding}")
        self.assertNotIn(b"misspelt", self.broker.kcat("-L"))

    def test_a_topic_without_the_read_permission_blocks_no_other(self):
        self.restricted_topic("acl.denied")
        for topic in ("acl.denied", "acl.allowed"):
            self.produce(topic, topic.encode())
        self.start(self.as_user("source", "in", 'topic_pattern = "acl[.].*"'))
        self.assertEqual(self.condition("in", "kafka.unreadable")["subject"], "acl.denied")
        self.wait(lambda: self.payloads() == ["acl.allowed"], "the allowed topic")
        self.admin.allow(USER, READ, "acl.denied")
        self.wait(lambda: "acl.denied" in self.payloads(), "the other topic")
        self.assertEqual(self.daemon.status("in")["conditions"], [])

    def test_a_record_for_a_forbidden_topic_obeys_the_retry_limit(self):
        self.restricted_topic("app.denied")
        self.admin.create_topic("app.allowed")
        self.start(self.as_user("sink", "out", 'topic = "app.{key}"', 'failure.transient = { policy = 2, then = "dead_letter" }'))
        self.wait_for_status("out", '"running"')
        self.daemon.command("produce", "kafka/records", stdin="".join(f'{{"key":"{key}","payload":"x"}}\n' for key in ("denied", "allowed")))
        self.wait(lambda: "kafka.access_denied" in self.daemon.run("dlq", "list", "out", "--json")[1], "a dead letter")
        self.wait(lambda: self.read("app.allowed"), "the other record")
        self.admin.allow(USER, WRITE, "app.denied")
        self.daemon.command("dlq", "retry", "out")
        self.wait(lambda: self.read("app.denied"), "the retried record")
        self.assertEqual(len(self.read("app.allowed")), 1)
