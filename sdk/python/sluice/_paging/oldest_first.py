# SPDX-License-Identifier: Apache-2.0
"""A listing that is read forwards: after a cursor, by tokens, or both."""
from collections.abc import Callable
from typing import Any

from ..context import Context
from ..cursors import UNIQUE_HINT, Mark, as_stored, fingerprint, is_opaque, unseen, value_of, with_seen
from ..errors import ConnectorError, FatalError, SluiceError
from ..pages import PageRequest, PageTokenExpired
from ..records import Record
from .listing import Fullness, Listing, Loaded, Response, fullness_of_ties, has_page_tokens, is_throttled
from .ties import TIES_MAX

_STUCK_HINT = ("check that fetch sends the cursor and asks for ascending order; if a whole page shares one time, raise the page size; "
               "if the page was not full, return Page(records, caught_up=True)")


def _has_record_cursors(page: Response) -> bool:
    return page.cursor is None and all(record.cursor is not None for record in page.records)


class OldestFirst(Listing):
    def __init__(self, context: Context, limit: int, fetch: Callable[[PageRequest], Any], unique_cursors: Callable[[], bool]) -> None:
        super().__init__(context, limit)
        self._fetch, self._unique_cursors = fetch, unique_cursors
        self._previous_first: Any = None  # the first cursor of the previous page of this listing
        self._sent = PageRequest()
        self._reported_time: Any = None  # of the ties in the condition paging.ties

    def load(self, position: Mark) -> Loaded:
        mark = position
        after, token = mark.following or (mark.cursor, mark.token)
        if token is None and mark.overlap and not self._unique_cursors():
            page = self._request_overlapping(mark)
        else:
            page = self._request(after, token)
        if token is None and (after is None or page.cursor is None or page.next_token is not None):  # a listing begins
            self.rewind()
        self.sizes.observe(len(page.records))
        if page.cursor is not None or mark.cursor_is_token:
            return self._by_token(mark, page)
        if any(record.cursor is not None for record in page.records) or (not page.records and (mark.overlap or mark.ties)):
            return self._by_cursor(mark, page)
        if page.records and not page.is_page and token is None:
            raise ConnectorError("paging.stuck", "a page has records but no new cursor, so the next request would repeat them",
                                 hint="give each record a cursor, or return Page(records, next_token=token)")
        return self._by_token(mark, page)

    def recover(self, position: Mark, error: SluiceError) -> Mark:
        if position.following:  # back ends report a stale token in many ways, and a stored cursor makes the token dispensable
            return position if is_throttled(error) else position._replace(following=None)
        if not isinstance(error, PageTokenExpired) or position.overlap or position.ties or (position.cursor is None and position.token is None):
            return position
        self.trail.restart()
        self.report_expired_token("give the records a cursor if the back end can filter by id or time")
        return Mark(None if position.token is None else position.cursor, cursor_is_token=position.cursor_is_token)

    def rewind(self) -> None:
        super().rewind()
        self._previous_first = None

    def retire(self) -> None:
        super().retire()
        if self._reported_time is not None:
            self.context.clear_condition("paging.ties")

    def _request(self, after: Any, token: Any = None) -> Response:
        self._sent = PageRequest(after, token, self.limit)
        return self._probe(after, token)

    def _probe(self, after: Any, token: Any = None) -> Response:
        return Response.of(self._fetch(PageRequest(as_stored(after), as_stored(token), self.limit)), "fetch", allows_cursor=True)

    def _request_overlapping(self, mark: Mark) -> Response:
        """A request after the last record's cursor would skip an item that shares it."""
        assert mark.overlap
        for is_repeat in (False, True):
            page = self._request(mark.overlap.cursor)
            has_token = page.next_token is not None
            records = mark.new_overlapping_records(page.records, may_precede=has_token) if _has_record_cursors(page) else None
            if records is None:
                return self._request(mark.cursor)
            if records or page.caught_up or has_token:
                return page._replace(records=records)
            if is_repeat:
                break
            # Nothing is new, or the page had no space for it. If the next request finds an item, that may also have just arrived.
            plain = self._request(mark.cursor)
            later = plain.records
            if not page.records or not later or not mark.new_records(later) or any(as_stored(record.cursor) == mark.cursor for record in later):
                return plain
        raise ConnectorError("paging.order", f"a page ends at the cursor {mark.cursor} although later items exist, so one that shares it could be skipped",
                             hint=f"raise the page size, or {UNIQUE_HINT}")

    def _by_cursor(self, mark: Mark, page: Response) -> Loaded:
        """The records' cursors are stored. Tokens are followed, but only in memory."""
        token, listed = self._sent.page_token, page.records
        has_tokens = token is not None or page.next_token is not None
        records = mark.new_records(listed, may_precede=has_tokens)
        if mark.are_updates(records):
            # A field that differs in every response is no update, and would be emitted without end.
            again = set(map(fingerprint, self._request(self._sent.after, token).records))
            records = [record for record in records if fingerprint(record) in again]
        if has_tokens:
            self._check_across_pages(mark, listed)
        is_loop = self.trail.leads_back(token, page.next_token)
        next_token = None if is_loop or page.next_token == token else page.next_token
        if not records and page.next_token == token and self._may_hide_records(mark, page):
            self._report_full_page(page)
        elif not is_loop:
            self.trail.clear_stuck()
        must_wait = self.trail.must_wait(not records and next_token is not None and not page.caught_up)
        end = mark.after(records)._replace(following=None if next_token is None else (self._sent.after, next_token))
        self._report_ties(mark, listed, end)
        is_exhausted = next_token is None and (not records or self._reported_time is not None)  # forgotten ties may look new in every listing
        return Loaded(mark, records, end, Mark.after, page.caught_up or must_wait or is_exhausted)

    def _report_ties(self, mark: Mark, listed: list[Record], end: Mark) -> None:
        if self._reported_time is None and mark.relists_forgotten(listed):
            self._reported_time = value_of(mark.cursor)
            self.context.set_condition("paging.ties", f"too many items share one timestamp to remember (at most {TIES_MAX}); "
                                       "if their ids ascend, a late one with a low id is missed, and otherwise some repeat",
                                       hint="use a finer timestamp; the warning ends with the next newer item")
        if self._reported_time is not None and self._reported_time != value_of(end.cursor):
            self._reported_time = None
            self.context.clear_condition("paging.ties")

    def _may_hide_records(self, mark: Mark, page: Response) -> bool:
        """An inclusive query repeats the last record, or those that share its time. They hide later records only if they fill the page."""
        size = len(page.records)
        if page.caught_up or size < 2 or not self.sizes.may_be_full(size):
            return False
        if self.sizes.is_full(size) or page.next_token is not None or not mark.ties or value_of(as_stored(page.records[0].cursor)) != value_of(mark.cursor):
            return True
        fullness = fullness_of_ties(self.sizes, size, mark.cursor, 1, self._probe)
        return fullness is not Fullness.NOT_FULL and not has_page_tokens(size, self._fetch)

    def _report_full_page(self, page: Response) -> None:
        self.trail.set_stuck("warning", f"all {len(page.records)} records of a full page were already read, so later ones may be unreachable", _STUCK_HINT)

    def _check_across_pages(self, mark: Mark, listed: list[Record]) -> None:
        if not listed:
            return
        first, last = as_stored(listed[0].cursor), as_stored(listed[-1].cursor)
        if self._previous_first is not None and value_of(last) < value_of(self._previous_first) and not is_opaque(last) and self._pages_descend(last):
            # A retry would hide that the cursor has passed the older pages.
            raise FatalError("paging.order", f"the page that ends at {last} follows the page that begins at {self._previous_first}, so older items were skipped",
                             hint="ask for ascending order or set `newest_first = True`, then run `sluice state reset` to read everything again")
        if mark.following and mark.overlap and first == mark.cursor and not self._unique_cursors() and not mark.overlap.ends_with(listed[0]):
            raise ConnectorError("paging.order", f"several records have the cursor {first}, so resuming there could skip some", hint=UNIQUE_HINT)
        self._previous_first = first

    def _pages_descend(self, last: Any) -> bool:
        """Numbered pages may have started again instead, at a record that has appeared late. `last` ends the current page."""
        top = self._probe(self._sent.after).records
        if not top or (start := value_of(as_stored(top[0].cursor))) <= value_of(last):
            return False
        again = self._probe(self._sent.after, self._sent.page_token).records  # the late record may be gone by now
        return not again or bool(value_of(as_stored(again[-1].cursor)) < start)

    def _by_token(self, mark: Mark, page: Response) -> Loaded:
        """The token of the page is stored, with the fingerprints of its emitted records. The last page is polled for new ones."""
        listed = page.records
        in_cursor = page.next_token is None and page.cursor is not None
        token, next_token = (mark.cursor, page.cursor) if in_cursor else (self._sent.page_token, page.next_token)
        if in_cursor and self.trail.repeats_page(token, next_token, listed):
            raise ConnectorError("paging.stuck", "the back end returned the same page and cursor again", hint="check that fetch sends the cursor")
        if mark.following:
            mark = Mark(self._sent.after, token=self._sent.page_token)
        if page.cursor is not None and any(record.cursor is not None for record in listed):
            mark = Mark(mark.cursor, token=mark.token, seen=mark.seen, cursor_is_token=True)
        records, kept = unseen(listed, mark.seen)
        start = mark._replace(seen=kept) if listed else mark
        if page.caught_up or (in_cursor and self._sent.page_token is not None):
            self.trail.restart()
        is_loop = self.trail.leads_back(token, next_token)
        if not records and self.sizes.may_be_full(len(listed)) and not page.caught_up and next_token is not None and next_token == token:
            self._report_full_page(page)
        elif not is_loop:
            self.trail.clear_stuck()
        turns = next_token is not None and next_token != token and not is_loop
        if not turns:
            end = start._replace(seen=(*start.seen, *map(fingerprint, records)))
        elif in_cursor:
            end = Mark(next_token, cursor_is_token=mark.cursor_is_token)
        else:
            end = Mark(mark.cursor, token=next_token, cursor_is_token=mark.cursor_is_token)
        must_wait = self.trail.must_wait(not records and turns and not page.caught_up)
        return Loaded(start, records, end, with_seen, page.caught_up or must_wait or (not records and not turns))
