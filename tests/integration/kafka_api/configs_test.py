# SPDX-License-Identifier: Apache-2.0
"""Kafka's topic configs: how they are stored, and what they do."""
import time
import unittest

from confluent_kafka import Producer

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_configs import APPEND, DEFAULT, DELETE, ON_TOPIC, SET, STATIC, SUBTRACT, add_partitions, alter, create, describe, overrides, replace
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, records
from tests.support.waiting import wait_for

OK = (0, "")
INVALID_TIMESTAMP, INVALID_CONFIG, INVALID_REQUEST = 32, 40, 42
DAY = 86_400_000


class Configs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = cls.enterClassContext(Daemon(BUILD, settings=LISTENER + 'default_retention = "7d"\n')).start()

    def setUp(self):
        self.wire = self.enterContext(Wire(self.daemon.port("kafka")))

    def options(self, topic):
        return self.daemon.get(f"topics/kafka/{topic}")["options"]

    def produce_dated(self, topic, distance):
        return self.wire.produce(topic, batch(records([b"v"]), 1, timestamp=int(time.time() * 1000) + distance))[0]

    def offsets(self, topic):
        return [int(word) for word in kcat(bootstrap(self.daemon), "-C", "-t", topic, "-e", "-f", "%o\n").split()]

    def test_configs_read_back_as_set_after_a_restart_and_can_be_deleted(self):
        wanted = {"min.insync.replicas": "2", "segment.ms": "3600000", "retention.ms": "-1", "compression.type": "snappy",
                  "cleanup.policy": "delete", "message.format.version": "2.8-IV1", "remote.log.delete.on.disable": "false"}
        self.assertEqual(create(self.wire, "stored", wanted), OK)
        self.assertEqual(self.daemon.stop(), 0)
        wire = self.enterContext(Wire(self.daemon.start().port("kafka")))
        self.assertEqual(overrides(wire, "stored"), wanted)
        self.assertEqual(describe(wire, "stored")["retention.ms"][2], [("retention.ms", "-1", ON_TOPIC), ("log.retention.ms", str(7 * DAY), STATIC)])
        self.assertIn("segment.ms=3600000", self.daemon.cli("topic", "describe", "kafka/stored"))
        self.assertEqual(alter(wire, "stored", *((name, DELETE, None) for name in [*wanted, "of.a.later.kafka"])), OK)
        configs = describe(wire, "stored")
        self.assertEqual(len(configs), 33)
        self.assertEqual({name: entry[:2] for name, entry in configs.items() if entry[1] != DEFAULT}, {"retention.ms": (str(7 * DAY), STATIC)})
        self.assertEqual(describe(wire, "0", 4)["log.retention.ms"][0], str(7 * DAY))
        self.assertEqual(describe(wire, "", 4), {})

    def test_a_change_applies_whole_or_not_at_all(self):
        self.assertEqual(create(self.wire, "whole", {}), OK)
        self.assertEqual(alter(self.wire, "whole", ("segment.bytes", SET, "2097152"), ("retention.ms", SET, "60000"), ("flush.messages", SET, "9")), OK)
        options = self.options("whole")
        self.assertEqual((options["segment_bytes"], options["retention"]["age_ms"], options["enforce_fsync"]), (2097152, 60000, True))
        for change, code in [(("segment.ms", SET, "0"), INVALID_CONFIG), (("segment.ms", APPEND, "1"), INVALID_CONFIG),
                             (("remote.storage.enable", SET, "true"), INVALID_CONFIG), (("segment.ms", SET, None), INVALID_REQUEST),
                             (("retention.ms", DELETE, None), INVALID_REQUEST), (("cleanup.policy", SUBTRACT, "delete"), INVALID_CONFIG)]:
            self.assertEqual(alter(self.wire, "whole", ("retention.ms", SET, "5000"), change)[0], code, change)
        self.assertEqual(self.options("whole"), options)

    def test_a_null_value_is_reported_before_an_invalid_value_or_an_unknown_topic(self):
        self.assertEqual(create(self.wire, "nulls", {}), OK)
        refused = INVALID_REQUEST, "the topic config `retention.ms` is null"
        for topic in "nulls", "missing":
            self.assertEqual(alter(self.wire, topic, ("flush.ms", APPEND, "1"), ("retention.ms", SET, None)), refused)
            self.assertEqual(replace(self.wire, topic, {"segment.ms": "0", "retention.ms": None}), refused)
        self.assertEqual(alter(self.wire, "nulls", ("retention.ms", DELETE, None)), OK)

    def test_lists_are_appended_to_and_subtracted_from(self):
        self.assertEqual(create(self.wire, "lists", {}), OK)
        for operation, value, stored, cleanup in (APPEND, "compact,delete", "delete,compact", "compact,delete"), (SUBTRACT, "delete", "compact", "compact"):
            self.assertEqual(alter(self.wire, "lists", ("cleanup.policy", operation, value)), OK)
            self.assertEqual((overrides(self.wire, "lists"), self.options("lists")["cleanup"]), ({"cleanup.policy": stored}, cleanup))

    def test_a_change_by_sluice_replaces_the_stored_value(self):
        self.assertEqual(create(self.wire, "both", {"retention.ms": "500", "segment.bytes": "2097152", "segment.ms": "1000"}), OK)
        self.daemon.cli("topic", "retention", "kafka/both", "--age", "1d")
        self.daemon.cli("topic", "configure", "kafka/both", "--segment-bytes", "1GiB")
        self.assertEqual(overrides(self.wire, "both"), {"retention.ms": str(DAY), "segment.ms": "1000"})
        self.daemon.post("topics/kafka/both/options", kafka_configs={"segment.ms": None, "retention.ms": "-1"})
        self.assertEqual(self.options("both")["kafka_configs"], {"retention.ms": "-1"})

    def test_replacing_all_configs_resets_only_a_segment_size_that_a_client_set(self):
        self.daemon.cli("topic", "create", "kafka/native", "--segment-bytes", "16MiB")
        self.assertEqual(create(self.wire, "sized", {"segment.bytes": "2097152"}), OK)
        for topic, size in ("native", 16 << 20), ("sized", 1 << 30):
            self.assertEqual(replace(self.wire, topic, {"retention.ms": str(DAY)}), OK)
            self.assertEqual(self.options(topic)["segment_bytes"], size)

    def test_timestamps_outside_the_limits_are_refused(self):
        self.assertEqual(create(self.wire, "dated", {"message.timestamp.before.max.ms": str(2 * DAY)}), OK)
        self.assertEqual([self.produce_dated("dated", days * DAY) for days in (-3, -1, 0, 1)], [INVALID_TIMESTAMP, 0, 0, INVALID_TIMESTAMP])
        self.assertEqual(alter(self.wire, "dated", ("message.timestamp.type", SET, "LogAppendTime")), OK)
        self.assertEqual([self.produce_dated("dated", days * DAY) for days in (-3, 1)], [0, 0])

    def test_retention_stops_at_a_record_that_has_not_expired(self):
        self.assertEqual(create(self.wire, "aging", {"retention.ms": "1000"}), OK)
        self.assertEqual(self.produce_dated("aging", 0), 0)
        wait_for(lambda: self.wire.list_offset("aging", -2)[2] == 1, "the first deletion")
        self.assertEqual(self.produce_dated("aging", 3_000_000), 0)
        self.assertEqual(create(self.wire, "control", {"retention.ms": "2000"}), OK)
        self.assertEqual(self.produce_dated("control", 0), 0)
        wait_for(lambda: self.wire.list_offset("control", -2)[2] == 1, "the deletion of a later record")
        self.assertEqual(self.offsets("aging"), [1])

    def test_compaction_keeps_its_minimum_and_maximum_lag(self):
        lags = {"held": {"min.compaction.lag.ms": str(DAY), "delete.retention.ms": "1000"},
                "hurried": {"min.compaction.lag.ms": "2000", "max.compaction.lag.ms": "3000"}}
        producer = Producer({"bootstrap.servers": bootstrap(self.daemon)})
        for topic, configs in lags.items():
            self.assertEqual(create(self.wire, topic, {"cleanup.policy": "compact", **configs}), OK)
            for value in "abc":
                producer.produce(topic, value, "key")
            self.assertEqual(producer.flush(60), 0)
        wait_for(lambda: self.offsets("hurried") == [2], "a pass", interval=0.5)
        self.assertEqual(self.offsets("held"), [0, 1, 2])
        self.assertEqual(alter(self.wire, "held", ("min.compaction.lag.ms", DELETE, None)), OK)
        wait_for(lambda: self.offsets("held") == [2], "a pass without the lag", interval=0.5)

    def test_compacted_records_expire_by_their_own_time(self):
        self.assertEqual(create(self.wire, "windows", {"cleanup.policy": "compact", "max.compaction.lag.ms": "1000"}), OK)
        producer = Producer({"bootstrap.servers": bootstrap(self.daemon)})
        for key, distance in ("a", 3_000_000), ("a", -DAY), ("b", -DAY):
            producer.produce("windows", "v", key, timestamp=int(time.time() * 1000) + distance)
        self.assertEqual(producer.flush(60), 0)
        wait_for(lambda: self.offsets("windows") == [1, 2], "a pass", interval=0.5)
        self.assertEqual(alter(self.wire, "windows", ("cleanup.policy", APPEND, "delete"), ("retention.ms", SET, "1000")), OK)
        wait_for(lambda: self.wire.list_offset("windows", -2)[2] == 3, "retention")

    def test_a_compacted_topic_gets_partitions_and_a_lasting_warning(self):
        self.daemon.post("topics", name="kafka/prices", cleanup="compact")
        self.assertEqual(add_partitions(self.wire, "prices", 2), OK)
        self.assertIn("keeps its old value", self.daemon.cli("topic", "describe", "kafka/prices"))
        self.assertIn("pipeline.moved_keys: kafka/prices", self.daemon.log())

    def test_only_a_connectors_dead_letter_topic_is_limited_to_one_partition(self):
        self.assertEqual(create(self.wire, "dlq.orders", {}), OK)
        self.assertEqual(add_partitions(self.wire, "dlq.orders", 2), OK)


if __name__ == "__main__":
    main()
