# SPDX-License-Identifier: Apache-2.0
"""Chooses the page size. sdk/src/paging/page_sizer.hpp is the same in C++."""
from collections.abc import Callable
from typing import Any

from ..pages import ChildRequest, Page, PageRequest, PageTooLarge
from .probe import read_fully

_SIZE_MIN = 2
_PAGES_BEFORE_GROWTH = 10


def _is_number(token: Any) -> bool:
    return type(token) is int or (isinstance(token, str) and token.isascii() and token.isdigit())


def _stored_tokens(request: PageRequest | ChildRequest, page: Page, stores_all: bool) -> list[Any]:
    """An oldest-first listing stores the cursors of its records instead of its tokens, if they have any."""
    tokens = [request.page_token, page.next_token]
    if stores_all or isinstance(request, ChildRequest):
        return tokens
    first = next(iter(page.records), None)
    has_cursors = getattr(first, "cursor", None) is not None
    if page.cursor is not None or (first is not None and not has_cursors):
        return [*tokens, request.after, page.cursor]
    return [] if has_cursors or request.after is not None else tokens


class PageSizer:
    """Halves the page size after a PageTooLarge, and doubles it again after some pages. The caller restarts its listing after each change."""

    def __init__(self, size: int) -> None:
        self._full = self.size = size
        self._pages = 0  # since the last change
        self._has_numbers = self._follows_token = False
        self._too_large: PageTooLarge | None = None

    def shrink(self, error: PageTooLarge) -> bool:
        """Returns False if the page cannot shrink."""
        if self.size <= _SIZE_MIN or self._has_numbers:
            return False
        # The traceback would keep the response in memory.
        self.size, self._pages, self._too_large = max(self.size // 2, _SIZE_MIN), 0, error.with_traceback(None)
        return True

    def grow(self, may_restart: bool) -> None:
        """Counts a loaded page. The size changes only if the listing `may_restart` or follows no token."""
        self._pages += 1
        if self.size != self._full and self._pages >= _PAGES_BEFORE_GROWTH and (may_restart or not self._follows_token):
            self.size, self._pages = min(2 * self.size, self._full), 0

    def guard(self, fetch: Callable[[Any], Any], newest_first: bool = False) -> Callable[[Any], Any]:
        """A stored token of digits may be a page number, which would skip items once the size is restored.

        If a smaller page has one, the returned function restores the size and raises the PageTooLarge.
        """
        def guarded(request: PageRequest | ChildRequest) -> Any:
            result = read_fully(fetch(request))
            page = result if isinstance(result, Page) else Page(result or [])
            self._follows_token = page.next_token is not None
            if any(map(_is_number, _stored_tokens(request, page, newest_first))):
                size, self.size, self._has_numbers = self.size, self._full, True
                if self._too_large is not None and size != self._full:
                    raise self._too_large
            return result

        return guarded
