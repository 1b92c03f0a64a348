# SPDX-License-Identifier: Apache-2.0
"""Parses and writes JSON without changing a number, which the json module cannot do."""
import json
from collections.abc import Iterable
from typing import Any

from sluice import RecordError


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


def to_text(value: Any) -> str:
    """The JSON text of a parsed value."""
    if isinstance(value, Number):
        return str(value)
    if isinstance(value, dict):
        return "{" + ",".join(f"{to_text(name)}:{to_text(item)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(to_text, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def encode_object(members: Iterable[tuple[str, bytes]]) -> bytes:
    """An object whose values are JSON already."""
    return b"{%s}" % b",".join(b"%s:%s" % (to_text(name).encode(), value) for name, value in members)


def merge_objects(*objects: bytes) -> bytes:
    """An object with the members of these compact objects, in their order."""
    return b"{%s}" % b",".join(each[1:-1] for each in objects if each != b"{}")


def load_all(values: Iterable[bytes]) -> list[Any]:
    """Like json.loads for each value, but with one call of the parser."""
    loaded: list[Any] = json.loads(b"[%s]" % b",".join(values))
    return loaded
