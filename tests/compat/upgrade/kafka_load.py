# SPDX-License-Identifier: Apache-2.0
"""Kafka clients that stay connected to a cluster while its nodes restart."""
import itertools
import subprocess
import threading
from pathlib import Path

from tests.support.cluster import eventually
from tests.support.history import PARTITIONS
from tests.support.kafka_listener import kcat


class KafkaClient:
    """A kcat process. A `with` statement ends it."""

    def __init__(self, cluster, *arguments, **streams):
        self.cluster = cluster
        self.process = subprocess.Popen(["kcat", "-q", "-E", "-b", cluster.bootstrap(), "-X", "reconnect.backoff.max.ms=500", *arguments],
                                        bufsize=0, **streams)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


class KeyedProducer(KafkaClient):
    """An idempotent producer that adds, overwrites and deletes keys of the compacted topic s/c."""

    def __init__(self, cluster):
        cluster.nodes[0].create_topic("s/c", cleanup="compact", tombstone_age_ms=1000)
        super().__init__(cluster, "-P", "-t", "s.c", "-K:", "-Z", "-zzstd", "-X", "enable.idempotence=true", stdin=subprocess.PIPE)
        self.sent, self.done = [], threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        with self.process.stdin as pipe:
            for number in itertools.count():
                if self.done.wait(0.05):
                    return
                pairs = [(f"key {number % 10}", f"{number:0100}"), (f"key {(number + 3) % 10}", None), (f"once {number}", "kept")]
                pipe.write("".join(f"{key}:{payload or ''}\n" for key, payload in pairs).encode())
                self.sent += pairs

    def await_progress(self, node):
        sent = len(self.sent)
        eventually(lambda: (node.get("topics/s/c")["partitions"][0].get("compaction") or {}).get("end_offset", 0) > sent,
                   "the compaction of new records")

    def check(self):
        """A lost or repeated record would shift the offsets of all later ones."""
        self.done.set()
        self.thread.join()
        assert self.process.wait(120) == 0, "the producer failed"
        latest = {key: (offset, key, payload) for offset, (key, payload) in enumerate(self.sent)}
        expected = sorted(row for row in latest.values() if row[2] is not None)
        for node in self.cluster.nodes:
            eventually(lambda: [(row["offset"], row["key"], row["payload"]) for row in node.records("s/c")] == expected,
                       f"exactly the last value of each key on {node.name}")


def committed(node, group):
    return [row["committed_offset"] for row in eventually(lambda: node.get(f"groups/{group}"), f"the group {group}")["partitions"]]


class GroupConsumer(KafkaClient):
    """Reads s/t in the group `readers`. The group `parked` has no member, so no later commit can hide the loss of its offsets."""

    def __init__(self, cluster):
        eventually(lambda: cluster.nodes[0].post("groups/parked/reset", topic="s/t", offset=2), "the parked group")
        self.output, self.offsets = cluster.root / "consumed", []
        with self.output.open("wb") as output:
            super().__init__(cluster, "-u", "-f", r"%p %o %s\n", "-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=200",
                             "-G", "readers", "s.t", stdout=output)

    def await_progress(self, node):
        assert committed(node, "parked") == [2] * PARTITIONS, "the offsets of the parked group changed"
        eventually(lambda: sum(map(bool, committed(node, "readers"))) == PARTITIONS, "a commit in each partition")
        earlier, self.offsets = self.offsets, committed(node, "readers")
        assert all(old <= new for old, new in zip(earlier, self.offsets)), f"the offsets went back from {earlier} to {self.offsets}"
        eventually(lambda: all(old < new for old, new in zip(self.offsets, committed(node, "readers"), strict=True)), "new commits")

    def check(self):
        """The writers of s/t must have stopped. A rebalance may repeat records."""
        logs = eventually(lambda: [self.cluster.nodes[0].records("s/t", partition) for partition in range(PARTITIONS)], "the records")
        for node in self.cluster.nodes:
            eventually(lambda: committed(node, "readers") == [log[-1]["offset"] + 1 for log in logs], "the last commit")
        expected = {"{partition} {offset} {payload}".format(**record) for log in logs for record in log}
        eventually(lambda: set(self.output.read_text().splitlines()) == expected, "every record in the consumer's output")


