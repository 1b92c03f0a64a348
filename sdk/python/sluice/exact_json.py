# SPDX-License-Identifier: Apache-2.0
"""JSON that keeps numbers exact."""
import datetime
import json
import sys
import uuid
from collections.abc import Mapping
from decimal import Decimal
from typing import Any

_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


def _parse_int(text: str) -> int | Decimal:
    return Decimal(text) if 0 < sys.get_int_max_str_digits() < len(text) else int(text)


def from_json(text: bytes | str) -> Any:
    """Parses JSON. A number with a fraction or an exponent becomes a Decimal, so it is not rounded."""
    try:
        return json.loads(text, parse_float=Decimal, parse_constant=_reject_constant)
    except json.JSONDecodeError:
        raise
    except ValueError:  # possibly an integer with more digits than int() accepts
        return json.loads(text, parse_float=Decimal, parse_int=_parse_int, parse_constant=_reject_constant)


def _encode_exactly(value: object) -> str:
    if isinstance(value, Decimal):
        if not value.is_finite():
            raise ValueError(f"{value} is not valid JSON")
        return str(value)
    if isinstance(value, Mapping):
        members = (f"{_encode(key if isinstance(key, str) else _encode_exactly(key).strip(chr(34)))}:{_encode_exactly(item)}" for key, item in value.items())
        return "{" + ",".join(members) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_encode_exactly, value)) + "]"
    if isinstance(value, datetime.date | datetime.time):
        return _encode(value.isoformat())
    return _encode(str(value) if isinstance(value, uuid.UUID) else value)


def to_json(value: object) -> bytes:
    """Returns compact JSON in UTF-8. A Decimal is written as a number, and a date, time or UUID as a string. NaN raises ValueError."""
    try:
        text = _encode(value)
    except TypeError:
        text = _encode_exactly(value)
    # UTF-8 has no lone surrogates. Their backslash form is also their JSON escape.
    return text.encode(errors="backslashreplace")
