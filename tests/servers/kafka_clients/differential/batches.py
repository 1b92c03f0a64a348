# SPDX-License-Identifier: Apache-2.0
"""Record batches in every codec. The Snappy, LZ4 and zstd frames that it writes hold one uncompressed block."""
import gzip
import io
import struct
from collections.abc import Sequence
from typing import NamedTuple

import lz4.frame
import snappy
import zstandard

from tests.servers.kafka_clients.differential.codec import Message, read_unsigned, unsigned
from tests.support.kafka_wire import crc32c, sized, varint

NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 0x08, 0x10, 0x20
HEADER = struct.Struct(">qiibIhiqqqhii")
XERIAL_START = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
LZ4_START, ZSTD_START = bytes.fromhex("04224d18604082"), bytes.fromhex("28b52ffd0058")


class Record(NamedTuple):
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: Sequence[tuple[bytes, bytes | None]] = ()


def compress(codec: int, data: bytes) -> bytes:
    if codec == SNAPPY:
        return unsigned(len(data)) + b"\xf4" + struct.pack("<H", len(data) - 1) + data
    if codec == LZ4:
        return LZ4_START + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)
    if codec == ZSTD:
        return ZSTD_START + (len(data) << 3 | 1).to_bytes(3, "little") + data
    return gzip.compress(data, mtime=0) if codec == GZIP else data


def decompress(codec: int, data: bytes) -> bytes:
    if codec == SNAPPY and data.startswith(XERIAL_START):
        source = io.BytesIO(data[len(XERIAL_START):])
        return b"".join(snappy.uncompress(source.read(int.from_bytes(size))) for size in iter(lambda: source.read(4), b""))
    decoders = (bytes, gzip.decompress, snappy.uncompress, lz4.frame.decompress, zstandard.ZstdDecompressor().decompressobj().decompress)
    return bytes(decoders[codec](data))


def nullable(data: bytes | None) -> bytes:
    return varint(-1) if data is None else varint(len(data)) + data


def encode_batch(records: Sequence[Record], attributes: int = NONE, producer: tuple[int, int, int] = (-1, -1, -1), miscount: int = 0) -> bytes:
    """`producer` is the id, the epoch and the first sequence. `miscount` is added to the record count."""
    first, body = records[0].timestamp, b""
    for index, record in enumerate(records):
        headers = varint(len(record.headers)) + b"".join(nullable(name) + nullable(value) for name, value in record.headers)
        body += nullable(b"\0" + varint(record.timestamp - first) + varint(index) + nullable(record.key) + nullable(record.value) + headers)
    highest = max(record.timestamp for record in records)
    checked = struct.pack(">hiqqqhii", attributes, len(records) - 1, first, highest, *producer, len(records) + miscount)
    checked += compress(attributes & 7, body)
    return bytes(8) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


def read_signed(source: io.BytesIO) -> int:
    value = read_unsigned(source)
    return value >> 1 ^ -(value & 1)


def read_nullable(source: io.BytesIO) -> bytes | None:
    size = read_signed(source)
    return None if size < 0 else source.read(size)


def decode_batches(data: bytes, aborted: Sequence[Message] = ()) -> tuple[list[Message], int]:
    """Returns the records that a consumer returns, and its position after them, or 0 if there is no batch.

    Like a consumer, it skips markers, the transactions in `aborted`, and a last batch that the size limit has cut.
    """
    records, position, unfinished = [], 0, [(each["ProducerId"], each["FirstOffset"]) for each in aborted]
    while len(data) >= HEADER.size:
        base, size, epoch, _, crc, attributes, last, first, highest, producer, _, _, count = HEADER.unpack_from(data)
        batch, data = data[:size + 12], data[size + 12:]
        if len(batch) < size + 12:
            break
        assert crc == crc32c(batch[21:]), "a fetched batch does not match its checksum"
        position = base + last + 1
        begun = [each for each in unfinished if attributes & TRANSACTIONAL and each[0] == producer and each[1] < position]
        if attributes & CONTROL:
            unfinished = [each for each in unfinished if each not in begun]
        if attributes & CONTROL or begun:
            continue
        source = io.BytesIO(decompress(attributes & 7, batch[HEADER.size:]))
        for _ in range(count):
            record = io.BytesIO((read_nullable(source) or b"")[1:])
            time, offset = first + read_signed(record), base + read_signed(record)
            records.append({"Offset": offset, "LeaderEpoch": epoch, "LogAppendTime": bool(attributes & LOG_APPEND_TIME),
                            "Timestamp": highest if attributes & LOG_APPEND_TIME else time, "Key": read_nullable(record), "Value": read_nullable(record),
                            "Headers": tuple((read_nullable(record), read_nullable(record)) for _ in range(read_signed(record)))})
    return records, position
