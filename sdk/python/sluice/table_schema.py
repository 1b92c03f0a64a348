# SPDX-License-Identifier: Apache-2.0
"""The description of a table that travels with its records. docs/reference/column-types.md has the text form of a type."""
import dataclasses
import functools
import json
import re
from collections.abc import Collection, Mapping, Sequence
from typing import NoReturn

from ._postgres_types import type_of_entry
from .errors import RecordError
from .headers import COLUMNS_HEADER, CONNECT_COLUMNS_HEADER, SCHEMA_HEADER, TYPES_HEADER, VALUES_HEADER

_DATABASE_HEADERS = (COLUMNS_HEADER, CONNECT_COLUMNS_HEADER)
_HEADERS = (SCHEMA_HEADER, *_DATABASE_HEADERS, TYPES_HEADER)

_TIMES = ("time", "timestamp", "timestamptz")
_CONTAINERS = ("list", "map", "struct")
_KINDS = ("auto", "auto_int", "other", "boolean", "int16", "int32", "int64", "float", "double", "decimal", "string", "binary", "json", "uuid", "date",
          *_TIMES, *_CONTAINERS)
_UNITS = {"ms": 3, "us": 6, "ns": 9}
_NESTING_MAX = 24
_NOT_NULL_MARK = "\t:"  # follows a column's quoted name. Older parsers refuse any new word, but skip a tab.
_TOKEN = re.compile(r'[ \t\r\n]*("(?:[^"]|"")*"|[<>(),:"]|[^ \t\r\n<>(),:"]+|\Z)')


@dataclasses.dataclass(frozen=True)
class Type:
    """`kind` is the first word of the text form."""

    kind: str
    precision: int = 0  # the digits of a decimal or the characters of a string; 0 means no limit
    scale: int = 0  # the fraction digits of a decimal, or of a time's seconds
    children: tuple["Type", ...] = ()  # a list's element, a map's key and value, or a struct's members
    names: tuple[str, ...] = ()  # of a struct's members


@dataclasses.dataclass(frozen=True)
class TableSchema:
    """A record may have fields that are not listed, and lack some that are."""

    columns: Mapping[str, Type]
    key: tuple[str, ...] = ()
    name: str = ""
    has_database_text: bool = False  # the values are written as by a database source
    not_null: frozenset[str] = frozenset()  # the source forbade nulls when it described the table; a later row may have one


class _Parser:
    def __init__(self, text: str) -> None:
        self._text, self._start, self._end, self.token = text, 0, 0, ""
        self.not_null: set[str] = set()
        self._next()

    def _next(self) -> str:
        taken, found = self.token, _TOKEN.match(self._text, self._end)
        assert found
        self._start, self._end, self.token = found.start(1), found.end(), found[1]
        return taken

    def fail(self, expected: str) -> NoReturn:
        raise ValueError(f"expected {expected} at {self._text[self._start:self._start + 40]!a}")

    def take(self, token: str) -> bool:
        is_next = self.token == token
        if is_next:
            self._next()
        return is_next

    def expect(self, token: str) -> None:
        if not self.take(token):
            self.fail(f'"{token}"' if token else "the end")

    def name(self) -> str:
        if self.token in ("", *'<>(),:"') or "\0" in self.token:
            self.fail("a field name")
        text = self._next()
        return text[1:-1].replace('""', '"') if text.startswith('"') else text

    def _number(self, least: int, most: int) -> int:
        if not re.fullmatch(r"\d{1,10}", self.token, re.ASCII) or not least <= int(self.token) <= most:
            self.fail(f"a number from {least} to {most}")
        return int(self._next())

    def _container(self, kind: str, depth: int) -> Type:
        self.expect("<")
        names: list[str] = []
        children: list[Type] = []
        if kind != "struct":
            children.append(self.type(depth))
        if kind == "map":
            children = [children[0], self.type(depth)] if self.take(",") else [Type("string"), children[0]]
        while kind == "struct" and (self.take(",") if names else self.token != ">"):
            is_marked = depth == 1 and self.token.startswith('"') and self._text.startswith(_NOT_NULL_MARK, self._end)
            names.append(self.name())
            if is_marked:
                self.not_null.add(names[-1])
            self.expect(":")
            children.append(self.type(depth))
        self.expect(">")
        return Type(kind, children=tuple(children), names=tuple(names))

    def type(self, depth: int = 0) -> Type:
        if self.token not in _KINDS or depth > _NESTING_MAX:
            self.fail("fewer levels of nesting" if depth > _NESTING_MAX else "a type")
        kind = self._next()
        if kind in _CONTAINERS:
            return self._container(kind, depth + 1)
        precision, scale = 0, 6 if kind in _TIMES else 0
        if kind in (*_TIMES, "decimal", "string") and self.take("("):
            if kind in _TIMES:
                scale = _UNITS[self._next()] if self.token in _UNITS else self._number(0, 9)
            else:
                precision = self._number(1, (1 << 31) - 1)
                scale = self._number(0, precision) if kind == "decimal" and self.take(",") else 0
            self.expect(")")
        return Type("int64" if kind == "auto_int" else kind, precision, scale)


