# SPDX-License-Identifier: Apache-2.0
"""Lists the files of a snapshot. Manifests never change, so the recent ones are cached."""
import threading
from collections.abc import Iterator

import cachetools
from pyiceberg.io import FileIO
from pyiceberg.manifest import DataFileContent, ManifestEntry, ManifestFile
from pyiceberg.table import FileScanTask, Table
from pyiceberg.table.delete_file_index import DeleteFileIndex
from sluice import TransientError

_CACHED_STATISTICS_MAX = 50_000  # one per file and column


def _weight(entries: list[ManifestEntry]) -> int:
    return 1 + sum(2 + len(entry.data_file.value_counts or ()) for entry in entries)


@cachetools.cached(cachetools.LRUCache(_CACHED_STATISTICS_MAX, _weight), key=lambda _, manifest: manifest.manifest_path, lock=threading.Lock())
def live_entries(io: FileIO, manifest: ManifestFile) -> list[ManifestEntry]:
    return list(manifest.fetch_manifest_entry(io)) if has_live_files(manifest) else []


def has_live_files(manifest: ManifestFile) -> bool:
    return bool(manifest.has_added_files() or manifest.has_existing_files())


def current_entries(table: Table) -> Iterator[ManifestEntry]:
    snapshot = table.current_snapshot()
    for manifest in snapshot.manifests(table.io) if snapshot else []:
        yield from live_entries(table.io, manifest)


def plan_files(table: Table) -> list[FileScanTask]:
    """The data files of the current snapshot, each with its position delete files."""
    data, deletes = [], DeleteFileIndex()
    for entry in current_entries(table):
        if entry.data_file.content == DataFileContent.DATA:
            data.append(entry)
        elif entry.data_file.content == DataFileContent.POSITION_DELETES:
            deletes.add_delete_file(entry, entry.data_file.partition)
        else:
            raise TransientError("iceberg.table_changed", f"another writer has added equality deletes to table {table.name()[-1]}, which the sink cannot read",
                                 hint="Compact the table with a query engine, so that it has no delete files.")
    return [FileScanTask(entry.data_file, deletes.for_data_file(entry.sequence_number or 0, entry.data_file, entry.data_file.partition)) for entry in data]
