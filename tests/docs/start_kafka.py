# SPDX-License-Identifier: Apache-2.0
"""Starts Apache Kafka on port 9092 for a post. The broker ends with the post's sandbox."""
import tempfile
from pathlib import Path

from tests.support.kafka_broker import Broker

if __name__ == "__main__":
    Broker(Path(tempfile.mkdtemp()), settings="num.partitions=1\n", port=9092)
