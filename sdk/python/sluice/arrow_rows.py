# SPDX-License-Identifier: Apache-2.0
"""Turns JSON records into a typed Arrow table, for a sink whose library takes one. It needs pyarrow."""
import importlib
import itertools
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any, NamedTuple

from .context import Context
from .errors import RecordError
from .exact_json import load_each, to_json
from .headers import COLUMNS_HEADER
from .mirror.plain import Misfit, OtherColumns, RowDecoder, infer_types, original_column
from .mirror.values import Storage, StoredColumn, loader
from .records import SinkRecord
from .table_schema import Type, read_table_schema

pa = importlib.import_module("pyarrow")

_COLUMNS_MAX = 2000
_DIGITS_MAX = 38
_OPEN_SCALE = 9
_INTEGER_DIGITS = {8: 3, 16: 5, 32: 10, 64: 19}
_DAY_US = 86_400_000_000
_DAYS = (-719_162, 2_932_896)  # the years 1 to 9999, which every query engine reads
_MICROSECONDS = (_DAYS[0] * _DAY_US, (_DAYS[1] + 1) * _DAY_US - 1)
_RANGES = {"date": _DAYS, "timestamp": _MICROSECONDS, "timestamptz": _MICROSECONDS}
_TYPES = {"boolean": pa.bool_(), "int16": pa.int16(), "int32": pa.int32(), "int64": pa.int64(), "float": pa.float32(), "double": pa.float64(),
          "string": pa.string(), "binary": pa.binary(), "date": pa.date32(), "timestamp": pa.timestamp("us"), "timestamptz": pa.timestamp("us", "UTC")}
_KINDS = {arrow: kind for kind, arrow in _TYPES.items()}
_NEVER_ROUNDED = ("int16", "int32", "int64", "date")


class _Target(NamedTuple):
    context: Context
    name: str
    computed: frozenset[str]  # in lower case
    may_widen: Callable[[str, Any], bool]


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


def _digits(arrow: Any) -> tuple[int, int] | None:
    """The digits before and after the point of an exact number."""
    if pa.types.is_integer(arrow):
        return _INTEGER_DIGITS[arrow.bit_width], 0
    return (arrow.precision - arrow.scale, arrow.scale) if pa.types.is_decimal(arrow) else None


def wider_types(present: Any, needed: Any) -> list[Any]:
    """The Arrow types, best first, to which a column can change to take values of the type `needed`. Its largest values may not fit them."""
    ours, theirs = _digits(present), _digits(needed)
    found = []
    if pa.types.is_date(present) and pa.types.is_timestamp(needed):
        found = [needed]
    elif pa.types.is_integer(present) and pa.types.is_integer(needed):
        found = [max(present, needed, key=lambda arrow: arrow.bit_width)]
    elif ours and theirs:
        scale = max(ours[1], theirs[1])
        found = [pa.decimal128(min(max(ours[0], theirs[0]) + scale, _DIGITS_MAX), scale)]
    elif ours and ours[1] == 0 and pa.types.is_floating(needed):
        found = [pa.float64()] if pa.types.is_integer(present) else []
        found.append(pa.decimal128(_DIGITS_MAX, _OPEN_SCALE))
    elif present == pa.float32() and needed == pa.float64():
        found = [needed]
    return [arrow for arrow in found if arrow != present]


def holds(arrow: Any, columns: Iterable[Any]) -> bool:
    """Whether a type of `wider_types` keeps every value of these Arrow arrays."""
    try:
        for column in columns:
            _cast(column, arrow)
    except pa.ArrowInvalid:
        return False
    return True


def _cast(column: Any, arrow: Any) -> Any:
    # Arrow casts integers directly only to a decimal that holds their whole range.
    if pa.types.is_integer(column.type) and pa.types.is_decimal(arrow):
        column = column.cast(pa.decimal128(_DIGITS_MAX, 0))
    return column.cast(arrow)


