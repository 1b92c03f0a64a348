# SPDX-License-Identifier: Apache-2.0
"""Collects the changes of a mirrored table, and applies them by deleting the old rows and adding the new ones."""
import bisect
import collections
import dataclasses
import functools
import itertools
import math
import operator
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from pyiceberg.conversions import from_bytes
from pyiceberg.manifest import DataFile
from pyiceberg.schema import Schema
from pyiceberg.table import FileScanTask, Table
from pyiceberg.types import DecimalType, NestedField
from pyroaring import BitMap
from sluice import FatalError

from .arrays import length_of, size_of, storage_of, to_table, to_tuples
from .data_files import FileWriter, read_pieces, read_rows, select_rows
from .deletes import deleted_positions, own_deletes, write_deletes
from .draft import SPILL_BYTES, Draft
from .manifests import plan_files
from .policy import DELETED_SHARE_MAX, writes_deletes
from .snapshot import FileChanges
from .values import Row

Key = tuple[Any, ...]
_INTEGERS = ("int", "long", "date", "time", "timestamp", "timestamptz")
_KEY_PIECE_ROWS = 65536


def _comparable(value: Any) -> Any:
    """Tuples can be hashed, and compare their items by identity first, so one NaN object equals itself."""
    if isinstance(value, tuple | list | dict):
        return tuple(map(_comparable, value.values() if isinstance(value, dict) else value))
    return math.nan if isinstance(value, float) and math.isnan(value) else value


def _keys_of(columns: dict[int, pa.Array], key_ids: tuple[int, ...]) -> list[Key]:
    def values_of(column: pa.Array) -> Iterable[Any]:
        values: list[Any] = storage_of(column).to_pylist()
        return map(_comparable, values) if pa.types.is_nested(column.type) or pa.types.is_floating(column.type) else values

    return list(zip(*(values_of(columns[field_id]) for field_id in key_ids), strict=True))


class Matcher:
    """Finds the rows that have one of the keys. The first column of the key rules out most files and rows."""

    def __init__(self, table: Table, key_ids: tuple[int, ...], keys: Collection[Key]) -> None:
        fields: dict[int, NestedField] = {field.field_id: field for field in table.schema().fields}
        if not fields.keys() >= set(key_ids):
            raise FatalError("iceberg.migration", f"a column that identifies the rows of {table.name()[-1]} was dropped",
                             hint="Restart the connector, and request a snapshot of the source table.")
        self.schema = Schema(*(fields[field_id] for field_id in key_ids))
        self._keys = keys
        self._first = fields[key_ids[0]]
        self._kind = str(self._first.field_type)
        self._converts = any(str(field.field_type) in ("float", "double") or not field.field_type.is_primitive for field in self.schema.fields)
        firsts = dict.fromkeys(map(operator.itemgetter(0), keys))  # keeps their order, which is often sorted
        self._can_filter = None not in firsts and (self._kind in (*_INTEGERS, "string", "binary", "uuid") or self._kind.startswith("decimal"))
        self._firsts = sorted(firsts) if self._can_filter else []
        self._first_array: pa.Array | None = None

    def may_match(self, task: FileScanTask) -> bool:
        low: Any
        high: Any
        low, high = ((bounds or {}).get(self._first.field_id) for bounds in (task.file.lower_bounds, task.file.upper_bounds))
        if not self._can_filter or low is None or high is None:
            return True
        if self._kind in _INTEGERS:
            low, high = (int.from_bytes(bound, "little", signed=True) for bound in (low, high))
        elif self._kind == "string":
            low, high = low.decode(), high.decode()
        elif isinstance(kind := self._first.field_type, DecimalType):
            low, high = (from_bytes(kind, bound) for bound in (low, high))
        elif self._kind != "binary":
            return True
        at = bisect.bisect_left(self._firsts, low)
        return at < len(self._firsts) and self._firsts[at] <= high

    def matches(self, piece: pa.Table) -> Iterator[tuple[int, Key]]:
        """`piece` has the columns of `schema`. Yields row numbers and keys."""
        numbers: Any = range(len(piece))
        if self._can_filter:
            first = storage_of(piece.column(0))
            if self._first_array is None:
                self._first_array = pa.array(self._firsts, first.type)
            candidates = pc.indices_nonzero(pc.is_in(first, self._first_array))
            numbers, piece = candidates.to_pylist(), piece.take(candidates)
        keys = map(_comparable, to_tuples(piece)) if self._converts else to_tuples(piece)
        return ((number, key) for number, key in zip(numbers, keys, strict=True) if key in self._keys)


