# SPDX-License-Identifier: Apache-2.0
"""Three nodes under a limit: counts their elections after one stall, and writes to every partition while the limit holds."""
import argparse
import contextlib
import itertools
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator

from confluent_kafka import Producer  # type: ignore[import-not-found]

from tests.support.cluster import Node, eventually
from tests.support.kafka_listener import KafkaCluster
from tests.support.slow_disk import SlowDisk

TOPICS = 10


@contextlib.contextmanager
def repeating(step: Callable[[], None]) -> Iterator[None]:
    done = threading.Event()

    def run() -> None:
        while not done.is_set():
            step()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


class Throttle:
    """Lets a node run for a share of every 100 ms, as a container's CPU limit does."""

    def __init__(self, node: Node, share: float) -> None:
        assert node.process is not None
        self.process, self.share = node.process, share
        self.stalls: list[float] = []

    def step(self) -> None:
        if pause := 0.1 * (1 - self.share) + (self.stalls.pop() if self.stalls else 0):
            self.process.send_signal(signal.SIGSTOP)
            time.sleep(pause)
            self.process.send_signal(signal.SIGCONT)
        time.sleep(0.1 * self.share)


class Load:
    """A producer that writes to the partitions in turn. It drops the records that do not fit into its buffer."""

    def __init__(self, cluster: KafkaCluster, partitions: int, record_bytes: int) -> None:
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap(), "enable.idempotence": True, "log_level": 0})
        self.places = itertools.cycle((f"t{index % TOPICS}", index // TOPICS) for index in range(partitions))
        self.value, self.acknowledged, self.offered_at = b"x" * record_bytes, 0, time.monotonic()

    def count(self, error: object, _: object) -> None:
        self.acknowledged += error is None

    def send(self, records: int) -> None:
        with contextlib.suppress(BufferError):
            for topic, partition in itertools.islice(self.places, records):
                self.producer.produce(topic, self.value, partition=partition, on_delivery=self.count)

    def offer(self, rate: float) -> None:
        before, self.offered_at = self.offered_at, time.monotonic()
        self.send(int(self.offered_at * rate) - int(before * rate))
        self.producer.poll(0)
        time.sleep(0.02)


def views(node: Node) -> int:
    lines = eventually(lambda: node.request("GET", "/metrics"), "the metrics").splitlines()
    return sum(int(float(line.split()[-1])) for line in lines if line.startswith("sluice_replica_view{"))


def measure(cluster: KafkaCluster, options: argparse.Namespace, stack: contextlib.ExitStack) -> bool:
    first, disk = cluster.nodes[0], SlowDisk(cluster.nodes[2])
    cluster.form()
    for topic in range(TOPICS):
        first.create_topic(f"kafka/t{topic}", partitions=options.partitions // TOPICS)
    cluster.await_health()
    seen = views(first)
    disk.set(options.slow_disk)
    throttles = [Throttle(node, options.share) for node in cluster.nodes]
    throttles[1].stalls.append(2)
    for throttle in throttles:
        stack.enter_context(repeating(throttle.step))
        time.sleep(1 / 30)
    load = Load(cluster, options.partitions, options.record_bytes)
    stack.enter_context(repeating(lambda: load.offer(options.rate)))
    for seconds in (15, 30, 15):
        begin, acknowledged = time.monotonic(), load.acknowledged
        time.sleep(seconds)
        before, seen = seen, views(first)
        took = time.monotonic() - begin
        print(f"{took:.0f} s: views rose by {seen - before}, {(load.acknowledged - acknowledged) / took:.0f} records/s", flush=True)
    probe, begin = Load(cluster, options.partitions, 1), time.monotonic()
    probe.send(options.partitions)
    probe.producer.flush(200)
    print(f"{probe.acknowledged} partitions took a write in {time.monotonic() - begin:.1f} s; views rose by {views(first) - seen}")
    return bool(probe.acknowledged == options.partitions and seen - before <= options.partitions // 10)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--partitions", type=int, default=1000, help=f"a multiple of {TOPICS}")
    parser.add_argument("--share", type=float, default=1, help="the share of the time for which each node may run")
    parser.add_argument("--slow-disk", type=float, default=0, help="the seconds that each sync takes on one node")
    parser.add_argument("--rate", type=float, default=0, help="the records that a producer offers each second")
    parser.add_argument("--record-bytes", type=int, default=1000)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        cluster = KafkaCluster(options.build)
        stack.callback(cluster.remove)
        return 0 if measure(cluster, options, stack) else 1


if __name__ == "__main__":
    sys.exit(main())
