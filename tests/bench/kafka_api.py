# SPDX-License-Identifier: Apache-2.0
"""Runs Kafka's Java clients against Sluice's Kafka listener and against Apache Kafka with and without fsync, in turns.

Needs a release build and tests/servers/kafka_clients/install.sh. The clients and Sluice have their default settings, so Sluice syncs
every write. The jobs:

  plain         ProducerPerformance at full speed, and then ConsumerPerformance
  zstd          ProducerPerformance with zstd; then one consumer, and then four at once, each read every record; not against Kafka with fsync
  latency       ProducerPerformance at 10,000 records/s
  transactions  small transactions from one producer and from several, and large ones; a read_committed consumer checks each record

The first round warms the clients and the servers up. The result is the median of the others."""
import argparse
import contextlib
import os
import random
import re
import statistics
import string
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from tests.bench.job_runs import Running
from tests.bench.jobs import read_sample, touch_memory, unordered_digest
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, Broker, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

JOBS = ("plain", "zstd", "latency", "transactions")
VALUE_BYTES = 100
STEADY_RATE = 10_000  # records/s, for a latency without the producer's own queue
SMALL, LARGE = 10, 50_000  # records in a transaction
PRODUCERS = 8
CONSUMERS = 4
KAFKA_DEFAULTS = "num.network.threads=3\nlog.cleaner.dedupe.buffer.size=134217728\ntransaction.state.log.num.partitions=50\n"
NEVER = 2**63 - 1


@dataclass
class Target:
    name: str
    servers: str
    running: Running
    flush_messages: int | None = None  # only for Kafka
    results: dict[str, list[float]] = field(default_factory=dict)

    def record(self, measure: str, value: float) -> None:
        print(f"{self.name}, {measure}: {value:,.2f}", file=sys.stderr)
        self.results.setdefault(measure, []).append(value)

    @contextlib.contextmanager
    def cpu_time(self, measure: str, records: int) -> Iterator[None]:
        before = self.running.cpu_seconds()
        yield
        self.record(f"{measure}, server's CPU ns/record", 1e9 * (self.running.cpu_seconds() - before) / records)


