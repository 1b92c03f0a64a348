# SPDX-License-Identifier: Apache-2.0
"""Runs kcat, a native client, against Sluice's Kafka listener and against Apache Kafka without fsync, in turns.

Needs a release build and tests/servers/kafka/install.sh. Sluice has its default settings, so it syncs every write. The cases:

  zstd        produce to three partitions with zstd
  consume     read those records, which both servers send with zstd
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
from tests.bench.jobs import touch_memory, unordered_digest
from tests.bench.kafka_api import KAFKA_DEFAULTS
from tests.bench.parse_jobs import json_line
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, Broker, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

CASES = ("zstd", "consume", "plain", "partitions")
MANY_PARTITIONS = 100
AIM_MIB = 128


@dataclass
class Server:
    name: str
    address: str
    running: Running
    rates: dict[str, list[float]] = field(default_factory=dict)
    cpu_us: dict[str, list[float]] = field(default_factory=dict)

    def create(self, topic: str, partitions: int) -> None:
        subprocess.run([*tool_command("org.apache.kafka.tools.TopicCommand"), "--bootstrap-server", self.address, "--create", "--topic", topic,
                        "--partitions", str(partitions)], stdout=subprocess.DEVNULL, check=True)

    def measure(self, case: str, records: int, output: Path, *arguments: str) -> None:
        with output.open("wb") as file:
            started, cpu = time.monotonic(), self.running.cpu_seconds()
            subprocess.run(["kcat", "-q", "-b", self.address, *arguments], stdout=file, check=True)
        print(f"{self.name}, {case}: {time.monotonic() - started:.2f} s", file=sys.stderr)
        self.rates.setdefault(case, []).append(records / (time.monotonic() - started))
        self.cpu_us.setdefault(case, []).append(1e6 * (self.running.cpu_seconds() - cpu) / records)

    def count(self, topic: str, partitions: int) -> int:
        return sum(int(line.split()[-1]) for line in kcat(self.address, "-Q", *(f"-t{topic}:{n}:-1" for n in range(partitions))).splitlines())


def write_records(path: Path, records: int, keyed: bool) -> None:
    generator = random.Random(1)  # noqa: S311
    sample = [json_line(generator, n)[0] for n in range(50_000)]
    with path.open("w") as file:
        file.writelines(f"{n}\t{sample[n % len(sample)]}\n" if keyed else f"{sample[n % len(sample)]}\n" for n in range(records))


def run_round(server: Server, topic: str, directory: Path, options: argparse.Namespace) -> None:
    output, lines = directory / "output", directory / "lines"
    if "zstd" in options.cases or "consume" in options.cases:
        server.measure("zstd", options.records, output, "-P", "-t", topic, "-z", "zstd", "-l", str(lines))
        assert server.count(topic, PARTITIONS) == options.records
    if "consume" in options.cases:
        server.measure("consume", options.records, output, "-C", "-t", topic, "-o", "beginning", "-c", str(options.records))
        assert unordered_digest([output]) == unordered_digest([lines])
    if "plain" in options.cases:
        kcat(server.address, "-P", "-t", f"{topic}-plain", "-l", lines)
        os.sync()
        server.measure("plain", options.records, output, "-C", "-t", f"{topic}-plain", "-o", "beginning", "-c", str(options.records))
        assert unordered_digest([output]) == unordered_digest([lines])
    if "partitions" in options.cases:
        before = server.count("many", MANY_PARTITIONS)
        server.measure("partitions", options.keyed, output, "-P", "-t", "many", "-K", "\t", "-X", "batch.num.messages=10", "-l", str(directory / "keyed"))
        assert server.count("many", MANY_PARTITIONS) == before + options.keyed


def report(servers: list[Server], cases: list[str]) -> None:
    print("| Case | " + " | ".join(server.name for server in servers) + " | Ratio, aim 1 |")
    for case in cases:
        rates = [statistics.median(server.rates[case][1:]) for server in servers]
        cells = [f"{rate:,.0f} records/s, {statistics.median(server.cpu_us[case][1:]):.2f} µs of CPU each" for rate, server in zip(rates, servers, strict=True)]
        print(f"| {case} | {' | '.join(cells)} | {rates[0] / rates[-1]:.2f} |")
    print("| peak memory | " + " | ".join(f"{server.running.counter('status', 'VmHWM') / 1024:.0f} MiB" for server in servers) + f" | aim {AIM_MIB} MiB |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--keyed", type=int, default=500_000, help="records of the case `partitions`")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--alone", action="store_true", help="leave out Kafka, to profile")
    options = parser.parse_args()
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-kcat-")))
        write_records(directory / "lines", options.records, keyed=False)
        write_records(directory / "keyed", options.keyed, keyed=True)
        daemon = cleanup.enter_context(Daemon(options.build, settings=f"{LISTENER}default_partitions = {PARTITIONS}\n", runtime_dir=None)).start()
        assert daemon.process
        servers = [Server("Sluice", bootstrap(daemon), Running(daemon.process, 0))]
        if not options.alone:
            broker = Broker(directory, jvm_options=("-Xms1g",), settings=KAFKA_DEFAULTS, heap="1g")
            cleanup.callback(broker.kill)
            servers.append(Server("Kafka", broker.address(), Running(broker.process, 0)))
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
