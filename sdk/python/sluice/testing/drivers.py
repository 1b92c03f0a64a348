# SPDX-License-Identifier: Apache-2.0
"""Drivers that call a connector as the daemon does. They raise the SluiceError that the daemon would see."""
import contextlib
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Self

from .._bug_search import SearchStep
from .._host import instance
from ..connector import Sink, Source
from ..context import Context
from ..errors import SluiceError, classify
from ..paging import PagedSource
from ..record_shape import declared_shape
from ..records import Assignment, Batch, Partition, Record, SinkRecord
from ..results import SourceWriter, WriteResult

_POLLS_MAX = 100_000


@contextlib.contextmanager
def _as_daemon(call: str) -> Iterator[None]:
    try:
        yield
    except SluiceError:
        raise
    except Exception as error:
        raise classify(error, call) from error


class TestContext(Context):
    """Records sleeps instead of waiting."""

    __test__ = False  # not a test class, despite its name

    def __init__(self) -> None:
        super().__init__()
        self.sleeps: list[float] = []
        self.wakes = 0

    def wake(self) -> None:
        self.wakes += 1

    def sleep(self, seconds: float) -> None:
        self.raise_if_cancelled()
        if seconds > 0:
            self.sleeps.append(seconds)

    def acknowledge(self, code: str = "") -> None:
        """As `sluice connector acknowledge`."""
        for key, status in list(self._lasting.items()):
            if code in ("", key[0]):
                self._acknowledged_us[key[0]] = max(self._acknowledged_us.get(key[0], 0), status.found_us + 1)
                self.resolve_condition(*key)


class SourceDriver:
    """Opens a source. `records`, `dead_letters` and `state` are what the log has stored."""

    def __init__(self, source: type[Source[Any]], config: Mapping[str, Any], state: bytes | None = None) -> None:
        self._class, self._config, self.state = source, config, state
        self.context = TestContext()
        self.records: list[Record] = []
        self.dead_letters: list[tuple[Record, SluiceError]] = []
        self._batch_id = 0
        self._open()

    def _open(self) -> None:
        with _as_daemon("open"):
            self.source = instance.open_connector(self._class, self._config, self.context, self.state)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.source.close()

    def restart(self) -> None:
        """Replaces the source with a new one that has only the stored state."""
        self.source.close()
        self._open()

    def poll(self, *, max_records: int = 1000, store: bool = True, wait: float = 0) -> list[Record]:
        """Polls once and reports the result. With `store=False`, the log rejects the batch. The source may wait for `wait` seconds."""
        self._batch_id += 1
        writer = SourceWriter(self._batch_id, max_records=max_records, max_bytes=1 << 20, wait_until=time.monotonic() + wait,
                              shape=declared_shape(self._class))
        with _as_daemon("poll"):
            self.source.poll(writer)
        if store:
            self.records += [record for record in writer.records if record.error is None]
            self.dead_letters += [(record, record.error) for record in writer.records if record.error is not None]
            self.state = writer.state or self.state
        if writer.records or writer.state is not None:
            with _as_daemon("on_result"):
                self.source.on_result(self._batch_id, store)
        return writer.records

    def drain(self, *, max_records: int = 1000) -> list[Record]:
        """Polls until a poll has no records and leaves the state unchanged. Returns the records of these polls."""
        first = len(self.records)
        for _ in range(_POLLS_MAX):
            state, wakes = self.state, self.context.wakes
            is_empty = not self.poll(max_records=max_records) and self.state == state
            if is_empty and not (isinstance(self.source, PagedSource) and self.context.wakes > wakes):  # it may be following tokens
                return self.records[first:]
        raise AssertionError(f"the source still emits records after {_POLLS_MAX} polls")


class SinkDriver:
    """Opens a sink and assigns it one partition. `log` holds its records, and `dead_letters` those that the sink rejected."""

    partition = Partition("0" * 31 + "1", "test", "records", 0, 1)

    def __init__(self, sink: type[Sink[Any]], config: Mapping[str, Any]) -> None:
        self._class, self._config = sink, config
        self.context = TestContext()
        self.log: list[SinkRecord] = []
        self.dead_letters: list[tuple[SinkRecord, SluiceError]] = []
        self.committed = 0
        self._epoch = 0
        self._open()

    def _open(self) -> None:
        self._epoch += 1
        assignment = Assignment(self.partition, self._epoch, self.committed)
        with _as_daemon("open"):
            self.sink = instance.open_connector(self._class, self._config, self.context)
            try:
                self._next = self._durable = instance.assign(self.sink, [assignment])[0]
            except Exception:
                with contextlib.suppress(Exception):
                    self.sink.close()
                raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.sink.close()

    def restart(self, *, committed: int | None = None) -> None:
        """Replaces the sink without a flush. A lower `committed` stands for a crash before the daemon stored the offset."""
        self.sink.close()
        self.committed = self.committed if committed is None else committed
        self._open()

    def write(self, records: Iterable[Record] = ()) -> None:
        """Appends the records to the log, and writes all that the sink has not accepted. Call it again to retry after an error."""
        for each in records:
            self.log.append(SinkRecord(len(self.log), each.key, each.payload, each.headers, each.format, time.time_ns() // 1000, each.event_time_us))
        while self._next < len(self.log):
            batch = Batch(self.partition, self._epoch, self.log[self._next:self._next + 1000])
            result, must_restart = WriteResult(batch, self._durable), False
            try:
                with _as_daemon("write"):
                    instance.write(self.sink, batch, result)
            except SearchStep:
                must_restart = True
            finally:
                self._next = result.accepted_next
                self.committed = self._durable = max([result.durable_next, *(offset for _, offset in result.durable_elsewhere)])
            if must_restart:
                self.restart()
            for index, error in result.failures:
                if error.outcome_class != "permanent":
                    self._next = min(self._next, batch.records[index].offset)
                    raise error
                self.dead_letters.append((batch.records[index], error))
                self._next = max(self._next, batch.records[index].offset + 1)

    def flush(self) -> None:
        with _as_daemon("flush"):
            self.sink.flush()
        self.committed = self._durable = self._next
