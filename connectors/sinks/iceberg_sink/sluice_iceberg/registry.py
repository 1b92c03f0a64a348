# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Remembers what a connector's tables cannot tell after they are gone: that they existed, their problems, and the partitions' epochs.

The entries are properties of an empty table, because not every catalog has namespace properties.
"""
import dataclasses
import datetime
import json
import time

from pyiceberg.table.update import SetPropertiesUpdate
from sluice import Context, FatalError

from .lake import Lake
from .names import REGISTRY_TABLE

INCOMPLETE = "mirror.incomplete"
_ERRORS = (INCOMPLETE, "iceberg.table_changed", "iceberg.table_dropped")


@dataclasses.dataclass
class _Problem:
    text: str
    cure: str
    found_us: int


class Registry:
    def __init__(self, lake: Lake, context: Context, acknowledged_us: int) -> None:
        self._lake = lake
        self._context = context
        self._acknowledged_us = acknowledged_us
        self._prefix = f"sluice:{context.connector_key}:"
        self._unsaved: dict[str, str] = {}
        self._problems: dict[tuple[str, str], _Problem] = {}  # by table and code
        self._emptied_us: dict[str, int] = {}
        self.tables: dict[str, str] = {}  # the UUID of each name
        self.epochs: dict[str, int] = {}  # of the last assignment, by partition and table template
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
        elif kind == "problem":
            code, _, name = name.partition(":")
            try:
                self._problems[name, code] = _Problem(**json.loads(value))
                self._show(name, code)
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

    def has_reported(self, table: str, code: str, text: str) -> bool:
        return (table, code) in self._problems and self._problems[table, code].text == text

    def now_us(self, table: str) -> int:
        """A time after all that is known about the table, even if the clock has gone back."""
        known = [problem.found_us for (name, _), problem in self._problems.items() if name == table]
        return max(time.time_ns() // 1000, self._emptied_us.get(table, 0), *known) + 1

    def report(self, table: str, code: str, text: str, cure: str, emptied_us: int = 0) -> None:
        """The first text is kept, because later problems often follow from it. `emptied_us` is that of an uncommitted truncate event."""
        if self._is_open(table, code) and self._problems[table, code].found_us > emptied_us:
            return
        problem = _Problem(text.encode(errors="replace").decode(), cure, max(self.now_us(table), emptied_us + 1))
        self._problems[table, code] = problem
        self._unsaved[f"{self._prefix}problem:{code}:{table}"] = json.dumps(vars(problem))
        self._show(table, code)

    def note_emptied(self, table: str, at_us: int) -> None:
        """A committed truncate event ends the problems that were found before it."""
        if at_us > self._emptied_us.get(table, 0):
            self._emptied_us[table] = at_us
            for name, code in self._problems:
                if name == table:
                    self._show(name, code)

    def save(self) -> None:
        """Call it before anything that removes the evidence of a problem."""
        if self._unsaved:
            table = self._lake.load(REGISTRY_TABLE) or self._lake.create(REGISTRY_TABLE, {"unused": "string"}, is_data=False)
            self._lake.commit(table, [], [SetPropertiesUpdate(updates=self._unsaved)])
            self._unsaved = {}

    def _is_open(self, table: str, code: str) -> bool:
        problem = self._problems.get((table, code))
        return problem is not None and problem.found_us >= max(self._acknowledged_us, self._emptied_us.get(table, 0))

    def _show(self, table: str, code: str) -> None:
        subject = self._lake.label(table)
        if not self._is_open(table, code):
            self._context.clear_condition(code, subject)
            return
        problem = self._problems[table, code]
        after = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=problem.found_us + 1)
        self._context.set_condition(code, problem.text, subject=subject, severity="error" if code in _ERRORS else "warning",
                                    hint=f'{problem.cure} To accept it, set acknowledge_gaps_before = "{after.isoformat()}Z".')
