# SPDX-License-Identifier: Apache-2.0
"""Serves the daemon's calls for one connector instance."""
import contextlib
import json
import logging
import mmap
import os
import signal
import socket
import struct
import threading
from pathlib import Path
from typing import Any

from ..blocks import BlockBatch, BlockResult, BlockRows
from ..connector import Sink, Source
from ..errors import LIBRARY_ERROR, TRACEBACK, CancelledError, FatalError, SluiceError, classify
from ..exact_json import from_json, to_json
from ..queues import QueueSource
from ..record_shape import declared_shape
from ..results import SourceWriter, WriteResult
from . import instance, wire
from .events import DaemonContext
from .plugin import ConnectorClass, Plugin
from .requests import HostRequests

_CALLS_FD, _EVENTS_FD, _AREA_FD = 3, 4, 5
_AREA_BYTES = 128 << 20
_NO_DEADLINE = 2**64 - 1
_OK, _FAILED = 0, 1
_OUT_OF_MEMORY_EXIT = 71
_CANCEL_EVENT, _RESPONSE_EVENT = 1, 2
_OFFERS_LASTING, _OFFERS_ONE_OFF, _OFFERS_SECRET_STATE, _OFFERS_REJECTION, _OFFERS_BLOCKS = 1, 2, 4, 16, 32
_TAKES_BLOCKS = b"\2"
_EVENT_BYTES_MAX = 64 << 10
_NO_POLL = bytes(7)  # no records, no state and no result
_CALLS = {1: "create", 2: "open", 3: "close", 4: "assign", 5: "write", 6: "flush", 7: "revoke", 8: "migrate_state", 9: "poll", 10: "on_result", 11: "pause",
          12: "resume", 13: "has_splits", 16: "action", 17: "write_blocks"}
# Cancellation interrupts only the calls that write nothing to the back end.
_INTERRUPTIBLE = ("open", "poll")


