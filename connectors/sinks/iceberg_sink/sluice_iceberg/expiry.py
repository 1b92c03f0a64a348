# SPDX-License-Identifier: Apache-2.0
"""Chooses the snapshots that expire, by the retention policy of Iceberg's specification, and finds the files that only they use."""
import dataclasses
import threading
from collections.abc import Callable, Collection
from typing import TypeVar

import cachetools
from pyiceberg.io import FileIO
from pyiceberg.manifest import ManifestFile, read_manifest_list
from pyiceberg.table import Table
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.table.refs import SnapshotRefType
from pyiceberg.table.snapshots import Snapshot

from .manifests import live_entries
from .policy import DEFAULT_MAX_AGE_MS, MAX_AGE, MAX_REF_AGE, MIN_SNAPSHOTS, number

_CACHED_PATHS_MAX = 50_000
_CACHED_MANIFESTS_MAX = 5000

T = TypeVar("T")
U = TypeVar("U")


@dataclasses.dataclass
class Expired:
    refs: list[str]
    snapshots: list[Snapshot]


def find_expired(metadata: TableMetadata, now_ms: int, kept_sequence: int, kept_refs: Collection[str]) -> Expired:
    """The main branch keeps its snapshots from `kept_sequence` on."""
    properties = metadata.properties
    max_age, min_count = number(properties, MAX_AGE, DEFAULT_MAX_AGE_MS, 0), number(properties, MIN_SNAPSHOTS, 1, 1)
    snapshots = {snapshot.snapshot_id: snapshot for snapshot in metadata.snapshots}
    refs, kept, on_branches = [], set(), set()
    cutoff = now_ms - max_age
    for name, ref in metadata.refs.items():
        snapshot, max_ref_age = snapshots.get(ref.snapshot_id), ref.max_ref_age_ms or number(properties, MAX_REF_AGE, 0, 1)
        if snapshot and name != "main" and name not in kept_refs and 0 < max_ref_age < now_ms - snapshot.timestamp_ms:
            refs.append(name)
            continue
        kept.add(ref.snapshot_id)
        count, is_kept = 0, True
        while snapshot and ref.snapshot_ref_type == SnapshotRefType.BRANCH:
            is_kept = is_kept and (count < (ref.min_snapshots_to_keep or min_count)
                                   or now_ms - snapshot.timestamp_ms <= (ref.max_snapshot_age_ms or max_age)
                                   or (name == "main" and (snapshot.sequence_number or 0) >= kept_sequence))
            if is_kept:
                kept.add(snapshot.snapshot_id)
                cutoff = min(cutoff, snapshot.timestamp_ms) if name == "main" else cutoff
            on_branches.add(snapshot.snapshot_id)
            snapshot = None if snapshot.parent_snapshot_id is None else snapshots.get(snapshot.parent_snapshot_id)
            count += 1
    # A snapshot on no branch may await an audit, or the undoing of a rollback. It stays while the main branch keeps an older one.
    return Expired(refs, [snapshot for each, snapshot in snapshots.items() if each not in kept and (each in on_branches or snapshot.timestamp_ms < cutoff)])


def _weight(items: Collection[object]) -> int:
    return len(items) + 1


@cachetools.cached(cachetools.LRUCache(_CACHED_MANIFESTS_MAX, _weight), key=lambda _, snapshot: snapshot.manifest_list, lock=threading.Lock())
def _manifests(io: FileIO, snapshot: Snapshot) -> list[ManifestFile]:
    return list(read_manifest_list(io.new_input(snapshot.manifest_list)))


@cachetools.cached(cachetools.LRUCache(_CACHED_PATHS_MAX, _weight), key=lambda _, manifest: manifest.manifest_path, lock=threading.Lock())
def _paths(io: FileIO, manifest: ManifestFile) -> list[str]:
    return [entry.data_file.file_path for entry in live_entries(io, manifest)]


def _unless_deleted(read: Callable[[FileIO, T], list[U]], io: FileIO, item: T) -> list[U]:
    try:
        return read(io, item)
    except FileNotFoundError:  # by another engine, or by an earlier attempt
        return []


def unused_files(table: Table, expired: Collection[Snapshot]) -> list[str]:
    """The files that only these snapshots use, each before the file that lists it. A file outside the table's directories may be shared."""
    io, metadata = table.io, table.metadata
    lists = {snapshot.manifest_list for snapshot in expired} - {snapshot.manifest_list for snapshot in metadata.snapshots}
    used = {manifest for snapshot in metadata.snapshots for manifest in _manifests(io, snapshot)}
    unused = {manifest for snapshot in expired for manifest in _unless_deleted(_manifests, io, snapshot)} - used
    files = {path for manifest in unused for path in _unless_deleted(_paths, io, manifest)}
    for manifest in used:
        if files:
            files.difference_update(_paths(io, manifest))
    directories = (metadata.location, *map(metadata.properties.get, ("write.data.path", "write.metadata.path")))
    prefixes = tuple(f"{directory.rstrip('/')}/" for directory in directories if directory)
    return [path for path in (*files, *(manifest.manifest_path for manifest in unused), *lists) if path.startswith(prefixes)]
