# SPDX-License-Identifier: Apache-2.0
"""Measures a mirror of a PostgreSQL table of six columns in Iceberg, on Apache's REST catalog and MinIO.

  load     the first load, against a script that reads COPY's output with pyarrow and appends it with pyiceberg
  updates  the bytes that 100 scattered updates add to the bucket
  commits  files and metadata while each commit inserts a row into a table of 1,000, and every tenth also updates one

The settings are the defaults, except that the last two cases commit at once. After each case, Apache's Java reader and pyiceberg must
have the source's rows. Needs /usr/bin/python3, tests/servers/s3/install.sh and tests/servers/iceberg/install.sh.
"""
import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import time
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.bench.postgres import TIMEOUT_S, timed
from tests.servers.iceberg.servers import PYTHON, LakeTable, shared_catalog
from tests.servers.postgres.database import Database
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres, program
from tests.support.waiting import wait_for

CASES = ("load", "updates", "commits")
AT_ONCE = 'batching.flush_interval = "10ms"'
COMPARED = "id,customer,status,note"
ORDERS = """CREATE TABLE orders (id bigint PRIMARY KEY, customer int, status text, total numeric(12, 2), placed timestamptz, note text);
    INSERT INTO orders SELECT i, i::bigint * 7919 % 100000, (ARRAY['new', 'paid', 'sent'])[1 + i % 3], i % 100000 / 100.0,
        '2024-01-01'::timestamptz + i * interval '1.001 s', md5(i::text) || md5((-i)::text) FROM generate_series(1, {rows}) i"""
CATALOG = """import json, subprocess, sys, zlib
import pyarrow as pa, pyarrow.csv
from pyiceberg.catalog.rest import RestCatalog
settings, arguments = json.loads(sys.argv[1]), sys.argv[2:]
catalog = RestCatalog("lake", uri=settings["url"], **{name.replace("_", "-"): value for name, value in settings.items() if name.startswith("s3.")})
"""
PEER = CATALOG + """
schema = pa.schema({"id": pa.int64(), "customer": pa.int32(), "status": pa.string(), "total": pa.decimal128(12, 2),
                    "placed": pa.timestamp("us", "UTC"), "note": pa.string()})
with subprocess.Popen([*arguments, "-Xc", "COPY orders TO STDOUT (FORMAT csv, HEADER)"], stdout=subprocess.PIPE) as copy:
    rows = pyarrow.csv.read_csv(copy.stdout, convert_options=pyarrow.csv.ConvertOptions(column_types=schema))
catalog.create_namespace(settings["namespace"])
catalog.create_table((settings["namespace"], "orders"), schema).append(rows)
"""
CHECKSUM = CATALOG + """
names = arguments[0].split(",")
rows = catalog.load_table((settings["namespace"], "orders")).scan(selected_fields=names).to_arrow()
print([len(rows), sum(zlib.crc32(",".join(map(str, row)).encode()) for row in zip(*(rows[name].to_pylist() for name in names)))])
"""


def direct(addresses: Any) -> Any:
    return addresses


def run_script(script: str, namespace: str, *arguments: str, route: Callable[[Any], Any] = direct) -> bytes:
    return subprocess.check_output([PYTHON, "-c", script, json.dumps(route(shared_catalog().settings(namespace))), *arguments])


class Mirror(contextlib.ExitStack):
    def __init__(self, build: Path, server: Postgres, name: str, rows: int) -> None:
        super().__init__()
        self.name, self.rows = name, rows
        self.source = Database(server, name).create()
        self.callback(self.source.drop)
        self.source(ORDERS.format(rows=rows), "VACUUM ANALYZE", "CHECKPOINT")
        self.table = LakeTable(name, "orders")
        self.daemon = self.enter_context(Daemon(build))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f'python = "{PYTHON}"\n')

    def start(self, options: str = "", route: Callable[[Any], Any] = direct) -> None:
        if self.daemon.running():
            self.daemon.stop()
        self.daemon.deploy_all(route({
            "capture": connector_file("capture", "postgres_cdc_source", 'topic = "capture"', connection=self.source.uri(), slot=self.name,
                                      tables=["public.orders"]),
            "lake": connector_file("lake", "iceberg_sink", 'topic = "public.orders"', options, mode="cdc", **shared_catalog().settings(self.name))}))
        self.daemon.spawn()
        self.wait_for_rows(0.2)

    def wait_for_rows(self, interval: float = 0.02) -> None:
        def has_all() -> bool:
            return bool(json.loads(self.table.metadata()["properties"]["sluice.checkpoint.lake"])["rows"] == self.rows)

        wait_for(has_all, "the rows", TIMEOUT_S, interval=interval, tolerate=(LookupError,))

    def commit(self, script: str = "") -> None:
        """Runs the script in one transaction with an insert."""
        self.rows += 1
        self.source(f"{script}; INSERT INTO orders VALUES ({self.rows}, 1, 'new', 1, now(), md5('{self.rows}'))")
        self.wait_for_rows()

    def objects(self) -> dict[str, int]:
        pages = shared_catalog().minio.s3.get_paginator("list_objects_v2").paginate(Bucket="lake", Prefix=f"{self.name}/orders/")
        return {entry["Key"]: entry["Size"] for page in pages for entry in page["Contents"] if entry["Size"]}

    def check_equal(self) -> None:
        self.daemon.stop()
        lines = self.source(f"SELECT concat_ws(',', {COMPARED}) FROM orders")
        expected = [len(lines), sum(zlib.crc32(line.encode()) for line, in lines)]
        found = {"Java": json.loads(self.table.engine("checksum", COMPARED)), "pyiceberg": json.loads(run_script(CHECKSUM, self.name, COMPARED))}
        if any(each != expected for each in found.values()):
            raise SystemExit(f"the source has the row count and checksum {expected}, but the readers found {found}")


