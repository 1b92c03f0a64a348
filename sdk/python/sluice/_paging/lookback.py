# SPDX-License-Identifier: Apache-2.0
"""Finds records that appear late, behind the cursor. A sweep lists the recently passed range again, and emits what the window lacks."""
import bisect
import dataclasses
import operator
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ..cursors import Mark, as_stored, checked_cursors, corrupt_state, digest, is_opaque, value_of
from ..errors import SluiceError
from ..exact_json import to_json
from ..pages import PageRequest
from ..records import Record
from .instants import comparable
from .listing import EMPTY_PAGES_MAX, Listing, Loaded, Response, is_throttled
from .lookback_memory import STORED_MAX, Entry, Memory, Range
from .watermark import Feed

_WINDOW_MAX_IN_SWEEP = 10_000  # late records must not displace the range that a restarted sweep still has to list
_SWEEP_SECONDS = 1  # a sweep then continues in the next poll, so that slow requests do not add up to the poll's deadline
_VALUE = operator.itemgetter(0)


def _identity(cursor: Any) -> str:
    return digest(to_json(cursor))


def _entries_of(records: Sequence[Record]) -> list[Entry]:
    cursors = (as_stored(record.cursor) for record in records)
    return [(value_of(cursor), _identity(cursor)) for cursor in cursors if not is_opaque(cursor)]


class Window(NamedTuple):
    """Holds the value and the identity of every emitted record above `floor`, sorted."""

    floor: Any = None
    entries: Sequence[Entry] = ()

    def covers(self, value: Any) -> bool:
        return self.floor is None or bool(value > self.floor)

    def added(self, entries: Sequence[Entry], capacity: int) -> "Window":
        new = [entry for entry in entries if self.covers(entry[0])]
        if not new:
            return self
        window = Window(self.floor, sorted(dict.fromkeys((*self.entries, *new))))
        return window if len(window.entries) <= capacity else window.above(window.entries[-capacity - 1][0])

    def above(self, floor: Any) -> "Window":
        return Window(floor, self.entries[bisect.bisect_right(self.entries, floor, key=_VALUE):])

    def starting_at(self, value: Any) -> "Window":
        count = bisect.bisect_left(self.entries, value, key=_VALUE)
        return self.above(self.entries[count - 1][0]) if count else self


class Tracked(NamedTuple):
    """The position of a listing, with its window."""

    inner: Mark | Feed
    window: Window
    pages: int = 0  # the pages of the Memory that are emitted or being emitted; it is not stored

    @staticmethod
    def from_state(inner: Mark | Feed, state: Any, pages: int) -> "Tracked":
        try:
            floor, entries = (state or {}).get("lookback", Window())
            return Tracked(inner, Window(comparable(floor), sorted((comparable(value), identity) for value, identity in entries)), pages)
        except (TypeError, ValueError):
            raise corrupt_state() from None

    def to_state(self) -> dict[str, Any]:
        return self.inner.to_state() | ({"lookback": list(self.window)} if self.window.entries else {})

    @property
    def top(self) -> Any:
        """The newest cursor that the listing has passed. None if there is none, or if only the back end can order it."""
        if isinstance(self.inner, Mark):
            cursor = None if self.inner.cursor_is_token else self.inner.cursor
        else:
            current = self.inner.current
            cursor = self.inner.mark.cursor if current is None or current.top.cursor is None else current.top.cursor
        return None if is_opaque(cursor) else cursor

    def with_late(self, records: Sequence[Record]) -> "Tracked":
        inner = self.inner
        if isinstance(inner, Mark):
            tied = [record for record in records if value_of(as_stored(record.cursor)) == value_of(self.top)]
            inner = inner.after(tied)._replace(cursor=inner.cursor)  # the back end lists them before the cursor
        return Tracked(inner, self.window.added(_entries_of(records), _WINDOW_MAX_IN_SWEEP), self.pages)


@dataclasses.dataclass
class _Sweep:
    """It is not stored: the memory keeps a repeated sweep from emitting a record twice."""

    range: Range
    top: Any
    request: PageRequest | None  # None after the last page
    pages: set[bytes] = dataclasses.field(default_factory=set)
    empty_pages: int = 0

    def covers(self, value: Any) -> bool:
        return self.range.floor is None or bool(value > self.range.floor)

    def take_late(self, records: list[Record], cursors: list[Any], newest_first: bool, memory: Memory) -> list[Record]:
        # The listing finds a late tie of the top itself, unless it asks for (time, id) > cursor.
        ties_end = cursors.index(self.top) if not newest_first and isinstance(self.top, list) and self.top in cursors else 0
        late: dict[str, Record] = {}
        for index, (record, cursor) in enumerate(zip(records, cursors)):
            value = value_of(cursor)
            is_passed = value < value_of(self.top) or (value == value_of(self.top) and index < ties_end)
            if is_passed and memory.lacks(value, identity := _identity(cursor)):
                late.setdefault(identity, record)
        return list(late.values())

    def following(self, sent: PageRequest, page: Response, last: Any, newest_first: bool) -> PageRequest | None:
        """`last` is the page's last cursor. The listing itself reports a page that repeats."""
        self.empty_pages = self.empty_pages + 1 if last is None else 0
        name = to_json([page.next_token, last])
        if page.caught_up or name in self.pages or self.empty_pages > EMPTY_PAGES_MAX:
            return None
        self.pages.add(name)
        if last is not None and (not self.covers(value_of(last)) if newest_first else last == self.top or value_of(last) > value_of(self.top)):
            return None
        if page.next_token is not None and (last is not None or page.next_token != sent.page_token):
            return dataclasses.replace(sent, page_token=page.next_token)
        if last is None or sent.page_token is not None:
            return None
        return dataclasses.replace(sent, before=last) if newest_first else dataclasses.replace(sent, after=last)


