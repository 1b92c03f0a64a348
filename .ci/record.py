# SPDX-License-Identifier: Apache-2.0
"""Stores the results of checks. Every run appends to a journal in the user's cache, and `.ci/run --record` merges it into a tracked file."""
import os
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from changes import changed_files, output_of

TRACKED = Path(".ci/passed.tsv")
HEADER = "# The last pass of each check, and any failure whose seed has not passed on a later commit. `.ci/run --record` writes this file.\n" \
         "# check\tresult\tcommit\ttime\tseed\tseconds\tthe test that detects a mutation\n"
COMMIT_DIGITS = 12


class Result(NamedTuple):
    check: str
    passed: bool
    commit: str
    time: str  # ISO 8601, in UTC
    seed: int
    seconds: int  # 0 if its build or installer failed
    detector: str = ""

    def line(self) -> str:
        return "\t".join(map(str, (self.check, "passed" if self.passed else "failed", *self[2:]))).rstrip("\t") + "\n"


@dataclass
class History:
    """What is known about one check."""
    last_pass: Result | None = None
    failures: dict[int, Result] = field(default_factory=dict)  # by seed, while no pass has cleared them


def journal() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sluice/checks.tsv")


def clean_commit() -> str | None:
    """HEAD, if the working tree has no other changes than to the record."""
    return None if changed_files("HEAD") - {TRACKED} else output_of("git", "rev-parse", "HEAD")[:COMMIT_DIGITS]


def append(result: Result) -> None:
    journal().parent.mkdir(parents=True, exist_ok=True)
    with journal().open("a") as file:
        file.write(result.line())


def read(file: Path) -> list[Result]:
    """Skips a damaged line, such as a full disk leaves. Its check then runs again."""
    results = []
    for line in file.read_text(errors="replace").splitlines() if file.exists() else ():
        fields = line.split("\t")
        if len(fields) in (6, 7) and fields[1] in ("passed", "failed") and fields[4].isdecimal() and fields[5].isdecimal():
            results.append(Result(fields[0], fields[1] == "passed", fields[2], fields[3], int(fields[4]), int(fields[5]), *fields[6:]))
    return results


def is_shallow() -> bool:
    return output_of("git", "rev-parse", "--is-shallow-repository").strip() == "true"


def clears(passed: Result, failure: Result) -> bool:
    """A luckier seed, or a second attempt on the same commit, does not show that a fault is gone."""
    if failure.seconds > 0 and (passed.seed != failure.seed or passed.commit == failure.commit):
        return False
    return subprocess.call(["git", "merge-base", "--is-ancestor", failure.commit, passed.commit]) == 0


def histories(files: Iterable[Path]) -> dict[str, History]:
    """Counts only the results from ancestors of HEAD. A later commit's result overrides an earlier commit's, even if it ran first."""
    if is_shallow():
        raise SystemExit("ci: the record of the checks needs the full history; run `git fetch --unshallow`")
    depth = {commit[:COMMIT_DIGITS]: index for index, commit in enumerate(output_of("git", "rev-list", "--topo-order", "--reverse", "HEAD").split())}
    results = [result for file in files for result in read(file) if result.commit in depth]
    found: dict[str, History] = {}
    for result in sorted(results, key=lambda result: (depth[result.commit], result.time)):
        history = found.setdefault(result.check, History())
        if result.passed:
            history.last_pass = result
            history.failures = {seed: failure for seed, failure in history.failures.items() if not clears(result, failure)}
        elif result.seconds > 0 or result.seed not in history.failures:
            history.failures[result.seed] = result
    return found


def merge(names: Iterable[str]) -> None:
    """Rewrites the tracked file, and drops the results of checks that no longer exist."""
    known = histories([TRACKED, journal()])
    results = [result for name in sorted(known.keys() & names) for result in (known[name].last_pass, *known[name].failures.values()) if result]
    TRACKED.write_text(HEADER + "".join(result.line() for result in results))
