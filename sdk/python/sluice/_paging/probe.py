# SPDX-License-Identifier: Apache-2.0
"""Uses a PagedSource's first request as its connectivity check."""
import contextlib
import dataclasses
from collections.abc import Callable
from typing import Any

from ..errors import RecordError, classify
from ..pages import Page, PageTooLarge
from .listing import rejects_position


class _Answered(BaseException):
    """Ends the listing's work after its first request."""


def read_fully(result: Any) -> Any:
    """A generator makes its request only when it is read."""
    if isinstance(result, Page):
        return dataclasses.replace(result, records=list(result.records))
    return None if result is None else list(result)


class Probe:
    """Keeps the response for the first poll, because a back end such as a scroll lists a page only once."""

    def __init__(self, has_position: bool) -> None:
        self._has_position = has_position
        self._is_running = self._has_replayed = False
        self._kept: tuple[Any, Any] | None = None  # the request, with its result or its error

    def run(self, load: Callable[[], object]) -> None:
        """`load` reads a page with wrapped functions."""
        self._is_running = True
        try:
            with contextlib.suppress(_Answered):
                load()
        finally:
            self._is_running = False

    def take_replayed(self) -> bool:
        """Whether the kept response was used since the last call. It is too old to show that the source has caught up."""
        has_replayed, self._has_replayed = self._has_replayed, False
        return has_replayed

    def wrap(self, fetch: Callable[[Any], Any]) -> Callable[[Any], Any]:
        return lambda request: self._check(request, fetch) if self._is_running else self._respond(request, fetch)

    def _check(self, request: Any, fetch: Callable[[Any], Any]) -> None:
        try:
            result = read_fully(fetch(request))
        except Exception as raised:
            error = classify(raised, "poll")
            # The poll handles a stale position, a bad item and a page that is too large.
            # It also waits for the client's own limit, which `connect` may have reached.
            is_bad_item = isinstance(error, RecordError) and not error.http_status
            if (self._has_position and rejects_position(error)) or is_bad_item or isinstance(error, PageTooLarge) or error.code == "http.rate_limited":
                self._kept = request, raised
            elif error is raised:
                raise
            else:
                raise error from raised
        else:
            page = result if isinstance(result, Page) else Page(result or [])
            if page.records or page.next_token is not None or page.cursor is not None:
                self._kept = request, result
        raise _Answered

    def _respond(self, request: Any, fetch: Callable[[Any], Any]) -> Any:
        kept, self._kept = self._kept, None
        if kept is None or kept[0] != request:
            return fetch(request)
        self._has_replayed = True
        if isinstance(kept[1], Exception):
            raise kept[1]
        return kept[1]
