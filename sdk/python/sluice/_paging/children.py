# SPDX-License-Identifier: Apache-2.0
"""The listings of one record's children, each read once from its first page to its last."""
import collections
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ..context import Context
from ..cursors import as_stored, corrupt_state, fingerprint, unseen, with_seen
from ..errors import FatalError, SluiceError, classify
from ..pages import ChildRequest, PageRequest, PageTokenExpired
from .listing import Listing, Loaded, Response, Turn

_MISSING_PARENTS_MAX = 20  # so many in a row suggest a wrong URL rather than deletions
_GONE_STATUSES = (404, 410)
_NO_CHILDREN = Response([], None, None, False, False)


class Pending(NamedTuple):
    """The unfinished listings of the last emitted record, and the position in the first of them."""

    listings: Sequence[Sequence[Any]] = ()  # pairs of a kind and a parent
    token: Any = None
    seen: Sequence[str] = ()

    @staticmethod
    def from_state(state: Any) -> "Pending":
        try:
            stored = Pending(**(state or {}).get("children", {}))
            return Pending([[kind, parent] for kind, parent in stored.listings], stored.token, tuple(stored.seen))
        except (TypeError, ValueError):
            raise corrupt_state() from None

    def to_state(self) -> dict[str, Any]:
        return {"children": self._asdict()} if self.listings else {}


class Children(Listing):
    def __init__(self, context: Context, limit: int, fetch: Callable[[ChildRequest], Any], fetch_parents: Callable[[PageRequest], Any]) -> None:
        super().__init__(context, limit, "children")
        self._fetch, self._fetch_parents = fetch, fetch_parents
        self._missing_in_a_row: collections.Counter[str] = collections.Counter()  # by kind

    def load(self, position: Pending) -> Loaded:
        if position.token is None:
            self.trail.restart()
        page = self._request(position)
        if any(record.children for record in page.records):
            raise FatalError("plugin.contract", "fetch_children returned a record that has children", hint="only the records of fetch can have children")
        turn = self.trail.turn(position.token, page)
        if turn is Turn.STUCK:
            return Loaded(position, (), position, with_seen, is_idle=True)
        self.trail.clear_stuck()
        is_last = turn is Turn.END
        must_wait = self.trail.must_wait(not page.records and not is_last)
        seen = tuple(map(fingerprint, page.records)) if not is_last and page.next_token == position.token else ()
        end = Pending(position.listings[1:]) if is_last else Pending(position.listings, page.next_token, seen)
        return Loaded(position, unseen(page.records, position.seen)[0], end, with_seen, must_wait)

    def recover(self, position: Pending, error: SluiceError) -> Pending:
        self.trail.note_failure(error)
        if position.token is None or not isinstance(error, PageTokenExpired):
            return position
        self.report_expired_token(f"only the {position.listings[0][0]} of one item are read again")
        return Pending(position.listings)

    def _request(self, position: Pending) -> Response:
        kind, parent = position.listings[0]
        if (page := self._request_unless_gone(kind, parent, position.token)) is not None:
            del self._missing_in_a_row[kind]
            self.trail.check_unbroken(position.token, page, lambda token: self._request_unless_gone(kind, parent, token) or _NO_CHILDREN)
            return page
        if position.token is not None and self._request_unless_gone(kind, parent, None) is not None:
            raise PageTokenExpired  # the status referred to the token
        self.context.log.info("skipped the %s of %s, which no longer exists", kind, parent)
        self._missing_in_a_row[kind] += 1
        if self._missing_in_a_row[kind] == _MISSING_PARENTS_MAX:
            self.context.raise_condition("paging.children_missing", f"the {kind} of {_MISSING_PARENTS_MAX} items in a row were not found and skipped",
                                         subject=kind, hint="check the URL in fetch_children; if the status means that an item has none, return an empty page")
        return _NO_CHILDREN

    def _request_unless_gone(self, kind: str, parent: Any, token: Any) -> Response | None:
        """A proxy may answer every request with 404 for a while, so the status counts only if it repeats after the parents' listing has answered."""
        for is_repeat in (False, True):
            if is_repeat:
                Response.of(self._fetch_parents(PageRequest(limit=self.limit)), "fetch", allows_cursor=True)
            try:
                return Response.of(self._fetch(ChildRequest(kind, as_stored(parent), as_stored(token), self.limit)), "fetch_children")
            except Exception as error:
                if (failure := classify(error, "fetch_children")).http_status not in _GONE_STATUSES:
                    raise
                self.trail.note_failure(failure)
        return None
