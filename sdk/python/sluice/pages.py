# SPDX-License-Identifier: Apache-2.0
"""The settings, the requests and the response of a PagedSource."""
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from .errors import ConnectorError
from .records import Record
from .settings import Settings, setting


class PagingSettings(Settings):
    """The settings of every PagedSource. PagedApiSettings adds those of HttpApi."""

    page_size: int = setting("Maximum items per request. Pages shrink while their responses are too large.", default=500, min=2, max=10_000)
    poll_interval: timedelta = setting("Wait after a request that found nothing new.", default=timedelta(seconds=5), min=timedelta(milliseconds=10),
                                       max=timedelta(hours=24))


@dataclass(frozen=True)
class PageRequest:
    """What `fetch` is to request. `after` and `before` stay the same while tokens are followed."""

    after: Any = None  # the argument of `fetch`; with `newest_first` it is the watermark, and sending it is optional
    page_token: Any = None  # the previous page's `next_token`, or None
    limit: int = 500  # the setting `page_size`, if there is one, or less after a PageTooLarge
    before: Any = None  # only with `newest_first`: return the items older than this cursor; a back end with tokens may ignore it


@dataclass(frozen=True)
class ChildRequest:
    """What `fetch_children` is to request. `kind` and `parent` are a key and its value in `Record.children`."""

    kind: str
    parent: Any
    page_token: Any = None
    limit: int = 500


@dataclass
class Page:
    """The response of `fetch` or `fetch_children`, for a back end with page tokens.

    `next_token` is the token, URL or number of the next page, and None or "" on the last one. It comes back as the request's `page_token`.
    `cursor` is a token that comes back as the argument of `fetch` instead. Use it only for records without cursors.
    """

    records: Iterable[Record]
    cursor: Any = None
    caught_up: bool = False  # wait for the poll interval before the next request; with `newest_first` or children, this is the last page
    next_token: Any = None


class PageTooLarge(ConnectorError):
    """`fetch` raises it, as HttpApi does, when a response exceeds a limit.

    The source asks for half as many items, and returns to its page size later. It reports the error instead if it must store page
    tokens or positions: for records without cursors, and in a newest-first listing with tokens.
    """


class PageTokenExpired(ConnectorError):
    """The back end no longer accepts the page token. The source resumes at its cursor, or else at the first page with a warning."""

    def __init__(self) -> None:
        super().__init__("paging.token_expired", "the back end no longer accepts the page token")
