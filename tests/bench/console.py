# SPDX-License-Identifier: Apache-2.0
"""Measures what an open console costs an unthrottled random_source → null_sink job.

Each round measures every page and a blank tab, in random order. Chromium runs on this machine, so its rendering counts too.
"""
import argparse
import random
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from tests.support import chromium
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

# The URL fragment of each page, and an element that shows it has loaded.
PAGES = {"overview": ("", ".node"), "connector": ("connectors/sink", "canvas"), "live tail": ("topics/bench/records", "td")}
AIM_PERCENT = 5
SETTLE_SECONDS = 2


def job(build: Path, root: Path) -> Daemon:
    connectors = {"source": connector("source", "random_source", "bench/records", config="rate = 0"),
                  "sink": connector("sink", "null_sink", "bench/records")}
    settings = 'log.level = "error"\n[defaults.topic]\nenforce_fsync = false\nsegment_bytes = "64MiB"\nretention.bytes = "512MiB"'
    return Daemon(build, connectors, settings, root=root, runtime_dir=None)


def delivered(daemon: Daemon) -> int:
    return sum(row["out"] for row in daemon.get("connectors")["connectors"] if row["key"] == "sink")


def measure(browser: Any, daemon: Daemon, case: str, seconds: float) -> float:
    def has(selector: str) -> bool:
        return bool(browser.execute_script("return !document.hidden && !!document.querySelector(arguments[0])", selector))

    browser.get(f"http://127.0.0.1:{daemon.port()}/#/{PAGES[case][0]}" if case in PAGES else "about:blank")
    if case in PAGES:
        wait_for(lambda: has(PAGES[case][1]), f"the {case} page")
    time.sleep(SETTLE_SECONDS)
    before, start = delivered(daemon), time.monotonic()
    time.sleep(seconds)
    rate = (delivered(daemon) - before) / (time.monotonic() - start)
    if rate <= 0 or has(".stale"):
        sys.exit(f"the job or the console stopped while measuring: {case}")
    return rate


def report(rates: dict[str, list[float]]) -> None:
    print(f"| Console | Records/s, median | Cost, median | Cost, range | Under {AIM_PERCENT} % |\n|---|---|---|---|---|")
    print(f"| closed | {statistics.median(rates['closed']):,.0f} | | | |")
    for case in PAGES:
        costs = [100 * (1 - rate / closed) for rate, closed in zip(rates[case], rates["closed"])]
        cost = statistics.median(costs)
        print(f"| {case} | {statistics.median(rates[case]):,.0f} | {cost:.1f} % | {min(costs):.1f} to {max(costs):.1f} % "
              f"| {'yes' if cost < AIM_PERCENT else 'no'} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=Path("build/release"))
    parser.add_argument("--scratch", type=Path, help="directory for the log; a tmpfs keeps disk noise out of the result")
    parser.add_argument("--rounds", type=int, default=13)
    parser.add_argument("--seconds", type=float, default=3, help="length of one measurement")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32))
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", flush=True)
    order = random.Random(arguments.seed)
    rates: dict[str, list[float]] = {case: [] for case in ("closed", *PAGES)}
    with ExitStack() as stack:
        browser = stack.enter_context(chromium.start())
        daemon = stack.enter_context(job(arguments.build, Path(tempfile.mkdtemp(prefix="sluice-bench-", dir=arguments.scratch)))).start()
        stack.callback(daemon.stop)
        wait_for(lambda: delivered(daemon), "the job")
        measure(browser, daemon, "connector", arguments.seconds)  # warm-up
        for _ in range(arguments.rounds):
            for case in order.sample(list(rates), len(rates)):
                rates[case].append(measure(browser, daemon, case, arguments.seconds))
    report(rates)


if __name__ == "__main__":
    main()
