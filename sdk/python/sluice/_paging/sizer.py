# SPDX-License-Identifier: Apache-2.0
"""Chooses the page size. sdk/src/paging/page_sizer.hpp is the same in C++."""
from collections.abc import Callable
from typing import Any

from ..pages import Page, PageRequest, PageTooLarge
from .probe import read_fully

_SIZE_MIN = 2
_PAGES_BEFORE_GROWTH = 10


def _depends_on_size(request: PageRequest, page: Page, newest_first: bool) -> bool:
    """A stored token or position may hold a page number, and records without cursors are recognised only within their page."""
    has_token = request.page_token is not None or page.next_token not in (None, "")
    first = next(iter(page.records), None)
    if page.cursor is not None:
        return True
    if first is None:
        return has_token and (newest_first or (request.after is None and page.next_token not in (None, "")))
    return getattr(first, "cursor", None) is None or (has_token and newest_first)


class PageSizer:
    """Halves the page size after a PageTooLarge, and doubles it again after some pages. The caller restarts its listing after each change."""

    def __init__(self, size: int) -> None:
        self._full = self.size = size
        self._pages = 0  # since the last change
        self._is_fixed = self._follows_token = False
        self._too_large: PageTooLarge | None = None

    def shrink(self, error: PageTooLarge) -> bool:
        """Returns False if the page cannot shrink."""
        if self.size <= _SIZE_MIN or self._is_fixed:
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
        """If a smaller page would skip or repeat items, the returned function restores the size and raises the PageTooLarge."""
        def guarded(request: PageRequest) -> Any:
            result = read_fully(fetch(request))
            page = result if isinstance(result, Page) else Page(result or [])
            self._follows_token = page.next_token not in (None, "")
            if _depends_on_size(request, page, newest_first):
                size, self.size, self._is_fixed = self.size, self._full, True
                if self._too_large is not None and size != self._full:
                    raise self._too_large
            return result

        return guarded
