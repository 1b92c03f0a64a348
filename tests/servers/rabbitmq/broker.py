# SPDX-License-Identifier: Apache-2.0
"""A RabbitMQ server with the clients that fill and read its queues."""
import contextlib
import json
import subprocess
import tempfile
import uuid
from pathlib import Path

import pika

from tests.servers.rabbitmq.server import Rabbitmq


class Broker(Rabbitmq):
    def total(self, queue):
        """Counts ready and unacknowledged messages."""
        return next(row["messages"] for row in json.loads(self.control("list_queues", "--formatter=json")) if row["name"] == queue)

    def take_lines(self, queue):
        """Empties a queue of one-line messages with rabbitmq-c, which shares no code with the connectors."""
        count = self.status(queue).message_count
        command = self.tool("amqp-consume", "--url", self.url, "--queue", queue, "--count", count, "cat")
        return subprocess.check_output(command, timeout=300).splitlines(keepends=True) if count else []

    @contextlib.contextmanager
    def channel(self):
        with pika.BlockingConnection(pika.URLParameters(self.url + "?heartbeat=0&stack_timeout=120")) as connection:
            yield connection.channel()

    def declare(self, queue=None, arguments=None):
        with self.channel() as channel:
            return channel.queue_declare(queue or uuid.uuid4().hex, durable=True, arguments=arguments).method.queue

    def delete(self, queue):
        with self.channel() as channel:
            channel.queue_delete(queue)

    def status(self, queue):
        with self.channel() as channel:
            return channel.queue_declare(queue, passive=True).method

    def publish(self, queue, bodies, **properties):
        """Returns when the messages are on disk."""
        with self.channel() as channel:
            channel.tx_select()
            for body in bodies:
                channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2, **properties))
            channel.tx_commit()

    def take(self, queue):
        """Empties a queue, and returns the properties and body of each message."""
        with self.channel() as channel:
            return list(iter(lambda: channel.basic_get(queue, auto_ack=True)[1:], (None, None)))


@contextlib.contextmanager
def running_broker():
    with contextlib.ExitStack() as stack:
        broker = Broker(Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sluice-rabbitmq-"))))
        for server in broker.port_mapper, broker:
            stack.callback(server.stop)
            server.start()
        yield broker
