# SPDX-License-Identifier: Apache-2.0
"""The CPU time, wake-ups and memory of idle jobs in one daemon. Exits with 1 if it misses an aim."""
import argparse
import re
import sys
import time
from pathlib import Path

from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

CORE_PERCENT_MAX = 2
MEMORY_MIB_MAX = 100
SETTLE_SECONDS = 15
JOB = """edition = 4
daemon.http.address = "127.0.0.1:0"
source = {{ plugin = "file_source", paths = ["{name}.log"] }}
sink = {{ plugin = "file_sink", path = "{name}.out" }}
"""


def scheduled(process: Path) -> tuple[int, int]:
    """The CPU nanoseconds and time slices of all threads."""
    rows = [file.read_text().split() for file in process.glob("task/*/schedstat")]
    return sum(int(row[0]) for row in rows), sum(int(row[2]) for row in rows)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--jobs", type=int, default=50)
    parser.add_argument("--seconds", type=float, default=60)
    options = parser.parse_args()
    with Daemon(options.build) as daemon:
        daemon.config = daemon.root / "jobs"
        daemon.data = daemon.config / "sluice-data/_daemon"
        daemon.config.mkdir()
        names = [f"job{i}" for i in range(options.jobs)]
        for name in names:
            daemon.write(f"jobs/{name}.log", "one line\n")
            daemon.write(f"jobs/{name}.toml", JOB.format(name=name))
        process = Path(f"/proc/{daemon.spawn().pid}")
        wait_for(lambda: daemon.is_ready() and all(daemon.delivered(f"{name}_sink") == 1 for name in names), "each job's line")
        time.sleep(SETTLE_SECONDS)
        before = scheduled(process)
        time.sleep(options.seconds)
        nanoseconds, wakes = ((end - start) / options.seconds for start, end in zip(before, scheduled(process), strict=True))
        status = dict(re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text()))
    percent, mebibytes = nanoseconds / 1e7, int(status["VmRSS"]) / 1024
    print(f"{options.jobs} idle jobs: {percent:.2f} % of a core (aim {CORE_PERCENT_MAX}), {mebibytes:.0f} MiB resident (aim {MEMORY_MIB_MAX}), "
          f"of which {int(status['RssAnon']) / 1024:.0f} anonymous, {wakes:.0f} wake-ups/s, {status['Threads']} threads")
    return int(percent > CORE_PERCENT_MAX or mebibytes > MEMORY_MIB_MAX)


if __name__ == "__main__":
    sys.exit(main())
