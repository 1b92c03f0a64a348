# SPDX-License-Identifier: Apache-2.0
"""The stored position of a PagedSource, and which records of a page lie after it."""
import collections
import datetime
import hashlib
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
_SEEN_MAX = 10_000  # of a page that is emitted in part; a restart repeats its further records
_LISTS = ("ties", "seen", "versions")
_TIME = re.compile(r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d[\d:.]*(Z|[+-][\d:]+)?)?"  # ISO 8601
                   r"|(\w{3}, )?\d\d? \w{3} \d{4} \d\d:\d\d(:\d\d)?( \S+)?")  # mail and HTTP
_ORDER_HINT = "ask for ascending order, or set `newest_first = True`; if items can share a value such as a time, use the cursor [value, id] and sort by both"
UNIQUE_HINT = "if no two items can share a cursor, set `unique_cursors = True` in the class; otherwise use the cursor [value, id] and sort by both"


def as_stored(cursor: Any) -> Any:
    """Returns the value that the cursor has after a restart, so that `fetch` always gets the same types."""
    try:
        return cursor if cursor is None or type(cursor) in (int, str) else from_json(to_json(cursor))
    except (TypeError, ValueError) as error:
        raise FatalError("paging.cursor_kind", f"a cursor cannot be stored: {error}", hint="use a number, a text or a list of them") from None


def is_opaque(cursor: Any) -> bool:
    return not isinstance(cursor, int | Decimal | list)


def value_of(cursor: Any) -> Any:
    """The number or the time of a stored cursor. It is 0 for an opaque one."""
    return cursor[0] if isinstance(cursor, list) else cursor if isinstance(cursor, int | Decimal) else 0


def digest(*fields: bytes | None) -> str:
    """The result is stored, so it must never change."""
    hashed = hashlib.blake2b(digest_size=8)
    for field in fields:
        hashed.update(b"-" if field is None else b"%d:%b" % (len(field), field))
    return hashed.hexdigest()


def fingerprint(record: Record) -> str:
    return digest(record.key, record.payload)


def listed_identity(record: Record) -> str:
    return fingerprint(record) if record.cursor is None else digest(to_json(record.cursor))


def unseen(records: list[Record], seen: Sequence[str]) -> tuple[list[Record], tuple[str, ...]]:
    """Returns the records that `seen` lacks, and the fingerprints of the others. A page may hold identical records."""
    if not seen:
        return records, ()
    remaining = collections.Counter(seen)
    fresh = []
    for record in records:
        if remaining[found := fingerprint(record)]:
            remaining[found] -= 1
        else:
            fresh.append(record)
    return fresh, tuple((collections.Counter(seen) - remaining).elements())


def with_seen(position: Any, records: Sequence[Record]) -> Any:
    """Adds the records to `position.seen`."""
    return position._replace(seen=(*position.seen, *map(fingerprint, records[:max(_SEEN_MAX - len(position.seen), 0)])))


def corrupt_state() -> FatalError:
    return FatalError("paging.corrupt_state", "the stored state is not a cursor", hint="import a valid state, or run `sluice state reset`")