class Lookback(Listing):
    """Sweeps before each round of requests, until the cursor has stood still for the look-back. Its age is measured, as cursors have no unit."""

    def __init__(self, inner: Listing, fetch: Callable[[PageRequest], Any], memory: Memory) -> None:
        super().__init__(inner.context, inner.limit)
        self._inner, self._fetch, self._memory = inner, fetch, memory
        self._sweep: _Sweep | None = None
        self._due = 0.0
        self._unswept = 0  # records since the last sweep

    def load(self, position: Tracked) -> Loaded:
        if not position.window.entries:  # what an earlier run has emitted is unknown
            position = position._replace(window=Window(None if position.top is None else value_of(position.top)))
        memory, is_feed = self._memory, isinstance(position.inner, Feed)
        is_in_pass = isinstance(position.inner, Feed) and position.inner.current is not None
        memory.has_caught_up |= is_feed and position.top is not None and not is_in_pass
        memory.update(*position.window, position.top, position.pages)
        if self._sweep is None and position.top is not None and not is_in_pass and time.monotonic() >= self._due:
            self._sweep = self._start_sweep(position)
        if sweep := self._sweep:
            until = time.monotonic() + _SWEEP_SECONDS
            while sweep.request:
                if (late := self._read_late(sweep, sweep.request, is_feed)) or time.monotonic() >= until:
                    position = position._replace(pages=memory.add_page(_entries_of(late)))
                    return Loaded(position, late, position.with_late(late), Tracked.with_late)
            memory.finish_sweep(sweep.range)
            self._sweep, self._due, self._unswept = None, time.monotonic() + memory.seconds, 0
        window = position.window if memory.settled is None else position.window.starting_at(value_of(memory.settled))
        page = self._inner.load(position.inner)
        entries = [] if isinstance(page.end, Mark) and page.end.cursor_is_token else _entries_of(page.records)
        pages = memory.add_page(entries)
        self.sizes.observe(len(page.records))
        self._unswept += len(page.records)
        memory.has_caught_up |= not is_feed and (page.is_idle or self.sizes.is_short(len(page.records)))
        # A busy source is never idle. Its short pages show that it reads new items, which the window must not lose unswept.
        if page.is_idle or is_feed or (self._unswept >= STORED_MAX // 2 and self.sizes.is_short(len(page.records))):
            self._due = 0.0

        def moved(earlier: Window, inner: Mark | Feed, passed: Sequence[Entry]) -> Tracked:
            return Tracked(inner, Window() if isinstance(inner, Mark) and inner.cursor_is_token else earlier.added(passed, STORED_MAX), pages)

        return Loaded(Tracked(page.start, window, pages), page.records, moved(window, page.end, entries),
                      lambda at, records: moved(at.window, page.advance(at.inner, records), _entries_of(records) if entries else ()), page.is_idle)

    def recover(self, position: Tracked, error: SluiceError) -> Tracked:
        if self._sweep is None:
            return position._replace(inner=self._inner.recover(position.inner, error))
        if not is_throttled(error):
            self._sweep = None
        return position

    def rewind(self) -> None:
        self._inner.rewind()
        self._memory.rewind()
        self._sweep, self._due = None, 0.0

    def retire(self) -> None:
        self._inner.retire()

    def _start_sweep(self, position: Tracked) -> _Sweep | None:
        top = position.top
        if (swept := self._memory.start_sweep(*position.window, top)) is None:
            return None
        after = [swept.floor, *top[1:]] if isinstance(top, list) and swept.floor is not None else swept.floor
        return _Sweep(swept, top, PageRequest(after, None, self.limit))

    def _read_late(self, sweep: _Sweep, sent: PageRequest, newest_first: bool) -> list[Record]:
        page = Response.of(self._fetch(PageRequest(as_stored(sent.after), as_stored(sent.page_token), sent.limit, as_stored(sent.before))), "fetch")
        cursors = checked_cursors(page.records)
        try:
            sweep.request = sweep.following(sent, page, cursors[-1] if cursors else None, newest_first)
            return sweep.take_late(page.records, cursors, newest_first, self._memory)
        except TypeError:  # the cursors have changed their kind, which the listing reports
            sweep.request = None
            return []
