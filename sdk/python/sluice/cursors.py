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

from ._paging.instants import comparable
from ._paging.ties import Ties, id_of
from .errors import ConnectorError, FatalError
from .exact_json import from_json, to_json
from .records import Record

_SEEN_MAX = 10_000  # of a page that is emitted in part; a restart repeats its further records
_LISTS = ("ties", "seen", "versions", "early_ties")
_TIME = re.compile(r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d[\d:.]*(Z|[+-][\d:]+)?)?"  # ISO 8601
                   r"|(\w{3}, )?\d\d? \w{3} \d{4} \d\d:\d\d(:\d\d)?( \S+)?")  # mail and HTTP
_ORDER_HINT = "ask for ascending order, or set `newest_first = True`; if items can share a value such as a time, use the cursor [value, id]"
UNIQUE_HINT = "if no two items can share a cursor, set `unique_cursors = True` in the class; otherwise use the cursor [value, id]"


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
    return comparable(cursor[0]) if isinstance(cursor, list) else cursor if isinstance(cursor, int | Decimal) else 0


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


def _checked_values(cursors: list[Any]) -> list[Any]:
    """Returns the values of list cursors, which must not descend. The ids may come in any order, but must distinguish the records."""
    values = list(map(value_of, cursors))
    tied: set[bytes] = set()
    for index, (earlier, later) in enumerate(itertools.pairwise(values)):
        if earlier < later:
            tied.clear()
            continue
        if earlier != later:
            raise ConnectorError("paging.order", f"the back end returned the cursor {cursors[index + 1]} after {cursors[index]}", hint=_ORDER_HINT)
        if not tied:
            tied.add(id_of(cursors[index]))
        if (identity := id_of(cursors[index + 1])) in tied:
            raise ConnectorError("paging.order", f"several records have the cursor {cursors[index + 1]}", hint="use an id that no two items share")
        tied.add(identity)
    return values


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
    """A list cursor is a value, usually a time, and an id that only identifies. `ties` are the emitted records with that value."""

    cursor: Any = None
    ties: Ties | None = None
    overlap: Overlap | None = None  # if the cursor is a record's, and no list
    token: Any = None  # of the current page, if its records have no cursors
    seen: Sequence[str] = ()  # the fingerprints of that page's emitted records
    cursor_is_token: bool = False  # `cursor` is a page's although the records have cursors too
    following: tuple[Any, Any] | None = None  # the cursor and token of the next request, if the records have cursors; it is not stored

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
        if not all(isinstance(tie, list) for tie in state.get("ties", ())):
            raise corrupt_state()
        return Mark(state["cursor"], Ties.from_state(state) if state.get("ties") else None, Overlap(*overlap) if overlap else None, state.get("token"),
                    tuple(state.get("seen", ())), bool(state.get("cursor_is_token")))

    def to_state(self) -> dict[str, Any]:
        optional = {**(self.ties.to_state() if self.ties else {}), "overlap": self.overlap and list(self.overlap), "seen": self.seen,
                    "cursor_is_token": self.cursor_is_token}
        return {"cursor": self.cursor} | ({} if self.token is None else {"token": self.token}) | {key: value for key, value in optional.items() if value}

    def after(self, records: Sequence[Record]) -> "Mark":
        """Returns the position once these records, which `new_records` returned, are emitted."""
        last = as_stored(records[-1].cursor) if records else None
        if last is None:
            return self
        if not isinstance(last, list):
            return Mark(last, overlap=Overlap.of(as_stored(records[-2].cursor) if len(records) > 1 else self.cursor, records[-1]))
        value = value_of(last)
        tied = itertools.takewhile(lambda pair: value_of(pair[0]) == value, ((as_stored(record.cursor), record) for record in reversed(records)))
        earlier = self._known_ties() if isinstance(self.cursor, list) and value_of(self.cursor) == value else Ties()
        return Mark(last, earlier.added([(cursor, fingerprint(record)) for cursor, record in tied][::-1]))

    def new_records(self, records: list[Record], may_precede: bool = False) -> list[Record]:
        """Drops the records that an inclusive query returns again. `may_precede`: the page belongs to a listing that may begin before the cursor."""
        cursors = checked_cursors(records)
        if not cursors:
            return records
        first = cursors[0]
        if is_opaque(first):
            return records[self._first_new_opaque(cursors):]
        try:
            if any(isinstance(cursor, list) != isinstance(first, list) for cursor in (*cursors, first if self.cursor is None else self.cursor)):
                raise TypeError
            if isinstance(first, list):
                return self._new_by_value(records, cursors, may_precede)
            _check_ascending(cursors)
            if self.cursor is None or self.cursor < first:
                return records
            if not may_precede and self.cursor not in cursors:
                _check_ascending([self.cursor, first])
            return [record for record, cursor in zip(records, cursors) if self.cursor < cursor]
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

    def are_updates(self, records: Sequence[Record]) -> bool:
        """Whether all the records were emitted before, with the same cursor and another content."""
        if not self.ties or not records or value_of(as_stored(records[-1].cursor)) != value_of(self.cursor):
            return False
        return self.ties.by_id().keys() >= {id_of(as_stored(record.cursor)) for record in records}

    def relists_forgotten(self, records: Sequence[Record]) -> bool:
        """Whether the query returns to ties that are too many to remember. A query that filters by both time and id never does."""
        if not self.ties or not self.ties.has_gap:
            return False
        precedes, value = self.ties.precedes_recent(), value_of(self.cursor)
        return any(value_of(cursor) == value and precedes(cursor) for cursor in (as_stored(record.cursor) for record in records))

    def _known_ties(self) -> Ties:
        return self.ties or Ties([self.cursor])  # an imported state has only the cursor

    def _new_by_value(self, records: list[Record], cursors: list[Any], may_precede: bool) -> list[Record]:
        values, own = _checked_values(cursors), value_of(self.cursor)
        if self.cursor is None or own < values[0]:
            return records
        # A query that rounds the time down lists earlier records too. They are unread if the back end goes backwards, or sorts times as text.
        if not may_precede and own not in values and (values[-1] < own or self.cursor[0] < cursors[0][0]):
            raise ConnectorError("paging.order", f"the back end returned the cursor {cursors[0]} after {self.cursor}", hint=_ORDER_HINT)
        recent, precedes = self._known_ties().by_id(), self._known_ties().precedes_recent()

        def is_new_tie(record: Record, cursor: list[Any]) -> bool:
            known = recent.get(id_of(cursor))
            return not precedes(cursor) if known is None else known[1] not in (None, fingerprint(record))

        return [record for record, cursor, value in zip(records, cursors, values) if own < value or (own == value and is_new_tie(record, cursor))]

    def _first_new_opaque(self, cursors: list[Any]) -> int:
        shared, count = collections.Counter(map(repr, cursors)).most_common(1)[0]
        if count > 1:
            raise ConnectorError("paging.order", f"several records have the cursor {shared}, so resuming there could skip some", hint=_ORDER_HINT)
        return cursors.index(self.cursor) + 1 if self.cursor in cursors else 0
