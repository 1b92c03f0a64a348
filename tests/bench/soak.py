# SPDX-License-Identifier: Apache-2.0
"""Runs a PostgreSQL mirror, a file job and Kafka clients on three nodes, and checks that memory, descriptors and disk use level off.

A measure has levelled off on a node if its peak in the last third of the run is at most a tenth above that of the middle third. Retention
is small, so that it deletes segments within minutes. At the end, every output must equal its input. Needs /usr/bin/python3."""
import argparse
import contextlib
import filecmp
import itertools
import random
import subprocess
import time
from pathlib import Path
from typing import IO

from tests.bench.job_runs import Running
from tests.bench.jobs import size, unordered_digest
from tests.bench.mirror import INIT_SETTINGS
from tests.bench.parse_jobs import json_line
from tests.support.cluster import Node, eventually
from tests.support.connector_files import connector, connector_file
from tests.support.kafka_listener import KafkaCluster
from tests.support.postgres_mirror import TABLES, create_pgbench, load, wait_until_equal
from tests.support.postgres_server import Postgres

MEASURES = ("memory MiB", "descriptors", "disk MiB")
GROWTH_MAX = 1.1
SAMPLE_SECONDS = 10
RETENTION_BYTES, SEGMENT_BYTES = 8 << 20, 2 << 20
TOPIC_DEFAULTS = f'[defaults.topic]\nretention.bytes = "{RETENTION_BYTES >> 20}MiB"\nsegment_bytes = "{SEGMENT_BYTES >> 20}MiB"\n'
KAFKA_PARTITIONS = 3


def deploy(cluster: KafkaCluster, server: Postgres) -> None:
    root, topic = cluster.root, 'topic = "capture"'
    cluster.configure()
    for node in cluster.nodes:
        node.write("sluice.toml", node.read("sluice.toml") + TOPIC_DEFAULTS)
        node.deploy_all({
            "capture": connector_file("capture", "postgres_cdc_source", topic, connection=server.uri("shop"), tables=TABLES, **INIT_SETTINGS),
            "mirror": connector_file("mirror", "postgres_sink", topic, connection=server.uri("mirror"), mode="cdc", create_tables=True),
            "tail": connector("tail", "file_source", "logs/app", 'node = "n2"', f'paths = ["{root}/app.log"]'),
            "archive": connector("archive", "file_sink", "logs/app", 'node = "n3"', f'path = "{root}/archive.txt"\nformat = "raw"')})
    cluster.initialize()
    for key in "capture", "mirror", "tail", "archive":
        cluster.owner(key)
    cluster.nodes[0].create_topic("app/events", partitions=KAFKA_PARTITIONS, retention_bytes=RETENTION_BYTES, segment_bytes=SEGMENT_BYTES)


def sample(node: Node) -> tuple[float, ...]:
    assert node.process
    stored = 0
    for file in node.data.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            stored += file.stat().st_blocks * 512
    return Running(node.process, 0).counter("status", "VmRSS") / 1024, len(list(Path(f"/proc/{node.process.pid}/fd").iterdir())), stored / 2**20


def run_load(cluster: KafkaCluster, outputs: list[IO[bytes]], options: argparse.Namespace) -> dict[str, list[tuple[float, ...]]]:
    """Writes the same lines to each output, and returns the samples of each node."""
    samples: dict[str, list[tuple[float, ...]]] = {node.name: [] for node in cluster.nodes}
    generator, numbers, started = random.Random(1), itertools.count(), time.monotonic()  # noqa: S311
    for second in range(options.minutes * 60):
        time.sleep(max(0.0, started + second - time.monotonic()))
        lines = "".join(json_line(generator, next(numbers))[0] + "\n" for _ in range(options.lines)).encode()
        for output in outputs:
            output.write(lines)
            output.flush()
        if second % SAMPLE_SECONDS == 0 and cluster.check_alive():
            for node in cluster.nodes:
                samples[node.name].append(sample(node))
        if second % 60 == 0:
            print(f"minute {second // 60}:", *("/".join(f"{value:.0f}" for value in taken[-1]) for taken in samples.values()), flush=True)
    return samples


def report(samples: dict[str, list[tuple[float, ...]]]) -> bool:
    print("| Node | Measure | Peak in each third | |\n|---|---|---|---|")
    is_level = True
    for node, taken in samples.items():
        for index, measure in enumerate(MEASURES):
            peaks = [max(one[index] for one in taken[third * len(taken) // 3:(third + 1) * len(taken) // 3]) for third in range(3)]
            grows = peaks[2] > GROWTH_MAX * peaks[1]
            is_level = is_level and not grows
            print(f"| {node} | {measure} | {', '.join(f'{peak:.0f}' for peak in peaks)} | {'grows' if grows else 'level'} |")
    return is_level


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--minutes", type=int, default=60)
    parser.add_argument("--transactions", type=int, default=40, help="pgbench transactions per second")
    parser.add_argument("--lines", type=int, default=500, help="lines per second, for the file job and for the Kafka producer")
    options = parser.parse_args()
    with Postgres() as server, contextlib.ExitStack() as cleanup:
        create_pgbench(server, 100_000)
        cluster = KafkaCluster(options.build)
        cleanup.callback(cluster.remove)
        lines, archive, consumed = cluster.root / "app.log", cluster.root / "archive.txt", cluster.root / "consumed"
        log = cleanup.enter_context(lines.open("wb"))
        deploy(cluster, server)
        kcat = ["kcat", "-q", "-b", cluster.bootstrap()]
        producer = subprocess.Popen([*kcat, "-P", "-t", "app.events", "-z", "zstd", "-X", "enable.idempotence=true"], stdin=subprocess.PIPE)
        cleanup.callback(producer.kill)
        consumer = subprocess.Popen([*kcat, "-u", "-X", "auto.offset.reset=earliest", "-G", "readers", "app.events"],
                                    stdout=cleanup.enter_context(consumed.open("wb")))
        cleanup.callback(consumer.kill)
        assert producer.stdin
        with load(server, options.transactions):
            samples = run_load(cluster, [log, producer.stdin], options)
        is_level = report(samples)
        producer.stdin.close()
        assert producer.wait(120) == 0
        wait_until_equal(server, TABLES)
        eventually(lambda: min(size(archive), size(consumed)) >= size(lines), "the file job and the consumer")
        assert filecmp.cmp(lines, archive, shallow=False), "the file job's output differs from its input"
        assert unordered_digest([consumed]) == unordered_digest([lines]), "the consumer's records differ from the producer's"
        consumer.kill()
        cluster.stop()
        print("every output equals its input")
    raise SystemExit(0 if is_level else "a measure grows")


if __name__ == "__main__":
    main()
