# SPDX-License-Identifier: Apache-2.0
"""Runs Kafka's ProducerPerformance and ConsumerPerformance against Sluice's Kafka listener and against Apache Kafka, in turns.

Needs a release build and tests/servers/kafka/install.sh. The clients and Sluice have their default settings, so Sluice syncs every write.
Each server is warmed up first. The result is the median of the rounds."""
import argparse
import contextlib
import re
import statistics
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, Broker, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

VALUE_BYTES = 100
STEADY_RATE = 10_000  # records/s, for a latency without the producer's own queue
KAFKA_DEFAULTS = "num.network.threads=3\nlog.cleaner.dedupe.buffer.size=134217728\n"


@dataclass
class Target:
    name: str
    servers: str
    pid: int
    topic_options: tuple[str, ...] = ()
    results: dict[str, list[float]] = field(default_factory=dict)

    def median(self, measure: str) -> float:
        return statistics.median(self.results[measure])

    def peak_mib(self) -> float:
        return int(Path(f"/proc/{self.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def run_tool(name: str, *arguments: str, quick: bool = False) -> str:
    command = tool_command(f"org.apache.kafka.tools.{name}") if quick else tool_command(f"org.apache.kafka.tools.{name}", ())
    return subprocess.run([*command, *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout.strip().splitlines()[-1]


def produce(target: Target, topic: str, records: int, rate: int) -> tuple[float, float]:
    """Returns records/s and the 99th percentile of the latency in ms."""
    line = run_tool("ProducerPerformance", "--topic", topic, "--num-records", str(records), "--record-size", str(VALUE_BYTES),
                    "--throughput", str(rate), "--producer-props", f"bootstrap.servers={target.servers}")
    found = re.match(rf"{records} records sent, ([\d.]+) records/sec.* (\d+) ms 99th", line)
    assert found, line
    return float(found[1]), float(found[2])


def run_round(target: Target, topic: str, records: int) -> dict[str, float]:
    run_tool("TopicCommand", "--bootstrap-server", target.servers, "--create", "--topic", topic, "--partitions", str(PARTITIONS),
             *target.topic_options, quick=True)
    rate, p99 = produce(target, topic, records, -1)
    ends = kcat(target.servers, "-Q", *(f"-t{topic}:{partition}:-1" for partition in range(PARTITIONS)))
    assert sum(int(line.split()[-1]) for line in ends.splitlines()) == records, ends
    columns = run_tool("ConsumerPerformance", "--bootstrap-server", target.servers, "--topic", topic, "--messages", str(records)).split(", ")
    assert int(columns[4]) == records, columns
    return {"produce": rate, "p99": p99, "consume": float(columns[-1]), "steady p99": produce(target, topic, 5 * STEADY_RATE, STEADY_RATE)[1]}


def report(targets: list[Target]) -> None:
    for target in targets:
        print(f"{target.name}: produce {target.median('produce'):,.0f} records/s with p99 {target.median('p99'):.0f} ms, "
              f"p99 {target.median('steady p99'):.0f} ms at {STEADY_RATE} records/s, consume {target.median('consume'):,.0f} records/s, "
              f"peak memory {target.peak_mib():.0f} MiB")
    sluice, synced, unsynced = targets
    print(f"produce / {synced.name}: {sluice.median('produce') / synced.median('produce'):.2f} (aim: at least 3)")
    print(f"produce / {unsynced.name}: {sluice.median('produce') / unsynced.median('produce'):.2f} (aim: at least 0.8)")
    print(f"consume / {unsynced.name}: {sluice.median('consume') / unsynced.median('consume'):.2f}")
    print(f"memory / Kafka: {sluice.peak_mib() / unsynced.peak_mib():.2f} (aim: at most 0.1)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--records", type=int, default=5_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-kafka-api-")))
        broker = Broker(directory, jvm_options=("-Xms1g",), settings=KAFKA_DEFAULTS, heap="1g")
        cleanup.callback(broker.kill)
        daemon = cleanup.enter_context(Daemon(options.build, settings=LISTENER, runtime_dir=None)).start()
        assert daemon.process
        targets = [Target("Sluice", bootstrap(daemon), daemon.process.pid),
                   Target("Kafka with flush.messages=1", broker.address(), broker.process.pid, ("--config", "flush.messages=1")),
                   Target("Kafka without fsync", broker.address(), broker.process.pid)]
        for target in targets[0], targets[2]:
            run_round(target, "warm-up", options.records // 2)
        for number in range(options.rounds):
            for index, target in enumerate(targets):
                for measure, value in run_round(target, f"round{number}-{index}", options.records).items():
                    target.results.setdefault(measure, []).append(value)
        print(f"{options.records} records of {VALUE_BYTES} bytes, {PARTITIONS} partitions, {options.rounds} rounds")
        report(targets)
        daemon.stop()


if __name__ == "__main__":
    main()
