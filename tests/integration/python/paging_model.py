# SPDX-License-Identifier: Apache-2.0
"""An API that changes while a PagedSource reads it. tests/unit/sdk/paging_model.hpp is the same in C++."""
import dataclasses
from datetime import UTC, datetime, timedelta, timezone

import sluice
from sluice.testing import SourceDriver

START, TICK = datetime(2026, 3, 1, 9, 59, 59, tzinfo=UTC), timedelta(milliseconds=250)


def http_error(status):
    return sluice.ConnectorError("http.status", f"status {status}", http_status=status)


@dataclasses.dataclass
class Row:
    id: int
    time: int
    children: int = 0  # of each kind
    version: int = 0
    is_rejected: bool = False
    is_unwanted: bool = False


@dataclasses.dataclass
class Api:
    cursor: str = "number"  # or time, opaque, none
    paging: str = "token"  # or cursor, numbered
    newest_first: bool = True
    size: int = 3
    lookback: timedelta | None = None
    ties: str = "ascending"  # or descending, scattered: the order of the ids that share a time
    times: str = "number"  # or utc, offsets: RFC 3339, with a fraction only if it is not zero
    query: str = "exclusive"  # or inclusive: it compares only the time
    tokens: str = "places"  # or numbers: page numbers

    def __post_init__(self):
        self.rows, self.clock, self.last_id = {}, 1, 0
        self.uncommitted = {}
        self.generation = 0  # older tokens have expired
        self.requests = 0
        self.largest = 0  # unless it is 0, pages have the requested limit, and one above `largest` is too large
        self.on_request = self.on_fetch = lambda: None

    def insert(self, count=1, children=0, tick=1):
        for _ in range(count):
            self.clock += tick
            self.last_id += 1
            self.rows[self.last_id] = Row(self.last_id, self.clock, children)

    def begin(self, children=0, tick=1):
        """Inserts a row that is not listed before `commit`."""
        self.insert(1, children, tick)
        self.uncommitted[self.last_id] = self.rows.pop(self.last_id)

    def commit(self):
        self.rows, self.uncommitted = self.rows | self.uncommitted, {}

    def update(self, row_id, tick=1):
        self.clock += tick
        row = self.rows[row_id]
        row.time, row.version = self.clock, row.version + 1

    def expected(self):
        rows = [row for row in self.rows.values() if not row.is_rejected and not row.is_unwanted]
        return {f"{row.id}v{row.version}" for row in rows} | {f"{row.id}{kind}{n}" for row in rows for kind in "ab" for n in range(row.children)}

    def driver(self):
        api = self

        class Model(sluice.PagedSource):
            newest_first, cursor_lookback = api.newest_first, api.lookback

            def fetch(self, cursor):
                return api.fetch(self.page_request)

            def fetch_children(self, request):
                return api.fetch_children(request)

            poll_interval = timedelta(0)

        return SourceDriver(Model, {})

    def fetch(self, request):
        self.on_fetch()
        self._take_limit(request)
        if self.tokens == "numbers":
            number, rows = request.page_token or 1, self._listing(request)
            return sluice.Page(self._records(rows[(number - 1) * self.size:number * self.size]), next_token=number + 1 if number * self.size < len(rows) else None)
        if self.paging == "numbered":
            return sluice.fetch_numbered(request.page_token, lambda n: self._records(self._listing(request)[(n - 1) * self.size:n * self.size]))
        rows = self._listing(request)
        if request.page_token is not None:
            rows = self._beyond(rows, self._open_token(request.page_token))
        has_more = self.paging == "token" and len(rows) > self.size
        return sluice.Page(self._records(rows[:self.size]), next_token=[self.generation, self._place(rows[self.size - 1])] if has_more else None)

    def fetch_children(self, request):
        self._take_limit(request)
        self._count_request()
        if request.parent not in self.rows:
            raise http_error(404)
        first, count = 0 if request.page_token is None else self._open_token(request.page_token), self.rows[request.parent].children
        end = min(first + self.size, count)
        records = [sluice.Record(f"{request.parent}{request.kind}{n}", topic=request.kind) for n in range(first, end)]
        return sluice.Page(records, next_token=[self.generation, end] if end < count else None)

    def _take_limit(self, request):
        if self.largest:
            self.size = request.limit
            if self.size > self.largest:
                raise sluice.PageTooLarge("http.invalid_response", "the response is too long")

    def _count_request(self):
        self.requests += 1
        self.on_request()

    def _open_token(self, token):
        if token[0] != self.generation:
            raise sluice.PageTokenExpired
        return token[1]

    def _rank(self, row_id):
        return {"ascending": row_id, "descending": -row_id, "scattered": row_id * 7919 % 100_003}[self.ties]

    def _place(self, row):
        return [row.time, self._rank(row.id)] if self.cursor == "time" else [0, row.id]

    def _place_of_cursor(self, cursor):
        if self.cursor != "time":
            return [0, int(cursor)]
        time = cursor[0] if self.times == "number" else (datetime.fromisoformat(cursor[0]) - START) / TICK
        return [time, self._rank(cursor[1]) if self.query == "exclusive" else 10**9 if self.newest_first else -10**9]

    def _time(self, row):
        zone = timezone(timedelta(hours=row.id % 3 - 1 if self.times == "offsets" else 0))
        return row.time if self.times == "number" else (START + row.time * TICK).astimezone(zone).isoformat().replace("+00:00", "Z")

    def _beyond(self, rows, place):
        return [row for row in rows if (self._place(row) < place if self.newest_first else self._place(row) > place)]

    def _listing(self, request):
        self._count_request()
        rows = sorted(self.rows.values(), key=self._place, reverse=self.newest_first)
        bound = request.after if not self.newest_first else request.before if self.paging == "cursor" else None
        if bound is None:
            return rows
        if self.newest_first and self.cursor == "opaque" and int(bound) not in self.rows:
            raise http_error(400)
        return self._beyond(rows, self._place_of_cursor(bound))

    def _records(self, rows):
        return [sluice.Record(f"{row.id}v{row.version}", key=row.id, children={"a": row.id, "b": row.id} if row.children else None,
                              problem="bad" if row.is_rejected else None, skip=row.is_unwanted,
                              cursor={"number": row.id, "time": (self._time(row), row.id), "opaque": str(row.id), "none": None}[self.cursor]) for row in rows]
