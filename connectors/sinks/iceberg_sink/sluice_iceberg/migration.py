# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Derives a mirror's schema from the columns of its source.

Checkpoint.layout holds the source table's id, and for each of its columns: its id or null, its name, the field id, and the type that it called for.
A column that the source does not describe, such as one that a transform adds, has the id "+NAME".
"""
import dataclasses
import itertools
from typing import Any

from pyiceberg.schema import Schema
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.types import NestedField
from sluice import FatalError

from .change_event import Change
from .column_types import can_widen, parse_type, source_types


@dataclasses.dataclass
class _Link:
    source_id: int | str | None
    name: str
    field_id: int
    kind: str


class Migration:
    """`wanted` has the type of each column. A truncate event removes all rows, so anything may change with it."""

    def __init__(self, metadata: TableMetadata, layout: dict[str, Any], change: Change, wanted: dict[str, str]) -> None:
        source, described, empties = change.table, source_types(change.columns), change.operation == "t"
        self.losses: list[str] = []  # reasons why the rows now differ from the source's
        self.is_untraced = False  # the columns have changed, and the source does not say how
        self.has_outdated_type = False
        self._empties = empties
        self._fields: dict[int, NestedField] = {field.field_id: field for field in metadata.schema().fields}
        self._new_ids = itertools.count(metadata.last_column_id + 1)
        self._pinned = {field.source_id for group in (*metadata.partition_specs, *metadata.sort_orders) for field in group.fields}
        self._pinned.update(metadata.schema().identifier_field_ids)
        old = [_Link(*entry) for entry in layout.get("columns", [])]
        ids = dict(zip(described, source.column_ids, strict=True)) if source.column_ids and len(source.column_ids) == len(described) else {}
        traced = bool(ids) and layout.get("table") == source.id and all(link.source_id is not None for link in old)
        unused: dict[Any, _Link] = {link.source_id if traced else link.name: link for link in old}
        columns = [(ids.get(name) if name in described else f"+{name}", (name, kind)) for name, kind in wanted.items()]
        matches = [unused.pop(source_id if traced else name, None) for source_id, (name, _) in columns]
        self.is_untraced = bool(old) and not traced and not empties and (bool(unused) or None in matches)
        links = []
        for link in unused.values():
            if traced or empties:
                self._drop(link)
            else:
                links.append(dataclasses.replace(link, source_id=None))
        linked = {link.field_id for link in old if link not in unused.values() or link.field_id not in self._pinned}
        self._unlinked = {field.name: field for field in self._fields.values() if field.field_id not in linked}
        links = [self._follow(link, source_id, name, kind) for link, (source_id, (name, kind)) in zip(matches, columns, strict=True)] + links
        self.layout = {"table": source.id, "columns": [list(dataclasses.astuple(link)) for link in links]}

    def schema(self, label: str) -> Schema:
        names = [field.name for field in self._fields.values()]
        if len(set(names)) != len(names):
            name = next(name for name in names if names.count(name) > 1)
            raise FatalError("iceberg.migration", f"the source now has a column {name}, but another column of table {label} has that name",
                             hint="Rename or drop that column, and restart the connector.")
        return Schema(*self._fields.values())

    def _drop(self, link: _Link) -> None:
        if link.field_id not in self._pinned:
            self._fields.pop(link.field_id, None)
        elif not self._empties:
            self.losses.append(f"the source dropped column {link.name}, which the table's partitioning, order or identifier needs")

    def _add(self, name: str, kind: str) -> int:
        field = NestedField(next(self._new_ids), name, parse_type(kind))
        self._fields[field.field_id] = field
        return int(field.field_id)

    def _follow(self, link: _Link | None, source_id: int | str | None, name: str, kind: str) -> _Link:
        if link and link.field_id not in self._fields:
            if not self._empties:
                self.losses.append(f"its column {link.name} was dropped")
            link = None
        if not link:
            own = self._unlinked.get(name)
            return _Link(source_id, name, own.field_id if own else self._add(name, kind), kind)
        field = self._fields[link.field_id]
        if name != link.name and field.name == link.name:
            field = self._fields[link.field_id] = field.model_copy(update={"name": name})
        new_type = parse_type(kind)
        if kind != link.kind and new_type != field.field_type and not can_widen(new_type, field.field_type):
            if can_widen(field.field_type, new_type):
                self._fields[link.field_id] = field.model_copy(update={"field_type": new_type})
            elif self._empties and link.field_id not in self._pinned:
                del self._fields[link.field_id]
                return _Link(source_id, name, self._add(field.name, kind), kind)
            else:
                self.losses.append(f"column {name} is now {kind} at the source, and Iceberg cannot convert it from {field.field_type}")
                kind, self.has_outdated_type = link.kind, True
        return _Link(source_id, name, link.field_id, kind)
