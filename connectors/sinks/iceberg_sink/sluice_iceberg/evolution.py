# SPDX-License-Identifier: Apache-2.0
"""Gives the SDK's column planner the types of a record and Iceberg's limits, and carries out its steps. It serves `append` and `upsert` mode."""
import dataclasses
import itertools
from collections.abc import Collection, Iterator
from typing import Any

from pyiceberg.schema import Schema
from pyiceberg.types import DoubleType, IcebergType, NestedField, StringType
from sluice import RecordError
from sluice.mirror.plain import plan_columns
from sluice.table_schema import Type

from .column_types import CHOSEN, can_widen, check_new_names, checked_schema, first_kind, kind_of, new_field, outgrown, parse_type, replacement, widened
from .message import Later
from .retype import obstacle, retype
from .table_settings import why_unasked
from .target import Target
from .values import Column, fits, storage_for

_INFERRED_ROWS = 1000


@dataclasses.dataclass
class Needs:
    """What one record asks of its table."""

    fields: dict[str, Any]
    later: Later
    described: dict[str, str]  # the kinds; existing columns follow them only to take a value that does not fit
    binding: Collection[str]  # the described columns that always follow, because a database has declared them
    lenient: frozenset[str]  # the columns that keep originals, so that no value affects their types
    misfits: Collection[str] = ()
    inferred: frozenset[str] = frozenset()  # the fields that `infer_types` applies to
    key: Collection[str] = ()


def _common(old: IcebergType, wanted: IcebergType, common: Type | None) -> IcebergType:
    """Never text. If only an unlimited decimal holds both types, the rewrite shows whether the wanted one will do."""
    if common is None or common.children or common.kind == storage_for(old).kind != "decimal":
        return old
    if can_widen(old, wanted) or common == Type("decimal"):
        return old if old == DoubleType() else wanted
    return parse_type(kind_of(common, True))


