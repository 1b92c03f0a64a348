# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: B027 - the empty methods are optional
"""The interface of a database that mirrors tables. It follows <sluice/mirror/table_target.hpp>."""
import abc
import contextlib
import enum
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Literal, NamedTuple

from ..blocks import ColumnBuffers
from ..errors import RecordError
from ..exact_json import from_json
from ..records import Assignment, Partition
from ..table_schema import Type
from .values import StoredColumn

VALUES_LOST = "mirror.values_lost"  # the code of an error that only a new table and a snapshot can cure


class Atomicity(enum.IntEnum):
    """What a failure or a crash leaves of the operations since the last commit."""

    NONE = 0  # any of them; the engine repeats them all, in order
    TRANSACTION = 1  # none: rows, definitions and state commit together
    # Row operations are buffered across commits until `sync`, which stores each table's rows with their offsets. The target skips the
    # operations that a table has, and finds old rows itself. Definitions and state change at once.
    PER_TABLE = 2


@dataclass(frozen=True)
class SourceName:
    stream: str
    topic: str
    database: str
    schema: str  # empty for MySQL's configured database
    table: str


@dataclass(frozen=True)
class Column:
    name: str
    type: Type
    key: bool = False
    not_null: bool = field(default=False, compare=False)  # the source forbade nulls when it described the table; a later row may have one
    key_position: int = field(default=0, compare=False)  # in the key, from 1; 0 if the key has the order of the columns


@dataclass(frozen=True)
class Table:
    name: str
    columns: tuple[Column, ...] = ()  # empty if the events do not describe them
    staging_for: str = ""  # the table that this one will replace; empty for an ordinary table
    native_types: bool = False  # the table was new or empty when a sink with MirrorOptions.native_types first saw it
    decoded: frozenset[str] = frozenset()  # in `write`, `write_puts` and `read`: the columns that `stored_columns` has listed


@dataclass(frozen=True)
class TableFacts:
    identity: str = "table"  # if it can, it changes when the table is dropped and created again
    columns: Sequence[str] | None = None  # None if the table accepts any field
    key: Sequence[str] | None = None  # None if the table has no fixed key
    adds_columns: bool = False  # a write adds the columns that it needs, and a put replaces the whole row


@dataclass(frozen=True)
class ColumnChange:
    kind: Literal["add", "drop", "rename", "retype"]
    before: Column  # has no name if the column is added
    after: Column  # has no name if the column is dropped


class Position(NamedTuple):
    """The place of an event in its source's history. Within one generation, it grows with each event of a table."""

    generation: str
    commit: int
    number: int  # orders the events of one transaction


@dataclass(slots=True)
class RowOperation:
    # put: store `values` as the whole row. update: set `values`, and do nothing if the row is missing. clear: delete every row.
    kind: Literal["put", "update", "delete", "clear"]
    key: dict[str, Any]
    values: dict[str, Any]  # include the key columns
    # Replaces `key` in a table without one. In a put it is a new id, which is the same on every attempt. Otherwise `read` has given it.
    row_id: str = ""
    must_exist: bool = False  # if the row is missing, call report_incomplete
    is_partial: bool = False  # `values` lacks columns that did not change

    # With Atomicity.PER_TABLE, an update may change the key, and there is no `row_id`.
    key_is_whole_row: bool = False  # the table has no key, so `key` is the old row, and one such row changes
    offset: int = 0  # several operations can have the same
    position: Position | None = None


@dataclass(frozen=True)
class Puts:
    """Consecutive puts of whole rows with the same key columns. Each row's values include its key, spelled the same way."""

    first: RowOperation
    last: RowOperation
    length: int
    lines: bytes  # the values of each row as a JSON object, and a newline; decoded columns are typed JSON


@dataclass(frozen=True)
class ColumnPuts:
    """Puts of whole rows with consecutive offsets and the same key columns. All values fit, so the columns of originals must be null."""

    first: RowOperation
    last_position: Position
    length: int
    columns: Sequence[ColumnBuffers]


@dataclass(frozen=True)
class RowQuery:
    matches: Sequence[Mapping[str, Any]] = ()  # if not empty, selects the rows that have all the values of any of these
    matches_key: bool = False  # each of them is a key
    cursor: str = ""  # from the previous page
    limit: int = 1


@dataclass(frozen=True)
class StoredRow:
    values: str  # a JSON object that a put would store unchanged
    id: str = ""  # needed only in a table without a key


@dataclass(frozen=True)
class RowPage:
    rows: Sequence[StoredRow] = ()
    cursor: str = ""  # empty if no row follows


@dataclass(frozen=True)
class Problem:
    table: str  # schema.table at the source
    code: str
    text: str
    found_us: int


@dataclass(frozen=True)
class TracedTable:
    """A table whose source columns are known by their ids, so that a rename right after the upgrade is followed."""

    table: str
    target: str
    source_id: str  # the source table's origin, a slash and its id
    column_ids: Mapping[str, int]


@dataclass(frozen=True)
class Predecessor:
    """What an earlier version of the sink knew about a partition."""

    applied: Sequence[Position] = ()  # covers only events that the target has
    tables: Sequence[str] = ()  # that it has mirrored, as schema.table
    problems: Sequence[Problem] = ()
    traced: Sequence[TracedTable] = ()


