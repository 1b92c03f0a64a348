# SPDX-License-Identifier: Apache-2.0
"""JSON that keeps numbers exact."""
import datetime
import json
import math
import re
import sys
import uuid
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

# The standard encoder cannot write a Decimal, so one becomes a string between these marks, which are then removed with its quotes.
_NUMBER = uuid.uuid4().hex
# Other JSON has its own marks, because the encoder's escapes must be undone too.
_RAW = uuid.uuid4().hex
_MARKED_RAW = re.compile(f'"{_RAW}(.*?){_RAW}"')


@dataclass(frozen=True, slots=True)
class RawJson:
    """Text that the caller knows to be one JSON value. `to_json` copies it without checking it."""

    text: str


class JsonValueError(ValueError):
    """A value has no JSON form although its types do: it holds NaN, an infinity or a cycle, or is nested too deeply."""


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


def _parse_int(text: str) -> int | Decimal:
    return Decimal(text) if 0 < sys.get_int_max_str_digits() < len(text) else int(text)


def _parse_exactly(text: bytes | str, parse_constant: Callable[[str], object]) -> Any:
    try:
        return json.loads(text, parse_float=Decimal, parse_constant=parse_constant)
    except json.JSONDecodeError:
        raise
    except ValueError:  # possibly an integer with more digits than int() accepts
        return json.loads(text, parse_float=Decimal, parse_int=_parse_int, parse_constant=parse_constant)


def from_json(text: bytes | str) -> Any:
    """Parses JSON. A number with a fraction or an exponent becomes a Decimal, so it is not rounded."""
    return _parse_exactly(text, _reject_constant)


def from_json_with_nan(text: bytes | str) -> Any:
    """Also accepts NaN and Infinity, which some servers write."""
    return _parse_exactly(text, Decimal)


def _parse_finite_float(text: str) -> float:
    if math.isinf(value := float(text)):
        raise ValueError(f"the number {text[:40]} is too large for a float")
    return value


from_plain_json = json.JSONDecoder(parse_float=_parse_finite_float, parse_constant=_reject_constant).decode


def load_each(texts: Iterable[bytes]) -> list[Any]:
    """Like json.loads for each text, but with one call of the parser. Each text must be exactly one value."""
    loaded: list[Any] = json.loads(b"[%s]" % b",".join(texts))
    return loaded


def _convert(value: object) -> object:
    if isinstance(value, RawJson):
        return f"{_RAW}{value.text}{_RAW}"
    if isinstance(value, Decimal):
        if not value.is_finite():
            raise ValueError(f"{value} is not valid JSON")
        return f"{_NUMBER}{value}{_NUMBER}"
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, uuid.UUID):
        return str(value)
    raise TypeError(f"a value of type {type(value).__name__} cannot be written as JSON")


_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_convert).encode


def to_json_text(value: object) -> str:
    """Like `to_json`, but a lone surrogate stays, and the json module's errors are not converted."""
    text = _encode(value)
    if _NUMBER in text:
        text = text.replace(f'"{_NUMBER}', "").replace(f'{_NUMBER}"', "")
    if _RAW in text:
        text = _MARKED_RAW.sub(lambda raw: json.loads(f'"{raw[1]}"') if "\\" in raw[1] else raw[1], text)
    return text


def to_json(value: object) -> bytes:
    """Returns compact JSON in UTF-8. A Decimal is written as a number, and a date, time or UUID as a string. NaN raises ValueError."""
    try:
        text = to_json_text(value)
    except (ValueError, RecursionError) as error:
        raise JsonValueError("NaN and Infinity are not valid JSON" if "Out of range float" in str(error) else str(error)) from None
    # UTF-8 has no lone surrogates. Their backslash form is also their JSON escape.
    return text.encode(errors="backslashreplace")


def merge_objects(*objects: bytes) -> bytes:
    """Returns an object with the members of these compact objects, in their order."""
    return b"{%s}" % b",".join(each[1:-1] for each in objects if each != b"{}")
