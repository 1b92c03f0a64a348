# SPDX-License-Identifier: Apache-2.0
"""Derives a table's partition spec from `partition_by`."""
from collections.abc import Sequence

from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import parse_transform

_FIRST_FIELD_ID = 1000

Term = tuple[int, str]  # a column's field id, and Iceberg's name of a transform


def terms_of(spec: PartitionSpec) -> list[Term]:
    return [(field.source_id, str(field.transform)) for field in spec.fields if str(field.transform) != "void"]


def resolve(schema: Schema, partitions: Sequence[tuple[str, str]]) -> tuple[list[Term], list[str]]:
    """Returns the terms that the schema allows, and the reason for each one that it does not."""
    columns = {field.name: field for field in schema.fields}
    terms, problems = [], []
    for transform, name in partitions:
        if name not in columns:
            problems.append(f"it has no column {name}")
        elif not columns[name].field_type.is_primitive or not parse_transform(transform).can_transform(columns[name].field_type):
            problems.append(f"{transform} does not apply to its column {name} ({columns[name].field_type})")
        else:
            terms.append((columns[name].field_id, transform))
    return terms, problems


def new_spec(schema: Schema, terms: Sequence[Term], earlier: Sequence[PartitionSpec] = (), last_field_id: int | None = None) -> PartitionSpec:
    """A field that an earlier spec has keeps its id and name, as Iceberg requires."""
    known = {(field.source_id, str(field.transform)): field for spec in earlier for field in spec.fields}
    field_id = max([_FIRST_FIELD_ID - 1, last_field_id or 0, *(field.field_id for field in known.values())])
    for source_id, transform in terms:
        if (source_id, transform) in known:
            continue
        field_id += 1
        name = column = schema.find_field(source_id).name
        if transform != "identity":
            name += "_" + transform.partition("[")[0]
        if name in {field.name for field in known.values()} or (name != column and name in schema.column_names):
            name += f"_{field_id}"
        known[source_id, transform] = PartitionField(source_id, field_id, parse_transform(transform), name)
    return PartitionSpec(*(known[term] for term in dict.fromkeys(terms)), spec_id=max((spec.spec_id + 1 for spec in earlier), default=0))
