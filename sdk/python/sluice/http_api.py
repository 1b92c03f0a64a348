# SPDX-License-Identifier: Apache-2.0
"""A client for a web API, with its login, its request limit and Retry-After. It needs httpx: `pip install httpx`."""
import re
import threading
import time
import urllib.parse
import weakref
from collections.abc import Mapping
from typing import Any

from .context import Context
from .errors import AmbiguousError, ConnectorError, RecordError, SluiceError, TransientError
from .exact_json import JsonValueError, to_json
from .http_errors import is_record_status, is_transient_status, status_error
from .http_login import HttpLogin, with_retry_after
from .http_settings import HttpApiSettings, PagedApiSettings, origin_of
from .http_transport import HttpResponse, Transport
from .json_response import parse_json_response
from .pages import PageTooLarge
from .records import unencodable

__all__ = ["HttpApi", "HttpApiSettings", "HttpResponse", "PagedApiSettings"]

Query = Mapping[str, object] | None

# The daemon does longer waits, so that the call does not count as stalled.
_PACING_WAIT_MAX, _RETRY_AFTER_WAIT_MAX = 10.0, 1.0
_GET_HEADERS = {"Accept": "application/json"}
_POST_HEADERS = {**_GET_HEADERS, "Content-Type": "application/json"}