def cast_rows(rows: Any, schema: Any) -> Any:
    """Gives each column of an Arrow table or batch the type that it has in `schema`."""
    fields = [schema.field(name) for name in rows.schema.names]
    return type(rows).from_arrays([_cast(column, field.type) for column, field in zip(rows.columns, fields, strict=True)], schema=pa.schema(fields))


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
                       hint="convert the field with a transform, or widen the column at the destination")


def _array(field: Any, rows: Sequence[dict[str, Any]]) -> Any:
    load = loader(_storage(field.type))
    array = pa.array([None if (value := row.get(field.name)) is None else load(value) for row in rows], field.type)
    if array.null_count and not field.nullable:
        raise _misfit(field, "null")
    return array


def _widened(schema: Any, misfits: dict[int, list[Misfit]], objects: Sequence[Any], described: dict[str, Any], target: _Target) -> Any:
    values: dict[str, list[object]] = {}
    for index, misfit in ((index, misfit) for index, found in misfits.items() for misfit in found if not misfit.is_respelled):
        values.setdefault(misfit.column, []).append(objects[index][misfit.column])
    for name, unfit in values.items():
        field = schema.field(name)
        candidates = wider_types(field.type, described[name] if name in described else _inferred_type(unfit))
        if (wider := next((arrow for arrow in candidates if target.may_widen(name, arrow)), None)) is not None:
            schema = schema.set(schema.get_field_index(name), field.with_type(wider))
    return schema


def _rows_of_one_description(records: Sequence[SinkRecord], schema: Any, target: _Target) -> Any:
    objects = [record.json() for record in records]
    if not all(isinstance(each, dict) for each in objects):
        raise RecordError("record.invalid_payload", "the payload is not a JSON object")
    described, others = _described_columns(records[0])
    known = set(schema.names)
    for name in described | {name: None for each in objects for name, value in each.items() if value is not None}:
        if name not in known and name.lower() not in target.computed:
            schema = _with_column(schema, name, described[name] if name in described else _inferred_type(each.get(name) for each in objects))
    if not schema.names:
        raise RecordError("record.invalid_payload", "the record has no value, and the table has no column yet")

    def decode() -> tuple[list[bytes], dict[int, list[Misfit]]]:
        columns = [StoredColumn(field.name, _storage(field.type), is_inferred=described.get(field.name) != field.type) for field in schema]
        return RowDecoder(columns, others).decode([record.payload or b"" for record in records])

    lines, misfits = decode()
    if (wider := _widened(schema, misfits, objects, described, target)) != schema:
        schema = wider
        lines, misfits = decode()
    if b"" in lines:
        raise RecordError("record.invalid_payload", "the payload is nested too deeply, or is not valid Unicode")
    rows = load_each(lines)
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
        misfit.report(target.context, target.name)
    return result


def arrow_table(records: Sequence[SinkRecord], schema: Any, context: Context, table: str, *, computed: Collection[str] = (),
                may_widen: Callable[[str, Any], bool] | None = None) -> Any:
    """Returns the records with the columns of the Arrow `schema`, followed by a described or inferred column for each new field.

    The fields in `computed` are left out, because the destination generates them. If a value does not fit, its column gets the first of
    `wider_types` for which `may_widen(column, type)` is true. Otherwise a value that loses fraction digits or its spelling keeps its text
    in an extra column, and the status names `table`. Any other value that does not fit raises RecordError.
    """
    pieces: list[Any] = []

    def allows(name: str, arrow: Any) -> bool:
        return may_widen is not None and holds(arrow, (rows[name] for rows in pieces if name in rows.schema.names)) and may_widen(name, arrow)

    target = _Target(context, table, frozenset(map(str.lower, computed)), allows)
    for _, run in itertools.groupby(records, lambda record: read_table_schema(dict(record.headers))):
        pieces.append(_rows_of_one_description(list(run), schema, target))
        schema = pieces[-1].schema
    return pa.concat_tables([cast_rows(rows, schema) for rows in pieces], promote_options="default")
