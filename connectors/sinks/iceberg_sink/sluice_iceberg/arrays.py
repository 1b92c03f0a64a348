# SPDX-License-Identifier: Apache-2.0
"""Converts between rows and Arrow's arrays."""
from collections.abc import Iterator, Sequence
from typing import Any

import pyarrow as pa
from pyiceberg.io.pyarrow import schema_to_pyarrow
from pyiceberg.schema import Schema

from .values import Row

Columns = dict[int, pa.Array]  # by field id


def length_of(columns: Columns) -> int:
    return len(next(iter(columns.values())))


def size_of(columns: Columns) -> int:
    return sum(column.nbytes for column in columns.values())


def arrow_schema(schema: Schema) -> pa.Schema:
    return schema_to_pyarrow(schema, include_field_ids=False)


def to_columns(rows: Sequence[Row], schema: Schema) -> dict[int, pa.Array]:
    return {field.field_id: pa.array([row.get(field.field_id) for row in rows], arrow.type)
            for field, arrow in zip(schema.fields, arrow_schema(schema), strict=True)}


def to_table(columns: dict[int, pa.Array], length: int, schema: Schema) -> pa.Table:
    """`columns` may have been made for an earlier version of the schema."""
    arrow = arrow_schema(schema)
    return pa.table([columns[field.field_id].cast(kind) if field.field_id in columns else pa.nulls(length, kind)
                     for field, kind in zip(schema.fields, arrow.types, strict=True)], schema=arrow)


def _storage_type(kind: pa.DataType) -> pa.DataType:
    if pa.types.is_map(kind):
        return pa.map_(_storage_type(kind.key_type), _storage_type(kind.item_type))
    if pa.types.is_struct(kind):
        return pa.struct([field.with_type(_storage_type(field.type)) for field in kind])
    if pa.types.is_nested(kind):
        return pa.large_list(_storage_type(kind.value_type))
    if pa.types.is_temporal(kind):
        return pa.int32() if kind.bit_width == 32 else pa.int64()
    return getattr(kind, "storage_type", kind)


def storage_of(column: pa.ChunkedArray | pa.Array) -> pa.Array:
    """The column in the representation of values.py."""
    array = column.combine_chunks() if isinstance(column, pa.ChunkedArray) else column
    return array.storage if isinstance(array, pa.ExtensionArray) else array.cast(_storage_type(array.type))


def to_tuples(piece: pa.Table) -> Iterator[tuple[Any, ...]]:
    return zip(*(storage_of(column).to_pylist() for column in piece.columns), strict=True)
