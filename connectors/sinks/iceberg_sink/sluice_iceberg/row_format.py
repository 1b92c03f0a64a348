# SPDX-License-Identifier: Apache-2.0
"""Decodes the records of `append` and `upsert` mode for one schema, many at a time."""
import re
from collections.abc import Sequence
from typing import Any

import pyarrow as pa
from pyiceberg.schema import Schema
from sluice import BlockRows, RecordError
from sluice.exact_json import merge_objects, to_json
from sluice.mirror.plain import Misfit, OtherColumns, RowDecoder, original_column

from .bulk import BulkReader
from .column_types import CHOSEN
from .json_value import to_text
from .message import Later, Message
from .values import Column, known_part, misfit_error, stored_column

_HINT = "Convert the field with a transform, or give the column another type in `columns` and run `sluice dlq retry`."
# The texts that a column gives back unchanged, as in <sluice/values/spelling.hpp>.
_KEPT_TEXTS = dict.fromkeys(("int", "long", "float", "double", "decimal"), re.compile("0|-?[1-9][0-9]*")) | {"boolean": re.compile("true|false")}


class RowFormat:
    """The columns in `lenient` and `inferred` keep the original of a value that does not fit."""

    def __init__(self, schema: Schema, lenient: frozenset[str], others: OtherColumns | None = None, inferred: frozenset[str] = frozenset()) -> None:
        self.schema, self.lenient, self.others, self.inferred = schema, lenient, others, inferred
        self.fields = {field.name: field for field in schema.fields}
        self.reader = BulkReader(self.fields)
        stored = [stored_column(name, field, (name in lenient or name in inferred) and self._can_keep_originals(name), name in inferred)
                  for name, field in self.fields.items()]
        self.strict = {column.name for column in stored if column.is_strict}
        self._decoder = RowDecoder(stored, others)
        self._required = [field for field in schema.fields if field.required]
        self._kept_texts: dict[str, re.Pattern[str]] = {}

    def describe(self, kinds: dict[str, str]) -> None:
        """Finds the columns of numbers and booleans that the source now describes as text."""
        self._kept_texts = {name: kept for name, field in self.fields.items() if kinds.get(name) == "string" and field.doc == CHOSEN
                            and name not in self.strict and (kept := _KEPT_TEXTS.get(str(field.field_type).partition("(")[0]))}

    def with_lost_texts(self, message: Message, misfits: Sequence[Misfit]) -> Sequence[Misfit]:
        for name, kept in self._kept_texts.items():
            if type(text := message.fields.get(name)) is str and not kept.fullmatch(text) and all(misfit.column != name for misfit in misfits):
                misfits = [*misfits, Misfit(name, True, text)]
        return misfits

    def _can_keep_originals(self, name: str) -> bool:
        originals = self.fields.get(original_column(name))
        return originals is None or str(originals.field_type) == "string"

    def decode(self, message: Message, later: Later) -> tuple[bytes, Sequence[Misfit]]:
        """Returns the row as typed JSON. It also decodes some later records, which keep their results."""
        if message.decoded[0] is not self:
            self._decode_all([message, *later(None)])
        if not message.decoded[1]:  # it is nested too deeply, or has half a surrogate pair
            return self._decode_fields(message.fields)
        return message.decoded[1:]

    def decode_known(self, message: Message) -> tuple[bytes, Sequence[Misfit]]:
        """Like decode, without the nested fields that have no column."""
        return self._decode_fields(known_part(self.schema.as_struct(), message.fields))

    def _decode_fields(self, fields: dict[str, Any]) -> tuple[bytes, Sequence[Misfit]]:
        members = {name: Column(self.fields[name]).encode(value) for name, value in fields.items() if name in self.fields}
        [line], misfits = self._decoder.decode([to_json(members)])
        if not line:
            raise RecordError("iceberg.value", "a value is nested too deeply for its column", hint=_HINT)
        return line, misfits.get(0, ())

    def decode_block(self, rows: BlockRows) -> dict[int, pa.Array] | None:
        """Returns None if a row may need more than decoding."""
        columns = None if self._kept_texts else self._decoder.decode_block(rows)
        return self.reader.read_buffers(columns) if columns else None

    def _decode_all(self, messages: Sequence[Message]) -> None:
        lines, misfits = self._decoder.decode([message.payload or b"" for message in messages])
        for number, message in enumerate(messages):
            message.decoded = self, lines[number], misfits.get(number, ())

    def check(self, message: Message, misfits: Sequence[Misfit], key: Sequence[str] = ()) -> None:
        for misfit in misfits:
            if misfit.column in self.strict or (misfit.column in key and not misfit.is_respelled):
                raise misfit_error(self.fields[misfit.column], message.fields[misfit.column], _HINT)
        for field in self._required:
            if field.name not in message.fields:
                raise misfit_error(field, None)


def with_originals(line: bytes, message: Message, misfits: Sequence[Misfit]) -> bytes:
    """An original that the source has sent is closer to the truth."""
    originals = {name: misfit.original for misfit in misfits if message.fields.get(name := original_column(misfit.column)) is None}
    return merge_objects(line, to_text(originals).encode()) if originals else line
