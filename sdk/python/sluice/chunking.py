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
            chunk = batch.records[result.accepted:result.accepted + max(self.chunk_records, 1)]
            size = 0
            for index, record in enumerate(chunk):
                size += len(record.payload or b"") + len(record.key or b"") + sum(len(name) + len(value) for name, value in record.headers)
                if size > self.chunk_bytes and index:
                    chunk = chunk[:index]
                    break
            self._deliver(batch, chunk, result)

    def _deliver(self, batch: Batch, chunk: Sequence[SinkRecord], result: WriteResult) -> None:
        self.context.raise_if_cancelled()
        try:
            self.push(batch, chunk)
        except RecordError:
            if len(chunk) == 1:
                raise
        else:
            result.deliver_until(result.accepted + len(chunk))
            self.context.counter("delivered_records_total").add(len(chunk))
            return
        self._deliver(batch, chunk[:len(chunk) // 2], result)
        self._deliver(batch, chunk[len(chunk) // 2:], result)
