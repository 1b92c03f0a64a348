# SPDX-License-Identifier: Apache-2.0
"""Copies a broker's topics and group offsets to JSON values, and loads them into another broker at the same offsets.

Keys, values and headers are Latin-1 text, so that each character is one byte.
"""
import socket
import struct

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource, NewTopic

from tests.support.waiting import wait_for

TIMEOUT = 120
OFFSET_COMMIT_V2, OFFSET_FETCH_V1 = (8, 2), (9, 1)


def to_text(data):
    return None if data is None else data.decode("latin-1")


def to_bytes(text):
    return None if text is None else text.encode("latin-1")


def string(text):
    return struct.pack(">h", len(text.encode())) + text.encode()


class KafkaDump:
    def __init__(self, broker):
        self.broker = broker
        self.config = {"bootstrap.servers": broker.address()}
        self.admin = AdminClient(self.config)

    def consumer(self, group):
        return Consumer(self.config | {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 10})

    def partition_request(self, api, head, topic, partition, tail=b""):
        """Returns the response's fields for the one partition. Debian 12's Python client does not expose the metadata of a commit."""
        request = struct.pack(">hhi", *api, 1) + string("dump") + head + struct.pack(">i", 1) + string(topic) + struct.pack(">ii", 1, partition) + tail
        with socket.create_connection(("127.0.0.1", self.broker.ports["PLAINTEXT"]), TIMEOUT) as connection, connection.makefile("rb") as reader:
            connection.sendall(struct.pack(">i", len(request)) + request)
            return reader.read(int.from_bytes(reader.read(4), "big"))[16 + len(string(topic)):]

    def read_partition(self, topic, partition):
        consumer, records = self.consumer("dump"), []
        consumer.assign([TopicPartition(topic, partition, 0)])
        while not (message := consumer.poll(TIMEOUT)).error():
            records.append({"offset": message.offset(), "timestamp": message.timestamp()[1], "key": to_text(message.key()),
                            "value": to_text(message.value()), "headers": [[name, to_text(value)] for name, value in message.headers() or []]})
        assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
        _, end = consumer.get_watermark_offsets(TopicPartition(topic, partition), TIMEOUT)
        consumer.close()
        return {"end": end, "records": records}

    def read_topics(self):
        topics = {}
        for name, topic in sorted(self.admin.list_topics(timeout=TIMEOUT).topics.items()):
            if name.startswith("__"):
                continue
            [described] = self.admin.describe_configs([ConfigResource("topic", name)]).values()
            config = {key: entry.value for key, entry in sorted(described.result().items())
                      if ConfigSource(entry.source) == ConfigSource.DYNAMIC_TOPIC_CONFIG}
            topics[name] = {"config": config, "partitions": [self.read_partition(name, number) for number in sorted(topic.partitions)]}
        return topics

    def read_commits(self, topics):
        commits = []
        for group in sorted(group.id for group in self.admin.list_groups(timeout=TIMEOUT)):
            for name, topic in topics.items():
                for partition in range(len(topic["partitions"])):
                    fields = self.partition_request(OFFSET_FETCH_V1, string(group), name, partition)
                    assert fields[-2:] == b"\0\0", fields
                    if (offset := struct.unpack(">q", fields[:8])[0]) >= 0:
                        commits.append({"group": group, "topic": name, "partition": partition, "offset": offset, "metadata": fields[10:-2].decode()})
        return commits

    def read(self):
        topics = self.read_topics()
        return {"topics": topics, "commits": self.read_commits(topics)}

    def write_partition(self, producer, topic, partition, content):
        """A transaction's marker takes one offset, so a transaction ends wherever the dump lacks an offset."""
        plain = Producer(self.config | {"enable.idempotence": True})
        offsets = {record["offset"] for record in content["records"]}
        run = []
        for record in content["records"]:
            run.append(record)
            following = record["offset"] + 1
            if following in offsets:
                continue
            has_marker = following < content["end"]
            if has_marker:
                producer.begin_transaction()
            for one in run:
                (producer if has_marker else plain).produce(topic, to_bytes(one["value"]), to_bytes(one["key"]), partition, timestamp=one["timestamp"],
                                                            headers=[(name, to_bytes(value)) for name, value in one["headers"]])
            if has_marker:
                producer.commit_transaction(TIMEOUT)
            run = []
        assert plain.flush(TIMEOUT) == 0

    def write_commit(self, commit):
        consumer = self.consumer(commit["group"])
        consumer.committed([TopicPartition(commit["topic"], commit["partition"])], TIMEOUT)  # waits for the group's coordinator
        consumer.close()
        head = string(commit["group"]) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        tail = struct.pack(">q", commit["offset"]) + string(commit["metadata"])
        error = self.partition_request(OFFSET_COMMIT_V2, head, commit["topic"], commit["partition"], tail)
        assert error == b"\0\0", error

    def write(self, dump):
        """Returns once the broker serves exactly the dump."""
        created = self.admin.create_topics([NewTopic(name, len(topic["partitions"]), 1, config=topic["config"])
                                            for name, topic in dump["topics"].items()], operation_timeout=TIMEOUT)
        for future in created.values():
            future.result()
        producer = Producer(self.config | {"transactional.id": "dump"})
        producer.init_transactions(TIMEOUT)
        for name, topic in dump["topics"].items():
            for number, content in enumerate(topic["partitions"]):
                self.write_partition(producer, name, number, content)
        for commit in dump["commits"]:
            self.write_commit(commit)
        wait_for(lambda: self.read() == dump, "the broker to serve the dump")
