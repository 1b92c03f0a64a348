# SPDX-License-Identifier: Apache-2.0
"""The mirror engine of the C++ SDK, for sinks that are written in Python.

In the sink's `open`, create `Mirror(target, self.context, MirrorOptions(...))`. Forward `assign`, `revoke`, `write`, `flush` and `close` to the
methods of the same names. To serve `sluice mirror verify`, set `detached_actions = VERIFY_ACTIONS`, and call `verify_action` in `act_detached`.
iceberg_sink is a complete example, and target.py shows how to get typed values or Arrow arrays.

If the target declares transactions as its Atomicity, each change event from Sluice's own sources is applied once; Debezium's events can still repeat.

If the sink has a setting `keep_existing_rows` that defaults to false, a job turns it on. Pass it to MirrorOptions, so that the engine refuses a table
with rows that it has not written.

The engine is a native library that comes with Sluice, so tests need the `sluice` program in PATH to find it.
"""
from .engine import VERIFY_ACTIONS, Mirror, MirrorOptions, verify_action
from .target import (VALUES_LOST, Atomicity, Column, ColumnChange, ColumnPuts, Position, Predecessor, Problem, Puts, RowOperation, RowPage, RowQuery, SourceName,
                     StoredRow, Table, TableFacts, TableTarget, TracedTable)
from .values import Storage, StoredColumn

__all__ = [
    "VALUES_LOST", "VERIFY_ACTIONS", "Atomicity", "Column", "ColumnChange", "Mirror", "MirrorOptions", "Position", "Predecessor", "Problem", "Puts",
    "RowOperation", "RowPage", "RowQuery", "SourceName", "Storage", "StoredColumn", "StoredRow", "Table", "TableFacts", "TableTarget", "TracedTable",
    "verify_action", "ColumnPuts",
]