class _Pacer:
    """Spaces requests evenly, and allows none until a Retry-After has passed."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._lock = threading.Lock()
        self._next_turn = self._held_until = float("-inf")
        self._failure: SluiceError | None = None  # of the last request, or of the one that began the hold

    def acquire(self, requests_per_second: float) -> None:
        with self._lock:
            now = time.monotonic()
            wait = max(self._next_turn, self._held_until) - now
            if self._next_turn - now > _PACING_WAIT_MAX or self._held_until - now > _RETRY_AFTER_WAIT_MAX:
                cause = "the server's Retry-After" if self._held_until > self._next_turn else "max_requests_per_second"
                raise with_retry_after(self._failure or ConnectorError("http.rate_limited", f"{cause} allows the next request in {wait:.0f}s"), wait)
            self._context.sleep(max(wait, 0))
            self._next_turn = time.monotonic() + (min(1 / requests_per_second, 86_400) if requests_per_second else 0.0)

    def record(self, response: HttpResponse) -> None:
        now, status = time.monotonic(), response.status
        # With 202, the header says when the result of that request will be ready.
        if status != 202 and (retry_after := response.retry_after):
            self._held_until = max(self._held_until, now + retry_after)
        elif now < self._held_until:
            return
        # A status such as 404 describes one resource, so it must not be reported for the next request.
        self._failure = status_error(status, response.body, response.retry_after) if status in (401, 403, 429) or status >= 500 else None

    def record_failure(self, error: ConnectorError) -> None:
        self._failure = with_retry_after(error, 0)


# A connector's clients for one origin share a pacer. It keeps its context alive, so that id stays unique.
_PACERS: "weakref.WeakValueDictionary[tuple[int, str], _Pacer]" = weakref.WeakValueDictionary()


def _query_text(value: object) -> object:
    return str(value).lower() if isinstance(value, bool) else value


class HttpApi:
    """A target is a path that is appended to the setting `url`, or an absolute URL with the same origin, such as a link to the next page.

    A query leaves out a value of None, and repeats the parameter for a list. The constructor makes no request.
    """

    def __init__(self, settings: HttpApiSettings, context: Context) -> None:
        self._settings, self._context = settings, context
        self._origin = origin_of(settings.url)
        self._transport = Transport(settings, settings.max_response_size)
        self._login = HttpLogin(settings, context)
        self._pacer = _PACERS.setdefault((id(context), self._origin), _Pacer(context))
        self._close = weakref.finalize(self, self._transport.close)

    def close(self) -> None:
        """Closes the connections. Discarding the client does that too."""
        self._close()

    def get_json(self, target: str = "", query: Query = None) -> Any:
        """Returns a dict or a list that also has the attributes `headers` and `url`. Raises ConnectorError for any other response."""
        return self._json(self.send("GET", self.url_of(target, query), headers=_GET_HEADERS))

    def post_json(self, target: str, value: object, query: Query = None) -> Any:
        """The same for a POST that only reads, such as a search."""
        return self._json(self.send("POST", self.url_of(target, query), headers=_POST_HEADERS, body=to_json(value)))

    def post(self, target: str, value: object, query: Query = None) -> HttpResponse:
        """Delivers records as JSON. Returns a 2xx response, and otherwise raises the error for a sink, such as RecordError for 400."""
        try:
            response = self.send("POST", self.url_of(target, query), headers=_POST_HEADERS, body=to_json(value))
        except JsonValueError as error:
            raise unencodable("value", error) from error
        except ConnectorError as error:
            if error.code == "http.no_answer" and not error.retry_after:
                raise AmbiguousError(error.code, error.text, hint=error.hint) from None
            raise
        if response.status // 100 != 2:
            kind = RecordError if is_record_status(response.status) else TransientError if is_transient_status(response.status) else ConnectorError
            raise status_error(response.status, response.body, response.retry_after, kind)
        return response

    def send(self, method: str, target: str = "", *, headers: Mapping[str, str] | None = None, body: bytes | None = None) -> HttpResponse:
        """Returns a response of any status. Raises ConnectorError if there is none."""
        url = self.url_of(target)
        configured = {name.lower(): value.reveal() for name, value in self._settings.headers.items()}
        merged = {name.lower(): value for name, value in (headers or {}).items()} | configured
        for is_repeat in (False, True):
            self._pacer.acquire(self._settings.max_requests_per_second)
            if authorization := self._login.authorization():
                merged["authorization"] = authorization
            try:
                response = self._transport.send(method, url, merged, body, timeout=self._settings.timeout.total_seconds(), context=self._context)
            except ConnectorError as error:
                self._pacer.record_failure(error)
                raise
            if response.status // 100 != 2:
                response.body = self._login.mask(response.body)
            self._pacer.record(response)
            if response.status != 401 or is_repeat or not self._login.discard_token(authorization):
                break
            self._login.authorization()  # the pacer may fail the repeat, and a reopened connector would reuse the stored token
        return response

    def url_of(self, target: str, query: Query = None) -> str:
        """Returns the absolute URL. Raises ConnectorError if it is invalid or has another origin."""
        url = target
        if not re.match(r"[^:/?#]+://", target):
            (base, _, base_query), (path, _, own_query) = self._settings.url.partition("?"), target.partition("?")
            url = f"{base.removesuffix('/')}/{path.removeprefix('/')}" if path else base
            url += "?" + "&".join(filter(None, (base_query, own_query))) if base_query or own_query else ""
        try:
            origin = origin_of(url)
        except ValueError as error:
            raise ConnectorError("http.invalid_response", f"the URL of the request is invalid: {error}") from None
        if origin != self._origin:
            raise ConnectorError("http.invalid_response", f"a link leads to {origin} instead of {self._origin}",
                                 hint="credentials are sent only to the scheme, host and port of url; check url")
        parts = urllib.parse.urlsplit(url)
        given = {name: _query_text(value) for name, value in (query or {}).items() if value is not None}
        encoded = urllib.parse.urlencode(given, doseq=True, quote_via=urllib.parse.quote)
        return parts._replace(netloc=parts.netloc.rpartition("@")[2], query="&".join(filter(None, (parts.query, encoded))), fragment="").geturl()

    @staticmethod
    def _json(response: HttpResponse) -> Any:
        if response.status // 100 != 2:
            raise status_error(response.status, response.body, response.retry_after)
        if response.body_cut:
            raise PageTooLarge("http.invalid_response", f"the response is longer than {len(response.body)} bytes",
                               hint="request smaller pages, or raise max_response_size")
        return parse_json_response(response.body, response.headers, response.url)
