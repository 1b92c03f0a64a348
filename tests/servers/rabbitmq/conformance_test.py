# SPDX-License-Identifier: Apache-2.0
"""The RabbitMQ examples pass the SDK's conformance suite against a real broker."""
import json
import unittest
import uuid

from sluice.testing import QueueSourceConformance, SinkConformance

from sdk.examples.rabbitmq_sink.rabbitmq_sink import RabbitmqSink
from sdk.examples.rabbitmq_source.rabbitmq_source import RabbitmqSource
from tests.servers.rabbitmq.broker import running_broker
from tests.support.command_line import main


def setUpModule():
    Case.broker = unittest.enterModuleContext(running_broker())


class Case(unittest.TestCase):
    server_setting = "url"
    recovery_timeout = 120

    def setUp(self):
        self.queue = self.broker.declare()
        self.taken = []

    def config(self):
        return {"url": self.broker.url, "queue": self.queue}


class Source(Case, QueueSourceConformance):
    connector = RabbitmqSource
    delivery_timeout = 3

    def produce(self, count):
        self.broker.publish(self.queue, (uuid.uuid4().hex for _ in range(count)))


class Sink(Case, SinkConformance):
    connector = RabbitmqSink

    def stored(self):
        self.taken += self.broker.take(self.queue)
        return [json.loads(body)["n"] for _, body in self.taken]


if __name__ == "__main__":
    main()
