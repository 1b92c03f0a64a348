# SPDX-License-Identifier: Apache-2.0
"""The copy of one source table. It converts the engine's row operations, and buffers those that it does not have yet."""
import dataclasses
import functools
import time
from collections.abc import Callable, Collection, Sequence
from typing import Any

import pyarrow as pa
from pyiceberg.schema import Schema
from pyiceberg.types import NestedField
from sluice import ConfigError, ConnectorError, RecordError, SluiceError, TransientError, mirror
from sluice.mirror import RowOperation, StoredColumn
from sluice.mirror.plain import original_column

from .bulk import BulkReader
from .checkpoint import Checkpoint
from .column_types import can_widen, check_new_names, inferred_kinds, kind_of, parse_type
from .links import Links, Wanted
from .merge import ChangeBuffer
from .message import Log
from .snapshot import FileChanges
from .target import Session, Target
from .values import Column, Row, stored_column

_VALUE_OVERHEAD = 100  # of a Python object in a dict
_KEY_OVERHEAD = 200  # of a tuple in a dict
_BULK_ROWS_MIN = 32
_FRESH_SECONDS = 5
_TRACKED = "tracked:"  # precedes the UUID in the registry if the engine notices that the table is gone

Action = Callable[[], None]


def _size_of(values: Collection[Any]) -> int:
    size = _VALUE_OVERHEAD * len(values)
    for value in values:
        if isinstance(value, (str, bytes)):
            size += len(value)
        elif isinstance(value, (list, tuple, dict)):
            size += _size_of(value.values() if isinstance(value, dict) else value)
    return size


