# SPDX-License-Identifier: Apache-2.0
"""Writes the manifests of one snapshot.

pyiceberg's transactions cannot be used for this. They retry a commit on top of whatever another writer has added, which would defeat the fencing.
"""
import collections
import copy
import dataclasses
import itertools
import uuid
from collections.abc import Iterable

from pyiceberg.manifest import DataFile, DataFileContent, ManifestContent, ManifestEntry, ManifestFile, ManifestWriter, ManifestWriterV2, write_manifest_list
from pyiceberg.table import FileScanTask, Table
from pyiceberg.table.snapshots import Operation, Snapshot, SnapshotSummaryCollector, Summary, update_snapshot_summaries

from .deletes import own_deletes
from .manifests import has_live_files, live_entries

_SMALL_MANIFEST_BYTES = 256 << 10
_SMALL_MANIFESTS_MAX = 8  # of one kind

Kind = tuple[ManifestContent, int]  # a manifest lists data files or delete files, of one partition spec


@dataclasses.dataclass
class FileChanges:
    added: list[DataFile] = dataclasses.field(default_factory=list)  # data files and delete files
    removed: set[str] = dataclasses.field(default_factory=set)  # their paths
    removes_all: bool = False
    adopted: list[ManifestFile] = dataclasses.field(default_factory=list)  # of a branch; their files are added too
    keeps_rows: bool = False  # a compaction

    def remove(self, task: FileScanTask) -> None:
        self.removed.update(file.file_path for file in (task.file, *own_deletes(task)))


@dataclasses.dataclass
class Attempt:
    snapshot: int
    paths: list[str]
    data_bytes: int


class _DeleteManifestWriter(ManifestWriterV2):
    def content(self) -> ManifestContent:
        return ManifestContent.DELETES

    @property
    def _meta(self) -> dict[str, str]:
        return {**super()._meta, "content": "deletes"}


def snapshot_of(table: Table, snapshot_id: int | None = None) -> Snapshot:
    """Returns a snapshot that must exist, by default the current one."""
    snapshot = table.current_snapshot() if snapshot_id is None else table.snapshot_by_id(snapshot_id)
    if snapshot is None:
        raise RuntimeError(f"table {'.'.join(table.name())} has no snapshot {snapshot_id or 'on its branch'}")
    return snapshot


def summary_of(snapshot: Snapshot) -> Summary:
    """Returns the summary, which format version 2 requires."""
    if snapshot.summary is None:
        raise RuntimeError(f"snapshot {snapshot.snapshot_id} has no summary")
    return snapshot.summary


def view_of(table: Table, snapshot_id: int | None, schema_id: int | None = None) -> Table:
    """The table with another current snapshot and schema. It serves to read and write files, but not to commit."""
    view = copy.copy(table)
    view.metadata = table.metadata.model_copy(update={
        "current_snapshot_id": snapshot_id, "current_schema_id": table.metadata.current_schema_id if schema_id is None else schema_id})
    return view


