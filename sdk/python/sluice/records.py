# SPDX-License-Identifier: Apache-2.0
"""The records that a source emits and a sink receives."""
import enum
import operator
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ._lenient_json import lenient_json
from ._row_values import id_of_key, typed_row
from .errors import RecordError
from .exact_json import from_json, from_plain_json, to_json


class Format(enum.IntEnum):
    RAW = 0
    JSON = 1
    TEXT = 2
    CSV = 3
    AVRO = 4
    PROTOBUF = 5
    FLATBUFFERS = 6


_RAW, _JSON, _TEXT = Format.RAW, Format.JSON, Format.TEXT


def _key_bytes(key: object) -> bytes:
    if isinstance(key, bytes | bytearray | memoryview):
        return bytes(key)
    return str(key).encode() if isinstance(key, str | uuid.UUID) else to_json(key)


def _header_bytes(value: object) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    raise TypeError(f"expected text or bytes, got {type(value).__name__}")


def unencodable(part: str, cause: Exception) -> RecordError:
    return RecordError("record.unencodable", f"cannot encode the record's {part}: {cause}",
                       hint="convert the value in the connector, for example to None or to text")


class Record:
    """A record for a source to emit.

    `value` is bytes, text, None for a tombstone, or anything else, which is written as JSON at once. So is `key`. `topic` is a topic in the
    connector's first stream. `cursor` is for PagedSource: the position at which to resume after this record. So is `children`, which
    maps each kind of child resource to the id or path that `fetch_children` needs, as in {"comments": 17}.

    A `problem` rejects the item: it becomes a dead letter with that reason. With `skip`, a PagedSource moves its cursor past the item
    without a record or a dead letter, and still reads its children.

    If a part cannot be encoded, as with NaN, `error` says why, and the record becomes a dead letter that shows the part as text.
    """

    __slots__ = ("_origin", "children", "cursor", "error", "event_time_us", "format", "headers", "key", "payload", "skip", "topic")

    def __init__(self, value: object, *, key: object = None, cursor: Any = None, headers: Sequence[tuple[str, bytes | str]] = (),
                 event_time_us: int = 0, topic: str = "", format: Format | None = None, children: Mapping[str, Any] | None = None,
                 problem: str | None = None, skip: bool = False) -> None:
        self.payload: bytes | None
        self.error = RecordError("record.rejected", str(problem)) if problem else None
        self.skip = skip
        self._origin: tuple[bytes, dict[str, Any]] | None = None  # the payload and its fields, until the record is emitted
        try:
            if isinstance(value, dict):
                self.payload, natural = to_json(value), _JSON
                self._origin = self.payload, dict(value)  # the caller may go on to change its own
            elif value is None or isinstance(value, bytes):
                self.payload, natural = value, _RAW
            elif isinstance(value, str):
                self.payload, natural = value.encode(), _TEXT
            elif isinstance(value, bytearray | memoryview):
                self.payload, natural = bytes(value), _RAW
            else:
                self.payload, natural = to_json(value), _JSON
            self.format = natural if format is None else format
        except (TypeError, ValueError) as error:
            self.payload, self.format = self._reject("value", value, error), _TEXT
        try:
            self.key = None if key is None else str(key).encode() if type(key) in (int, str) else _key_bytes(key)
        except (TypeError, ValueError) as error:
            self.key = self._reject("key", key, error)
        self.headers = [self._encoded_header(name, text) for name, text in headers] if headers else ()
        self.cursor = cursor
        self.children = children
        self.event_time_us = self._checked_time(event_time_us) if event_time_us else 0
        self.topic = topic

    def _fields(self) -> dict[str, Any] | None:
        """Returns the top-level fields of the payload if they are known without parsing it."""
        return self._origin[1] if self._origin and self._origin[0] is self.payload else None

    def _reject(self, part: str, value: object, cause: Exception) -> bytes:
        """Keeps the first error, and returns what the dead letter holds instead of `value`."""
        self.error = self.error or unencodable(part, cause)
        return value.encode(errors="backslashreplace") if isinstance(value, str) else lenient_json(value)

    def _encoded_header(self, name: str, value: object) -> tuple[str, bytes]:
        try:
            name = _header_bytes(name).decode()
        except (TypeError, ValueError) as error:
            name = self._reject("header name", name, error).decode()
        try:
            return name, _header_bytes(value)
        except (TypeError, ValueError) as error:
            return name, self._reject(f"header {name[:100]!r}", value, error)

    def _checked_time(self, time_us: int) -> int:
        try:
            if operator.index(time_us).bit_length() > 63:
                raise ValueError("it does not fit into 64 bits")
            return time_us
        except (TypeError, ValueError) as error:
            self._reject("event_time_us", time_us, error)
            return 0

    def __repr__(self) -> str:
        return f"Record({self.payload!r}, key={self.key!r})"


