# SPDX-License-Identifier: Apache-2.0
"""The two sides of an import as Kafka clients see them, and the running command."""
import json
import signal
import subprocess
import tempfile

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest

from tests.integration.kafka_groups.clients import Connection
from tests.support.waiting import wait_for


def results(futures):
    return [future.result(60) for future in futures.values()]


class Side:
    def __init__(self, servers):
        self.servers = servers
        self.settings = {"bootstrap.servers": servers, "log_level": 0}
        self.admin = AdminClient(self.settings)

    def topics(self):
        return {name: len(topic.partitions) for name, topic in self.admin.list_topics(timeout=60).topics.items() if not name.startswith("__")}

    def create(self, name, partitions=1, configs=None):
        results(self.admin.create_topics([NewTopic(name, partitions, 1, config=configs or {})]))
        wait_for(lambda: self.topics().get(name) == partitions, f"the topic {name}")

    def delete(self, name):
        results(self.admin.delete_topics([name]))
        wait_for(lambda: name not in self.topics(), f"the end of {name}")

    def grow(self, name, partitions):
        results(self.admin.create_partitions([NewPartitions(name, partitions)]))

    def configure(self, name, configs):
        results(self.admin.alter_configs([ConfigResource("topic", name, configs)]))

    def config(self, name, key):
        return results(self.admin.describe_configs([ConfigResource("topic", name)]))[0][key].value

    def produce(self, topic, records, partition=0):
        """A record is a value, or the arguments of Producer.produce()."""
        producer, errors = Producer(self.settings | {"enable.idempotence": True, "message.max.bytes": 8 << 20}), []
        for record in records:
            fields = record if isinstance(record, dict) else {"value": record}
            producer.produce(topic, **{"partition": partition, **fields}, on_delivery=lambda error, _: error and errors.append(error))
        assert producer.flush(120) == 0 and not errors, errors

    def consumer(self, group="unused"):
        return Consumer(self.settings | {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True,
                                         "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10})

    def bounds(self, topic, partition=0):
        consumer = self.consumer()
        try:
            return consumer.get_watermark_offsets(TopicPartition(topic, partition), 60)
        finally:
            consumer.close()

    def records(self, topic):
        """The committed records of all partitions: (partition, offset, timestamp, key, value, headers)."""
        consumer, found, open_partitions = self.consumer(), [], set(range(self.topics()[topic]))
        consumer.assign([TopicPartition(topic, index, -2) for index in open_partitions])
        while open_partitions:
            message = consumer.poll(60)
            assert message is not None, f"{topic} has no end"
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                open_partitions.discard(message.partition())
            else:
                found.append((message.partition(), message.offset(), message.timestamp(), message.key(), message.value(), message.headers()))
        consumer.close()
        return sorted(found, key=lambda record: record[:2])

    def ask_coordinator(self, request):
        """Returns the one partition of the response. Debian's confluent-kafka cannot send or read an offset's metadata."""
        def attempt():
            with Connection(self.servers.split(",")[0]) as any_broker:
                address = any_broker.coordinator()
            if address is None:
                return None
            with Connection(address) as coordinator:
                partition = coordinator.call(request).topics[0][1][0]
            return partition if partition[-1] == 0 else None
        return wait_for(attempt, "the coordinator")

    def commit(self, group, topic, offset, partition=0, metadata=""):
        self.ask_coordinator(OffsetCommitRequest[2](group, -1, "", -1, [(topic, [(partition, offset, metadata)])]))

    def committed(self, group, topic, partition=0):
        """The offset, or -1, and its metadata."""
        return self.ask_coordinator(OffsetFetchRequest[1](group, [(topic, [partition])]))[1:3]


def run_import(daemon, old, *words):
    """Returns the exit code, and the report's topics and groups by name."""
    code, out, err = daemon.run("import", "kafka", "--from", old.servers, "--json", *words)
    assert out, err
    return code, by_name(out)


def by_name(report):
    parsed = json.loads(report)
    return {row["name"]: row for row in parsed["topics"] + parsed["groups"]}


class Follower:
    """`sluice import kafka --follow`."""

    def __init__(self, daemon, old, *words):
        self.errors = tempfile.NamedTemporaryFile("a")  # noqa: SIM115
        self.process = subprocess.Popen(daemon.command_line("import", "kafka", "--from", old.servers, "--follow", "--json", *words),
                                        cwd=daemon.cwd, stdout=subprocess.PIPE, stderr=self.errors, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
        self.process.stdout.close()
        self.errors.close()

    def log(self):
        with open(self.errors.name) as file:
            return file.read()

    def wait_for(self, text):
        wait_for(lambda: text in self.log() or self.process.poll() is not None, f"the line {text!r}")
        assert text in self.log(), self.log()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def finish(self):
        """As run_import()."""
        self.process.send_signal(signal.SIGINT)
        out, _ = self.process.communicate(timeout=300)
        assert out, self.log()
        return self.process.returncode, by_name(out)
