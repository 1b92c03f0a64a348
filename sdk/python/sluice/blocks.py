# SPDX-License-Identifier: Apache-2.0
"""The arguments of Sink.write_blocks. The C++ SDK parses the blocks, in the library that sluice.mirror loads.

A sink without transforms gets CSV files and database snapshots as blocks if it overrides `takes_blocks` and `write_blocks`. No Python code then runs
for each row.
"""
import functools
import importlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from .errors import FatalError, RecordError
from .records import Partition, SinkRecord

_ALL_ROWS = 2**32 - 1


@dataclass(frozen=True)
class ColumnBuffers:
    """A column in Arrow's memory layout. Strings and bytes have 64-bit offsets, and decimals have 128 bits."""

    name: str
    length: int
    null_count: int
    is_json: bool  # the only buffer has a line {"value": TYPED_JSON} for each row; lists, maps, structs and UUIDs come this way
    buffers: Sequence[memoryview]

    def to_arrow(self, arrow_type: Any) -> Any:
        """Returns a pyarrow array that shares the buffers."""
        pyarrow = importlib.import_module("pyarrow")
        return pyarrow.Array.from_buffers(arrow_type, self.length, list(map(pyarrow.py_buffer, self.buffers)), self.null_count)


def _read_columns(listed: Sequence[dict[str, Any]], data: bytes) -> list[ColumnBuffers]:
    return [ColumnBuffers(column["name"], column["length"], column["null_count"], column["is_json"],
                          [memoryview(data)[start:end] for start, end in column["buffers"]]) for column in listed]


class BlockRows:
    """Rows of one block, with the offsets from `offset` to before `next_offset`. They stay valid after the call."""

    def __init__(self, carrier: SinkRecord, first: int, count: int) -> None:
        self.offset, self.next_offset = carrier.offset, carrier.offset + count
        self._block, self._timestamp_us = carrier.payload or b"", carrier.timestamp_us
        self._range = {"first": first, "count": count, "offset": self.offset}

    def __len__(self) -> int:
        return self.next_offset - self.offset

    @property
    def columns(self) -> Sequence[str]:
        return tuple(self._description[0]["columns"])

    @property
    def is_plain_row(self) -> bool:
        """Whether each payload is a JSON object of exactly `columns`, and all rows have the same headers."""
        return bool(self._description[0]["is_plain_row"])

    def first_record(self) -> SinkRecord:
        """Returns the first row as `write` would get it."""
        found, data = self._description
        key, payload, *parts = (data[start:end] for start, end in found["parts"])
        headers = [(name.decode(errors="surrogateescape"), value) for name, value in zip(parts[::2], parts[1::2], strict=True)]
        return SinkRecord(self.offset, key if found["has_key"] else None, payload, headers or (), found["format"], self._timestamp_us,
                          found["origin_timestamp_us"])

    def to_arrow(self) -> Any:
        """Returns a pyarrow.RecordBatch of strings, without JSON's quotes and escapes. Raises RecordError if a cell is not UTF-8."""
        pyarrow = importlib.import_module("pyarrow")
        listed, data = self._call("block_texts")
        if listed is None:
            raise RecordError("record.not_utf8", "a row of the block is not UTF-8")
        columns = _read_columns(listed, data)
        return pyarrow.record_batch([column.to_arrow(pyarrow.large_string()) for column in columns], names=[column.name for column in columns])

    @functools.cached_property
    def _description(self) -> tuple[Any, bytes]:
        return self._call("describe_block")

    def _call(self, call: str, prefix: bytes = b"", **arguments: object) -> tuple[Any, bytes]:
        from .mirror._library import Library  # other plugins start faster without it

        received = [b""]
        result = Library(lambda _request, data: received.append(data)).call(call, prefix + self._block, **self._range, **arguments)
        return result, received.pop()


@dataclass(frozen=True)
class BlockBatch:
    """Rows of one partition with consecutive offsets, in at least one block."""

    partition: Partition
    epoch: int
    blocks: Sequence[BlockRows]

    def __iter__(self) -> Iterator[BlockRows]:
        return iter(self.blocks)


class BlockResult:
    """Reports the rows that a sink took, by offset. The other rows must have left no effect, because they come again as records."""

    def __init__(self, batch: BlockBatch, durable_next: int) -> None:
        self._end = batch.blocks[-1].next_offset
        self.accepted_next = batch.blocks[0].offset
        self.durable_next = durable_next
        self.declined_rows = _ALL_ROWS

    def accept_until(self, next_offset: int) -> None:
        """The rows before this offset are buffered. `flush` will make them durable."""
        if not self.accepted_next <= next_offset <= self._end:
            raise FatalError("plugin.contract", f"the sink accepted rows until offset {next_offset}, which is not between {self.accepted_next} and {self._end}")
        self.accepted_next = next_offset

    def deliver_until(self, next_offset: int) -> None:
        """The rows and records before this offset are durable."""
        self.accept_until(next_offset)
        self.durable_next = max(self.durable_next, next_offset)

    def decline_only(self, rows: int) -> None:
        """Asks for only this many of the remaining rows as records, and for the rest as blocks again."""
        self.declined_rows = min(max(rows, 0), _ALL_ROWS)
