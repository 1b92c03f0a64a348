# SPDX-License-Identifier: Apache-2.0
"""What the daemon offers to a connector."""
import logging
import threading
import time
from dataclasses import dataclass, replace
from typing import Literal

from .errors import CancelledError, ConnectorError, SluiceError
from .settings import Secret

Severity = Literal["info", "warning", "error"]
_SECRET_NAME_BYTES_MAX, _SECRET_BYTES_MAX = 64, 24_576
_SECRETS_LOCK = threading.Lock()  # contexts in a test may share their `secrets`


@dataclass(frozen=True)
class LastingStatus:
    """What the daemon knows about a lasting condition. Times are microseconds since 1970."""

    count: int = 0  # occurrences since the condition was opened
    found_us: int = 0  # of the newest occurrence; 0 unless the condition is open
    acknowledged_before_us: int = 0  # the operator has accepted every occurrence of this code before that time
    detail: str = ""

    @property
    def is_open(self) -> bool:
        return self.count > 0


class Counter:
    def __init__(self) -> None:
        self.value = 0
        self._lock = threading.Lock()

    def add(self, amount: int = 1) -> None:
        if not isinstance(amount, int) or amount < 0:
            raise ValueError(f"a counter grows by whole numbers, not by {amount!r}")
        with self._lock:
            self.value += amount


class Gauge:
    def __init__(self) -> None:
        self.value = 0.0

    def set(self, value: float) -> None:
        self.value = float(value)


