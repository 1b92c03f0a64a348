# SPDX-License-Identifier: Apache-2.0
"""Kafka transactions on one daemon: what consumers, sinks and the HTTP API see of them."""
import json
import unittest

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from tests.integration.kafka_groups.transacting import Writer, committed_values, consumer, read_to_end
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.waiting import wait_for

TOPIC = "shop.orders"


class Transactions(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.servers = bootstrap(self.daemon)

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_tail())

    def over_http(self):
        return [json.loads(line)["payload"] for line in self.daemon.request("GET", "topics/shop/orders/records?offset=earliest").splitlines()]

    def assert_fenced(self, call):
        with self.assertRaises(KafkaException) as raised:
            call()
        self.assertEqual(raised.exception.args[0].code(), KafkaError._FENCED)

    def test_readers_skip_aborted_records_and_stop_at_open_ones(self):
        self.daemon.post("topics", name="shop/orders")
        first, second = Writer(self.servers, "first"), Writer(self.servers, "second")
        first.begin(TOPIC, "ab").commit()
        first.begin(TOPIC, "X")
        second.begin(TOPIC, "c").commit()
        self.assertEqual(read_to_end(self.servers, TOPIC), ({0: "a", 1: "b"}, 3))
        self.assertEqual(self.over_http(), ["a", "b"])
        self.assertEqual(read_to_end(self.servers, TOPIC, isolation="read_uncommitted"), ({0: "a", 1: "b", 3: "X", 4: "c"}, 6))
        self.daemon.post("groups/eager/reset", topic="shop/orders", offset=6)
        self.assertEqual(self.daemon.get("groups/eager")["partitions"][0]["next_offset"], 6)
        first.abort()
        self.assertEqual(read_to_end(self.servers, TOPIC), ({0: "a", 1: "b", 4: "c"}, 7))
        self.assertEqual(self.over_http(), ["a", "b", "c"])

    def test_a_sink_waits_for_an_open_transaction_and_says_so(self):
        self.daemon.post("topics", name="shop/orders")
        self.daemon.deploy("drain", connector("drain", "null_sink", "shop/orders"))
        self.daemon.command("reload")
        writer = Writer(self.servers, "payments-1")
        writer.begin(TOPIC, "ab").commit()
        writer.begin(TOPIC, "XYZ")
        self.daemon.request("POST", "topics/shop/orders/records", '{"payload": "c"}')
        wait_for(lambda: "the open Kafka transaction `payments-1`" in self.daemon.cli("why", "drain"), "the transaction's name")
        status = self.daemon.status("drain")
        self.assertEqual((status["health"], self.daemon.delivered("drain"), status["partitions"][0]["lag_records"]), ("healthy", 2, 4))
        writer.abort()
        wait_for(lambda: self.daemon.status("drain")["partitions"][0]["committed_next"] == 8, "the sink to pass the marker")
        status = self.daemon.status("drain")
        self.assertEqual((self.daemon.delivered("drain"), status["partitions"][0]["accounting"]["gap"], status["conditions"]), (3, 5, []))
        self.assertTrue(self.daemon.get("connectors/drain/audit")["consistent"])

    def test_offsets_are_committed_with_their_transaction(self):
        self.daemon.post("topics", name="shop/orders")
        group, writer = consumer(self.servers, group="billing"), Writer(self.servers, "t")
        self.addCleanup(group.close)

        def committed(seconds=60):
            return group.committed([TopicPartition(TOPIC, 0)], seconds)[0].offset
        writer.begin(TOPIC, "a").add_offset(group, TOPIC, 5).commit()
        writer.begin(TOPIC, "X").add_offset(group, TOPIC, 9)
        self.assertRaises(KafkaException, committed, 0.5)
        writer.abort()
        self.assertEqual(committed(), 5)

    def test_a_new_producer_and_a_timeout_abort_and_fence(self):
        self.daemon.post("topics", name="shop/orders")
        zombie = Writer(self.servers, "t").begin(TOPIC, "X")
        Writer(self.servers, "t").begin(TOPIC, "a").commit()
        self.assert_fenced(zombie.commit)
        slow = Writer(self.servers, "t", transaction_timeout_ms=2000).begin(TOPIC, "Y")
        self.daemon.request("POST", "topics/shop/orders/records", '{"payload": "b"}')
        wait_for(lambda: self.over_http() == ["a", "b"], "the timeout")
        self.assert_fenced(slow.commit)

    def test_compaction_removes_aborted_records_and_keeps_the_end(self):
        self.daemon.cli("topic", "create", "shop/orders", "--cleanup", "compact", "--tombstone-age", "1s")
        writer = Writer(self.servers, "t")
        writer.begin(TOPIC, "ab", key="k").commit()
        writer.begin(TOPIC, "X", key="k").abort()
        wait_for(lambda: read_to_end(self.servers, TOPIC, isolation="read_uncommitted") == ({1: "b"}, 5), "the compaction", seconds=60)
        self.assertEqual(read_to_end(self.servers, TOPIC), ({1: "b"}, 5))

    def test_a_deleted_topic_does_not_hold_up_the_commit(self):
        for name in "shop/orders", "shop/audit":
            self.daemon.post("topics", name=name)
        writer = Writer(self.servers, "t").begin(TOPIC, "a")
        writer.producer.produce("shop.audit", "a")
        writer.producer.flush(60)
        self.daemon.command("topic", "delete", "shop/audit", "--yes")
        writer.commit()
        self.assertEqual(committed_values(self.servers, TOPIC), ["a"])


class Access(unittest.TestCase):
    def test_only_a_writer_of_the_same_streams_can_fence_a_producer(self):
        keys = ", ".join(f'{{ name = "{name}", role = "{role}", streams = ["{stream}"], key = "{name * 8}" }}' for name, role, stream in
                         [("shop", "read_write", "shop"), ("logs", "read_write", "logs"), ("view", "read_only", "shop")])
        keys += f', {{ name = "root", role = "admin", key = "{"root" * 8}" }}'
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER, http_settings=f'socket = "api.sock"\napi_keys = [{keys}]'))
        daemon.api_socket = daemon.root / "api.sock"
        daemon.start()
        daemon.post("topics", name="shop/orders")

        def writer(name):
            return Writer(bootstrap(daemon), "t", security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN", sasl_username=name,
                          sasl_password=name * 8)
        for name in "shop", "root":
            writer(name)
        owner = writer("shop").begin(TOPIC, "a")
        for name in "logs", "view":
            with self.assertRaises(KafkaException) as raised:
                writer(name)
            self.assertEqual(raised.exception.args[0].code(), KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        owner.commit()
        self.assertEqual(json.loads(daemon.request("GET", "topics/shop/orders/records?offset=earliest"))["payload"], "a")


if __name__ == "__main__":
    main()
