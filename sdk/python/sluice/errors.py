# SPDX-License-Identifier: Apache-2.0
"""The errors that a connector raises, and how any other exception becomes one of them.

A database driver's DataError, IntegrityError, NotSupportedError and ProgrammingError count as bugs, as do KeyError and ValueError. The daemon caps
`retry_after` at a day.
"""
import contextlib
import json
import re
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path

from . import http_errors
from ._error_types import RETRY_AFTER_LIMIT as RETRY_AFTER_LIMIT
from ._error_types import AmbiguousError as AmbiguousError
from ._error_types import CancelledError as CancelledError
from ._error_types import ConfigError as ConfigError
from ._error_types import ConnectorError as ConnectorError
from ._error_types import FatalError as FatalError
from ._error_types import RecordError as RecordError
from ._error_types import SluiceError as SluiceError
from ._error_types import TransientError as TransientError

_SDK = str(Path(__file__).parent) + "/"
_FRAMES_SHOWN = 8
LIBRARY_ERROR = "plugin.library_error"
CHECK_RESULT = "_sluice_check_result"  # the attribute that check_connectivity sets on an exception that it has retried
TRACEBACK = "_sluice_traceback"  # the attribute that back_end_error sets
_LIBRARY_PATH = re.compile(r"/lib(64)?/python3|/site-packages/")
_NEUTRAL_BASES = (object, BaseException, Exception, RuntimeError, EOFError)
_LANGUAGE_MODULES = ("builtins", "re", "struct")
_DB_API_MISTAKES = ("DataError", "IntegrityError", "NotSupportedError", "ProgrammingError")
_CAUSES_MAX = 16


class _Cancelled(SluiceError):
    outcome_class = "cancelled"


@contextlib.contextmanager
def stop_at_record_error(remedy: str) -> Iterator[None]:
    """Wraps a source's `fetch`, whose retries would all meet the same bad item. An HTTP status concerns the whole request, and is retried."""
    try:
        yield
    except RecordError as error:
        if error.http_status:
            raise
        raise FatalError(error.code, f"fetch raised a RecordError, which also blocks all later items: {error.text}", hint=remedy) from error


def _message(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}" if str(error) else repr(error)


def describe(error: BaseException) -> str:
    """Returns the exception and its traceback on one line. The innermost frames come first, so truncation keeps them."""
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith((_SDK, "<frozen"))]
    own = [frame for frame in frames if not _LIBRARY_PATH.search(frame.filename)]
    shown = [frame for frame in frames if frame is frames[-1] or frame in own][::-1][:_FRAMES_SHOWN]
    places = "; ".join(f"{Path(frame.filename).name}:{frame.lineno} in {frame.name}: {frame.line}" for frame in shown)
    return _message(error) + (f". Traceback, innermost first: {places}" if places else "")


def back_end_error(code: str, cause: BaseException) -> ConnectorError:
    """Returns the error for an exception that is no bug, such as a wrong password. Operators see its message, and the log gets its traceback."""
    error = ConnectorError(code, _message(cause))
    vars(error)[TRACEBACK] = describe(cause)
    return error


def _is_io_error(error: BaseException) -> bool:
    # A library that the connector has not imported cannot have raised the error.
    named = (getattr(sys.modules.get(module), name, OSError) for module, name in (("http.client", "HTTPException"), ("httpx", "HTTPError"),
                                                                                  ("urllib3.exceptions", "HTTPError")))
    return isinstance(error, (OSError, *named))


def _has_io_cause(error: BaseException) -> bool:
    for _ in range(_CAUSES_MAX):
        error = error.__cause__ or error.__context__ or error
        if _is_io_error(error):
            return True
    return False


def _is_library_error(error: BaseException) -> bool:
    if type(error) in (Exception, RuntimeError):
        files = [frame.f_code.co_filename for frame, _ in traceback.walk_tb(error.__traceback__)]
        return any(_LIBRARY_PATH.search(file) and not file.startswith(_SDK) for file in files[-1:]) or _has_io_cause(error)
    bases = (base for base in type(error).__mro__ if base not in _NEUTRAL_BASES)
    return isinstance(error, Exception) and not any(base.__module__ in _LANGUAGE_MODULES or base.__name__ in _DB_API_MISTAKES for base in bases)


def classify(error: BaseException, call: str) -> SluiceError:
    """Returns what the daemon is told about an exception in `call`. An error of I/O or of a library is retried; a bug stops the connector."""
    if isinstance(error, SluiceError):
        return error
    if isinstance(checked := vars(error).get(CHECK_RESULT), SluiceError):
        return checked
    if isinstance(error, CancelledError):
        return _Cancelled("plugin.cancelled", f"{call} was cancelled")
    if isinstance(error, json.JSONDecodeError) and (unreadable := http_errors.decode_error(error, is_read=call == "poll")):
        return unreadable
    if isinstance(error, ExceptionGroup):
        members = [classify(member, call) for member in error.exceptions]
        if all(member.scope == "connector" for member in members):
            return next((member for member in members if member.outcome_class != "transient"), members[0])
    if not _is_io_error(error):
        if _is_library_error(error):
            return back_end_error(LIBRARY_ERROR, error)
        is_decimal = call in ("write", "flush") and isinstance(error, TypeError) and "Decimal" in str(error)
        hint = "record.plain_row() and record.plain_json() return floats instead of Decimals" if is_decimal else "`sluice connector logs` shows the whole traceback"
        return FatalError("plugin.exception", f"uncaught exception in {call}: {describe(error)}", hint=hint)
    if refusal := http_errors.response_error(error):
        return refusal
    failure = http_errors.transport_error(error)
    return ConnectorError("python.io", failure.text, hint=failure.hint) if failure else back_end_error("python.io", error)
