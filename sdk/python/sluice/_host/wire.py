# SPDX-License-Identifier: Apache-2.0
"""The encodings of docs/internals/plugin-process-protocol.md."""
import struct
from collections.abc import Sequence
from typing import Any

from ..errors import SluiceError
from ..records import Assignment, Batch, Partition, Record, SinkRecord

VERSION = "1"
_TEXT_BYTES_MAX = 12_000  # four texts fit in one event
_CLASSES = {"transient": 1, "permanent": 2, "ambiguous": 3, "invalid_config": 4, "cancelled": 5, "fatal": 6}
_HAS_KEY, _HAS_PAYLOAD, _IS_PART = 1, 2, 4

_U32 = struct.Struct("<I")
_RECORD_START = struct.Struct("<HH20xI")  # flags, format, the key's length
_RECORD_END = struct.Struct("<qQqIB")  # origin timestamp, offset, timestamp, part, has_origin
_POLLED_START = struct.Struct("<BHH20xI")
_POLLED_END = struct.Struct("<q21xI")  # origin timestamp, number of headers
_ROUTE = struct.pack("<Ii", 0, -1)  # the first output, any partition
_PLAIN_END = _POLLED_END.pack(0, 0) + _ROUTE


def sized(data: bytes) -> bytes:
    return _U32.pack(len(data)) + data


def texts(*values: object) -> bytes:
    return b"".join(sized(str(value).encode(errors="backslashreplace")[:_TEXT_BYTES_MAX]) for value in values)


def outcome(error: SluiceError, *, of_record: bool = False) -> bytes:
    """A call as a whole has no record to blame, so its record errors become errors of the connector that the daemon retries."""
    is_record = error.scope == "record"
    outcome_class = "transient" if is_record and not of_record else error.outcome_class
    retry_after_ms = int(min(max(error.retry_after or 0, 0), 86_400) * 1000)
    return (struct.pack("<HHiq", _CLASSES[outcome_class], 1 if is_record and of_record else 2, error.http_status, retry_after_ms)
            + texts(error.code, error.text, error.hint, error.pointer))


def assignment(value: Assignment) -> bytes:
    part = value.partition
    return (_U32.pack(part.partition) + int(part.cluster_id, 16).to_bytes(16, "little") + texts(part.stream, part.topic)
            + struct.pack("<QQQI", part.incarnation, value.epoch, value.committed_next, 0))


def polled_records(records: Sequence[Record]) -> bytes:
    parts: list[bytes] = []
    topic = ""
    start, length = _POLLED_START.pack, _U32.pack
    for record in records:
        if record.topic != topic:
            topic = record.topic
            parts += (b"\6", texts(topic))
        if record.error is not None:
            parts += (b"\2", outcome(record.error, of_record=True))
        key, payload = record.key, record.payload
        flags = (0 if key is None else _HAS_KEY) | (0 if payload is None else _HAS_PAYLOAD)
        key, payload = key or b"", payload or b""
        end = _PLAIN_END
        if record.headers or record.event_time_us:
            headers = b"".join(sized(name.encode()) + sized(value) for name, value in record.headers)
            end = _POLLED_END.pack(record.event_time_us, len(record.headers)) + headers + _ROUTE
        parts += (start(1, flags, record.format, len(key)), key, length(len(payload)), payload, end)
    return b"".join(parts)


class Reader:
    """Reads the arguments of a call. The daemon wrote them, so they are trusted."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def numbers(self, layout: str) -> tuple[Any, ...]:
        values = struct.unpack_from("<" + layout, self._data, self._at)
        self._at += struct.calcsize("<" + layout)
        return values

    def is_finished(self) -> bool:
        return self._at >= len(self._data)

    def sized(self) -> bytes:
        start = self._at + 4
        self._at = start + _U32.unpack_from(self._data, self._at)[0]
        return self._data[start:self._at]

    def text(self) -> str:
        return self.sized().decode(errors="surrogateescape")

    def _cluster_id(self) -> str:
        low, high = self.numbers("QQ")
        return f"{high:016x}{low:016x}"

    def _partition(self) -> Partition:
        return Partition(self._cluster_id(), self.text(), self.text(), *self.numbers("IQ"))

    def assignments(self) -> list[Assignment]:
        found = []
        for _ in range(self.numbers("I")[0]):
            index, cluster_id, stream, topic = self.numbers("I")[0], self._cluster_id(), self.text(), self.text()
            incarnation, epoch, committed_next, _ordering = self.numbers("QQQI")
            found.append(Assignment(Partition(cluster_id, stream, topic, index, incarnation), epoch, committed_next))
        return found

    def batch(self) -> Batch:
        partition = self._partition()
        epoch, count = self.numbers("QI")
        data, at, records = self._data, self._at, []
        headers: list[tuple[str, bytes]] = []
        encoded_headers = bytes(4)  # of the previous record, which mostly has the same
        unpack_start, unpack_size, unpack_end = _RECORD_START.unpack_from, _U32.unpack_from, _RECORD_END.unpack_from
        start_size, end_size = _RECORD_START.size, _RECORD_END.size
        for _ in range(count):
            flags, payload_format, key_size = unpack_start(data, at)
            key_at = at + start_size
            payload_at = key_at + key_size + 4
            end = payload_at + unpack_size(data, payload_at - 4)[0]
            origin_us, offset, stored_us, part, has_origin = unpack_end(data, end)
            at, origin = end + end_size, None
            if has_origin:
                self._at = at
                origin = self._partition(), self.numbers("Q")[0]
                at = self._at
            if not data.startswith(encoded_headers, at):
                self._at = at + 4
                headers = [(self.text(), self.sized()) for _ in range(unpack_size(data, at)[0])]
                encoded_headers = data[at:self._at]
            at += len(encoded_headers)
            records.append(SinkRecord(offset, data[key_at:key_at + key_size] if flags & _HAS_KEY else None,
                                      data[payload_at:end] if flags & _HAS_PAYLOAD else None, headers.copy() if headers else (),
                                      payload_format, stored_us, origin_us, part if flags & _IS_PART else None, origin))
        self._at = at
        return Batch(partition, epoch, records)
