# SPDX-License-Identifier: Apache-2.0
"""Situations from public bug reports about other RabbitMQ clients and connectors. Each case names its GitHub issue or pull request."""
import datetime
import decimal
import json
import struct
from unittest import mock

from tests.servers.rabbitmq.job import Job
from tests.support.command_line import main
from tests.support.waiting import wait_for

SLOW = "[rate_limit]\nrecords_per_second = 20"


class Reported(Job):
    def records(self):
        return [json.loads(line) for line in self.daemon.command("consume", "db/t").splitlines()]

    def set_broker_variables(self, **values):
        self.broker.control("eval", ", ".join(f"application:set_env(rabbit, {name}, {value})" for name, value in values.items()) + ".")

    def test_consumed_queue_is_deleted_and_declared_again(self):
        """spring-attic/reactor-rabbitmq#149"""
        self.start()
        self.transfer()
        self.broker.delete(self.inbox)
        self.wait_for_error("source", "NOT_FOUND")
        self.broker.declare(self.inbox)
        self.transfer()

    def test_no_delivery_tag_reaches_a_later_connection(self):
        """Graylog2/graylog2-server#4474"""
        self.send(200)
        self.start(source_options=SLOW)
        wait_for(lambda: self.daemon.delivered("sink"), "the first message")
        self.broker.control("close_all_connections", "test")
        self.transfer()
        self.assert_all_are_acknowledged()
        self.assertNotIn("unknown delivery tag", self.broker.log())

    def test_broker_times_out_an_acknowledgement(self):
        """rabbitmq/rabbitmq-server#9046"""
        self.set_broker_variables(consumer_timeout=2000, channel_tick_interval=500)
        self.addCleanup(self.set_broker_variables, consumer_timeout=1_800_000, channel_tick_interval=60_000)
        self.send(200)
        self.start(source_options=SLOW)
        wait_for(lambda: "timed out" in self.broker.log(), "the timeout", interval=0.2)
        self.transfer()
        self.assert_all_are_acknowledged()

    def test_unroutable_message_waits_for_its_queue(self):
        """SpinGo/op-rabbit#11"""
        self.start()
        self.transfer()
        self.broker.delete(self.outbox)
        self.send()
        self.wait_for_error("sink", "NOT_FOUND")
        self.broker.declare(self.outbox)
        self.assertEqual(self.transfer(), 0)

    def test_negative_confirmation_is_retried(self):
        """vectordotdev/vector#18923"""
        self.outbox = self.broker.declare(arguments={"x-max-length": 5, "x-overflow": "reject-publish"})
        self.send(12)
        self.start()
        self.wait_for_error("sink", "NackError")
        self.assertEqual(self.assert_all_arrive(), 0)

    def test_blocked_connection_is_reported_and_recovers(self):
        """pika/pika#764"""
        self.send(5)
        self.broker.control("set_vm_memory_high_watermark", "absolute", "1MB")
        try:
            self.start()
            self.wait_for_error("sink", "ConnectionBlockedTimeout")
        finally:
            self.broker.control("set_vm_memory_high_watermark", "0.4")
        self.transfer()

    def test_message_above_the_brokers_limit_is_a_dead_letter(self):
        """rabbitmq/rabbitmq-amqp-java-client#396"""
        self.send()
        self.broker.publish(self.inbox, [b"x" * 2000] * 2)
        self.set_broker_variables(max_message_size=1000)
        self.addCleanup(self.set_broker_variables, max_message_size=16 << 20)
        self.start()
        self.assertEqual(self.transfer(), 0)
        self.assertEqual(self.daemon.command("dlq", "list", "sink").count("record.too_large"), 2)

    def test_message_above_the_logs_limit_is_acknowledged_as_a_dead_letter(self):
        """rabbitmq/rabbitmq-dotnet-client#1378"""
        self.broker.publish(self.inbox, [b"x" * (9 << 20)])
        self.start()
        self.assertEqual(self.transfer(), 0)
        self.assertIn("record.too_large", self.daemon.command("dlq", "list", "source"))
        self.assert_all_are_acknowledged()

    def test_headers_of_every_type_or_none(self):
        """jcustenborder/kafka-connect-rabbitmq#9 and ibm-messaging/kafka-connect-rabbitmq-source#16"""
        self.send(headers={"text": "naïve", "null": None, "number": 7, "price": decimal.Decimal("19.9"), "bytes": b"\xff",
                           "trace": [{"time": datetime.datetime(2020, 1, 1), "id": b"\xff"}]}, message_id="id")
        self.send(headers={b"\xff": 1}, message_id=b"\xff")
        self.send(headers={"table": {b"\xff": 1}})
        for headers in {"": "no name"}, {str(number): number for number in range(3000)}:
            self.broker.publish(self.inbox, [b"no record can have these headers"], headers=headers)
        self.start()
        self.assertEqual(self.transfer(), 0)
        self.assertEqual(self.daemon.command("dlq", "list", "source").count("record.header"), 2)
        record = self.records()[0]
        headers = {header["name"]: header.get("value") for header in record["headers"]}
        self.assertEqual((record["key"], headers["text"], headers["null"], headers["number"]), ("id", "naïve", "null", "7"))

    def test_timestamp_header_in_milliseconds(self):
        """pika/pika#1698"""
        field = b"\4sentT" + struct.pack(">Q", 1_772_000_000_000)
        with mock.patch("pika.BasicProperties.encode", lambda _: [struct.pack(">HI", 1 << 13, len(field)) + field]):  # pika cannot write it
            self.send()
        self.start()
        self.assertEqual(self.transfer(), 0)
        self.assertIn("1772000000000", str(self.records()[0]["headers"]))

    def test_empty_and_binary_bodies(self):
        """rabbitmq/rabbitmq-common#299"""
        bodies = [b"", bytes(range(256)), b"\xef\xbb\xbf{\r\n"]
        self.broker.publish(self.inbox, bodies)
        self.start()
        wait_for(lambda: self.daemon.delivered("sink") == len(bodies), "every message")
        self.assertEqual([body for _, body in self.broker.take(self.outbox)], bodies)


if __name__ == "__main__":
    main(buffer=True)
