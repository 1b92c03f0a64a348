# SPDX-License-Identifier: Apache-2.0
"""The table properties that select the write mode and the maintenance.

Each feature needs a property of Sluice's own, because a table's owner may have set Iceberg's properties for another engine.
The connector's README describes the properties.
"""
from collections.abc import Mapping

MAX_AGE = "history.expire.max-snapshot-age-ms"
MIN_SNAPSHOTS = "history.expire.min-snapshots-to-keep"
MAX_REF_AGE = "history.expire.max-ref-age-ms"
DELETED_SHARE_MAX = 0.3  # of a data file's rows; from there on, the file is rewritten
DEFAULT_MAX_AGE_MS = 5 * 86_400_000  # Iceberg's
_DELETE_FILES = "sluice.delete-files.enabled"
_EXPIRY = "sluice.expiry.enabled"
_COMPACTION = "sluice.compaction.enabled"
NATIVE_TYPES = "sluice.native-types.enabled"  # outside `cdc` mode, where the engine keeps track of that
NARROW_NUMBERS = "sluice.narrow-numbers.enabled"


def new_table_properties(has_updates: bool, is_maintained: bool) -> dict[str, str]:
    """`is_maintained`: the catalog compacts and expires. S3 Tables stops expiring a table that has a retention property."""
    own = {_COMPACTION: "true", _EXPIRY: "true", MAX_AGE: "60000", MIN_SNAPSHOTS: "100", "write.metadata.previous-versions-max": "10"}
    properties = {} if is_maintained else own
    return properties | ({_DELETE_FILES: "true"} if has_updates else {})


def _is_on(properties: Mapping[str, str], name: str, default: str = "false") -> bool:
    return properties.get(name, default).lower() == "true"


def writes_deletes(properties: Mapping[str, str]) -> bool:
    return _is_on(properties, _DELETE_FILES) and properties.get("write.delete.mode", "").lower() != "copy-on-write"


def has_native_types(properties: Mapping[str, str]) -> bool:
    return _is_on(properties, NATIVE_TYPES)


def has_narrow_numbers(properties: Mapping[str, str]) -> bool:
    return _is_on(properties, NARROW_NUMBERS)


def compacts(properties: Mapping[str, str]) -> bool:
    return _is_on(properties, _COMPACTION)


def expires(properties: Mapping[str, str]) -> bool:
    return _is_on(properties, _EXPIRY) and _is_on(properties, "gc.enabled", "true")


def number(properties: Mapping[str, str], name: str, default: int, minimum: int) -> int:
    text = properties.get(name)
    if text is not None and not (text.isdecimal() and int(text) >= minimum):
        raise ValueError(f"its property {name} is {text!r}, and must be an integer of at least {minimum}")
    return default if text is None else int(text)
