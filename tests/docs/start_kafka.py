# SPDX-License-Identifier: Apache-2.0
"""Starts Apache Kafka on port 9092 for a post. The broker ends with the post's sandbox."""
import tempfile
from pathlib import Path

from confluent_kafka.admin import AdminClient

from tests.support.kafka_broker import Broker
from tests.support.kafka_listener import kcat

if __name__ == "__main__":
    Broker(Path(tempfile.mkdtemp()), settings="num.partitions=1\n", port=9092)
    # A new broker refuses the first request for a producer id, and the post's client would print that.
    kcat("127.0.0.1:9092", "-P", "-t", "warm-up", "-X", "enable.idempotence=true", stdin=b"x")
    admin = AdminClient({"bootstrap.servers": "127.0.0.1:9092"})
    admin.delete_topics(["warm-up"], operation_timeout=60)["warm-up"].result()
