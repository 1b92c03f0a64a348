# SPDX-License-Identifier: Apache-2.0
"""Where a source puts its records, and where a sink reports what it did with a batch."""
from .errors import FatalError, SluiceError
from .exact_json import to_json
from .record_shape import RecordShape
from .records import Assignment, Batch, Record

# One poll becomes one log entry of at most 64 MiB. The overhead covers a record's fixed fields and padding there.
_POLL_BYTES_MAX = 32 << 20
_RECORD_OVERHEAD = 64
_HEADER_OVERHEAD = 6
_RECORD_BYTES_MAX = 48 << 20
# The daemon takes 8 MiB of dead letters per poll. The overhead covers the headers that give the reason.
_DEAD_LETTER_BYTES_MAX = 4 << 20
_DEAD_LETTER_OVERHEAD = 2048


class SourceWriter:
    """Collects one poll. `wait_until` is the time, on time.monotonic(), by which the poll should return."""

    def __init__(self, batch_id: int, *, max_records: int, max_bytes: int, wait_until: float, record_bytes_max: int = 8 << 20,
                 state_bytes_max: int = 1 << 20, shape: RecordShape | None = None) -> None:
        self._shape = shape
        self.batch_id, self.max_records, self.wait_until = batch_id, max_records, wait_until
        self.records: list[Record] = []
        self.state: bytes | None = None
        self._free_bytes = min(max_bytes, _POLL_BYTES_MAX - min(max_records * _RECORD_OVERHEAD, _POLL_BYTES_MAX // 2))
        self._free_records = min(max_records, _POLL_BYTES_MAX // 2 // _RECORD_OVERHEAD)
        self._dead_letter_bytes = 0
        self._record_bytes_max, self._state_bytes_max = record_bytes_max, state_bytes_max

    def append(self, record: Record) -> bool:
        """Returns False if the poll is full. Then end the poll, and emit the record in the next one."""
        if record.skip:
            raise FatalError("plugin.contract", "only a PagedSource can skip a record", hint="do not emit the record, or drop it with a transform")
        given, record = record, record if self._shape is None else self._shape.complete(record)
        size = len(record.payload or b"") + len(record.key or b"")
        if record.headers:
            size += sum(_HEADER_OVERHEAD + len(name.encode()) + len(value) for name, value in record.headers)
        if not self._free_records or (size > self._free_bytes and self.records):
            self._free_records = 0
            return False
        self._free_records -= 1
        self._free_bytes -= size
        if size > self._record_bytes_max:
            if size > _RECORD_BYTES_MAX:
                raise FatalError("record.too_large", f"a record has {size} bytes; a plugin process can pass at most {_RECORD_BYTES_MAX}")
            self._free_records = 0  # the daemon dead-letters it, and takes only a few such records per poll
        if record.error is not None:
            self._dead_letter_bytes += size + _DEAD_LETTER_OVERHEAD
            if self._dead_letter_bytes >= _DEAD_LETTER_BYTES_MAX:
                self._free_records = 0
        self.records.append(record)
        given._origin = None
        return True

    def set_state(self, state: object) -> None:
        """Sets the JSON value that is stored atomically with this poll's records. The poll then gets a result even if it has no records."""
        encoded = to_json(state)
        if len(encoded) > self._state_bytes_max:
            raise FatalError("source.state_too_large", f"the state has {len(encoded)} bytes; the limit is {self._state_bytes_max}")
        self.state = encoded


class WriteResult:
    """What became of a batch. An accepted record will not be sent again unless the sink restarts; only a durable one is committed."""

    def __init__(self, batch: Batch, durable_next: int) -> None:
        self._records = batch.records
        self.accepted = 0
        self.durable_next = durable_next
        self.failures: list[tuple[int, SluiceError]] = []
        self.durable_elsewhere: list[tuple[Assignment, int]] = []

    @property
    def accepted_next(self) -> int:
        return self._records[self.accepted].offset if self.accepted < len(self._records) else self._records[-1].offset + 1

    def accept_until(self, count: int) -> None:
        """The first `count` records are buffered, or have failed. `flush` will make them durable."""
        if not self.accepted <= count <= len(self._records):
            raise FatalError("plugin.contract", f"the sink accepted {count} records after {self.accepted}, of a batch of {len(self._records)}")
        self.accepted = count

    def accept_all(self) -> None:
        self.accept_until(len(self._records))

    def deliver_until(self, count: int) -> None:
        """The first `count` records are durable, and so are the earlier records of this partition."""
        self.accept_until(count)
        self.durable_next = max(self.durable_next, self.accepted_next)

    def deliver_all(self) -> None:
        self.deliver_until(len(self._records))

    def durable_until(self, assignment: Assignment, next_offset: int) -> None:
        """The accepted records below `next_offset` are durable, in any assigned partition."""
        self.durable_elsewhere.append((assignment, next_offset))

    def fail(self, index: int, error: SluiceError) -> None:
        """The record at `index` failed. Accept the earlier records, and then return, so that the daemon can handle it in order."""
        if not (self.failures[-1][0] if self.failures else -1) < index < len(self._records):
            raise FatalError("plugin.contract", f"the sink failed record {index} out of order, in a batch of {len(self._records)}")
        self.failures.append((index, error))
