# SPDX-License-Identifier: Apache-2.0
"""Tables that get one row per record."""
import itertools
from collections.abc import Callable, Iterable
from typing import Any

import pyarrow as pa
from pyiceberg.schema import Schema
from pyiceberg.types import IcebergType, NestedField
from sluice import FatalError, RecordError
from sluice.headers import COLUMNS_HEADER
from sluice.table_schema import TableSchema, read_table_schema

from .arrays import storage_of, to_columns, to_table
from .checkpoint import Checkpoint
from .column_types import CHOSEN, can_widen, check_new_names, described_types, infer_type, new_field, parse_type, replacement, source_types, widened
from .data_files import FileWriter, read_file
from .manifests import plan_files
from .merge import ChangeBuffer
from .message import Log, Message
from .retype import converted, obstacle, retype
from .snapshot import FileChanges
from .table_settings import why_unasked
from .target import Session, Target
from .values import Column, Row

_OPEN_BYTES_MAX = 2 << 20
_VALUE_OVERHEAD = 100  # of a Python object in a dict
_KEY_OVERHEAD = 200  # of a tuple in a dict, during the commit
_ONE_SPELLING = ("string", "int", "long", "boolean", "date")

Later = Callable[[], Iterable[dict[str, Any]]]


def is_envelope(fields: dict[str, Any]) -> bool:
    return fields.keys() >= {"op", "source"} and isinstance(fields["source"], dict) and "table" in fields["source"]


def _fits(name: str, kind: IcebergType, value: Any) -> bool:
    try:
        Column(NestedField(1, name, kind)).convert(value)
    except RecordError:
        return False
    return True


