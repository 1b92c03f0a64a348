#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists, runs and records the checks of suites.toml. .ci/run calls it from the root of the repository."""
import argparse
import fcntl
import fnmatch
import math
import signal
import subprocess
import sys
from pathlib import Path

import record
from order import Entry, State, queue
from pool import SLOTS, Pool, print_end_of_log
from suites import Check, load_checks

LISTING = Path("build/listing")  # configured but never built, so that listing need not wait for a build


def configured_checks() -> list[Check]:
    LISTING.mkdir(parents=True, exist_ok=True)
    with (LISTING / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        is_configured = (LISTING / "build.ninja").exists()
        command = ["ninja", "-C", str(LISTING), "build.ninja"] if is_configured else ["cmake", "--preset", "release", "-B", str(LISTING)]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            raise SystemExit(f"{done.stdout}\nci: CMake could not list the tests; scripts/setup.sh installs the packages that it needs")
        return load_checks(LISTING)


def named(checks: list[Check], names: list[str]) -> list[Check]:
    """The checks of these suites, and those that match these patterns. Without names, all checks."""
    chosen = set()
    for name in names:
        found = {check.name for check in checks if name in (check.suite, check.name) or fnmatch.fnmatchcase(check.name, name)}
        if not found:
            raise SystemExit(f"ci: no suite or check is named '{name}'; .ci/run --list prints the names")
        chosen |= found
    return [check for check in checks if check.name in chosen or not names]


def summary(entries: list[Entry]) -> str:
    seconds = sum((entry.seconds or 0) * entry.check.slots for entry in entries) / SLOTS
    unknown = sum(entry.seconds is None for entry in entries)
    return f"{len(entries)} checks, {seconds / 60:.0f} recorded minutes without builds" + (f", {unknown} without a recorded pass" if unknown else "")


def print_entries(entries: list[Entry]) -> None:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # ends quietly when piped into `head`
    for entry in entries:
        print(f"{entry.state.name.lower():8} {'?' if entry.seconds is None else entry.seconds:>5} s  {entry.check.suite:16} {entry.check.name}")
    if entries:
        print(f"ci: {summary(entries)}", file=sys.stderr)


def run(entries: list[Entry], seconds: float) -> int:
    pool = Pool(seconds)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup ignores it
            signal.signal(number, lambda *_: setattr(pool, "is_interrupted", True))
    print(f"ci: in the queue: {summary(entries)}", flush=True)
    results = pool.run(entries)
    failures = [result for result in results if not result.passed]
    for result in failures:  # repeated last, where a truncated log still shows them
        print_end_of_log(result.check, 30)
    print(f"ci: {len(results) - len(failures)} passed, {len(failures)} failed, {len(entries) - len(results)} not run")
    for result in failures:
        print(f"ci: to repeat a failure: SLUICE_TEST_SEED={result.seed} .ci/run '{result.check}'")
    return 1 if failures or pool.is_interrupted else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=("list", "due", "record", "run", "changed", "queue"),
                        help="`run` runs all the named checks, `changed` those that failed or changed, and `queue` those that fit")
    parser.add_argument("seconds", type=float, nargs="?", default=math.inf, help="the time for `queue`")
    parser.add_argument("--only", nargs="*", default=[], metavar="NAME", help="suites, and patterns of check names")
    arguments = parser.parse_args()
    checks = configured_checks()
    if arguments.command == "record":
        record.merge(check.name for check in checks)
        return 0
    entries = queue(named(checks, arguments.only), record.histories([record.TRACKED, record.journal()]))
    if arguments.command in ("list", "due"):
        print_entries([entry for entry in entries if entry.is_due or arguments.command == "list"])
        return 0
    if arguments.command == "changed":
        entries = [entry for entry in entries if entry.state <= State.CHANGED]
    elif arguments.command == "queue":
        entries = [entry for entry in entries if entry.is_due or not entry.check.is_mutation]
    return run(entries, arguments.seconds)


if __name__ == "__main__":
    sys.exit(main())