class Copy(Target):
    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, name)
        self.unsaved_loss = ""  # why the table differs from its source, until the engine has stored that
        self._buffer = ChangeBuffer(self._note_loss)
        self._columns: dict[str, Column] = {}  # by their names at the source
        self._bulk = BulkReader({})
        self._listed: tuple[object, list[StoredColumn]] = (None, [])  # with what they were derived from
        self.decoded: dict[str, NestedField] = {}  # the fields of those columns, whose values the engine decodes
        self._key_positions: dict[str, int] = {}
        self._own_required = ""  # a required column that only the target has
        self._bound: tuple[object, ...] = ()  # what _columns was derived from
        self._fresh_until = 0.0
        self._caught_up: set[str] = set()  # the logs from which this instance has taken an operation
        self.discard_pending()

    # The commit protocol

    def buffered_bytes(self) -> int:
        return self._buffer.used_bytes()

    def spill(self) -> None:
        if self._buffer.has_row_group() and self.exists():
            self._buffer.spill(self.table)

    def write_files(self) -> FileChanges:
        for name in self.links().lost:
            self._note_loss(f"its column {name} was dropped")
        changes = self._buffer.write(self.table)
        self.state.loss = self.unsaved_loss
        return changes

    def replaces_all_rows(self) -> bool:
        return self._buffer.is_truncated

    def clear_buffer(self) -> None:
        self._buffer.clear()

    def ignored_types(self) -> dict[str, str]:
        """A type that has changed since the column was linked holds the table instead."""
        links = self.links()
        return {name: f"it is {links.fields[link.field_id].field_type}" for name, link in links.links.items()
                if link.kind == self.settings.columns.get(name) and parse_type(link.kind) != links.fields[link.field_id].field_type}

    def cure(self) -> str:
        return "Fix the cause, then take a new snapshot of the source table with `sluice connector snapshot`."

    def registry_entry(self) -> str:
        return _TRACKED + super().registry_entry()

    def report_missing(self, entry: str) -> None:
        if self.exists() or not entry.startswith(_TRACKED):
            super().report_missing(entry)

    def dropped_error(self) -> SluiceError:
        """The engine creates the table again when the daemon repeats the call."""
        if self.buffered_logs:
            self._note_loss("the target table was dropped")
        self.forget()
        return ConnectorError("iceberg.table_dropped", f"table {self.label} was dropped, renamed or replaced")

    def inspect(self) -> None:
        super().inspect()
        self._is_claimed = self._is_claimed and bool(self.state.writer)
        self._fresh_until = time.monotonic() + _FRESH_SECONDS

    def expire(self) -> None:
        """After a failed request, the table may have changed."""
        self._fresh_until = 0

    def forget(self) -> None:
        self.expire()
        self.clear_buffer()
        self.buffered_logs.clear()
        self._attempts, self._is_claimed, self._bound = [], False, ()

    def update(self) -> None:
        """Notices what others have done to the table. The engine asks for each batch, which would be too often for the catalog."""
        if self._pending or time.monotonic() < self._fresh_until:
            return
        if self.buffered_logs:
            self.refresh()
            self._fresh_until = time.monotonic() + _FRESH_SECONDS
        else:
            self.inspect()

    def _note_loss(self, reason: str) -> None:
        self.unsaved_loss = self.unsaved_loss or reason
        self.session.report_incomplete(self.name, reason)

    # Columns

    def links(self) -> Links:
        return Links(self.table.metadata, self.state.layout, self.session.settings.create_tables)

    def wanted(self, column: mirror.Column, table: mirror.Table) -> Wanted:
        """An array stays text in a key. Without native types, it does so in a table without a key too."""
        declared, kind = self.settings.columns.get(column.name), kind_of(column.type, True, table.native_types, column.key, self.has_narrow_numbers())
        identifies = column.key or not (table.native_types or any(other.key for other in table.columns))
        return Wanted(column.name, declared or ("string" if identifies and not parse_type(kind).is_primitive else kind), bool(declared),
                      is_native=table.native_types)

    def stored_columns(self, table: mirror.Table) -> list[StoredColumn]:
        basis = (self._basis(table), table.native_types) if self.exists() else None
        if basis != self._listed[0]:
            self.decoded = {}
            self._listed = basis, self._list_columns(table) if basis else []
        return self._listed[1]

    def _list_columns(self, table: mirror.Table) -> list[StoredColumn]:
        """Leaves out a column that the next row will retype. One whose type is a guess is strict."""
        links, may_alter = self.links(), self.session.settings.create_tables
        fields, described = links.by_source_name(), {column.name: column for column in table.columns}
        kinds = self.settings.columns | {name: self.wanted(column, table).kind for name, column in described.items()}
        retyped = {name for name, link in links.links.items() if may_alter and kinds.get(name, link.kind) != link.kind}
        self.decoded = {name: field for name, field in fields.items() if name not in retyped}
        columns = []
        for name, field in self.decoded.items():
            if table.native_types and name in described and (may_alter or original_column(name) in fields):
                columns.append(dataclasses.replace(stored_column(name, field, keeps_originals=True), has_originals=original_column(name) in fields,
                                                   must_fit=described[name].key))
            else:
                columns.append(stored_column(name, field, keeps_originals=False))
        return columns

    def ensure(self, columns: Sequence[Wanted]) -> None:
        """Claims the table, and creates it with these columns if it is missing."""

        def first_columns() -> dict[str, str]:
            check_new_names((), (column.name for column in columns))
            if not columns:
                raise RecordError("iceberg.column", f"the event has no value from which to create table {self.label}")
            return {column.name: column.kind for column in columns}

        try:
            self.claim(first_columns)
        except ConfigError as error:  # it concerns only this table
            raise TransientError("iceberg.migration", error.text, hint=error.hint) from None

    def edit(self, change: Callable[[Links], None]) -> None:
        def plan(stored: Checkpoint) -> Schema:
            links = Links(self.table.metadata, stored.layout, self.session.settings.create_tables)
            change(links)
            for name in links.lost:
                self._note_loss(f"its column {name} was dropped")
            stored.layout = links.layout()
            return links.schema()

        preview = self.links()
        change(preview)
        if preview.layout() != self.state.layout or preview.schema().fields != self.table.schema().fields:
            self.alter(plan)

    def follow(self, links: Links, columns: Sequence[Wanted]) -> None:
        is_empty = not self.has_rows()
        for column in columns:
            links.follow(column, is_empty)

    def _undescribed(self, values: dict[str, Any]) -> list[Wanted]:
        """A time stays text, because a later value that does not fit would hold the table."""
        declared, present = self.settings.columns, {name: value for name, value in values.items() if value is not None}
        return [Wanted(name, declared.get(name) or kind, name in declared, is_described=False)
                for name, kind in zip(present, inferred_kinds(present.values()), strict=True)]

    def _bind(self, table: mirror.Table, values: dict[str, Any]) -> None:
        """Gives the table the described columns, and one for each further value."""
        described = [self.wanted(column, table) for column in table.columns]
        names = {column.name for column in described}
        columns = described + self._undescribed({name: value for name, value in values.items() if name not in names})
        self.ensure(columns)
        self.edit(lambda links: self.follow(links, columns))
        links = self.links()
        self._columns = {name: Column(links.fields[link.field_id]) for name, link in links.links.items()}
        self._bulk = BulkReader({name: column.field for name, column in self._columns.items()})
        self._key_positions = {column.name: column.key_position for column in table.columns}
        for name, column in self._columns.items():
            old, new = self.decoded.get(name, column.field).field_type, column.field.field_type
            if old != new and not can_widen(old, new):
                self._bound = ()
                raise ConnectorError("iceberg.conflict", f"another writer has just changed the type of column {name} in table {self.label}")
        self._own_required = next((name for name, field in links.unlinked().items() if field.required), "")
        self._bound = self._basis(table)

    def _basis(self, table: mirror.Table) -> tuple[object, ...]:
        return self.table.metadata.table_uuid, self.table.metadata.current_schema_id, self.state.layout, table.columns

    # Rows

    def has_rows(self) -> bool:
        """Deletes that are still buffered do not count."""
        if self._pending_rows is not None:
            return self._pending_rows
        if self._buffer.has_rows() or self._buffer.is_truncated:
            return self._buffer.has_rows()
        snapshot = self.table.current_snapshot() if self.exists() else None
        return snapshot is not None and (not snapshot.summary or snapshot.summary["total-records"] != "0")

    def discard_pending(self) -> None:
        """The pending operations are those of the engine's open transaction."""
        self._pending: list[Action] = []
        self._pending_logs: set[str] = set()
        self._pending_key: tuple[int, ...] = ()
        self._pending_rows: bool | None = None  # whether the last one may leave a row

    def apply_pending(self) -> None:
        for action in self._pending:
            action()
        self._caught_up |= self._pending_logs
        self.discard_pending()

    def write(self, table: mirror.Table, operations: Sequence[RowOperation], log: Log) -> None:
        if not self._is_claimed or self._attempts:
            fields = operations[0].key | operations[0].values
            self.ensure([self.wanted(column, table) for column in table.columns] or self._undescribed(fields))
        is_bound = self._bound == self._basis(table)
        last, size = None, 0
        for operation in operations:
            if not last and self._has(operation, log):
                if self.state.loss and not self.unsaved_loss:  # the sink crashed before the engine had stored it
                    self._note_loss(self.state.loss)
                continue
            fields = operation.key | operation.values
            if operation.kind == "clear":
                self._pending.append(self._truncate)
                self._pending_rows, self._pending_key, size = False, (), 0
            if not is_bound or any(fields[name] is not None for name in fields.keys() - self._columns.keys()):
                self._bind(table, fields)
                is_bound = True
            if operation.kind != "clear":
                self._pending.append(self._prepare(operation))
                self._pending_rows = True
                size += _size_of(fields.values()) + _VALUE_OVERHEAD * 4
            last = operation
        if last:
            self._pending_logs.add(log.id)
            self._pending.append(lambda: self._advance(last, log, size))

    def write_puts(self, table: mirror.Table, puts: mirror.Puts, log: Log) -> bool:
        if puts.length < _BULK_ROWS_MIN or not self._takes_arrays(table, puts.first, log) or not (columns := self._bulk.read(puts.lines, puts.length)):
            return False
        self._put_all(columns, puts.length, puts.first, puts.last, log)
        return True

    def write_columns(self, table: mirror.Table, puts: mirror.ColumnPuts, log: Log) -> bool:
        if not self._takes_arrays(table, puts.first, log) or not (columns := self._bulk.read_buffers(puts.columns)):
            return False
        last = RowOperation("put", {}, {}, offset=puts.first.offset + puts.length - 1, position=puts.last_position)
        self._put_all(columns, puts.length, puts.first, last, log)
        return True

    def _takes_arrays(self, table: mirror.Table, first: RowOperation, log: Log) -> bool:
        """True if the rows are new and need no change of the table. Every error is left to `write`."""
        return (self._is_claimed and not self._attempts and self._bound == self._basis(table) and not self._has(first, log)
                and self._columns.keys() <= self.decoded.keys())

    def _put_all(self, columns: dict[int, pa.Array], length: int, first: RowOperation, last: RowOperation, log: Log) -> None:
        self._prepare(first)  # checks the key, which all rows share
        size = sum(column.nbytes for column in columns.values())
        if first.key_is_whole_row or not first.key:
            ids = self._all_ids()
            self._pending.append(lambda: self._buffer.use_key(ids, has_key=False))
            size += length * _VALUE_OVERHEAD * (len(ids) + 4)
        else:
            size += length * _KEY_OVERHEAD + sum(columns[field_id].nbytes for field_id in self._pending_key)
        self._pending += [lambda: self._buffer.put_all(columns), functools.partial(self._advance, last, log, size)]
        self._pending_rows = True
        self._pending_logs.add(log.id)

    def _has(self, operation: RowOperation, log: Log) -> bool:
        """A table can be ahead of the engine's state. A position also holds after a restore, which changes the offsets."""
        if log.id in self._caught_up or log.id in self._pending_logs:
            return False
        if operation.position and (stored := self.state.positions.get(f"{log.name} {operation.position.generation}")):
            return [operation.position.commit, operation.position.number] <= stored
        return operation.offset < self.state.offsets.get(log.id, 0)

    def _advance(self, operation: RowOperation, log: Log, size: int) -> None:
        self._buffer.size += size
        self.state.offsets[log.id] = operation.offset + 1
        if operation.position:
            self.state.positions[f"{log.name} {operation.position.generation}"] = [operation.position.commit, operation.position.number]
        self.buffered_logs.add(log.id)

    def _truncate(self) -> None:
        self._buffer.truncate()
        self.unsaved_loss, self.state.positions = "", {}
        self.state.emptied_us = max(self.session.registry.now_us(self.name), self.state.emptied_us + 1)

    def _convert(self, values: dict[str, Any]) -> Row:
        return {column.id: value if value is not None and name in self.decoded else column.convert(value)
                for name, value in values.items() if (column := self._columns.get(name))}

    def _prepare(self, operation: RowOperation) -> Action:
        row = self._convert(operation.values)
        if operation.kind != "delete":
            if self._own_required:
                raise RecordError("iceberg.column", f"column {self._own_required} of table {self.label} is required, but the source lacks it")
            if not operation.is_partial and len(row) != len(self._columns):
                row |= self._convert(dict.fromkeys(self._columns.keys() - operation.values.keys()))
        if operation.key_is_whole_row or not operation.key:
            return self._prepare_keyless(operation, row)
        return self._prepare_keyed(operation, row)

    def _all_ids(self) -> tuple[int, ...]:
        if not self._columns:
            raise RecordError("iceberg.column", f"the rows of table {self.label} cannot be identified by missing columns")
        return tuple(column.id for column in self._columns.values())

    def _key_ids(self, names: Collection[str]) -> tuple[int, ...]:
        """They have the order of the source's key, whose first column best rules out files."""
        if not all(self._columns[name].field.field_type.is_primitive for name in names):
            raise RecordError("iceberg.column", f"the rows of table {self.label} cannot be identified by nested columns")
        return tuple(field_id for _, field_id in sorted((self._key_positions.get(name, 0), self._columns[name].id) for name in names))

    def _prepare_keyed(self, operation: RowOperation, row: Row) -> Action:
        old, buffer = self._convert(operation.key), self._buffer
        if len(old) != len(operation.key):
            raise RecordError("iceberg.event", "the key has a field that is not a column of its table")
        ids = self._pending_key
        if old.keys() != set(ids):
            ids = self._key_ids(operation.key)
            if self._pending_rows:
                raise RecordError("iceberg.event", "the key has other fields than that of the event before")
            if (ids, True) != (buffer.key_ids, buffer.has_key) and buffer.has_rows():
                self.commit()
            self._pending.append(lambda: buffer.use_key(ids, has_key=True))
            self._pending_key = ids
        old_key = tuple(old[field_id] for field_id in ids)
        if operation.kind == "delete":
            return lambda: buffer.delete(old_key)
        if operation.kind == "put" and any(row.get(field_id) not in (None, value) for field_id, value in old.items()):
            raise RecordError("iceberg.event", "the key differs from the same fields in `after`")
        row |= {field_id: value for field_id, value in old.items() if row.get(field_id) is None}
        key = tuple(row[field_id] for field_id in ids)
        if operation.kind == "update" and operation.is_partial:
            must_exist = operation.must_exist
            return lambda: buffer.patch(old_key, key, row, must_exist)

        def replace() -> None:
            buffer.delete(old_key)
            buffer.put(key, row)

        return replace

    def _prepare_keyless(self, operation: RowOperation, row: Row) -> Action:
        buffer, ids = self._buffer, self._all_ids()
        if self._pending_key:
            raise RecordError("iceberg.event", "the event has no key, unlike the event before")
        if buffer.has_key and buffer.has_rows():
            self.commit()
        old = None if operation.kind == "put" else self._convert(operation.key)
        adds, must_exist = operation.kind != "delete", operation.must_exist

        def replace() -> None:
            buffer.use_key(ids, has_key=False)
            if old is not None:
                buffer.count(old, -1, must_exist)
            if adds:
                buffer.count((old or {}) | row, 1)

        return replace
