# SPDX-License-Identifier: Apache-2.0
"""Guesses how a producer derives a record's partition from its row's key.

While one such function explains every record, no key has moved. That is true of any function, so a wrong guess does no harm.
"""
import contextlib
import datetime
import decimal
import hashlib
import itertools
import json.encoder
import struct
import uuid
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from sluice.mirror.upsert_order import xxh3

_LAYOUTS_MAX = 1024
_EPOCH = datetime.datetime(1970, 1, 1)
_WRONG_TYPE = (TypeError, ValueError, OverflowError, struct.error)


def text_of(value: Any) -> str:
    """It stays the same when a column changes between the types of numbers and text."""
    if not isinstance(value, float | decimal.Decimal):
        return str(value)
    text = format(decimal.Decimal(str(value)), "f")
    return text.rstrip("0").rstrip(".") if "." in text else text


def _murmur2(key: bytes) -> int:
    factor, mask, words = 0x5BD1E995, 0xFFFFFFFF, len(key) // 4
    state = 0x9747B28C ^ len(key)
    for word in struct.unpack_from(f"<{words}I", key):
        mixed = word * factor & mask
        state = (state * factor ^ (mixed ^ mixed >> 24) * factor) & mask
    if tail := key[4 * words:]:
        state = (state ^ int.from_bytes(tail, "little")) * factor & mask
    state = (state ^ state >> 13) * factor & mask
    return (state ^ state >> 15) & 0x7FFFFFFF


def _avro_long(number: int) -> bytes:
    number, head = number << 1 ^ number >> 63, bytearray()
    while number > 0x7F:
        head.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*head, number])


def _moment(time_us: int, separator: str) -> bytes:
    return (_EPOCH + datetime.timedelta(microseconds=time_us)).isoformat(separator, "microseconds").rstrip("0").rstrip(".").encode()


# The default partitioners of Sluice, of Kafka's Java client, and of librdkafka.
_HASHES: dict[str, Callable[[bytes], int]] = {"xxh3": xxh3, "murmur2": _murmur2, "crc32": zlib.crc32}
# How a record's key may contain a stored value. Values with the same text_of() must not give different results.
_SPELLINGS: dict[str, Callable[[Any], bytes]] = {
    "text": lambda value: text_of(value).encode(),
    "json": lambda value: json.encoder.encode_basestring(text_of(value))[1:-1].encode(),
    "uuid": lambda value: str(uuid.UUID(bytes.hex(value))).encode(),
    "date": lambda days: (_EPOCH + datetime.timedelta(days)).date().isoformat().encode(),
    "iso_time": lambda time_us: _moment(time_us, "T"),
    "sql_time": lambda time_us: _moment(time_us, " "),
    "int32": struct.Struct(">i").pack,
    "int64": struct.Struct(">q").pack,
    "avro_long": _avro_long,
    "avro_string": lambda value: _avro_long(len(text := text_of(value).encode())) + text,
}


class Route(NamedTuple):
    template: bytes  # of the record's key, with %b for each of `values`
    values: tuple[tuple[int, str], ...]  # a position in the row's key, and its spelling
    hash: str
    partitions: int

    def name(self) -> str:
        """The template itself is not stored, because it may contain a value that a transform has masked."""
        return hashlib.blake2b(ascii(tuple(self)).encode(), digest_size=8).hexdigest()

    def explains(self, rows: Iterable[tuple[Sequence[Any], int]]) -> bool:
        """Takes the key and the partition of each row."""
        values, hash_of = [(at, _SPELLINGS[name]) for at, name in self.values], _HASHES[self.hash]
        try:
            return all(hash_of(self.template % tuple([spell(key[at]) for at, spell in values])) % self.partitions == partition for key, partition in rows)
        except _WRONG_TYPE:
            return False


def _places(record_key: bytes, at: int, value: Any) -> Iterator[tuple[int, int, int, str]]:
    unused = "text" if record_key.startswith((b"{", b"[", b'"')) else "json"
    for name, spell in _SPELLINGS.items():
        with contextlib.suppress(*_WRONG_TYPE):
            text, start = spell(value), -1
            while name != unused and (start := record_key.find(text, start + 1)) >= 0:
                yield start, start + len(text), at, name


def guess_routes(record_key: bytes | None, key: Sequence[Any], partitions: int) -> Iterator[Route]:
    """Takes both keys of one record. The record's key may leave out columns."""
    if record_key is None:
        return
    layouts = itertools.product(*([*_places(record_key, at, value), None] for at, value in enumerate(key)))
    for layout in itertools.islice(layouts, _LAYOUTS_MAX):
        places = sorted(place for place in layout if place)
        bounds = [0, *(bound for place in places for bound in place[:2]), len(record_key)]
        if bounds == sorted(bounds):
            template = b"%b".join(record_key[start:end].replace(b"%", b"%%") for start, end in zip(bounds[::2], bounds[1::2], strict=True))
            yield from (Route(template, tuple(place[2:] for place in places), name, partitions) for name in _HASHES)
