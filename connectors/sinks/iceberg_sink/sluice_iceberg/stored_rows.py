# SPDX-License-Identifier: Apache-2.0
"""Reads a copy for `sluice mirror verify`, and spells its values as change events do."""
import datetime
import decimal
import itertools
import math
import re
import struct
import uuid
from collections.abc import Collection, Iterator, Mapping
from typing import Any

import pyarrow as pa
from pyiceberg import types
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from sluice import RecordError
from sluice.mirror import RowPage, RowQuery, StoredRow

from .arrays import to_tuples
from .data_files import read_file
from .json_value import Number, to_text
from .manifests import plan_files
from .merge import Matcher
from .snapshot import view_of
from .values import Column

_EPOCH = datetime.datetime(1970, 1, 1)
_PLAIN_ITEM = re.compile(r'[^{},"\\ \t\n\r\v\f]+')


def _float_text(value: float, is_single: bool) -> str:
    """PostgreSQL's format: the shortest digits that give the same value."""
    if not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    text = repr(value)
    if is_single:
        candidates = (f"{value:.{digits}e}" for digits in range(9))
        text = next(each for each in candidates if abs(float(each)) < 3.40282356e38 and struct.pack("<f", float(each)) == struct.pack("<f", value))
    number = decimal.Decimal(text).normalize()
    if -4 <= number.adjusted() < (6 if is_single else 15):
        return f"{number:f}"
    return f"{number.scaleb(-number.adjusted()):f}e{number.adjusted():+03d}"


def _time_text(kind: str, count: int, is_item: bool) -> str:
    """An item of a list has PostgreSQL's format instead of RFC 3339."""
    moment = _EPOCH + (datetime.timedelta(days=count) if kind == "date" else datetime.timedelta(microseconds=count))
    text = moment.date().isoformat() if kind == "date" else moment.time().isoformat() if kind == "time" else moment.isoformat(" " if is_item else "T")
    return (text.rstrip("0") if "." in text else text) + ("" if kind != "timestamptz" else "+00" if is_item else "Z")


def _item_text(kind: types.IcebergType, value: Any) -> str:
    if value is None or isinstance(value, bool):
        return "NULL" if value is None else "t" if value else "f"
    text = spell(kind, value, is_item=True)
    return text if _PLAIN_ITEM.fullmatch(text) and text.upper() != "NULL" else '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"'


def spell(kind: types.IcebergType, value: Any, is_item: bool = False) -> Any:
    if value is None or isinstance(value, bool | str):
        return value
    if isinstance(kind, types.ListType):
        if kind.element_type.is_primitive:
            return "{" + ",".join(_item_text(kind.element_type, item) for item in value) + "}"
        return [spell(kind.element_type, item) for item in value]
    if isinstance(kind, types.MapType):
        return {str(key): spell(kind.value_type, item) for key, item in value}
    if isinstance(kind, types.StructType):
        return {field.name: spell(field.field_type, value[field.name]) for field in kind.fields}
    name = str(kind)
    if name in ("date", "time", "timestamp", "timestamptz"):
        return _time_text(name, value, is_item)
    if name == "uuid":
        return str(uuid.UUID(bytes=value) if isinstance(value, bytes) else value)
    if isinstance(value, bytes):
        return "\\x" + value.hex()
    if isinstance(value, float):
        return (Number if math.isfinite(value) else str)(_float_text(value, name == "float"))
    return Number(f"{value:f}" if isinstance(value, decimal.Decimal) else value)


def count_rows(table: Table) -> int:
    """The totals of a snapshot include the rows that delete files hide."""
    schema = Schema(table.schema().fields[0])
    return sum(sum(map(len, read_file(table, task, schema))) if task.delete_files else task.file.record_count for task in plan_files(table))


class RowReader:
    """A cursor names a snapshot, a file and a row. `fields` are the table's, by their names at the source."""

    def __init__(self, table: Table, fields: Mapping[str, types.NestedField], decoded: Collection[str]) -> None:
        self._table, self._fields, self._decoded = table, fields, decoded
        self._schema = Schema(*fields.values())
        self._open: tuple[str, Iterator[tuple[str, tuple[Any, ...]]]] = ("", iter(()))  # the last page's cursor, and the rows from there

    def read(self, query: RowQuery) -> RowPage:
        rows = self._open[1] if query.cursor and query.cursor == self._open[0] else self._rows(query)
        page = list(itertools.islice(rows, query.limit))
        following = next(rows, None)
        self._open = (following[0], itertools.chain([following], rows)) if following else ("", rows)
        return RowPage([StoredRow(to_text({name: spell(field.field_type, value) for (name, field), value in zip(self._fields.items(), row, strict=True)}))
                        for _, row in page], self._open[0])

    def _matcher(self, query: RowQuery) -> Matcher | None:
        if not query.matches:
            return None
        if not self._fields.keys() >= query.matches[0].keys():
            raise RecordError("iceberg.column", "the table lacks a column of the key")
        columns = {name: Column(self._fields[name]) for name in query.matches[0]}
        keys = {tuple(match[name] if name in self._decoded else column.convert(match[name]) for name, column in columns.items())
                for match in query.matches}
        return Matcher(self._table, tuple(column.id for column in columns.values()), keys)

    def _rows(self, query: RowQuery) -> Iterator[tuple[str, tuple[Any, ...]]]:
        """Yields each row with its cursor."""
        snapshot_id, first_file, first_row = map(int, query.cursor.split()) if query.cursor else (self._table.metadata.current_snapshot_id, 0, 0)
        if query.cursor and snapshot_id is not None and not self._table.snapshot_by_id(snapshot_id):
            raise RecordError("mirror.compare", f"snapshot {snapshot_id} expired during the comparison")
        table, matcher = view_of(self._table, snapshot_id), self._matcher(query)
        tasks = sorted(plan_files(table), key=lambda task: task.file.file_path)
        for file, task in itertools.islice(enumerate(tasks), first_file, None):
            if matcher and not matcher.may_match(task):
                continue
            start = 0
            for piece in read_file(table, task, self._schema):
                numbers = [number for number, _ in matcher.matches(piece.select(matcher.schema.column_names))] if matcher else range(len(piece))
                wanted = [number for number in numbers if file > first_file or start + number >= first_row]
                if wanted:
                    yield from zip((f"{snapshot_id} {file} {start + number}" for number in wanted), to_tuples(piece.take(pa.array(wanted))), strict=True)
                start += len(piece)
