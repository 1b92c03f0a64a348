# SPDX-License-Identifier: Apache-2.0
"""Tables that get one row per record.

A change event has `before`, `after` and `source` as JSON text. After `unwrap_envelope`, an unchanged TOAST value is null, and is listed in
`__absent`.
"""
import dataclasses
import itertools
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any

import pyarrow as pa
from pyiceberg.schema import Schema
from sluice import BlockRows, FatalError, RecordError
from sluice.headers import COLUMNS_HEADER, CONNECT_COLUMNS_HEADER
from sluice.mirror.plain import Misfit, OtherColumns, original_column
from sluice.table_schema import TableSchema, read_table_schema

from .arrays import length_of, size_of, to_table
from .column_types import CHOSEN, described_types, kind_of, may_outgrow, parse_type, source_types
from .data_files import FileWriter
from .draft import SPILL_BYTES, Draft
from .evolution import Evolution, Needs
from .json_value import to_text
from .message import Later, Log, Message
from .policy import has_native_types
from .retype import converted
from .row_format import RowFormat, with_originals
from .snapshot import FileChanges
from .target import Session, Target
from .untyped import may_have_untyped, without_untyped

_OPEN_BYTES_MAX = 2 << 20
_ROW_OVERHEAD = 50  # of bytes in a list
_CELL_BYTES = 8  # that even a null takes in Arrow
_REPORT_SECONDS = 1
_ORIGINAL_PREFIX = "_sluice_original_"


def is_envelope(fields: dict[str, Any]) -> bool:
    return fields.keys() >= {"op", "source"} and isinstance(fields["source"], dict) and "table" in fields["source"]


def note_absent(message: Message) -> None:
    """unwrap_envelope leaves out an unchanged TOAST value, which must not pass for a null."""
    header, fields = message.headers.get(COLUMNS_HEADER), message.fields
    if header and not is_envelope(fields) and (absent := [name for name in source_types(header) if name not in fields]):
        column = "__absent"
        while column in fields or column in absent:
            column += "_"
        fields[column] = absent
        try:
            message.payload = to_text(fields).encode(errors="surrogatepass")
        except RecursionError:
            raise RecordError("record.invalid_json", "the payload is nested too deeply") from None


