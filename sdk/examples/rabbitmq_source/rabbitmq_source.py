# SPDX-License-Identifier: Apache-2.0
import json
from collections.abc import Iterator, Sequence
from itertools import islice

import pika
import sluice


class Settings(sluice.Settings):
    url: sluice.Secret = sluice.setting("Broker, as amqp://USER:PASSWORD@HOST:PORT/VHOST.")
    queue: str = sluice.setting("Queue to consume. It must exist.")
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")

    def validate(self) -> None:
        if not self.url.reveal().startswith(("amqp://", "amqps://")):
            raise sluice.ConfigError("/url", "url must start with amqp:// or amqps://")


def flatten(value: object) -> str | bytes:
    return value if isinstance(value, str | bytes) else json.dumps(value, default=str, skipkeys=True)


class RabbitmqSource(sluice.QueueSource[Settings]):
    """Consumes a RabbitMQ queue."""

    can_wait = True  # the queue keeps unread messages, so a slow sink may pause the source

    def connect(self) -> None:
        self.connection = pika.BlockingConnection(pika.URLParameters(self.settings.url.reveal()))
        self.channel = self.connection.channel()
        self.channel.queue_declare(self.settings.queue, passive=True)
        self.channel.basic_qos(prefetch_count=1000)

    def disconnect(self) -> None:
        self.connection.close()

    def fetch(self, count: int, wait: float) -> Iterator[tuple[sluice.Record, int | None]]:
        messages = self.channel.consume(self.settings.queue, inactivity_timeout=wait)
        for delivery, properties, body in islice(messages, count):
            if delivery and properties:  # both are None after the timeout
                headers = [(str(name), flatten(value)) for name, value in (properties.headers or {}).items()]
                yield sluice.Record(body, key=properties.message_id, headers=headers), delivery.delivery_tag
            if not self.channel.get_waiting_message_count():
                return

    def acknowledge(self, receipts: Sequence[int]) -> None:
        self.channel.basic_ack(receipts[-1], multiple=True)