def report(case: str, result: str, aim: str, is_met: bool) -> None:
    print(f"| {case} | {result} | {aim}: {'met' if is_met else 'missed'} |", flush=True)


def load(new_mirror: Callable[[str, int], Mirror], options: argparse.Namespace) -> None:
    own, peer = [], []
    for number in range(options.rounds):
        with new_mirror(f"load_{number}", options.rows) as mirror:
            start = time.monotonic()
            run_script(PEER, f"peer_{number}", program("psql"), mirror.source.uri())
            peer.append(time.monotonic() - start)
            own.append(timed(mirror.start))
            mirror.check_equal()
        print(f"load, Sluice {own[-1]:.2f} s, script {peer[-1]:.2f} s", file=sys.stderr)
    ours, theirs = (options.rows / statistics.median(seconds) for seconds in (own, peer))
    report("load", f"{ours:,.0f} rows/s against {theirs:,.0f}, ratio {ours / theirs:.2f}", "at least 0.5", ours >= 0.5 * theirs)


def updates(new_mirror: Callable[[str, int], Mirror], options: argparse.Namespace) -> None:
    with new_mirror("updates", options.rows) as mirror:
        mirror.start()
        mirror.start(AT_ONCE)
        size, written = int(mirror.table.snapshot()["summary"]["total-files-size"]), []
        for number in range(options.rounds):
            before = mirror.objects()
            mirror.commit(f"UPDATE orders SET status = 'held' WHERE id % {options.rows // 100} = {number} AND id <= {options.rows}")
            written.append(sum(length for key, length in mirror.objects().items() if key not in before))
        mirror.check_equal()
    report("updates", f"at most {max(written):,} bytes, {max(written) / size:.2%} of {size:,}", "under 2 %", max(written) < 0.02 * size)


def commits(new_mirror: Callable[[str, int], Mirror], options: argparse.Namespace) -> None:
    """The sizes rise and fall, so it compares the peaks of the last two thirds."""
    samples: list[dict[str, Any]] = []
    with new_mirror("commits", 1000) as mirror:
        mirror.start(AT_ONCE)
        for number in range(1, options.commits + 1):
            mirror.commit("" if number % 10 else f"UPDATE orders SET status = 'held' WHERE id = {number * 7 % 1000 + 1}")
            if number % 9 == 0:
                objects, summary = mirror.objects(), mirror.table.snapshot()["summary"]
                samples.append({"live files": int(summary["total-data-files"]) + int(summary["total-delete-files"]), "objects": len(objects),
                                "bytes of metadata.json": max(size for key, size in objects.items() if key.endswith(".metadata.json")),
                                "bytes of all metadata": sum(size for key, size in objects.items() if "/metadata/" in key)})
        mirror.check_equal()
    third = len(samples) // 3
    for name in samples[0]:
        middle, last = (max(sample[name] for sample in part) for part in (samples[third:-third], samples[-third:]))
        report(f"commits: {name}", f"at most {middle:,} in the second third, {last:,} in the last", "no growth", last <= 1.25 * middle)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--case", choices=CASES, action="append", help="run only this case; may be repeated")
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows in `load` and `updates`")
    parser.add_argument("--commits", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=3, help="of `load` and `updates`")
    options = parser.parse_args()
    if options.rows < 1000 or options.commits < 30 or not 0 < options.rounds <= 10:
        parser.error("it needs at least 1000 rows and 30 commits, and 1 to 10 rounds")
    shared_catalog()
    with Postgres(autovacuum="off") as server:
        print("| Case | Result | Aim |\n|---|---|---|")
        for case in (load, updates, commits):
            if case.__name__ in (options.case or CASES):
                case(lambda name, rows: Mirror(options.build, server, name, rows), options)


if __name__ == "__main__":
    main()
