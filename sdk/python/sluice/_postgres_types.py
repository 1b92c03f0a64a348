# SPDX-License-Identifier: Apache-2.0
"""The types of the columns that a database source describes. A test compares this module with sdk/src/pure/postgres_types.cpp."""
from typing import Any

# The OIDs of a type and of its array.
_BUILT_IN = [(16, 1000, "boolean"), (17, 1001, "binary"), (20, 1016, "int64"), (21, 1005, "int16"), (23, 1007, "int32"), (25, 1009, "string"),
             (1042, 1014, "string"), (1043, 1015, "string"), (3802, 3807, "json"), (114, 199, "json"), (700, 1021, "float"), (701, 1022, "double"),
             (1082, 1182, "date"), (1083, 1183, "time"), (1114, 1115, "timestamp"), (1184, 1185, "timestamptz"), (1700, 1231, "decimal"),
             (2950, 2951, "uuid")]
_INTERVAL = 1186
_LENGTH_WORD = 4  # which the modifiers of strings and decimals include


def _with_modifier(kind: str, modifier: int) -> str:
    bits = min(modifier, (1 << 31) - 1) - _LENGTH_WORD
    if kind.startswith("time") and 0 <= modifier < 6:
        return f"{kind}({modifier})"
    if kind == "string" and bits > 0:
        return f"string({bits})"
    if kind == "decimal" and bits >= 0:
        # PostgreSQL allows a scale that is negative or above the precision.
        scale = ((bits & 0x7FF) ^ 0x400) - 0x400
        if precision := max((bits >> 16) - min(scale, 0), scale):
            return f"decimal({precision},{max(scale, 0)})"
    return kind


def type_of_entry(entry: list[Any]) -> str:
    """`entry` is a value of the header postgres.columns: type, modifier, is key, and optionally base type and base modifier."""
    # Debezium's events describe MySQL's TIME as an interval with the base type time, although it can exceed a day.
    oid, modifier = entry[3:5] if len(entry) >= 5 and entry[0] != _INTERVAL else entry[:2]
    for scalar, array, kind in _BUILT_IN:
        if oid in (scalar, array):
            text = _with_modifier(kind, modifier if isinstance(modifier, int) else -1)
            return text if oid == scalar else f"list<{text}>"
    return "other"