@dataclass(frozen=True, slots=True)
class Partition:
    """Identifies a sequence of offsets. A stored offset is valid only for the same `cluster_id` and `incarnation`."""

    cluster_id: str
    stream: str
    topic: str
    partition: int
    incarnation: int


@dataclass(frozen=True, slots=True)
class Assignment:
    """A partition that a sink owns from `assign` to `revoke`. A later owner has a higher `epoch`."""

    partition: Partition
    epoch: int
    committed_next: int


@dataclass(slots=True)
class SinkRecord:
    """A record that a sink receives. It stays valid after the call."""

    offset: int
    key: bytes | None
    payload: bytes | None  # None is a tombstone
    headers: Sequence[tuple[str, bytes]] = ()
    format: int = 0
    timestamp_us: int = 0  # when Sluice stored it
    origin_timestamp_us: int = 0
    part: int | None = None  # its index among the records that a transform made from one offset
    redriven_from: tuple[Partition, int] | None = None  # the original partition and offset of a record that `sluice dlq retry` sends again

    @property
    def event_time_us(self) -> int:
        """When the event happened, or else when Sluice stored it. Use it wherever the destination needs a time."""
        return self.origin_timestamp_us or self.timestamp_us

    def header(self, name: str) -> bytes | None:
        return next((value for key, value in self.headers if key == name), None)

    def text(self) -> str:
        """Returns the payload as text. Raises RecordError for a tombstone or invalid UTF-8."""
        if self.payload is None:
            raise RecordError("record.tombstone", "the record is a tombstone and has no payload")
        try:
            return self.payload.decode()
        except UnicodeDecodeError as error:
            raise RecordError("record.not_utf8", f"the payload is not UTF-8: {error}") from None

    def key_id(self) -> str:
        """Returns the key as an id that is the same from every source, and for a row's tombstone. It equals that of the C++ SDK.

        The keys `2` and `{"id":2}` both give `2`. Several fields give a JSON array of their texts, sorted by the fields' names. Any other
        key is its own id. Raises RecordError if the key is missing or not UTF-8.
        """
        if self.key is None:
            raise RecordError("record.invalid_payload", "the record has no key", hint="give the source's rows a key")
        try:
            return id_of_key(self.key.decode())
        except UnicodeDecodeError as error:
            raise RecordError("record.invalid_payload", f"the key is not UTF-8: {error}") from None

    def row(self) -> Any:
        """Returns the payload like `json`, but with the types that the source has described for its columns.

        A database sends decimals, arrays and JSON as text. Here they are exact numbers, lists and parsed JSON, also in the `before` and
        `after` of a change event. NaN and Infinity stay text.
        """
        return self._parse(lambda text: typed_row(from_json(text), dict(reversed(self.headers))))

    def plain_row(self) -> Any:
        """The same with floats instead of Decimals, for a library that calls `json.dumps`. A float keeps about 15 digits."""
        return self._parse(lambda _: from_plain_json(to_json(self.row()).decode()))

    def json(self) -> Any:
        """Returns the payload as `from_json` parses it, so a database's decimals are text: see `row`. Raises RecordError if it is not JSON."""
        return self._parse(from_json)

    def plain_json(self) -> Any:
        """The same with floats instead of Decimals, for a library that calls `json.dumps`. A float keeps about 15 digits."""
        return self._parse(from_plain_json)

    def _parse(self, parse: Callable[[str], Any]) -> Any:
        try:
            return parse(self.text().removeprefix("\ufeff"))
        except (ValueError, ArithmeticError, RecursionError) as error:
            raise RecordError("record.not_json", f"the payload is not JSON: {error}") from None


@dataclass(frozen=True, slots=True)
class Batch:
    """Records of one partition, in offset order. Offsets may have gaps."""

    partition: Partition
    epoch: int
    records: Sequence[SinkRecord]

    def __iter__(self) -> Iterator[SinkRecord]:
        return iter(self.records)

    def __len__(self) -> int:
        return len(self.records)

    def origin_of(self, record: SinkRecord) -> Partition:
        """Returns the partition in which the record was first stored."""
        return self.partition if record.redriven_from is None else record.redriven_from[0]

    def dedup_key(self, record: SinkRecord) -> str:
        """Returns an id that is the same in every attempt. It equals that of the C++ SDK."""
        origin, offset = record.redriven_from or (self.partition, record.offset)
        key = f"{origin.cluster_id}:{origin.stream}:{origin.topic}:{origin.partition}:{origin.incarnation}:{offset}"
        return key if record.part is None else f"{key}:{record.part}"

    def dedup_uuid(self, record: SinkRecord) -> str:
        """Returns `dedup_key` as a version 5 UUID, for a back end that restricts its ids. It equals that of the C++ SDK."""
        return str(uuid.uuid5(uuid.NAMESPACE_URL, f"sluice:{self.dedup_key(record)}"))
