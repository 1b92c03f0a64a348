# SPDX-License-Identifier: Apache-2.0
"""What a source's records are. A source declares it in its class, as a C++ source does in Descriptor::records:

    records = sluice.Rows(key="id", time="updated_at", columns={"price": "decimal(10,2)"})
"""
import abc
import inspect
import json
import math
import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, ClassVar

from .errors import RecordError
from .exact_json import to_json
from .headers import SCHEMA_HEADER, WHOLE_ROW_HEADER
from .records import Format, Record

_RFC_3339 = re.compile(r"(\d{4}-\d\d-\d\d)(?:[Tt ]((?:[01]\d|2[0-3]):\d\d):([0-5]\d|60)(?:\.(\d+))? ?([Zz]|[+-]\d\d(?::?[0-5]\d)?)?)?", re.ASCII)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_REJECTED = "record.rejected"


class _Number(str):
    """A JSON number as it is written."""

    __slots__ = ()


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


_decode = json.JSONDecoder(parse_float=_Number, parse_int=_Number, parse_constant=_refuse_constant).decode


def _as_written(value: Any) -> Any:
    """Returns a field as `_decode` would read it from the payload."""
    if value is None or type(value) in (str, _Number):
        return value
    return _Number(value) if type(value) is int else _decode(to_json(value).decode())


def _number_to_us(text: str) -> int | None:
    """The unit is the one that gives a time before the year 5138."""
    value = float(text)
    if abs(value) >= 9e18:
        return None
    whole = int(text) if text.removeprefix("-").isdigit() else None
    if abs(value) >= 1e17:
        return (int(value) if whole is None else whole) // 1000
    factor = 1_000_000 if abs(value) < 1e11 else 1000 if abs(value) < 1e14 else 1
    return math.floor(value * factor + 0.5) if whole is None else whole * factor


def time_to_us(value: Any) -> int | None:
    """Returns the microseconds since 1970 of a time field, or None if it is unreadable."""
    value = _as_written(value)
    if isinstance(value, _Number):
        return _number_to_us(value)
    if not isinstance(value, str) or not (match := _RFC_3339.fullmatch(value)):
        return None
    date, minute, seconds, fraction, offset = match.groups("")
    try:
        start = datetime.fromisoformat(f"{date}T{minute or '00:00'}{offset.upper() or 'Z'}")
    except ValueError:
        return None
    return (start - _EPOCH) // timedelta(microseconds=1) + int(seconds or 0) * 1_000_000 + int(fraction[:6].ljust(6, "0"))


def _field_at_path(fields: Any, path: str) -> Any:
    """A member's own name may have dots too."""
    if not isinstance(fields, Mapping):
        return None
    first, dot, rest = path.partition(".")
    return fields.get(path) if path in fields or not dot else _field_at_path(fields.get(first), rest)


class RecordShape(abc.ABC):
    """The base of the four kinds of records."""

    @property
    @abc.abstractmethod
    def kind(self) -> str:
        """The value of `produces` in the job declaration."""

    def complete(self, record: Record) -> Record:
        """Returns the record as it is stored. `record` stays unchanged, because a PagedSource recognises its items by their contents."""
        return record


class Bytes(RecordShape):
    """Payloads without a known structure."""

    kind: ClassVar[str] = "bytes"


class Changes(RecordShape):
    """Change events, with the row before and after each change."""

    kind: ClassVar[str] = "changes"


