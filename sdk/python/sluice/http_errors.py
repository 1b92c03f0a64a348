# SPDX-License-Identifier: Apache-2.0
"""Turns HTTP responses, and the exceptions of urllib, requests and httpx, into the errors that the C++ SDK reports for them."""
import contextlib
import json
import re
import sys
import time
import traceback
from typing import Any

from ._error_types import RETRY_AFTER_LIMIT, ConnectorError, SluiceError

_BODY_BYTES_READ = 64 << 10
_HTML = re.compile(r"\s*<(!doctype html|html)", re.IGNORECASE)
_MARKUP = re.compile(r"\s*(?:<!--.*?-->|<(script|style).*?</\1[^>]*>|<[^>]*>)", re.IGNORECASE | re.DOTALL)
_CONNECTOR_STATUSES = (401, 402, 403, 404, 405, 407, 410, 421, 426, 495, 496, 497)
_NGINX_TLS_ERRORS = {
    "400 The SSL certificate error": 495,
    "400 No required SSL certificate was sent": 496,
    "400 The plain HTTP request was sent to HTTPS port": 497,
}
_HINTS = {
    400: "the server rejected the record: compare its payload with the format that the server expects",
    401: "check the credentials in the configuration",
    402: "check the billing status and quota of the account",
    403: "check the credentials and their permissions",
    404: "check the path of the URL",
    405: "check the method and the path of the URL",
    407: "check the user name and password in the `proxy` setting",
    410: "the endpoint was removed: configure its new URL",
    413: "the request exceeds the server's size limit: lower the batch size",
    415: "check that the server accepts the Content-Type and the compression",
    421: "the server does not serve this host name: check the host in the URL",
    426: "the server requires another protocol: try an https:// URL",
    495: "the server rejected the client certificate: renew it, or check that the server trusts its CA",
    496: "the server requires a client certificate: set tls.cert_file and tls.key_file",
    497: "the port requires TLS: use an https:// URL",
    502: "a gateway cannot reach the service: check that the service is running",
    503: "the service is down or overloaded: check its health",
    504: "a gateway timed out waiting for the service: check its health",
}


def is_transient_status(status: int) -> bool:
    return status in (408, 425, 429) or 500 <= status < 600


def is_record_status(status: int) -> bool:
    """Whether the server has rejected the content of the request, as with 400, 413 and 422."""
    return 400 <= status < 500 and status not in _CONNECTOR_STATUSES and not is_transient_status(status)


def body_excerpt(body: bytes | str, length: int = 500) -> str:
    """Returns the start of a response body. An HTML page is reduced to its title, or else to its first line of text."""
    text = body[:_BODY_BYTES_READ] if isinstance(body, str) else body[:_BODY_BYTES_READ].decode(errors="replace")
    if _HTML.match(text):
        position = 0
        while markup := _MARKUP.match(text, position):
            position = markup.end()
        text = re.split(r"[<\r\n]", text[position:].lstrip(), maxsplit=1)[0].rstrip() or text
    return text[:length]


def parse_retry_after(header: str | None) -> float | None:
    """Returns the seconds to wait, at most a day. Returns None if the header is missing, malformed, zero or in the past."""
    from email.utils import mktime_tz, parsedate_tz

    text = str(header or "").strip()
    try:
        date = parsedate_tz(text)
        seconds = float(text) if text.isdigit() else mktime_tz(date) - time.time() if date else 0
    except (ValueError, OverflowError):
        return None
    return min(seconds, RETRY_AFTER_LIMIT) if seconds > 0 else None


def status_error(status: int, body: bytes, retry_after: float | None, kind: type[SluiceError] = ConnectorError) -> SluiceError:
    excerpt = body_excerpt(body)
    text = f"the server answered {status}" + (f": {excerpt}" if excerpt else "")
    # nginx sends its TLS errors with status 400, which would blame the record.
    if status == 400 and excerpt in _NGINX_TLS_ERRORS:
        status, kind = _NGINX_TLS_ERRORS[excerpt], ConnectorError
    hint = "redirects are not followed: configure the URL that the server redirects to" if status // 100 == 3 else _HINTS.get(status, "")
    if status == 403 and retry_after:
        hint = "the server limits the rate of requests: if this lasts, send fewer, for example with max_requests_per_second"
    return kind("http.status", text, http_status=status, retry_after=retry_after,
                hint="" if is_record_status(status) and kind is ConnectorError else hint)


