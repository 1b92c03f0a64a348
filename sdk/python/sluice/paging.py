# SPDX-License-Identifier: Apache-2.0
"""A source that reads an API or a table page by page.

After the last page of a listing with tokens, the source polls from the last cursor, or requests the last page again if the items have no cursors.

With `newest_first`, each pass starts at the first page and ends at the items of the previous pass, and a pass of several pages emits its items newest
first. With [time, id], request `time <= before[0]`, because a page can end among items with the same time. To see updates, let the API sort by the
time of the last update. With opaque ids as cursors, it must sort by the time of creation.
"""
import abc
from collections.abc import Iterable
from datetime import timedelta
from typing import Any

from ._paging.children import Children, Pending
from ._paging.lookback import Lookback, Tracked
from ._paging.lookback_memory import Memory
from ._paging.newest_first import NewestFirst
from ._paging.oldest_first import OldestFirst
from ._paging.probe import Probe
from ._paging.reader import Level, Reader, Starter
from ._paging.replay import Replay
from ._paging.sizer import PageSizer
from ._paging.watermark import Feed
from .connector import S, Source
from .cursors import Mark
from .errors import FatalError
from .pages import ChildRequest, Page, PageRequest
from .records import Record
from .results import SourceWriter
from .retries import check_with_setting


class PagedSource(Source[S]):
    """Stores the position with the records, emits records again if they were not stored, and waits between requests once it has caught up.

    A cursor is any JSON value. Numbers must be in order, and so must the times of [time, id], whose id only identifies. Other values are opaque.
    A time is a number, a datetime, or a text in the format of ISO 8601, mail or HTTP. Texts are compared by their instant, in UTC if they have no offset.
    Unless the cursor is a list, each oldest-first request starts one record early, which reveals an item that shares the last record's cursor.
    """

    max_batches_in_flight = 4
    can_wait = True
    bulk = True
    unique_cursors = False  # True: no two items can share a cursor, so requests need not overlap
    newest_first = False  # True: the back end lists the newest item first, and each pass reads from the top down to the stored watermark
    # How long after the cursor has passed it an item may still appear. None: one minute with `newest_first`, and otherwise no look-back.
    cursor_lookback: timedelta | None = None
    page_request = PageRequest()  # during `fetch`: the page size, the page token, and with `newest_first` the cursor `before`

    @property
    def poll_interval(self) -> timedelta:
        """The wait after a request that found nothing new: the setting `poll_interval` if there is one, or else five seconds."""
        interval: timedelta = getattr(self.settings, "poll_interval", timedelta(seconds=5))
        return interval

    def connect(self) -> None:
        """Makes one attempt to connect, or only creates a client. The connectivity check runs it and the first `fetch`, whose page the first poll emits."""

    @abc.abstractmethod
    def fetch(self, cursor: Any) -> Page | Iterable[Record]:
        """Makes one request for the records after `cursor`, oldest first, and changes nothing in the back end. None means the beginning.

        Return a record for every item, because only records move the cursor. Give a bad one a `problem`, and an unwanted one `skip=True`.
        With `newest_first`, it requests the records before `self.page_request.before`, newest first, and may ignore `cursor`.
        """

    def fetch_children(self, request: ChildRequest) -> Page | Iterable[Record]:
        """Returns one page of a record's `children`. An error with the HTTP status 404 or 410, if it repeats, means that the parent was deleted."""
        raise FatalError("plugin.contract", f'a record has the children "{request.kind}", but the source does not override fetch_children')

    def open(self, state: Any) -> None:
        self.__state, self.__probe = state, Probe(has_position=state is not None)
        self.__reader = self.__new_reader()
        self.context.set_finished(False)
        if type(self).open is PagedSource.open:
            check_with_setting(self.context, self.settings, self.connect, self.__request_first_page)
        else:  # the override may go on to prepare `fetch`
            check_with_setting(self.context, self.settings, self.connect)

    def poll(self, writer: SourceWriter) -> None:
        self.__reader.poll(writer)

    def on_result(self, batch_id: int, stored: bool) -> None:
        self.__reader.on_result(batch_id, stored)

    def _sluice_check(self) -> None:
        if type(self).open is not PagedSource.open:
            check_with_setting(self.context, self.settings, self.__request_first_page)

    def __request_first_page(self) -> None:
        # An override of `poll` may prepare each `fetch`. With `drains`, the page that `sluice doctor` discards would be lost.
        if type(self).poll is PagedSource.poll and getattr(self, "drains", False) is not True:
            self.__probe.run(self.__new_reader().request_page)

    def __new_reader(self) -> Reader:
        size = getattr(self.settings, "page_size", None)
        limit = size if isinstance(size, int) and size > 0 else PageRequest.limit
        replay, sizer = Replay(), PageSizer(limit)
        fetch_once = sizer.guard(self.__probe.wrap(self.__fetch), self.newest_first)
        fetch, fetch_children = replay.wrap(fetch_once), replay.wrap(self.__probe.wrap(self.fetch_children))
        lookback = timedelta(minutes=1 if self.newest_first else 0) if self.cursor_lookback is None else self.cursor_lookback
        memory = Memory(self.context, lookback)  # outlives a change of the page size

        def start_items(state: Any, previous: Any) -> Level:
            if self.newest_first:
                items = Level(NewestFirst(self.context, sizer.size, fetch), Feed.from_state(state))
            else:
                items = Level(OldestFirst(self.context, sizer.size, fetch, lambda: self.unique_cursors), Mark.from_state(state))
            pages = previous.pages if isinstance(previous, Tracked) else 0
            return Level(Lookback(items.listing, fetch_once, memory), Tracked.from_state(items.position, state, pages)) if lookback > timedelta(0) else items

        children = Level(Children(self.context, limit, fetch_children, fetch), Pending.from_state(self.__state))
        return Reader(self.context, lambda: self.poll_interval, Starter(sizer, start_items), children, self.__state, replay, self.__probe)

    def __fetch(self, request: PageRequest) -> Page | Iterable[Record]:
        if isinstance(self.page_request, PageRequest):  # a subclass may use the name for something else
            self.page_request = request
        return self.fetch(request.after)
