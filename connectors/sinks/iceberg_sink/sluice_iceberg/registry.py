# SPDX-License-Identifier: Apache-2.0
"""Remembers what a connector's tables cannot tell after they are gone: that they existed, and the partitions' epochs. Also reports their problems.

The entries are properties of a table, because not every catalog has namespace properties. Problems are lasting conditions of the daemon.
A condition's detail is a time that orders it among the table's truncate events. A mark here repeats each open condition's times, because the
daemon's conditions do not outlast an older backup or a new data directory.
"""
import dataclasses
import hashlib
import json
import time

from pyiceberg.table import Table
from pyiceberg.table.update import RemovePropertiesUpdate, SetPropertiesUpdate, TableUpdate
from sluice import Context, FatalError

from .lake import Lake
from .names import REGISTRY_TABLE

_ERRORS = ("iceberg.table_changed", "iceberg.table_dropped")
# A truncate event or a reload ends these.
_TABLE_CODES = (*_ERRORS, "iceberg.history_expired", "iceberg.repeated_rows")


@dataclasses.dataclass
class _OldProblem:
    """As version 0.2 stored it."""

    text: str
    cure: str
    found_us: int


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:16]


class Registry:
    def __init__(self, lake: Lake, context: Context) -> None:
        self._lake = lake
        self._context = context
        self._prefix = f"sluice:{context.connector_key}:"
        self._unsaved: dict[str, str] = {}
        self._obsolete: list[str] = []  # properties to remove
        self._unmigrated: dict[str, dict[str, _OldProblem]] = {}  # by table and code
        self._marks: dict[str, dict[str, tuple[int, int]]] = {}  # the detail and the daemon's time, by table and code, until they are raised
        self._evidence: dict[tuple[str, str], tuple[str, int]] = {}  # the digest and time of the last report_once, by table and code
        self._reported: set[tuple[str, str, str]] = set()  # the table, code and text of this instance's report_once
        self._emptied_us: dict[str, int] = {}
        self.tables: dict[str, str] = {}  # the UUID of each name
        self.epochs: dict[str, int] = {}  # of the last assignment, by partition and table template
        self.mirror_problems: dict[str, dict[str, _OldProblem]] = {}  # by table and code; the mirror engine takes these over
        self.is_new = True
        table = lake.load(REGISTRY_TABLE)
        for key, value in table.properties.items() if table else ():
            if key.startswith(self._prefix):
                self._read(key, value)

    def _read(self, key: str, value: str) -> None:
        self.is_new = False
        kind, _, name = key.removeprefix(self._prefix).partition(":")
        if kind == "table":
            self.tables[name] = value
        elif kind == "epoch" and value.isdecimal():
            self.epochs[name] = int(value)
        elif kind in ("evidence", "mark", "problem"):
            code, _, name = name.partition(":")
            try:
                if kind == "problem" and code.startswith("mirror."):
                    self.mirror_problems.setdefault(name, {})[code] = _OldProblem(**json.loads(value))
                elif kind == "problem":
                    self._unmigrated.setdefault(name, {})[code] = _OldProblem(**json.loads(value))
                    self._obsolete.append(key)
                elif kind == "mark":
                    at_us, found_us = value.split()
                    self._marks.setdefault(name, {})[code] = int(at_us), int(found_us)
                else:
                    digest, found_us = value.split()
                    self._evidence[name, code] = digest, int(found_us)
            except (ValueError, TypeError) as error:
                raise FatalError("iceberg.state", f"the property {key} of table {self._lake.label(REGISTRY_TABLE)} is corrupt: {error}",
                                 hint="Remove the property.") from None

    def note_start(self) -> None:
        self._unsaved[f"{self._prefix}started"] = "true"
        self.is_new = False

    def note_table(self, name: str, uuid: str) -> None:
        if self.tables.get(name) != uuid:
            self.tables[name] = self._unsaved[f"{self._prefix}table:{name}"] = uuid

    def note_epoch(self, key: str, epoch: int) -> None:
        if self.epochs.get(key) != epoch:
            self.epochs[key] = epoch
            self._unsaved[f"{self._prefix}epoch:{key}"] = str(epoch)

    def now_us(self, table: str) -> int:
        """A time after all that is known about the table, even if the clock has gone back."""
        return max(time.time_ns() // 1000, self._emptied_us.get(table, 0), *(self._open_since(table, code) for code in _TABLE_CODES)) + 1

    def report(self, table: str, code: str, text: str, cure: str, emptied_us: int = 0) -> None:
        """The first text is kept, because later problems often follow from it. `emptied_us` is that of an uncommitted truncate event."""
        if self._open_since(table, code) <= emptied_us:
            self._raise(table, code, text, cure, max(self.now_us(table), emptied_us + 1))

    def report_once(self, table: str, code: str, text: str, cure: str, emptied_us: int) -> None:
        """The same text counts as the same occurrence, also after a restart, so the daemon ignores it once it is acknowledged."""
        if (table, code, text) in self._reported:
            return
        digest, found_us = self._evidence.get((table, code), ("", 0))
        is_known = digest == _digest(text)
        if self._open_since(table, code) <= emptied_us:
            raised_us = self._raise(table, code, text, cure, max(self.now_us(table), emptied_us + 1), found_us if is_known else 0)
            if not is_known:
                self._note_evidence(table, code, text, raised_us)
        elif not is_known:
            return
        self._reported.add((table, code, text))

    def resolve(self, table: str, code: str) -> None:
        if self._open_since(table, code):
            self._context.resolve_condition(code, self._lake.label(table))
            self._unsaved.pop(self._mark_key(table, code), None)
            self._obsolete.append(self._mark_key(table, code))

    def note_emptied(self, table: str, at_us: int) -> None:
        """A committed truncate event ends the problems that were found before it."""
        self._migrate(table, at_us)
        if at_us > self._emptied_us.get(table, 0):
            self._emptied_us[table] = at_us
            for code in _TABLE_CODES:
                if 0 < self._open_since(table, code) < at_us:
                    self._context.resolve_condition(code, self._lake.label(table))

    def migrate_rest(self) -> None:
        """Call it after note_emptied for each listed table, and before save."""
        for table in {*self._unmigrated, *self._marks}:
            self._migrate(table, 0)

    def save(self) -> None:
        """Call it before anything that removes the evidence of a problem."""
        self._context.sync_conditions()
        updates: list[TableUpdate] = [SetPropertiesUpdate(updates=self._unsaved)] if self._unsaved else []
        if removals := [key for key in self._obsolete if key not in self._unsaved]:
            updates.append(RemovePropertiesUpdate(removals=removals))
        if updates:
            table = self._lake.load(REGISTRY_TABLE) or self.create_table()
            self._lake.commit(table, [], updates)
            self._unsaved, self._obsolete = {}, []

    def create_table(self) -> Table:
        """The columns serve state_store.py."""
        return self._lake.create(REGISTRY_TABLE, {"key": "string", "value": "string"} if self._lake.is_s3_tables else {"unused": "string"}, is_data=False)

    def stored_epoch(self, table: Table, key: str) -> int:
        text = table.properties.get(f"{self._prefix}epoch:{key}", "")
        return int(text) if text.isdecimal() else 0

    def _migrate(self, table: str, emptied_us: int) -> None:
        for code, problem in self._unmigrated.pop(table, {}).items():
            if problem.found_us >= emptied_us:
                self._raise(table, code, problem.text, problem.cure, problem.found_us, problem.found_us)
                self._note_evidence(table, code, problem.text, problem.found_us)
        for code, (at_us, found_us) in self._marks.pop(table, {}).items():
            status = self._context.lasting_condition(code, self._lake.label(table))
            if at_us < emptied_us or found_us < status.acknowledged_before_us:
                self._obsolete.append(self._mark_key(table, code))
            elif not status.is_open:
                self._raise(table, code, f"table {self._lake.label(table)} had this problem before the daemon's data was restored or replaced",
                            f"`sluice explain {code}` gives the cure.", at_us, found_us)

    def _mark_key(self, table: str, code: str) -> str:
        return f"{self._prefix}mark:{code}:{table}"

    def _note_evidence(self, table: str, code: str, text: str, found_us: int) -> None:
        self._evidence[table, code] = _digest(text), found_us
        self._unsaved[f"{self._prefix}evidence:{code}:{table}"] = f"{_digest(text)} {found_us}"

    def _open_since(self, table: str, code: str) -> int:
        """Returns 0 unless the condition is open."""
        detail = self._context.lasting_condition(code, self._lake.label(table)).detail
        return int(detail) if detail.isdecimal() else 0

    def _raise(self, table: str, code: str, text: str, cure: str, at_us: int, found_us: int = 0) -> int:
        """`found_us` is the daemon's time of a past occurrence. Returns the daemon's time of the open condition."""
        status = self._context.raise_condition(code, text, subject=self._lake.label(table), severity="error" if code in _ERRORS else "warning",
                                               hint=cure, found_us=found_us, detail=str(at_us))
        if status.is_open:
            self._unsaved[self._mark_key(table, code)] = f"{at_us} {status.found_us}"
        return status.found_us
