# SPDX-License-Identifier: Apache-2.0
"""The errors that a connector raises, and how any other exception becomes one of them."""
import sys
import time
import traceback
from pathlib import Path
from typing import ClassVar

_SDK = str(Path(__file__).parent) + "/"
_FRAMES_SHOWN = 8


class SluiceError(Exception):
    """Base of the errors that the daemon understands. `code` is stable, such as "acme.login"; `retry_after` is in seconds."""

    outcome_class: ClassVar[str] = "fatal"
    scope: ClassVar[str] = "connector"
    pointer = ""

    def __init__(self, code: str, text: str, *, hint: str = "", http_status: int = 0, retry_after: float | None = None) -> None:
        super().__init__(text)
        self.code, self.text, self.hint, self.http_status, self.retry_after = code, text, hint, http_status, retry_after


class ConnectorError(SluiceError):
    """The back end is unreachable or refuses the connector, and no record is at fault. The daemon retries without limit."""

    outcome_class = "transient"


class TransientError(SluiceError):
    """This record may succeed later."""

    outcome_class, scope = "transient", "record"


class AmbiguousError(SluiceError):
    """A request that is not idempotent got no response. The daemon retries it and counts a possible duplicate."""

    outcome_class, scope = "ambiguous", "record"


class RecordError(SluiceError):
    """This record can never succeed. By default it becomes a dead letter."""

    outcome_class, scope = "permanent", "record"


class FatalError(SluiceError):
    """The connector cannot continue. The daemon stops it."""


class ConfigError(SluiceError):
    """A setting must change. `pointer` is its JSON pointer, such as "/url"."""

    outcome_class = "invalid_config"

    def __init__(self, pointer: str, text: str, *, hint: str = "") -> None:
        super().__init__("config.invalid", text, hint=hint)
        self.pointer = pointer


class CancelledError(BaseException):
    """The connector must stop. Like KeyboardInterrupt, it passes `except Exception`."""


class _Cancelled(SluiceError):
    outcome_class = "cancelled"


def describe(error: BaseException) -> str:
    """Returns the exception and its traceback on one line. The innermost frames come first, so truncation keeps them."""
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith((_SDK, "<frozen"))]
    own = [frame for frame in frames if "/lib/python3" not in frame.filename]
    shown = [frame for frame in frames if frame is frames[-1] or frame in own][::-1][:_FRAMES_SHOWN]
    places = "; ".join(f"{Path(frame.filename).name}:{frame.lineno} in {frame.name}: {frame.line}" for frame in shown)
    return f"{type(error).__name__}: {error}" + (f". Traceback, innermost first: {places}" if places else "")


def _retry_after(header: str | None) -> float | None:
    from email.utils import parsedate_to_datetime

    try:
        return None if header is None else int(header) if header.strip().isdigit() else parsedate_to_datetime(header).timestamp() - time.time()
    except (TypeError, ValueError):
        return None


def _is_io_error(error: BaseException) -> bool:
    # A library that the connector has not imported cannot have raised the error.
    named = (getattr(sys.modules.get(module), name, OSError) for module, name in (("http.client", "HTTPException"), ("httpx", "HTTPError"),
                                                                                  ("urllib3.exceptions", "HTTPError")))
    return isinstance(error, (OSError, *named))


def classify(error: BaseException, call: str) -> SluiceError:
    """Returns what the daemon is told about an exception in `call`. An I/O or HTTP error is retried; an unknown one stops the connector."""
    if isinstance(error, SluiceError):
        return error
    if isinstance(error, CancelledError):
        return _Cancelled("plugin.cancelled", f"{call} was cancelled")
    if not _is_io_error(error):
        return FatalError("plugin.exception", f"uncaught exception in {call}: {describe(error)}", hint="`sluice connector logs` shows the whole traceback")
    response = getattr(error, "response", None)
    response = error if response is None else response
    status = getattr(response, "status_code", None) or getattr(response, "code", None)
    if not isinstance(status, int) or not 100 <= status <= 599:
        return ConnectorError("python.io", describe(error))
    headers = getattr(response, "headers", None) or {}
    return ConnectorError("http.status", describe(error), http_status=status, retry_after=_retry_after(headers.get("Retry-After")),
                          hint="check the credentials in the configuration" if status in (401, 403) else "")
