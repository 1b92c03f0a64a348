# SPDX-License-Identifier: Apache-2.0
"""Converts many rows at once with Arrow. It gives the result of values.py, or gives up and leaves the rows to that module."""
from collections.abc import Collection, Mapping

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.json
from pyiceberg import types
from pyiceberg.schema import Schema
from sluice import RecordError

from .arrays import arrow_schema
from .values import Column

_NATIVE = {"boolean": pa.bool_(), "int": pa.int32(), "long": pa.int64(), "float": pa.float64(), "double": pa.float64()}  # the others are strings
_DAY = r"[1-9]\d{3}-\d\d-\d\d"
_MOMENT = rf"{_DAY}T\d\d:\d\d:[0-5]\d(\.\d{{1,6}})?"
_CASTABLE = {"date": _DAY, "timestamp": _MOMENT, "timestamptz": f"{_MOMENT}Z"}


def _castable(kind: types.IcebergType) -> str | None:
    """The pattern of the texts that Arrow's cast converts exactly, or rejects."""
    if not isinstance(kind, types.DecimalType):
        return _CASTABLE.get(str(kind))
    whole = rf"(0|[1-9]\d{{0,{kind.precision - kind.scale - 1}}})" if kind.precision > kind.scale else "0"
    return f"-?{whole}" + (rf"(\.\d{{1,{kind.scale}}})?" if kind.scale else "")


def _convert(column: Column, parsed: pa.Array, wanted: pa.DataType) -> pa.Array:
    kind = column.field.field_type
    if column.field.required and parsed.null_count:
        raise ValueError("a required value is missing")
    if str(kind) in (*_NATIVE, "string"):
        converted = parsed.cast(wanted)
        if pa.types.is_floating(wanted) and not pc.all(pc.is_finite(converted), min_count=0).as_py():
            raise ValueError("a number is too large")
        return converted
    if (pattern := _castable(kind)) and pc.all(pc.match_substring_regex(parsed, f"^{pattern}$"), min_count=0).as_py():
        return parsed.cast(wanted)
    return pa.array(map(column.convert, parsed.to_pylist()), wanted)


class BulkReader:
    """`columns` are by their names in the rows. Arrow rounds numbers, so a float column must be in `exact`: its source has the same type."""

    def __init__(self, columns: Mapping[str, Column], exact: Collection[str]) -> None:
        kinds = {name: str(column.field.field_type) for name, column in columns.items()}
        self._is_usable = bool(kinds) and all(name in exact for name, kind in kinds.items() if kind in ("float", "double"))
        self._columns = columns
        self._wanted = arrow_schema(Schema(*(column.field for column in columns.values()))).types
        self._options = pyarrow.json.ParseOptions(pa.schema({name: _NATIVE.get(kind, pa.string()) for name, kind in kinds.items()}),
                                                  unexpected_field_behavior="error")

    def read(self, lines: bytes, count: int) -> dict[int, pa.Array] | None:
        """Returns the columns by field id."""
        if not self._is_usable:
            return None
        try:
            rows = pyarrow.json.read_json(pa.BufferReader(lines), pyarrow.json.ReadOptions(use_threads=False, block_size=len(lines) + 1), self._options)
            rows.validate(full=True)  # finds half a surrogate pair
            columns = {column.id: _convert(column, rows[name].combine_chunks(), wanted)
                       for (name, column), wanted in zip(self._columns.items(), self._wanted, strict=True)}
        except (ValueError, RecordError):
            return None
        return columns if len(rows) == count else None
