# SPDX-License-Identifier: Apache-2.0
"""Answers the engine's messages with calls of a Context and a TableTarget."""
import logging
from collections.abc import Iterable, Sequence
from typing import Any, Literal

from ..blocks import _read_columns
from ..context import Context, LastingStatus, Severity
from ..records import Assignment
from ..table_schema import parse_type
from .target import Atomicity, Column, ColumnChange, ColumnPuts, Position, Puts, RowOperation, RowPage, RowQuery, SourceName, StoredRow, Table, TableTarget
from .values import Loader, StoredColumn, loader

_LEVELS = (1, logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR)
_SEVERITIES: dict[int, Severity] = {1: "info", 2: "warning", 3: "error"}
_RAISE, _RESOLVE, _SYNC = 2, 3, 4
_CHANGES: Sequence[Literal["add", "drop", "rename", "retype"]] = ("add", "drop", "rename", "retype")
_OPERATIONS: Sequence[Literal["put", "update", "delete", "clear"]] = ("put", "update", "delete", "clear")
_CONTEXT_CALLS = ("log", "set_condition", "clear_condition", "lasting", "set_table", "remove_table")
_FORWARDED_CALLS = ("staging_name", "inspect", "read_state", "begin", "commit", "rollback")


def _column(column: dict[str, Any]) -> Column:
    return Column(column["name"], parse_type(column["type"]), column["key"], column["not_null"], column["key_position"])


def _table(table: dict[str, Any], decoded: Iterable[str] = ()) -> Table:
    return Table(table["name"], tuple(map(_column, table["columns"])), table["staging_for"], table["native_types"], frozenset(decoded))


def _load(row: dict[str, Any], loaders: dict[str, Loader]) -> dict[str, Any]:
    if loaders:
        for name, value in row.items():
            if value is not None and name in loaders:
                row[name] = loaders[name](value)
    return row


