# SPDX-License-Identifier: Apache-2.0
"""Kafka Streams and Flink count words exactly once on three nodes, while the application and the nodes are killed."""
import collections
import random
import shutil
import subprocess
import sys
import time
import unittest
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.integration.kafka_groups.clients import Connection
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_broker import JARS, QUICK_START
from tests.support.kafka_listener import KafkaCluster, kafka_address, kcat
from tests.support.seed import choose_seed
from tests.support.toolchains import JAVA, JAVAC
from tests.support.waiting import happens_within, wait_for

HERE = Path(__file__).parent
PARTITIONS = 3
WORDS = [f"word{number}" for number in range(20)]
PATIENCE = 300
STEP_SECONDS = 0.05
KILLS = ("application", "coordinator", "other node", "application and coordinator", "all nodes")
CLIENT = {"log_level": 0, "reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 2000}


class Application:
    """A Java program that keeps its state in the directory `state`."""

    def __init__(self, cluster, name, jars):
        self.name, self.servers, self.root = name, cluster.bootstrap(), cluster.root / "application"
        self.state, self.log = self.root / "state", self.root / "log"
        self.class_path = ":".join([str(self.root), *(f"{folder}/*" for folder in jars)])
        self.process = None
        self.root.mkdir()
        subprocess.run([JAVAC, *(f"-J{option}" for option in QUICK_START), "-proc:none", "-cp", self.class_path, "-d", self.root,
                        HERE / f"{name}.java"], check=True)

    def arguments(self):
        return []

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", JAVA, *QUICK_START, "-Xmx384m", f"-Djava.io.tmpdir={self.root}",
                                             "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", self.class_path, self.name, self.servers,
                                             self.state, *self.arguments()], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class Flink(Application):
    def __init__(self, cluster, naming):
        super().__init__(cluster, "FlinkCount", [JARS.parent / "flink"])
        self.naming = naming

    def arguments(self):
        """Each start resumes from the newest complete checkpoint."""
        checkpoints = [metadata.parent for metadata in self.state.glob("*/chk-*/_metadata")]
        return [self.naming, *sorted(checkpoints, key=lambda path: int(path.name.removeprefix("chk-")))[-1:]]