class TableTarget(abc.ABC):
    """RecordError and TransientError concern one table, which the engine holds and retries. Any other error fails the sink's call.

    Without transactions, a crash can repeat the last call of create, alter, rename, publish, drop or remove, also if it was half done.
    Calls come one at a time, but not always on the same thread.
    """

    atomicity: ClassVar[Atomicity] = Atomicity.NONE
    decodes_values: ClassVar[bool] = False  # the engine calls `stored_columns`

    def __init__(self) -> None:
        self.reports: list[tuple[str, str]] = []  # for the engine

    @abc.abstractmethod
    def name_of(self, source: SourceName) -> str:
        """Must not fail. `inspect` rejects a bad name."""

    def staging_name(self, table: str) -> str | None:
        """The name of the table that collects a reload. None lets the engine choose."""
        return None

    @abc.abstractmethod
    def inspect(self, table: str) -> TableFacts | None:
        """Returns None if the table does not exist."""

    @abc.abstractmethod
    def create(self, table: Table) -> None:
        """Creates an empty table."""

    @abc.abstractmethod
    def alter(self, table: Table, change: ColumnChange) -> None:
        """`table` is the definition before the change. If only a new table can have it, raise TransientError with the code VALUES_LOST."""

    @abc.abstractmethod
    def rename(self, table: Table, to: str) -> None:
        """`to` does not exist, unless the call is repeated."""

    @abc.abstractmethod
    def publish(self, staging: Table, redefines: bool) -> None:
        """Gives `staging.staging_for` the rows of `staging`, and with `redefines` its columns and key. Readers must never miss a row that both have."""

    @abc.abstractmethod
    def drop(self, staging: Table) -> None:
        """Called only for a staging table, which may be missing."""

    def has_more_rows(self, table: Table, count: int) -> bool:
        """Precedes `remove`. The default reads the rows. With Atomicity.PER_TABLE it cannot, so the table stays unless the target overrides it."""
        if self.atomicity == Atomicity.PER_TABLE:
            return True
        cursor = ""
        while True:
            page = self.read(table, RowQuery(cursor=cursor, limit=1000))
            count, cursor = count - len(page.rows), page.cursor
            if count < 0 or not cursor:
                return count < 0

    def remove(self, table: Table) -> str | None:
        """Drops a table that the source has renamed over another, and returns "". Otherwise returns why it stays, or None if no table can be dropped."""
        return None

    def stored_columns(self, table: Table) -> Sequence[StoredColumn]:
        """The columns whose values are decoded in operations and matches. It is called for each batch, also for a table that is missing."""
        return ()

    def misfit_error(self, table: Table, column: str, value: Any) -> Exception:
        """The error for a value that a strict column rejects."""
        return RecordError("record.invalid_payload", f"a value does not fit column {table.name}.{column}")

    @abc.abstractmethod
    def write(self, table: Table, operations: Sequence[RowOperation], partition: Partition | None) -> None:
        """May buffer the operations. `partition` is the assigned one that they come from, or None for a retried dead letter of another."""

    def write_puts(self, table: Table, puts: Puts, partition: Partition | None) -> bool:
        """A target that parses JSON in bulk can take the rows here. If it returns False, `write` gets them."""
        return False

    def write_columns(self, table: Table, puts: ColumnPuts, partition: Partition) -> bool:
        """Like `write_puts`, for the decoded columns of a row block. It needs Atomicity.PER_TABLE and `decodes_values`."""
        return False

    def flush(self) -> None:
        """Writes the buffered operations, and raises if one is rejected. With Atomicity.NONE, they are durable when it returns."""

    @abc.abstractmethod
    def read(self, table: Table, query: RowQuery) -> RowPage:
        """Sees every flushed operation. A page may have fewer rows than the limit, but is empty only at the end."""

    def has_rows(self, table: Table) -> bool:
        """With Atomicity.PER_TABLE, a target that overrides this gets `read` only from `sluice mirror verify`."""
        return bool(self.read(table, RowQuery()).rows)

    @abc.abstractmethod
    def read_state(self, key: str) -> str | None:
        """The engine's state is text under keys of up to 400 bytes. Most values are small, and a few reach some megabytes."""

    @abc.abstractmethod
    def write_state(self, key: str, value: str | None) -> None:
        """None deletes the key. Without transactions, each write is atomic and durable."""

    def begin(self) -> None:
        """With transactions, excludes every other writer of the state."""

    def commit(self) -> None:
        """Ends the transaction."""

    def rollback(self) -> None:
        """Discards the operations since the last commit. May be called outside a transaction."""

    def sync(self) -> None:
        """With Atomicity.PER_TABLE, makes the committed operations durable. May be called within a later transaction."""

    def predecessor(self, assignment: Assignment) -> Predecessor | None:
        """Asked for a partition that the engine has no state for."""
        return None

    def parse_json(self, data: bytes) -> Any:
        """Parses the values of operations and queries."""
        return from_json(data)

    def translating_errors(self) -> contextlib.AbstractContextManager[object]:
        """Surrounds each call, so that it can turn the exceptions of a client library into those of the SDK."""
        return contextlib.nullcontext()

    def report_incomplete(self, table: str, reason: str) -> None:
        """Marks the table as different from its source, until its next snapshot. The engine learns of it after the next flush, or sync if the target has one."""
        self.reports.append((table, reason))