class Server:
    """Answers one call at a time. A method `_call_NAME` serves each, and leaves its results in `_results`, also if it fails."""

    def __init__(self, file: Path) -> None:
        for descriptor in (_CALLS_FD, _EVENTS_FD, _AREA_FD):
            os.set_inheritable(descriptor, False)
        self._file = file
        self._calls, self._events = socket.socket(fileno=_CALLS_FD), socket.socket(fileno=_EVENTS_FD)
        self._area = mmap.mmap(_AREA_FD, 2 * _AREA_BYTES)
        self._context = DaemonContext("", 2, self._events)
        self._requests = HostRequests(self._events)
        self._class: ConnectorClass
        self._connector: Any = None
        self._limits = (0, 0)
        self._can_reject = self._can_take_blocks = False
        self._results = b""
        self._logged_traceback = ""
        self._interruptible = False

    def run(self) -> None:
        signal.signal(signal.SIGUSR2, self._interrupt)
        threading.Thread(target=self._take_events, daemon=True).start()
        pid = os.getpid()
        while packet := self._calls.recv(32):
            kind, _attempt, deadline_ns, size = struct.unpack("<IIQQ", packet)
            self._context.deadline = None if deadline_ns == _NO_DEADLINE else deadline_ns / 1e9
            error = self._serve(_CALLS[kind], wire.Reader(self._area[:size]))
            if os.getpid() != pid:
                return  # a process that the connector forked must not respond
            response = self._results + (b"\0" if error is None else b"\1" + wire.outcome(error, of_record=_CALLS[kind] == "action")) + self._context.changed_metrics()
            self._area[_AREA_BYTES:_AREA_BYTES + len(response)] = response
            self._calls.send(struct.pack("<IiQ", kind, _OK if error is None else _FAILED, len(response)))

    def _take_events(self) -> None:
        with contextlib.suppress(ConnectionResetError):
            while event := self._events.recv(_EVENT_BYTES_MAX):
                if event[0] == _RESPONSE_EVENT:
                    self._requests.take_response(event)
                elif event[0] == _CANCEL_EVENT and not self._context.stop.is_set():
                    self._context.stop.set()
                    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGUSR2)
        self._requests.take_response(b"")

    def _interrupt(self, _signal: int, _frame: object) -> None:
        if self._interruptible and self._context.stop.is_set():
            self._interruptible = False
            raise CancelledError

    def _serve(self, call: str, arguments: wire.Reader) -> SluiceError | None:
        self._results = _NO_POLL if call == "poll" else b""
        try:
            try:
                self._interruptible = call in _INTERRUPTIBLE
                if self._interruptible:
                    self._context.raise_if_cancelled()
                getattr(self, f"_call_{call}")(arguments)
            finally:
                self._interruptible = False
        except MemoryError:
            os._exit(_OUT_OF_MEMORY_EXIT)
        except BaseException as raised:
            error = classify(CancelledError() if self._context.stop.is_set() and call != "close" else raised, call)
            # The exception may have left the source half updated, and the daemon never reopens a source that drains.
            if error.code == LIBRARY_ERROR and getattr(self._connector, "drains", False) is True and not isinstance(self._connector, QueueSource):
                error = FatalError("plugin.exception", error.text, hint="a source with `drains` must catch it, reconnect and raise ConnectorError")
            if error.code == "plugin.exception":
                logging.error("uncaught exception in %s", call, exc_info=raised)
            elif (traceback := vars(error).get(TRACEBACK)) and traceback != self._logged_traceback:
                self._logged_traceback = traceback
                logging.info("%s failed: %s", call, traceback)
            return error
        return None

    def _call_create(self, arguments: wire.Reader) -> None:
        (_is_sink, index), key = arguments.numbers("BI"), arguments.text()
        log_level, record_bytes_max, state_bytes_max = arguments.numbers("iQQ")
        self._limits = (record_bytes_max, state_bytes_max)
        offers = 0 if arguments.is_finished() else arguments.numbers("B")[0]
        self._context = DaemonContext(key, log_level, self._events, self._requests if offers & _OFFERS_LASTING else None,
                                      self._requests if offers & _OFFERS_SECRET_STATE else None)
        self._context.is_one_off = bool(offers & _OFFERS_ONE_OFF)
        self._can_reject = bool(offers & _OFFERS_REJECTION)
        self._can_take_blocks = bool(offers & _OFFERS_BLOCKS)
        self._class = Plugin(self._file).connectors[index]

    def _call_has_splits(self, _arguments: wire.Reader) -> None:
        self._results = b"\0"

    def _call_migrate_state(self, arguments: wire.Reader) -> None:
        self._results = wire.sized(b"")
        assert issubclass(self._class, Source)
        self._results = wire.sized(to_json(self._class.migrate_state(arguments.numbers("I")[0], instance.read_state(arguments.sized()))))

    def _call_action(self, arguments: wire.Reader) -> None:
        self._results = wire.sized(b"")
        _is_detached, config, name, request = arguments.numbers("B"), json.loads(arguments.sized()), arguments.text(), from_json(arguments.sized())
        self._results = wire.sized(to_json(self._class.act_detached(self._class.settings_class().parse(config), self._context, name, request)))

    def _call_open(self, arguments: wire.Reader) -> None:
        config = json.loads(arguments.sized())
        has_state = issubclass(self._class, Source) and arguments.numbers("BI")[0]
        self._connector = instance.open_connector(self._class, config, self._context, arguments.sized() if has_state else None)
        if self._can_take_blocks and isinstance(self._connector, Sink) and self._connector.takes_blocks():
            self._results = _TAKES_BLOCKS

    def _call_close(self, _arguments: wire.Reader) -> None:
        connector, self._connector = self._connector, None
        if connector is not None:
            connector.close()

    def _call_poll(self, arguments: wire.Reader) -> None:
        max_records, max_bytes, wait_until_ns, batch_id = arguments.numbers("IQQQ")
        writer = SourceWriter(batch_id, max_records=max_records, max_bytes=max_bytes, wait_until=wait_until_ns / 1e9, record_bytes_max=self._limits[0],
                              state_bytes_max=self._limits[1], shape=declared_shape(self._class))
        self._connector.poll(writer)
        self._interruptible = False
        if not self._can_reject and (error := next((record.error for record in writer.records if record.error), None)):
            raise FatalError(error.code, error.text, hint="the running daemon is older than its Python SDK; restart it")
        has_state = bytes([writer.state is not None])
        self._results = b"".join((wire.polled_records(writer.records), b"\0", has_state, wire.sized(writer.state or b""), has_state))

    def _call_on_result(self, arguments: wire.Reader) -> None:
        batch_id, result = arguments.numbers("Qi")
        self._connector.on_result(batch_id, result == 1)

    def _call_pause(self, _arguments: wire.Reader) -> None:
        self._connector.pause()

    def _call_resume(self, _arguments: wire.Reader) -> None:
        self._connector.resume()

    def _call_assign(self, arguments: wire.Reader) -> None:
        assignments = arguments.assignments()
        self._results = bytes(8 * len(assignments))
        self._results = struct.pack(f"<{len(assignments)}Q", *instance.assign(self._connector, assignments))

    def _call_revoke(self, arguments: wire.Reader) -> None:
        self._connector.revoke(arguments.assignments())

    def _call_write(self, arguments: wire.Reader) -> None:
        batch = arguments.batch()
        result = WriteResult(batch, arguments.numbers("Q")[0])
        try:
            self._context.raise_if_cancelled()
            instance.write(self._connector, batch, result)
        finally:
            reports = [struct.pack("<BI", 2, index) + wire.outcome(error, of_record=True) for index, error in result.failures]
            reports += [b"\4" + wire.assignment(owner) + struct.pack("<Q", offset) for owner, offset in result.durable_elsewhere]
            self._results = b"".join(reports) + struct.pack("<BQQ", 0, result.accepted_next, result.durable_next)

    def _call_write_blocks(self, arguments: wire.Reader) -> None:
        carriers, [durable_next] = arguments.batch(), arguments.numbers("Q")
        batch = BlockBatch(carriers.partition, carriers.epoch, [BlockRows(carrier, *arguments.numbers("II")) for carrier in carriers])
        result = BlockResult(batch, durable_next)
        try:
            self._context.raise_if_cancelled()
            instance.write_blocks(self._connector, batch, result)
        finally:
            self._results = struct.pack("<BQQI", 0, result.accepted_next, result.durable_next, result.declined_rows)

    def _call_flush(self, _arguments: wire.Reader) -> None:
        self._results = b"\0"
        self._context.raise_if_cancelled()
        self._connector.flush()
