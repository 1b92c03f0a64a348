# SPDX-License-Identifier: Apache-2.0
"""What the daemon offers to a connector."""
import logging
import threading
from typing import Literal

from .errors import CancelledError, SluiceError

Severity = Literal["info", "warning", "error"]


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
        """Shows a lasting problem in the connector's status, until it is cleared or the connector reopens."""
        self.conditions[code, subject] = {"code": code, "subject": subject, "severity": severity, "text": text, "hint": hint}

    def clear_condition(self, code: str, subject: str = "") -> None:
        self.conditions.pop((code, subject), None)

    def set_table(self, name: str, state: str, *, text: str = "", hint: str = "", rows_done: int = 0, rows_total: int = 0, lag_ms: int = -1) -> None:
        """Shows a copied table in the status as "waiting", "snapshot", "streaming" or "held"."""

    def remove_table(self, name: str) -> None:
        """Removes a table from the status."""

    def retrying(self, attempt: int, wait: float, error: SluiceError) -> None:
        """Shows a retry in `sluice connector why`."""

    def wake(self) -> None:
        """Asks the daemon to poll this source now."""
