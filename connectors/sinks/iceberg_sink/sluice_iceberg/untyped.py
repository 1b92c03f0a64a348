# SPDX-License-Identifier: Apache-2.0
"""Keeps a value such as an empty list from creating a column. That column would be text, and would stay text when items arrive."""
import dataclasses
from typing import Any

from pyiceberg.types import IcebergType, ListType, MapType, StructType
from sluice.table_schema import TableSchema, Type

from .json_value import to_text
from .message import Message


def _is_untyped(value: Any) -> bool:
    if isinstance(value, dict | list):
        return all(map(_is_untyped, value.values() if isinstance(value, dict) else value))
    return value is None


def _members(value: dict[str, Any], stored: StructType | None, described: dict[str, Type]) -> dict[str, Any]:
    kinds = {field.name: field.field_type for field in stored.fields} if stored else {}
    return {name: _pruned(item, kinds.get(name), described.get(name)) for name, item in value.items()
            if item is None or name in kinds or name in described or not _is_untyped(item)}


def _pruned(value: Any, stored: IcebergType | None, described: Type | None) -> Any:
    new_kind = described.kind if described and stored is None else ""
    if isinstance(value, list) and (isinstance(stored, ListType) or new_kind == "list"):
        element = described.children[0] if described and described.kind == "list" else None
        return [_pruned(item, stored.element_type if isinstance(stored, ListType) else None, element) for item in value]
    if not isinstance(value, dict) or (described and described.kind != "struct"):
        return value
    members = dict(zip(described.names, described.children, strict=True)) if described else {}
    if isinstance(stored, MapType):
        return {key: _pruned(item, stored.value_type, members.get(key)) for key, item in value.items()}
    if isinstance(stored, StructType):
        return _members(value, stored, members)
    return _members(value, None, members) if new_kind else value


def may_have_untyped(message: Message) -> bool:
    """A quick test for compact JSON."""
    return any(text in (message.payload or b"") for text in (b"[]", b"{}", b"null]", b"null}"))


def without_untyped(message: Message, stored: StructType | None, source: TableSchema, keeps_unlisted: bool) -> Message:
    """Leaves out the lists and objects that get a type from neither the table, the description nor their content.

    With `keeps_unlisted`, a field that the description does not list stays as it is.
    """
    try:
        fields = _members(message.fields, stored, dict.fromkeys(message.fields if keeps_unlisted else (), Type("auto")) | dict(source.columns))
        if fields == message.fields:
            return message
        return dataclasses.replace(message, fields=fields, payload=to_text(fields).encode(), decoded=(None, b"", ()))
    except (RecursionError, UnicodeError):
        return message  # the decoder reports it
