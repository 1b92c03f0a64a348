# SPDX-License-Identifier: Apache-2.0
"""Kafka clients follow the primaries of a three-node cluster."""
import unittest

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_configs import SET, alter, create, overrides
from tests.support.kafka_listener import KafkaCluster, kafka_address
from tests.support.kafka_wire import Wire, batch, records

NOT_LEADER = 6


class Failover(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.cluster.form()

    def produce_on(self, node, data):
        host, port = kafka_address(node)
        with Wire(port, host) as wire:
            return wire.produce("t", data)

    def test_only_the_primary_stores_and_its_successor_knows_the_producer(self):
        self.cluster.nodes[0].create_topic("kafka/t")
        data = batch(records([b"v"]), 1, (5, 0, 0))
        primary = eventually(lambda: [node for node in self.cluster.nodes if self.produce_on(node, data) == (0, 0)], "a primary")[0]
        others = self.cluster.others(primary)
        self.assertEqual([self.produce_on(node, data)[0] for node in others], [NOT_LEADER] * 2)
        primary.kill()
        eventually(lambda: (0, 0) in [self.produce_on(node, data) for node in others], "a new primary")
        self.assertEqual(others[0].payloads("kafka/t"), ["v"])

    def test_configs_are_replicated_and_a_new_primary_applies_them(self):
        def ask(node, call, *arguments):
            with Wire(*kafka_address(node)[::-1]) as wire:
                return call(wire, *arguments)
        first, configs = self.cluster.nodes[0], {"retention.ms": "1000", "min.insync.replicas": "3"}
        eventually(lambda: ask(first, create, "t", configs)[0] in (0, 36), "the topic")  # TOPIC_ALREADY_EXISTS after an election

        def require(*counts):
            return all(ask(first, alter, "t", ("min.insync.replicas", SET, count))[0] == 0 for count in counts)

        def warnings(count):
            return first.log().count(f"min.insync.replicas of kafka/t to {count}, but")
        eventually(lambda: require("2", "3") and warnings(3), "the warning")
        logged = warnings(3)
        eventually(lambda: require("3"), "the repeated request")
        self.assertEqual((warnings(2), warnings(3)), (0, logged))
        data = batch(records([b"v"]), 1, (5, 0, 0))
        primary = eventually(lambda: [node for node in self.cluster.nodes if self.produce_on(node, data) == (0, 0)], "a primary")[0]
        primary.kill()
        for node in self.cluster.others(primary):
            eventually(lambda node=node: ask(node, overrides, "t") == configs, "the configs")
            eventually(lambda node=node: node.get("topics/kafka/t")["partitions"][0]["first_offset"] == 1, "retention")

    def test_acknowledged_records_are_read_once_through_kills(self):
        self.cluster.nodes[0].create_topic("kafka/t", partitions=3)
        settings = {"bootstrap.servers": self.cluster.bootstrap(), "log_level": 0}
        producer = Producer({**settings, "enable.idempotence": True, "batch.num.messages": 10})
        consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error"})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition("t", index, 0) for index in range(3)])
        acknowledged, read = [], []
        for turn, node in enumerate(self.cluster.nodes):
            for number in range(turn * 2000, (turn + 1) * 2000):
                producer.produce("t", b"%d" % number, partition=number % 3,
                                 on_delivery=lambda error, it: acknowledged.append(error or (it.partition(), it.offset(), it.value())))
            producer.poll(60)
            node.kill()
            self.assertEqual(producer.flush(120), 0)
            read += consumer.consume(2000, 120)
            self.cluster.start()
        self.assertEqual(sorted((it.partition(), it.offset(), it.value()) for it in read), sorted(acknowledged))
        self.assertEqual([int(it.value()) for it in read if it.partition() == 0], list(range(0, 6000, 3)))


if __name__ == "__main__":
    main()
