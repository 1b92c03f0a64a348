# SPDX-License-Identifier: Apache-2.0
"""Splits rows by partition, in one pass. pyiceberg filters all rows once per partition, and fails for NaN, UUIDs and two transforms of one column."""
import array
import dataclasses
import functools
from collections.abc import Callable, Iterator
from typing import Any, cast

import pyarrow as pa
import pyarrow.compute as pc
from pyiceberg.manifest import DataFile
from pyiceberg.partitioning import PartitionField, PartitionKey, PartitionSpec
from pyiceberg.schema import Accessor, Schema
from pyiceberg.table import Table
from pyiceberg.transforms import TruncateTransform
from pyiceberg.typedef import Record

from .arrays import storage_of

_SLICE_ROWS = 65536
_DIRECTORY_MAX = 100  # S3 limits the length of a key, and MinIO that of each part. Only the manifest says which partition a file is in.
_BITS = {"int": 32, "long": 64}


@dataclasses.dataclass
class Partition:
    """Takes the place of pyiceberg's PartitionKey."""

    partition: Record
    path: str

    def to_path(self) -> str:
        return self.path


def _partition(record: Record, spec: PartitionSpec, schema: Schema) -> PartitionKey:
    return cast(PartitionKey, Partition(record, "/".join(part[:_DIRECTORY_MAX] for part in spec.partition_to_path(record, schema).split("/"))))


def partition_of(table: Table, file: DataFile) -> PartitionKey | None:
    spec = table.specs()[file.spec_id]
    return _partition(file.partition, spec, table.schema()) if spec.fields else None


def _transform(field: PartitionField, schema: Schema) -> Callable[[Any], Any]:
    kind = schema.find_type(field.source_id)
    transform: Callable[[Any], Any] = field.transform.transform(kind)
    if not isinstance(field.transform, TruncateTransform) or str(kind) not in _BITS:
        return transform
    half = 1 << _BITS[str(kind)] - 1
    return lambda value: (transform(value) + half) % (2 * half) - half  # the smallest integers wrap around, as they do in Java


def _source(rows: pa.Table, field: PartitionField, schema: Schema) -> pa.ChunkedArray:
    """The source may be a member of a struct."""
    positions = []
    accessor: Accessor | None = schema.accessor_for_field(field.source_id)
    while accessor:
        positions.append(accessor.position)
        accessor = accessor.inner
    return functools.reduce(lambda column, position: pc.struct_field(column, [position]), positions[1:], rows.column(positions[0]))


def split(rows: pa.Table, spec: PartitionSpec, schema: Schema) -> Iterator[tuple[PartitionKey | None, pa.Table]]:
    if not spec.fields:
        yield None, rows
        return
    sources = [(_source(rows, field, schema), _transform(field, schema)) for field in spec.fields]
    groups: dict[str, tuple[tuple[Any, ...], array.array[int]]] = {}
    for start in range(0, len(rows), _SLICE_ROWS):
        columns = [[None if value is None else transform(value) for value in storage_of(source.slice(start, _SLICE_ROWS)).to_pylist()]
                   for source, transform in sources]
        for number, values in enumerate(zip(*columns, strict=True), start):
            if (text := repr(values)) not in groups:  # as text, NaN equals itself and -0.0 differs from 0.0
                groups[text] = (values, array.array("q"))
            groups[text][1].append(number)
    rows = rows.combine_chunks()  # take() would do it once per partition
    for values, numbers in groups.values():
        record = Record(*values)
        yield _partition(record, spec, schema), rows.take(pa.array(numbers, pa.int64()))
