# SPDX-License-Identifier: Apache-2.0
"""Reads change events and table markers. connectors/lib/cdc/README.md describes their headers."""
import dataclasses
import functools
import json
from typing import Any

from sluice import RecordError

from .json_value import parse_object
from .message import Message

_UNAVAILABLE = "__debezium_unavailable_value"
# Debezium's placeholder for an unchanged TOAST value: as text, base64, hex, PostgreSQL's bytea, hstore and uuid.
_UNAVAILABLE_TEXTS = {_UNAVAILABLE, "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==", _UNAVAILABLE.encode().hex(), "\\x" + _UNAVAILABLE.encode().hex(),
                      f'{{"{_UNAVAILABLE}":"{_UNAVAILABLE}"}}', "b68a35a7-17ad-35b3-af2a-ae46edb4545a"}
_DAYS_BEFORE = {"1970-04-": 89, "1970-05-": 119}


@dataclasses.dataclass(frozen=True)
class SourceTable:
    """The header sluice.table, or what an event without it says about its table."""

    label: str
    connector: str = ""
    id: str = ""
    column_ids: tuple[int, ...] | None = None
    phase: str = "streaming"
    begins_with_truncate: bool = False
    fork: int = 0
    is_covered: bool = False  # a later snapshot has the change


@dataclasses.dataclass(slots=True)
class Change:
    operation: str  # c, r, u, d, t, or the kind of a marker
    table: SourceTable
    position: tuple[str, int, int] | None  # generation, commit and index
    columns: bytes  # the header that describes them
    envelope: dict[str, Any] = dataclasses.field(default_factory=dict)
    key: dict[str, Any] | None = None
    old: dict[str, Any] | None = None  # the old key of a key change, or the old row of a table without a key
    values: dict[str, Any] = dataclasses.field(default_factory=dict)
    unchanged: list[str] = dataclasses.field(default_factory=list)  # TOAST columns that `values` lacks
    may_be_encoded: bool = False  # Debezium's base64 and epoch numbers were not converted


@functools.lru_cache(maxsize=256)
def source_table(header: bytes) -> SourceTable:
    try:
        info = json.loads(header)
        return SourceTable(label=".".join(filter(None, (info["schema"], info["name"]))), connector=str(info["connector"]),
                           id=f"{info['origin']}/{info['id']}", phase=str(info["phase"]), fork=int(info.get("fork", 0)),
                           column_ids=tuple(map(int, info["columns"])) if "columns" in info else None,
                           is_covered=bool(info.get("covered")), begins_with_truncate=bool(info.get("markers", True) and info["version"]))
    except (ValueError, TypeError, KeyError, OverflowError, RecursionError) as error:
        raise RecordError("mirror.header", f"the header sluice.table is invalid: {error!r}") from None


def _is_placeholder_byte(item: Any, byte: int) -> bool:
    """An input format turns each number of a date array into that day of 1970."""
    try:
        return _DAYS_BEFORE[item[:8]] + int(item[8:]) == byte if item[:8] in _DAYS_BEFORE else float(item) == byte
    except (ValueError, TypeError, KeyError):
        return False


def _is_unavailable(value: Any) -> bool:
    if isinstance(value, list):
        if len(value) == 1:
            return isinstance(value[0], str) and value[0] in _UNAVAILABLE_TEXTS
        return len(value) == len(_UNAVAILABLE) and all(map(_is_placeholder_byte, value, _UNAVAILABLE.encode()))
    return value in _UNAVAILABLE_TEXTS if isinstance(value, str) else bool(value == {_UNAVAILABLE: _UNAVAILABLE})


def _without_schema(document: dict[str, Any]) -> dict[str, Any]:
    payload = document.get("payload")
    return payload if "schema" in document and isinstance(payload, dict) else document


def _object(value: Any, what: str) -> dict[str, Any]:
    if not isinstance(value, dict) or not value:
        raise RecordError("iceberg.event", f"{what} is not a JSON object with fields")
    return value


