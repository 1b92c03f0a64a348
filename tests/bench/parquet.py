# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found"
"""Converts JSON Lines to Parquet with Sluice and with DuckDB's COPY, and checks that the rows are equal.

Run tests/servers/parquet/install.sh, then: tests/servers/parquet/python.sh -m tests.bench.parquet build/release

Sluice's time runs from its start until its last file is committed. The whole job includes file_source and the durable log; the sink alone
reads a log that is already filled. Both programs write Snappy files to a local directory, and may use every core.
"""
import argparse
import random
import shutil
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import duckdb

from tests.bench.job_runs import Running
from tests.support.connector_files import connector
from tests.support.daemon import Daemon

AIM_RATIO = 0.6
AIM_MIB = 256
DIGEST = "count(*), sum(hash(id, placed::timestamptz, shop::bigint, price, status, customer, tags, note))"


@dataclass
class Cost:
    seconds: float
    cpu_seconds: float
    mib: float = 0


def write_input(path: Path, rows: int) -> None:
    rng = random.Random(1)
    with path.open("w") as file:
        for n in range(rows):
            user = rng.randrange(100_000)
            file.write(f'{{"id":{n},"placed":"2026-03-01T{n // 3600 % 24:02}:{n // 60 % 60:02}:{n % 60:02}.{n % 997:03}Z","shop":{rng.randrange(100)},'
                       f'"price":{rng.randrange(10_000)}.{n % 100:02},"status":"{("new", "paid", "sent")[n % 3]}",'
                       f'"customer":{{"id":{user},"email":"user{user}@example.org"}},"tags":["t{n % 7}","t{n % 11}"],'
                       f'"note":"order {rng.getrandbits(64):016x} from the web shop"}}\n')


def copy_with_duckdb(source: Path, target: Path, by_shop: bool) -> Cost:
    started, cpu = time.monotonic(), time.process_time()
    with duckdb.connect() as db:
        db.execute(f"COPY (SELECT * REPLACE (placed::timestamptz AS placed) FROM read_json('{source}')) TO '{target}' "
                   f"(FORMAT parquet{', PARTITION_BY shop, WRITE_PARTITION_COLUMNS true' if by_shop else ''})")
    return Cost(time.monotonic() - started, time.process_time() - cpu)


def digest(files: Path) -> object:
    with duckdb.connect() as db:
        return db.execute(f"SELECT {DIGEST} FROM read_parquet('{files}')").fetchall()


def convert_with_sluice(daemon: Daemon, key: str, rows: int, by_shop: bool) -> Cost:
    config = (f'directory = "../{key}"\nformat = "parquet"\npath_template = "{"shop={field.shop}" if by_shop else "all"}"\n'
              'parquet.columns.placed = "timestamptz"')
    daemon.deploy(key, connector(key, "s3_sink", "bench/orders", config=config))
    started = time.monotonic()
    running = Running(daemon.spawn(), started)

    def has_read_all() -> bool:
        time.sleep(0.02)  # frequent status requests would slow the daemon
        status = daemon.status(key)
        return sum(partition["in"] for partition in status["partitions"]) >= rows and not status["queue_records"]

    running.wait_until(daemon.is_ready)
    while True:
        running.wait_until(has_read_all)
        daemon.post(f"connectors/{key}/pause")  # writes the open files, but not the records that are still queued
        running.wait_until(lambda: daemon.status(key)["state"] == "paused")
        if daemon.delivered(key) >= rows:
            break
        daemon.post(f"connectors/{key}/resume")
    cost = Cost(time.monotonic() - started, running.cpu_seconds(), running.counter("status", "VmHWM") / 1024)
    daemon.stop()
    (daemon.root / f"connectors.d/{key}.toml").unlink()
    return cost


def measure(build: Path, rows: int, by_shop: bool) -> None:
    with Daemon(build, root=tempfile.mkdtemp(prefix="sluice-bench-")) as daemon:
        source, reference = daemon.root / "orders.json", daemon.root / "duckdb"
        write_input(source, rows)
        duck = copy_with_duckdb(source, reference, by_shop)
        expected = digest(reference / "*/*.parquet" if by_shop else reference)
        daemon.deploy("in", connector("in", "file_source", "bench/orders", config='paths = ["../orders.json"]'))
        for key, name in (("whole", "whole job"), ("alone", "sink alone")):
            cost = convert_with_sluice(daemon, key, rows, by_shop)
            if digest(daemon.root / key / "*/*.parquet") != expected:
                raise RuntimeError(f"{name}: the rows differ from DuckDB's")
            shutil.rmtree(daemon.root / key)
            ratio = duck.seconds / cost.seconds
            print(f"| {rows:,} rows, {source.stat().st_size >> 20} MiB, {100 if by_shop else 1} open: {name} "
                  f"| {cost.seconds:.2f} s ({cost.cpu_seconds:.2f} CPU) | {duck.seconds:.2f} s ({duck.cpu_seconds:.2f} CPU) "
                  f"| {ratio:.2f}: {'met' if ratio >= AIM_RATIO else 'missed'} | {cost.mib:.0f} MiB: {'met' if cost.mib < AIM_MIB else 'missed'} |",
                  flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--rows", type=int, default=500_000, help="rows of the small input; the large one has ten times as many")
    options = parser.parse_args()
    print(f"| Input and directories | Sluice | DuckDB {duckdb.__version__} | Speed ratio, aim {AIM_RATIO} | Peak RSS, aim {AIM_MIB} MiB |")
    print("|---|---|---|---|---|")
    for rows in (options.rows, 10 * options.rows):
        for by_shop in (False, True):
            measure(options.build, rows, by_shop)


if __name__ == "__main__":
    main()
