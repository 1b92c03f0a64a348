# SPDX-License-Identifier: Apache-2.0
"""Turns JSON records into a typed Arrow table, for a sink whose library takes one. It needs pyarrow."""
import importlib
import itertools
import json
from collections.abc import Iterable, Sequence
from typing import Any

from .context import Context
from .errors import RecordError
from .exact_json import to_json
from .headers import COLUMNS_HEADER
from .mirror.plain import OtherColumns, RowDecoder, infer_types, original_column
from .mirror.values import Storage, StoredColumn, loader
from .records import SinkRecord
from .table_schema import Type, read_table_schema

pa = importlib.import_module("pyarrow")

_COLUMNS_MAX = 2000
_DIGITS_MAX = 38
_OPEN_SCALE = 9
_DAY_US = 86_400_000_000
_DAYS = (-719_162, 2_932_896)  # the years 1 to 9999, which every query engine reads
_MICROSECONDS = (_DAYS[0] * _DAY_US, (_DAYS[1] + 1) * _DAY_US - 1)
_RANGES = {"date": _DAYS, "timestamp": _MICROSECONDS, "timestamptz": _MICROSECONDS}
_TYPES = {"boolean": pa.bool_(), "int16": pa.int16(), "int32": pa.int32(), "int64": pa.int64(), "float": pa.float32(), "double": pa.float64(),
          "string": pa.string(), "binary": pa.binary(), "date": pa.date32(), "timestamp": pa.timestamp("us"), "timestamptz": pa.timestamp("us", "UTC")}
_KINDS = {arrow: kind for kind, arrow in _TYPES.items()}
_NEVER_ROUNDED = ("int16", "int32", "int64", "date")


def _described_type(kind: Type, has_database_text: bool) -> Any:
    children = [_described_type(child, has_database_text) for child in kind.children]
    if kind.kind == "list":
        return pa.list_(children[0])
    if kind.kind == "struct" and children and len({name.lower() for name in kind.names if name}) == len(children):
        return pa.struct(zip(kind.names, children, strict=True))
    if kind.kind == "decimal" and 0 < kind.precision <= _DIGITS_MAX:
        return pa.decimal128(kind.precision, kind.scale)
    if kind.kind == "decimal":
        return pa.decimal128(_DIGITS_MAX, _OPEN_SCALE) if has_database_text or kind.precision else pa.float64()
    return _TYPES.get(kind.kind, pa.string())


def _inferred_type(values: Iterable[object]) -> Any:
    items = to_json([[] if isinstance(value, dict | list) else value for value in values if value is not None])
    kinds = {found.kind for found in infer_types(items, fraction="double", nested="string")}
    if kinds <= {"int64", "decimal", "double"} and kinds != {"int64"}:
        return pa.float64() if "double" in kinds else pa.decimal128(_DIGITS_MAX, 0)
    return _TYPES.get(kinds.pop(), pa.string()) if len(kinds) == 1 else pa.string()


def _storage(arrow: Any) -> Storage:
    if pa.types.is_decimal(arrow):
        return Storage("decimal", arrow.precision, arrow.scale)
    if pa.types.is_map(arrow):
        return Storage("map", children=(_storage(arrow.key_type), _storage(arrow.item_type)))
    if pa.types.is_list(arrow):
        return Storage("list", children=(_storage(arrow.value_type),))
    if pa.types.is_struct(arrow):
        return Storage("struct", children=tuple(_storage(field.type) for field in arrow), names=tuple(field.name for field in arrow))
    if pa.types.is_int8(arrow):
        return Storage("int16", min=-128, max=127)
    kind = _KINDS.get(arrow, "auto")
    least, most = _RANGES.get(kind, (None, None))
    return Storage(kind, scale=6 if pa.types.is_timestamp(arrow) else 0, min=least, max=most)


