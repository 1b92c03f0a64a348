# SPDX-License-Identifier: Apache-2.0
"""Gives a row's values and key one form, whichever source sent it. sdk/src/documents.cpp does the same for C++."""
import json
import re
from collections.abc import Mapping
from typing import Any

from .exact_json import from_json
from .headers import TABLE_HEADER
from .table_schema import TableSchema, Type, read_table_schema

_NUMBER_KINDS = ("int16", "int32", "int64", "float", "double", "decimal")
_NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?")
_ARRAY_TOKEN = re.compile(r'[{},]|"(?:[^"\\]|\\.)*"|[^{},"]+|"', re.DOTALL)
_decode_as_text = json.JSONDecoder(parse_float=str, parse_int=str).decode


def _scalar(text: str, kind: str) -> Any:
    if kind == "json" or (kind in _NUMBER_KINDS and _NUMBER.fullmatch(text)):
        return from_json(text)
    return text == "t" if kind == "boolean" and text in ("t", "f") else text


def _array(text: str, kind: str) -> Any:
    """Reads PostgreSQL's text of an array. An array with its own bounds stays text."""
    if not text.startswith("{"):
        return text
    levels: list[list[Any]] = [[]]
    for token in _ARRAY_TOKEN.findall(text):
        if token == '"' or (len(levels) == 1 and levels[0]):
            return text
        if token == "{":
            levels.append([])
        elif token == "}":
            levels[-2].append(levels.pop())
        elif token.startswith('"'):
            levels[-1].append(_scalar(re.sub(r"(?s)\\(.)", r"\1", token[1:-1]), kind))
        elif token != ",":
            levels[-1].append(None if token == "NULL" else _scalar(token, kind))
    return levels[0][0] if len(levels) == 1 else text


def _value(value: Any, column: Type | None, table: TableSchema) -> Any:
    if column is None or not isinstance(value, str) or not (table.has_database_text or column.kind == "decimal"):
        return value
    return _array(value, column.children[0].kind) if column.kind == "list" else _scalar(value, column.kind)


def _row(row: Any, table: TableSchema) -> Any:
    return {name: _value(value, table.columns.get(name), table) for name, value in row.items()} if isinstance(row, dict) else row


def typed_row(payload: Any, headers: Mapping[str, bytes]) -> Any:
    """Raises ValueError if a JSON column is invalid, and RecordError if the description is."""
    if not isinstance(payload, dict) or (table := read_table_schema(headers)) is None:
        return payload
    if TABLE_HEADER in headers and "op" in payload and isinstance(payload.get("source"), dict):
        return {name: _row(value, table) if name in ("before", "after") else value for name, value in payload.items()}
    return _row(payload, table)


def id_of_key(key: str) -> str:
    try:
        fields = _decode_as_text(key) if key.startswith("{") else {}
    except (ValueError, RecursionError):
        return key
    if "schema" in fields and isinstance(fields.get("payload"), dict):  # Kafka Connect's form
        fields = fields["payload"]
    if not fields or not all(isinstance(value, str | bool) for value in fields.values()):
        return key
    texts = [value if isinstance(value, str) else json.dumps(value) for _, value in sorted(fields.items())]
    return texts[0] if len(texts) == 1 else json.dumps(texts, ensure_ascii=False, separators=(",", ":"))
