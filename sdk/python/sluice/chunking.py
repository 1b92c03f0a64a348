# SPDX-License-Identifier: Apache-2.0
"""A sink whose back end stores several records per request."""
import abc
from collections.abc import Sequence

from .connector import S, Sink
from .errors import RecordError
from .records import Batch, SinkRecord
from .results import WriteResult


class ChunkedSink(Sink[S]):
    """Divides each batch into chunks and pushes them in order. After a RecordError, it halves the chunk until the rejected record is alone."""

    chunk_records = 100
    chunk_bytes = 1 << 20

    @abc.abstractmethod
    def push(self, batch: Batch, records: Sequence[SinkRecord]) -> None:
        """Stores all of the records or none, and returns when they are durable."""

    def write(self, batch: Batch, result: WriteResult) -> None:
        while result.accepted < len(batch):
            end, size = result.accepted, 0
            for record in batch.records[end:end + max(self.chunk_records, 1)]:
                size += len(record.payload or b"") + len(record.key or b"") + sum(len(name) + len(value) for name, value in record.headers)
                if size > self.chunk_bytes and end > result.accepted:
                    break
                end += 1
            self._deliver(batch, self._cut(batch, end), result)

    def _cut(self, batch: Batch, index: int) -> int:
        """A transform can make several records with one offset. A sink that stores offsets must store those records together."""
        while self.own_positions and index < len(batch) and batch.records[index].offset == batch.records[index - 1].offset:
            index += 1
        return index

    def _deliver(self, batch: Batch, end: int, result: WriteResult) -> None:
        self.context.raise_if_cancelled()
        begin = result.accepted
        try:
            self.push(batch, batch.records[begin:end])
        except RecordError:
            middle = self._cut(batch, (begin + end + 1) // 2)
            middle = middle if middle < end else self._cut(batch, begin + 1)
            if middle == end:
                raise
        else:
            result.deliver_until(end)
            self.context.counter("delivered_records_total").add(end - begin)
            return
        self._deliver(batch, middle, result)
        self._deliver(batch, end, result)