def _with_column(schema: Any, name: str, arrow: Any) -> Any:
    hint = "rename or delete the field with a transform"
    if not name or not name.isprintable():
        raise RecordError("record.invalid_payload", f"{name[:60]!a} cannot be the name of a column", hint=hint)
    if name.lower() in map(str.lower, schema.names):
        raise RecordError("record.invalid_payload", f"the field {name} differs from a column only in case", hint=hint)
    if len(schema) >= _COLUMNS_MAX:
        raise RecordError("record.invalid_payload", f"with the field {name}, the table would have more than {_COLUMNS_MAX} columns", hint=hint)
    return schema.append(pa.field(name, arrow))


def _described_columns(record: SinkRecord) -> tuple[dict[str, Any], OtherColumns]:
    headers = dict(record.headers)
    table = read_table_schema(headers)
    if not table:
        return {}, OtherColumns()
    others = OtherColumns(tuple(name for name, kind in table.columns.items() if kind.kind == "other"), headers.get(COLUMNS_HEADER, b"").decode(errors="replace"))
    kinds = {**table.columns, **others.closest_types()}
    return {name: _described_type(kind, table.has_database_text) for name, kind in kinds.items() if kind.kind != "auto"}, others


def _misfit(field: Any, text: str) -> RecordError:
    return RecordError("record.invalid_payload", f"{text[:60]} does not fit the column {field.name} ({field.type})",
                       hint="convert the field with a transform, or give the column another type")


def _array(field: Any, rows: Sequence[dict[str, Any]]) -> Any:
    load = loader(_storage(field.type))
    array = pa.array([None if (value := row.get(field.name)) is None else load(value) for row in rows], field.type)
    if array.null_count and not field.nullable:
        raise _misfit(field, "null")
    return array


def _rows_of_one_description(records: Sequence[SinkRecord], schema: Any, context: Context, table: str) -> Any:
    objects = [record.json() for record in records]
    if not all(isinstance(each, dict) for each in objects):
        raise RecordError("record.invalid_payload", "the payload is not a JSON object")
    described, others = _described_columns(records[0])
    known = set(schema.names)
    for name in described | {name: None for each in objects for name, value in each.items() if value is not None}:
        if name not in known:
            schema = _with_column(schema, name, described[name] if name in described else _inferred_type(each.get(name) for each in objects))
    if not schema.names:
        raise RecordError("record.invalid_payload", "the record has no value, and the table has no column yet")
    columns = [StoredColumn(field.name, _storage(field.type), is_inferred=described.get(field.name) != field.type) for field in schema]
    lines, misfits = RowDecoder(columns, others).decode([record.payload or b"" for record in records])
    if b"" in lines:
        raise RecordError("record.invalid_payload", "the payload is nested too deeply, or is not valid Unicode")
    rows = json.loads(b"[%s]" % b",".join(lines))
    for index, misfit in ((index, misfit) for index, found in misfits.items() for misfit in found):
        field, original = schema.field(misfit.column), original_column(misfit.column)
        if not misfit.is_respelled and (not misfit.is_rounded or _storage(field.type).kind in _NEVER_ROUNDED):
            raise _misfit(field, misfit.original)
        if original not in schema.names:
            schema = _with_column(schema, original, pa.string())
        if schema.field(original).type != pa.string():
            raise _misfit(field, misfit.original)
        rows[index].setdefault(original, misfit.original)
    result = pa.table([_array(field, rows) for field in schema], schema=schema)
    for misfit in {misfit._replace(original="") for found in misfits.values() for misfit in found}:
        misfit.report(context, table)
    return result


def arrow_table(records: Sequence[SinkRecord], schema: Any, context: Context, table: str) -> Any:
    """Returns the records with the columns of the Arrow `schema`, followed by a described or inferred column for each new field.

    A value that loses fraction digits or its spelling keeps its text in an extra column, and the status names `table`. Any other value that
    does not fit raises RecordError.
    """
    pieces = []
    for _, run in itertools.groupby(records, lambda record: read_table_schema(dict(record.headers))):
        pieces.append(_rows_of_one_description(list(run), schema, context, table))
        schema = pieces[-1].schema
    return pa.concat_tables(pieces, promote_options="default")
