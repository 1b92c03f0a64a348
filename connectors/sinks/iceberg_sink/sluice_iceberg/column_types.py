# SPDX-License-Identifier: Apache-2.0
"""Chooses the Iceberg type of a new column. A `kind` is the name of a primitive type, or Iceberg's JSON for a nested one.

An undeclared object or array is JSON text, but an owner's struct, list or map column is filled field by field. MySQL's BIGINT UNSIGNED is a
decimal(20, 0), and a nanosecond time in a key is a string. In a mirror, a field that a transform adds becomes a column too. Times are not inferred
there, or inside a struct.
"""
import functools
import itertools
import json
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from pyiceberg import types
from pyiceberg.partitioning import PartitionSpec
from pyiceberg.schema import Schema, sanitize_column_names
from sluice import RecordError, table_schema
from sluice.headers import COLUMNS_HEADER
from sluice.mirror import Storage
from sluice.mirror.plain import infer_types

from .json_value import Number, to_text

COLUMNS_MAX = 2000
CHOSEN = "Type chosen by Sluice"  # the comment of a column that a later description may replace
_DECIMAL_DIGITS_MAX = 38
_SECOND_DIGITS_MAX = 6
_UNUSED_ID = 1 << 30  # the ids inside a kind start here; new_field and the catalog replace them
_OPEN_SCALE = 18  # of a decimal without a precision
_NARROW_SCALE = 9  # query engines add the scales of two factors, so with 18 a product overflows at 100
_DAY_US = 86_400_000_000
_FIRST_DAY, _LAST_DAY = -719_162, 2_932_896  # of the years 1 and 9999, which every query engine reads
# Iceberg's types, and what they hold.
PRIMITIVES = {
    "int": Storage("int32"), "long": Storage("int64"), **{name: Storage(name) for name in ("boolean", "float", "double", "string", "binary", "uuid")},
    "date": Storage("date", min=_FIRST_DAY, max=_LAST_DAY), "time": Storage("time", scale=_SECOND_DIGITS_MAX, min=0, max=_DAY_US - 1),
    **{name: Storage(name, scale=_SECOND_DIGITS_MAX, min=_FIRST_DAY * _DAY_US, max=(_LAST_DAY + 1) * _DAY_US - 1) for name in ("timestamp", "timestamptz")}}
# Every other type is stored as its text. So is a UUID, which several query engines lack.
_BY_SOURCE_KIND = {storage.kind: name for name, storage in PRIMITIVES.items()} | {"int16": "int", "uuid": "string"}
# The kinds that replace an inferred one when a later value needs them.
_WIDER = {"long": ("double", "decimal(38, 0)"), "decimal(38, 0)": ("double",), "date": ("timestamp", "timestamptz")}


@functools.lru_cache(maxsize=256)
def parse_type(name: str) -> types.IcebergType:
    if name.startswith("{"):
        field = {"id": 1, "name": "column", "required": False, "type": json.loads(name)}
        return types.NestedField.model_validate_json(json.dumps(field)).field_type
    return types.NestedField(1, "column", name).field_type


def _from_source(source: table_schema.Type, has_database_text: bool, is_native: bool, open_scale: int, ids: Iterator[int]) -> types.IcebergType:
    children = [_from_source(child, has_database_text, is_native, open_scale, ids) for child in source.children]
    if source.kind == "list":
        return types.ListType(next(ids), children[0], element_required=False)
    if source.kind == "map" and source.children[0].kind == "string":
        return types.MapType(next(ids), children[0], next(ids), children[1], value_required=False)
    if source.kind == "struct" and children and all(source.names) and len({name.lower() for name in source.names}) == len(children):
        return types.StructType(*(types.NestedField(next(ids), name, child) for name, child in zip(source.names, children, strict=True)))
    if source.kind == "decimal" and 0 < source.precision <= _DECIMAL_DIGITS_MAX:
        return types.DecimalType(source.precision, source.scale)
    if source.kind == "decimal" and not source.precision and not has_database_text:
        return types.DoubleType()  # any JSON number
    if source.kind == "decimal" and is_native:
        whole = source.precision - source.scale
        return types.DecimalType(_DECIMAL_DIGITS_MAX, min(source.scale, max(_OPEN_SCALE, _DECIMAL_DIGITS_MAX - whole)) if source.precision else open_scale)
    return parse_type(_BY_SOURCE_KIND.get(source.kind, "string") if is_native or source.scale <= _SECOND_DIGITS_MAX else "string")


