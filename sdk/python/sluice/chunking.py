# SPDX-License-Identifier: Apache-2.0
"""A sink whose back end stores several records per request."""
import abc
import time
from collections.abc import Sequence

from ._bug_search import BugSearch
from ._hooks import ends_with_call, is_hook
from .connector import S, Sink
from .errors import LIBRARY_ERROR, ConnectorError, RecordError, SluiceError, classify
from .exact_json import JsonValueError
from .http_errors import response_error
from .records import Batch, Partition, SinkRecord, unencodable
from .results import WriteResult

_WRITE_SECONDS = 10  # a slow or paced write returns after this time, so that its progress is committed


class ChunkedSink(Sink[S]):
    """Divides each batch into chunks and pushes them in order. After a RecordError, it halves the chunk until the rejected record is alone.

    After a bug, such as a KeyError, new instances push smaller chunks. The sink then stops at the record, and the earlier ones are delivered.
    """

    chunk_records = 100
    chunk_bytes = 1 << 20
    # True: an HTTP library's exception for a status such as 400, 413 or 422 counts as a RecordError. Every request in `push` must carry records.
    http_errors_reject_records = False
    # True: `push` only checks and buffers the records, and `flush` makes them durable. A sink that defines `flush` need not say so,
    # unless `push` always ends by calling it.
    buffers = False
    __half = 0  # records of the next chunk, if an error has interrupted the halving
    __return_by = 0.0
    __has_pushed = False
    __has_lost_connection = False  # in the last push
    __searches: dict[Partition, BugSearch] | None = None

    @abc.abstractmethod
    def push(self, batch: Batch, records: Sequence[SinkRecord]) -> None:
        """Stores all of the records or none, and returns when they are durable. They all have the same `batch.origin_of`."""

    def write(self, batch: Batch, result: WriteResult) -> None:
        self.__return_by = time.monotonic() + _WRITE_SECONDS
        self.__buffers = self.buffers or (type(self).flush is not Sink.flush and is_hook(type(self), "flush") and not ends_with_call(type(self), "push", "flush"))
        self.__searches = self.__searches or {}
        if batch.partition not in self.__searches:
            self.__searches[batch.partition] = BugSearch(self.context, batch.partition)
        self.__search = self.__searches[batch.partition]
        while result.accepted < len(batch) and not self.__must_return(result):
            end, size, origin = result.accepted, 0, batch.origin_of(batch.records[result.accepted])
            suspects = self.__search.suspects_at(batch.records[end].offset)
            for record in batch.records[end:end + (self.__half or (suspects.chunk_records if suspects else max(self.chunk_records, 1)))]:
                if suspects is None and self.__search.suspects_at(record.offset):
                    break
                size += len(record.payload or b"") + len(record.key or b"") + sum(len(name) + len(value) for name, value in record.headers)
                if (size > self.chunk_bytes and end > result.accepted) or (record.redriven_from and batch.origin_of(record) != origin):
                    break
                end += 1
            self._deliver(batch, self._cut(batch, end), result)

    def __flush_earlier(self, result: WriteResult) -> None:
        """The daemon does not flush a sink that has failed. Like the daemon, this never flushes an empty buffer."""
        if not self.__buffers or not self.__has_pushed or result.durable_next >= result.accepted_next:
            return
        try:
            self.flush()
        except SluiceError as error:
            if error.scope != "record":
                raise
            raise ConnectorError(LIBRARY_ERROR, error.text, hint=error.hint) from error  # it does not concern the next record
        result.deliver_until(result.accepted)

    def __must_return(self, result: WriteResult) -> bool:
        return result.accepted > 0 and time.monotonic() > self.__return_by

    def __push(self, batch: Batch, records: Sequence[SinkRecord]) -> None:
        try:
            self.push(batch, records)
        except JsonValueError as error:
            raise unencodable("value", error) from error
        except Exception as error:
            if self.http_errors_reject_records and isinstance(rejection := response_error(error, RecordError), RecordError):
                raise rejection from error
            raise

    def _cut(self, batch: Batch, index: int) -> int:
        """A transform can make several records with one offset. A sink that stores offsets must store those records together."""
        while self.own_positions and index < len(batch) and batch.records[index].offset == batch.records[index - 1].offset:
            index += 1
        return index

    def _deliver(self, batch: Batch, end: int, result: WriteResult) -> None:
        self.context.raise_if_cancelled()
        if self.__must_return(result):
            return
        begin = result.accepted
        first = batch.records[begin].offset
        is_suspect = self.__search.suspects_at(first) is not None
        if is_suspect:
            self.__flush_earlier(result)
        follows_outage, self.__has_lost_connection = self.__has_lost_connection, False
        try:
            self.__push(batch, batch.records[begin:end])
        except RecordError:
            middle = self._cut(batch, (begin + end + 1) // 2)
            middle = middle if middle < end else self._cut(batch, begin + 1)
            self.__half = 0 if middle == end else middle - begin
            if middle == end:
                raise
        except MemoryError:
            raise
        except Exception as raised:
            error = classify(raised, "write")
            self.__has_lost_connection = isinstance(error, ConnectorError) and not error.retry_after and error.http_status in (0, 401)
            # A client may raise anything on a closed connection, so the daemon first tries a new instance.
            if error is raised or error.code != "plugin.exception" or follows_outage:
                raise
            if self._cut(batch, begin + 1) == end and (is_suspect or not self.__buffers):
                raise self.__search.stop_at(first, raised, error.hint) from raised
            raise self.__search.narrow(first, batch.records[end - 1].offset, end - begin, raised) from raised
        else:
            self.__half, self.__has_pushed = 0, True
            (result.accept_until if self.__buffers else result.deliver_until)(end)
            self.context.counter("delivered_records_total").add(end - begin)
            if (cleared := self.__search.reach(result.accepted_next)) and is_suspect:
                self.__flush_earlier(result)
                raise self.__search.stop_after(cleared)
            return
        self._deliver(batch, middle, result)
        self._deliver(batch, end, result)
