# SPDX-License-Identifier: Apache-2.0
"""What all listings share. Positions are immutable, so that the source can return to the one before a rejected batch."""
import abc
import collections
import contextlib
import datetime
import enum
from collections.abc import Callable, Iterable, Sequence
from decimal import Decimal
from typing import Any, NamedTuple

from ..context import Context, Severity
from ..cursors import as_stored, fingerprint, listed_identity, value_of
from ..errors import FatalError, SluiceError, classify
from ..pages import Page, PageRequest, PageTokenExpired
from ..records import Record

_SMALLEST_PAGE_CAP = 10  # a shorter page is probably not full
EMPTY_PAGES_MAX = 100  # after this many pages without a new record, further tokens are followed at the poll interval
_ONE_OFF_EMPTY_PAGES_MAX = 1000  # a one-off job follows this many, and then fails
_TOKENS_REMEMBERED = 1024
_TOKEN_HINT = "check how fetch reads and sends the page token; on the last page, it can set caught_up"


class Response(NamedTuple):
    """A validated Page. An absent token is None."""

    records: list[Record]
    next_token: Any
    cursor: Any
    caught_up: bool
    is_page: bool  # rather than a plain list of records

    @staticmethod
    def of(fetched: Page | Iterable[Record] | None, call: str, *, allows_cursor: bool = False) -> "Response":
        if fetched is None:
            raise FatalError("plugin.contract", f"{call} returned None", hint="return a Page or a list of records, which may be empty")
        page = fetched if isinstance(fetched, Page) else Page(fetched)
        records = list(page.records)
        if not all(isinstance(record, Record) for record in records):
            raise FatalError("plugin.contract", f"{call} returned an item that is not a sluice.Record")
        if page.cursor is not None and not allows_cursor:
            raise FatalError("plugin.contract", f"{call} returned a page with a cursor, which only an oldest-first listing can have",
                             hint="return Page(records, next_token=token)")
        token = None if page.next_token == "" or page.next_token is False else as_stored(page.next_token)
        cursor = None if page.cursor == "" and not page.caught_up else as_stored(page.cursor)
        return Response(records, token, cursor, page.caught_up, page is fetched)


class Loaded(NamedTuple):
    start: Any  # the position before the page
    records: Sequence[Record]  # the new ones, in the order of emission
    end: Any  # the position after the page
    advance: Callable[[Any, Sequence[Record]], Any]  # passes the next records of the page
    is_idle: bool = False  # the next request waits for the poll interval


