# SPDX-License-Identifier: Apache-2.0
"""Parses and writes JSON without changing a number, which the json module cannot do."""
import json
from typing import Any

from sluice import RecordError
from sluice.exact_json import RawJson, to_json_text


class Number(str):
    """A JSON number, as it was written."""

    __slots__ = ()

    def is_integer(self) -> bool:
        return self.lstrip("-").isdigit()


def _members(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) != len(pairs):
        raise ValueError("an object has two members with the same name")
    return members


def _refuse_constant(text: str) -> None:
    raise ValueError(f"{text} is not a JSON value")


_DECODER = json.JSONDecoder(parse_int=Number, parse_float=Number, parse_constant=_refuse_constant, object_pairs_hook=_members)


def parse_value(data: bytes, what: str) -> Any:
    try:
        return _DECODER.decode(data.decode().removeprefix("\ufeff"))
    except (ValueError, RecursionError) as error:
        raise RecordError("record.invalid_json", f"{what} is not valid JSON: {error}") from None


def parse_object(data: bytes, what: str) -> dict[str, Any]:
    value = parse_value(data, what)
    if not isinstance(value, dict):
        raise RecordError("record.invalid_payload", f"{what} is not a JSON object")
    return value


def _with_raw_numbers(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _with_raw_numbers(item) for name, item in value.items()}
    if isinstance(value, list):
        return [_with_raw_numbers(item) for item in value]
    return RawJson(value) if isinstance(value, Number) else value


def to_text(value: Any) -> str:
    """The JSON text of a parsed value."""
    return str(value) if isinstance(value, Number) else to_json_text(_with_raw_numbers(value))
