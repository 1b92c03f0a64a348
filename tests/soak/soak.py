# SPDX-License-Identifier: Apache-2.0
"""Runs a daemon through rounds of changes and outages. Fails if a record is lost, or a resource grows in the second half of the run.

    /usr/bin/python3 -m tests.soak.soak build/release --minutes 60
"""
import argparse
import sys
import time
from pathlib import Path

from tests.soak.workload import Receiver, Workload
from tests.support.daemon import Daemon
from tests.support.metrics import parse_metrics
from tests.support.postgres_server import Postgres
from tests.support.seed import choose_seed

ROUND_SECONDS = 10
ROUNDS_MIN = 16
MIB = 1 << 20
# By how much the last quarter's lowest value may exceed the third quarter's. It does not depend on the length, so a longer run is stricter.
# The counts allow for one connector that is reconnecting, or has not yet reported all its series.
GROWTH_MAX = {"memory": 3 * MIB, "descriptors": 4, "threads": 2, "series": 50, "disk": 2 * MIB}

Sample = dict[str, int]


def disk_use(directory: Path) -> int:
    total = 0
    for path in directory.rglob("*"):
        try:
            total += path.lstat().st_blocks * 512
        except FileNotFoundError:
            continue  # retention has deleted it
    return total


def allocated_memory(daemon: Daemon) -> int:
    """Leaves out the pages of the program and its libraries. The kernel drops and reloads those, which can hide or mimic a growth."""
    assert daemon.process
    status = dict(line.split(":", 1) for line in Path(f"/proc/{daemon.process.pid}/status").read_text().splitlines())
    return sum(int(status[name].removesuffix("kB")) for name in ("RssAnon", "RssShmem", "VmSwap")) * 1024


def measure(daemon: Daemon) -> Sample:
    series = parse_metrics(daemon.request("GET", "/metrics"))
    return {"memory": allocated_memory(daemon), "descriptors": int(series["sluice_process_descriptors"]),
            "threads": int(series["sluice_process_threads"]), "series": len(series), "disk": disk_use(daemon.data)}


def growth(samples: list[Sample]) -> Sample:
    """Compares the lowest values, because a sample can catch a reconnection or a segment that is about to be deleted."""
    quarter = len(samples) // 4
    third, last = samples[-2 * quarter:-quarter], samples[-quarter:]
    return {name: min(sample[name] for sample in last) - min(sample[name] for sample in third) for name in GROWTH_MAX}


def soak(workload: Workload, rounds: int) -> list[Sample]:
    samples = []
    for number in range(1, rounds + 1):
        began = time.monotonic()
        workload.play_round()
        time.sleep(max(0, began + ROUND_SECONDS - time.monotonic()))
        samples.append(measure(workload.daemon))
        print(f"round {number} of {rounds}, {time.monotonic() - began:.0f} s: {samples[-1]}", flush=True)
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--minutes", type=float, default=4, help=f"the length, if no round takes more than its {ROUND_SECONDS} seconds")
    options = parser.parse_args()
    receiver = Receiver()
    try:
        with Postgres() as server, Daemon(options.build) as daemon:
            workload = Workload(daemon, server, receiver, choose_seed())
            daemon.start()
            samples = soak(workload, max(ROUNDS_MIN, round(options.minutes * 60 / ROUND_SECONDS)))
            slots = server.sql("shop", "SELECT count(*) FROM pg_replication_slots WHERE NOT temporary")
            assert int(slots) == 2 - workload.round % 2, f"{slots} replication slots are left"
            assert daemon.stop() == 0
    finally:
        receiver.stop()  # type: ignore[no-untyped-call]
    grown = growth(samples)
    print(f"all {receiver.sent} events arrived, {receiver.repeated} of them again; growth in the second half: {grown}")
    if excess := [name for name, limit in GROWTH_MAX.items() if grown[name] > limit]:
        sys.exit(f"not flat: {', '.join(excess)}; the limits are {GROWTH_MAX}")


if __name__ == "__main__":
    main()
