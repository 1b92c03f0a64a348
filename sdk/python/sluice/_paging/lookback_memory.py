# SPDX-License-Identifier: Apache-2.0
"""The part of the look-back that is not stored. It reaches further back than the stored window."""
import collections
import time
from collections.abc import Iterable, Sequence
from datetime import timedelta
from decimal import Decimal
from typing import Any, NamedTuple

from ..context import Context
from ..cursors import value_of
from .instants import seconds_of

STORED_MAX = 1000
_REMEMBERED_MAX = 100_000
_SLACK = 20_000  # so many further records are dropped at once, because that takes a sort
_RECORDS_OF_LONGEST_PAUSE = 25_000  # the pause between deep sweeps grows with their size, up to half the look-back
_CODE = "paging.lookback"

Entry = tuple[Any, str]  # the value and the identity of a cursor


def _as_time(value: Any, top: Any) -> float | None:
    """Returns seconds since 1970 for a textual time, or for a timestamp between 2001 and 2096 in any usual unit. A lone number is an id."""
    if isinstance(top, list) and isinstance(value, int | float | Decimal):
        return next((float(value / units) for units in (1, 10**3, 10**6, 10**9) if 10**9 * units <= value < 4 * 10**9 * units), None)
    return seconds_of(value)


class Range(NamedTuple):
    """What a sweep lists."""

    floor: Any
    settles: Any  # the cursor below which no record can appear after the sweep's start
    is_deep: bool = False  # it reaches below the stored window


class Memory:
    """Holds every loaded record above its floor, and owns the condition that reports a shortened look-back."""

    def __init__(self, context: Context, lookback: timedelta) -> None:
        self._context, self.seconds = context, lookback.total_seconds()
        self.pages = 0  # counts the loaded pages
        self.settled: Any = None
        self.has_caught_up = False
        self._floor: Any = None
        self._floor_page = 0  # the count of pages when the floor last rose
        self._entries: dict[str, tuple[Any, int]] = {}  # by identity: the value, and the number of its page
        self._tops: collections.deque[tuple[float, Any]] = collections.deque()  # each with the time of the first sweep that saw it
        self._backlog_end: Any = None  # the value at which the source first caught up
        self._deep_due = 0.0
        self._warns_until: float | None = None

    def update(self, floor: Any, stored: Sequence[Entry], top: Any, pages: int) -> None:
        """Called before each request, with the parts of the position. Its count of `pages` is lower after a rejected batch."""
        if pages < self.pages:
            # A floor that rose after a rejected page may hide its records, so the memory then starts again from the stored window.
            self._entries = {identity: entry for identity, entry in self._entries.items() if max(entry[1], self._floor_page) <= pages}
            self.pages, self._floor_page = pages, min(self._floor_page, pages)
        if not self._entries:
            self._restore(floor, stored, top)
        if self.has_caught_up and self._backlog_end is None and top is not None:
            self._backlog_end = value_of(top)
            # The backlog was passed just now, but its times may show that most of it is too old to have late records.
            if floor is not None and (end := _as_time(self._backlog_end, top)) is not None:
                self._drop(value for value in self._values() if value <= floor and (_as_time(value, top) or 0) < end - self.seconds)
        if self._warns_until is not None and time.monotonic() >= self._warns_until:
            self._warns_until = None
            self._context.clear_condition(_CODE)

    def lacks(self, value: Any, identity: str) -> bool:
        return (self._floor is None or value > self._floor) and identity not in self._entries

    def add_page(self, entries: Iterable[Entry]) -> int:
        """Returns the page's number."""
        self.pages += 1
        for value, identity in entries:
            if self.lacks(value, identity):
                self._entries[identity] = value, self.pages
        if len(self._entries) > _REMEMBERED_MAX + _SLACK:
            self._drop([sorted(self._values())[-_REMEMBERED_MAX - 1]])
            if self._backlog_end is not None and self._floor > self._backlog_end:
                self._warn(f"items arrive so fast that the look-back covers only the newest {_REMEMBERED_MAX}, so a late item below them is missed",
                           "shorten cursor_lookback, or divide the items among several sources")
        return self.pages

    def start_sweep(self, floor: Any, stored: Sequence[Entry], top: Any) -> Range | None:
        """Returns None if no sweep is needed yet."""
        if not self._entries or top == self.settled:
            return None
        now, settles = time.monotonic(), self.settled
        if not self._tops or self._tops[-1][1] != top:
            self._tops.append((now, top))
        is_deep = floor is not None and (self._floor is None or self._floor < floor)
        if is_deep and (not self.has_caught_up or now < self._deep_due):
            return Range(floor, settles) if stored else None
        if is_deep:
            self._postpone_deep_sweep()  # also if it fails, so that its retries do not starve the listing
        while self._tops and self._tops[0][0] + self.seconds <= now:
            settles = self._tops.popleft()[1]
        return Range(self._floor, settles, is_deep)

    def finish_sweep(self, swept: Range) -> None:
        if swept.settles != self.settled:
            self.settled = swept.settles
            self._drop(value for value in self._values() if value < value_of(self.settled))
        if swept.is_deep:
            self._postpone_deep_sweep()

    def rewind(self) -> None:
        self._tops.clear()
        self.settled, self._deep_due = None, 0.0

    def _restore(self, floor: Any, stored: Sequence[Entry], top: Any) -> None:
        self._floor, self._entries = floor, {identity: (value, 0) for value, identity in stored}
        # A full window has fewer than STORED_MAX entries if its floor has cut through ties.
        is_full = len(stored) >= STORED_MAX // 2 and stored[0][0] != stored[-1][0]
        if is_full and (start := _as_time(floor, top)) is not None and 0 <= time.time() - start < self.seconds:
            self._warn(f"after the restart, the look-back covers only the newest {STORED_MAX} items, so a late item below them is missed",
                       "the warning ends after cursor_lookback; `sluice state reset` reads everything again")

    def _values(self) -> Iterable[Any]:
        return (value for value, _ in self._entries.values())

    def _drop(self, values: Iterable[Any]) -> None:
        """Raises the floor to the highest of `values`."""
        if (floor := max(values, default=None)) is not None:
            self._floor, self._entries = floor, {identity: entry for identity, entry in self._entries.items() if entry[0] > floor}
            self._floor_page = self.pages

    def _postpone_deep_sweep(self) -> None:
        self._deep_due = time.monotonic() + self.seconds * min(len(self._entries) / _RECORDS_OF_LONGEST_PAUSE, 1) / 2

    def _warn(self, text: str, hint: str) -> None:
        self._context.set_condition(_CODE, text, hint=hint)
        self._warns_until = time.monotonic() + self.seconds
