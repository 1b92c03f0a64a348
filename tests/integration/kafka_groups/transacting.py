# SPDX-License-Identifier: Apache-2.0
"""Transactional producers and their readers, on librdkafka."""
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from tests.support.waiting import wait_for


class Writer:
    def __init__(self, servers, transactional_id, **settings):
        defaults = {"bootstrap.servers": servers, "transactional.id": transactional_id, "log_level": 0, "linger.ms": 0,
                    "allow.auto.create.topics": False,  # a producer can outlive its test
                    "reconnect.backoff.max.ms": 200, "retry.backoff.ms": 20, "topic.metadata.refresh.interval.ms": 500}
        self.producer = Producer(defaults | {name.replace("_", "."): value for name, value in settings.items()})
        self.producer.init_transactions(60)

    def begin(self, topic, values, partitions=(0,), key=None):
        """Starts a transaction, and waits until each partition has stored the values."""
        self.producer.begin_transaction()
        self.producer.list_topics(topic, 60)
        return self.send(topic, values, partitions, key)

    def send(self, topic, values, partitions, key=None):
        """Waits until each partition has stored the values in the open transaction."""
        for partition in partitions:
            for value in values:
                self.producer.produce(topic, value, key, partition)
        assert self.producer.flush(60) == 0
        return self

    def add_offset(self, group, topic, offset):
        """`group` is a consumer."""
        self.producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)], group.consumer_group_metadata(), 60)
        return self

    def commit(self):
        self.producer.commit_transaction(60)

    def abort(self):
        self.producer.abort_transaction(60)


def consumer(servers, isolation="read_committed", group="unused"):
    return Consumer({"bootstrap.servers": servers, "group.id": group, "enable.auto.commit": False, "enable.partition.eof": True,
                     "isolation.level": isolation, "fetch.wait.max.ms": 20, "log_level": 0})


def read_to_end(servers, topic, partition=0, isolation="read_committed"):
    """Returns the values by offset, and the position at which the consumer reached the end."""
    reader, values, ends = consumer(servers, isolation), {}, []

    def reached_end():
        while (message := reader.poll(0.05)) is not None:
            if not message.error():
                values[message.offset()] = message.value().decode()
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ends.append(message.offset())
        return ends
    try:
        reader.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
        end = wait_for(reached_end, "the end of the partition", seconds=60)[-1]
    finally:
        reader.close()
    return values, end


def committed_values(servers, topic, partition=0):
    return list(read_to_end(servers, topic, partition)[0].values())