class SnapshotWriter:
    def __init__(self, table: Table, changes: FileChanges, is_staged: bool = False) -> None:
        """`is_staged`: the main branch will adopt the files."""
        self._is_staged = is_staged
        self._table = table
        self._changes = changes
        self._metadata = table.metadata
        self._parent = table.metadata.current_snapshot()
        self._totals = SnapshotSummaryCollector()
        self._names = (f"{uuid.uuid4()}-m{number}.avro" for number in itertools.count())
        self.id = table.metadata.new_snapshot_id()
        self.sequence = table.metadata.next_sequence_number()
        self.paths = [file.file_path for file in changes.added]  # every file that only this snapshot uses

    def write(self) -> Snapshot:
        manifests = self._write_added(self._changes.added)
        for manifest in self._changes.adopted:
            manifests += self._write_added(entry.data_file for entry in live_entries(self._table.io, manifest))
        manifests += self._carry_over()
        path = self._new_path(f"snap-{self.id}-0-{uuid.uuid4()}.avro")
        parent_id = self._parent.snapshot_id if self._parent else None
        with write_manifest_list(2, self._table.io.new_output(path), self.id, parent_id, self.sequence, "deflate") as writer:
            writer.add_manifests(manifests)
        return Snapshot(snapshot_id=self.id, parent_snapshot_id=parent_id, sequence_number=self.sequence, manifest_list=path, summary=self._summary(),
                        schema_id=self._metadata.current_schema_id)

    def _summary(self) -> Summary:
        """Other engines' compactions look for new deletes only in snapshots whose operation is overwrite or delete."""
        counts = self._totals.metrics
        deletes_rows = counts.removed_data_files or counts.added_delete_files
        operation = Operation.APPEND if not deletes_rows else Operation.OVERWRITE if counts.added_data_files else Operation.DELETE
        summary = update_snapshot_summaries(Summary(operation, **self._totals.build()), self._parent.summary if self._parent else None)
        return Summary(Operation.REPLACE, **summary.additional_properties) if self._changes.keeps_rows else summary

    def _new_path(self, name: str) -> str:
        path: str = self._table.location_provider().new_metadata_location(name)
        self.paths.append(path)
        return path

    def _new_manifest(self, kind: Kind) -> ManifestWriter:
        output = self._table.io.new_output(self._new_path(next(self._names)))
        writer = ManifestWriterV2 if kind[0] == ManifestContent.DATA else _DeleteManifestWriter
        return writer(self._metadata.specs()[kind[1]], self._metadata.schema(), output, self.id, "deflate")

    def _write_added(self, files: Iterable[DataFile]) -> list[ManifestFile]:
        """The files share one sequence number. A position delete also applies to a data file with the same number."""
        kinds: dict[Kind, list[DataFile]] = collections.defaultdict(list)
        for file in files:
            kinds[ManifestContent.DATA if file.content == DataFileContent.DATA else ManifestContent.DELETES, file.spec_id].append(file)
        result = []
        for kind, members in kinds.items():
            with self._new_manifest(kind) as writer:
                for file in members:
                    if self._is_staged:
                        # Some versions of Iceberg's expiry delete every file that a snapshot of a removed branch has added.
                        writer.existing(ManifestEntry.from_args(snapshot_id=self.id, sequence_number=self.sequence, file_sequence_number=self.sequence,
                                                                data_file=file))
                    else:
                        writer.add(ManifestEntry.from_args(sequence_number=None, data_file=file))
                    self._totals.add_file(file, self._metadata.schema(), self._metadata.specs()[file.spec_id])
            result.append(writer.to_manifest_file())
        return result

    def _is_removed(self, entry: ManifestEntry) -> bool:
        return self._changes.removes_all or entry.data_file.file_path in self._changes.removed

    def _lists_removed(self, manifest: ManifestFile) -> bool:
        return self._changes.removes_all or bool(self._changes.removed and any(map(self._is_removed, live_entries(self._table.io, manifest))))

    def _carry_over(self) -> list[ManifestFile]:
        """Rewrites the manifests that list a removed file, and merges small ones so that their number stays bounded."""
        result: list[ManifestFile] = []
        small: dict[Kind, list[ManifestFile]] = collections.defaultdict(list)
        large: list[ManifestFile] = []
        for manifest in filter(has_live_files, self._parent.manifests(self._table.io) if self._parent else []):
            if manifest.manifest_length < _SMALL_MANIFEST_BYTES:
                small[manifest.content, manifest.partition_spec_id].append(manifest)
            else:
                large.append(self._rewrite([manifest]) if self._lists_removed(manifest) else manifest)
        for manifests in small.values():
            merged = manifests if len(manifests) >= _SMALL_MANIFESTS_MAX else list(filter(self._lists_removed, manifests))
            for manifest in manifests:
                if manifest not in merged:
                    result.append(manifest)
                elif manifest is merged[0]:
                    result.append(self._rewrite(merged))
        return result + large

    def _rewrite(self, manifests: list[ManifestFile]) -> ManifestFile:
        spec_id = manifests[0].partition_spec_id
        with self._new_manifest((manifests[0].content, spec_id)) as writer:
            for manifest in manifests:
                for entry in live_entries(self._table.io, manifest):
                    if self._is_removed(entry):
                        writer.delete(entry)
                        self._totals.remove_file(entry.data_file, self._metadata.schema(), self._metadata.specs()[spec_id])
                    else:
                        writer.existing(entry)
        return writer.to_manifest_file()


def live_rows(snapshot: Snapshot) -> int:
    """Too low if another engine has left delete files whose data files are gone."""
    return int(snapshot.summary["total-records"] or 0) - int(snapshot.summary["total-position-deletes"] or 0) if snapshot.summary else 0
