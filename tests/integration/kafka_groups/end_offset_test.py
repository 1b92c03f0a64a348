# SPDX-License-Identifier: Apache-2.0
"""A reader reaches the end offset, and lag stays sensible, wherever a partition has gaps."""
import shutil
import struct
import unittest

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from tests.integration.kafka_groups.clients import Connection
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address
from tests.support.kafka_wire import Wire, batch, records, string

OUT_OF_ORDER_SEQUENCE = 45
PATIENCE = 90


class EndOffset(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.node = self.cluster.nodes[0]
        self.servers = "{}:{}".format(*kafka_address(self.node))
        self.settings = {"bootstrap.servers": self.servers, "reconnect.backoff.max.ms": 200, "log_level": 0}
        self.configure_alone()
        self.start()

    def configure_alone(self):
        self.node.configure([])
        self.node.write("sluice.toml", self.node.read("sluice.toml") + f'[kafka_api]\naddress = "{self.servers}"\n')

    def start(self):
        self.node.start()
        eventually(self.node.is_ready, "the daemon")

    def create(self, topic, payloads=(), **options):
        self.node.create_topic(f"kafka/{topic}", **options)
        if payloads:
            self.node.produce(f"kafka/{topic}", payloads)

    def partition(self, topic):
        return self.node.get(f"topics/kafka/{topic}")["partitions"][0]

    def lose_power(self):
        self.node.kill()
        shutil.rmtree(self.cluster.runtime_dir)
        self.start()

    def back_up(self):
        self.node.cli("backup", self.node.root / "backup")

    def restore(self):
        self.node.stop()
        shutil.rmtree(self.node.data)
        self.node.cli("restore", self.node.root / "backup")
        self.start()

    def wire(self):
        return self.enterContext(Wire(*reversed(kafka_address(self.node))))

    def read(self, topic, start=OFFSET_BEGINNING):
        """Returns the offsets of the records, the offset at which librdkafka reports the end, and the two watermarks."""
        consumer = Consumer(self.settings | {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True,
                                             "auto.offset.reset": "error", "fetch.wait.max.ms": 20})
        try:
            consumer.assign([TopicPartition(topic, 0, start)])
            offsets = []
            while not (message := consumer.poll(PATIENCE)).error():
                offsets.append(message.offset())
            self.assertEqual(message.error().code(), KafkaError._PARTITION_EOF, message.error())
            return offsets, message.offset(), consumer.get_watermark_offsets(TopicPartition(topic, 0), PATIENCE)
        finally:
            consumer.close()

    def assert_holds(self, topic, first, end):
        self.assertEqual(self.read(topic), (list(range(first, end)), end, (first, end)))

    def commit(self, group, topic, offset):
        with Connection(self.servers) as connection:
            eventually(lambda: connection.coordinator() and connection.commit(group, topic, offset) == 0, "the commit")

    def await_committed(self, group, topic, offset):
        with Connection(self.servers) as connection:
            eventually(lambda: connection.fetch(group, topic) == (offset, 0), f"the committed offset {offset}")

    def expired(self, group):
        return eventually(lambda: self.node.get(f"groups/{group}"), "the group")["expired_records"]

    def test_after_power_losses_a_restore_and_a_restart(self):
        self.create("written", ["a", "b"])
        self.create("empty")
        self.create("purged", ["a"])
        self.node.post("topics/kafka/purged/purge")

        def restore():
            self.back_up()
            self.restore()

        def restart():
            self.node.stop()
            self.start()

        for event in self.lose_power, self.lose_power, restore, restart:
            event()
            eventually(lambda: self.partition("written")["next_offset"] > 1000, "the gap")
            self.assert_holds("written", 0, 2)
            self.assert_holds("empty", 0, 0)
            self.assert_holds("purged", 1, 1)
            self.assertEqual(self.read("written", 1000), ([], 1000, (0, 2)))

        wire = self.wire()
        epoch_end = wire.call(23, 2, struct.pack(">i", 1) + string("written") + struct.pack(">iiii", 1, 0, -1, 0))
        self.assertEqual(struct.unpack(">hiiq", epoch_end.rest[-18:]), (0, 0, 0, 2))
        wire.send_fetch("written", 0)
        self.assertEqual(struct.unpack_from(">i", wire.receive_fetch()[2], 23), (1,), "the batch's last offset is its last record")
        wire.send_fetch("written", 1000, wait_ms=60000)
        new = self.node.produce("kafka/written", ["wakes the fetch"])
        error, end, batches = wire.receive_fetch()
        self.assertEqual((error, end, b"wakes the fetch" in batches), (0, new + 1, True))
        self.assertEqual(self.read("written"), ([0, 1, new], new + 1, (0, new + 1)))

    def test_after_compaction(self):
        self.create("state", cleanup="compact", tombstone_age_ms=0)
        producer = Producer(self.settings)
        for key, value in ("a", "1"), ("a", None), ("b", "1"), ("b", None):
            producer.produce("state", value, key)
        self.assertEqual(producer.flush(PATIENCE), 0)
        eventually(lambda: self.partition("state")["records"] == 1, "the removal of the first tombstone")
        self.assertEqual(self.read("state"), ([3], 4, (0, 4)))
        self.back_up()
        self.restore()
        eventually(lambda: self.partition("state")["compaction"]["end_offset"] > 4, "a pass over the gap")
        self.assertEqual(self.read("state"), ([3], 4, (0, 4)))

    def test_lag_and_expired_records_leave_out_a_gap(self):
        for topic in "orders", "expiring", "purged":
            self.create(topic, ["read"])
            self.commit(topic, topic, 1)
        self.back_up()
        self.restore()

        self.commit("ahead", "orders", 7)
        self.await_committed("ahead", "orders", 1)
        new = self.node.produce("kafka/orders", ["unread"])
        for group in "orders", "ahead":
            self.await_committed(group, "orders", new)

        self.node.cli("topic", "retention", "kafka/expiring", "--age", "1s")
        eventually(lambda: self.partition("expiring")["first_offset"] == 1, "the expiry of the first record")
        self.assert_holds("expiring", 1, 1)
        end = self.node.produce("kafka/expiring", ["unread"]) + 1
        eventually(lambda: self.partition("expiring")["first_offset"] == end, "the expiry of the second record")
        self.assert_holds("expiring", end, end)
        self.await_committed("expiring", "expiring", 1)
        self.assertEqual(self.expired("expiring"), 1)
        self.node.post("groups/expiring/reset", topic="kafka/expiring", to="latest")
        self.assertEqual(self.expired("expiring"), 1)

        # The group had read every record that the purge deletes, so its position stays valid.
        self.node.post("topics/kafka/purged/purge")
        first = self.partition("purged")["first_offset"]
        self.assert_holds("purged", first, first)
        self.assertEqual(self.read("purged", 1)[:2], ([], first))
        self.node.produce("kafka/purged", ["unread"])
        self.assertEqual(self.read("purged", 1)[0], [first])
        self.assertEqual(self.expired("purged"), 0)

    def test_an_idempotent_producer_runs_through_a_restore(self):
        self.create("orders")
        self.create("raw")
        producer, errors = Producer(self.settings | {"enable.idempotence": True, "batch.num.messages": 2}), []

        def send(numbers):
            for number in numbers:
                producer.produce("orders", str(number), on_delivery=lambda error, _: errors.append(error))
            self.assertEqual((producer.flush(PATIENCE), any(errors)), (0, False))

        def send_raw(sequence):
            return self.wire().produce("raw", batch(records([b"%d" % sequence]), 1, (7, 0, sequence)))[0]

        send(range(3))
        self.assertEqual(send_raw(0), 0)
        self.back_up()
        send(range(3, 10))
        self.assertEqual([send_raw(5), send_raw(5)], [OUT_OF_ORDER_SEQUENCE] * 2)
        self.restore()
        send(range(10, 40))
        self.assertEqual(self.node.payloads("kafka/orders"), [str(number) for number in [*range(3), *range(10, 40)]])

        # A batch does not overtake an earlier one, and the sequence is strict again once the producer has continued.
        self.assertEqual([send_raw(sequence) == 0 for sequence in (6, 5, 6, 5, 6)], [False, False, False, True, True])
        self.assertEqual([send_raw(9), send_raw(9)], [OUT_OF_ORDER_SEQUENCE] * 2)

    def test_after_a_recovery_and_a_failover(self):
        self.create("state", ["a", "b"])
        self.back_up()
        self.restore()
        self.node.stop()
        self.cluster.configure()
        self.node.cli("cluster", "grow")
        for other in self.cluster.nodes[1:]:
            shutil.copytree(self.node.data, other.data)
            other.cli("cluster", "grow")
        self.cluster.start()
        self.settings["bootstrap.servers"] = self.cluster.bootstrap()
        self.assert_holds("state", 0, 2)
        self.cluster.primary("kafka/state/0").stop()
        self.assert_holds("state", 0, 2)
        self.cluster.stop()
        self.node.cli("cluster", "recover", "--accept-loss")
        self.configure_alone()
        self.start()
        self.assert_holds("state", 0, 2)


if __name__ == "__main__":
    main()
