# SPDX-License-Identifier: Apache-2.0
"""Retries inside a call, for interruptions of about a second. The daemon retries anything longer."""
import contextlib
import contextvars
import random
import time
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import TypeVar

from .context import Context
from .errors import CHECK_RESULT, LIBRARY_ERROR, RETRY_AFTER_LIMIT, ConfigError, ConnectorError, SluiceError, back_end_error, classify, describe
from .settings import Settings, setting

T = TypeVar("T")

_TRANSIENT_STATUSES = (0, 408, 425, 429, 500, 502, 503, 504)  # 0: not an HTTP error
BUGS = (AssertionError, AttributeError, LookupError, NameError, TypeError)  # whereas a library may raise ValueError for a wrong password
_MILLISECOND = timedelta(milliseconds=1)
_OWN_CHECKS: contextvars.ContextVar[list[str] | None] = contextvars.ContextVar("own_checks", default=None)


class RetryPolicy(Settings):
    """The standard keys of `[plugin_config.connect]` and `[plugin_config.retry]`."""

    max_attempts: int = setting("Maximum number of attempts, including the first.", default=3, min=1, max=100)
    base_delay: timedelta = setting("Delay before the first retry. It doubles with each retry and has 20% jitter.", default=100 * _MILLISECOND,
                                    min=_MILLISECOND, max=timedelta(minutes=1))
    max_delay: timedelta = setting("Maximum delay between attempts. It also caps a delay that the back end requests.",
                                   default=timedelta(seconds=2), min=_MILLISECOND, max=timedelta(minutes=10))

    def validate(self) -> None:
        if self.base_delay > self.max_delay:
            raise ConfigError("/base_delay", "base_delay must not be above max_delay")

    def delay(self, attempt: int, retry_after: float | None = None) -> float:
        """Returns the seconds to wait after this attempt, counted from 1."""
        backoff = self.base_delay.total_seconds() * 2.0 ** (attempt - 1) * random.uniform(0.8, 1.2)
        return min(retry_after, RETRY_AFTER_LIMIT) if retry_after is not None and retry_after > 0 else min(backoff, self.max_delay.total_seconds())


@contextlib.contextmanager
def own_checks() -> Iterator[list[str]]:
    """Yields a list that grows when the enclosed code calls `check_connectivity`, or when its `retry` gives up."""
    checks: list[str] = []
    token = _OWN_CHECKS.set(checks)
    try:
        yield checks
    finally:
        _OWN_CHECKS.reset(token)
        for name in checks:
            _note_check(name)


def _note_check(name: str) -> None:
    if (checks := _OWN_CHECKS.get()) is not None:
        checks.append(name)


def retry(context: Context, policy: RetryPolicy, operation: Callable[[], T]) -> T:
    """Calls `operation` until it succeeds. Raises the last error if it is not transient, or if the attempts or the call's deadline run out.

    An error with a `retry_after` above `max_delay` is raised at once, and the daemon does the waiting.
    """
    attempt = 0
    while True:
        context.raise_if_cancelled()
        attempt += 1
        try:
            return operation()
        except Exception as raised:
            error = classify(raised, "a retried operation")
            if error.outcome_class != "transient":
                raise
            wait = policy.delay(attempt, error.retry_after)
            is_late = wait > policy.max_delay.total_seconds() or (context.deadline is not None and time.monotonic() + wait >= context.deadline)
            if error.http_status not in _TRANSIENT_STATUSES or attempt >= policy.max_attempts or is_late:
                _note_check("retry")
                if error is not raised and error.code == LIBRARY_ERROR:
                    raise  # the caller may handle the library's own class
                error.text += f" (after {attempt} attempts)" if attempt > 1 else ""
                raise error from error.__cause__ if error is raised else raised
            context.retrying(attempt, wait, error)
        context.sleep(wait)


def _run_probe(probe: Callable[[], T]) -> T:
    try:
        return probe()
    except MemoryError:
        raise
    except Exception as raised:
        error = classify(raised, "the connectivity check")
        if error.code == "plugin.exception" and not isinstance(raised, SluiceError):
            error = ConnectorError(LIBRARY_ERROR, describe(raised)) if isinstance(raised, BUGS) else back_end_error(LIBRARY_ERROR, raised)
        elif error.scope == "record":
            error = ConnectorError(error.code, error.text, hint=error.hint, http_status=error.http_status, retry_after=error.retry_after)
        if error is raised:
            raise
        raise error from raised


def check_connectivity(context: Context, policy: RetryPolicy, probe: Callable[[], T]) -> T:
    """Runs a probe that authenticates like the real requests, and retries any exception except ConfigError and FatalError.

    The base classes do this with a connector's `connect` method, unless the connector calls this function itself.

    After the last attempt, or at once for a status such as 401 or 404, it raises the last error, and the daemon reopens the connector.
    A library's exception keeps its class, so the caller can catch it.
    """
    _note_check("check_connectivity")
    return _check(context, policy, probe)


def _check(context: Context, policy: RetryPolicy, probe: Callable[[], T]) -> T:
    try:
        return retry(context, policy, lambda: _run_probe(probe))
    except ConnectorError as error:
        original = error.__cause__
        if error.code != LIBRARY_ERROR or original is None:
            raise
        vars(original)[CHECK_RESULT] = error
    raise original


def check_with_setting(context: Context, settings: Settings, *steps: Callable[[], object]) -> None:
    """Runs the steps as one probe, with the setting `connect` if that is a RetryPolicy. A step that has its own check ends the probe, and is not retried."""
    def attempt() -> Exception | None:
        for step in steps:
            with own_checks() as checks:
                try:
                    step()
                except Exception as error:
                    if checks:
                        return error
                    raise
            if checks:
                break
        return None

    policy = getattr(settings, "connect", None)
    if (error := _check(context, policy if isinstance(policy, RetryPolicy) else RetryPolicy.parse({}), attempt)) is not None:
        raise error
