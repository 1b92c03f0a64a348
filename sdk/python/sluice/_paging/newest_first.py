# SPDX-License-Identifier: Apache-2.0
"""A listing that is read in passes, each from the newest record down to the watermark."""
import copy
import itertools
from collections.abc import Callable, Sequence
from typing import Any

from ..context import Context
from ..cursors import as_stored, checked_cursors, is_opaque, value_of
from ..errors import ConnectorError, FatalError, SluiceError
from ..pages import PageRequest
from ..records import Record
from .listing import Fullness, Listing, Loaded, Response, Turn, fullness_of_ties, has_page_tokens, is_usual_cap, rejects_position
from .watermark import TIES_MAX, Bound, Feed, Pass

_ORDER_HINT = "`newest_first` is set, so ask for descending order of the cursor; if items can share a value such as a time, use the cursor [value, id]"
_TIES_HINT = "raise the page size, return a next_token, or ask for (time, id) < before"


def _check_descending(records: Sequence[Record], stored: Any) -> None:
    cursors = [record.cursor for record in records]
    known = cursors if stored is None else [stored, *cursors]
    try:
        if len({(is_opaque(cursor), isinstance(cursor, list)) for cursor in known}) > 1:
            raise TypeError
        max(map(value_of, known), default=None)
        for earlier, later in itertools.pairwise(cursors):
            if value_of(earlier) < value_of(later) or (earlier == later and not isinstance(later, list)):
                raise ConnectorError("paging.order", f"the back end returned the cursor {later} after {earlier}", hint=_ORDER_HINT)
    except TypeError:
        raise FatalError("paging.cursor_kind", f"the cursors of a page cannot be compared with each other, or with the stored {stored!r}",
                         hint="use one kind of cursor; after changing it, run `sluice state reset`") from None


def _with_cursor(record: Record, cursor: Any) -> Record:
    if record.cursor == cursor and type(record.cursor) is type(cursor):
        return record
    stored = copy.copy(record)
    stored.cursor = cursor
    return stored


def _ascend(feed: Feed, records: Sequence[Record]) -> Feed:
    return Feed(feed.mark.moved(records))


def _descend(feed: Feed, records: Sequence[Record]) -> Feed:
    assert feed.current is not None
    current = feed.current.descend(records)
    return Feed(feed.mark, current._replace(before=records[-1].cursor) if records and current.token is None else current)