@dataclasses.dataclass(slots=True)
class _Pending:
    values: Row
    base: Key | None = None  # the stored row that has the remaining values
    must_exist: bool = True


class _Loaded:
    """Whole rows in a draft, and then in Arrow's arrays. A row counts while `numbers` has its key."""

    def __init__(self) -> None:
        self.numbers: dict[Key, int] = {}
        self.draft = Draft()
        self._pieces: list[dict[int, pa.Array]] = []
        self._starts = [0]  # the number of each piece's first row, and the next number

    def is_unused(self) -> bool:
        return not self._starts[-1]

    def add_draft(self, keys: list[Key], draft: Draft) -> None:
        """It must come first."""
        self.numbers.update(zip(keys, itertools.count()))
        self.draft, self._starts = draft, [draft.rows]

    def _read_draft(self) -> None:
        pieces, self.draft = list(self.draft.read()), Draft()
        self._pieces[:0] = pieces
        self._starts[:1] = itertools.accumulate(map(length_of, pieces), initial=0)

    def add(self, keys: list[Key], columns: dict[int, pa.Array]) -> None:
        self.numbers.update(zip(keys, itertools.count(self._starts[-1])))
        self._pieces.append(columns)
        self._starts.append(self._starts[-1] + len(keys))

    def pop(self, key: Key) -> Row:
        if self.numbers[key] < self.draft.rows:
            self._read_draft()
        number = self.numbers.pop(key)
        piece = bisect.bisect_right(self._starts, number) - 1
        return {field_id: storage_of(column.slice(number - self._starts[piece], 1))[0].as_py() for field_id, column in self._pieces[piece].items()}

    def write(self, table: Table, writer: FileWriter) -> list[DataFile]:
        """Returns the draft's file if all its rows count. The other rows go to `writer`."""
        live = BitMap(self.numbers.values())
        if not self.draft.fits(table) or live.range_cardinality(0, self.draft.rows) < self.draft.rows:
            self._read_draft()
        for columns, (start, end) in zip(self._pieces, itertools.pairwise(self._starts), strict=True):
            for piece in select_rows(start, to_table(columns, end - start, table.schema()), live):
                writer.add(piece)
        return [self.draft.upload(table)] if self.draft.rows else []


