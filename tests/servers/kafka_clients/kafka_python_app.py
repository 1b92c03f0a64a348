# SPDX-License-Identifier: Apache-2.0
"""Produces with every codec of kafka-python, and prints what two successive members of a group read. Takes the bootstrap servers."""
import sys

from kafka import KafkaConsumer, KafkaProducer

for codec in None, "gzip", "snappy", "lz4", "zstd":
    producer = KafkaProducer(bootstrap_servers=sys.argv[1], compression_type=codec, linger_ms=50)
    for sent in [producer.send("python", f"{codec}-{number}-{'x' * 100}".encode()) for number in range(20)]:
        sent.get(60)
    producer.close()

for _ in range(2):
    consumer = KafkaConsumer("python", bootstrap_servers=sys.argv[1], group_id="python", auto_offset_reset="earliest",
                             enable_auto_commit=False, max_poll_records=1)
    for _ in range(50):
        print(next(consumer).value.decode().rstrip("x"))
    consumer.commit()
    consumer.close()
