# SPDX-License-Identifier: Apache-2.0
"""How a destination stores values. It follows <sluice/values/storage.hpp>.

A decoded value is a bool, int, float, Decimal, str or bytes. A UUID is its 16 bytes. A date, time or timestamp is a count of its unit since 1970 or
midnight. A list is a list, a map is a list of pairs, and a struct is a dict.

In typed JSON, decimals and the floats that are not finite are strings, and bytes are a string of hexadecimal digits.
"""
import decimal
import functools
import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..table_schema import Type

Loader = Callable[[Any], Any]


@dataclass(frozen=True)
class Storage(Type):
    """In a strict column, the `precision` of bytes is their fixed length."""

    min: int | None = None  # of an integer or a count
    max: int | None = None
    has_non_finite: bool = True
    has_null: bool = True  # False needs a strict column, or else a list, map or struct, which is then empty instead


@dataclass(frozen=True)
class StoredColumn:
    """A value that does not fit is rounded, clamped or null, and keeps its text in the string column original_column(name)."""

    name: str
    storage: Storage
    has_originals: bool = False  # that column exists; otherwise the engine adds it with `alter`
    must_fit: bool = False  # the stored value identifies the row, so a value that does not fit holds the table
    is_strict: bool = False  # such a value is rejected, and so is a number that is not JSON's or a time that is not RFC 3339
    is_inferred: bool = False  # a value of another kind, such as "007" for a number, also keeps its text


def _float(value: Any) -> float:
    """Tuples compare their items by identity first, so a key with this NaN equals itself."""
    return math.nan if value == "NaN" else float(value)


_LOADERS: dict[str, Loader] = {
    "boolean": bool, "float": _float, "double": _float, "decimal": decimal.Decimal, "binary": bytes.fromhex, "uuid": bytes.fromhex,
    **dict.fromkeys(("int16", "int32", "int64", "date", "time", "timestamp", "timestamptz"), int)}


def _or_null(load: Loader) -> Loader:
    return lambda value: None if value is None else load(value)


@functools.lru_cache(maxsize=1024)
def loader(storage: Type) -> Loader:
    """Returns the function that turns parsed typed JSON, other than null, into the decoded value."""
    children = [_or_null(loader(child)) for child in storage.children]
    if storage.kind == "list":
        return lambda items: list(map(children[0], items))
    if storage.kind == "map":
        return lambda entries: [(children[0](key), children[1](item)) for key, item in entries]
    if storage.kind == "struct":
        return lambda members: {name: load(members[name]) for name, load in zip(storage.names, children, strict=True)}
    return _LOADERS.get(storage.kind, str)
