# SPDX-License-Identifier: Apache-2.0
"""Measures each connector that has a tests/servers/SYSTEM/adapter.py against its system's own bulk client.

Connectors run with default settings on one partition, and their output is compared with the input. The time runs from adding the connector to
its last commit. The server is then stopped, a sink gets the same input again as a backlog, and the daemon's RSS is sampled for two seconds.
"""
import argparse
import hashlib
import time
from pathlib import Path

from tests.support.catalogue import SYSTEMS, Case, Json, SinkCase, serve, timed

ROOT = Path(__file__).resolve().parents[2]


def time_bulk_client(case: Case, rows: list[Json], suffix: str) -> float:
    name = case.name
    case.name += suffix
    case.create()
    seconds = case.bulk(rows)
    case.name = name
    return seconds


def time_connector(case: Case, rows: list[Json]) -> float:
    settings = case.create()
    if getattr(case, "backlog", True):
        case.send(rows)
        seconds = timed(lambda: case.connect(settings))
    else:
        case.connect(settings)
        case.wait_until_running()
        seconds = timed(lambda: case.send(rows))
    seconds += timed(lambda: case.wait(lambda: case.progress() >= len(rows), "the last record"))
    case.expect(rows)
    return seconds


def outage_rss_mib(case: Case, rows: list[Json]) -> float:
    case.server.stop()
    if isinstance(case, SinkCase):
        case.send(rows)
    assert case.daemon.process
    samples = []
    for _ in range(10):
        time.sleep(0.2)
        samples.append(int(Path(f"/proc/{case.daemon.process.pid}/status").read_text().split("VmRSS:")[1].split()[0]))
    return max(samples) / 1024


def measure(case: Case, scale: float) -> str:
    rows = [{"id": n, "text": hashlib.sha512(b"%d" % n).hexdigest()[:100]} for n in range(max(10, int(case.bench_rows * scale)))]
    try:
        case.setUp()
        time_bulk_client(case, rows[:len(rows) // 5], "warmup")
        peer = time_bulk_client(case, rows, "peer")
        ours = time_connector(case, rows)
        rss = outage_rss_mib(case, rows)
    finally:
        case.doCleanups()
    return (f"| `{case.plugin}` | {len(rows):,} | {len(rows) / ours:,.0f} | {case.bulk_client} | {len(rows) / peer:,.0f} | {peer / ours:.2f} | "
            f"{rss:.0f} MiB | {'met' if peer / ours >= 0.5 and rss < 100 else 'missed'} |")


def main() -> None:
    known = sorted(path.parent.name for path in SYSTEMS.glob("*/adapter.py"))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", default=known, metavar="SYSTEM", help=f"default: {' '.join(known)}")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of records")
    options = parser.parse_args()
    if unknown := set(options.systems) - set(known):
        parser.error(f"no adapter for {', '.join(sorted(unknown))}")
    print("| Connector | Records | Records/s | Bulk client | Records/s | Ratio | RSS, server down | ≥ 0.5 ×, < 100 MiB |\n" + "|---" * 8 + "|")
    for system in options.systems:
        with serve(system, options.build) as cases:
            for case in cases:
                if hasattr(case, "bulk_client"):
                    print(measure(case(), options.scale), flush=True)


if __name__ == "__main__":
    main()