class PageSizes:
    """A back end may cap its pages below the requested size, so the largest page so far may be full too."""

    def __init__(self, limit: int) -> None:
        self._limit = self._cap = limit
        self._largest = 0

    def observe(self, size: int) -> None:
        self._largest = max(self._largest, size)

    def observe_cap(self, size: int) -> None:
        """A page of this size was followed by further records."""
        if size >= _SMALLEST_PAGE_CAP:
            self._cap = size

    def is_full(self, size: int) -> bool:
        return size >= min(self._limit, self._cap)

    def is_short(self, size: int) -> bool:
        return size < max(_SMALLEST_PAGE_CAP, self._largest // 2)

    def may_be_full(self, size: int) -> bool:
        return self.is_full(size) or _SMALLEST_PAGE_CAP <= size == self._largest


def is_usual_cap(size: int) -> bool:
    """Decides whether a page was full if no response can show it: back ends cap their pages at round numbers."""
    return size % 5000 == 0 if size > 5000 else size % 10 == 0 or size % 25 == 0


def is_throttled(error: SluiceError) -> bool:
    """The back end or the client's own limit has refused the request, so it had no effect."""
    return error.http_status == 429 or error.code == "http.rate_limited"


def rejects_position(error: SluiceError) -> bool:
    """How back ends refuse a stale token, or a cursor that they do not know."""
    return isinstance(error, PageTokenExpired) or error.http_status in (400, 404, 410, 422)


def has_page_tokens(size: int, fetch: Callable[[PageRequest], Any]) -> bool:
    """Whether a listing of `size` records gets a token if the page is smaller. A page without a token is then the last one."""
    try:
        return Response.of(fetch(PageRequest(limit=size - 1)), "fetch", allows_cursor=True).next_token is not None
    except Exception as error:
        if not rejects_position(classify(error, "fetch")):
            raise
        return False


def _times_beyond(time: Any, sign: int) -> list[Any]:
    if isinstance(time, int | Decimal):
        return [time + sign * step for step in (1, 1000, 1_000_000)]  # fetch may round the time to a larger unit
    with contextlib.suppress(TypeError, ValueError, OverflowError):
        start = time[:19]  # the fraction and the zone keep their format
        moved = datetime.datetime.fromisoformat(start) + sign * datetime.timedelta(**{"seconds" if len(start) == 19 else "days": 1})
        return [moved.isoformat(start[10:11] or "T")[:len(start)] + time[19:]]
    return []


def _has_records_beyond(tie: list[Any], sign: int, request_from: Callable[[Any], Response]) -> bool | None:
    """Whether the back end may have records beyond the time of `tie`: later ones if `sign` is 1, earlier ones if it is -1.

    A page that held only that time was then full. Returns None if the back end ignores the cursor that `request_from` sends.
    """
    times = _times_beyond(tie[0], sign)
    for time in times:
        try:
            records = request_from([time, *tie[1:]]).records
        except Exception as error:
            if not rejects_position(classify(error, "fetch")):
                raise
            return True
        if not records:
            return False
        values = (value_of(as_stored(record.cursor)) for record in records)
        if any(value > value_of(tie) if sign > 0 else value < value_of(tie) for value in values):
            return True
    return None if times else True


class Fullness(enum.Enum):
    FULL = enum.auto()
    POSSIBLY_FULL = enum.auto()  # the back end lists nothing but this page
    NOT_FULL = enum.auto()


def fullness_of_ties(sizes: PageSizes, size: int, tie: list[Any], sign: int, request_from: Callable[[Any], Response]) -> Fullness:
    """Whether a page of `size` records that all have the time of `tie` was full. `sign` is 1 if the times ascend, and -1 if they descend."""
    if sizes.is_full(size):
        return Fullness.FULL
    beyond = _has_records_beyond(tie, sign, request_from)
    if beyond or (beyond is None and sign > 0):
        return Fullness.FULL
    first_page = request_from(None)  # if it has other times too, its size is the cap or lies below it
    sizes.observe(len(first_page.records))
    if len(first_page.records) > size or first_page.next_token is not None:
        return Fullness.NOT_FULL
    if len(first_page.records) == size and any(value_of(as_stored(record.cursor)) != value_of(tie) for record in first_page.records):
        return Fullness.FULL
    return Fullness.POSSIBLY_FULL if is_usual_cap(size) else Fullness.NOT_FULL


def _is_scroll(token: Any, last_page: Response, request: Callable[[Any], Response]) -> bool:
    """Whether the back end answers a repeated token with the next page. An empty page cannot show that, so the second page is used then."""
    page = last_page
    if not page.records:
        first_page = request(None)
        if (token := first_page.next_token) is None or first_page.caught_up:
            return False
        page = request(token)
    return bool(page.records) and set(map(listed_identity, page.records)).isdisjoint(map(listed_identity, request(token).records))


class Listing(abc.ABC):
    """Decides which page to request next, which of its records are new, and how emitting them moves the position."""

    def __init__(self, context: Context, limit: int, subject: str = "") -> None:
        self.context, self.limit = context, limit
        self.trail, self.sizes = TokenTrail(context, subject), PageSizes(limit)

    @abc.abstractmethod
    def load(self, position: Any) -> Loaded:
        """Requests the page at `position`."""

    @abc.abstractmethod
    def recover(self, position: Any, error: SluiceError) -> Any:
        """Returns the position at which to try again after `load` has failed."""

    def rewind(self) -> None:
        """The source has returned to an earlier position."""
        self.trail.restart()

    def retire(self) -> None:
        """Another listing replaces this one, and sets again the conditions that still hold."""
        self.trail.clear_stuck()

    def report_expired_token(self, hint: str) -> None:
        text = "the page token expired, so the source started again at the first page; items repeat, and items that the back end no longer lists are missed"
        self.context.set_condition("paging.token_expired", text, hint=hint)
        self.context.log.warning(text)


class Turn(enum.Enum):
    NEXT = enum.auto()
    END = enum.auto()
    STUCK = enum.auto()


class TokenTrail:
    """Watches the tokens of one listing for cycles and for long runs of empty pages, and owns the condition that reports them."""

    def __init__(self, context: Context, subject: str) -> None:
        self._context, self._subject = context, subject
        self._tokens: collections.deque[Any] = collections.deque(maxlen=_TOKENS_REMEMBERED)
        self._previous_first: str | None = None  # identifies the previous page's first record
        self._empty_pages = 0
        self._is_stuck = False
        self._is_unbroken = False  # the previous response has reached `turn`

    def note_failure(self, error: SluiceError) -> None:
        self._is_unbroken &= is_throttled(error)

    def restart(self) -> None:
        self._is_unbroken = False
        self._tokens.clear()
        self._previous_first = None

    def leads_back(self, token: Any, next_token: Any) -> bool:
        """Whether the response to `token` names an earlier page as the next one. Sets an error condition if so."""
        if next_token is None or next_token == token:
            return False
        if next_token in self._tokens:
            self.set_stuck("error", "the back end returned the token of an earlier page, so later pages cannot be reached", _TOKEN_HINT)
            return True
        if token is not None:
            self._tokens.append(token)
        return False

    def repeats_page(self, token: Any, next_token: Any, records: Sequence[Record]) -> bool:
        """Whether the back end has ignored `token` and returned the previous page again."""
        first = fingerprint(records[0]) if records else None
        if next_token != token:
            self._previous_first = first
            return False
        return token is not None and first is not None and first == self._previous_first

    def check_unbroken(self, token: Any, page: Response, request: Callable[[Any], Response]) -> None:
        """Raises PageTokenExpired if `token` belongs to a scroll, after a restart or a failed request: the back end may have passed a page since."""
        was_unbroken, self._is_unbroken = self._is_unbroken, False
        if was_unbroken or token is None:
            return
        if page.next_token == token or ((page.next_token is None or page.caught_up) and _is_scroll(token, page, request)):
            raise PageTokenExpired

    def turn(self, token: Any, page: Response) -> Turn:
        """Where the response to `token` leads in a listing that must reach its end. Sets an error condition if it is stuck.

        A back end may keep one token for all pages, so a page that repeats its token is the last only if it is empty.
        """
        self._is_unbroken = True
        if page.caught_up or page.next_token is None or (page.next_token == token and not page.records):
            return Turn.END
        previous, self._previous_first = self._previous_first, listed_identity(page.records[0]) if page.records else None
        if page.next_token == token and previous == self._previous_first:
            self.set_stuck("error", "the back end returned the same page and token again, so later pages cannot be reached", _TOKEN_HINT)
            return Turn.STUCK
        return Turn.STUCK if self.leads_back(token, page.next_token) else Turn.NEXT

    def must_wait(self, is_empty_with_token: bool) -> bool:
        """Counts a page. Returns True if so many in a row were empty that the next request must wait. That fails a one-off job."""
        self._empty_pages = self._empty_pages + 1 if is_empty_with_token else 0
        if not self._context.is_one_off:
            return self._empty_pages > EMPTY_PAGES_MAX
        if self._empty_pages < _ONE_OFF_EMPTY_PAGES_MAX:
            return False
        self.set_stuck("error", f"reading stopped after {_ONE_OFF_EMPTY_PAGES_MAX} empty pages in a row, and later pages may have items",
                       "if the back end is a feed without a last page, return Page(records, caught_up=True)")
        return True

    def set_stuck(self, severity: Severity, text: str, hint: str) -> None:
        self._context.set_condition("paging.stuck", text, subject=self._subject, severity=severity, hint=hint)
        self._is_stuck = True

    def clear_stuck(self) -> None:
        if self._is_stuck:
            self._context.clear_condition("paging.stuck", self._subject)
        self._is_stuck = False