class ChangeBuffer:
    """Holds the net effect of the changes since the last commit. A table without a key is identified by all its columns."""

    def __init__(self, report_missing: Callable[[str], None]) -> None:
        self._report_missing = report_missing
        self.key_ids: tuple[int, ...] = ()
        self.has_key = True
        self.clear()

    def clear(self) -> None:
        self.size = 0
        self.is_truncated = False
        self._expects_rows = False  # without a key: the rows to remove must exist
        self._rows: dict[Key, _Pending | None] = {}  # None is a deleted row
        self._loaded = _Loaded()  # has no key of _rows
        self._counts: collections.Counter[Key] = collections.Counter()  # without a key: how many copies to add or remove
        self._unindexed: list[dict[int, pa.Array]] = []  # the latest whole rows; a first load never needs their keys
        self._unindexed_bytes = 0
        self._draft = Draft()  # the unindexed rows before those

    def used_bytes(self) -> int:
        """In memory or in the draft's file, whichever is more. One change can load the draft, so its decoded size is limited too."""
        draft = self._draft if self._draft.rows else self._loaded.draft
        return max(self.size - draft.arrow_bytes, draft.file_bytes(), draft.arrow_bytes // 2)

    def has_row_group(self) -> bool:
        return self._unindexed_bytes >= SPILL_BYTES

    def spill(self, table: Table) -> None:
        if self._loaded.is_unused() and self._draft.take(table, self._unindexed, self._unindexed_bytes):
            self._unindexed, self._unindexed_bytes = [], 0

    def has_rows(self) -> bool:
        return bool(self._rows or self._loaded.numbers or self._counts or self._unindexed or self._draft.rows)

    def key_of(self, row: Row) -> Key:
        return tuple(_comparable(value) if type(value) in (list, dict) else value for value in map(row.get, self.key_ids))

    def truncate(self) -> None:
        self.clear()
        self.is_truncated = True

    def use_key(self, ids: tuple[int, ...], has_key: bool) -> None:
        """Rows may be buffered only if a table without a key has gained a column."""
        if (ids, has_key) != (self.key_ids, self.has_key):
            self._index()
            self._counts = collections.Counter({tuple(map(dict(zip(self.key_ids, key, strict=True)).get, ids)): copies for key, copies in self._counts.items()})
        self.key_ids, self.has_key = ids, has_key

    def count(self, row: Row, copies: int, must_exist: bool = False) -> None:
        self._expects_rows = self._expects_rows or must_exist
        self._index()
        self._counts[self.key_of(row)] += copies

    def delete(self, key: Key) -> None:
        self._set(key, None)

    def put(self, key: Key, row: Row) -> None:
        self._set(key, _Pending(row))

    def _set(self, key: Key, row: _Pending | None) -> None:
        self._index()
        self._loaded.numbers.pop(key, None)
        self._rows[key] = row

    def put_all(self, columns: dict[int, pa.Array]) -> None:
        """The columns hold whole rows."""
        self._unindexed.append(columns)
        self._unindexed_bytes += size_of(columns)

    def _index(self) -> None:
        if self._draft.rows:
            keys = [key for columns in self._draft.read(self.key_ids) for key in _keys_of(columns, self.key_ids)]
            self._note_keys(keys)
            if self.has_key:
                self._loaded.add_draft(keys, self._draft)
            self._draft = Draft()
        self._unindexed_bytes = 0
        while self._unindexed:
            columns = self._unindexed.pop(0)
            keys = _keys_of(columns, self.key_ids)
            self._note_keys(keys)
            if self.has_key:
                self._loaded.add(keys, columns)

    def _note_keys(self, keys: list[Key]) -> None:
        if not self.has_key:
            self._counts.update(keys)
        elif self._rows:
            for key in self._rows.keys() & keys:
                del self._rows[key]

    def _only_appends(self, table: Table) -> bool:
        """True if it is quick to tell that the unindexed rows replace no row and undo no delete."""
        if not self.has_key:
            return not -self._counts
        first = self.key_ids[0]
        if self._rows or self._loaded.numbers or not table.schema().field_ids >= set(self.key_ids):
            return False
        if str(table.schema().find_type(first)) not in _INTEGERS:
            return False
        keys = pa.concat_arrays([storage_of(columns[first]).cast(pa.int64()) for columns in itertools.chain(self._draft.read([first]), self._unindexed)])
        if not keys or keys.null_count or not (pc.all(pc.less(keys[:-1], keys[1:])).as_py() or len(keys.unique()) == len(keys)):
            return False
        lowest = pc.min(keys).as_py()
        highs = () if self.is_truncated else ((task.file.upper_bounds or {}).get(first) for task in plan_files(table))
        return all(high is not None and int.from_bytes(high, "little", signed=True) < lowest for high in highs)

    def patch(self, old_key: Key, key: Key, row: Row, must_exist: bool) -> None:
        """Takes the values that `row` lacks from the row with `old_key`."""
        self._index()
        old = _Pending(self._loaded.pop(old_key)) if old_key in self._loaded.numbers else self._rows.get(old_key, _Pending({}, old_key))
        self._rows[old_key] = None
        # No stored row has the empty key.
        self._set(key, _Pending(old.values | row, old.base, must_exist) if old else _Pending(row, (), must_exist))

    def write(self, table: Table) -> FileChanges:
        """Keeps the buffered changes, because the commit can fail."""
        if self._draft.rows:
            self.spill(table)
        if (self._draft.rows and not self._draft.fits(table)) or ((self._draft.rows or self._unindexed) and not self._only_appends(table)):
            self._index()
        writer = FileWriter(table)
        heirs = {row.base: row for row in self._rows.values() if row and row.base}
        surplus = -self._counts
        if not self.has_key:
            keys: Collection[Key] = set(surplus)
        else:
            keys = {*self._loaded.numbers, *self._rows} if self._rows else self._loaded.numbers
        changes = FileChanges(removes_all=self.is_truncated)
        if keys and not self.is_truncated:
            matcher = Matcher(table, self.key_ids, keys)
            for task in filter(matcher.may_match, plan_files(table)):
                deleted = functools.cache(functools.partial(deleted_positions, table, task))
                found, inherited = self._find(table, task, matcher, deleted, heirs, surplus)
                if found:
                    writer.add_rows(_completed(table, task, inherited))
                    _delete(table, task, found, deleted(), writer, changes)
        # While a snapshot is running, an update can precede its row. The snapshot then delivers the whole row.
        orphans = [row.values for row in self._rows.values() if row and row.must_exist and (row.base == () or row.base in heirs)]
        if orphans:
            self._report_missing("an update left out an unchanged TOAST value, and the table did not have the row")
        if +surplus and self._expects_rows:
            self._report_missing("the table did not have a row that the source updated or deleted")
        changes.added += self._loaded.write(table, writer)
        if self._draft.rows:
            changes.added.append(self._draft.upload(table))
        for columns in self._unindexed:
            writer.add(to_table(columns, len(columns[self.key_ids[0]]), table.schema()))
        writer.add_rows([row.values for row in self._rows.values() if row and row.base is None] + orphans)
        writer.add_rows([dict(zip(self.key_ids, key, strict=True)) for key in self._counts.elements()])
        changes.added += writer.finish()
        return changes

    def _find(self, table: Table, task: FileScanTask, matcher: Matcher, deleted: Callable[[], BitMap], heirs: dict[Key, _Pending],
              surplus: collections.Counter[Key]) -> tuple[BitMap, dict[int, Row]]:
        """Returns the positions of the old rows in this file, and the new values of those that a partial update has changed."""
        found, inherited = BitMap(), {}
        pieces = read_pieces(table, task.file, matcher.schema, max_rows=_KEY_PIECE_ROWS) if self.has_key else read_pieces(table, task.file, matcher.schema)
        for start, piece in pieces:
            for number, key in matcher.matches(piece):
                if start + number in deleted():
                    continue
                if self.has_key:
                    found.add(start + number)
                    if key in heirs:
                        inherited[start + number] = heirs.pop(key).values
                elif surplus[key] > 0:
                    found.add(start + number)
                    surplus[key] -= 1
        return found, inherited


def _completed(table: Table, task: FileScanTask, inherited: dict[int, Row]) -> list[Row]:
    """`inherited` is in the order of the positions."""
    ids = [field.field_id for field in table.schema().fields]
    stored = (row for piece in read_rows(table, task.file, table.schema(), BitMap(inherited.keys())) for row in to_tuples(piece))
    return [dict(zip(ids, old, strict=True)) | new for old, new in zip(stored, inherited.values(), strict=True)]


def _delete(table: Table, task: FileScanTask, found: BitMap, deleted: BitMap, writer: FileWriter, changes: FileChanges) -> None:
    """Writes a delete file, or else copies the remaining rows."""
    remaining = BitMap(range(task.file.record_count)) - deleted - found
    # To apply a delete file, Iceberg's Java library adds its own column `_pos`, and fails if the table has one.
    if (writes_deletes(table.properties) and remaining and len(found) < DELETED_SHARE_MAX * task.file.record_count
            and "_pos" not in table.schema().column_names):
        changes.added.append(write_deletes(table, task.file, deleted | found))
        changes.removed.update(file.file_path for file in own_deletes(task))
    else:
        changes.remove(task)
        for piece in read_rows(table, task.file, table.schema(), remaining):
            writer.add(piece)
