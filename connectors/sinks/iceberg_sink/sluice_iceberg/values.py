# SPDX-License-Identifier: Apache-2.0
"""Tells the SDK's decoder what each Iceberg type holds. Decoded dates and times are Iceberg's integers."""
import dataclasses
import functools
from collections.abc import Iterable
from typing import Any

from pyiceberg import types
from sluice import RecordError
from sluice.exact_json import RawJson, load_each, to_json
from sluice.mirror import Storage, StoredColumn
from sluice.mirror.plain import RowDecoder
from sluice.mirror.values import loader

from .column_types import PRIMITIVES
from .json_value import to_text

Row = dict[int, Any]  # by field id

_TIMESTAMP = "an RFC 3339 time in the years 1 to 9999, with at most six decimal places"
_EXPECTED = {
    "boolean": "true or false", "string": "valid Unicode", "uuid": "a UUID", "binary": r"base64, or \x and hexadecimal digits",
    "date": "a date in the years 1 to 9999", "time": "a time of day with at most six decimal places",
    "timestamp": f"{_TIMESTAMP} and no zone but UTC", "timestamptz": f"{_TIMESTAMP} and a zone",
    "list": "an array of that type, with one dimension that starts at 1", "map": "an object of that type", "struct": "an object of that type",
    "auto": "null, because the sink cannot write this type"}


def _parts(kind: types.IcebergType) -> tuple[types.NestedField, ...]:
    if isinstance(kind, types.ListType):
        return (kind.element_field,)
    if isinstance(kind, types.MapType):
        return kind.key_field, kind.value_field
    return kind.fields if isinstance(kind, types.StructType) else ()


def storage_for(kind: types.IcebergType, is_strict: bool = False) -> Storage:
    """A strict column limits the year as it is written, so it needs no range."""
    if isinstance(kind, types.DecimalType):
        return Storage("decimal", kind.precision, kind.scale)
    if isinstance(kind, types.FixedType):
        return Storage("binary", len(kind))
    if isinstance(kind, types.ListType | types.MapType | types.StructType):
        return Storage(kind.type, children=tuple(_field_storage(part, is_strict) for part in _parts(kind)),
                       names=tuple(part.name for part in kind.fields) if isinstance(kind, types.StructType) else ())
    storage = PRIMITIVES.get(str(kind), Storage("auto"))
    return dataclasses.replace(storage, min=None, max=None) if is_strict else storage


def _field_storage(field: types.NestedField, is_strict: bool) -> Storage:
    return dataclasses.replace(storage_for(field.field_type, is_strict), has_null=not field.required)


def _takes_misfits(field: types.NestedField) -> bool:
    """False for some types that only a table's owner can choose."""
    kind = field.field_type
    if field.required or isinstance(kind, types.FixedType):
        return False
    if isinstance(kind, types.MapType):
        return kind.key_type == types.StringType() and _takes_misfits(kind.value_field)
    return all(map(_takes_misfits, _parts(kind)))


def stored_column(name: str, field: types.NestedField, keeps_originals: bool, is_inferred: bool = False) -> StoredColumn:
    is_strict = not (keeps_originals and _takes_misfits(field))
    return StoredColumn(name, _field_storage(field, is_strict), is_strict=is_strict, is_inferred=is_inferred and not is_strict)


def misfit_error(field: types.NestedField, value: Any, hint: str = "Convert the field with a transform, or give the column another type.") -> RecordError:
    shown = ascii(value[:60]) if isinstance(value, str) else "null" if value is None else "the value"
    expected = _EXPECTED.get(storage_for(field.field_type).kind, "a number that it holds without rounding")
    reason = f"{field.name} is required" if value is None else f"expected {expected}"
    return RecordError("iceberg.value", f"{shown} does not fit column {field.name} ({field.field_type}): {reason}", hint=hint)


class Column:
    """Decodes the values that were not decoded with their batch, exactly or not at all."""

    def __init__(self, field: types.NestedField) -> None:
        self.field = field
        self.id = field.field_id
        self._is_string = isinstance(field.field_type, types.StringType)

    @functools.cached_property
    def _stored(self) -> StoredColumn:
        return stored_column("", self.field, keeps_originals=False)

    @functools.cached_property
    def _decoder(self) -> RowDecoder:
        return RowDecoder([self._stored])

    def convert(self, value: Any) -> Any:
        return None if value is None and not self.field.required else self.convert_all([value])[0]

    def convert_all(self, values: Iterable[Any]) -> list[Any]:
        values = list(values)
        lines, misfits = self._decoder.decode([to_json({"": self.encode(value)}) for value in values])
        if misfits or b"" in lines:
            raise misfit_error(self.field, values[min(misfits) if misfits else lines.index(b"")])
        load = loader(self._stored.storage)
        return [load(row[""]) if row else None for row in load_each(lines)]

    def encode(self, value: Any) -> RawJson:
        """Returns JSON for the decoder, which limits the nesting more than a string column does."""
        try:
            text = to_text(to_text(value) if self._is_string and isinstance(value, dict | list) else value)
            text.encode()  # fails for a lone surrogate
        except (UnicodeError, RecursionError):
            raise misfit_error(self.field, value) from None
        return RawJson(text)


def known_part(kind: types.IcebergType, value: Any) -> Any:
    """Leaves out the members that the structs in `kind` lack."""
    if isinstance(kind, types.StructType) and isinstance(value, dict):
        return {field.name: known_part(field.field_type, value[field.name]) for field in kind.fields if field.name in value}
    if isinstance(kind, types.MapType) and isinstance(value, dict):
        return {key: known_part(kind.value_type, item) for key, item in value.items()}
    if isinstance(kind, types.ListType) and isinstance(value, list):
        return [known_part(kind.element_type, item) for item in value]
    return value


def fits(kind: types.IcebergType, value: Any) -> bool:
    try:
        Column(types.NestedField(1, "value", kind)).convert(value)
    except RecordError:
        return False
    return True
