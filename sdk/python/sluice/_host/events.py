# SPDX-License-Identifier: Apache-2.0
"""Forwards a connector's logs, conditions and retries to the daemon."""
import contextlib
import logging
import socket
import struct

from ..context import Context, Counter, LastingStatus, Severity
from ..errors import ConnectorError, FatalError, SluiceError
from . import requests, wire

_LEVELS = (1, logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR)  # by the daemon's level
_SEVERITIES = {"info": 1, "warning": 2, "error": 3}
_METRICS_MAX = 256


class LogForwarder(logging.Handler):
    def __init__(self, events: socket.socket) -> None:
        super().__init__()
        self._events = events

    def emit(self, record: logging.LogRecord) -> None:
        try:
            level = max(sum(record.levelno >= threshold for threshold in _LEVELS) - 1, 0)
            for line in self.format(record).splitlines():
                self._events.send(struct.pack("<BiI", 1, level, record.lineno) + wire.texts(record.filename, line))
        except Exception:
            self.handleError(record)


def _no_secret_state() -> FatalError:
    return FatalError("secret_state.unavailable", "the connector needs its secret state, which this host does not provide",
                      hint="only a running daemon of version 0.3 or later stores secret state")


class TrialContext(Context):
    """For `sluice doctor`. It has no secret state, because a token that was stored only in memory would be lost."""

    def _secret_request(self, name: str, change: tuple[str, str] | None) -> tuple[bool, str]:
        raise _no_secret_state()


class DaemonContext(Context):
    def __init__(self, connector_key: str, log_level: int, events: socket.socket, client: requests.HostRequests | None = None,
                 secrets_client: requests.HostRequests | None = None) -> None:
        """`client` is None if the daemon stores no conditions for this instance, and `secrets_client` if it stores no secret state."""
        super().__init__(connector_key)
        self._events = events
        self._client, self._secrets_client = client, secrets_client
        self._reported: dict[str, float] = {}
        logging.basicConfig(level=_LEVELS[log_level], format="%(message)s", handlers=[LogForwarder(events)], force=True)

    def _send(self, event: bytes) -> None:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # the daemon has closed the connector
            self._events.send(event)

    def set_condition(self, code: str, text: str, *, subject: str = "", severity: Severity = "warning", hint: str = "") -> None:
        super().set_condition(code, text, subject=subject, severity=severity, hint=hint)
        self._send(struct.pack("<BBi", 4, 1, _SEVERITIES[severity]) + wire.texts(code, subject, text, hint))

    def clear_condition(self, code: str, subject: str = "") -> None:
        if self.conditions.pop((code, subject), None):
            self._send(struct.pack("<BBi", 4, 0, 0) + wire.texts(code, subject, "", ""))

    def raise_condition(self, code: str, text: str, *, subject: str = "", severity: Severity = "warning", hint: str = "", found_us: int = 0,
                        detail: str = "") -> LastingStatus:
        if self._client and (status := self._client.lasting(requests.RAISE, code, subject, severity=_SEVERITIES[severity], text=text, hint=hint,
                                                            found_us=found_us, detail=detail)):
            return status
        self.set_condition(code, text, subject=subject, severity=severity, hint=hint)
        return super().raise_condition(code, text, subject=subject, severity=severity, hint=hint, found_us=found_us, detail=detail)

    def resolve_condition(self, code: str, subject: str = "") -> None:
        if not (self._client and self._client.lasting(requests.RESOLVE, code, subject)):
            self.clear_condition(code, subject)
            super().resolve_condition(code, subject)

    def lasting_condition(self, code: str, subject: str = "") -> LastingStatus:
        return (self._client.lasting(requests.FIND, code, subject) if self._client else None) or super().lasting_condition(code, subject)

    def sync_conditions(self) -> None:
        if self._client and not self._client.lasting(requests.SYNC):
            raise ConnectorError("pipeline.conditions_not_stored", "the daemon cannot store the connector's conditions",
                                 hint="The daemon's log has the cause.")

    def _secret_request(self, name: str, change: tuple[str, str] | None) -> tuple[bool, str]:
        if self._secrets_client is None:
            raise _no_secret_state()
        return self._secrets_client.secret(requests.REPLACE if change else requests.READ, name, *change or ())

    def set_finished(self, finished: bool) -> None:
        if self.is_one_off and finished != self.finished:
            self._send(struct.pack("<B?", 7, finished))
        super().set_finished(finished)

    def set_table(self, name: str, state: str, *, text: str = "", hint: str = "", rows_done: int = 0, rows_total: int = 0, lag_ms: int = -1,
                  needs_snapshot: bool = False) -> None:
        self._send(struct.pack("<BBQQq", 5, 3 if needs_snapshot else 1, rows_done, rows_total, lag_ms) + wire.texts(name, state, text, hint))

    def remove_table(self, name: str) -> None:
        self._send(struct.pack("<BBQQq", 5, 0, 0, 0, 0) + wire.texts(name, "", "", ""))

    def retrying(self, attempt: int, wait: float, error: SluiceError) -> None:
        self._send(struct.pack("<BIQ", 3, attempt, int(wait * 1000)) + wire.outcome(error))

    def report_progress(self) -> None:
        self._send(b"\x09")

    def wake(self) -> None:
        self._send(b"\2")

    def changed_metrics(self) -> bytes:
        """Returns the metrics part of a response."""
        changed = []
        for name, metric in list(self.metrics.items())[:_METRICS_MAX]:
            value = metric.value
            if self._reported.get(name) != value:
                self._reported[name] = value
                kind, bits = (1, struct.pack("<Q", int(value) % 2**64)) if isinstance(metric, Counter) else (2, struct.pack("<d", value))
                changed.append(struct.pack("<i", kind) + wire.texts(name) + bits)
        return struct.pack("<I", len(changed)) + b"".join(changed)
