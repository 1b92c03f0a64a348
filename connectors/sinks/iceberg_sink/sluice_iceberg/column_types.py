# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Chooses the Iceberg type of a new column."""
import functools
import json
from collections.abc import Iterable
from typing import Any

from pyiceberg import types
from sluice import RecordError

from .json_value import Number

COLUMNS_MAX = 2000
# The OIDs are those of PostgreSQL's pg_type.dat. Every other type arrives as text.
_POSTGRES = {16: "boolean", 17: "binary", 20: "long", 21: "int", 23: "int", 700: "float", 701: "double", 1082: "date", 1114: "timestamp",
             1184: "timestamptz"}
_NUMERIC = 1700


@functools.lru_cache(maxsize=256)
def parse_type(name: str) -> types.IcebergType:
    return types.NestedField(1, "column", name).field_type


def _source_type(entry: list[Any]) -> str:
    oid, modifier = entry[3:5] if len(entry) >= 5 else entry[:2]
    if oid != _NUMERIC:
        return _POSTGRES.get(oid, "string")
    precision, scale = (modifier - 4) >> 16, (modifier - 4) & 0xFFFF
    return f"decimal({precision}, {scale})" if 0 < precision <= 38 and scale <= precision else "string"


@functools.lru_cache(maxsize=256)
def source_types(header: bytes) -> dict[str, str]:
    """Decodes the header postgres.columns or sluice.columns."""
    try:
        return {name: _source_type(entry) for name, entry in json.loads(header or b"{}").items()}
    except (ValueError, TypeError, AttributeError, KeyError, RecursionError) as error:
        raise RecordError("mirror.header", f"the header that describes the columns is invalid: {error}") from None


def infer_type(value: Any, later_values: Iterable[Any] = ()) -> str:
    if isinstance(value, bool):
        return "boolean"
    if not isinstance(value, Number):
        return "string"
    if not value.is_integer() or any(isinstance(later, Number) and not later.is_integer() for later in later_values):
        return "double"
    return "long" if len(value) < 21 and -(1 << 63) <= int(value) < 1 << 63 else "decimal(38, 0)"


def can_widen(old: types.IcebergType, new: types.IcebergType) -> bool:
    if isinstance(old, types.DecimalType) and isinstance(new, types.DecimalType):
        return bool(old.scale == new.scale and old.precision < new.precision)
    return (str(old), str(new)) in (("int", "long"), ("float", "double"))


def check_new_names(existing: Iterable[str], new: Iterable[str]) -> None:
    """Most query engines cannot open a table with two names that differ only in case."""
    known = {name.lower(): name for name in existing}
    for name in new:
        if not name or not name.isprintable():
            raise RecordError("iceberg.column", f"{name[:60]!a} cannot be the name of a column", hint="Rename the field with a transform.")
        if known.setdefault(name.lower(), name) != name:
            raise RecordError("iceberg.column", f"the field {name} differs from the column {known[name.lower()]} only in case",
                              hint="Rename the field with a transform.")
    if len(known) > COLUMNS_MAX:
        raise RecordError("iceberg.column", f"the table would have more than {COLUMNS_MAX} columns",
                          hint="Move fields with changing names into a nested object.")
