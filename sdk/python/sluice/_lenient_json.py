# SPDX-License-Identifier: Apache-2.0
"""Writes any value in JSON's notation, for a dead letter or a message."""
import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any

from .exact_json import to_json

_ADDRESS = re.compile(r" at 0x[0-9a-f]+(?=[>;,])")


def _scalar(value: object) -> bytes:
    try:
        return to_json(value)
    except (TypeError, ValueError):
        if isinstance(value, int | float | Decimal):
            return str(Decimal(value)).encode()
    try:
        return to_json(repr(bytes(value)) if isinstance(value, bytes | bytearray | memoryview) else _ADDRESS.sub("", repr(value)))
    except Exception:
        return to_json(f"<{type(value).__name__}>")


def _members(container: Any, output: bytearray) -> Iterator[object]:
    """Writes a container's names and punctuation, and yields each value at its place."""
    is_object = isinstance(container, Mapping)
    output += b"{" if is_object else b"["
    for index, member in enumerate(sorted(container, key=_scalar) if isinstance(container, set | frozenset) else container):
        output += b"," if index else b""
        if is_object:
            name = _scalar(member)
            output += (name if name.startswith(b'"') else to_json(name.decode())) + b":"
        yield container[member] if is_object else member
    output += b"}" if is_object else b"]"


def lenient_json(value: object) -> bytes:
    """NaN and Infinity are bare words, a set is an array, and an unknown object is its repr.

    Paged sources store hashes of the result, so it must not depend on addresses or on the order of a set.
    """
    output, end = bytearray(), object()
    stack: list[tuple[object, Iterator[object]]] = [(None, iter([value]))]
    entered: dict[int, object] = {}
    has_cycle = False
    while stack:
        member = next(stack[-1][1], end)
        if member is end:
            container = stack.pop()[0]
            if not has_cycle:  # otherwise each container is written once, because a graph can have exponentially many paths
                entered.pop(id(container), None)
        elif not isinstance(member, Mapping | list | tuple | set | frozenset):
            output += _scalar(member)
        elif member and id(member) in entered:
            has_cycle = True
            output += b'"<repeated>"'
        else:
            entered[id(member)] = member
            stack.append((member, _members(member, output)))
    return bytes(output)
