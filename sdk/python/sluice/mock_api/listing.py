# SPDX-License-Identifier: Apache-2.0
"""Cuts a list of items into pages."""
import bisect
import urllib.parse
from collections.abc import Callable, Sequence
from typing import Any, Literal

from .messages import Request, Response, error

Paging = Literal["cursor", "token", "link", "number", "since"]
Item = dict[str, Any]
Rank = Callable[[Item], tuple[int, ...]]  # ascends in the order of the listing

PAGE_SIZE_MAX = 100


def by_id(item: Item) -> tuple[int, ...]:
    return (item["id"],)


def by_update(item: Item) -> tuple[int, ...]:
    return (item["updated"], item["id"])


def newest_first(item: Item) -> tuple[int, ...]:
    return (-item["updated"], -item["id"])


def page_of(items: Sequence[Item], rank: Rank, paging: Paging, request: Request, base_url: str) -> Response:
    """`items` are sorted by `rank`. A token holds the rank of the previous item, so changes do not shift it as they shift page numbers."""
    query = request.query
    if rank is by_update and "after" in query:
        items, rank = sorted(items, key=by_id), by_id
    try:
        limit = min(int(query.get("limit", PAGE_SIZE_MAX)), PAGE_SIZE_MAX)
        start = bisect.bisect_right(items, by_id({"id": int(query.get("after", 0))}), key=rank) if rank is by_id else 0
        if rank is by_update:
            start = bisect.bisect_left(items, int(query.get("since", 0)), key=lambda item: int(item["updated"]))
        elif paging == "number":
            start += limit * (int(query.get("page", 1)) - 1)
        elif paging in ("token", "link") and "page_token" in query:
            start = bisect.bisect_right(items, tuple(map(int, query["page_token"].removeprefix("t").split("_"))), key=rank)
    except ValueError:
        return error(400, "limit, after, since, page or page_token is malformed")
    if limit < 1 or start < 0:
        return error(400, "limit and page start at 1")
    listed = list(items[start:start + limit])
    token = "t" + "_".join(map(str, rank(listed[-1]))) if start + limit < len(items) else None
    if paging == "token":
        return Response(body={"items": listed, "next": token})
    if paging == "link" and token:
        origin = f"http://{request.headers['host']}" if "host" in request.headers else base_url  # the client may come through a proxy
        target = f"{origin}{request.path}?{urllib.parse.urlencode({**query, 'page_token': token})}"
        return Response(body={"items": listed}, headers={"Link": f'<{target}>; rel="next"'})
    return Response(body={"items": listed})