@functools.lru_cache(maxsize=1024)
def kind_of(source: table_schema.Type, has_database_text: bool, is_native: bool = False, is_key: bool = False, is_narrow: bool = False) -> str:
    """With `is_native`, a number or time is never text, unless it is a key and declares more digits than Iceberg has."""
    is_native = is_native and (not is_key or source == table_schema.Type("decimal"))
    chosen = _from_source(source, has_database_text, is_native, _NARROW_SCALE if is_narrow else _OPEN_SCALE, itertools.count(_UNUSED_ID))
    return str(chosen if chosen.is_primitive else chosen.model_dump_json())


def described_types(table: table_schema.TableSchema | None, is_native: bool = False, key: Collection[str] = (), is_narrow: bool = False) -> dict[str, str]:
    if not table:
        return {}
    return {name: kind_of(source, table.has_database_text, is_native, name in key, is_narrow) for name, source in table.columns.items() if source.kind != "auto"}


@functools.lru_cache(maxsize=256)
def source_types(header: bytes) -> dict[str, str]:
    """The kinds for a header that lists a database's columns."""
    return described_types(table_schema.read_table_schema({COLUMNS_HEADER: header}))


def _renumbered(kind: types.IcebergType, ids: Iterator[int]) -> types.IcebergType:
    if isinstance(kind, types.ListType):
        return types.ListType(next(ids), _renumbered(kind.element_type, ids), element_required=False)
    if isinstance(kind, types.MapType):
        return types.MapType(next(ids), kind.key_type, next(ids), _renumbered(kind.value_type, ids), value_required=False)
    if isinstance(kind, types.StructType):
        return types.StructType(*(new_field(field.name, field.field_type, ids) for field in kind.fields))
    return kind


def new_field(name: str, kind: types.IcebergType, ids: Iterator[int]) -> types.NestedField:
    """An optional field. It and the fields inside it take their ids from `ids`."""
    return types.NestedField(next(ids), name, _renumbered(kind, ids))


def widened(old: types.IcebergType, wanted: types.IcebergType | None, values: list[Any], ids: Iterator[int]) -> types.IcebergType:
    """Evolves `old` towards `wanted` as far as Iceberg can without rewriting files. A struct also gains the members that only `values` have."""
    if isinstance(old, types.ListType):
        items = [item for value in values if isinstance(value, list) for item in value]
        element = widened(old.element_type, wanted.element_type if isinstance(wanted, types.ListType) else None, items, ids)
        return types.ListType(old.element_id, element, old.element_required)
    objects = [value for value in values if isinstance(value, dict)]
    if isinstance(old, types.MapType):
        items = [item for value in objects for item in value.values()]
        item_type = widened(old.value_type, wanted.value_type if isinstance(wanted, types.MapType) else None, items, ids)
        return types.MapType(old.key_id, old.key_type, old.value_id, item_type, old.value_required)
    if not isinstance(old, types.StructType):
        return wanted if wanted is not None and can_widen(old, wanted) else old
    members = {field.name: field.field_type for field in wanted.fields} if isinstance(wanted, types.StructType) else {}
    known = {field.name for field in old.fields}
    unknown = {name: item for value in objects for name, item in value.items() if item is not None and name not in known}
    inferred = dict(zip(unknown, map(parse_type, inferred_kinds(unknown.values())), strict=True))
    added = {name: kind for name, kind in (inferred | members).items() if name not in known}
    check_new_names(known, added)
    fields = [*old.fields, *(new_field(name, kind, ids) for name, kind in added.items())]
    return types.StructType(*(
        field.model_copy(update={"field_type": widened(field.field_type, members.get(field.name), [value.get(field.name) for value in objects], ids)})
        for field in fields))


