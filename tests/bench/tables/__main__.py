# SPDX-License-Identifier: Apache-2.0
"""Measures Sluice's table jobs beside the tools that their users would run instead, and checks every output.

Needs /usr/bin/python3. tests/bench/README.md describes the method and the set-up.
Files are written below $TMPDIR, which should be on a real disk.
"""
import argparse
import fnmatch
import os
import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from statistics import median

from tests.bench.jobs import SAMPLE_LOG
from tests.bench.tables import conversions, copies, files, lake, mirrors, small_tables
from tests.bench.tables.costs import Cost
from tests.bench.tables.testbed import PEER_PYTHON, Testbed

BASELINE = "the baseline"
DISTANT_MS = 20


@dataclass(frozen=True)
class Job:
    title: str
    peer: str
    aim: float
    run: Callable[[Testbed, bool], Cost]  # runs the peer if the flag is set
    peer_program: str = ""
    has_server: bool = True
    distant_aim: float | None = None  # replaces `aim` from DISTANT_MS on
    by_cpu: bool = False  # the ratio compares the tools' CPU time, not the elapsed time


def conversion(title: str, aim: float, source_format: str, destination: str, by_cpu: bool = False) -> Job:
    return Job(title, "DuckDB", aim, partial(conversions.convert, source_format, destination), has_server=False, by_cpu=by_cpu)


JOBS = {
    "csv-postgres": Job("CSV to PostgreSQL", "`\\copy`", 1.3, copies.csv_to_postgres, distant_aim=1),
    "csv-mariadb": Job("CSV to MariaDB", "`LOAD DATA LOCAL`", 0.5, copies.csv_to_mariadb, "mariadb"),
    "postgres-postgres": Job("PostgreSQL to PostgreSQL", "`pg_dump` into `psql`", 1.2, partial(copies.postgres_to_postgres, "orders"), distant_aim=1),
    "rich-types": Job("PostgreSQL to PostgreSQL, with `jsonb`, an enum, an array and `bytea`", "`pg_dump` into `psql`", 1.2,
                      partial(copies.postgres_to_postgres, "documents")),
    "small-copy": Job("Many small tables", "`pg_dump` into `psql`", 1.5, partial(small_tables.copy, False)),
    "small-move": Job("Many small tables, with their schema", "pgcopydb", 1, partial(small_tables.copy, True), "pgcopydb"),
    "first-copy": Job("Mirror, first copy", "a subscription", 1.2, mirrors.first_copy),
    "first-copy-dump": Job("Mirror, first copy", "`pg_dump` into `psql`", 1, mirrors.first_copy_beside_dump),
    "backlog": Job("Mirror, backlog", "a subscription", 1.1, mirrors.backlog, distant_aim=0.9),
    "mariadb-postgres": Job("MariaDB to PostgreSQL", "pgloader", 4, copies.mariadb_to_postgres, "pgloader"),
    "postgres-parquet": Job("PostgreSQL to Parquet", "ADBC and pyarrow", 1, copies.postgres_to_parquet),
    "csv-parquet": conversion("CSV to a directory of Parquet files", 0.8, "csv", ""),
    "csv-parquet-file": conversion("CSV to one Parquet file", 0.8, "csv", "orders.parquet"),
    "jsonl-parquet": conversion("JSON Lines to Parquet, by CPU time", 0.7, "jsonl", "orders.parquet", by_cpu=True),
    "parquet-csv": conversion("Parquet to CSV, by CPU time", 0.7, "parquet", "orders.csv", by_cpu=True),
    "iceberg": Job("Iceberg, first load", "pyiceberg", 0.5, lake.first_load),
    "lines": Job("Log lines, file to file", "Fluent Bit, synced", 4, files.log_lines, "fluent-bit", has_server=False),
    "job-csv": Job("CSV to PostgreSQL, as a job", BASELINE, 1, partial(copies.job_to_postgres, "csv")),
    "job-lines": Job("JSON lines to PostgreSQL, as a job", BASELINE, 1, partial(copies.job_to_postgres, "lines")),
    **{f"transform-{kind}-{place}": Job(f"{title} to a file, with a transform in the {place}", BASELINE, 1, partial(files.transformed, kind, place),
                                        has_server=kind == "postgres")
       for kind, title in (("csv", "CSV"), ("postgres", "PostgreSQL"), ("lines", "JSON lines")) for place in ("source", "sink")}}


def rate(runs: list[Cost]) -> str:
    return f"{median(run.rows / run.seconds for run in runs):,.0f}"


def cpu(runs: list[Cost]) -> str:
    return " + ".join(f"{median(getattr(run, part) * 1e6 / run.rows for run in runs):.1f}" for part in ("tool_cpu", "source_cpu", "target_cpu"))


