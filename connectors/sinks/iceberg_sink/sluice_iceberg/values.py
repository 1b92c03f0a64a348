# SPDX-License-Identifier: Apache-2.0
"""Converts JSON values to those of Iceberg's types, exactly or not at all. Dates and times become Iceberg's integers."""
import base64
import datetime
import decimal
import functools
import math
import re
import struct
import uuid
from collections.abc import Callable
from typing import Any

from pyiceberg import types
from sluice import RecordError

from .json_value import Number, to_text

Converter = Callable[[Any], Any]
Row = dict[int, Any]  # by field id

_NUMBER = re.compile(r"-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d{1,9})?", re.ASCII)
_CLOCK = r"(\d\d:\d\d:\d\d)(?:\.(\d{1,6})0*)?"
_DATE = re.compile(r"\d{4}-\d\d-\d\d", re.ASCII)
_TIME = re.compile(_CLOCK, re.ASCII)
_TIMESTAMP = re.compile(rf"(\d{{4}}-\d\d-\d\d)[Tt ]{_CLOCK}([Zz]|[-+]\d\d(?::?[0-5]\d)?)?", re.ASCII)
_ARRAY_ITEM = re.compile(r'"((?:[^"\\]|\\.)*)"|([^,{}"]+)', re.DOTALL)
_ARRAY = re.compile(rf"\{{(?:(?:{_ARRAY_ITEM.pattern})(?:,(?:{_ARRAY_ITEM.pattern}))*)?\}}", re.DOTALL)
_ESCAPE = re.compile(r"\\(.)", re.DOTALL)
_NOT_FINITE = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MICROSECOND = datetime.timedelta(microseconds=1)
_EXACT = decimal.Context(prec=80, traps=[decimal.Inexact, decimal.InvalidOperation])


def _match(pattern: re.Pattern[str], value: Any, expected: str) -> re.Match[str]:
    found = pattern.fullmatch(value) if isinstance(value, str) else None
    if not found:
        raise ValueError(f"expected {expected}")
    return found


def _number(value: Any) -> decimal.Decimal:
    return decimal.Decimal(_match(_NUMBER, value, "a number")[0])


def _scaled(precision: int, scale: int, value: Any) -> decimal.Decimal:
    number = _number(value)
    if number and number.adjusted() >= precision - scale:
        raise ValueError("it is too large")
    try:
        return _EXACT.quantize(number, decimal.Decimal(1).scaleb(-scale))
    except decimal.DecimalException:
        raise ValueError("it would be rounded") from None


def _integer(limit: int, value: Any) -> int:
    if type(value) is str and "e" in value.lower():
        raise ValueError("expected an integer")
    number = int(value) if type(value) is Number and len(value) < 21 and value.is_integer() else int(_scaled(20, 0, value))
    if not -limit <= number < limit:
        raise ValueError("it is too large")
    return number


def _float(single: bool, value: Any) -> float:
    """A number fits if the stored value agrees with it up to its last digit."""
    if isinstance(value, str) and value in _NOT_FINITE:
        return _NOT_FINITE[value]
    number = float(value if type(value) is Number else _number(value))
    if single:
        number = struct.unpack("<f", struct.pack("<f", number))[0]
    elif repr(number) == value:
        return number
    if math.isinf(number):
        raise ValueError("it is too large")
    written = _number(value)
    last_digit = decimal.Decimal((0, (1,), int(written.as_tuple().exponent)))
    error = abs(decimal.Decimal(number) - written)
    # The shortest text of a power of two need not be the nearest one.
    is_near = error < last_digit if abs(math.frexp(number)[0]) == 0.5 else error * 2 <= last_digit
    if decimal.Decimal(repr(number)) != written and (number == 0 or not is_near):
        raise ValueError("it would be rounded")
    return number


def _boolean(value: Any) -> bool:
    if not isinstance(value, bool):
        raise ValueError("expected true or false")
    return value


def _string(value: Any) -> str:
    text = value if type(value) is str else to_text(value)
    if not text.isascii():
        text.encode()  # raises for half a surrogate pair
    return text


def _binary(length: int | None, value: Any) -> bytes:
    if type(value) is not str:
        raise ValueError(r"expected base64, or \x and hexadecimal digits")
    data = bytes.fromhex(value[2:]) if value.startswith("\\x") else base64.b64decode(value, validate=True)
    if length not in (None, len(data)):
        raise ValueError(f"it has {len(data)} bytes")
    return data


