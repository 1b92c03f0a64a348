# SPDX-License-Identifier: Apache-2.0
"""Builds what the checks need, runs several at a time, and records each result as soon as it is known."""
import hashlib
import math
import os
import random
import re
import shlex
import subprocess
import threading
import time
import traceback
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from datetime import UTC, datetime
from pathlib import Path
from typing import IO

import record
from ctest import TIMEOUT_MARGIN, Test, registered_tests
from order import Entry
from processes import Stopped, succeeds
from suites import NAMED_TESTS, Check

# Server tests mostly wait, so two of them share a processor.
SLOTS = 2 * (os.cpu_count() or 1)
# A check that is still running this long after the deadline is stopped. It fails if its recorded time shows that it hangs.
GRACE_SECONDS = 15 * 60
LOGS = Path("build/logs")
SEED_LIMIT = 2**28


def log_of(name: str) -> Path:
    words = "-".join(re.findall(r"[\w.]+", name))
    return LOGS / (f"{words}.log" if "$" not in name else f"{words[:80]}-{hashlib.sha256(name.encode()).hexdigest()[:6]}.log")


def print_end_of_log(name: str, lines: int) -> None:
    text = [line[:2000] for line in log_of(name).read_text(errors="replace").splitlines() if line.strip()]
    print(f"--- {name} failed; the end of {log_of(name).resolve()}:", *text[-lines:], sep="\n", flush=True)


def preparations(check: Check) -> list[str]:
    """The shell commands that must have succeeded before the check starts."""
    configure = [f"cmake --preset {check.preset} -DSLUICE_ALL_CONNECTORS=ON"] if check.preset else []
    build = [f"cmake --build --preset {check.preset} --target {shlex.join(check.targets)}"] if check.targets else []
    return [*configure, *build, *check.setup]


def seed_for(entry: Entry) -> int:
    """A failed check repeats its seed, so that a luckier seed cannot hide the failure."""
    if given := os.environ.get("SLUICE_TEST_SEED"):
        return int(given)
    return next(iter(entry.history.failures), random.randrange(1, SEED_LIMIT))


class Pool:
    """One run of the queue."""

    def __init__(self, seconds: float = math.inf, slots: int = SLOTS) -> None:
        self.deadline = time.monotonic() + seconds
        self.slots = slots
        self.commit = record.clean_commit()
        self.is_interrupted = False
        self.preparing = threading.Lock()
        self.prepared: dict[str, str] = {}  # maps a command to the reason for its failure, or to ""
        self.tests: dict[tuple[str, str], Test] = {}  # by preset and name

    def must_stop(self) -> bool:
        return self.is_interrupted or time.monotonic() > self.deadline + GRACE_SECONDS

    def fits(self, entry: Entry) -> bool:
        return not self.is_interrupted and time.monotonic() + (entry.seconds or 0) < self.deadline

    def prepare(self, check: Check, log: IO[str]) -> bool:
        """Runs each command once in a run, and one at a time."""
        for command in preparations(check):
            if command not in self.prepared:
                with self.preparing:
                    if command not in self.prepared:
                        passed = succeeds(Test(["bash", "-c", command]), log, self.must_stop, {})
                        self.prepared[command] = "" if passed else f"ci: `{command}` failed; its output is in {log_of(check.name)}"
            if self.prepared[command]:
                print(self.prepared[command], file=log, flush=True)
                return False
        return True

    def command_of(self, check: Check) -> Test:
        if check.command:
            return check.command
        name = check.name.removeprefix(f"{check.preset}: ")
        if not self.tests.get((check.preset, name), Test([])).command:  # CTest lists no command until the test's program is built
            with self.preparing:
                self.tests |= {(check.preset, key): test for key, test in registered_tests(Path("build", check.preset), *NAMED_TESTS).items()}
        return self.tests[check.preset, name]

    def execute(self, entry: Entry, seed: int, log: IO[str]) -> tuple[bool, float]:
        """Returns whether the check passed, and its seconds. Raises Stopped if it has no result."""
        if not self.prepare(entry.check, log):
            return False, 0
        test = self.command_of(entry.check)
        if not self.fits(entry):  # the build has used its time
            raise Stopped
        start = time.monotonic()
        try:
            passed = succeeds(test, log, self.must_stop, {"SLUICE_TEST_SEED": str(seed), "GTEST_RANDOM_SEED": str(seed % 99999 + 1)})
        except Stopped:
            if self.is_interrupted or entry.seconds is None or time.monotonic() - start < TIMEOUT_MARGIN * entry.seconds:
                raise
            print(f"ci: still running at the end of the queue's time; its last pass took {entry.seconds} s", file=log, flush=True)
            passed = False
        seconds = time.monotonic() - start
        if passed and test.is_near_timeout(seconds):
            print(f"ci: {entry.check.name} used over 1/{TIMEOUT_MARGIN} of its timeout of {test.timeout:.0f} s", flush=True)
        return passed, seconds

    def run_check(self, entry: Entry) -> record.Result | None:
        check, seed, remark = entry.check, seed_for(entry), ""
        with log_of(check.name).open("w") as log:
            try:
                passed, seconds = self.execute(entry, seed, log)
            except Stopped:
                print(f"no result, because the run is ending: {check.name}", flush=True)
                return None
            except (OSError, subprocess.CalledProcessError):  # such as a missing program
                traceback.print_exc(file=log)
                passed, seconds = False, 0
        detector = re.findall(r"^detected by (\S+)$", log_of(check.name).read_text(errors="replace"), re.MULTILINE) if check.is_mutation else []
        result = record.Result(check.name, passed, self.commit or "", f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}", seed, math.ceil(seconds), *detector[:1])
        if self.commit and self.commit == record.clean_commit():
            record.append(result)
            if passed and not all(record.clears(result, failure) for failure in entry.history.failures.values()):
                remark = ", but it is due until the failed seed passes on a later commit"
        else:
            self.commit = None  # later builds may have used the changed files
            remark = ", not recorded because the tree has changes"
        print(f"{'passed' if passed else 'FAILED'} {result.seconds:5} s  {check.name}  (SLUICE_TEST_SEED={seed}{remark})", flush=True)
        return result

    def next_entry(self, waiting: list[Entry], running: list[Check]) -> Entry | None:
        """The first entry, once it has its slots. Only an entry that waits for another serial check is overtaken."""
        has_serial = any(check.is_serial for check in running)
        entry = next((entry for entry in waiting if not (has_serial and entry.check.is_serial)), None)
        return entry if entry and (not running or sum(check.slots for check in running) + entry.check.slots <= self.slots) else None

    def run(self, entries: list[Entry]) -> list[record.Result]:
        """Runs the entries that fit before the deadline. A failure does not stop the others."""
        LOGS.mkdir(parents=True, exist_ok=True)
        waiting, results = list(entries), []
        running: dict[Future[record.Result | None], Check] = {}
        with ThreadPoolExecutor(self.slots) as threads:
            while (waiting := [entry for entry in waiting if self.fits(entry)]) or running:
                if entry := self.next_entry(waiting, list(running.values())):
                    waiting.remove(entry)
                    running[threads.submit(self.run_check, entry)] = entry.check
                    continue
                for future in wait(running, return_when=FIRST_COMPLETED).done:
                    del running[future]
                    if result := future.result():
                        results.append(result)
                        if not result.passed:
                            print_end_of_log(result.check, 150)
        return results