def report(job: Job, round_trip_ms: float, ours: list[Cost], theirs: list[Cost]) -> None:
    children = max(run.children_mib for run in ours)
    memory = f"{max(run.peak_mib for run in ours):.0f} MiB" + (f", and {children:.0f} MiB in child processes" if children else "")
    comparison = ["not run", "", "", ""]
    if theirs:
        ratios = [peer.tool_cpu / own.tool_cpu if job.by_cpu else peer.seconds / own.seconds for own, peer in zip(ours, theirs, strict=True)]
        aim = job.distant_aim if job.distant_aim and round_trip_ms >= DISTANT_MS else job.aim
        spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if len(ratios) > 1 else ""
        comparison = [rate(theirs), cpu(theirs), f"{median(ratios):.2f}{spread}", f"{aim}: {'met' if median(ratios) >= aim else 'missed'}"]
    print("|", " | ".join([job.title, f"{round_trip_ms:g} ms", rate(ours), cpu(ours), memory, job.peer, *comparison]), "|", flush=True)


def run_once(bed: Testbed, job: Job, is_peer: bool) -> Cost:
    if is_peer and job.peer == BASELINE:
        with bed.with_baseline():
            return job.run(bed, False)
    return job.run(bed, is_peer)


def run_job(bed: Testbed, job: Job) -> None:
    alone = bed.options.alone or (job.peer == BASELINE and not bed.options.baseline)
    turns = [False] if alone else [False, True]
    runs: dict[bool, list[Cost]] = {False: [], True: []}
    for _ in range(bed.options.rounds):
        for is_peer in turns:
            cost = run_once(bed, job, is_peer)
            runs[is_peer].append(cost)
            print(f"{job.title}, {job.peer if is_peer else 'Sluice'}: {cost.seconds:.2f} s, CPU {cpu([cost])}", file=sys.stderr)
        turns.reverse()
    report(job, bed.proxy.round_trip_ms, runs[False], runs[True])


def installation(text: str) -> Path:
    if not Path(text, "bin/sluice").exists():
        raise argparse.ArgumentTypeError(f"{text} has no bin/sluice")
    return Path(text).resolve()


def main() -> None:
    parser = argparse.ArgumentParser("tests.bench.tables", description=__doc__, epilog=f"The jobs are {', '.join(JOBS)}.")
    parser.add_argument("build", type=installation, help="a release build directory or an installed prefix")
    parser.add_argument("--baseline", type=installation, help="the same for an earlier release, which is the peer of the jobs that have no other")
    parser.add_argument("--against-baseline", action="store_true", help="make the baseline the peer of every job")
    parser.add_argument("--jobs", nargs="+", default=["*"], metavar="JOB", help="names, or patterns such as 'transform-*'")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--tables", type=int, default=100, help="the number of small tables")
    parser.add_argument("--rtt", type=float, nargs="+", default=[0, 1, 20], metavar="MS", help="the times of a round trip to each server")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--alone", action="store_true", help="leave out the peers, to measure memory or to profile")
    parser.add_argument("--logs", nargs="+", type=Path, default=[SAMPLE_LOG], help="UTF-8 log files, repeated to make the input of `lines`")
    options = parser.parse_args()
    if options.rows < 1000 or options.rounds < 1:
        parser.error("it needs at least 1000 rows and one round")
    if unknown := [pattern for pattern in options.jobs if not fnmatch.filter(JOBS, pattern)]:
        parser.error(f"no job matches {unknown[0]}; the jobs are {', '.join(JOBS)}")
    jobs = [job for name, job in JOBS.items() if any(fnmatch.fnmatch(name, pattern) for pattern in options.jobs)]
    if options.against_baseline:
        if not options.baseline:
            parser.error("--against-baseline needs --baseline")
        jobs = [replace(job, peer=BASELINE, aim=1, distant_aim=None, peer_program="") for job in jobs]
    programs = ["/usr/bin/time", str(PEER_PYTHON), *(job.peer_program for job in jobs if job.peer_program and not options.alone)]
    if missing := [name for name in programs if not shutil.which(name)]:
        parser.error(f"{missing[0]} is not installed; see tests/bench/README.md")
    if (parquet := options.build.parent / "parquet/prefix/lib/sluice/lib").is_dir():  # from tests/servers/parquet/install.sh
        os.environ.setdefault("LD_LIBRARY_PATH", str(parquet))

    print("| Job | Round trip | Rows/s | CPU s per million: tool + source + target | Peak memory | Peer | Its rows/s | Its CPU s | Rate / peer | Aim |")
    print("|---" * 10 + "|", flush=True)
    with Testbed(options) as bed:
        for job in jobs:
            for bed.proxy.round_trip_ms in options.rtt if job.has_server else [0]:
                run_job(bed, job)


if __name__ == "__main__":
    main()
