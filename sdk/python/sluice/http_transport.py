# SPDX-License-Identifier: Apache-2.0
"""Single HTTP requests on httpx, bounded in time and size. httpx is imported on first use."""
import contextlib
import importlib
import queue
import sys
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Generic, TypeVar

from .context import Context
from .errors import ConfigError, ConnectorError, FatalError
from .http_errors import parse_retry_after, transport_error
from .http_settings import HttpApiSettings

T = TypeVar("T")

_STOP_CHECK_SECONDS = 0.05


@dataclass
class HttpResponse:
    """A response of any status. `headers` ignores the case of names. `url` is the request's, and may hold secrets."""

    status: int
    body: bytes = field(repr=False)
    headers: Any = field(repr=False)
    url: str = field(repr=False)
    body_cut: bool = False  # longer than max_response_size

    @property
    def retry_after(self) -> float | None:
        return parse_retry_after(self.headers.get("Retry-After"))


class Background(Generic[T]):
    """Runs `work` on its own thread. The waiting thread can be cancelled at any moment, and the cancellation never interrupts `work`."""

    def __init__(self, work: Callable[[], T]) -> None:
        self._work = work
        self._values: list[T] = []
        self._errors: list[BaseException] = []
        self._ended: queue.SimpleQueue[None] = queue.SimpleQueue()

    def _run(self) -> None:
        try:
            self._values.append(self._work())
        except BaseException as error:
            self._errors.append(error)
        self._ended.put(None)

    def wait(self, seconds: float) -> bool:
        """Returns whether the work has ended."""
        if not self._values and not self._errors:
            with contextlib.suppress(queue.Empty):
                self._ended.get(timeout=seconds)
        return bool(self._values or self._errors)

    def result(self, context: Context | None, timeout: float = float("inf")) -> T:
        """Starts the work and waits for it. Raises its error, CancelledError, or ConnectorError after the timeout."""
        until = time.monotonic() + timeout
        threading.Thread(target=self._run, daemon=True).start()
        while not self.wait(_STOP_CHECK_SECONDS):
            if context is not None:
                context.raise_if_cancelled()
            if time.monotonic() > until:
                raise ConnectorError("http.no_answer", f"no response to the request: timed out after {timeout:g} seconds",
                                     hint="check whether the server hangs; if it is only slow, raise `timeout`")
        if self._errors:
            raise self._errors[0]
        return self._values[0]


def _missing_package(name: str, requirement: str) -> FatalError:
    return FatalError("plugin.exception", f"sluice.HttpApi needs the package {name}, which {sys.executable} does not have",
                      hint=f"in the plugin's directory, run `python3 -m venv .venv && .venv/bin/pip install '{requirement}'`, then restart the connector")


def _tls_context(ca_file: Path | None, pointer: str) -> Any:
    import ssl

    try:
        context = ssl.create_default_context(cafile=ca_file)
    except OSError as error:
        raise ConnectorError("http.not_sent", f"cannot read {pointer}: {error}", hint=f"{pointer} must be a readable file of PEM certificates") from None
    # Python 3.13 and later would reject a CA without the extension keyUsage, which the C++ connectors and curl accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


class Transport:
    """Uses httpx below its Client, which would log each URL, keep cookies and read the environment. A request is never resent."""

    def __init__(self, settings: HttpApiSettings, body_bytes_max: int) -> None:
        try:
            self._httpx: Any = importlib.import_module("httpx")
        except ImportError:
            raise _missing_package("httpx", "httpx") from None
        self._settings, self._body_bytes_max = settings, body_bytes_max
        tls = _tls_context(settings.tls.ca_file, "tls.ca_file")
        if settings.tls.cert_file:
            try:
                # With a function, OpenSSL never prompts on the terminal.
                tls.load_cert_chain(settings.tls.cert_file, settings.tls.key_file, settings.tls.key_password.reveal)
            except OSError as error:
                raise ConnectorError("http.not_sent", f"cannot read the client certificate: {error}",
                                     hint="cert_file and key_file must be readable PEM files that match; an encrypted key needs key_password") from None
        try:
            self._pool = self._httpx.HTTPTransport(verify=tls, proxy=self._proxy(), trust_env=False)
        except ImportError:
            raise _missing_package("socksio", "httpx[socks]") from None

    def _proxy(self) -> Any:
        if not self._settings.proxy:
            return None
        url = self._settings.proxy.reveal().replace("socks5h://", "socks5://", 1)  # httpx always lets the proxy resolve names
        if not self._settings.proxy_ca_file:
            return self._httpx.Proxy(url)
        try:
            return self._httpx.Proxy(url, ssl_context=_tls_context(self._settings.proxy_ca_file, "proxy_ca_file"))
        except TypeError:
            raise ConfigError("/proxy_ca_file", f"httpx {self._httpx.__version__} does not support proxy_ca_file", hint="upgrade httpx") from None

    def close(self) -> None:
        self._pool.close()

    def send(self, method: str, url: str, headers: Mapping[str, str], body: bytes | None, *, timeout: float, context: Context | None) -> HttpResponse:
        """Raises ConnectorError if there is no response. Without a context, it cannot be cancelled."""
        return Background(lambda: self._exchange(method, url, headers, body, timeout)).result(context, timeout)

    def _exchange(self, method: str, url: str, headers: Mapping[str, str], body: bytes | None, timeout: float) -> HttpResponse:
        until, limit = time.monotonic() + timeout, self._body_bytes_max
        timeouts = self._httpx.Timeout(timeout, connect=min(timeout, self._settings.connect_timeout.total_seconds())).as_dict()
        try:
            request = self._httpx.Request(method, url, headers={name: value.strip().encode() for name, value in headers.items()}, content=body,
                                          extensions={"timeout": timeouts})
            request.headers.setdefault("User-Agent", "sluice")
            with contextlib.closing(self._pool.handle_request(request)) as response:
                received = bytearray()
                for chunk in response.iter_bytes():
                    received += chunk
                    if len(received) > limit:
                        break
                    if time.monotonic() > until:
                        raise self._httpx.ReadTimeout("timed out")
                return HttpResponse(response.status_code, bytes(received[:limit]), response.headers, url, len(received) > limit)
        except self._httpx.InvalidURL:
            raise ConnectorError("http.invalid_response", "the URL of the request is invalid") from None
        except Exception as error:
            raise transport_error(error) or error from None