class ContextRequests:
    """A method `_on_NAME` answers each message that is not forwarded as it is."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def answer(self, request: dict[str, Any], data: bytes) -> object:
        call = request.pop("call")
        return (getattr(self, f"_on_{call}", None) or getattr(self._context, call))(**request)

    def _on_log(self, level: int, text: str) -> None:
        self._context.log.log(_LEVELS[level], "%s", text)

    def _on_set_condition(self, severity: int, **condition: str) -> None:
        self._context.set_condition(severity=_SEVERITIES[severity], **condition)

    def _on_lasting(self, operation: int, severity: int, code: str, subject: str, **occurrence: Any) -> LastingStatus:
        if operation == _RAISE:
            return self._context.raise_condition(code, subject=subject, severity=_SEVERITIES[severity], **occurrence)
        if operation == _SYNC:
            self._context.sync_conditions()
            return LastingStatus()
        if operation == _RESOLVE:
            self._context.resolve_condition(code, subject)
        return self._context.lasting_condition(code, subject)


class Requests(ContextRequests):
    def __init__(self, target: TableTarget, context: Context, is_verifying: bool = False) -> None:
        super().__init__(context)
        self._target, self._is_verifying = target, is_verifying
        self._loaders: dict[str, dict[str, Loader]] = {}  # of the stored columns, by table
        self._data = b""
        self.table_states: dict[str, str] = {}  # as last shown
        self.assignments: dict[tuple[str, str, int], Assignment] = {}  # by stream, topic and partition

    def answer(self, request: dict[str, Any], data: bytes) -> object:
        if request["call"] in _CONTEXT_CALLS:
            return super().answer(request, data)
        call, self._data = request.pop("call"), data
        if call != "rollback":
            self._context.raise_if_cancelled()
        with self._target.translating_errors():
            return getattr(self._target, call)(*request.values()) if call in _FORWARDED_CALLS else getattr(self, f"_on_{call}")(**request)

    def _on_set_table(self, **table: Any) -> None:
        """A table is streaming only once readers have its rows. If that fails, the sink's next flush reports the error."""
        begins_streaming = table["state"] == "streaming" and self.table_states.get(table["name"]) != "streaming"
        self.table_states[table["name"]] = table["state"]
        try:
            if begins_streaming and self._target.atomicity == Atomicity.PER_TABLE:
                with self._target.translating_errors():
                    self._target.sync()
        finally:
            self._context.set_table(**table)

    def _on_name_of(self, **source: str) -> str:
        return self._target.name_of(SourceName(**source))

    def _on_create(self, table: dict[str, Any]) -> None:
        self._target.create(_table(table))

    def _on_alter(self, table: dict[str, Any], kind: int, before: dict[str, Any], after: dict[str, Any]) -> None:
        self._target.alter(_table(table), ColumnChange(_CHANGES[kind], _column(before), _column(after)))

    def _on_rename(self, table: dict[str, Any], to: str) -> None:
        self._target.rename(_table(table), to)

    def _on_publish(self, table: dict[str, Any], redefines: bool) -> None:
        self._target.publish(_table(table), redefines)

    def _on_drop(self, table: dict[str, Any]) -> None:
        self._target.drop(_table(table))

    def _on_has_more_rows(self, table: dict[str, Any], count: int) -> bool:
        return self._target.has_more_rows(_table(table), count)

    def _on_remove(self, table: dict[str, Any]) -> str | None:
        return self._target.remove(_table(table))

    def _on_stored_columns(self, table: dict[str, Any]) -> list[StoredColumn]:
        columns = list(self._target.stored_columns(_table(table)))
        self._loaders[table["name"]] = {column.name: loader(column.storage) for column in columns}
        return columns

    def _on_reject(self, table: dict[str, Any], column: str) -> None:
        raise self._target.misfit_error(_table(table), column, self._target.parse_json(self._data))

    def _operations(self, text: bytes, loaders: dict[str, Loader]) -> list[RowOperation]:
        return [RowOperation(_OPERATIONS[int(kind)], _load(key, loaders), _load(values, loaders), row_id, must_exist, is_partial, is_whole_row, int(offset),
                             position and Position(position[0], int(position[1]), int(position[2])))
                for kind, offset, must_exist, is_whole_row, is_partial, key, values, row_id, position in self._target.parse_json(text)]

    def _on_write(self, table: dict[str, Any], stream: str, topic: str, partition: int, puts: dict[str, int] | None = None) -> None:
        assignment = self.assignments.get((stream, topic, partition))
        loaders = self._loaders.get(table["name"], {})
        described, source, text = _table(table, loaders), assignment.partition if assignment else None, self._data
        if puts:
            text, lines = text[:puts["lines_at"]], text[puts["lines_at"]:]
            first, last = self._operations(text[:puts["first_end"]] + b"," + text[puts["last_at"]:], loaders)
            if self._target.write_puts(described, Puts(first, last, puts["count"], lines), source):
                return
        self._target.write(described, self._operations(text, loaders), source)

    def _on_write_columns(self, table: dict[str, Any], stream: str, topic: str, partition: int, columns: list[dict[str, Any]], first_at: int,
                          last_number: int) -> bool:
        loaders = self._loaders[table["name"]]
        [first] = self._operations(self._data[first_at:], loaders)
        assert first.position
        puts = ColumnPuts(first, first.position._replace(number=last_number), columns[0]["length"], _read_columns(columns, self._data))
        return self._target.write_columns(_table(table, loaders), puts, self.assignments[stream, topic, partition].partition)

    def _take_reports(self) -> object:
        reports, self._target.reports = self._target.reports, []
        return [{"table": table, "reason": reason} for table, reason in reports]

    def _on_flush(self) -> object:
        self._target.flush()
        # Those of a target that buffers across commits concern earlier transactions too, so a rollback must not discard them.
        return [] if self._target.atomicity == Atomicity.PER_TABLE else self._take_reports()

    def _on_sync(self) -> object:
        self._target.sync()
        return self._take_reports()

    def _on_read(self, table: dict[str, Any], **query: Any) -> RowPage:
        loaders = self._loaders.get(table["name"], {})
        asked = RowQuery([_load(match, loaders) for match in self._target.parse_json(self._data)], **query)
        # While it writes, the engine reads without a match only to learn whether the table is empty.
        if not self._is_verifying and not asked.matches:
            return RowPage([StoredRow("{}")] if self._target.has_rows(_table(table)) else [])
        return self._target.read(_table(table, loaders), asked)

    def _on_write_state(self, key: str, has_value: bool) -> None:
        self._target.write_state(key, self._data.decode() if has_value else None)

    def _on_predecessor(self, stream: str, topic: str, index: int) -> object:
        earlier = self._target.predecessor(self.assignments[stream, topic, index])
        return earlier and vars(earlier) | {"applied": [{"generation": at.generation, "commit": at.commit, "index": at.number} for at in earlier.applied]}
