# SPDX-License-Identifier: Apache-2.0
"""Topic administration by Kafka clients, and the listener's configuration."""
import struct
import unittest

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.kafka_wire import Wire, string
from tests.support.waiting import wait_for


def result(futures):
    """The only result, or its error."""
    try:
        return next(iter(futures.values())).result()
    except KafkaException as error:
        return error.args[0]


class Topics(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + "auto_create_topics = false\n")).start()
        self.admin = AdminClient({"bootstrap.servers": bootstrap(self.daemon)})

    def tearDown(self):
        del self.admin
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def configs(self, topic):
        return {name: entry.value for name, entry in result(self.admin.describe_configs([ConfigResource("topic", topic)])).items()}

    def test_names_map_to_streams_and_ambiguous_ones_are_hidden(self):
        names = {"shop.orders": "shop/orders", "a.b.c": "a/b.c", "_schemas": "kafka/_schemas", "kafka.x": "kafka/kafka.x", "n" * 249: "kafka/" + "n" * 249}
        for kafka_name, sluice_name in names.items():
            self.assertIsNone(result(self.admin.create_topics([NewTopic(kafka_name, 2, 3)])))
            self.assertEqual(len(self.daemon.get("topics/" + sluice_name)["partitions"]), 2)
        self.daemon.post("topics", name="x.y/z")
        self.assertEqual(set(self.admin.list_topics(timeout=60).topics), set(names))
        self.assertIn("cannot see the topic x.y/z", self.daemon.log())
        self.assertEqual(self.admin.list_topics("absent", timeout=60).topics["absent"].error.code(), KafkaError.UNKNOWN_TOPIC_OR_PART)
        for name, code in ("a b", KafkaError.TOPIC_EXCEPTION), ("..", KafkaError.TOPIC_EXCEPTION), ("_schemas", KafkaError.TOPIC_ALREADY_EXISTS):
            self.assertEqual(result(self.admin.create_topics([NewTopic(name, 1, 1)])).code(), code, name)

    def test_configs_take_effect_or_are_refused_by_name(self):
        config = {"cleanup.policy": "compact,delete", "retention.ms": "60000", "retention.bytes": "5000000", "compression.type": "zstd"}
        self.assertIsNone(result(self.admin.create_topics([NewTopic("t", 1, 1, config={**config, "min.insync.replicas": "2"})])))
        self.assertLessEqual(config.items(), self.configs("t").items())
        self.assertIsNone(result(self.admin.alter_configs([ConfigResource("topic", "t", {"max.message.bytes": "5000"})])))
        self.assertLessEqual({"max.message.bytes": "5000", "retention.ms": "-1", "cleanup.policy": "delete"}.items(), self.configs("t").items())
        for name, value in ("retention.ms", "soon"), ("no.such", "1"), ("remote.storage.enable", "true"), ("cleanup.policy", "shred"):
            error = result(self.admin.create_topics([NewTopic("u", 1, 1, config={name: value})]))
            self.assertEqual((error.code(), name in error.str()), (KafkaError.INVALID_CONFIG, True), name)
        self.assertIsNone(result(self.admin.create_topics([NewTopic("u", 1, 1)], validate_only=True)))
        self.assertEqual(set(self.admin.list_topics(timeout=60).topics), {"t"})

    def test_compaction_after_keys_moved_leaves_a_warning(self):
        self.daemon.post("topics", name="kafka/t")
        self.daemon.post("topics/kafka/t/records", key="k", payload="v")
        self.daemon.post("topics/kafka/t/partitions", total=2)
        self.assertIsNone(result(self.admin.alter_configs([ConfigResource("topic", "t", {"cleanup.policy": "compact"})])))
        self.assertIn("keeps its old value", self.daemon.get("topics/kafka/t")["warnings"][0])
        self.assertEqual(self.configs("t")["cleanup.policy"], "compact")

    def test_described_configs_can_be_written_back(self):
        self.daemon.post("topics", name="kafka/t", hard_bytes=1 << 32, retention_age_ms=60000)
        before = self.configs("t")
        self.assertIsNone(result(self.admin.alter_configs([ConfigResource("topic", "t", before)])))
        self.assertEqual(self.configs("t"), before)
        self.assertEqual(before["sluice.retention.hard.bytes"], str(1 << 32))

    def test_a_described_config_has_its_type(self):
        self.daemon.post("topics", name="kafka/t")
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        for name, code in {"remote.storage.enable": 1, "compression.type": 2, "segment.bytes": 3, "retention.bytes": 5, "cleanup.policy": 7}.items():
            response = wire.call(32, 3, struct.pack(">ib", 1, 2) + string("t") + struct.pack(">i", 1) + string(name) + bytes(2))
            self.assertEqual(response.rest[-3], code, name)  # only the length of the documentation follows

    def test_a_topic_is_deleted_by_its_id(self):
        self.daemon.post("topics", name="kafka/t")
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        topic_id = wire.call(3, 12, bytes(5)).rest.split(b"\2\0\0\2t")[1][:16]  # follows the topic count, error code and name
        for code in 0, 100:  # UNKNOWN_TOPIC_ID
            response = wire.call(20, 6, b"\0\2\0" + topic_id + struct.pack(">bib", 0, 60000, 0))
            self.assertIn(topic_id + struct.pack(">h", code), response.rest)
        self.assertEqual(self.admin.list_topics(timeout=60).topics, {})

    def test_partitions_are_added_and_a_topic_in_use_is_not_deleted(self):
        self.assertIsNone(result(self.admin.create_topics([NewTopic("s.t", 1, 1)])))
        self.assertIsNone(result(self.admin.create_partitions([NewPartitions("s.t", 3)])))
        self.assertEqual(result(self.admin.create_partitions([NewPartitions("s.t", 3)])).code(), KafkaError.INVALID_PARTITIONS)
        self.assertEqual(len(self.admin.list_topics("s.t", timeout=60).topics["s.t"].partitions), 3)
        self.daemon.deploy("drain", connector("drain", "null_sink", "s/t"))
        self.daemon.cli("reload")
        wait_for(lambda: self.daemon.serving(["drain"]), "the sink")
        refusal = result(self.admin.create_partitions([NewPartitions("dlq.dlq.drain", 2)], validate_only=True))
        self.assertEqual(refusal.code(), KafkaError.POLICY_VIOLATION)
        self.assertEqual(result(self.admin.delete_topics(["s.t"])).code(), KafkaError.POLICY_VIOLATION)
        self.assertEqual(set(self.admin.list_topics(timeout=60).topics), {"s.t", "dlq.dlq.drain"})
        (self.daemon.root / "connectors.d/drain.toml").unlink()
        self.daemon.cli("reload")
        self.assertIsNone(result(self.admin.delete_topics(["s.t"])))
        self.assertEqual(set(self.admin.list_topics(timeout=60).topics), {"dlq.dlq.drain"})
        self.assertIn("DeleteTopics s.t", self.daemon.log())


class Configuration(unittest.TestCase):
    def test_check_names_an_unsafe_or_impossible_listener(self):
        members = ", ".join(f'{{ name = "n{number}", address = "127.0.0.1:740{number}" }}' for number in (1, 2, 3))
        listener = '[kafka_api]\naddress = "127.0.0.1:9092"\n'
        for settings, message in [('[kafka_api]\naddress = "0.0.0.0:9092"', "without TLS or SASL"), (listener + "tls = true", "[http.tls]"),
                                  (listener + 'advertised_address = "0.0.0.0:1"', "cannot connect to"),
                                  (listener + '[backend]\ntype = "kafka"\nbrokers = ["127.0.0.1:1"]', "cannot be used on the Kafka back end"),
                                  (f'{listener}[cluster]\nname = "c"\nnode = "n1"\nmembers = [{members}]', "set `kafka_address`")]:
            with Daemon(BUILD, settings=settings) as daemon:
                code, out, err = daemon.run("check")
                self.assertNotEqual(code, 0)
                self.assertIn(message, out + err)


if __name__ == "__main__":
    main()