class Context:
    """Outlives the connector, and may be used from any thread. This class keeps what is reported; the daemon's subclass also forwards it."""

    def __init__(self, connector_key: str = "test") -> None:
        self.connector_key = connector_key
        self.log = logging.getLogger("connector")
        self.stop = threading.Event()
        self.deadline: float | None = None  # of the current call, on time.monotonic()
        self.metrics: dict[str, Counter | Gauge] = {}
        self.conditions: dict[tuple[str, str], dict[str, str]] = {}
        self.lasting_conditions: dict[tuple[str, str], dict[str, str]] = {}  # only without a daemon
        self.secrets: dict[str, str] = {}  # the secret state, only without a daemon
        self.is_one_off = False  # whether the daemon exits once its sources have finished
        self.finished: bool | None = None  # the last argument of set_finished
        self._lasting: dict[tuple[str, str], LastingStatus] = {}
        self._acknowledged_us: dict[str, int] = {}

    def counter(self, name: str) -> Counter:
        metric = self.metrics.setdefault(name, Counter())
        if not isinstance(metric, Counter):
            raise ValueError(f"the metric {name} is a gauge")
        return metric

    def gauge(self, name: str) -> Gauge:
        metric = self.metrics.setdefault(name, Gauge())
        if not isinstance(metric, Gauge):
            raise ValueError(f"the metric {name} is a counter")
        return metric

    def raise_if_cancelled(self) -> None:
        if self.stop.is_set():
            raise CancelledError

    def sleep(self, seconds: float) -> None:
        """Raises CancelledError as soon as the connector must stop."""
        self.stop.wait(max(seconds, 0))
        self.raise_if_cancelled()

    def set_condition(self, code: str, text: str, *, subject: str = "", severity: Severity = "warning", hint: str = "") -> None:
        """Shows a current problem in the connector's status, until it is cleared or the connector reopens."""
        self.conditions[code, subject] = {"code": code, "subject": subject, "severity": severity, "text": text, "hint": hint}

    def clear_condition(self, code: str, subject: str = "") -> None:
        self.conditions.pop((code, subject), None)

    def raise_condition(self, code: str, text: str, *, subject: str = "", severity: Severity = "warning", hint: str = "", found_us: int = 0,
                        detail: str = "") -> LastingStatus:
        """Reports something that the connector cannot detect again, such as a gap at its origin.

        The daemon stores the condition before the connector's next checkpoint, and shows it until it is resolved or acknowledged.
        `found_us` dates a past occurrence, which is ignored if it is acknowledged or not newer than the open condition.
        `detail` is up to 512 bytes of printable text, which the daemon stores for the connector and does not show.
        """
        known = self.lasting_condition(code, subject)
        earliest_us = max(known.acknowledged_before_us, known.found_us + 1)
        if not found_us or found_us >= earliest_us:
            self._lasting[code, subject] = LastingStatus(known.count + 1, found_us or max(time.time_ns() // 1000, earliest_us), detail=detail)
            self.lasting_conditions[code, subject] = {"code": code, "subject": subject, "severity": severity, "text": text, "hint": hint}
        return self.lasting_condition(code, subject)

    def resolve_condition(self, code: str, subject: str = "") -> None:
        self._lasting.pop((code, subject), None)
        self.lasting_conditions.pop((code, subject), None)

    def lasting_condition(self, code: str, subject: str = "") -> LastingStatus:
        return replace(self._lasting.get((code, subject), LastingStatus()), acknowledged_before_us=self._acknowledged_us.get(code, 0))

    def sync_conditions(self) -> None:
        """Blocks until the raised conditions are durable. A sink calls it before it records progress in its own target. Raises ConnectorError."""

    def secret_state(self, name: str) -> Secret:
        """Returns a text that the daemon stores and never shows, such as a refresh token that rotates. It is empty if none is stored.

        All instances of the connector share it. Raises ConnectorError if the log fails, and FatalError with the code
        secret_state.unavailable if nothing can be stored, as in `sluice doctor`.
        """
        return Secret(self._checked_secret_request(name, None))

    def replace_secret_state(self, name: str, expected: Secret, value: Secret) -> bool:
        """Stores `value` durably if the stored value equals `expected`. Returns whether `value` is now stored. Raises as `secret_state` does."""
        return self._checked_secret_request(name, (expected.reveal(), value.reveal())) == value.reveal()

    def _checked_secret_request(self, name: str, change: tuple[str, str] | None) -> str:
        if not 0 < len(name.encode()) <= _SECRET_NAME_BYTES_MAX or any(len(text.encode()) > _SECRET_BYTES_MAX for text in change or ()):
            succeeded, text = False, f"a name has 1 to {_SECRET_NAME_BYTES_MAX} bytes, and a value at most {_SECRET_BYTES_MAX}"
        else:
            succeeded, text = self._secret_request(name, change)
        if not succeeded:
            raise ConnectorError("secret_state.failed", f'cannot access the secret state "{name}": {text}')
        return text

    def _secret_request(self, name: str, change: tuple[str, str] | None) -> tuple[bool, str]:
        """`change` holds the expected and the new value. Returns True and the stored value, or False and the reason."""
        with _SECRETS_LOCK:
            if change and self.secrets.get(name, "") == change[0]:
                self.secrets[name] = change[1]
            return True, self.secrets.get(name, "")

    def set_finished(self, finished: bool) -> None:
        """Tells a one-off job whether the source has reached the end of its input. Call it with False in open, and then in every poll."""
        self.finished = finished

    def set_table(self, name: str, state: str, *, text: str = "", hint: str = "", rows_done: int = 0, rows_total: int = 0, lag_ms: int = -1,
                  needs_snapshot: bool = False) -> None:
        """Shows a copied table in the status as "waiting", "snapshot", "streaming" or "held". `needs_snapshot`: a snapshot would repair a sink's copy."""

    def remove_table(self, name: str) -> None:
        """Removes a table from the status."""

    def retrying(self, attempt: int, wait: float, error: SluiceError) -> None:
        """Shows a retry in `sluice connector why`."""

    def report_progress(self) -> None:
        """Restarts `process.call_timeout` for the current call. Call it after each step of long work, and never from a timer."""

    def wake(self) -> None:
        """Asks the daemon to poll this source now."""
