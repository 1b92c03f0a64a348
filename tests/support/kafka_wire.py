# SPDX-License-Identifier: Apache-2.0
"""A minimal Kafka client for requests that real clients do not send on demand: retries, wrong sequences and malformed frames."""
import socket
import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Self

CASTAGNOLI = 0x82F63B78


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (CASTAGNOLI * (crc & 1))
    return crc ^ 0xFFFFFFFF


def varint(value: int) -> bytes:
    left, out = (value << 1) ^ (value >> 63), b""
    while left >= 0x80:
        out, left = out + bytes([left & 0x7F | 0x80]), left >> 7
    return out + bytes([left])


def string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def records(values: Sequence[bytes]) -> bytes:
    bodies = (b"\0\0" + varint(index) + varint(-1) + varint(len(value)) + value + b"\0" for index, value in enumerate(values))
    return b"".join(varint(len(body)) + body for body in bodies)


def batch(body: bytes, count: int, producer: tuple[int, int, int] = (-1, -1, -1), attributes: int = 0, timestamp: int = 1000) -> bytes:
    """`producer` is the id, the epoch and the first sequence."""
    checked = struct.pack(">hiqqqhii", attributes, count - 1, timestamp, timestamp, *producer, count) + body
    return struct.pack(">q", 0) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


def produce_body(topic: str, data: bytes, partition: int = 0, acks: int = -1) -> bytes:
    return struct.pack(">hhii", -1, acks, 30000, 1) + string(topic) + struct.pack(">ii", 1, partition) + sized(data)


@dataclass
class Fields:
    """The unread part of a response."""

    rest: bytes

    def take(self, layout: str) -> tuple[Any, ...]:
        values = struct.unpack_from(">" + layout, self.rest)
        self.rest = self.rest[struct.calcsize(">" + layout):]
        return values

    def string(self) -> str:
        return bytes(self.take(f"{max(self.take('h')[0], 0)}s")[0]).decode()

    def only_partition(self, layout: str) -> tuple[Any, ...]:
        """Skips the headers of one topic and one partition."""
        self.take("i")
        self.string()
        return self.take("ii" + layout)[2:]


class Wire:
    """One connection."""

    def __init__(self, port: int, host: str = "127.0.0.1") -> None:
        self.socket = socket.create_connection((host, port), timeout=60)
        self.sent = self.received = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, key: int, version: int, body: bytes) -> None:
        self.sent += 1
        self.socket.sendall(sized(struct.pack(">hhi", key, version, self.sent) + string("wire") + body))

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := self.socket.recv(size - len(data))):
                raise ConnectionResetError("the listener closed the connection")
            data += part
        return data

    def receive(self) -> Fields:
        response = Fields(self.read(struct.unpack(">i", self.read(4))[0]))
        self.received += 1
        assert response.take("i") == (self.received,), "the responses are out of order"
        return response

    def call(self, key: int, version: int, body: bytes) -> Fields:
        self.send(key, version, body)
        return self.receive()

    def is_closed(self) -> bool:
        """Waits for the next byte, or for the end of the connection."""
        try:
            self.read(1)
        except ConnectionError:
            return True
        return False

    def produce(self, topic: str, data: bytes, partition: int = 0) -> tuple[Any, ...]:
        """Returns the error code and the base offset."""
        return self.call(0, 7, produce_body(topic, data, partition)).only_partition("hq")

    def send_fetch(self, topic: str, offset: int, *, wait_ms: int = 0, min_bytes: int = 1, max_bytes: int = 1 << 20, epoch: int = -1) -> None:
        partition = struct.pack(">iiiqqi", 1, 0, epoch, offset, -1, max_bytes)
        self.send(1, 9, struct.pack(">iiiibiii", -1, wait_ms, min_bytes, max_bytes, 0, 0, -1, 1) + string(topic) + partition + bytes(4))

    def receive_fetch(self) -> tuple[int, int, bytes]:
        """Returns the error code, the high watermark and the batches."""
        response = self.receive()
        response.take("ihi")
        error, high_watermark, *_ = response.only_partition("hqqqii")
        return error, high_watermark, response.rest

    def list_offset(self, topic: str, timestamp: int) -> tuple[Any, ...]:
        """Returns the error code, the record's timestamp and its offset."""
        if timestamp == -3:  # the highest timestamp needs version 7, which has compact lengths and tagged fields
            body = struct.pack(">xibbb", -1, 0, 2, len(topic) + 1) + topic.encode() + struct.pack(">biiq3x", 2, 0, -1, timestamp)
            return struct.unpack(">hqq7x", self.call(2, 7, body).rest[-25:])
        return self.call(2, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">iiq", 1, 0, timestamp)).only_partition("hqq")
