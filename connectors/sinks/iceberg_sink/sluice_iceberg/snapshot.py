# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Writes the manifests of one snapshot.

pyiceberg's transactions cannot be used for this. They retry a commit on top of whatever another writer has added, which would defeat the fencing.
"""
import copy
import dataclasses
import itertools
import uuid

from pyiceberg.manifest import DataFile, ManifestContent, ManifestEntry, ManifestFile, ManifestWriter, write_manifest, write_manifest_list
from pyiceberg.table import Table
from pyiceberg.table.snapshots import Operation, Snapshot, SnapshotSummaryCollector, Summary, update_snapshot_summaries

_SMALL_MANIFEST_BYTES = 256 << 10
_SMALL_MANIFESTS_MAX = 32


@dataclasses.dataclass
class FileChanges:
    added: list[DataFile] = dataclasses.field(default_factory=list)
    removed: set[str] = dataclasses.field(default_factory=set)  # paths of data files
    removes_all: bool = False
    adopted: list[ManifestFile] = dataclasses.field(default_factory=list)  # of a branch; their files are added too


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
        self._has_removed = False
        self.id = table.metadata.new_snapshot_id()
        self.sequence = table.metadata.next_sequence_number()
        self.paths = [file.file_path for file in changes.added]  # every file that only this snapshot uses

    def write(self) -> Snapshot:
        added = self._write_added() + self._adopt()
        manifests = added + self._carry_over()
        path = self._new_path(f"snap-{self.id}-0-{uuid.uuid4()}.avro")
        parent_id = self._parent.snapshot_id if self._parent else None
        with write_manifest_list(2, self._table.io.new_output(path), self.id, parent_id, self.sequence, "deflate") as writer:
            writer.add_manifests(manifests)
        operation = Operation.APPEND if not self._has_removed else Operation.OVERWRITE if added else Operation.DELETE
        summary = update_snapshot_summaries(Summary(operation, **self._totals.build()), self._parent.summary if self._parent else None)
        return Snapshot(snapshot_id=self.id, parent_snapshot_id=parent_id, sequence_number=self.sequence, manifest_list=path, summary=summary,
                        schema_id=self._metadata.current_schema_id)

    def _new_path(self, name: str) -> str:
        path: str = self._table.location_provider().new_metadata_location(name)
        self.paths.append(path)
        return path

    def _new_manifest(self, spec_id: int) -> ManifestWriter:
        output = self._table.io.new_output(self._new_path(next(self._names)))
        return write_manifest(2, self._metadata.specs()[spec_id], self._metadata.schema(), output, self.id, "deflate")

    def _write_added(self) -> list[ManifestFile]:
        if not self._changes.added:
            return []
        with self._new_manifest(self._metadata.default_spec_id) as writer:
            for file in self._changes.added:
                if self._is_staged:
                    # Some versions of Iceberg's expiry delete every file that a snapshot of a removed branch has added.
                    writer.existing(ManifestEntry.from_args(snapshot_id=self.id, sequence_number=self.sequence, file_sequence_number=self.sequence,
                                                            data_file=file))
                else:
                    writer.add(ManifestEntry.from_args(sequence_number=None, data_file=file))
                self._totals.add_file(file, self._metadata.schema(), self._metadata.spec())
        return [writer.to_manifest_file()]

    def _adopt(self) -> list[ManifestFile]:
        result = []
        for manifest in self._changes.adopted:
            if entries := manifest.fetch_manifest_entry(self._table.io):
                with self._new_manifest(manifest.partition_spec_id) as writer:
                    for entry in entries:
                        writer.add(ManifestEntry.from_args(sequence_number=None, data_file=entry.data_file))
                        self._totals.add_file(entry.data_file, self._metadata.schema(), self._metadata.specs()[manifest.partition_spec_id])
                result.append(writer.to_manifest_file())
        return result

    def _is_removed(self, entry: ManifestEntry) -> bool:
        return self._changes.removes_all or entry.data_file.file_path in self._changes.removed

    def _carry_over(self) -> list[ManifestFile]:
        """Rewrites the manifests that list a removed file, and merges small ones so that their number stays bounded."""
        result: list[ManifestFile] = []
        small: list[ManifestFile] = []
        for manifest in self._parent.manifests(self._table.io) if self._parent else []:
            if not manifest.has_added_files() and not manifest.has_existing_files():
                continue
            if manifest.content != ManifestContent.DATA:
                result.append(manifest)  # another engine's deletes
            elif (self._changes.removed or self._changes.removes_all) and any(map(self._is_removed, manifest.fetch_manifest_entry(self._table.io))):
                result.append(self._rewrite([manifest]))
            elif manifest.manifest_length < _SMALL_MANIFEST_BYTES and manifest.partition_spec_id == self._metadata.default_spec_id:
                small.append(manifest)
            else:
                result.append(manifest)
        return result + (small if len(small) < _SMALL_MANIFESTS_MAX else [self._rewrite(small)])

    def _rewrite(self, manifests: list[ManifestFile]) -> ManifestFile:
        spec_id = manifests[0].partition_spec_id
        with self._new_manifest(spec_id) as writer:
            for manifest in manifests:
                for entry in manifest.fetch_manifest_entry(self._table.io):
                    if self._is_removed(entry):
                        writer.delete(entry)
                        self._totals.remove_file(entry.data_file, self._metadata.schema(), self._metadata.specs()[spec_id])
                        self._has_removed = True
                    else:
                        writer.existing(entry)
        return writer.to_manifest_file()
