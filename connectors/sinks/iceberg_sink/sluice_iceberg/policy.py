# SPDX-License-Identifier: Apache-2.0
"""The table properties that select the write mode and the maintenance. A table without them is rewritten on change, and keeps all its files."""
from collections.abc import Mapping

MAX_AGE = "history.expire.max-snapshot-age-ms"
MIN_SNAPSHOTS = "history.expire.min-snapshots-to-keep"
MAX_REF_AGE = "history.expire.max-ref-age-ms"
DELETED_SHARE_MAX = 0.3  # of a data file's rows; from there on, the file is rewritten
_DELETE_MODE = "write.delete.mode"
_COMPACTION = "sluice.compaction.enabled"


def new_table_properties(has_updates: bool) -> dict[str, str]:
    properties = {MAX_AGE: "60000", MIN_SNAPSHOTS: "100", _COMPACTION: "true", "write.metadata.previous-versions-max": "10"}
    return properties | ({_DELETE_MODE: "merge-on-read"} if has_updates else {})


def writes_deletes(properties: Mapping[str, str]) -> bool:
    return properties.get(_DELETE_MODE, "").lower() == "merge-on-read"


def compacts(properties: Mapping[str, str]) -> bool:
    return properties.get(_COMPACTION, "").lower() == "true"


def expires(properties: Mapping[str, str]) -> bool:
    return MAX_AGE in properties and properties.get("gc.enabled", "true").lower() == "true"


def number(properties: Mapping[str, str], name: str, default: int, minimum: int) -> int:
    text = properties.get(name)
    if text is not None and not (text.isdecimal() and int(text) >= minimum):
        raise ValueError(f"its property {name} is {text!r}, and must be an integer of at least {minimum}")
    return default if text is None else int(text)
