# SPDX-License-Identifier: Apache-2.0
"""Gives a column a type that Iceberg cannot evolve to, such as double for long. One commit replaces the column and every data file.

The column gets a new field id. A mirror takes a new snapshot instead. The sink widens a column by itself only if it has the comment "Type chosen by
Sluice" and `columns` does not list it.
"""
import contextlib
import copy

import pyarrow as pa
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.table.update import SetCurrentSchemaUpdate
from pyiceberg.types import DateType, IcebergType, NestedField, TimestampType, TimestamptzType
from sluice import RecordError

from .arrays import storage_of, to_columns, to_table
from .column_types import CHOSEN, can_widen
from .data_files import FileWriter, read_file
from .links import pinned_fields
from .manifests import plan_files
from .snapshot import FileChanges
from .stored_rows import spell
from .target import Target
from .values import Column


def obstacle(table: Table, field: NestedField, kind: IcebergType) -> str:
    """Why the field cannot be replaced, as far as the table's definition tells."""
    if not field.field_type.is_primitive or can_widen(kind, field.field_type):
        return f"it is {field.field_type}"
    if field.field_id in pinned_fields(table.metadata):
        return f"the table's partitioning, order or identifier needs it as {field.field_type}"
    return ""


def converted(values: pa.ChunkedArray, old: NestedField, new: NestedField) -> pa.Array:
    """Each value is converted as if a record had brought it. Raises RecordError if one would change."""
    column = Column(new)
    midnight = "T00:00:00Z" if old.field_type == DateType() and isinstance(new.field_type, TimestampType | TimestamptzType) else ""
    texts = (spell(old.field_type, stored) for stored in storage_of(values).to_pylist())
    rows = [{column.id: value} for value in column.convert_all(text + midnight if midnight and text else text for text in texts)]
    return to_columns(rows, Schema(new))[column.id]


def _with_schema(table: Table, schema: Schema) -> Table:
    """A view for writing files. The catalog gets the schema only if all values fit."""
    schema = Schema(*schema.fields, schema_id=max(table.schemas()) + 1)
    view = copy.copy(table)
    view.metadata = table.metadata.model_copy(update={"schemas": [*table.metadata.schemas, schema], "current_schema_id": schema.schema_id})
    return view


def _rewrite(target: Target, schema: Schema) -> FileChanges:
    table, old = target.table, target.table.schema()
    writer = FileWriter(_with_schema(table, schema))
    try:
        for piece in (piece for task in plan_files(table) for piece in read_file(table, task, old)):
            target.session.context.raise_if_cancelled()
            columns = {after.field_id: values if before.field_id == after.field_id else converted(values, before, after)
                       for before, after, values in zip(old.fields, schema.fields, piece.columns, strict=True)}
            writer.add(to_table(columns, len(piece), schema))
    except RecordError:
        for file in writer.finish():
            with contextlib.suppress(OSError):
                table.io.delete(file.file_path)
        raise
    return FileChanges(writer.finish(), removes_all=True)


def retype(target: Target, name: str, kind: IcebergType) -> None:
    """The target's buffer must be empty. Raises RecordError, and changes nothing, if a stored value does not fit its new type."""

    def attempt() -> None:
        target.refresh()
        table = target.table
        fields = table.schema().fields
        if not any(field.name == name and field.field_type != kind for field in fields):  # an earlier attempt has succeeded
            return
        new = {"field_id": table.metadata.last_column_id + 1, "field_type": kind}
        if name in target.settings.columns and any(field.name == name and field.doc == CHOSEN for field in fields):
            new["doc"] = None
        schema = Schema(*(field.model_copy(update=new) if field.name == name else field for field in fields))
        changes = _rewrite(target, schema)
        # The catalog chooses the schema's id, which the snapshot must name.
        head = table.metadata.current_snapshot_id
        target.session.lake.commit(table, target.requirements(), target.find_schema(schema)[1])
        if table.metadata.current_snapshot_id != head:
            raise CommitFailedException("another writer has committed since the files were rewritten")
        schema_id, _ = target.find_schema(schema)
        target.send_snapshot(changes, [], schema_id, [SetCurrentSchemaUpdate(schema_id=schema_id)])

    target.retry(attempt)
