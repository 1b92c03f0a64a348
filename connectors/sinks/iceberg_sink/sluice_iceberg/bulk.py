# SPDX-License-Identifier: Apache-2.0
"""Turns the decoder's typed JSON and column buffers into Arrow's arrays."""
from collections.abc import Mapping, Sequence
from typing import Any

import pyarrow as pa
import pyarrow.json
from pyiceberg.schema import Schema
from pyiceberg.types import NestedField
from sluice.blocks import ColumnBuffers
from sluice.exact_json import load_each
from sluice.mirror.values import loader
from sluice.table_schema import Type

from .arrays import arrow_schema
from .values import storage_for

_PARSED = {"boolean": pa.bool_(), "int32": pa.int32(), "date": pa.int32(), "float": pa.float64(), "double": pa.float64(),
           **dict.fromkeys(("int64", "time", "timestamp", "timestamptz"), pa.int64())}  # the others are strings


def _parsed_type(storage: Type) -> pa.DataType:
    children = list(map(_parsed_type, storage.children))
    if storage.kind == "struct":
        return pa.struct(zip(storage.names, children, strict=True))
    return pa.list_(children[0]) if storage.kind == "list" else _PARSED.get(storage.kind, pa.string())


def _can_cast(storage: Type) -> bool:
    return storage.kind not in ("binary", "uuid", "map", "auto") and all(map(_can_cast, storage.children))


def _loaded(values: Sequence[Any], storage: Type, wanted: pa.DataType) -> pa.Array:
    load = loader(storage)
    return pa.array([None if value is None else load(value) for value in values], wanted)


def _from_buffers(column: ColumnBuffers, field: NestedField, wanted: pa.DataType) -> pa.Array:
    if column.is_json:
        return BulkReader({"value": field}).read_any(bytes(column.buffers[0]).splitlines())[field.field_id]
    return column.to_arrow(pa.large_binary()).cast(wanted) if pa.types.is_fixed_size_binary(wanted) else column.to_arrow(wanted)


class BulkReader:
    """`fields` are by their names in the rows, and the results by field id."""

    def __init__(self, fields: Mapping[str, NestedField]) -> None:
        self._columns = [(name, field, storage_for(field.field_type), wanted)
                         for (name, field), wanted in zip(fields.items(), arrow_schema(Schema(*fields.values())).types, strict=True)]
        self._options = pyarrow.json.ParseOptions(pa.schema({name: _parsed_type(storage) for name, _, storage, _ in self._columns}),
                                                  unexpected_field_behavior="error")

    def read(self, lines: bytes, count: int) -> dict[int, pa.Array] | None:
        """Uses Arrow's parser. Gives up at a map, a float that is not finite, an unknown field, and a missing value that is required."""
        try:
            rows = pyarrow.json.read_json(pa.BufferReader(lines), pyarrow.json.ReadOptions(use_threads=False, block_size=len(lines) + 1), self._options)
            if len(rows) != count or any(field.required and rows[name].null_count for name, field, *_ in self._columns):
                return None
            return {field.field_id: rows[name].combine_chunks().cast(wanted) if _can_cast(storage) else _loaded(rows[name].to_pylist(), storage, wanted)
                    for name, field, storage, wanted in self._columns}
        except pa.ArrowException:
            return None

    def read_buffers(self, columns: Sequence[ColumnBuffers]) -> dict[int, pa.Array] | None:
        """Gives up at an unknown column with a value, and at a missing one that is required."""
        unread, found = {column.name: column for column in columns}, {}
        for name, field, _, wanted in self._columns:
            column = unread.pop(name, None)
            if column is None and field.required:
                return None
            found[field.field_id] = _from_buffers(column, field, wanted) if column else pa.nulls(columns[0].length, wanted)
        return found if all(column.null_count == column.length for column in unread.values()) else None

    def read_any(self, lines: Sequence[bytes]) -> dict[int, pa.Array]:
        if columns := self.read(b"\n".join(lines), len(lines)):
            return columns
        rows = load_each(lines)
        return {field.field_id: _loaded([row.get(name) for row in rows], storage, wanted) for name, field, storage, wanted in self._columns}