class Appender(Target):
    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, name)
        self.evolution = Evolution(self)
        self._key: tuple[str, ...] = ()  # of the buffered rows; appended rows have none
        self._format = self._open_format = RowFormat(Schema(), frozenset())  # of the table, and of `_rows`
        self._database_columns = b""  # of the current record
        self._described: TableSchema | None = None  # the same record's table, also without `create_tables`
        self._followed: set[str] = set()  # the lenient columns that have followed the current description
        self._reported: dict[str, float] = {}  # until when each column's rounding needs no further report
        self._layout: tuple[int, bytes, TableSchema | None] | None = None  # the schema id and the descriptions that were compared last
        self._checked_logs: set[Log] = set()
        self._checked_key: dict[str, str] = {}  # becomes Checkpoint.key; appended rows have none
        self.clear_buffer()

    def buffered_bytes(self) -> int:
        return max(self._open_bytes + self._sealed_bytes, self._draft.file_bytes())

    def clear_buffer(self) -> None:
        self._rows: list[bytes] = []  # as typed JSON
        self._sealed: list[tuple[dict[int, pa.Array], int, Schema]] = []
        self._draft = Draft()  # the rows before those
        self._open_bytes = self._sealed_bytes = 0

    def spill(self, min_bytes: int = SPILL_BYTES) -> None:
        if not self._key and self._sealed_bytes >= min_bytes and self._draft.take(self.table, [columns for columns, *_ in self._sealed], self._sealed_bytes):
            self._sealed, self._sealed_bytes = [], 0

    def has_envelopes(self) -> bool:
        return self.exists() and {"op", "source"} <= {field.name for field in self.table.schema().fields}

    def ignored_types(self) -> dict[str, str]:
        declared = self.settings.columns
        return {field.name: reason for field in self.table.schema().fields
                if field.name in declared and (kind := parse_type(declared[field.name])) != field.field_type
                and (reason := self.evolution.obstacle(field, kind))}

    def flush(self) -> None:
        self.commit()

    def write_files(self) -> FileChanges:
        self._seal()
        writer = FileWriter(self.table)
        if fits := self._draft.fits(self.table):
            self.spill(0)
        rewritten = () if fits else ((columns, length_of(columns), self._draft.schema) for columns in self._draft.read())
        for columns, length, schema in itertools.chain(rewritten, self._sealed):
            writer.add(to_table(columns | self._for_successors(columns, schema), length, self.table.schema()))
        return FileChanges(([self._draft.upload(self.table)] if fits else []) + writer.finish())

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

    def prepare(self, message: Message, later: Later) -> Callable[[], None] | None:
        """Returns the function that buffers the row, or None if the table has it."""
        header, fields = message.headers.get(COLUMNS_HEADER, b""), message.fields
        source = read_table_schema(message.headers)
        if source and source.has_database_text and is_envelope(fields):
            header, source = b"", None  # they describe the rows inside the envelope
        self._described = source
        if not self.session.settings.create_tables:
            source = None
        self._database_columns = header or message.headers.get(CONNECT_COLUMNS_HEADER, b"")
        self.claim(lambda: self.evolution.first_columns(self._needs(header, source, self._typed(message, source, None).fields, later)))
        if self.has(message):
            return None
        if message.log not in self._checked_logs:
            self._check_restore(message)
        if source and (typed := self._typed(message, source, self.table.schema())) is not message:
            # Each such record would otherwise decode the rest of the batch again.
            message, fields, later = typed, typed.fields, lambda _: ()
        layout = self._layout
        unknown = () if self.session.settings.ignore_unknown_fields else fields.keys() - self._format.fields.keys()
        if not layout or layout[:2] != (self.table.metadata.current_schema_id, header) or layout[2] is not self._described or any(
                fields[name] is not None for name in unknown):
            self._followed = set()
            self._follow(header, source, fields, later)
        line, misfits = self._format.decode(message, later)
        if misfits and self.session.settings.ignore_unknown_fields:
            line, misfits = self._format.decode_known(message)
        elif misfits and (names := [misfit.column for misfit in misfits if self._may_widen(misfit, source, fields)]):
            self._follow(header, source, fields, later, names)
            self._followed |= set(names) - self._format.strict
            line, misfits = self._format.decode(message, later)
        self._format.check(message, misfits, self._key)
        if misfits := self._format.with_lost_texts(message, misfits):
            if missing := [name for misfit in misfits if (name := original_column(misfit.column)) not in self._format.fields]:
                self._follow(header, source, fields | dict.fromkeys(missing, ""), later)
                return Appender.prepare(self, message, later)
            line = with_originals(line, message, misfits)
            self._report_misfits(misfits)
        row_format = self._format
        return lambda: self._add(message, line, row_format)

    def _typed(self, message: Message, source: TableSchema | None, schema: Schema | None) -> Message:
        if not source or source.has_database_text or self.settings.columns or not may_have_untyped(message):
            return message
        return without_untyped(message, schema.as_struct() if schema else None, source, self.session.settings.infers_types)

    def _may_widen(self, misfit: Misfit, source: TableSchema | None, fields: dict[str, Any]) -> bool:
        """A struct can gain a member with any value."""
        name, kind = misfit.column, self._format.fields[misfit.column].field_type
        if name in self._format.inferred:
            return name not in self._followed and may_outgrow(kind, fields[name], misfit.is_rounded)
        return source is not None and (name not in self._followed or not (misfit.is_rounded or kind.is_primitive))

    def _inferred(self, names: Iterable[str], described: Collection[str]) -> frozenset[str]:
        if not self.session.settings.infers_types:
            return frozenset()
        return frozenset(name for name in names if name not in described and name not in self.settings.columns and not name.startswith(_ORIGINAL_PREFIX))

    def _other_columns(self, source: TableSchema | None) -> OtherColumns:
        """A list cannot identify a row, so an array in the key stays text."""
        names = tuple(name for name, kind in source.columns.items() if kind.kind == "other") if source else ()
        others = OtherColumns(names, self._database_columns.decode(errors="replace") if names else "", self._key)
        return others._replace(names=tuple(name for name, kind in others.closest_types().items() if name not in self._key or kind.kind != "list"))

    def _needs(self, header: bytes, source: TableSchema | None, fields: dict[str, Any], later: Later, misfits: Sequence[str] = ()) -> Needs:
        """A column keeps originals if a description or `infer_types` has typed it."""
        is_native = has_native_types(self.table.properties) if self.exists() else self.session.settings.native_types
        is_native = is_native and not self.session.settings.ignore_unknown_fields  # originals need columns
        described = described_types(source, is_native, self._key, self.has_narrow_numbers())
        closest = self._other_columns(source).closest_types() if is_native else {}
        described |= {name: kind_of(kind, has_database_text=True) for name, kind in closest.items()}
        lenient = (described.keys() - set(self._key)) | closest.keys()
        return Needs(fields, later, described, source_types(header), frozenset(lenient if is_native else ()), misfits,
                     self._inferred(fields, described), self._key)

    def _follow(self, header: bytes, source: TableSchema | None, fields: dict[str, Any], later: Later, misfits: Sequence[str] = ()) -> None:
        needs = self._needs(header, source, fields, later, misfits)
        self.evolution.follow(needs)
        lenient = (self._format.lenient - set(self._key)) | needs.lenient
        others = self._format.others
        if self._described and has_native_types(self.table.properties):
            others = self._other_columns(self._described)
            present = {field.name for field in self.table.schema().fields}
            lenient |= {name for name in others.names if original_column(name) in present}
        schema, old = self.table.schema(), self._format
        chosen = (field.name for field in schema.fields if field.doc == CHOSEN and field.field_type.is_primitive and str(field.field_type) != "string")
        inferred = self._inferred(chosen, {*needs.described, *self._key})
        if (old.schema.fields, old.lenient, old.others, old.inferred) != (schema.fields, lenient, others, inferred):
            self._format = RowFormat(schema, lenient, others, inferred)
        self._format.describe(needs.described)
        self._layout = (self.table.metadata.current_schema_id, header, self._described)

    def _report_misfits(self, misfits: Sequence[Misfit]) -> None:
        """Every row may be rounded, so that is not reported each time."""
        now = time.monotonic()
        for misfit in misfits:
            if not misfit.is_respelled and (not misfit.is_rounded or now >= self._reported.get(misfit.column, 0)):
                misfit.report(self.session.context, self.name)
                if misfit.is_rounded:
                    self._reported[misfit.column] = now + _REPORT_SECONDS

    def add_block(self, first: Message, rows: BlockRows) -> bool:
        """Takes the rows if all are new, have the description that the table followed last, and fit exactly."""
        if not self._is_claimed or self._attempts or self.has(first) or first.log not in self._checked_logs:
            return False
        source = read_table_schema(first.headers)
        if self._layout != (self.table.metadata.current_schema_id, first.headers.get(COLUMNS_HEADER, b""), source):
            return False
        if not (columns := self._format.decode_block(rows)):
            return False
        self._seal()
        self._add_sealed(columns, len(rows), self._format.schema)
        self.state.key = self._checked_key
        self.advance(dataclasses.replace(first, offset=rows.next_offset - 1))
        return True

    def _add_sealed(self, columns: dict[int, pa.Array], length: int, schema: Schema) -> None:
        self._sealed.append((columns, length, schema))
        self._sealed_bytes += size_of(columns)

    def _add(self, message: Message, line: bytes, row_format: RowFormat) -> None:
        if row_format is not self._open_format:
            self._seal()
            self._open_format = row_format
        self._rows.append(line)
        self.state.key = self._checked_key
        self._open_bytes += len(line) + _ROW_OVERHEAD + _CELL_BYTES * len(row_format.fields)
        self.advance(message)
        if self._open_bytes > _OPEN_BYTES_MAX:
            self._seal()

    def _seal(self) -> None:
        """Arrow's arrays take a fraction of the memory."""
        if self._rows:
            self._add_sealed(self._open_format.reader.read_any(self._rows), len(self._rows), self._open_format.schema)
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
