# SPDX-License-Identifier: Apache-2.0
"""The stored position of a PagedSource, and which records of a page lie after it."""
import collections
import datetime
import itertools
import operator
import re
import zlib
from collections.abc import Sequence
from decimal import Decimal
from typing import Any, NamedTuple

from .errors import ConnectorError, FatalError
from .exact_json import from_json, to_json
from .records import Record

_TIES_MAX = 1000
_TIME = re.compile(r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d[\d:.]*(Z|[+-][\d:]+)?)?"  # ISO 8601
                   r"|(\w{3}, )?\d\d? \w{3} \d{4} \d\d:\d\d(:\d\d)?( \S+)?")  # mail and HTTP
_ORDER_HINT = "ask for ascending order; if items can share a value such as a time, use the cursor [value, id] and sort by both"
UNIQUE_HINT = "if no two items can share a cursor, set `unique_cursors = True` in the class; otherwise use the cursor [value, id] and sort by both"


def as_stored(cursor: Any) -> Any:
    """Returns the value that the cursor has after a restart, so that `fetch` always gets the same types."""
    return cursor if cursor is None or type(cursor) in (int, str) else from_json(to_json(cursor))


def _check_ascending(cursors: list[Any]) -> None:
    if not all(map(operator.lt, cursors, itertools.islice(cursors, 1, None))):
        earlier, later = next(pair for pair in itertools.pairwise(cursors) if not pair[0] < pair[1])
        raise ConnectorError("paging.order", f"the back end returned the cursor {later} after {earlier}", hint=_ORDER_HINT)


class Overlap(NamedTuple):
    """A request after `cursor` returns the last emitted record again, and any item that shares its cursor."""

    cursor: Any
    key_crc: int | None  # of that record
    payload_crc: int

    @staticmethod
    def of(cursor: Any, last: Record) -> "Overlap":
        return Overlap(cursor, None if last.key is None else zlib.crc32(last.key), zlib.crc32(last.payload or b""))

    def ends_with(self, record: Record) -> bool:
        """An update changes only the payload, and an edit of the source may change only the key."""
        other = Overlap.of(self.cursor, record)
        return other.payload_crc == self.payload_crc or (self.key_crc is not None and other.key_crc == self.key_crc)


class Mark(NamedTuple):
    """`ties` are the emitted list cursors whose first item, usually a time, equals that of `cursor`. They reveal an item that appears late with that time."""

    cursor: Any = None
    ties: Sequence[Any] = ()
    overlap: Overlap | None = None  # if the cursor is a record's, and no list

    @staticmethod
    def from_state(state: Any) -> "Mark":
        if state is None:
            return Mark()
        overlap = state.get("overlap", []) if isinstance(state, dict) and "cursor" in state else None
        if not isinstance(overlap, list) or len(overlap) not in (0, len(Overlap._fields)) or not isinstance(state.get("ties", []), list):
            raise FatalError("paging.corrupt_state", "the stored state is not a cursor", hint="import a valid state, or give the connector a new key")
        return Mark(state["cursor"], state.get("ties") or (), Overlap(*overlap) if overlap else None)

    def to_state(self) -> dict[str, Any]:
        return {"cursor": self.cursor} | ({"ties": self.ties} if self.ties else {}) | ({"overlap": list(self.overlap)} if self.overlap else {})

    def after(self, records: Sequence[Record]) -> "Mark":
        """Returns the position once these records, which `new_records` returned, are emitted."""
        last = as_stored(records[-1].cursor) if records else None
        if last is None:
            return self
        if not isinstance(last, list):
            return Mark(last, overlap=Overlap.of(as_stored(records[-2].cursor) if len(records) > 1 else self.cursor, records[-1]))
        tied = itertools.takewhile(lambda cursor: cursor[:1] == last[:1], (as_stored(record.cursor) for record in reversed(records)))
        earlier = (self.ties or [self.cursor]) if self.cursor is not None and self.cursor[:1] == last[:1] else []
        ties = sorted([*earlier, *itertools.islice(tied, _TIES_MAX)])[-_TIES_MAX:]
        return Mark(ties[-1], ties)

    def new_records(self, records: list[Record]) -> list[Record]:
        """Drops the records that an inclusive query returns again. Raises an error for cursors at which resuming could skip records."""
        cursors = [record.cursor for record in records]
        kinds = set(map(type, cursors))
        if kinds <= {type(None)}:
            return records
        if type(None) in kinds:
            raise FatalError("paging.cursor_kind", "only some records of a page have a cursor", hint="give every record a cursor, or only the page")
        if isinstance(cursors[0], datetime.date) or (isinstance(cursors[0], str) and _TIME.fullmatch(cursors[0])):
            raise FatalError("paging.cursor_kind", f"the cursor {cursors[0]} is a time, and resuming after it would skip the items that share it", hint=_ORDER_HINT)
        if not kinds <= {int, str}:
            cursors = as_stored(cursors)
        first: Any = cursors[0]
        if isinstance(first, list) and len(first) < 2:
            raise FatalError("paging.cursor_kind", f"the cursor {first} has no id that distinguishes items with the same value", hint=_ORDER_HINT)
        if not isinstance(cursors[0], int | Decimal | list):
            return records[self._first_new_opaque(cursors):]
        try:
            _check_ascending(cursors)
            if self.cursor is None or self.cursor < cursors[0]:
                return records
            if self.cursor not in cursors and not (isinstance(self.cursor, list) and self.cursor[:1] == first[:1]):
                _check_ascending([self.cursor, cursors[0]])
            return [record for record, cursor in zip(records, cursors) if self.cursor < cursor or self._is_late_tie(cursor)]
        except TypeError:
            raise FatalError("paging.cursor_kind", f"the cursors of a page cannot be compared with each other, or with the stored {self.cursor!r}",
                             hint="use one kind of cursor; after changing it, give the connector a new key") from None

    def new_overlapping_records(self, records: list[Record]) -> list[Record] | None:
        """Like `new_records`, for the response to a request after `overlap.cursor`. None means that the response does not show which are new."""
        assert self.overlap
        later = Mark(self.overlap.cursor).new_records(records)
        at = next((index for index, record in enumerate(later) if as_stored(record.cursor) == self.cursor), None)
        if at is None:
            # The item is gone, or the back end gives it another token in each response. Only numbers can then be compared.
            return self.new_records(later) if isinstance(self.cursor, int | Decimal) else None
        if not self.overlap.ends_with(later[at]):
            raise ConnectorError("paging.order", f"the record with the cursor {self.cursor} differs from the one that was emitted, so it may be another item",
                                 hint=f"give each record a key that does not change; {UNIQUE_HINT}")
        return later[at + 1:]

    def _is_late_tie(self, cursor: Any) -> bool:
        if not self.ties or cursor[:1] != self.cursor[:1] or cursor in self.ties:
            return False
        return len(self.ties) < _TIES_MAX or cursor > self.ties[0]

    def _first_new_opaque(self, cursors: list[Any]) -> int:
        shared, count = collections.Counter(map(repr, cursors)).most_common(1)[0]
        if count > 1:
            raise ConnectorError("paging.order", f"several records have the cursor {shared}, so resuming there could skip some", hint=_ORDER_HINT)
        return cursors.index(self.cursor) + 1 if self.cursor in cursors else 0
