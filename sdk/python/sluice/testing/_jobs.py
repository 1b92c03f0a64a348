# SPDX-License-Identifier: Apache-2.0
"""Moves records through a connector whose calls may fail. It retries and reopens by the daemon's rule, in docs/reference/retries.md."""
import abc
import contextlib
import time
from collections.abc import Callable
from typing import Generic, TypeVar

from ..errors import LIBRARY_ERROR, SluiceError
from ..paging import PagedSource
from ..records import Record
from .drivers import SinkDriver, SourceDriver

D = TypeVar("D", SinkDriver, SourceDriver)

_FAILURES_BEFORE_REOPEN = 2
_ROUND_RECORDS = 10
_PAUSE_SECONDS = 0.02
_ADVICE = "for a failed connection, raise ConnectorError or let the client library's exception pass"


class Job(abc.ABC, Generic[D]):
    """Raises AssertionError if the connector loses a record, would be stopped, or does not recover within `timeout` seconds."""

    def __init__(self, create: Callable[[], D], timeout: float) -> None:
        self.situation = "before any fault"  # starts each message
        self._create: Callable[[], D] = create
        self._timeout = timeout
        self._driver: D | None = None
        self._is_open = False
        self._total = self._failures = 0
        self._error: SluiceError | None = None  # of the last call
        self._is_record_error = False

    def add_records(self) -> None:
        self._total += _ROUND_RECORDS

    @abc.abstractmethod
    def step(self) -> bool:
        """Makes the next call. Returns whether all records have arrived."""

    def finish(self) -> None:
        until = time.monotonic() + self._timeout
        while not self.step():
            if time.monotonic() > until:
                raise self._failure(self._diagnosis())
            time.sleep(_PAUSE_SECONDS)

    def close(self) -> None:
        if self._driver is not None and self._is_open:
            self._is_open = False
            with contextlib.suppress(Exception):  # the daemon ignores it too
                self._driver.__exit__()

    def _failure(self, text: str) -> AssertionError:
        return AssertionError(f"{self.situation}, {text}")

    def _diagnosis(self) -> str:
        text = f"the connector did not recover within {self._timeout:g} s (recovery_timeout)"
        if self._error is None:
            return text
        if self._is_record_error or not self._failures:
            text += f". The daemon does not reopen it after a record's error, an HTTP status or retry_after; {_ADVICE}"
        else:
            text += ", although it was reopened. Connect in open, and keep the connection in self instead of a global or a cache"
        return f"{text}. The last error was {type(self._error).__name__}: {self._error.text}"

    def _call(self, call: Callable[[D], object], has_records: bool = False) -> D | None:
        """Returns the driver if the call succeeded."""
        try:
            if self._driver is None:
                self._driver, self._failures = self._create(), 0
            elif not self._is_open:
                self._driver._open()
                self._failures = 0
            self._is_open = True
            result = call(self._driver)
        except SluiceError as error:
            self._handle(error, has_records and self._is_open and error.scope == "record")
            return None
        self._error = None
        if result != []:  # an empty poll may not have used the connection
            self._failures = 0
        return self._driver

    def _handle(self, error: SluiceError, is_record_error: bool) -> None:
        is_reopening = self._driver is not None and not self._is_open
        is_excused = is_reopening and error.outcome_class == "invalid_config"
        if error.code == "plugin.exception":
            is_excused = is_reopening or (self._is_open and self._failures > 0)
        if error.outcome_class in ("fatal", "invalid_config") and not is_excused:
            raise self._failure(f"the daemon would stop the connector; {_ADVICE}. It raised {type(error).__name__}: {error.text}") from error
        self._error, self._is_record_error = error, is_record_error
        if not is_record_error and not error.retry_after and error.http_status in (0, 401):
            self._failures += 1
            if self._failures >= _FAILURES_BEFORE_REOPEN or error.code == LIBRARY_ERROR:
                self.close()


class SinkJob(Job[SinkDriver]):
    def __init__(self, create: Callable[[], SinkDriver], timeout: float, record: Callable[[int], Record], stored: Callable[[], list[int]]) -> None:
        super().__init__(create, timeout)
        self._record, self._stored = record, stored

    def step(self) -> bool:
        if self._driver is None or not self._is_open or self._driver._next < self._total:
            self._call(lambda driver: driver.write(map(self._record, range(len(driver.log), self._total))), has_records=True)
            if self._driver is not None and self._driver.dead_letters:
                raise self._failure(f"a valid record became a dead letter; {_ADVICE}. It raised RecordError: {self._driver.dead_letters[0][1].text}")
            return False
        if (driver := self._call(SinkDriver.flush)) is None:
            return False
        stored = self._stored()
        if missing := sorted(set(range(self._total)) - set(stored)):
            raise self._failure(f"the records {missing} were lost: the sink reported them as durable, but the back end lacks them. "
                                "Wait for the server's confirmation, do not swallow errors, and keep buffered records until a flush succeeds")
        if driver.sink.replay_idempotent and len(stored) > self._total:
            raise self._failure("a retry stored duplicates, although the sink declares replay_idempotent")
        return True


class SourceJob(Job[SourceDriver]):
    def __init__(self, create: Callable[[], SourceDriver], timeout: float, produce: Callable[[int], None]) -> None:
        super().__init__(create, timeout)
        self._produce = produce

    def add_records(self) -> None:
        super().add_records()
        self._produce(_ROUND_RECORDS)

    def step(self) -> bool:
        # A PagedSource spends its poll interval in TestContext.sleep, which returns at once.
        polled = self._call(lambda driver: driver.poll(max_records=7, wait=86_400 if isinstance(driver.source, PagedSource) else _PAUSE_SECONDS))
        return polled is not None and self._missing() <= 0

    def _missing(self) -> int:
        return self._total - len({(record.key, record.payload) for record in (self._driver.records if self._driver else ())})

    def _diagnosis(self) -> str:
        if self._error is not None:
            return super()._diagnosis()
        return (f"{self._missing()} of {self._total} items were lost or did not arrive within {self._timeout:g} s (recovery_timeout), and the source "
                "reports no error. Do not swallow errors, and do not move past the records of a poll that fails")
