# SPDX-License-Identifier: Apache-2.0
"""Decides which checks are due, and the order in which checks run."""
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum
from functools import cache
from pathlib import Path

import record
from changes import Change, changed_files, output_of
from record import History
from suites import Check

VERSION = Path("VERSION")  # changes when work on the next release starts


class State(IntEnum):
    FAILED = 0
    CHANGED = 1  # its own files have changed since its last pass
    UNTESTED = 2  # it has not passed since the previous release
    PASSED = 3


@dataclass(frozen=True)
class Entry:
    """A check in the queue."""
    check: Check
    state: State
    history: History

    @property
    def is_due(self) -> bool:
        return self.state != State.PASSED

    @property
    def seconds(self) -> int | None:
        return self.history.last_pass.seconds if self.history.last_pass else None


def rank(entry: Entry) -> tuple[State, str]:
    """A check that has never passed is the oldest. It follows those that changed after a pass, which test the work at hand."""
    passed = entry.history.last_pass
    if passed:
        return entry.state, passed.time
    return (State.FAILED if entry.state == State.FAILED else State.UNTESTED), ""


def queue(checks: Iterable[Check], histories: dict[str, History]) -> list[Entry]:
    """Returns the checks in their order. Without a pass, a check counts as changed if its files have changed in this version."""
    version_start = output_of("git", "log", "-1", "--format=%H", "--", VERSION).strip()

    @cache
    def change_since(commit: str) -> Change:
        return Change(changed_files(commit))

    def state_of(check: Check, history: History) -> State:
        if history.failures:
            return State.FAILED
        passed = history.last_pass
        change = change_since(passed.commit if passed else version_start)
        if change.touches(check.inputs) or (passed and passed.detector and change.matches(passed.detector)):
            return State.CHANGED
        return State.UNTESTED if not passed or (VERSION in change.files and not check.is_mutation) else State.PASSED

    known = [(check, histories.get(check.name, History())) for check in checks]
    entries = [Entry(check, state_of(check, history), history) for check, history in known]
    return sorted(entries, key=rank)


def release_blockers(checks: Iterable[Check]) -> list[str]:
    """The checks that are due by the tracked record, unless the changelog calls the current version unreleased."""
    if f"\n## {VERSION.read_text().strip()} (unreleased)\n" in Path("CHANGELOG.md").read_text():
        return []
    if record.is_shallow():  # a user's clone cannot tell when a check passed
        passed = {result.check for result in record.read(record.TRACKED) if result.passed}
        return [check.name for check in checks if check.name not in passed]
    return [entry.check.name for entry in queue(checks, record.histories([record.TRACKED])) if entry.is_due]