@functools.lru_cache(maxsize=256)
def parse_type(text: str) -> Type:
    """Reads a type such as "list<decimal(10,2)>". Raises ValueError."""
    parser = _Parser(text)
    parsed = parser.type()
    parser.expect("")
    return parsed


def _parse_table(text: str) -> TableSchema:
    parser = _Parser(text)
    name, key = parser.name() if parser.take("table") else "", []
    if parser.take("key"):
        parser.expect("(")
        key.append(parser.name())
        while parser.take(","):
            key.append(parser.name())
        parser.expect(")")
    if parser.token != "struct":
        parser.fail("a struct")
    row = parser.type()
    parser.expect("")
    if not set(key) <= set(row.names):
        raise ValueError("the key names a column that the struct lacks")
    return TableSchema(dict(zip(row.names, row.children, strict=True)), tuple(key), name, not_null=frozenset(parser.not_null))


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def schema_header(columns: Mapping[str, str], key: Sequence[str] = (), name: str = "", not_null: Collection[str] = ()) -> tuple[str, bytes]:
    """The header that a source adds to each row. `columns` gives the text of each column's type. Raises ValueError."""
    for kind in columns.values():
        parse_type(kind)
    text = f"table {_quoted(name)} " if name else ""
    text += f"key({','.join(map(_quoted, key))}) " if key else ""
    members = (_quoted(column) + (_NOT_NULL_MARK if column in not_null else ":") + kind for column, kind in columns.items())
    text += f"struct<{','.join(members)}>"
    _parse_table(text)
    return SCHEMA_HEADER, text.encode()


@functools.lru_cache(maxsize=256)
def _decode(header: str, value: bytes, has_database_text: bool) -> TableSchema:
    try:
        if header not in _DATABASE_HEADERS:
            return dataclasses.replace(_parse_table(value.decode()), has_database_text=has_database_text)
        entries = json.loads(value)
        key = sorted((name for name, entry in entries.items() if entry[2:3] == [1]), key=lambda name: entries[name][6:7])
        return TableSchema({name: parse_type(type_of_entry(entry)) for name, entry in entries.items()}, tuple(key), has_database_text=True,
                           not_null=frozenset(name for name, entry in entries.items() if entry[5:6] == [1]))
    except (ValueError, TypeError, AttributeError, KeyError, RecursionError) as error:
        raise RecordError("record.invalid_payload", f"the header {header} is invalid: {error}") from None


def read_table_schema(headers: Mapping[str, bytes]) -> TableSchema | None:
    """The description in whichever header a record has, or None. Descriptions are cached. Raises RecordError if the header is invalid."""
    for header in _HEADERS:
        if value := headers.get(header):
            return _decode(header, value, any(name in headers for name in _DATABASE_HEADERS) or headers.get(VALUES_HEADER) == b"postgres_text")
    return None