class Appender(Target):
    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, name)
        self._schema = Schema()
        self._columns: dict[str, Column] = {}
        self._required: list[Column] = []
        self._layout: tuple[int, bytes, TableSchema | None] | None = None  # the schema id and the descriptions that were compared last
        self._checked_logs: set[Log] = set()
        self._checked_key: dict[str, str] = {}  # becomes Checkpoint.key; appended rows have none
        self.rewrites = 0  # how often a column was replaced
        self._refused: dict[tuple[str, str], str] = {}  # why a column cannot have a type, by both names
        self.clear_buffer()

    def buffered_bytes(self) -> int:
        return self._open_bytes + self._sealed_bytes

    def clear_buffer(self) -> None:
        self._rows: list[Row] = []
        self._sealed: list[tuple[dict[int, pa.Array], int, Schema]] = []
        self._open_bytes = self._sealed_bytes = 0

    def has_envelopes(self) -> bool:
        return self.exists() and {"op", "source"} <= {field.name for field in self.table.schema().fields}

    def ignored_types(self) -> dict[str, str]:
        declared = self.settings.columns
        return {field.name: reason for field in self.table.schema().fields
                if field.name in declared and (kind := parse_type(declared[field.name])) != field.field_type and (reason := self._obstacle(field, kind))}

    def write_files(self) -> FileChanges:
        self._seal()
        writer = FileWriter(self.table)
        for columns, length, schema in self._sealed:
            writer.add(to_table(columns | self._for_successors(columns, schema), length, self.table.schema()))
        return FileChanges(writer.finish())

    def _for_successors(self, columns: dict[int, pa.Array], schema: Schema) -> dict[int, pa.Array]:
        """Another writer may have replaced a column since the rows were buffered. Its successor has the same name and a new id."""
        current = self.table.schema()
        gone = {field.name: field for field in schema.fields if field.field_id not in current.field_ids}
        try:
            return {new.field_id: converted(pa.chunked_array([columns[old.field_id]]), old, new)
                    for new in current.fields if new.field_id not in columns and (old := gone.get(new.name))}
        except RecordError as error:
            raise FatalError("iceberg.migration", f"another writer has replaced a column of table {self.label}, and the uncommitted value {error.text}",
                             hint="Restart the connector. It reads the records again, and dead-letters those that do not fit.") from None

    def prepare(self, message: Message, fields: dict[str, Any], later: Callable[[], Iterable[dict[str, Any]]]) -> Callable[[], None] | None:
        """Returns the function that buffers the row, or None if the table has it. `later` gives the rest of the batch."""
        header = message.headers.get(COLUMNS_HEADER, b"")
        # unwrap_envelope leaves out an unchanged TOAST value, which must not pass for a null.
        if header and not is_envelope(fields) and (absent := [name for name in source_types(header) if name not in fields]):
            fields = fields | {"__absent": absent}
        source = read_table_schema(message.headers)
        if source and source.has_database_text and is_envelope(fields):
            header, source = b"", None  # they describe the rows inside the envelope
        if not self.session.settings.create_tables:
            source = None
        self.claim(lambda: self._first_columns(source, fields, later))
        if self.has(message):
            return None
        if message.log not in self._checked_logs:
            self._check_restore(message)
        layout = self._layout
        if not layout or layout[:2] != (self.table.metadata.current_schema_id, header) or layout[2] is not source or any(
                fields[name] is not None for name in fields.keys() - self._columns.keys()):
            self._fit(header, source, fields, later)
        try:
            row = self._convert(fields)
        except RecordError:
            if not source:
                raise
            self._fit(header, source, fields, later, has_misfit=True)
            row = self._convert(fields)
        for column in self._required:
            if column.id not in row:
                column.convert(None)
        return lambda: self._add(message, row)

    def _convert(self, fields: dict[str, Any]) -> Row:
        try:
            return {column.id: column.convert(value) for name, value in fields.items() if (column := self._columns.get(name))}
        except RecordError as error:
            error.hint = "Convert the field with a transform, or give the column another type in `columns` and run `sluice dlq retry`."
            raise

    def _add(self, message: Message, row: Row) -> None:
        self._rows.append(row)
        self.state.key = self._checked_key
        self._open_bytes += len(message.payload or b"") + _VALUE_OVERHEAD * (len(row) + 2)
        self.advance(message)
        if self._open_bytes > _OPEN_BYTES_MAX:
            self._seal()

    def _seal(self) -> None:
        """Arrow's arrays take a fraction of the memory."""
        if self._rows:
            columns = to_columns(self._rows, self._schema)
            self._sealed.append((columns, len(self._rows), self._schema))
            self._sealed_bytes += sum(column.nbytes for column in columns.values())
            self._rows, self._open_bytes = [], 0

    def _check_restore(self, message: Message) -> None:
        """A restore keeps the first half of the cluster id."""
        log = message.log
        self._checked_logs.add(log)
        if log.id not in self.state.offsets and any(
                other.startswith(f"{log.name}@{log.cluster[:16]}") and not other.startswith(f"{log.name}@{log.cluster}") and end > message.offset
                for other, end in self.state.offsets.items()):
            self.report("iceberg.repeated_rows", f"Sluice was restored from a backup, so table {self.label} may get the records of {log.name} "
                        f"from offset {message.offset} on a second time", "Remove the repeated rows.")

    def _new_columns(self, known: Iterable[str], source: TableSchema | None, fields: dict[str, Any], later: Later) -> dict[str, str]:
        known = set(known)
        # A first value that the type would reject, such as a time without a zone, is better off with the inferred type.
        described = {name: kind for name, kind in described_types(source).items()
                     if name in known or "struct" in kind or _fits(name, parse_type(kind), fields.get(name))}
        described |= self.settings.columns
        new = {name: described.get(name) or infer_type(value, (other.get(name) for other in later()))
               for name, value in fields.items() if name not in known and (value is not None or name in described)}
        check_new_names(known, new)
        for name, kind in new.items():  # a record that is rejected for a new field adds no column
            Column(NestedField(1, name, widened(parse_type(kind), None, [fields[name]], itertools.count(2)))).convert(fields[name])
        return new

    def _first_columns(self, source: TableSchema | None, fields: dict[str, Any], later: Later) -> dict[str, str]:
        columns = self._new_columns((), source, fields, later) | self.settings.columns
        if not columns:
            raise RecordError("iceberg.column", f"the record has no value from which to create table {self.label}")
        return columns

    def _obstacle(self, field: NestedField, kind: IcebergType) -> str:
        if not self.session.settings.create_tables:
            return f"it is {field.field_type} and `create_tables` is off"
        if can_widen(field.field_type, kind):
            return ""
        unasked = why_unasked(self, f"columns.{field.name}") if field.name in self.settings.columns else ""
        return self._refused.get((field.name, str(kind))) or obstacle(self.table, field, kind) or unasked

    def _replace_columns(self, described: dict[str, str], fields: dict[str, Any]) -> None:
        """A column gets its declared type. One whose type the sink chose follows the description, if a value needs that."""
        for field in self.table.schema().fields:
            name, old, value = field.name, field.field_type, fields.get(field.name)
            if name in self.settings.columns:
                kind = parse_type(self.settings.columns[name])
            elif name in described and field.doc == CHOSEN and not _fits(name, old, value) and _fits(name, parse_type(described[name]), value):
                kind = replacement(old, parse_type(described[name]))
            else:
                continue
            if kind != old and not can_widen(old, kind) and not self._obstacle(field, kind):
                self.commit()
                try:
                    retype(self, name, kind)
                    self.rewrites += 1
                except RecordError as error:
                    self._refused[name, str(kind)] = f"the stored value {error.text}"

    def _fit(self, header: bytes, source: TableSchema | None, fields: dict[str, Any], later: Later, has_misfit: bool = False) -> None:
        """Existing columns follow the settings and a database's `header`. They follow `source` only to take a value that does not fit."""

        def plan(_: Checkpoint | None = None) -> Schema:
            old = self.table.schema().fields
            new = self._new_columns((field.name for field in old), source, fields, later)
            if not self.session.settings.create_tables:
                if unknown := [name for name in new if fields[name] is not None]:
                    raise RecordError("iceberg.column", f"table {self.label} has no column {unknown[0]}", hint="Add it, or set `create_tables`.")
                return Schema(*old)
            ids = itertools.count(self.table.metadata.last_column_id + 1)
            binding = source_types(header) | self.settings.columns
            described = described_types(source) if has_misfit else {}

            def follow(field: NestedField) -> NestedField:
                name, kind, value = field.name, field.field_type, fields.get(field.name)
                if name in binding:
                    kind = widened(kind, parse_type(binding[name]), [], ids)
                elif name in described and not _fits(name, kind, value):
                    wider = widened(kind, parse_type(described[name]), [value], ids)
                    kind = wider if _fits(name, wider, value) else kind
                return field.model_copy(update={"field_type": kind})

            added = (new_field(name, parse_type(kind), ids) for name, kind in new.items())
            return Schema(*map(follow, old), *(field if field.name in self.settings.columns else field.model_copy(update={"doc": CHOSEN}) for field in added))

        self._replace_columns(described_types(source) if has_misfit else {}, fields)
        # Without create_tables, alter() only looks for a column that somebody has added.
        if not self.session.settings.create_tables or plan().fields != self.table.schema().fields:
            self.alter(plan)
        if self._schema.fields != self.table.schema().fields:
            self._seal()
            self._schema = self.table.schema()
            self._columns = {field.name: Column(field) for field in self._schema.fields}
            self._required = [column for column in self._columns.values() if column.field.required]
        self._layout = (self.table.metadata.current_schema_id, header, source)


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
        self._key: tuple[str, ...] = ()  # of the buffered rows
        self._ordered_logs: set[str] = set()  # whose order was checked

    def clear_buffer(self) -> None:
        super().clear_buffer()
        self._key_bytes = 0

    def buffered_bytes(self) -> int:
        return super().buffered_bytes() + self._key_bytes

    def prepare(self, message: Message, fields: dict[str, Any], later: Later) -> Callable[[], None] | None:
        if (key := _key_of(message, fields)) != self._key:
            self.commit()
            self._key = key
        topic = f"{message.stream}/{message.topic}"
        if key and self.state.topic not in ("", topic):
            raise FatalError("iceberg.shared_table", f"the topics {self.state.topic} and {topic} would replace each other's rows in table {self.label}",
                             hint='Set table = "{stream}_{topic}", or read them with two sinks.')
        action = super().prepare(message, fields, later)
        for name in key if action else ():
            column = self._columns[name]
            if not column.field.field_type.is_primitive or (fields[name] == "NaN" and str(column.field.field_type) in ("float", "double")):
                raise RecordError("iceberg.no_key", f"the value in column {name} ({column.field.field_type}) cannot identify a row")
        if action and key:
            self.state.topic = topic
            self._check_order(message, topic)
        if action:
            self._check_key({name: str(self._columns[name].field.field_type) for name in key})
        return action

    def _check_order(self, message: Message, topic: str) -> None:
        """Records without a key of their own are spread over the partitions, which have no order."""
        if message.key is not None or message.log.id in self._ordered_logs or message.log.name.rpartition("/")[0] != topic:
            return
        self._ordered_logs.add(message.log.id)
        names = {log.rpartition("@")[0] for log in self.state.offsets} - {message.log.name}
        if any(name.rpartition("/")[0] == topic for name in names):
            self.session.registry.report_once(
                self.name, "iceberg.key_order", f"table {self.label} gets records without a key from several partitions of {topic}, "
                "so an older row can replace a newer one", "Use a topic with one partition, or with the row's key as the record's key.", 0)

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
        schema = Schema(*(self._columns[name].field for name in key))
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

    def _add(self, message: Message, row: Row) -> None:
        super()._add(message, row)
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