def inferred_kinds(values: Collection[Any], finds_times: bool = False) -> list[str]:
    """Each call goes to the SDK's library. Iceberg has no JSON type and no unlimited decimal, so it gets text and doubles instead."""
    if not values:
        return []
    items = to_text([[] if isinstance(value, dict | list) else value for value in values]).encode(errors="replace")
    found = infer_types(items, finds_times=finds_times, fraction="double", nested="string")
    return [f"decimal({_DECIMAL_DIGITS_MAX}, 0)" if each.kind == "decimal" else _BY_SOURCE_KIND.get(each.kind, "string") for each in found]


def first_kind(value: Any, later_values: Iterable[Any], finds_times: bool) -> str:
    """The kind of a new column. A later fraction or time of day counts at once, which saves a rewrite of the table."""
    [kind] = inferred_kinds([value], finds_times)
    later = inferred_kinds([each for each in later_values if type(each) is type(value)], finds_times) if kind in _WIDER else []
    return next((each for each in later if each in _WIDER[kind] and not each.startswith("decimal")), kind)


def may_outgrow(old: types.IcebergType, value: Any, is_rounded: bool) -> bool:
    """A quick test of whether an inferred column may be widened for a value that does not fit."""
    return is_rounded if old == types.DateType() else isinstance(value, Number) and str(old) in _WIDER


def outgrown(old: types.IcebergType, value: Any) -> str | None:
    """The kind to which an inferred column must be widened for the value, if there is one."""
    [kind] = inferred_kinds([value], finds_times=True)
    return kind if kind in _WIDER.get(str(old), ()) else None


def can_widen(old: types.IcebergType, new: types.IcebergType) -> bool:
    if isinstance(old, types.DecimalType) and isinstance(new, types.DecimalType):
        return bool(old.scale == new.scale and old.precision < new.precision)
    return (str(old), str(new)) in (("int", "long"), ("float", "double"))


def replacement(old: types.IcebergType, described: types.IcebergType) -> types.IcebergType:
    """A type for the values of both. Whether it holds every stored number shows only when they are converted."""
    numbers = types.IntegerType, types.LongType, types.FloatType, types.DoubleType, types.DecimalType
    return described if isinstance(old, numbers) and isinstance(described, numbers) else types.StringType()


def checked_schema(fields: Collection[types.NestedField], specs: Iterable[PartitionSpec] = ()) -> Schema:
    """Iceberg needs one meaning for each name, also for `a.b` beside a struct `a`, and after a data file has escaped `a b` as `a_x20b`."""
    hint, ids = "Rename the field with a transform.", {field.name: field.field_id for field in fields}
    for partition in (partition for spec in specs for partition in spec.fields):
        if ids.get(partition.name, partition.source_id) != partition.source_id:
            raise RecordError("iceberg.column", f"{partition.name} cannot be the name of a column, because a partition field has it", hint=hint)
    try:
        schema = Schema(*fields)
        sanitize_column_names(schema)
    except ValueError as error:
        raise RecordError("iceberg.column", f"two columns would have the same name in Iceberg or in its files: {error}", hint=hint) from None
    return schema


def check_new_names(existing: Iterable[str], new: Iterable[str]) -> None:
    """Most query engines cannot open a table with two names that differ only in case."""
    known = {name.lower(): name for name in existing}
    for name in new:
        if not name or not name.isprintable():
            raise RecordError("iceberg.column", f"{name[:60]!a} cannot be the name of a column", hint="Rename the field with a transform.")
        if known.setdefault(name.lower(), name) != name:
            raise RecordError("iceberg.column", f"the field {name} differs from the column {known[name.lower()]} only in case",
                              hint="Rename the field with a transform.")
    if len(known) > COLUMNS_MAX:
        raise RecordError("iceberg.column", f"the table would have more than {COLUMNS_MAX} columns",
                          hint="Move fields with changing names into a nested object.")