class Reader:
    """Follows `counts`. `surprises` has each record that is not its word's previous count plus one."""

    def __init__(self, servers, isolation):
        self.latest, self.surprises = collections.Counter(), []
        self.consumer = Consumer(CLIENT | {"bootstrap.servers": servers, "group.id": isolation, "enable.auto.commit": False,
                                           "isolation.level": isolation, "auto.offset.reset": "earliest"})
        self.consumer.assign([TopicPartition("counts", partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])

    def poll(self):
        for record in self.consumer.consume(10_000, 0):
            if record.error():  # the client reconnects by itself
                continue
            word, count = record.key().decode(), int(record.value())
            if count != self.latest[word] + 1:
                self.surprises.append(f"{word}: {count} after {self.latest[word]}, at offset {record.offset()} of partition {record.partition()}")
            self.latest[word] = count


class ExactlyOnce(unittest.TestCase):
    def setUp(self):
        seed = choose_seed()
        self.faults, self.words = random.Random(seed), random.Random(seed + 1)
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.cluster.form()
        self.servers = self.cluster.bootstrap()
        admin = AdminClient(CLIENT | {"bootstrap.servers": self.servers})
        for created in admin.create_topics([NewTopic(name, PARTITIONS, 3) for name in ("words", "counts")], operation_timeout=60).values():
            created.result()
        self.producer = Producer(CLIENT | {"bootstrap.servers": self.servers, "enable.idempotence": True, "message.timeout.ms": 0})
        self.sent, self.send_errors = collections.Counter(), []
        self.committed, self.uncommitted = Reader(self.servers, "read_committed"), Reader(self.servers, "read_uncommitted")
        self.addCleanup(self.committed.consumer.close)
        self.addCleanup(self.uncommitted.consumer.close)

    def step(self, words=5):
        """Sends some words, and checks the counts that have arrived."""
        partition = self.words.randrange(PARTITIONS)
        for word in self.words.choices(WORDS, k=words):
            self.sent[word] += 1
            self.producer.produce("words", word, partition=partition, on_delivery=lambda error, _: error and self.send_errors.append(error))
        self.producer.poll(0)
        self.committed.poll()
        self.uncommitted.poll()
        self.assertEqual(self.send_errors + self.committed.surprises, [])
        self.assertIsNone(self.application.process.poll(), "the application exited")
        self.cluster.check_alive()

    def await_progress(self):
        """Waits for the committed counts of words that are sent from now on."""
        goal = self.sent + collections.Counter(WORDS)
        wait_for(lambda: self.step() or self.committed.latest >= goal, "new counts of every word", PATIENCE, STEP_SECONDS)

    def coordinator(self):
        def found():
            with Connection(self.servers.split(",")[0]) as connection:
                address = connection.coordinator()
            return next((node for node in self.cluster.nodes if "{}:{}".format(*kafka_address(node)) == address), None)
        return eventually(found, "a coordinator")

    def kill_and_recover(self, victim):
        coordinator = self.coordinator()
        nodes = {"coordinator": [coordinator], "application and coordinator": [coordinator], "all nodes": self.cluster.nodes,
                 "other node": [self.faults.choice(self.cluster.others(coordinator))]}.get(victim, [])
        happens_within(self.step, self.faults.uniform(0.1, 1), STEP_SECONDS)  # varies the phase of the transaction
        started = time.monotonic()
        for node in nodes:
            node.kill()
        if victim.startswith("application"):
            self.application.kill()
            if victim == "application and its state":
                shutil.rmtree(self.application.state)
            self.application.start()
        if victim == "all nodes":
            self.cluster.start()
        self.await_progress()
        print(f"killed {victim}: new counts after {time.monotonic() - started:.1f} s", flush=True)
        self.cluster.start()

    def count_through_kills(self, application, kills):
        self.application = application
        self.addCleanup(application.kill)
        application.start()
        try:
            self.await_progress()
            for victim in self.faults.sample(kills, len(kills)):
                self.kill_and_recover(victim)
            # A kill between two transactions aborts nothing, and the check needs aborted records.
            wait_for(lambda: self.uncommitted.surprises or self.kill_and_recover("application"), "an aborted count", PATIENCE)
            wait_for(lambda: self.step(words=0) or self.committed.latest >= self.sent, "the last counts", PATIENCE)
            self.check_topic()
        except AssertionError:
            self.cluster.report()
            print(f"--- {application.name}\n{application.log.read_text()[-20_000:]}", file=sys.stderr)
            raise
        application.kill()
        self.cluster.stop()

    def check_topic(self):
        counts = collections.defaultdict(list)
        for line in kcat(self.servers, "-C", "-e", "-t", "counts", "-X", "isolation.level=read_committed", "-f", "%k %s\n").splitlines():
            word, count = line.split()
            counts[word].append(int(count))
        self.assertEqual(counts, {word: list(range(1, total + 1)) for word, total in self.sent.items()})
        print(f"{self.sent.total()} exact counts; read_uncommitted saw {len(self.uncommitted.surprises)} repetitions", flush=True)

    def test_kafka_streams(self):
        """Without its state, the application has a new transactional id, so its old transaction must time out."""
        self.count_through_kills(Application(self.cluster, "StreamsCount", [JARS.parent / "kafka-move"]), (*KILLS, "application and its state"))

    def test_flink_with_a_new_id_for_each_checkpoint(self):
        self.count_through_kills(Flink(self.cluster, "INCREMENTING"), KILLS)

    def test_flink_with_pooled_ids(self):
        self.count_through_kills(Flink(self.cluster, "POOLING"), KILLS)


if __name__ == "__main__":
    main()
