# SPDX-License-Identifier: Apache-2.0
"""Compares a worker on the Kafka back end with standalone Kafka Connect, on one throw-away broker.

Each copies lines from a file to a topic, and then, in a new process, from that topic to a file. Neither compresses. Connect has its
distribution's heap settings and delivers at least once; Sluice uses transactions and syncs its output file. Rates and CPU time leave out
startup and the first fifth of the records. The capacity estimate of docs/reference/kafka-backend.md takes its CPU times from runs with
--bytes RECORD_SIZE on two cores, which also hosted the broker. The topic has one partition.
Needs a release build and tests/servers/kafka/install.sh."""
import argparse
import filecmp
import os
import random
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from tests.support.connector_files import connector_file
from tests.support.kafka_broker import JARS, Broker
from tests.support.kafka_worker import Worker
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

THROUGHPUT_AIM = 3.0
MEMORY_AIM = 0.2


class Cost(NamedTuple):
    records_per_second: float
    cpu_us_per_record: float
    peak_mib: float


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(process: "subprocess.Popen[bytes]", progress: Callable[[], int], records: int) -> Cost:
    samples = []
    for target in (records // 5, records):
        wait_for(lambda: progress() >= target or process.poll() is not None, f"{target} records", 180, interval=0.01)
        if (done := progress()) < target:
            raise SystemExit(f"stopped after {done} records")
        samples.append((done, time.monotonic(), cpu_seconds(process.pid)))
    moved, seconds, cpu = (end - start for start, end in zip(*samples, strict=True))
    if not moved:
        raise SystemExit("the run is too short to measure; raise --records")
    peak_kib = int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
    return Cost(moved / seconds, cpu * 1e6 / moved, peak_kib / 1024)


class SegmentCounter:
    """Counts a partition's records from the batch headers in the broker's files, which disturbs the run less than a client."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.positions: dict[Path, int] = {}
        self.records = 0

    def __call__(self) -> int:
        for segment in self.directory.glob("*.log"):
            with segment.open("rb", buffering=0) as file:
                while len(header := os.pread(file.fileno(), 61, self.positions.setdefault(segment, 0))) == 61:
                    self.positions[segment] += 12 + int.from_bytes(header[8:12], "big")
                    is_transaction_marker = header[22] & 0x20
                    self.records += 0 if is_transaction_marker else int.from_bytes(header[57:], "big")
        return self.records


class Job:
    def __init__(self, broker: Broker, options: argparse.Namespace, name: str) -> None:
        self.broker, self.options, self.name = broker, options, name
        self.topic = f"{name}.db.lines"
        self.input, self.output = broker.root / "input", broker.root / f"{name}.out"
        self.progress: dict[str, Callable[[], int]] = {
            "source": SegmentCounter(broker.root / f"data/{self.topic}-0"),
            "sink": lambda: self.output.stat().st_size // (options.bytes + 1) if self.output.exists() else 0}

    def run_sluice(self, kind: str) -> Cost:
        stream = 'topic = "lines"\ncompression = "none"'
        text = (connector_file(kind, "file_source", stream, paths=[str(self.input)]) if kind == "source" else
                connector_file(kind, "file_sink", stream, path=str(self.output), format="raw"))
        worker = Worker(self.options.build, {kind: text})
        with worker:
            worker.use_kafka(self.broker.address(), self.name)
            cost = measure(worker.spawn(), self.progress[kind], self.options.records)
            worker.stop()
        return cost

    def run_connect(self, kind: str) -> Cost:
        worker, connector = self.broker.root / "worker.properties", self.broker.root / "connector.properties"
        worker.write_text(f"""bootstrap.servers={self.broker.address()}
listeners=http://127.0.0.1:0
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.storage.file.filename={self.broker.root}/offsets
""" + "\n".join(self.options.connect_property))
        connector.write_text(f"name={kind}\nconnector.class=FileStream{kind.title()}\n" + (
            f"file={self.input}\ntopic={self.topic}\n" if kind == "source" else f"file={self.output}\ntopics={self.topic}\n"))
        with subprocess.Popen([JAVA, "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp",
                               f"{JARS}-tools/*", "org.apache.kafka.connect.cli.ConnectStandalone", worker, connector]) as process:
            try:
                return measure(process, self.progress[kind], self.options.records)
            finally:
                process.kill()

    def run(self) -> dict[str, Cost]:
        self.broker.kcat("-L", "-t", self.topic)  # creates it, with the same settings for both
        costs = {kind: self.run_sluice(kind) if self.name == "sluice" else self.run_connect(kind) for kind in self.progress}
        if not filecmp.cmp(self.input, self.output, shallow=False):
            raise SystemExit(f"the output of {self.name} differs from the input")
        self.output.unlink()
        os.sync()
        return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--records", type=int, default=4_000_000)
    parser.add_argument("--bytes", type=int, default=100, help="length of a line")
    parser.add_argument("--connect-property", action="append", default=[], help="such as producer.batch.size=1000000; may be repeated")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="sluice-bench-backend-") as directory:
        chance = random.Random(1)
        with Path(directory, "input").open("w") as lines:
            lines.writelines(f"{chance.getrandbits(4 * options.bytes):0{options.bytes}x}\n" for _ in range(options.records))
        broker = Broker(Path(directory), jvm_options=(), settings="num.partitions=1\n")
        try:
            broker.kcat("-P", "-t", "warm-up", "-Xbatch.size=16384", f"-c{options.records // 2}", "-l", f"{directory}/input")
            costs = {name: Job(broker, options, name).run() for name in ("connect", "sluice")}
        finally:
            broker.kill()
    print(f"{options.records} records of {options.bytes} bytes, one partition")
    for kind in ("source", "sink"):
        ours, theirs = costs["sluice"][kind], costs["connect"][kind]
        for name, cost in (("Sluice", ours), ("Connect", theirs)):
            print(f"{kind:6} {name:7} {cost.records_per_second:11,.0f} records/s {cost.cpu_us_per_record:6.2f} CPU µs/record "
                  f"{cost.peak_mib:6.0f} MiB peak RSS; {cost.cpu_us_per_record * 1000 / options.bytes:.1f} cores per GB/s")
        print(f"{kind:6} throughput {ours.records_per_second / theirs.records_per_second:.2f} x (aim: at least {THROUGHPUT_AIM}), "
              f"memory {ours.peak_mib / theirs.peak_mib:.2f} x (aim: at most {MEMORY_AIM})")


if __name__ == "__main__":
    main()
