# SPDX-License-Identifier: Apache-2.0
"""Measures what an open console costs an unthrottled random_source → null_sink job.

Each round measures every page and a blank tab, in random order. Chromium runs on this machine, so its rendering counts too.
"""
import argparse
import http.client
import json
import random
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from tests.support import chromium
from tests.support.postgres_server import wait_until

# The URL fragment of each page, and an element that shows it has loaded.
PAGES = {"overview": ("", ".node"), "connector": ("connectors/sink", "canvas"), "live tail": ("topics/bench/records", "td")}
AIM_PERCENT = 5
SETTLE_SECONDS = 2


def write_job(root: Path, build: Path) -> None:
    (root / "sluice.toml").write_text(
        f'data_dir = "data"\nlog.level = "error"\nhttp.address = "127.0.0.1:0"\nplugins.path = [{json.dumps(str(build / "plugins"))}]\n'
        '[defaults.topic]\nenforce_fsync = false\nsegment_bytes = "64MiB"\nretention.bytes = "512MiB"\n')
    (root / "connectors.d").mkdir()
    for kind, plugin, settings in (("source", "random_source", "rate = 0"), ("sink", "null_sink", "")):
        (root / f"connectors.d/{kind}.toml").write_text(
            f'key = "{kind}"\ntype = "{kind}"\nplugin = "{plugin}"\n[[streams]]\nstream = "bench"\ntopic = "records"\n[plugin_config]\n{settings}\n')


def delivered(port: int) -> int:
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", "/api/v1/connectors")
        return sum(row["out"] for row in json.load(connection.getresponse()).get("connectors", []) if row["key"] == "sink")


def measure(browser: Any, port: int, case: str, seconds: float) -> float:
    def has(selector: str) -> bool:
        return bool(browser.execute_script("return !document.hidden && !!document.querySelector(arguments[0])", selector))

    browser.get(f"http://127.0.0.1:{port}/#/{PAGES[case][0]}" if case in PAGES else "about:blank")
    if case in PAGES:
        wait_until(lambda: has(PAGES[case][1]), f"the {case} page")
    time.sleep(SETTLE_SECONDS)
    before, start = delivered(port), time.monotonic()
    time.sleep(seconds)
    rate = (delivered(port) - before) / (time.monotonic() - start)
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
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-", dir=arguments.scratch)))
        write_job(root, arguments.build.resolve())
        daemon = stack.enter_context(subprocess.Popen([arguments.build.resolve() / "bin/sluice", "run"], cwd=root))
        stack.callback(daemon.terminate)
        wait_until((root / "data/http.port").exists, "the daemon")
        port = int((root / "data/http.port").read_text())
        wait_until(lambda: delivered(port), "the job")
        measure(browser, port, "connector", arguments.seconds)  # warm-up
        for _ in range(arguments.rounds):
            for case in order.sample(list(rates), len(rates)):
                rates[case].append(measure(browser, port, case, arguments.seconds))
    report(rates)


if __name__ == "__main__":
    main()
