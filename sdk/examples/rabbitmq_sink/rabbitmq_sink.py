# SPDX-License-Identifier: Apache-2.0
from collections.abc import Sequence

import pika
import sluice


class Settings(sluice.Settings):
    url: sluice.Secret = sluice.setting("Broker, as amqp://USER:PASSWORD@HOST:PORT/VHOST.")
    queue: str = sluice.setting("Queue to publish to. It must exist.")
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")

    def validate(self) -> None:
        if not self.url.reveal().startswith(("amqp://", "amqps://")):
            raise sluice.ConfigError("/url", "url must start with amqp:// or amqps://")


class RabbitmqSink(sluice.ChunkedSink[Settings]):
    """Publishes each record's payload to a RabbitMQ queue."""

    chunk_records = 1  # pika waits for the confirmation of each message

    def connect(self) -> None:
        parameters = pika.URLParameters(self.settings.url.reveal())
        parameters.blocked_connection_timeout = 20  # a broker that is short of memory or disk stops reading
        self.connection = pika.BlockingConnection(parameters)
        self.channel = self.connection.channel()
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.settings.queue, passive=True)

    def close(self) -> None:
        self.connection.close()

    def push(self, batch: sluice.Batch, records: Sequence[sluice.SinkRecord]) -> None:
        [record] = records
        properties = pika.BasicProperties(message_id=batch.dedup_uuid(record),
                                          delivery_mode=pika.DeliveryMode.Persistent)
        try:
            self.channel.basic_publish("", self.settings.queue, record.payload or b"", properties, mandatory=True)
        except pika.exceptions.ChannelClosedByBroker as error:
            if "message size" in error.reply_text:
                raise sluice.RecordError("record.too_large", error.reply_text) from error
            raise
