# SPDX-License-Identifier: Apache-2.0
"""Stores the mirror engine's state in the registry table.

A small value is a property. Every commit rewrites all properties, so a large value is the only row of a snapshot, whose id is the property.
A tag keeps that snapshot from expiry, and its files from the removal of orphans.
S3 Tables does not maintain a table with tags, so there a large value is a row of the main branch.
"""
import contextlib
import hashlib
import time

from pyiceberg.table import Table
from pyiceberg.table import update as rest
from sluice import FatalError

from .data_files import FileWriter, read_file
from .manifests import plan_files
from .merge import ChangeBuffer, Matcher
from .names import REGISTRY_TABLE
from .snapshot import FileChanges, SnapshotWriter, snapshot_of, view_of
from .target import Session

_PREFIX = "sluice-mirror:"
_INLINE, _SNAPSHOT, _ROW = "=", "@", "#"
_INLINE_CHARACTERS_MAX = 8 << 10
_CACHED_CHARACTERS_MAX = 64 << 10
_CACHED_VALUES_MAX = 64
_FRESH_SECONDS = 2


def _tag(snapshot_id: int) -> str:
    return f"sluice_state_{snapshot_id}"


def _snapshot_of(entry: str) -> int | None:
    return int(entry[1:]) if entry.startswith(_SNAPSHOT) and entry[1:].isdecimal() else None


def _row_key(key: str) -> str:
    """A file's bounds have only the start of a string."""
    return hashlib.sha256(key.encode()).hexdigest()