def not_json_error(body: bytes | str, error: Exception) -> ConnectorError:
    return ConnectorError("http.invalid_response", f"the response is not JSON ({error})" + (f": {body_excerpt(body, 200)}" if body else ""),
                          hint="a proxy or a maintenance page may have answered; if it lasts, check the URL")


def _is_instance(error: object, module: str, *names: str) -> bool:
    # A library that the connector has not imported cannot have raised the error.
    return any(isinstance(error, getattr(sys.modules.get(module), name, ())) for name in names)


def decode_error(error: json.JSONDecodeError, is_read: bool) -> ConnectorError | None:
    """Returns the error for a document that is probably a response. Only an HTML page is quoted, because other documents may hold credentials."""
    is_html = bool(_HTML.match(error.doc))
    modules = {str(frame.f_globals.get("__name__")).partition(".")[0] for frame, _ in traceback.walk_tb(error.__traceback__)}
    if is_read or is_html or modules & {"httpx", "requests"}:
        return not_json_error(error.doc if is_html else "", error)
    return None


def _error_body(error: Any, response: Any) -> bytes:
    # urllib's body can be read only once, and an error may be classified twice.
    if "_sluice_body" not in vars(error):
        vars(error)["_sluice_body"] = b""
        with contextlib.suppress(Exception):
            vars(error)["_sluice_body"] = bytes(response.read(_BODY_BYTES_READ) if response is error else response.content)
            if response is error:
                error.close()  # or Python 3.14 warns about the open connection
    body: bytes = vars(error)["_sluice_body"]
    return body


def response_error(error: BaseException, record_kind: type[SluiceError] = ConnectorError) -> SluiceError | None:
    """Returns the error for a library's exception about a status. A status that rejects the request's content gives a `record_kind`."""
    if not isinstance(error, OSError) and not _is_instance(error, "httpx", "HTTPError"):
        return None
    response = vars(error).get("response")
    response = error if response is None else response
    status = getattr(response, "code" if response is error else "status_code", None)
    if not isinstance(status, int) or not 100 <= status <= 599:
        return None
    retry_after = parse_retry_after((getattr(response, "headers", None) or {}).get("Retry-After"))
    return status_error(status, _error_body(error, response), retry_after, record_kind if is_record_status(status) else ConnectorError)


def _root_cause(error: BaseException) -> str:
    """The outer exceptions quote the URL, which may hold secrets."""
    for _ in range(16):
        inner = getattr(error, "reason", None)
        inner = inner if isinstance(inner, BaseException) else error.__cause__ or error.__context__
        if inner is None or (type(error).__module__ in ("builtins", "socket", "ssl") and str(error)):
            break
        error = inner
    return str(error) or type(error).__name__


def transport_error(error: BaseException) -> ConnectorError | None:
    """Returns the error for a library's exception about a request that got no response."""
    if (_is_instance(error, "urllib.error", "URLError") or _is_instance(error, "httpx", "ConnectError", "ConnectTimeout", "ProxyError", "PoolTimeout")
            or any(_is_instance(each, "urllib3.exceptions", "MaxRetryError") for each in (error, *error.args[:1]))):
        return ConnectorError("http.not_sent", f"the request could not be sent: {_root_cause(error)}",
                              hint="check the host and port in the URL, the TLS and proxy settings, and that the server is running")
    if _is_instance(error, "httpx", "DecodingError") or _is_instance(error, "requests.exceptions", "ContentDecodingError"):
        return ConnectorError("http.invalid_response", f"the response cannot be decompressed: {_root_cause(error)}")
    if (_is_instance(error, "http.client", "HTTPException") or _is_instance(error, "httpx", "TransportError")
            or _is_instance(error, "requests.exceptions", "ConnectionError", "Timeout", "ChunkedEncodingError")
            or (isinstance(error, OSError) and any(frame.f_globals.get("__name__") == "http.client" for frame, _ in traceback.walk_tb(error.__traceback__)))):
        return ConnectorError("http.no_answer", f"no response to the request: {_root_cause(error)}",
                              hint="check the server's health, and whether a proxy or firewall closes connections")
    return None
