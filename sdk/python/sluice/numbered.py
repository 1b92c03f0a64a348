# SPDX-License-Identifier: Apache-2.0
"""Paging by page numbers."""
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from .cursors import as_stored, listed_identity, value_of
from .errors import ConnectorError, classify
from .pages import Page, PageTokenExpired
from .records import Record

_ANCHORS_MAX = 16
_UNSORTED = 2
_SHIFTS_MAX = 8  # of one page during one call
_VOLATILE_HINT = "give the records a cursor, or leave out the fields that change"


def _identities(records: Iterable[Record]) -> set[str]:
    return set(map(listed_identity, records))


def _direction_after(direction: int, last: Any, records: Iterable[Record]) -> tuple[int, Any]:
    """Returns the direction once the records have followed the value `last`, and their last value."""
    for value in (value_of(as_stored(record.cursor)) for record in records if record.cursor is not None):
        if last is not None and value != last:
            step = 1 if value > last else -1
            direction = step if direction in (0, step) else _UNSORTED
        last = value
    return direction, last


class _Token(NamedTuple):
    """The listing continues after the anchors, which were at the end of the page before `number`."""

    number: int
    rewinds: int = 0  # keeps a page that is read again from looking like a cycle of tokens
    direction: int = 0  # 1 if the cursors ascend, -1 if they descend, 0 if that is unknown, or _UNSORTED
    last_value: Any = None
    anchors: Sequence[str] = ()

    def has_passed(self, record: Record) -> bool:
        """Only for a sorted listing."""
        if record.cursor is not None and (value := value_of(as_stored(record.cursor))) != self.last_value:
            return bool((value < self.last_value) == (self.direction > 0))
        return listed_identity(record) in self.anchors

    def ends_with_anchors(self, identities: Sequence[str], count: int) -> bool:
        """Whether the first `count` records end with anchors in their order: from the start of the page, or with at least half of them.

        A single match may be an equal record, or one that has moved.
        """
        anchors = reversed(self.anchors)  # each search continues where the previous one ended
        return all(identity in anchors for identity in reversed(identities[max(count - (len(self.anchors) + 1) // 2, 0):count]))

    def count_passed(self, records: list[Record]) -> int:
        """Returns the number of records up to the last one that was passed."""
        counts = range(len(records), 0, -1)
        if self.direction and _direction_after(self.direction, None, records)[0] != _UNSORTED:
            return next((count for count in counts if self.has_passed(records[count - 1])), 0)
        identities = list(map(listed_identity, records))
        return next((count for count in counts if self.ends_with_anchors(identities, count)), 0)

    def is_in_place(self, previous: list[Record], listed: list[Record]) -> bool:
        """Whether the previous page still ends with the last anchor, so that nothing has moved to the listed page."""
        return bool(previous) and listed_identity(previous[-1]) == self.anchors[-1] and _identities(previous) != _identities(listed)

    def continue_at(self, number: int, records: list[Record]) -> Page:
        direction, last_value = _direction_after(self.direction, self.last_value, records)
        anchors = [*self.anchors, *map(listed_identity, records[-_ANCHORS_MAX:])][-_ANCHORS_MAX:]
        return Page(records, next_token=_Token(number, self.rewinds + (number < self.number), direction, last_value, anchors)._asdict())


def fetch_numbered(page_token: Any, read: Callable[[int], Iterable[Record]], first: int = 1) -> Page:
    """Implements `fetch` or `fetch_children` for a back end with numbered pages, the first of which has the number `first`.

    `read(number)` returns the records of a page, and none after the last page. An error with the HTTP status 404 also means that.
    A deletion moves later items to an earlier page. To find them, each call reads its page, the previous page, and its page again.
    Records are recognised by their cursor or, without one, by their key and payload.
    """
    def read_page(number: int) -> list[Record]:
        # A proxy may answer every request with 404 for a while, so the status counts only if it repeats after the first page has answered.
        for is_repeat in (False, True):
            if is_repeat:
                list(read(first))
            try:
                return list(read(number))
            except Exception as error:
                if number <= first or classify(error, "fetch").http_status != 404:
                    raise
        return []

    try:
        token = _Token(first) if page_token is None else _Token(**page_token)
    except TypeError:
        raise PageTokenExpired from None
    listed = read_page(token.number)
    if not token.anchors:
        return token.continue_at(token.number + 1, listed) if listed else Page([])
    for _ in range(_SHIFTS_MAX):
        if (page := _find_place(token, listed, read_page, first)) is not None:
            return page
        # An insertion between the two requests may have undone a deletion, and moved an item back to this page.
        earlier, listed = listed, read_page(token.number)
        if _identities(earlier[:1]) == _identities(listed[:1]):
            return token.continue_at(token.number + 1, listed) if listed else Page([])
    raise ConnectorError("paging.stuck", f"page {token.number} begins with another record in every response", hint=_VOLATILE_HINT)


def _find_place(token: _Token, listed: list[Record], read_page: Callable[[int], list[Record]], first: int) -> Page | None:
    """Returns the records after the anchors, or None if those are at the end of the previous page."""
    number = token.number
    if passed := token.count_passed(listed):
        is_certain = listed[passed - 1].cursor is not None and listed_identity(listed[passed - 1]) in token.anchors
        later = listed if not is_certain and number > first and token.is_in_place(read_page(number - 1), listed) else listed[passed:]
        if not later and _identities(read_page(number + 1)) == _identities(listed):
            raise ConnectorError("paging.stuck", f"the pages {number} and {number + 1} are the same",
                                 hint="check that the page number is sent, and return no records after the last page")
        return token.continue_at(number + 1, later)
    if number <= first:  # no page has a record that was passed, so the listing is read from its start
        if listed and _identities(read_page(first)).isdisjoint(_identities(listed)):
            raise ConnectorError("paging.stuck", "the records of the first page differ in every response, so the next page cannot be found", hint=_VOLATILE_HINT)
        return _Token(first, token.rewinds + 1).continue_at(first + 1, listed) if listed else Page([])
    previous = read_page(number - 1)
    if not (passed := token.count_passed(previous)):
        return token.continue_at(max(number - 2, first), [])
    if moved := previous[passed:]:  # the listing has changed, and may have done so between the two requests
        return token.continue_at(number, moved)
    return None