class StateStore:
    def __init__(self, session: Session) -> None:
        self._session = session
        self._table: Table | None = None
        self._fresh_until = 0.0
        self._cached: dict[str, tuple[int, str]] = {}  # the snapshot and the value, by key

    def _load(self) -> Table | None:
        if not self._table or time.monotonic() >= self._fresh_until:
            self._table = self._session.lake.load(REGISTRY_TABLE)
            self._fresh_until = time.monotonic() + _FRESH_SECONDS
        return self._table

    def read(self, key: str) -> str | None:
        table = self._load()
        entry: str | None = table.properties.get(_PREFIX + key) if table else None
        if table is None or entry is None:
            return None
        if entry.startswith(_INLINE):
            return entry[1:]
        if entry.startswith(_ROW) and entry[1:].isdecimal() and (row := self._read_row(table, key, int(entry[1:]))) is not None:
            return row
        snapshot_id = _snapshot_of(entry)
        if not snapshot_id or not table.snapshot_by_id(snapshot_id):
            raise FatalError("iceberg.state", f"the property {_PREFIX}{key} of table {self._session.lake.label(REGISTRY_TABLE)} names no snapshot",
                             hint=f"Remove the properties that start with {_PREFIX}, restart the connector and request a snapshot of every table.")
        if self._cached.get(key, (0, ""))[0] == snapshot_id:
            return self._cached[key][1]
        view = view_of(table, snapshot_id)
        value = "".join(text for task in view.scan().plan_files() for piece in read_file(view, task, view.schema()) for text in piece[0].to_pylist())
        self._remember(key, snapshot_id, value)
        return value

    def write(self, key: str, value: str | None) -> None:
        table = self._load() or self._session.registry.create_table()
        self._session.check_epochs(table)
        self._fresh_until = 0  # until the outcome is known
        self._cached.pop(key, None)
        old = _snapshot_of(table.properties.get(_PREFIX + key, ""))
        garbage = self._files_of(table, old) if old and table.snapshot_by_id(old) else []
        updates: list[rest.TableUpdate] = []
        requirements: list[rest.TableRequirement] = []
        large = value if value and len(value) > _INLINE_CHARACTERS_MAX else None
        entry = ""
        if (large and "key" in table.schema().column_names) or table.properties.get(_PREFIX + key, "").startswith(_ROW):
            requirements.append(rest.AssertRefSnapshotId(ref="main", snapshot_id=table.metadata.current_snapshot_id))
            entry = self._write_row(table, key, large, updates)
        elif large:
            entry = self._write_large(table, key, large, updates)
        if value is None:
            updates.append(rest.RemovePropertiesUpdate(removals=[_PREFIX + key]))
        else:
            updates.append(rest.SetPropertiesUpdate(updates={_PREFIX + key: entry if large else _INLINE + value}))
        if old and garbage:
            updates += [rest.RemoveSnapshotRefUpdate(ref_name=_tag(old)), rest.RemoveSnapshotsUpdate(snapshot_ids=[old])]
        self._session.lake.commit(table, requirements, updates)
        self._table, self._fresh_until = table, time.monotonic() + _FRESH_SECONDS
        for path in garbage:
            with contextlib.suppress(OSError):
                table.io.delete(path)

    def _remember(self, key: str, snapshot_id: int, value: str) -> None:
        """The engine reads one such value for each batch."""
        if len(value) <= _CACHED_CHARACTERS_MAX:
            self._cached[key] = snapshot_id, value
        if len(self._cached) > _CACHED_VALUES_MAX:
            del self._cached[next(iter(self._cached))]

    def _write_large(self, table: Table, key: str, value: str, updates: list[rest.TableUpdate]) -> str:
        view = view_of(table, None)
        files = FileWriter(view)
        files.add_rows([{view.schema().fields[0].field_id: value}])
        snapshot = SnapshotWriter(view, FileChanges(files.finish())).write()
        updates += [rest.AddSnapshotUpdate(snapshot=snapshot),
                    rest.SetSnapshotRefUpdate(ref_name=_tag(snapshot.snapshot_id), type="tag", snapshot_id=snapshot.snapshot_id,
                                              max_ref_age_ms=None, max_snapshot_age_ms=None, min_snapshots_to_keep=None)]
        self._remember(key, snapshot.snapshot_id, value)
        return f"{_SNAPSHOT}{snapshot.snapshot_id}"

    def _read_row(self, table: Table, key: str, version: int) -> str | None:
        if self._cached.get(key, (0, ""))[0] == version:
            return self._cached[key][1]
        matcher = Matcher(table, (table.schema().find_field("key").field_id,), {(_row_key(key),)})
        for task in filter(matcher.may_match, plan_files(table)):
            for piece in read_file(table, task, table.schema()):
                for number, _ in matcher.matches(piece.select(["key"])):
                    value: str = piece["value"][number].as_py()
                    self._remember(key, version, value)
                    return value
        return None

    def _write_row(self, table: Table, key: str, value: str | None, updates: list[rest.TableUpdate]) -> str:
        """None deletes the row. Removing the earlier snapshots keeps the metadata small, and the service deletes their files."""
        key_id, value_id = (table.schema().find_field(name).field_id for name in ("key", "value"))
        changes = ChangeBuffer(lambda _reason: None)
        changes.use_key((key_id,), has_key=True)
        changes.delete((_row_key(key),))
        if value is not None:
            changes.put((_row_key(key),), {key_id: _row_key(key), value_id: value})
        snapshot = SnapshotWriter(table, changes.write(table)).write()
        updates += [rest.AddSnapshotUpdate(snapshot=snapshot),
                    rest.SetSnapshotRefUpdate(ref_name="main", type="branch", snapshot_id=snapshot.snapshot_id,
                                              max_ref_age_ms=None, max_snapshot_age_ms=None, min_snapshots_to_keep=None),
                    *(rest.RemoveSnapshotsUpdate(snapshot_ids=[old.snapshot_id]) for old in table.snapshots() if old.snapshot_id != snapshot.parent_snapshot_id)]
        if value is not None:
            self._remember(key, snapshot.snapshot_id, value)
        return f"{_ROW}{snapshot.snapshot_id}"

    def _files_of(self, table: Table, snapshot_id: int) -> list[str]:
        snapshot = snapshot_of(table, snapshot_id)
        manifests = snapshot.manifests(table.io)
        data = [entry.data_file.file_path for manifest in manifests for entry in manifest.fetch_manifest_entry(table.io)]
        return [*data, *(manifest.manifest_path for manifest in manifests), snapshot.manifest_list]