def _key(data: bytes) -> dict[str, Any]:
    return _object(_without_schema(parse_object(data, "the key")), "the key")


def _position(message: Message, commit: Any, index: Any) -> tuple[str, int, int] | None:
    generation = message.headers.get("postgres.generation", b"")
    try:
        if "sluice.position" in message.headers:
            generation, commit, index = message.headers["sluice.position"].rsplit(b" ", 2)
        return (generation.decode(), int(commit), int(index)) if generation else None
    except (ValueError, TypeError):
        return None


def _read_marker(message: Message, columns: bytes) -> Change | None:
    kind, *place = message.headers.get("sluice.marker", b"").split(b" ")
    if kind not in (b"schema", b"gone", b"end") or len(place) != 2 or "sluice.table" not in message.headers:
        return None
    table = source_table(message.headers["sluice.table"])
    if kind == b"end" and table.phase == "reload":
        table = dataclasses.replace(table, phase="streaming")
    return Change(kind.decode(), table, _position(message, *place), columns)


def _changes_no_row(envelope: dict[str, Any]) -> bool:
    """Debezium's logical messages, heartbeats, schema changes and transaction boundaries."""
    if "op" in envelope:
        return envelope["op"] == "m" and "message" in envelope
    names = envelope.keys()
    return names == {"ts_ms"} or names >= {"ddl", "databaseName"} or names >= {"event_count", "data_collections"}


def _read_row(message: Message, change: Change) -> None:
    envelope, is_native = change.envelope, "postgres.columns" in message.headers
    if message.key is not None:
        change.key = _key(message.key)
    elif change.operation in "ud":
        change.old = _object(envelope.get("before"), "the record has no key, and `before`")
    if change.operation == "d":
        return
    after = _object(envelope.get("after"), "`after`")
    listed = envelope.get("unchanged")
    if isinstance(listed, list) or not is_native:
        change.unchanged = [name for name, value in after.items()
                            if (isinstance(listed, list) and name in listed) or (not is_native and _is_unavailable(value))]
    change.values = {name: value for name, value in after.items() if name not in change.unchanged} if change.unchanged else after


def read_change(message: Message) -> Change | None:
    """Returns None for a record that changes nothing, and for the first half of a key change."""
    headers = message.headers
    columns = headers.get("postgres.columns") or headers.get("sluice.columns", b"")
    if message.payload is None:
        return _read_marker(message, columns)
    if "sluice.part" in headers:
        raise RecordError("iceberg.event", "the sink cannot join the parts of a split event", hint="Raise the topic's record size limit.")
    document = parse_object(message.payload, "the payload")
    envelope = _without_schema(document)
    if envelope.get("op") not in ("c", "r", "u", "d", "t"):
        if _changes_no_row(envelope):
            return None
        raise RecordError("iceberg.event", "the payload is not a change event: `op` must be c, r, u, d or t")
    source = envelope["source"] if isinstance(envelope.get("source"), dict) else {}
    if "sluice.table" in headers:
        table = source_table(headers["sluice.table"])
        if table.is_covered and "sluice.marker" not in headers:
            return None
    else:
        table = SourceTable(".".join(str(source[part]) for part in ("db", "schema", "table") if source.get(part)) or message.topic)
    change = Change(envelope["op"], table, _position(message, source.get("commit_lsn"), source.get("index")), columns, envelope)
    change.may_be_encoded = not columns and "sluice.values" not in headers and (envelope is not document or "version" in source)
    # Kafka can put the halves of a key change into different partitions. kafka_source then adds "@" to the generation.
    has_both_halves = "postgres.columns" in headers or bool(columns and change.position and "@" not in change.position[0])
    if has_both_halves and change.operation == "d" and headers.get("__debezium.newkey"):
        return None
    if change.operation != "t":
        _read_row(message, change)
    if has_both_halves and change.key and headers.get("__debezium.oldkey"):
        change.old = _key(headers["__debezium.oldkey"])
    return change