class Evolution:
    def __init__(self, target: Target) -> None:
        self._target = target
        self._declared = target.settings.columns
        self._may_alter = target.session.settings.create_tables
        self._refused: dict[tuple[str, str], str] = {}  # why a column cannot have a type, by both names
        self.rewrites = 0  # how often a column was replaced

    def first_columns(self, needs: Needs) -> dict[str, str]:
        if not (columns := self._new_kinds((), needs) | self._declared):
            raise RecordError("iceberg.column", f"the record has no value from which to create table {self._target.label}")
        return columns

    def obstacle(self, field: NestedField, kind: IcebergType) -> str:
        if not self._may_alter:
            return f"it is {field.field_type} and `create_tables` is off"
        if can_widen(field.field_type, kind):
            return ""
        unasked = why_unasked(self._target, f"columns.{field.name}") if field.name in self._declared else ""
        return self._refused.get((field.name, str(kind))) or obstacle(self._target.table, field, kind) or unasked

    def follow(self, needs: Needs) -> None:
        target = self._target
        if target.session.settings.ignore_unknown_fields:
            return
        if self._may_alter:  # otherwise alter() only looks for a column that somebody has added
            schema, rewrites = self._plan(needs)
            for name, kind in rewrites.items():
                self._rewrite(name, kind)
            if not rewrites and schema.fields == target.table.schema().fields:
                return
        target.alter(lambda _: self._plan(needs)[0])

    def _rewrite(self, name: str, kind: IcebergType) -> None:
        self._target.commit()
        try:
            retype(self._target, name, kind)
            self.rewrites += 1
        except RecordError as error:
            self._refused[name, str(kind)] = f"the stored value {error.text}"

    def _new_kinds(self, known: Collection[str], needs: Needs) -> dict[str, str]:
        new, keeping = {}, set(needs.lenient)
        for name, value in needs.fields.items():
            kind = self._declared.get(name) or needs.described.get(name)
            if name in known or (value is None and not kind):
                continue
            # A first value that the type would reject, such as a time without a zone, is better off with the inferred type.
            if not kind or not (name in self._declared or name in needs.lenient or "struct" in kind or fits(parse_type(kind), value)):
                kind = self._inferred_kind(name, needs)
            if name in needs.inferred and name not in needs.key and kind != "string":
                keeping.add(name)
            new[name] = kind
        check_new_names(known, new)
        for name, kind in new.items():  # a record that is rejected for a new field adds no column
            if name not in keeping:
                Column(NestedField(1, name, widened(parse_type(kind), None, [needs.fields[name]], itertools.count(2)))).convert(needs.fields[name])
        return new

    @staticmethod
    def _inferred_kind(name: str, needs: Needs) -> str:
        """A key cannot be rounded, so it is a time only if the first value fits."""
        value = needs.fields[name]
        kind = first_kind(value, (other.fields.get(name) for other in needs.later(_INFERRED_ROWS)), name in needs.inferred)
        return "string" if name in needs.key and kind.startswith(("date", "timestamp")) and not fits(parse_type(kind), value) else kind

    def _plan(self, needs: Needs) -> tuple[Schema, dict[str, IcebergType]]:
        """Returns the schema that Iceberg can evolve to, and the types that need a rewrite instead."""
        table = self._target.table
        fields, ids = {field.name: field for field in table.schema().fields}, itertools.count(table.metadata.last_column_id + 1)
        kinds = {name: kind for name, kind in needs.described.items() if name in needs.binding or name in needs.misfits} | self._declared
        kinds |= {name: kind for name in needs.inferred.intersection(needs.misfits, fields)
                  if (kind := outgrown(fields[name].field_type, needs.fields[name]))}
        wanted = {name: parse_type(kind) for name, kind in ({name: kinds[name] for name in fields if name in kinds} | self._new_kinds(fields, needs)).items()}
        rewrites: dict[str, IcebergType] = {}

        def widen(name: str, common: Type | None) -> Type:
            if (kind := self._rewritten(fields[name], wanted[name], common, needs)) is not None:
                rewrites[name] = kind
            wanted[name] = self._evolved(fields[name], wanted[name], needs, ids)
            return storage_for(wanted[name])

        found = {name: storage_for(field.field_type) for name, field in fields.items() if name in wanted}
        for name, adds, is_refused in plan_columns({name: storage_for(kind) for name, kind in wanted.items()}, found, self._may_alter, widen):
            if not adds:
                fields[name] = fields[name].model_copy(update={"field_type": wanted[name]})
            elif not is_refused:
                fields[name] = new_field(name, wanted[name], ids).model_copy(update={"doc": None if name in self._declared else CHOSEN})
            elif needs.fields[name] is not None:
                raise RecordError("iceberg.column", f"table {self._target.label} has no column {name}", hint="Add it, or set `create_tables`.")
        is_same = tuple(fields.values()) == table.schema().fields
        return table.schema() if is_same else checked_schema(fields.values(), table.metadata.partition_specs), rewrites

    def _rewritten(self, field: NestedField, wanted: IcebergType, common: Type | None, needs: Needs) -> IcebergType | None:
        """A column gets its declared type. One whose type the sink chose follows the description or the inference, if a value needs that."""
        name, old, kind = field.name, field.field_type, wanted
        if name not in self._declared:
            if field.doc != CHOSEN or name not in needs.misfits or old == StringType():
                return None
            if name in needs.lenient:
                kind = _common(old, wanted, common)
            elif name not in needs.inferred:
                kind = replacement(old, wanted) if fits(wanted, needs.fields[name]) else old
        return None if kind == old or can_widen(old, wanted) or self.obstacle(field, kind) else kind

    def _evolved(self, field: NestedField, wanted: IcebergType, needs: Needs, ids: Iterator[int]) -> IcebergType:
        if field.name in self._declared or field.name in needs.binding:
            return widened(field.field_type, wanted, [], ids)
        wider = widened(field.field_type, wanted, [needs.fields[field.name]], ids)
        return wider if field.name in needs.lenient or fits(wider, needs.fields[field.name]) else field.field_type
