# SPDX-License-Identifier: Apache-2.0
"""Tables that keep one row per key."""
import functools
from collections.abc import Callable
from typing import Any

import pyarrow as pa
from pyiceberg.schema import Schema
from sluice import FatalError, RecordError
from sluice.mirror.upsert_order import Decision, UpsertOrder
from sluice.table_schema import read_table_schema

from .appender import Appender, is_envelope
from .arrays import storage_of
from .data_files import read_file
from .manifests import plan_files
from .merge import ChangeBuffer
from .message import Later, Message
from .row_format import RowFormat
from .snapshot import FileChanges
from .target import Session

_KEY_OVERHEAD = 200  # of a tuple in a dict, during the commit
_ONE_SPELLING = ("string", "int", "long", "boolean", "date")
_UNORDERED = {
    Decision.UNORDERED_KEY: ("gets the records of one key from several partitions, so an older row may have replaced a newer one",
                             "Use a topic with one partition, or with the row's key as the record's key."),
    Decision.UNORDERED_RETRY: ("got a retried dead letter, which may have replaced a newer row", "Send the current rows of the retried keys again.")}


def _changes_values(old: str, new: str) -> bool:
    """Whether a stored key may differ from the same key in a later record: 0.1 is another number as a float, and 7.0 another text than 7."""
    return old != new and (old == "float" or (new == "string" and old not in _ONE_SPELLING))


def _key_of(message: Message, fields: dict[str, Any]) -> tuple[str, ...]:
    if is_envelope(fields):
        raise RecordError("iceberg.event", 'a change event cannot be applied with mode = "upsert"', hint='Set mode = "cdc".')
    if not (table := read_table_schema(message.headers)):
        raise RecordError("iceberg.no_key", 'mode = "upsert" needs a description of the record\'s table, which names its key',
                          hint='End the transforms with add_fields, and set "$headers.sluice.schema" = "key(id) struct<id: auto>".')
    for name in table.key:
        if fields.get(name) is None or isinstance(fields[name], dict | list):
            raise RecordError("iceberg.no_key", f"the row has no plain value in its key field {name[:200]}",
                              hint="Choose another key at the source, or in the header sluice.schema.")
    return table.key


