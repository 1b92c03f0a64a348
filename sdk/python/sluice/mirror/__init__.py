# SPDX-License-Identifier: Apache-2.0
"""The mirror engine of the C++ SDK, for sinks that are written in Python. docs/reference/sdk-mirror.md explains it."""
from .engine import VERIFY_ACTIONS, Mirror, MirrorOptions, verify_action
from .target import (VALUES_LOST, Atomicity, Column, ColumnChange, ColumnPuts, Position, Predecessor, Problem, Puts, RowOperation, RowPage, RowQuery, SourceName,
                     StoredRow, Table, TableFacts, TableTarget, TracedTable)
from .values import Storage, StoredColumn

__all__ = [
    "VALUES_LOST", "VERIFY_ACTIONS", "Atomicity", "Column", "ColumnChange", "Mirror", "MirrorOptions", "Position", "Predecessor", "Problem", "Puts",
    "RowOperation", "RowPage", "RowQuery", "SourceName", "Storage", "StoredColumn", "StoredRow", "Table", "TableFacts", "TableTarget", "TracedTable",
    "verify_action", "ColumnPuts",
]