class NewestFirst(Listing):
    def __init__(self, context: Context, limit: int, fetch: Callable[[PageRequest], Any]) -> None:
        super().__init__(context, limit)
        self._fetch = fetch
        self._has_found_records = True  # in this pass, which may have begun before a restart
        self._are_ties_checked = self._uses_tokens = self._forgets = False
        self._unpaged_size = 0  # of a page that seemed full, and beyond which the back end cannot be asked
        self._previous_size = 0

    def load(self, position: Feed) -> Loaded:
        mark, is_first_page, start = position.mark, position.current is None, position.current or Pass()
        self._has_found_records &= not is_first_page
        self._report_ties(mark)
        if start.token is None:
            self.trail.restart()
        page = self._request(mark, start)
        self.trail.check_unbroken(start.token, page, lambda token: self._request(mark, start._replace(token=token)))
        listed = page.records
        self._check_top(mark, start, listed)
        self.sizes.observe(len(listed))
        turn = self.trail.turn(start.token, page)
        if turn is Turn.STUCK:
            return Loaded(position, (), position, _descend, is_idle=True)
        self._uses_tokens |= page.next_token is not None
        if self._uses_tokens or len(listed) > self._unpaged_size:
            self._unpaged_size = 0

        reached = mark.reached_at(listed)
        is_last = reached is not None or page.caught_up
        if start.oldest.cursor is None:
            start = start._replace(top=Bound.top_of(listed[:reached]))
        start = start._replace(skips=start.must_skip(listed[:reached]))
        unpassed = [] if start.skips else start.oldest.below(listed[:reached])
        passed = start.descend(unpassed)
        records = list(itertools.filterfalse(mark.knows(), unpassed))
        self._has_found_records |= bool(records)
        # The page holds only known ties of the watermark. Further ones are looked for once, and again when a newer item arrives.
        if is_first_page and listed and not records:
            is_last = is_last or self._are_ties_checked or (page.next_token is None and not self.sizes.may_be_full(len(listed)))
        following: Pass | None = None
        if not is_last and turn is Turn.NEXT:
            following = passed._replace(token=page.next_token)
        elif not is_last:
            turn = self._turn_by_cursor(mark, passed, listed, bool(records))
            if turn is Turn.STUCK:
                return Loaded(position, (), position, _descend, is_idle=True)
            following = passed._replace(before=listed[-1].cursor) if turn is Turn.NEXT else None
        if not self._unpaged_size:
            self.trail.clear_stuck()
        if following is None and start.skips:  # the oldest emitted records are gone, so the skipped ones may include new ones
            return Loaded(position, (), Feed(mark), _descend)
        must_wait = self.trail.must_wait(following is not None and not listed)
        self._are_ties_checked = following is None and not self._has_found_records

        if is_first_page and following is None:  # the page is a whole pass, so it is emitted oldest first
            return Loaded(position, records[::-1], _ascend(position, records[::-1]), _ascend, is_idle=True)
        end = Feed(passed.top.merged(mark)) if following is None else Feed(mark, following)
        # Items may have moved to the top during a pass of several pages, so another pass follows at once.
        return Loaded(Feed(mark, start), records, end, _descend, must_wait or self._are_ties_checked)

    def recover(self, position: Feed, error: SluiceError) -> Feed:
        self.trail.note_failure(error)
        current = position.current
        if current is None or not rejects_position(error):
            return position
        # The cursor replaces a rejected token. If it is rejected too, the pass starts again at the top.
        return Feed(position.mark, current._replace(token=None, skips=False, before=None if current.token is None else current.oldest.cursor))

    def rewind(self) -> None:
        super().rewind()
        self._has_found_records, self._are_ties_checked = True, False

    def retire(self) -> None:
        super().retire()
        self._report_ties(Bound())

    def _request(self, mark: Bound, current: Pass) -> Response:
        page = Response.of(self._fetch(PageRequest(as_stored(mark.cursor), as_stored(current.token), self.limit, as_stored(current.before))), "fetch")
        if any(record.cursor is None for record in page.records):
            raise FatalError("paging.cursor_kind", "a record of a newest-first listing has no cursor",
                             hint="give each record the number, [time, id] or id by which the back end sorts")
        records = list(map(_with_cursor, page.records, checked_cursors(page.records)))
        _check_descending(records, mark.cursor if current.top.cursor is None else current.top.cursor)
        return page._replace(records=records)

    def _check_top(self, mark: Bound, current: Pass, listed: Sequence[Record]) -> None:
        """A record above the start of the pass has just arrived, or else the pages ascend and no pass would ever emit it."""
        if current.token is None or current.top.cursor is None or not listed or value_of(listed[0].cursor) <= value_of(current.top.cursor):
            return
        top = self._request(mark, Pass(current.top)).records
        if top and value_of(top[0].cursor) < value_of(listed[0].cursor):
            raise ConnectorError("paging.order", f"the first page begins at {top[0].cursor}, but a later page has {listed[0].cursor}", hint=_ORDER_HINT)

    def _turn_by_cursor(self, mark: Bound, current: Pass, listed: Sequence[Record], has_new_records: bool) -> Turn:
        """Whether the pass continues with the page before the last listed record."""
        before, size = current.before, len(listed)
        if current.token is not None or not listed:
            return Turn.END
        previous_size, self._previous_size = self._previous_size, size
        last = listed[-1].cursor
        if before is not None and has_new_records:
            self.sizes.observe_cap(previous_size)
        if before is None or has_new_records or (last != before and value_of(last) <= value_of(before)):
            return Turn.NEXT
        if not self.sizes.may_be_full(size) or self._uses_tokens or size == 1:
            return Turn.END
        if has_page_tokens(size, self._fetch):
            self._uses_tokens = True
            return Turn.END
        if isinstance(before, list) and value_of(listed[0].cursor) == value_of(before):
            return self._turn_at_ties(mark, before, size)
        misses_watermark = mark.cursor is not None and (is_opaque(last) or value_of(last) > value_of(mark.cursor))
        if self.sizes.is_full(size) or is_usual_cap(size) or misses_watermark:
            self._unpaged_size = size
            self.trail.set_stuck("warning", "a full page came again without a token, so older items may have been missed",
                                 "make fetch send page_request.before or return a next_token; on the last page, it can set caught_up")
        return Turn.END

    def _turn_at_ties(self, mark: Bound, before: list[Any], size: int) -> Turn:
        fullness = fullness_of_ties(self.sizes, size, before, -1, lambda cursor: self._request(mark, Pass(before=cursor)))
        if fullness is Fullness.FULL:
            raise ConnectorError("paging.stuck", f"a full page shares the time of {before}, so older items cannot be reached", hint=_TIES_HINT)
        if fullness is Fullness.NOT_FULL:
            return Turn.END
        # The pass stays open. The first newer item shows whether a page can be larger.
        self.trail.set_stuck("warning", f"all {size} listed items share one time, so further ones are unreachable if that is the back end's page limit",
                             f"{_TIES_HINT}; if the page was not full, set caught_up")
        return Turn.STUCK

    def _report_ties(self, mark: Bound) -> None:
        forgets = len(mark.known) >= TIES_MAX
        if forgets and not self._forgets:
            self.context.set_condition("paging.ties", f"at least {TIES_MAX} items share one timestamp; a further one is found only if it is listed above them",
                                       hint="the warning ends with the next newer item")
        elif self._forgets and not forgets:
            self.context.clear_condition("paging.ties")
        self._forgets = forgets
