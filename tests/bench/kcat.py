# SPDX-License-Identifier: Apache-2.0
"""Runs kcat, a native client, against Sluice's Kafka listener and against Apache Kafka without fsync, in turns.

Needs a release build and tests/servers/kafka/install.sh. Sluice has its default settings, so it syncs every write. The cases:

  zstd        produce to three partitions with zstd
  consume     read those records, which both servers send with zstd
  consumers   the same with four consumers at once, of which each reads every record
  plain       read records that were produced without compression
  partitions  produce keyed records to 100 partitions in batches of at most ten

The first round warms both servers up. The result is the median of the others."""
import argparse
import contextlib
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.bench.job_runs import Running
from tests.bench.jobs import read_sample, touch_memory, unordered_digest, write_lines
from tests.bench.kafka_api import CONSUMERS, KAFKA_DEFAULTS
from tests.bench.parse_jobs import json_line
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, Broker, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

CASES = ("zstd", "consume", "consumers", "plain", "partitions")
MANY_PARTITIONS = 100
AIM_MIB = 128
# librdkafka pauses for up to a second whenever 100,000 records wait in its queue, which would hide the servers' speed.
LONG_QUEUE = ("-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=2097151")


@dataclass
class Server:
    name: str
    address: str
    running: Running
    consumer_options: tuple[str, ...]
    rates: dict[str, list[float]] = field(default_factory=dict)
    cpu_us: dict[str, list[float]] = field(default_factory=dict)

    def create(self, topic: str, partitions: int) -> None:
        subprocess.run([*tool_command("org.apache.kafka.tools.TopicCommand"), "--bootstrap-server", self.address, "--create", "--topic", topic,
                        "--partitions", str(partitions)], stdout=subprocess.DEVNULL, check=True)

    def measure(self, case: str, records: int, outputs: list[Path], *arguments: str) -> None:
        """Runs a client for each output. `records` is their total."""
        with contextlib.ExitStack() as cleanup:
            files = [cleanup.enter_context(output.open("wb")) for output in outputs]
            started, cpu = time.monotonic(), self.running.cpu_seconds()
            clients = [cleanup.enter_context(subprocess.Popen(["kcat", "-q", "-b", self.address, *arguments], stdout=file)) for file in files]
            if any(client.wait() for client in clients):
                raise SystemExit(f"kcat failed in the case {case} on {self.name}")
        print(f"{self.name}, {case}: {time.monotonic() - started:.2f} s", file=sys.stderr)
        self.rates.setdefault(case, []).append(records / (time.monotonic() - started))
        self.cpu_us.setdefault(case, []).append(1e6 * (self.running.cpu_seconds() - cpu) / records)

    def consume(self, case: str, topic: str, lines: Path, records: int, consumers: int = 1) -> None:
        outputs = [lines.with_name(f"output{number}") for number in range(consumers)]
        self.measure(case, consumers * records, outputs, "-C", "-t", topic, "-o", "beginning", "-c", str(records), *self.consumer_options)
        assert {unordered_digest([output]) for output in outputs} == {unordered_digest([lines])}, f"{self.name} returned other lines than were produced"

    def count(self, topic: str, partitions: int) -> int:
        return sum(int(line.split()[-1]) for line in kcat(self.address, "-Q", *(f"-t{topic}:{n}:-1" for n in range(partitions))).splitlines())


def write_keyed_lines(path: Path, sample: list[bytes], records: int) -> None:
    with path.open("wb") as file:
        file.writelines(b"%d\t%b" % (n, sample[n % len(sample)]) for n in range(records))


def run_round(server: Server, topic: str, directory: Path, options: argparse.Namespace) -> None:
    output, lines = [directory / "output"], directory / "lines"
    if {"zstd", "consume", "consumers"} & set(options.cases):
        server.measure("zstd", options.records, output, "-P", "-t", topic, "-z", "zstd", "-l", str(lines))
        assert server.count(topic, PARTITIONS) == options.records
    if "consume" in options.cases:
        server.consume("consume", topic, lines, options.records)
    if "consumers" in options.cases:
        server.consume("consumers", topic, lines, options.records, CONSUMERS)
    if "plain" in options.cases:
        kcat(server.address, "-P", "-t", f"{topic}-plain", "-l", lines)
        os.sync()
        server.consume("plain", f"{topic}-plain", lines, options.records)
    if "partitions" in options.cases:
        before = server.count("many", MANY_PARTITIONS)
        server.measure("partitions", options.keyed, output, "-P", "-t", "many", "-K", "\t", "-X", "batch.num.messages=10", "-l", str(directory / "keyed"))
        assert server.count("many", MANY_PARTITIONS) == before + options.keyed


def report(servers: list[Server], cases: list[str]) -> None:
    print("| Case | " + " | ".join(server.name for server in servers) + " | Ratio, aim 1 |")
    for case in cases:
        rates = [statistics.median(server.rates[case][1:]) for server in servers]
        cells = [f"{rate:,.0f} records/s ({min(server.rates[case][1:]):,.0f} to {max(server.rates[case][1:]):,.0f}), "
                 f"{statistics.median(server.cpu_us[case][1:]):.2f} µs of CPU each" for rate, server in zip(rates, servers, strict=True)]
        print(f"| {case} | {' | '.join(cells)} | {rates[0] / rates[-1]:.2f} |")
    print("| peak memory | " + " | ".join(f"{server.running.counter('status', 'VmHWM') / 1024:.0f} MiB" for server in servers) + f" | aim {AIM_MIB} MiB |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--logs", nargs="+", type=Path, help="log files, whose lines replace the generated JSON")
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--keyed", type=int, default=500_000, help="records of the case `partitions`")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--alone", action="store_true", help="leave out Kafka, to profile")
    parser.add_argument("--default-queue", action="store_true", help="keep the consumers' default queue, at whose limit they pause")
    options = parser.parse_args()
    consumer_options = () if options.default_queue else LONG_QUEUE
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-kcat-")))
        generator = random.Random(1)  # noqa: S311
        sample = read_sample(options.logs) if options.logs else [f"{json_line(generator, n)[0]}\n".encode() for n in range(50_000)]
        write_lines(directory / "lines", sample, 0, options.records)
        write_keyed_lines(directory / "keyed", sample, options.keyed)
        daemon = cleanup.enter_context(Daemon(options.build, settings=f"{LISTENER}default_partitions = {PARTITIONS}\n", runtime_dir=None)).start()
        assert daemon.process
        servers = [Server("Sluice", bootstrap(daemon), Running(daemon.process, 0), consumer_options)]
        if not options.alone:
            broker = Broker(directory, jvm_options=("-Xms1g",), settings=KAFKA_DEFAULTS, heap="1g")
            cleanup.callback(broker.kill)
            servers.append(Server("Kafka", broker.address(), Running(broker.process, 0), consumer_options))
        for server in servers:
            server.create("many", MANY_PARTITIONS)
        for number in range(options.rounds + 1):
            for server in servers:
                kcat(server.address, "-L", "-t", f"round{number}")  # creates the topic
                os.sync()
                touch_memory()
                run_round(server, f"round{number}", directory, options)
        report(servers, options.cases)
        daemon.stop()


if __name__ == "__main__":
    main()
