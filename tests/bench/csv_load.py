# SPDX-License-Identifier: Apache-2.0
"""Measures `sluice copy` of a CSV file into PostgreSQL against psql's \\copy, and its memory at ten times the input.

Sluice runs with default settings, and its time includes start-up, type inference and creating the table. psql gets a table with the same
column types. Both report the best of their runs.
"""
import argparse
import os
import resource
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from tests.support.postgres_server import Postgres

ROOT = Path(__file__).resolve().parents[2]
ORDERS = """SELECT n AS id, n % 50000 AS customer, lpad((n % 99999)::text, 5, '0') AS zip, round(n % 100000 / 100.0, 2) AS total,
  (n % 3 = 0)::text AS paid, date '2024-01-01' + n % 700 AS day, timestamptz '2024-01-01' + n * interval '1.5 s' AS created_at,
  CASE WHEN n % 10 > 0 THEN 'Item ' || md5(n::text) || CASE WHEN n % 4 = 0 THEN ', gift' ELSE '' END END AS note
  FROM generate_series(1, {rows}) n""".replace("\n", " ")


@dataclass
class Load:
    seconds: float
    cpu_seconds: float
    peak_mib: float


def write_orders(server: Postgres, rows: int) -> Path:
    path = server.directory / "orders.csv"
    server.sql("postgres", f"\\copy ({ORDERS.format(rows=rows)}) TO '{path}' CSV HEADER")
    return path


def copy_with_sluice(server: Postgres, build: Path, path: Path) -> Load:
    server.sql("postgres", "DROP TABLE IF EXISTS orders, peer; CHECKPOINT")
    command = [str(build.resolve() / "bin/sluice"), "copy", str(path), "postgres://127.0.0.1/postgres"]
    start = time.monotonic()
    with subprocess.Popen(command, env=server.env, cwd=server.directory, stdout=subprocess.DEVNULL) as process:
        usage: resource.struct_rusage
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise RuntimeError(f"sluice copy failed with wait status {status}")
    return Load(time.monotonic() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def copy_with_psql(server: Postgres, path: Path) -> float:
    server.sql("postgres", "CREATE TABLE peer (LIKE orders); CHECKPOINT")
    start = time.monotonic()
    server.sql("postgres", f"\\copy peer FROM '{path}' CSV HEADER")
    return time.monotonic() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--rows", type=int, default=2_000_000, help="rows in the timed file")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--factor", type=int, default=10, help="size of the memory run's file, in timed files; 0 skips that run")
    options = parser.parse_args()
    rows = options.rows

    with Postgres(fsync="on", autovacuum="off", wal_level="replica", max_wal_size="8GB") as server:
        path = write_orders(server, rows)
        runs = [(copy_with_sluice(server, options.build, path), copy_with_psql(server, path)) for _ in range(options.runs)]
        if server.digest("postgres", "orders") != server.digest("postgres", "peer"):
            raise RuntimeError("Sluice and psql have loaded different rows")
        ours, peer = min((load for load, _ in runs), key=lambda load: load.seconds), min(seconds for _, seconds in runs)
        print("| Measurement | Sluice | Peer | Ratio | Aim |\n|---|---|---|---|---|")
        print(f"| {rows:,} rows, {path.stat().st_size / 1e6:.0f} MB, against \\copy | {rows / ours.seconds:,.0f} rows/s | "
              f"{rows / peer:,.0f} rows/s | {peer / ours.seconds:.2f} | at least 0.7: {'met' if peer / ours.seconds >= 0.7 else 'missed'} |")
        print(f"| Processor time and peak RSS of that run | {ours.cpu_seconds:.2f} s, {ours.peak_mib:.0f} MiB | | | |", flush=True)
        if options.factor:
            peak = copy_with_sluice(server, options.build, write_orders(server, rows * options.factor)).peak_mib
            print(f"| Peak RSS, {rows * options.factor:,} rows | {peak:.0f} MiB | | | under 100 MiB: {'met' if peak < 100 else 'missed'} |")


if __name__ == "__main__":
    main()
