# SPDX-License-Identifier: Apache-2.0
"""The logins of HttpApi. docs/internals/oauth-secret-state.md specifies the refresh grant, which the C++ SDK shares."""
import base64
import contextlib
import random
import threading
import time
import urllib.parse
import weakref
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from .context import Context
from .errors import CancelledError, ConnectorError, SluiceError
from .exact_json import from_json
from .http_errors import status_error
from .http_settings import HttpApiSettings
from .http_transport import Background, HttpResponse, Transport
from .settings import Secret

_SECRET_NAME, _SECRET_BYTES_MAX = "oauth2", 24_576
_REFRESH_TIMEOUT_MAX = 30.0
_REFRESH_GRACE = 5.0  # after a cancellation, and of the lease after the request's timeout
_LEASE_AHEAD_MAX_MS = 600_000  # a later end comes from a wrong clock
_REJECTED_TOKEN_WAIT = 900.0  # a rejected refresh token rarely becomes valid again
_PAUSE, _LEASE_CHECKS_MAX, _STORE_ATTEMPTS_MAX = 0.1, 100, 10
_FINGERPRINTS_MAX = 32
_UNMASKED_BYTES_MAX = 8


def _encoded(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def _basic(user: str, password: str) -> str:
    return base64.b64encode(f"{user}:{password}".encode()).decode()


def _masked(body: bytes, *secrets: str) -> bytes:
    for secret in secrets:
        if len(secret) > _UNMASKED_BYTES_MAX:
            body = body.replace(secret.encode(), b"***").replace(_encoded(secret).encode(), b"***")
    return body


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


def _fingerprint(text: str) -> int:
    """FNV-1a. It is stored only beside the tokens, so it need not be one-way."""
    value = 0xCBF29CE484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001B3 % 2**64
    return value


class _Grant(NamedTuple):
    access_token: str  # empty if the response has no usable one
    refresh_token: str
    lifetime: float


def _no_access_token(reason: str = "") -> ConnectorError:
    return ConnectorError("http.oauth", "the token response has no access_token" + (f": {reason[:200]}" if reason else ""), hint="check oauth2.token_url")


def _usable_token(value: object) -> str:
    return value if isinstance(value, str) and value.isascii() and value.isprintable() else ""


def _read_grant(response: HttpResponse, refresh_token: str) -> _Grant:
    body: Any = None
    with contextlib.suppress(ValueError):
        body = from_json(response.body)
    body = body if isinstance(body, dict) else {}
    if refresh_token and body.get("error") == "invalid_grant":
        reason = _masked(str(body.get("error_description") or "").encode(errors="replace"), refresh_token).decode()[:200]
        raise ConnectorError("http.oauth", f"the server rejected the refresh token (invalid_grant{': ' if reason else ''}{reason})",
                             hint="authorise the application again, and set oauth2.refresh_token to the new token", http_status=response.status,
                             retry_after=max(response.retry_after or 0, _REJECTED_TOKEN_WAIT))
    if response.status // 100 != 2:
        # The caller could take 404 or 410 for the end of a list, or for a deleted resource.
        status = 0 if response.status in (404, 410) else response.status
        raise ConnectorError("http.oauth", f"cannot get an OAuth2 token: {status_error(response.status, response.body, None).text}",
                             hint="check the oauth2 settings", http_status=status, retry_after=response.retry_after)
    seconds = 0
    with contextlib.suppress(TypeError, ValueError):
        seconds = int(body.get("expires_in", 0))
    grant = _Grant(_usable_token(body.get("access_token")), _usable_token(body.get("refresh_token")) if refresh_token else "",
                   seconds if 0 < seconds < 2**32 else 3600)
    if not grant.access_token and not grant.refresh_token:
        raise _no_access_token(str(body.get("error") or ""))
    return grant


def _request_tokens(settings: HttpApiSettings, refresh_token: str, timeout: float, context: Context | None) -> _Grant:
    """RFC 6749, sections 2.3.1, 4.4.2 and 6. An empty `refresh_token` selects the client credentials grant."""
    oauth, secret = settings.oauth2, settings.oauth2.client_secret.reveal()
    form = [("grant_type", "refresh_token"), ("refresh_token", refresh_token)] if refresh_token else [("grant_type", "client_credentials")]
    form += ([("scope", oauth.scope)] if oauth.scope else []) + sorted(oauth.parameters.items())
    headers = {"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"}
    basic = _basic(_encoded(oauth.client_id), _encoded(secret))
    if oauth.credentials_in_body or not secret:
        form += [("client_id", oauth.client_id)] + ([("client_secret", secret)] if secret else [])
    else:
        headers["Authorization"] = f"Basic {basic}"
    body = urllib.parse.urlencode(form, quote_via=urllib.parse.quote).encode()
    try:
        with contextlib.closing(Transport(settings, 1 << 20)) as transport:
            response = transport.send("POST", oauth.token_url, headers, body, timeout=timeout, context=context)
    except ConnectorError as error:
        raise ConnectorError("http.oauth", f"cannot get an OAuth2 token: {error.text}", hint=error.hint) from None
    if response.status // 100 != 2:
        response.body = _masked(response.body, refresh_token, secret, basic)
    return _read_grant(response, refresh_token)


@dataclass(frozen=True, repr=False)
class _StoredTokens:
    refresh_token: str = ""
    access_token: str = ""
    renew_at_ms: int = 0
    lease_until_ms: int = 0
    lease_id: int = 0
    request: int = 0  # fingerprint of the settings that the access token was requested with
    configured: tuple[int, ...] = ()  # fingerprints of the configured refresh tokens that were used, oldest first

    @staticmethod
    def decode(stored: Secret) -> "_StoredTokens":
        if not stored:
            return _StoredTokens()
        with contextlib.suppress(ValueError):
            refresh_token, access_token, metadata = stored.reveal().split("\n")
            version, *numbers = metadata.split()
            renew_at_ms, lease_until_ms, lease_id, request, *configured = map(int, numbers)
            if version == "v1":
                return _StoredTokens(refresh_token, access_token, renew_at_ms, lease_until_ms, lease_id, request, tuple(configured))
        raise ConnectorError("http.oauth", "the stored OAuth2 tokens have an unknown format",
                             hint="run the plugin version that stored them, or run `sluice state reset`")

    def encode(self) -> Secret:
        numbers = (self.renew_at_ms, self.lease_until_ms, self.lease_id, self.request, *self.configured)
        return Secret(f"{self.refresh_token}\n{self.access_token}\nv1 {' '.join(map(str, numbers))}")


# The values before and after a refresh that the daemon has not stored yet. They outlive the connector object, which a failed open discards.
_UNSTORED: "weakref.WeakKeyDictionary[Context, tuple[_StoredTokens, _StoredTokens]]" = weakref.WeakKeyDictionary()


class _RefreshGrant:
    def __init__(self, settings: HttpApiSettings, context: Context) -> None:
        oauth = settings.oauth2
        self._settings, self._context = settings, context
        self._timeout = min(settings.timeout.total_seconds(), _REFRESH_TIMEOUT_MAX)
        self._configured = _fingerprint(oauth.refresh_token.reveal())
        self._request = _fingerprint(f"{oauth.token_url}\n{oauth.client_id}\n{oauth.scope}")

    def access_token(self, rejected: str) -> tuple[str, float]:
        """Returns the stored token and the seconds until its renewal, after a refresh if it is missing, about to expire or `rejected`."""
        work = Background(lambda: self._stored_or_refreshed(rejected))
        try:
            tokens = work.result(self._context)
        except CancelledError:
            try:
                work.wait(_REFRESH_GRACE)
            except CancelledError:  # the daemon's one interrupting signal may arrive after the stop was noticed
                work.wait(_REFRESH_GRACE)
            raise
        self._context.raise_if_cancelled()
        return tokens.access_token, (tokens.renew_at_ms - _now_ms()) / 1000

    def _stored_or_refreshed(self, rejected: str) -> _StoredTokens:
        for _ in range(_LEASE_CHECKS_MAX):
            if unstored := _UNSTORED.pop(self._context, None):
                self._store(*unstored)
            self._context.raise_if_cancelled()
            stored = self._context.secret_state(_SECRET_NAME)
            tokens, now = _StoredTokens.decode(stored), _now_ms()
            is_usable = self._configured in tokens.configured and tokens.request == self._request and now < tokens.renew_at_ms
            if is_usable and tokens.access_token not in ("", rejected):
                return tokens
            if now < tokens.lease_until_ms <= now + _LEASE_AHEAD_MAX_MS:
                self._context.stop.wait(_PAUSE)
                continue
            leased = replace(tokens, lease_until_ms=now + int((self._timeout + _REFRESH_GRACE) * 1000), lease_id=random.SystemRandom().getrandbits(64))
            if self._context.replace_secret_state(_SECRET_NAME, stored, leased.encode()):
                return self._refresh(leased)
        raise ConnectorError("http.oauth", "another instance of the connector is refreshing the OAuth2 token",
                             hint="if that instance was killed, its lease ends within 35 seconds", retry_after=1)

    def _refresh(self, leased: _StoredTokens) -> _StoredTokens:
        """A newly configured token replaces the stored one only when the server has accepted it, so a typing error can be rolled back."""
        released, began_ms = replace(leased, lease_until_ms=0, lease_id=0), _now_ms()
        is_known = self._configured in leased.configured
        spent = leased.refresh_token if is_known else self._settings.oauth2.refresh_token.reveal()
        try:
            grant = _request_tokens(self._settings, spent, self._timeout, None)
        except Exception:
            with contextlib.suppress(ConnectorError):  # then the lease expires
                self._context.replace_secret_state(_SECRET_NAME, leased.encode(), released.encode())
            raise
        renewed = replace(released, refresh_token=grant.refresh_token or spent, access_token=grant.access_token, request=self._request,
                          renew_at_ms=began_ms + int(grant.lifetime * 900),
                          configured=leased.configured if is_known else (*leased.configured, self._configured)[-_FINGERPRINTS_MAX:])
        # An access token that does not fit must not keep the refresh token from being stored.
        self._store(leased, renewed if len(renewed.encode().reveal()) + 64 <= _SECRET_BYTES_MAX else replace(renewed, access_token=""))
        if not renewed.access_token:
            raise _no_access_token()
        return renewed

    def _store(self, before: _StoredTokens, after: _StoredTokens) -> None:
        expected, problem = before.encode(), "the stored value keeps changing"
        for _ in range(_STORE_ATTEMPTS_MAX):
            try:
                if self._context.replace_secret_state(_SECRET_NAME, expected, after.encode()):
                    return
                # The lease has expired. These tokens are still the newest unless another instance has stored a refresh token.
                expected = self._context.secret_state(_SECRET_NAME)
                if _StoredTokens.decode(expected).refresh_token != before.refresh_token:
                    return
            except ConnectorError as error:
                problem = error.text
                time.sleep(_PAUSE)
        _UNSTORED[self._context] = (before, after)
        raise ConnectorError("secret_state.failed", f"cannot store the new OAuth2 tokens: {problem}",
                             hint="they are kept in memory until the log accepts them; do not restart the connector", retry_after=1)


def with_retry_after(error: SluiceError, seconds: float) -> ConnectorError:
    return ConnectorError(error.code, error.text, hint=error.hint, http_status=error.http_status, retry_after=seconds)


class HttpLogin:
    """Supplies the Authorization header, and renews an OAuth2 token before it expires."""

    def __init__(self, settings: HttpApiSettings, context: Context) -> None:
        self._settings, self._context = settings, context
        self._scheme = "Basic" if settings.username else "Bearer"
        self._credentials = _basic(settings.username, settings.password.reveal()) if settings.username else settings.token.reveal()
        self._lock = threading.Lock()
        self._renew_at = self._refused_until = float("-inf")
        self._rejected = ""  # the access token that got a 401
        self._refusal: ConnectorError | None = None  # of the token endpoint; reported without a request until _refused_until

    def authorization(self) -> str:
        """Returns the header's value, which is empty without a login."""
        with self._lock:
            now = time.monotonic()
            if self._settings.oauth2.token_url and now >= self._renew_at:
                if self._refusal and now < self._refused_until:
                    raise with_retry_after(self._refusal, self._refused_until - now)
                try:
                    self._renew(now)
                except ConnectorError as error:
                    if error.http_status and error.retry_after:
                        self._refusal, self._refused_until = with_retry_after(error, 0), time.monotonic() + error.retry_after
                    raise
            return f"{self._scheme} {self._credentials}" if self._credentials else ""

    def _renew(self, now: float) -> None:
        if self._settings.oauth2.refresh_token:
            self._credentials, seconds = _RefreshGrant(self._settings, self._context).access_token(self._rejected)
            self._renew_at, self._rejected = time.monotonic() + seconds, ""
        else:
            grant = _request_tokens(self._settings, "", self._settings.timeout.total_seconds(), self._context)
            self._credentials, self._renew_at = grant.access_token, now + grant.lifetime * 0.9

    def discard_token(self, authorization: str) -> bool:
        """Call it with the header that got a 401. Returns whether the next `authorization` has a new token."""
        with self._lock:
            if authorization == f"{self._scheme} {self._credentials}":
                self._renew_at, self._rejected = float("-inf"), self._credentials
        return bool(self._settings.oauth2.token_url)

    def mask(self, body: bytes) -> bytes:
        return _masked(body, self._credentials)