class Upserter(Appender):
    """A record replaces the row with its key. The rows of a table that is described without a key are appended."""

    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, name)
        self._order_property = f"sluice.order.{session.context.connector_key}"
        self._has_rejected = False  # since the last flush
        self._needs_order = False  # even for the records of a single partition
        self._siblings = (0, False)  # the number of assigned partitions, and whether several are of the table's topic

    @functools.cached_property
    def _order(self) -> UpsertOrder:
        stored = self.table.properties.get(self._order_property, "") if self.exists() else ""
        self._needs_order = bool(stored)
        return UpsertOrder(stored)

    def changed_properties(self) -> dict[str, str]:
        order = self._order.encode()
        return {} if order == self.table.properties.get(self._order_property, "") else {self._order_property: order}

    def flush(self) -> None:
        """A rejected record changes the order without a row."""
        self.commit()
        if self.is_claimed() and self._has_rejected and self.changed_properties():
            self.retry(lambda: self._send(self.refresh(), []))
        self._has_rejected = False

    def clear_buffer(self) -> None:
        super().clear_buffer()
        self._key_bytes = 0

    def buffered_bytes(self) -> int:
        return super().buffered_bytes() + self._key_bytes

    def prepare(self, message: Message, later: Later) -> Callable[[], None] | None:
        fields = message.fields
        if (key := _key_of(message, fields)) != self._key:
            self.commit()
            self._key = key
        topic = f"{message.origin.stream}/{message.origin.topic}"
        if key and self.state.topic not in ("", topic):
            raise FatalError("iceberg.shared_table", f"the topics {self.state.topic} and {topic} would replace each other's rows in table {self.label}",
                             hint='Set table = "{stream}_{topic}", or read them with two sinks.')
        try:
            action = super().prepare(message, later)
        except RecordError:
            if key and not message.record.redriven_from:
                self._order.reject(*self._event(message))
                self._has_rejected = self._needs_order = True
            raise
        for name in key if action else ():
            kind = self._format.fields[name].field_type
            if not kind.is_primitive or (fields[name] == "NaN" and str(kind) in ("float", "double")):
                raise RecordError("iceberg.no_key", f"the value in column {name} ({kind}) cannot identify a row")
        if action and key:
            self.state.topic = topic
        if action:
            self._check_key({name: str(self._format.fields[name].field_type) for name in key})
        return action

    def _event(self, message: Message) -> tuple[object, str, int, int]:
        origin, retried = message.origin, message.record.redriven_from
        return ([message.fields[name] for name in self._key], f"{origin.cluster_id}.{origin.incarnation}", origin.partition,
                retried[1] if retried else message.offset)

    def _has_siblings(self) -> bool:
        logs = self.session.logs
        if len(logs) != self._siblings[0]:
            self._siblings = len(logs), self._siblings[1] or sum(log.name.rpartition("/")[0] == self.state.topic for log in logs.values()) > 1
        return self._siblings[1]

    def _is_outdated(self, message: Message) -> bool:
        order, is_retried, has_siblings = self._order, bool(message.record.redriven_from), self._has_siblings()
        if not (self._needs_order or is_retried or has_siblings):
            return False
        decision = order.admit(*self._event(message), message.record.timestamp_us, is_retried=is_retried, has_sibling_partitions=has_siblings)
        if decision in _UNORDERED:
            self.report("iceberg.key_order", f"table {self.label} {_UNORDERED[decision][0]}", _UNORDERED[decision][1])
        return decision == Decision.SKIP

    def _check_key(self, key: dict[str, str]) -> None:
        """Reports the rows that append mode or another key has left behind."""
        earlier = self._checked_key or self.state.key
        if key and key != earlier and (problem := self._stale_rows(earlier, key)):
            self.report("iceberg.stale_rows", f"table {self.label} {problem}")
            self.session.registry.save()
        self._checked_key = key

    def _stale_rows(self, earlier: dict[str, str], key: dict[str, str]) -> str:
        for name, kind in key.items():
            if _changes_values(earlier.get(name, kind), kind):
                return f"may get a second row for a key, because its column {name} has changed from {earlier[name]} to {kind}"
        if earlier.keys() == key.keys():
            return ""
        schema = Schema(*(self._format.fields[name] for name in key))
        pieces = []
        for piece in (piece for task in plan_files(self.table) for piece in read_file(self.table, task, schema)):
            self.session.context.raise_if_cancelled()
            pieces.append(pa.table({str(at): storage_of(column) for at, column in enumerate(piece.columns)}))
        if not pieces:
            return ""
        keyed = pa.concat_tables(pieces).drop_null()
        keyless = sum(map(len, pieces)) - len(keyed)
        repeated = len(keyed) - len(keyed.group_by(keyed.column_names, use_threads=False).aggregate([]))
        return f"has rows from append mode or from another key: {repeated} repeat a key, and {keyless} lack it" if repeated or keyless else ""

    def _add(self, message: Message, line: bytes, row_format: RowFormat) -> None:
        if self._key and self._is_outdated(message):
            self.advance(message)
            return
        super()._add(message, line, row_format)
        self._key_bytes += _KEY_OVERHEAD if self._key else 0

    def _check_restore(self, message: Message) -> None:
        if not self._key:
            super()._check_restore(message)

    def write_files(self) -> FileChanges:
        if not self._key:
            return super().write_files()
        self._seal()
        ids = {field.name: field.field_id for field in self.table.schema().fields}
        pieces = [columns | self._for_successors(columns, schema) for columns, _, schema in self._sealed]
        if not all(ids.get(name) in columns for name in self._key for columns in pieces):
            raise FatalError("iceberg.migration", f"another writer has dropped or renamed a key column of table {self.label}",
                             hint="Restore the column, and restart the connector.")
        changes = ChangeBuffer(lambda _reason: None)  # only a partial update can miss its row
        changes.use_key(tuple(ids[name] for name in self._key), has_key=True)
        for columns in pieces:
            changes.put_all(columns)
        return changes.write(self.table)
