# SPDX-License-Identifier: Apache-2.0
"""Holds one page of records and one page of children, and emits them over as many polls as the daemon's limits require."""
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any, NamedTuple

from ..context import Context
from ..cursors import as_stored
from ..errors import classify, stop_at_record_error
from ..pages import PageTooLarge
from ..results import SourceWriter
from .children import Pending
from .listing import Listing, Loaded, is_throttled
from .probe import Probe
from .replay import Replay
from .sizer import PageSizer

_POLL_SECONDS = 0.05  # a poll fetches further pages until it is this old


class Level(NamedTuple):
    """The progress in the source's records, or in the children of one of them."""

    listing: Listing
    position: Any  # what is stored
    page: Loaded | None = None  # the page that is being emitted
    emitted: int = 0
    due: float = 0.0  # of the next request, on time.monotonic()

    def emit(self, writer: SourceWriter) -> tuple["Level", Pending]:
        """Emits until the page ends, the poll is full, or a record has children. They are stored with it, as work that is still to do."""
        assert self.page is not None
        records, index, children = self.page.records, self.emitted, None
        while not children and index < len(records) and (records[index].skip or writer.append(records[index])):
            children = records[index].children
            index += 1
        pending = Pending([[kind, as_stored(parent)] for kind, parent in children.items()]) if children else Pending()
        if index == len(records):
            return Level(self.listing, self.page.end, due=self.due), pending
        return self._replace(position=self.page.advance(self.position, records[self.emitted:index]), emitted=index), pending


class Starter(NamedTuple):
    """Starts the listing of the source's records with the page size of `sizer`."""

    sizer: PageSizer
    start: Callable[[Any, Any], Level]  # at a stored state, with the position of the listing that it replaces


class Reader:
    def __init__(self, context: Context, poll_interval: Callable[[], timedelta], items: Starter, children: Level, state: Any, replay: Replay,
                 probe: Probe) -> None:
        self._context, self._poll_interval, self._replay, self._probe = context, poll_interval, replay, probe
        self._starter = items
        self._items, self._children = items.start(state, None), children
        self._in_flight: dict[int, tuple[Level, Level]] = {}  # the progress before each batch that has no result yet
        self._failure: Exception | None = None

    def poll(self, writer: SourceWriter) -> None:
        if self._failure is not None:
            failure, self._failure = self._failure, None
            raise failure
        if self._level.page is None:
            if self._level.due > max(time.monotonic(), writer.wait_until):
                return
            self._context.sleep(self._level.due - time.monotonic())
        before, stored = (self._items, self._children), self._state()
        until = time.monotonic() + _POLL_SECONDS
        while self._level.page is not None or self._load(has_progress=lambda: bool(writer.records) or self._state() != stored):
            if not self._emit(writer) or time.monotonic() >= until:
                break
        if (state := self._state()) != stored:
            writer.set_state(state)
        if writer.records or writer.state is not None:
            self._in_flight[writer.batch_id] = before
        is_idle = self._level.page is None and bool(self._level.due)
        if not writer.records and not is_idle:
            self._context.wake()  # empty pages that advance the position are not the end
        self._context.set_finished(is_idle and not self._children.position.listings)

    def request_page(self) -> None:
        """Requests the next page without emitting it. The reader must not be used afterwards."""
        self._level.listing.load(self._level.position)

    def on_result(self, batch_id: int, stored: bool) -> None:
        before = self._in_flight.pop(batch_id, None)
        if before is None or stored:
            return
        self._in_flight = {earlier: progress for earlier, progress in self._in_flight.items() if earlier < batch_id}
        self._items, self._children = (level._replace(due=0.0) for level in before)
        for level in before:
            level.listing.rewind()
        self._context.set_finished(False)

    @property
    def _level(self) -> Level:
        return self._children if self._children.position.listings else self._items

    @_level.setter
    def _level(self, level: Level) -> None:
        if self._children.position.listings:
            self._children = level
        else:
            self._items = level

    def _state(self) -> dict[str, Any]:
        return {**self._items.position.to_state(), **self._children.position.to_state()}

    def _load(self, has_progress: Callable[[], bool]) -> bool:
        """Returns False if the request failed after earlier pages of this poll. They are stored first, and the next poll raises the error.

        It also returns False if the page was too large, and the next poll is to request a smaller one.
        """
        reads_children = bool(self._children.position.listings)
        sizer, start = self._starter
        if not reads_children and self._level.listing.limit != sizer.size:  # a token may be valid for only one page size, so the listing continues as after a restart
            self._level.listing.retire()
            self._level = start(as_stored(self._state()), self._level.position)
        listing, position = self._level.listing, self._level.position
        try:
            with stop_at_record_error('return Record(..., problem="why") for the item to reject it, or Record(..., skip=True) to pass over it'):
                page = listing.load(position)
        except Exception as error:
            failure = classify(error, "poll")
            self._replay.end_attempt(is_throttled(failure))
            if not reads_children and isinstance(failure, PageTooLarge) and sizer.shrink(failure):
                self._context.log.info("requesting %d items per page, because %s", sizer.size, failure.text)
                self._level = Level(listing, position)
                return False
            self._failure = error if has_progress() else None
            self._level = Level(listing, listing.recover(position, failure))
            if self._failure is None:
                raise
            return False
        self._replay.end_attempt(was_throttled=False)
        if not reads_children:
            sizer.grow(may_restart=page.is_idle)
        is_stale = self._probe.take_replayed() and not page.records
        self._level = Level(listing, page.start, page, due=time.monotonic() + self._poll_interval().total_seconds() if page.is_idle and not is_stale else 0.0)
        return True

    def _emit(self, writer: SourceWriter) -> bool:
        """Returns False if the poll is full, or if the next request must wait."""
        listing = self._level.listing
        self._level, pending = self._level.emit(writer)
        if pending.listings:
            self._children = Level(self._children.listing, pending)
        following = self._level
        return not following.due if following.page is None else following.listing is not listing