class _JsonShape(RecordShape):
    def __init__(self, *, key: str | Sequence[str] = (), time: str = "", columns: Mapping[str, str] | None = None) -> None:
        """With any argument, each payload must be a JSON object. A record whose key is missing, or whose time is unreadable, becomes a dead letter.

        `key` names top-level fields, in a list or separated by commas. They become the record's key unless it has one, and the primary key of
        rows. A source whose key depends on its settings declares only the kind.

        `time` names the field with the event time, such as `meta.updated`: RFC 3339 text, in UTC if it has no offset, or seconds, milliseconds, microseconds
        or nanoseconds since 1970. A record may lack it.

        `columns` gives the types of fields, as in docs/reference/column-types.md. Sinks infer the other fields' types.
        """
        try:
            self.key = tuple(name.strip(" ") for name in key.split(",")) if isinstance(key, str) and key else tuple(key)
            self.time, self.columns = time, dict(columns or {})
            if not all(isinstance(text, str) for text in (*self.key, time, *self.columns, *self.columns.values())):
                raise TypeError("the names and types of fields must be texts")
            if not all(self.key) or len(set(self.key)) < len(self.key):
                raise ValueError("`key` has an empty or repeated name")
            self._description = self._describe(self.key if self.kind == "rows" else ())
        except (TypeError, ValueError) as error:
            raise ValueError(f"the source's declaration of its records is invalid: {error}; see help(sluice.{type(self).__name__})") from None

    def _describe(self, key: Sequence[str]) -> tuple[str, bytes] | None:
        from .table_schema import schema_header

        columns = list(self.columns.items())
        for index, name in enumerate(key):
            if name not in self.columns:
                columns.insert(index, (name, "auto"))
        try:
            return schema_header(dict(columns), key) if columns else None
        except ValueError as error:
            raise ValueError(f"`columns`: {error}") from None

    def complete(self, record: Record) -> Record:
        if record.error is not None or not (self.key or self.time or self.columns):
            return record
        try:
            done = self._with_fields(record) if record.payload is not None else _copy(record, record.key, record.event_time_us, record.format)
        except RecordError as error:
            done = _copy(record, record.key, record.event_time_us, record.format)
            done.error = error
            return done
        if self._description and all(name != SCHEMA_HEADER for name, _ in record.headers):
            done.headers = [*done.headers, self._description]
        if self.key and self.kind == "rows":
            done.headers = [*done.headers, (WHOLE_ROW_HEADER, b"true")]
        return done

    def key_of(self, fields: Mapping[str, Any]) -> str:
        """The key of one field is its text, and that of several is a JSON object. Raises RecordError."""
        members = []
        for name in self.key:
            value = _as_written(fields.get(name))
            if not isinstance(value, str | bool):
                raise RecordError(_REJECTED, f'the key field "{name}" is missing, null, an object or an array')
            if len(self.key) == 1 and isinstance(value, str):
                return str(value)
            text = value if isinstance(value, _Number) else to_json(value).decode()
            members.append(f"{to_json(name).decode()}:{text}" if len(self.key) > 1 else text)
        return f"{{{','.join(members)}}}" if len(members) > 1 else members[0]

    def _with_fields(self, record: Record) -> Record:
        fields = record._fields()
        try:
            fields = _decode((record.payload or b"").decode()) if fields is None else fields
        except (ValueError, RecursionError) as error:
            raise RecordError(_REJECTED, f"the item is not JSON: {error}") from None
        if not isinstance(fields, dict):
            raise RecordError(_REJECTED, "the item is not a JSON object")
        key = self.key_of(fields) if self.key else None
        time_us: int | None = record.event_time_us
        if self.time and not time_us and (time := _field_at_path(fields, self.time)) is not None:
            if (time_us := time_to_us(time)) is None:
                raise RecordError(_REJECTED, f'the time field "{self.time}" is neither RFC 3339 text nor a number since 1970')
            time_us = max(time_us, 0)
        return _copy(record, key if record.key is None else record.key, time_us or 0, Format.JSON)


class Objects(_JsonShape):
    """JSON objects that each add to the earlier ones, such as events."""

    kind: ClassVar[str] = "objects"


class Rows(_JsonShape):
    """JSON objects that each replace the whole earlier one with their key."""

    kind: ClassVar[str] = "rows"

    def __init__(self, *, key: str | Sequence[str] = (), time: str = "", columns: Mapping[str, str] | None = None, deletes: bool = False) -> None:
        """`deletes` says that the source emits a tombstone for each deleted row. Otherwise `sluice check` notes that deletes are not sent.

        help(sluice.Objects) describes the other arguments.
        """
        super().__init__(key=key, time=time, columns=columns)
        self.deletes = deletes


def _copy(record: Record, key: object, time_us: int, format: Format) -> Record:
    copied = Record(record.payload, key=key, cursor=record.cursor, event_time_us=time_us, topic=record.topic, format=format, children=record.children)
    copied.headers = record.headers
    return copied


def declared_shape(connector: type) -> RecordShape | None:
    """The base classes declare no `records`, because a plugin may use that name for something else."""
    declared = inspect.getattr_static(connector, "records", None)
    return declared if isinstance(declared, RecordShape) else None
