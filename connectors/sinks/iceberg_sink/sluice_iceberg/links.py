# SPDX-License-Identifier: Apache-2.0
"""Links the columns of a source table to the fields of its copy, and derives the copy's next schema.

Checkpoint.layout["columns"] holds for each column: its origin, its name at the source, the field id, and the type that it called for.
The origin is "+NAME" if the source does not describe the column, as when a transform adds it. Version 0.2 stored the source's column id there.
"""
import dataclasses
import itertools
from collections.abc import Collection
from typing import Any

from pyiceberg.schema import Schema
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.types import DecimalType, NestedField, StringType
from sluice import TransientError
from sluice.mirror import VALUES_LOST

from .column_types import can_widen, check_new_names, checked_schema, new_field, parse_type, widened


@dataclasses.dataclass
class Link:
    origin: int | str | None
    name: str
    field_id: int
    kind: str


@dataclasses.dataclass(frozen=True)
class Wanted:
    name: str
    kind: str
    is_declared: bool  # in the setting `columns`
    is_described: bool = True  # by the source
    is_native: bool = False


def pinned_fields(metadata: TableMetadata) -> set[int]:
    """The ids of the fields that cannot be dropped."""
    sources = {field.source_id for spec in metadata.partition_specs for field in spec.fields}
    sources |= {field.source_id for order in metadata.sort_orders for field in order.fields}
    return sources.union(metadata.schema().identifier_field_ids)


class Links:
    """Without `may_alter`, the table's owner changes its schema, so columns are matched by name."""

    def __init__(self, metadata: TableMetadata, layout: dict[str, Any], may_alter: bool) -> None:
        self._layout, self._may_alter = layout, may_alter
        self.fields: dict[int, NestedField] = {field.field_id: field for field in metadata.schema().fields}
        self._new_ids = itertools.count(metadata.last_column_id + 1)
        self._pinned, self._specs = pinned_fields(metadata), metadata.partition_specs
        links = [Link(*entry) for entry in layout.get("columns", [])]
        self.lost = [link.name for link in links if link.field_id not in self.fields and may_alter]  # somebody has dropped their fields
        self.links = {link.name: link for link in links if link.field_id in self.fields and (may_alter or self.fields[link.field_id].name == link.name)}

    def layout(self) -> dict[str, Any]:
        return self._layout | {"columns": [list(dataclasses.astuple(link)) for link in self.links.values()]}

    def schema(self) -> Schema:
        return checked_schema(self.fields.values(), self._specs)

    def unlinked(self) -> dict[str, NestedField]:
        linked = {link.field_id for link in self.links.values()}
        return {field.name: field for field in self.fields.values() if field.field_id not in linked}

    def by_source_name(self) -> dict[str, NestedField]:
        """The table's owner may have renamed a field."""
        return self.unlinked() | {name: self.fields[link.field_id] for name, link in self.links.items()}

    def follow(self, wanted: Wanted, is_empty: bool, other: "Links | None" = None) -> None:
        """Adds, links or retypes the column. A new field shares its id with the same column of `other`."""
        if link := self.links.get(wanted.name):
            if wanted.kind != link.kind and self._may_alter and (wanted.is_described or wanted.is_declared):
                self._retype(link, wanted, is_empty)
            return
        field = self.unlinked().get(wanted.name)
        if not field:
            if not self._may_alter:
                raise TransientError("iceberg.migration", f"the table has no column {wanted.name}", hint="Add it, or set `create_tables`.")
            check_new_names((field.name for field in self.fields.values()), [wanted.name])
            self._check_free(wanted.name)
            twin = other.links.get(wanted.name) if other else None
            if other and twin and twin.kind == wanted.kind and twin.field_id not in self.fields:
                field = other.fields[twin.field_id]
            else:
                field = new_field(wanted.name, parse_type(wanted.kind), self._new_ids)
            self.fields[field.field_id] = field
        self.links[wanted.name] = Link(None if wanted.is_described else f"+{wanted.name}", wanted.name, field.field_id, wanted.kind)

    def keep_only(self, described: Collection[str]) -> None:
        """For an empty table."""
        for link in list(self.links.values()):
            if link.name not in described and not isinstance(link.origin, str):
                self.drop(link.name, is_empty=True)

    def drop(self, name: str, is_empty: bool) -> None:
        field = self.by_source_name().get(name)
        if field and field.field_id not in self._pinned:
            del self.fields[field.field_id]
        elif field and not is_empty:
            raise TransientError(VALUES_LOST, f"the source dropped column {name}, which the table's partitioning, order or identifier needs")
        self.links.pop(name, None)

    def rename(self, old: str, wanted: Wanted) -> None:
        if not (field := self.by_source_name().get(old)):
            return
        if field.name == old:
            self._check_free(wanted.name)
            self.fields[field.field_id] = field.model_copy(update={"name": wanted.name})
        link = self.links.pop(old, None) or Link(None, old, field.field_id, wanted.kind)
        self.links[wanted.name] = dataclasses.replace(link, name=wanted.name)

    def _check_free(self, name: str) -> None:
        if any(field.name == name for field in self.fields.values()):
            raise TransientError("iceberg.migration", f"the source now has a column {name}, but another column of the table has that name",
                                 hint="Rename or drop that column.")

    def _retype(self, link: Link, wanted: Wanted, is_empty: bool) -> None:
        field, kind = self.fields[link.field_id], parse_type(wanted.kind)
        # Version 0.2 stored arrays, times and some decimals as text.
        was_text = not kind.is_primitive or wanted.kind == "time" or (isinstance(kind, DecimalType) and isinstance(link.origin, int))
        stays_text = was_text and not wanted.is_declared and not wanted.is_native and (link.kind == "string" or field.field_type == StringType())
        wider = widened(field.field_type, kind, [], self._new_ids)
        if stays_text or can_widen(kind, field.field_type):
            pass
        elif str(wider) == str(kind):
            self.fields[link.field_id] = field.model_copy(update={"field_type": wider})
        elif link.field_id in self._pinned:
            raise TransientError("iceberg.migration", f"column {link.name} is now {kind}, but the table's partitioning, order or identifier needs "
                                 f"{field.field_type}", hint="Drop the table, or give the column its old type in `columns`.")
        elif is_empty:
            successor = new_field(field.name, kind, self._new_ids)
            self.fields = {new.field_id: new for old in self.fields.values() for new in [successor if old is field else old]}
            link.field_id = successor.field_id
        else:
            raise TransientError(VALUES_LOST, f"column {link.name} is now {kind}, and Iceberg cannot convert it from {field.field_type}",
                                 hint="A snapshot replaces the column.")
        link.kind = wanted.kind