class Load:
    """Runs the jobs with KafkaLoad.java."""

    def __init__(self, process: "subprocess.Popen[str]", directory: Path, options: argparse.Namespace) -> None:
        self.process, self.directory, self.options = process, directory, options
        self.topics = 0
        self.checksums: set[str] = set()  # of the job `zstd`
        generator = random.Random(1)  # noqa: S311
        self.values = read_sample(options.logs) if options.logs else [
            "".join(generator.choices(string.ascii_uppercase, k=VALUE_BYTES)).encode() + b"\n" for _ in range(20_000)]
        self.values_file = directory / "values"
        self.values_file.write_bytes(b"".join(self.values))

    def call(self, *words: object) -> list[str]:
        assert self.process.stdin
        assert self.process.stdout
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        lines = []
        while (line := self.process.stdout.readline()) != "\n":
            if not line:
                raise SystemExit(f"the clients failed in {words}")
            lines.append(line.strip())
        return lines

    def new_topic(self, target: Target) -> str:
        self.topics += 1
        topic = f"topic{self.topics}"
        if target.flush_messages:
            self.call("flush-every", target.servers, target.flush_messages)
        self.call("create", target.servers, topic, PARTITIONS)
        os.sync()
        return topic

    def produce(self, target: Target, topic: str, records: int, rate: int, *properties: str) -> tuple[float, float]:
        """Returns records/s and the 99th percentile of the latency in ms."""
        line = self.call("produce", "--topic", topic, "--num-records", records, "--payload-file", self.values_file, "--throughput", rate,
                         "--producer-props", f"bootstrap.servers={target.servers}", *properties)[-1]
        found = re.match(rf"{records} records sent, ([\d.]+) records/sec.* (\d+) ms 99th", line)
        assert found, line
        return float(found[1]), float(found[2])

    def plain(self, target: Target) -> None:
        topic, records = self.new_topic(target), self.options.records
        touch_memory(2 * records * self.values_file.stat().st_size // len(self.values))
        with target.cpu_time("produce", records):
            target.record("produce, records/s", self.produce(target, topic, records, -1)[0])
        ends = kcat(target.servers, "-Q", *(f"-t{topic}:{partition}:-1" for partition in range(PARTITIONS)))
        assert sum(int(line.split()[-1]) for line in ends.splitlines()) == records, ends
        with target.cpu_time("consume", records):
            columns = self.call("consume", "--bootstrap-server", target.servers, "--topic", topic, "--group", topic, "--messages", records)[-1].split(", ")
            target.record("consume, records/s", float(columns[-1]))
        assert int(columns[4]) == records, columns

    def zstd(self, target: Target) -> None:
        topic, records = self.new_topic(target), self.options.records
        touch_memory(records * self.values_file.stat().st_size // len(self.values))
        with target.cpu_time("produce with zstd", records):
            target.record("produce with zstd, records/s", self.produce(target, topic, records, -1, "compression.type=zstd")[0])
        for consumers in 1, CONSUMERS:
            measure = f"zstd to {consumers} consumer(s)"
            with target.cpu_time(measure, consumers * records):
                seconds, *checksums = self.call("read", target.servers, topic, consumers, records)
                target.record(f"{measure}, records/s", consumers * records / float(seconds))
            # ProducerPerformance chooses its values with a fixed seed.
            self.checksums.update(checksums)
            assert len(self.checksums) == 1, f"{target.name} returned other values than an earlier round or server"

    def latency(self, target: Target) -> None:
        target.record(f"p99 at {STEADY_RATE:,} records/s, ms", self.produce(target, self.new_topic(target), 5 * STEADY_RATE, STEADY_RATE)[1])

    def transact(self, target: Target, producers: int, size: int) -> float:
        """Returns committed records/s."""
        topic, output = self.new_topic(target), self.directory / "output"
        seconds, *counts = self.call("transact", target.servers, topic, self.values_file, producers, size, self.options.seconds)
        with output.open("wb") as file:
            subprocess.run(["kcat", "-q", "-b", target.servers, "-C", "-e", "-t", topic, "-X", "isolation.level=read_committed",
                            "-X", "fetch.wait.max.ms=10", "-f", "%k %s\n"], stdout=file, check=True)
        expected = (b"%d %d %b" % (producer, n, self.values[n % len(self.values)]) for producer, count in enumerate(counts) for n in range(int(count)))
        assert unordered_digest([output]) == sum(map(hash, expected)), f"{target.name} returned other records than were committed"
        output.unlink()
        return sum(map(int, counts)) / float(seconds)

    def transactions(self, target: Target) -> None:
        for producers in 1, PRODUCERS:
            target.record(f"transactions of {SMALL} records from {producers} producer(s), commits/s", self.transact(target, producers, SMALL) / SMALL)
        target.record(f"transactions of {LARGE:,} records, records/s", self.transact(target, 1, LARGE))


def report(targets: list[Target]) -> None:
    """A peer's cell ends with Sluice's figure divided by its own."""
    print("| Measure | " + " | ".join(target.name for target in targets) + " |")
    for measure, ours in targets[0].results.items():
        cells = []
        for target in targets:
            values = target.results.get(measure, [])[1:]
            cell = f"{statistics.median(values):,.0f} ({min(values):,.0f} to {max(values):,.0f})" if values else ""
            if target is not targets[0] and values and statistics.median(values):
                cell += f"; {statistics.median(ours[1:]) / statistics.median(values):.2f}"
            cells.append(cell)
        print(f"| {measure} | {' | '.join(cells)} |")
    print("| peak memory, MiB | " + " | ".join(f"{target.running.counter('status', 'VmHWM') / 1024:.0f}" for target in targets) + " |")
    print("Aims: produce 3 times Kafka with fsync and 0.8 times Kafka without; transactions 1 times Kafka with fsync; "
          "zstd 1 times Kafka without fsync; 1 times the baseline; a tenth of Kafka's memory")


def start_sluice(cleanup: contextlib.ExitStack, name: str, build: Path) -> Target:
    daemon = cleanup.enter_context(Daemon(build, settings=LISTENER, runtime_dir=None)).start()
    cleanup.callback(daemon.stop)
    assert daemon.process
    return Target(name, bootstrap(daemon), Running(daemon.process, 0))


def start_kafka(cleanup: contextlib.ExitStack, directory: Path) -> list[Target]:
    broker = Broker(directory, jvm_options=("-Xms1g",), settings=KAFKA_DEFAULTS, heap="1g")
    cleanup.callback(broker.kill)
    running = Running(broker.process, 0)
    return [Target("Kafka with fsync", broker.address(), running, 1), Target("Kafka without fsync", broker.address(), running, NEVER)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--jobs", nargs="+", choices=JOBS, default=list(JOBS))
    parser.add_argument("--logs", nargs="+", type=Path, help=f"UTF-8 log files, whose lines replace the values of {VALUE_BYTES} random letters")
    parser.add_argument("--baseline", type=Path, help="an earlier release, as a further peer of the jobs without transactions")
    parser.add_argument("--records", type=int, default=5_000_000, help="of the jobs `plain` and `zstd`")
    parser.add_argument("--seconds", type=float, default=5, help="of each case of the job `transactions`")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--alone", action="store_true", help="leave out Kafka")
    options = parser.parse_args()
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-kafka-api-")))
        clients = tool_command(str(Path(__file__).with_name("KafkaLoad.java")), ("-Xms512m", "-Xmx512m", "-XX:+UseSerialGC"))
        load = Load(cleanup.enter_context(subprocess.Popen(clients, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)), directory, options)
        current = [start_sluice(cleanup, "Sluice", options.build), *([] if options.alone else start_kafka(cleanup, directory))]
        targets = [*current, *([start_sluice(cleanup, "the baseline", options.baseline)] if options.baseline else [])]
        for job in options.jobs:
            for _ in range(options.rounds + 1):
                for target in current if job == "transactions" else targets:
                    if job != "zstd" or target.flush_messages != 1:  # its aim is Kafka without fsync
                        getattr(load, job)(target)
        print(f"Values of {load.values_file.stat().st_size / len(load.values) - 1:.0f} B, {PARTITIONS} partitions, {options.rounds} rounds")
        report(targets)


if __name__ == "__main__":
    main()