def _date(value: Any) -> int:
    return (datetime.date.fromisoformat(_match(_DATE, value, "a date in the years 1 to 9999")[0]) - _EPOCH.date()).days


def _time(value: Any) -> int:
    _match(_TIME, value, "a time of day with at most six decimal places")
    return _timestamp(False, f"1970-01-01T{value}")


def _timestamp(zoned: bool, value: Any) -> int:
    day, clock, fraction, zone = _match(_TIMESTAMP, value, "an RFC 3339 time in the years 1 to 9999, with at most six decimal places").groups()
    if zoned and not zone:
        raise ValueError("it has no time zone")
    offset = "+00:00" if zone in (None, "Z", "z") else f"{zone[:3]}:{zone[3:].lstrip(':') or '00'}"
    if not zoned and offset[1:] != "00:00":
        raise ValueError("its time zone would be lost")
    return (datetime.datetime.fromisoformat(f"{day}T{clock}{offset}") - _EPOCH) // _MICROSECOND + int((fraction or "").ljust(6, "0"))


def _expect(kind: type, value: Any) -> Any:
    if not isinstance(value, kind):
        raise ValueError("expected an array" if kind is list else "expected an object")
    return value


def _list(convert: Converter, holds_booleans: bool, value: Any) -> list[Any]:
    """Also reads PostgreSQL's text of an array, such as {1,NULL,"a b"}."""
    if type(value) is not str:
        return [convert(item) for item in _expect(list, value)]
    _match(_ARRAY, value, "an array with one dimension that starts at 1")
    items = (None if plain == "NULL" else plain or _ESCAPE.sub(r"\1", quoted) for quoted, plain in _ARRAY_ITEM.findall(value))
    return [convert(item == "t" if holds_booleans and item in ("t", "f") else item) for item in items]


def _struct(members: dict[str, Converter], value: Any) -> dict[str, Any]:
    for name, item in _expect(dict, value).items():
        if name not in members and item is not None:
            raise ValueError(f"the struct has no field {name!r}")
    return {name: convert(value.get(name)) for name, convert in members.items()}


def _map(convert_key: Converter, convert_item: Converter, value: Any) -> list[tuple[Any, Any]]:
    return [(convert_key(key), convert_item(item)) for key, item in _expect(dict, value).items()]


def _unsupported(_: Any) -> None:
    raise ValueError("the sink cannot write this type")


_SIMPLE: dict[str, Converter] = {
    "boolean": _boolean, "string": _string, "date": _date, "time": _time, "uuid": lambda value: uuid.UUID(_string(value)).bytes,
    "int": functools.partial(_integer, 1 << 31), "long": functools.partial(_integer, 1 << 63),
    "float": functools.partial(_float, True), "double": functools.partial(_float, False),
    "timestamp": functools.partial(_timestamp, False), "timestamptz": functools.partial(_timestamp, True),
    "binary": functools.partial(_binary, None)}


def _of_type(kind: types.IcebergType) -> Converter:
    if isinstance(kind, types.DecimalType):
        return functools.partial(_scaled, kind.precision, kind.scale)
    if isinstance(kind, types.FixedType):
        return functools.partial(_binary, len(kind))
    if isinstance(kind, types.StructType):
        return functools.partial(_struct, {field.name: _of_field(field) for field in kind.fields})
    if isinstance(kind, types.MapType):
        return functools.partial(_map, _of_field(kind.key_field), _of_field(kind.value_field))
    if isinstance(kind, types.ListType):
        return functools.partial(_list, _of_field(kind.element_field), isinstance(kind.element_type, types.BooleanType))
    return _SIMPLE.get(str(kind), _unsupported)


def _of_field(field: types.NestedField) -> Converter:
    convert, required = _of_type(field.field_type), field.required

    def convert_or_null(value: Any) -> Any:
        if value is not None:
            return convert(value)
        if required:
            raise ValueError(f"{field.name} is required")
        return None

    return convert_or_null


class Column:
    def __init__(self, field: types.NestedField) -> None:
        self.field = field
        self.id = field.field_id
        self._convert = _of_field(field)

    def convert(self, value: Any) -> Any:
        try:
            return self._convert(value)
        except (ValueError, ArithmeticError, RecursionError) as error:
            shown = ascii(value[:60]) if isinstance(value, str) else "null" if value is None else "the value"
            raise RecordError("iceberg.value", f"{shown} does not fit column {self.field.name} ({self.field.field_type}): {error}",
                              hint="Convert the field with a transform, or give the column another type.") from None