def checked_cursors(records: list[Record]) -> list[Any]:
    """Returns the cursors as they are stored, or none if no record has one. Raises an error for cursors at which resuming could skip records."""
    cursors = [record.cursor for record in records]
    kinds = set(map(type, cursors))
    if kinds <= {type(None)}:
        return []
    if type(None) in kinds:
        raise FatalError("paging.cursor_kind", "only some records of a page have a cursor", hint="give every record a cursor, or only the page")
    if isinstance(cursors[0], datetime.date) or (isinstance(cursors[0], str) and _TIME.fullmatch(cursors[0])):
        raise FatalError("paging.cursor_kind", f"the cursor {cursors[0]} is a time, and resuming after it would skip the items that share it", hint=_ORDER_HINT)
    if not kinds <= {int, str}:
        cursors = as_stored(cursors)
    if isinstance(cursors[0], list) and len(cursors[0]) < 2:
        raise FatalError("paging.cursor_kind", f"the cursor {cursors[0]} has no id that distinguishes items with the same value", hint=_ORDER_HINT)
    return cursors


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
    token: Any = None  # of the current page, if its records have no cursors
    seen: Sequence[str] = ()  # the fingerprints of that page's emitted records
    cursor_is_token: bool = False  # `cursor` is a page's although the records have cursors too
    following: tuple[Any, Any] | None = None  # the cursor and token of the next request, if the records have cursors; it is not stored
    versions: Sequence[str | None] = ()  # the fingerprints of the `ties`, which reveal an update within that time; older states have none

    @staticmethod
    def from_state(state: Any) -> "Mark":
        if state is None:
            return Mark()
        overlap = state.get("overlap", []) if isinstance(state, dict) and "cursor" in state else None
        if not isinstance(overlap, list) or len(overlap) not in (0, len(Overlap._fields)) or not all(isinstance(state.get(key, []), list) for key in _LISTS):
            raise corrupt_state()
        if "pass" in state:
            raise FatalError("paging.corrupt_state", "the stored state is inside a newest-first pass, but the source now reads oldest first",
                             hint="import a valid state, or run `sluice state reset`")
        return Mark(state["cursor"], state.get("ties") or (), Overlap(*overlap) if overlap else None, state.get("token"), tuple(state.get("seen", ())),
                    bool(state.get("cursor_is_token")), versions=state.get("versions", ()))

    def to_state(self) -> dict[str, Any]:
        optional = {"ties": self.ties, "versions": self.versions, "overlap": self.overlap and list(self.overlap), "seen": self.seen,
                    "cursor_is_token": self.cursor_is_token}
        return {"cursor": self.cursor} | ({} if self.token is None else {"token": self.token}) | {key: value for key, value in optional.items() if value}

    def after(self, records: Sequence[Record]) -> "Mark":
        """Returns the position once these records, which `new_records` returned, are emitted."""
        last = as_stored(records[-1].cursor) if records else None
        if last is None:
            return self
        if not isinstance(last, list):
            return Mark(last, overlap=Overlap.of(as_stored(records[-2].cursor) if len(records) > 1 else self.cursor, records[-1]))
        tied = itertools.takewhile(lambda record: as_stored(record.cursor)[:1] == last[:1], reversed(records))
        latest = [(as_stored(record.cursor), fingerprint(record)) for record in itertools.islice(tied, _TIES_MAX)]
        earlier = (self.ties or [self.cursor]) if self.cursor is not None and self.cursor[:1] == last[:1] else []
        cursor_of = operator.itemgetter(0)
        pairs = sorted([*latest, *zip(earlier, itertools.chain(self.versions, itertools.repeat(None)))], key=cursor_of)
        ties = [next(versions) for _, versions in itertools.groupby(pairs, cursor_of)][-_TIES_MAX:]
        return Mark(ties[-1][0], [cursor for cursor, _ in ties], versions=[version for _, version in ties])

    def new_records(self, records: list[Record], may_precede: bool = False) -> list[Record]:
        """Drops the records that an inclusive query returns again. `may_precede`: the page belongs to a listing that may begin before the cursor."""
        cursors = checked_cursors(records)
        if not cursors:
            return records
        first = cursors[0]
        if is_opaque(first):
            return records[self._first_new_opaque(cursors):]
        try:
            _check_ascending(cursors)
            if self.cursor is None or self.cursor < cursors[0]:
                return records
            if not may_precede and self.cursor not in cursors and not (isinstance(self.cursor, list) and self.cursor[:1] == first[:1]):
                _check_ascending([self.cursor, cursors[0]])
            return [record for record, cursor in zip(records, cursors) if self.cursor < cursor or self._is_new_tie(record, cursor)]
        except TypeError:
            raise FatalError("paging.cursor_kind", f"the cursors of a page cannot be compared with each other, or with the stored {self.cursor!r}",
                             hint="use one kind of cursor; after changing it, run `sluice state reset`") from None

    def new_overlapping_records(self, records: list[Record], may_precede: bool = False) -> list[Record] | None:
        """Like `new_records`, for the response to a request after `overlap.cursor`. None means that the response does not show which are new."""
        assert self.overlap
        later = Mark(self.overlap.cursor).new_records(records, may_precede)
        at = next((index for index, record in enumerate(later) if as_stored(record.cursor) == self.cursor), None)
        if at is None:
            # The item is gone, or the back end gives it another token in each response. Only numbers can then be compared.
            return self.new_records(later, may_precede=True) if isinstance(self.cursor, int | Decimal) else None
        if not self.overlap.ends_with(later[at]):
            raise ConnectorError("paging.order", f"the record with the cursor {self.cursor} differs from the one that was emitted, so it may be another item",
                                 hint=f"give each record a key that does not change; {UNIQUE_HINT}")
        return later[at + 1:]

    def may_have_forgotten(self, record: Record) -> bool:
        """Whether the record shares the cursor's time but precedes the remembered ties, so that it is dropped even if it is new."""
        return len(self.ties) >= _TIES_MAX and isinstance(cursor := as_stored(record.cursor), list) and bool(self.cursor[:1] <= cursor < self.ties[0])

    def _is_new_tie(self, record: Record, cursor: Any) -> bool:
        if not self.ties or cursor[:1] != self.cursor[:1]:
            return False
        if cursor in self.ties:
            index = self.ties.index(cursor)
            return index < len(self.versions) and self.versions[index] not in (None, fingerprint(record))
        return not self.may_have_forgotten(record)

    def _first_new_opaque(self, cursors: list[Any]) -> int:
        shared, count = collections.Counter(map(repr, cursors)).most_common(1)[0]
        if count > 1:
            raise ConnectorError("paging.order", f"several records have the cursor {shared}, so resuming there could skip some", hint=_ORDER_HINT)
        return cursors.index(self.cursor) + 1 if self.cursor in cursors else 0
