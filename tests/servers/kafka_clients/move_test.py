# SPDX-License-Identifier: Apache-2.0
"""Applications move from Apache Kafka to Sluice, with `sluice import kafka` and with MirrorMaker 2."""
import collections
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from tests.support.command_line import BUILD, main
from tests.support.daemon import ApiError, Daemon
from tests.support.kafka_broker import JARS, QUICK_START, Broker
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

HERE = Path(__file__).parent
PATIENCE = 300
HOUR_MS = 3_600_000
SET_ON_TOPIC = 1


def java(name, *arguments):
    """The command that runs a class with Kafka Streams and MirrorMaker, which are newer than the broker's jars."""
    return [JAVA, *QUICK_START, "-Xmx384m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", f"{JARS.parent}/kafka-move/*", name, *arguments]


def result(futures):
    return next(iter(futures.values())).result()


class Side:
    """Clients of one cluster."""

    def __init__(self, servers):
        self.servers = servers
        self.settings = {"bootstrap.servers": servers, "log_level": 0}
        self.admin = AdminClient(self.settings)
        self.producer = Producer(self.settings | {"enable.idempotence": True, "partitioner": "murmur2_random"})

    def create(self, topic, partitions, configs=None):
        result(self.admin.create_topics([NewTopic(topic, partitions, 1, config=configs or {})], operation_timeout=60))
        wait_for(lambda: self.partitions(topic) == partitions, topic)

    def partitions(self, topic):
        found = self.admin.list_topics(timeout=60).topics.get(topic)
        return len(found.partitions) if found else 0

    def configs(self, topic):
        described = result(self.admin.describe_configs([ConfigResource("topic", topic)]))
        return {name: entry.value for name, entry in described.items() if entry.source == SET_ON_TOPIC}

    def produce(self, topic, records, **options):
        errors = []
        for key, value in records:
            self.producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error), **options)
        self.producer.flush(PATIENCE)
        assert errors == [None] * len(records), errors

    def consumer(self, group, **settings):
        return Consumer(self.settings | {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
                                         "fetch.wait.max.ms": 20} | settings)

    def read(self, topic):
        """The partition, key, value, timestamp and headers of each record, ordered by partition and offset."""
        unfinished, found = set(range(self.partitions(topic))), []
        consumer = self.consumer("reader", **{"enable.partition.eof": True})
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unfinished])
        while unfinished:
            record = consumer.poll(PATIENCE)
            if not record.error():
                found.append((record.partition(), record.key(), record.value(), record.timestamp(), record.headers()))
            elif record.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(record.partition())
            else:
                raise KafkaException(record.error())
        consumer.close()
        return sorted(found, key=lambda record: record[0])

    def committed(self, group, topic):
        consumer = self.consumer(group)
        offsets = consumer.committed([TopicPartition(topic, partition) for partition in range(self.partitions(topic))], PATIENCE)
        consumer.close()
        return [partition.offset for partition in offsets]


class Billing:
    """A consumer group that adds the key of each record to `charged`."""

    def __init__(self, side, topic, charged):
        self.consumer, self.charged = side.consumer("billing"), charged
        self.consumer.subscribe([topic])

    def step(self):
        records = self.consumer.consume(5000, 0.05)
        assert not any(record.error() for record in records), [record.error() for record in records]
        self.charged += [int(record.key()) for record in records]
        if records:
            self.consumer.commit(asynchronous=False)
        return len(self.charged)

    def close(self):
        self.consumer.close()


