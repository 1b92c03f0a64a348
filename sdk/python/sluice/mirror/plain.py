# SPDX-License-Identifier: Apache-2.0
"""The engine's decoder, inference, column planner and names, for a sink's modes that do not mirror."""
import functools
import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from ..blocks import BlockRows, ColumnBuffers, _read_columns
from ..context import Context
from ..table_schema import Type, parse_type
from ._library import Library
from ._requests import ContextRequests
from .values import StoredColumn


class Misfit(NamedTuple):
    column: str
    is_rounded: bool  # otherwise the value or a part of it is null or clamped
    original: str
    is_respelled: bool = False  # only the spelling is lost, which is not reported

    def report(self, context: Context, table: str) -> None:
        """Shows value.rounded or value.replaced. Call it before the row is stored."""
        if not self.is_respelled:
            Library(ContextRequests(context).answer).call("misfit", table=table, column=self.column, is_rounded=self.is_rounded)


class OtherColumns(NamedTuple):
    """Columns of the type `other`, and the database's header that describes them."""

    names: tuple[str, ...] = ()
    header: str = ""
    key: tuple[str, ...] = ()  # if it differs from the header's

    def closest_types(self) -> dict[str, Type]:
        """Types that compare as the source's do, such as a number of seconds for an interval."""
        types = Library(lambda *_: None).call("closest_types", **self._asdict()) if self.names else ()
        return dict(zip(self.names, map(parse_type, types), strict=True))


class RowDecoder:
    """Each call has a fixed cost, so pass many rows. One thread at a time."""

    def __init__(self, columns: Sequence[StoredColumn], others: OtherColumns | None = None) -> None:
        self._others = others or OtherColumns()
        self._columns = json.dumps(list(columns), default=vars).encode()
        self._received: list[bytes] = []
        self._library = Library(lambda _request, data: self._received.append(data))

    def decode(self, rows: Sequence[bytes]) -> tuple[list[bytes], dict[int, list[Misfit]]]:
        """Returns the typed JSON of each JSON object, without nulls and unlisted fields, and the misfits by row. Invalid JSON gives b""."""
        misfits: dict[int, list[Misfit]] = {}
        for found in self._library.call("decode", b"".join((self._columns, *rows)), columns_size=len(self._columns), sizes=list(map(len, rows)),
                                        **self._others._asdict()):
            misfits.setdefault(found.pop("row"), []).append(Misfit(**found))
        return self._received.pop().split(b"\n")[:-1], misfits

    def decode_block(self, rows: BlockRows) -> list[ColumnBuffers] | None:
        """Returns the listed columns that the block has. None if a cell is invalid or a misfit, or if an unlisted column has a value."""
        listed, data = rows._call("decode", self._columns, columns_size=len(self._columns), **self._others._asdict())
        return None if listed is None else _read_columns(listed, data)


def infer_types(values: bytes, *, finds_times: bool = True, fraction: str = "decimal", nested: str = "json") -> list[Type]:
    """The type of each item of a JSON array, by the rule in <sluice/values/inference.hpp>. A null gives `auto`."""
    return list(map(parse_type, Library(lambda *_: None).call("infer", values, finds_times=finds_times, fraction=fraction, nested=nested)))


class ColumnStep(NamedTuple):
    name: str
    adds: bool  # otherwise the column takes the type that `widen` gave
    is_refused: bool


def plan_columns(wanted: Mapping[str, Type], found: Mapping[str, Type], may_alter: bool, widen: Callable[[str, Type | None], Type]) -> list[ColumnStep]:
    """Adds and widens columns. `widen` gets a column's name and the type that holds both its types, if any, and returns what the target can give it."""

    def answer(request: dict[str, Any], _data: bytes) -> Type:
        return widen(request["name"], parse_type(request["common"]) if request["common"] else None)

    return [ColumnStep(**step) for step in Library(answer).call("plan", wanted=wanted, found=found, may_alter=may_alter)]


@functools.lru_cache(maxsize=4096)
def original_column(column: str) -> str:
    return str(Library(lambda *_: None).call("original_column", column=column))


@functools.lru_cache(maxsize=4096)
def plain_name(schema: str, table: str) -> str:
    """The value of the placeholder {plain_name}."""
    return str(Library(lambda *_: None).call("plain_name", schema=schema, table=table))
