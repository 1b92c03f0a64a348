# SPDX-License-Identifier: Apache-2.0
"""Lets a page that takes several requests load under a request limit that allows only one per poll."""
from collections.abc import Callable
from typing import Any

from ..errors import classify
from .listing import is_throttled
from .probe import read_fully


class Replay:
    """While attempts to load a page are throttled, it keeps their responses, and each attempt continues where the previous one ended."""

    def __init__(self) -> None:
        self._responses: list[tuple[Any, Any]] = []  # each request, with its result or its error
        self._next = 0
        self._is_on = False

    def end_attempt(self, was_throttled: bool) -> None:
        self._is_on, self._next = was_throttled, 0
        if not was_throttled:
            self._responses.clear()

    def wrap(self, fetch: Callable[[Any], Any]) -> Callable[[Any], Any]:
        return lambda request: self._respond(request, fetch) if self._is_on else fetch(request)

    def _respond(self, request: Any, fetch: Callable[[Any], Any]) -> Any:
        if self._next == len(self._responses) or self._responses[self._next][0] != request:
            del self._responses[self._next:]
            try:
                result = read_fully(fetch(request))
            except Exception as error:
                if is_throttled(classify(error, "fetch")):
                    raise
                result = error
            self._responses.append((request, result))
        result = self._responses[self._next][1]
        self._next += 1
        if isinstance(result, Exception):
            raise result
        return result