class Move(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.addClassCleanup(cls.broker.kill)

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.old, self.new = Side(self.broker.address()), Side(bootstrap(self.daemon))
        self.processes = []
        self.words = []  # the value of each event

    def tearDown(self):
        del self.old, self.new
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def spawn(self, command, log):
        """The process must run until stop() is called. Its stderr goes to `log`."""
        with (self.daemon.root / log).open("w") as errors:
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.processes.append((process, log))
        return process

    def stop(self, process, signal_number=None, code=0):
        """Closes the process's stdin, and returns its stdout."""
        log = dict(self.processes)[process]
        self.processes.remove((process, log))
        if signal_number:
            process.send_signal(signal_number)
        output = process.communicate(timeout=PATIENCE)[0]
        self.assertEqual(process.returncode, code, output + self.daemon.read(log)[-4000:])
        return output

    def wait(self, condition, what):
        def checked():
            for process, log in self.processes:
                self.assertIsNone(process.poll(), self.daemon.read(log)[-4000:])
            return condition()
        wait_for(checked, what, PATIENCE, interval=0.2, tolerate=(ApiError,))

    def send_events(self, side, count):
        first = len(self.words)
        self.words += [f"word{number * number % 37}" for number in range(first, first + count)]
        side.produce("shop.events", [(str(number), self.words[number]) for number in range(first, first + count)])

    def start_tally(self, side, state, *applications):
        return self.spawn(java(str(HERE / "Tally.java"), side.servers, self.daemon.root / state, *applications), "tally.log")

    def start_import(self):
        return self.spawn(self.daemon.command_line("import", "kafka", "--from", self.old.servers, "--follow", "--exclude-topic", "m*",
                                                   "--exclude-group", "m*"), "import.log")

    @staticmethod
    def counts(side, application):
        return {key.decode(): int(value) for _, key, value, *_ in side.read(f"{application}-counts")}

    def expect_results(self, application, priced):
        self.wait(lambda: sum(self.counts(self.new, application).values()) >= len(self.words), f"the counts of {application}")
        self.wait(lambda: len(self.new.read(f"{application}-priced")) >= len(priced), f"the prices of {application}")
        self.assertEqual(self.counts(self.new, application), collections.Counter(self.words))
        self.assertEqual([record[2].decode() for record in self.new.read(f"{application}-priced")], priced)

    def import_while_events_arrive(self, tally, billing):
        def with_traffic(condition):
            return lambda: self.send_events(self.old, 20) or billing.step() and condition()

        def has_records():
            return any(partition["next_offset"] for partition in self.daemon.get("topics/shop/events")["partitions"])

        def wait_for_more_counts():
            sent = len(self.words)
            self.wait(with_traffic(lambda: sum(self.counts(self.old, "tally").values()) > sent), "more counts on Kafka")

        importing = self.start_import()
        self.wait(with_traffic(has_records), "the first imported records")
        self.stop(importing, signal.SIGKILL, -signal.SIGKILL)
        wait_for_more_counts()  # meanwhile Streams deletes the start of its repartition topic
        importing = self.start_import()
        self.wait(with_traffic(lambda: "Caught up." in self.daemon.read("import.log")), "the import to catch up")
        wait_for_more_counts()
        self.stop(tally)
        billing.close()
        self.send_events(self.old, 500)  # a backlog that moves with the groups
        self.assertIn("Clients can switch to Sluice.", self.stop(importing, signal.SIGINT))

    def test_streams_and_a_consumer_group_move_with_an_import_that_is_killed(self):
        for topic, partitions in ("shop.events", 3), ("tally-counts", 2), ("prices", 1), ("sales", 1), ("tally-priced", 1):
            self.old.create(topic, partitions)
        start, charged = int(time.time() * 1000) - 6 * HOUR_MS, []
        for hour, price in (0, "10"), (2, "20"), (4, "30"):
            self.old.produce("prices", [("tea", price)], timestamp=start + hour * HOUR_MS)
        self.old.produce("sales", [("tea", "before")], timestamp=start + 5 * HOUR_MS)
        self.send_events(self.old, 10_000)
        tally = self.start_tally(self.old, "state", "tally")
        self.wait(lambda: self.old.read("tally-priced") and self.counts(self.old, "tally"), "results on Kafka")
        self.import_while_events_arrive(tally, Billing(self.old, "shop.events", charged))
        for topic in "shop.events", "tally-words-changelog", "tally-words-repartition", "tally-history-changelog":
            self.assertEqual(self.new.partitions(topic), self.old.partitions(topic), topic)
            self.assertLessEqual(self.old.configs(topic).items(), self.new.configs(topic).items(), topic)
        self.assertEqual(self.new.read("shop.events"), self.old.read("shop.events"))

        tally, billing = self.start_tally(self.new, "state", "tally"), Billing(self.new, "shop.events", charged)
        self.send_events(self.new, 500)
        # Streams 4.1 does not find older versions in a store that it has reopened, also on Kafka. So this sale needs the latest one.
        self.new.produce("sales", [("tea", "moved")], timestamp=start + 5 * HOUR_MS)
        self.expect_results("tally", ["before=30", "moved=30"])
        self.assertEqual(int(self.stop(tally)), 0, "the local state is still valid")
        self.wait(lambda: billing.step() >= len(self.words), "billing")
        billing.close()
        self.assertEqual(sorted(charged), list(range(len(self.words))))

        # `tally` rebuilds its stores from the moved changelogs. `fresh` creates its internal topics on Sluice.
        self.new.create("fresh-counts", 2)
        self.new.create("fresh-priced", 1)
        self.send_events(self.new, 500)
        self.new.produce("sales", [("tea", "rebuilt")], timestamp=start + 3 * HOUR_MS)
        tally = self.start_tally(self.new, "empty-state", "tally", "fresh")
        for application in "tally", "fresh":
            self.expect_results(application, ["before=30", "moved=30", "rebuilt=20"])
        self.assertGreater(int(self.stop(tally)), 0)
        self.assertEqual(self.new.configs("fresh-history-changelog"), self.old.configs("tally-history-changelog"))

    def start_mirror_maker(self):
        intervals = "refresh.topics", "refresh.groups", "sync.topic.configs", "emit.checkpoints", "sync.group.offsets"
        factors = "", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."
        self.daemon.write("mm2.properties", f"""clusters=old,new
old.bootstrap.servers={self.old.servers}
new.bootstrap.servers={self.new.servers}
old->new.enabled=true
topics=mirrored.*
groups=mirrored.*
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
sync.group.offsets.enabled=true
emit.heartbeats.enabled=false
offset.lag.max=0
offset.flush.interval.ms=500
plugin.discovery=service_load
""" + "".join(f"{name}.interval.seconds=1\n" for name in intervals) + "".join(f"{name}replication.factor=1\n" for name in factors))
        return self.spawn(java("org.apache.kafka.connect.mirror.MirrorMaker", self.daemon.root / "mm2.properties"), "mm2.log")

    def expect_mirrored(self, *topics):
        for topic in topics:
            records = self.old.read(topic)
            self.wait(lambda topic=topic, records=records: len(self.new.read(topic)) >= len(records), f"the records of {topic}")
            self.assertEqual(self.new.read(topic), records)
            self.assertEqual(self.new.partitions(topic), self.old.partitions(topic))
            self.wait(lambda topic=topic: self.old.configs(topic).items() <= self.new.configs(topic).items(), f"the configs of {topic}")

    def test_mirror_maker_copies_records_offsets_configs_and_added_partitions(self):
        orders, users = "mirrored.orders", "mirrored-users"
        self.old.create(orders, 2, {"retention.ms": str(24 * HOUR_MS)})
        self.old.create(users, 2, {"cleanup.policy": "compact", "min.compaction.lag.ms": str(HOUR_MS)})
        for partition in 0, 1:
            self.old.produce(orders, [(str(number), "order") for number in range(100)], partition=partition, headers=[("trace", b"1")])
        self.old.produce(users, [(str(number % 10), str(number)) for number in range(50)] + [("3", None)])
        group = self.old.consumer("mirrored-billing")
        group.commit(offsets=[TopicPartition(orders, 0, 100), TopicPartition(orders, 1, 100)], asynchronous=False)
        group.close()

        mirror_maker = self.start_mirror_maker()
        self.expect_mirrored(orders, users)
        self.wait(lambda: self.new.committed("mirrored-billing", orders) == [100, 100], "the group's offsets")

        result(self.old.admin.alter_configs([ConfigResource("topic", orders, {"retention.ms": str(30 * 24 * HOUR_MS)})]))
        self.wait(lambda: self.new.configs(orders).get("retention.ms") == str(30 * 24 * HOUR_MS), "the longer retention")
        result(self.old.admin.create_partitions([NewPartitions(users, 3)], operation_timeout=60))
        self.wait(lambda: self.new.partitions(users) == 3, "the added partition")
        late = Side(self.old.servers)  # its producer knows the new partition
        late.produce(users, [("new", "user")], partition=2)
        late.produce(orders, [("late", "order")])
        self.expect_mirrored(orders, users)
        self.stop(mirror_maker, signal.SIGTERM, 128 + signal.SIGTERM)


if __name__ == "__main__":
    main()