class TransactionalProducer:
    """Runs transacting_app.py, which commits and aborts transactions in s/paid and s/held."""

    def __init__(self, cluster):
        for topic in "s/paid", "s/held":
            cluster.nodes[0].create_topic(topic, partitions=2)
        self.cluster, self.output = cluster, cluster.root / "transactions"
        with self.output.open("wb") as output:  # only Debian's interpreter finds confluent_kafka
            self.process = subprocess.Popen(["/usr/bin/python3", "-um", "tests.compat.upgrade.transacting_app", cluster.bootstrap()],
                                            cwd=Path(__file__).resolve().parents[3], stdin=subprocess.PIPE, stdout=output, bufsize=0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def ended(self, topic, *outcomes):
        assert not self.process.poll(), "the transactional producer failed"
        lines = [line.split() for line in self.output.read_text().split("\n")[:-1]]
        return [number for name, number, outcome in lines if name == topic and outcome in outcomes]

    def await_progress(self, _):
        """Also ends the transaction in s/held, which has been open since the previous call."""
        paid, held = len(self.ended("s.paid", "committed")), len(self.ended("s.held", "committed", "aborted"))
        self.process.stdin.write(b"\n")
        eventually(lambda: len(self.ended("s.paid", "committed")) > paid + 2 and len(self.ended("s.held", "committed", "aborted")) > held,
                   "new transactions")

    def check(self):
        self.process.stdin.close()
        assert self.process.wait(120) == 0, "the transactional producer failed"
        for topic in "paid", "held":
            expected = self.ended(f"s.{topic}", "committed")
            assert expected and self.ended(f"s.{topic}", "aborted"), f"s/{topic} needs both outcomes"
            for node, partition in itertools.product(self.cluster.nodes, (0, 1)):
                eventually(lambda: node.payloads(f"s/{topic}", partition) == expected, f"exactly the commits of s/{topic} on {node.name}")
                read = kcat(self.cluster.bootstrap(), "-C", "-e", "-t", f"s.{topic}", "-p", str(partition), "-Xisolation.level=read_committed")
                assert read.split() == expected, f"a Kafka consumer of s/{topic} read {read.split()} instead of {expected}"
                eventually(lambda: committed(node, f"s.{topic}") == [int(expected[-1])], f"the offset of the last commit of s/{topic}")


class Transactions:
    """Transactional producers that write to both partitions of s/x, one after another and with the same id."""

    def __init__(self, cluster):
        cluster.nodes[0].create_topic("s/x", partitions=2)
        self.cluster, self.committed = cluster, []

    def produce(self, lines):
        command = ["kcat", "-P", "-b", self.cluster.bootstrap(), "-t", "s.x", "-K:", "-m", "60", "-X", "transactional.id=payments"]
        return subprocess.run(command, input="".join(f"{line}:{line}\n" for line in lines), capture_output=True, text=True, timeout=120, check=False)

    def check_refusal(self, *, names_upgrade):
        """The producer asks any node, and the previous release has no upgrade to suggest."""
        done = self.produce(["refused"])
        assert done.returncode != 0, "a transaction was accepted below its feature level"
        assert not names_upgrade or "`sluice cluster upgrade`" in done.stderr, done.stderr

    def commit(self):
        lines = [f"line {len(self.committed) + number}" for number in range(20)]
        done = self.produce(lines)
        assert done.returncode == 0, done.stderr
        self.committed += lines

    def check(self):
        if self.committed:
            self.commit()
        for node in self.cluster.nodes:
            eventually(lambda: sorted(node.payloads("s/x", 0) + node.payloads("s/x", 1)) == sorted(self.committed),
                       f"exactly the committed records on {node.name}")
