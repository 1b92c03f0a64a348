# SPDX-License-Identifier: Apache-2.0
"""Measures `sluice mirror verify` on pgbench's tables under load, with one changed, one missing and one extra row.

The daemon is restarted after the snapshot, so its peak memory is that of streaming, verifying and repairing.
"""
import argparse
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Any

from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.postgres_mirror import TABLES, load, mirror_files
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

ROOT = Path(__file__).resolve().parents[2]
ROWS_PER_SCALE = 100_000
AIM_MIB = 150
TIMEOUT_S = 3600


def peak_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def wait_until_streaming(sluice: Daemon) -> None:
    def streaming() -> bool:
        states = [table["state"] for key in ("capture", "mirror") for table in sluice.status(key)["tables"]]
        return states == ["streaming"] * 2 * len(TABLES) and not any(row["lag_records"] for row in sluice.status("mirror")["partitions"])

    wait_for(streaming, "the end of the snapshot", TIMEOUT_S, interval=0.5, tolerate=UNAVAILABLE)


def measure(sluice: Daemon, name: str, *flags: str) -> dict[str, Any]:
    """Prints one row of the results. Returns the report of each table."""
    assert sluice.process
    start = time.monotonic()
    with subprocess.Popen(sluice.command_line("mirror", "verify", "capture", "mirror", "--json", *flags), stdout=subprocess.PIPE) as command:
        assert command.stdout
        output = command.stdout.read()
        command_mib = os.wait4(command.pid, 0)[2].ru_maxrss / 1024
    daemon_mib = peak_mib(sluice.process.pid)
    print(f"| {name} | {time.monotonic() - start:.1f} s | {command_mib:.0f} MiB | {daemon_mib:.0f} MiB | under {AIM_MIB} MiB: "
          f"{'met' if max(command_mib, daemon_mib) < AIM_MIB else 'missed'} |", flush=True)
    return {report["table"]: report for report in json.loads(output)["tables"]}


def expect(reports: dict[str, Any], differences: list[tuple[str, int]]) -> None:
    unequal = {name: [(row["kind"], int(row["key"].get("aid", 0))) for row in report["differences"]]
               for name, report in reports.items() if report["result"] != "equal"}
    if unequal != ({"public.pgbench_accounts": differences} if differences else {}):
        raise RuntimeError(f"expected the differences {differences}, but got {json.dumps(reports, indent=2)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--rows", type=int, default=5_000_000, help="rows in pgbench_accounts, a multiple of 100000")
    parser.add_argument("--rate", type=int, default=500, help="pgbench transactions per second")
    options = parser.parse_args()
    if options.rows <= 0 or options.rows % ROWS_PER_SCALE:
        parser.error(f"--rows must be a positive multiple of {ROWS_PER_SCALE}")

    with Postgres(max_wal_size="8GB") as server, Daemon(options.build, mirror_files(server, TABLES)) as sluice:
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE mirror")
        server.run("pgbench", "-iq", "-s", str(options.rows // ROWS_PER_SCALE), "shop")
        # pgbench writes only accounts from 1 on, so its updates cannot heal these two.
        server.sql("shop", "ALTER TABLE pgbench_history REPLICA IDENTITY FULL; INSERT INTO pgbench_accounts VALUES (0, 1, 0), (-1, 1, 0)")
        wait_until_streaming(sluice.start())
        sluice.stop()
        wait_until_streaming(sluice.start())
        extra = options.rows + 1
        server.sql("mirror", f"UPDATE pgbench_accounts SET abalance = 1 WHERE aid = 0; UPDATE pgbench_accounts SET aid = {extra} WHERE aid = -1")
        print(f"{options.rows:,} rows, {options.rate} transactions per second\n")
        print("| Measurement | Time | Peak RSS, command | Peak RSS, daemon | Aim |\n|---|---|---|---|---|")
        with load(server, options.rate):
            expect(measure(sluice, "Find three rows"), [("changed", 0), ("missing", -1), ("extra", extra)])
            expect(measure(sluice, "Find, repair and verify again", "--repair"), [])

        def equal() -> bool:
            return all(server.digest("shop", table) == server.digest("mirror", table) for table in TABLES)

        wait_for(equal, "psql to find the tables equal", TIMEOUT_S, interval=1)


if __name__ == "__main__":
    main()
