# SPDX-License-Identifier: Apache-2.0
"""The routes and the data of the mock API."""
import bisect
import collections
import re
import threading
import time
from typing import Any, Self

from ..exact_json import from_json
from . import listing
from .listing import Item, Paging
from .messages import FAULTS, Request, Response, error
from .oauth import OauthServer
from .server import Server

TOKEN = "example-token"
_UPDATES_PER_TICK = 3  # so that items share a value of `updated`


class MockApi:
    """Lists items and their comments for a source, and stores the events of a sink. It serves inside a `with` statement.

    Its methods may be called from any thread. A subclass can add routes by overriding `route`.
    """

    def __init__(self, port: int = 0, *, paging: Paging = "cursor", newest_first: bool = False, oauth: OauthServer | None = None,
                 requests_per_second: int = 0) -> None:
        """Without `oauth`, requests need the bearer token TOKEN. A request above a `requests_per_second` other than 0 gets the status 429."""
        if newest_first and paging in ("cursor", "since"):
            raise ValueError("a newest-first listing needs the paging token, link or number")
        self.paging, self.oauth, self.requests_per_second = paging, oauth, requests_per_second
        self.items: list[Item] = []  # in the order of the listing
        self.comments: dict[int, list[Item]] = {}  # by the item's id
        self.events: dict[str, Any] = {}  # the data by id
        self.failures: list[int | str | Response] = []  # for the next requests: a status, a name in FAULTS, or a response
        self.outage: int | str | Response | None = None  # the same for all requests
        self.history: list[tuple[Request, Response]] = []
        self._rank = listing.newest_first if newest_first else listing.by_update if paging == "since" else listing.by_id
        self._last_item = self._last_comment = self._updates = self._last_time = 0
        self._recent: collections.deque[float] = collections.deque()
        self._lock = threading.RLock()
        self._server = Server(port, self._respond)
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()

    def add(self, **fields: object) -> Item:
        """Adds an item with the next id. With an earlier `updated`, it appears late in a listing by that time."""
        with self._lock:
            self._last_item += 1
            self.comments[self._last_item] = []
            return self._insert({"id": self._last_item, **fields})

    def update(self, item_id: int, **fields: object) -> Item:
        """Changes an item, which makes it the newest one of a listing by `updated`."""
        with self._lock:
            return self._insert(self._take(item_id) | fields, is_update=True)

    def put(self, item: Item) -> Item:
        """Stores a whole item, in place of the one with its `id`. It keeps its `updated`, if it has one."""
        with self._lock:
            self.items[:] = [each for each in self.items if each["id"] != item["id"]]
            self._last_item = max(self._last_item, item["id"])
            self.comments.setdefault(item["id"], [])
            return self._insert(dict(item))

    def delete(self, item_id: int) -> None:
        with self._lock:
            self._take(item_id)
            del self.comments[item_id]

    def add_comment(self, item_id: int, **fields: object) -> Item:
        """Adds a child resource, and updates its item's count of comments."""
        with self._lock:
            self._last_comment += 1
            self.comments[item_id].append({"id": self._last_comment, "item": item_id, **fields})
            self.update(item_id, comments=len(self.comments[item_id]))
            return self.comments[item_id][-1]

    def route(self, request: Request) -> Response:
        """Answers a request that has passed the login, the rate limit and the injected failures."""
        if request.path == "/items":
            if request.method == "POST":
                return Response(body=self.add(**from_json(request.body)))
            return listing.page_of(self.items, self._rank, self.paging, request, self.url)
        if (one := re.fullmatch(r"/items/(\d+)", request.path)) and request.method == "POST" and int(one[1]) in self.comments:
            return Response(body=self.update(int(one[1]), **from_json(request.body)))
        if (child := re.fullmatch(r"/items/(\d+)/comments", request.path)) and int(child[1]) in self.comments:
            if request.method == "POST":
                return Response(body=self.add_comment(int(child[1]), **from_json(request.body)))
            return listing.page_of(self.comments[int(child[1])], listing.by_id, self.paging, request, self.url)
        if request.path == "/events":
            return self._store(request.body) if request.method == "POST" else Response(body=list(self.events.values()))
        return Response(body={}) if request.path == "/health" else error(404, f"no such resource: {request.path}")

    def on_event(self, data: Any) -> None:
        """Runs for each newly stored event."""

    def _insert(self, item: Item, is_update: bool = False) -> Item:
        if self._rank is not listing.by_id and (is_update or not isinstance(item.get("updated"), int)):
            self._updates += 1
            self._last_time = max(self._last_time + 1, time.time_ns() // 1000)
            item["updated"] = self._last_time if self.paging == "since" else self._updates // _UPDATES_PER_TICK + 1
        bisect.insort(self.items, item, key=self._rank)
        return item

    def _take(self, item_id: int) -> Item:
        for index, item in enumerate(self.items):
            if item["id"] == item_id:
                return self.items.pop(index)
        raise KeyError(item_id)

    def _store(self, body: bytes) -> Response:
        """Takes a JSON array or lines of {"id", "data"} or {"id", "payload"}. Ignores a known id, and stores nothing if one event is bad."""
        listed = from_json(body) if body.lstrip().startswith(b"[") else [from_json(line) for line in body.splitlines()]
        events = {event["id"]: event["data"] if "data" in event else from_json(event["payload"]) for event in listed}
        for data in events.values():
            if data is None:
                return error(422, "data must not be null")
            if isinstance(data, dict) and "reject" in data:
                return error(int(data["reject"]), str(data.get("reason", "rejected")))
        for event_id, data in events.items():
            if event_id not in self.events:
                self.events[event_id] = data
                self.on_event(data)
        return Response(204)

    def _respond(self, request: Request) -> Response:
        with self._lock:
            try:
                response = self._admit(request) or self.route(request)
            except (ValueError, TypeError, KeyError) as cause:
                response = error(400, f"malformed request: {cause!r}")
            self.history.append((request, response))
            return response

    def _admit(self, request: Request) -> Response | None:
        """Returns None if the request may reach its route."""
        if request.path == "/mock/failures":
            self.failures += [_failure_response(failure) for failure in from_json(request.body)]
            return Response(204)
        if request.method == "POST" and request.path.startswith("/items"):
            return None  # a change by another user
        if self.oauth and request.path == "/oauth/token":
            return self.oauth.grant(request)
        if not (self.oauth.accepts(request) if self.oauth else request.headers.get("authorization") == f"Bearer {TOKEN}"):
            return error(401, "the access token is invalid or has expired")
        failure = self.failures.pop(0) if self.failures else self.outage
        if failure is not None:
            return _failure_response(failure)
        while self._recent and self._recent[0] <= request.time - 1:
            self._recent.popleft()
        if 0 < self.requests_per_second <= len(self._recent):
            return error(429, f"the limit is {self.requests_per_second} requests per second", {"Retry-After": "1"})
        self._recent.append(request.time)
        return None


def _failure_response(failure: int | str | Response) -> Response:
    if isinstance(failure, int):
        return error(failure, "injected failure")
    return failure if isinstance(failure, Response) else FAULTS[failure]
