# SPDX-License-Identifier: Apache-2.0
"""Checks what other writers have done to a table since the connector's last snapshot."""
import contextlib
from collections.abc import Iterator

from pyiceberg.serializers import FromInputFile
from pyiceberg.table import Table
from pyiceberg.table.snapshots import Operation, Snapshot

from .checkpoint import Checkpoint


def _changed(how: str) -> tuple[str, str]:
    return "iceberg.table_changed", f"no longer has the rows that the connector wrote: {how}"


class History:
    """A snapshot that was checked ends later checks. It is kept as a mark: the id of the connector's snapshot, and its own."""

    def __init__(self, connector_key: str, is_mirror: bool) -> None:
        self._property = f"sluice.checked.{connector_key}"
        self._is_mirror = is_mirror
        self._mark = ""
        self._expired: dict[int, Snapshot | None] = {}  # by id; None if no earlier metadata file has it

    def find_interference(self, table: Table, checkpoint: Checkpoint) -> tuple[str, str] | None:
        """Returns a condition's code and text if the table has lost the content of the connector's last snapshot, or may have."""
        found = self._check(table, checkpoint)
        if not found:
            self.mark_checked(table, checkpoint)
        return found

    def mark_checked(self, table: Table, checkpoint: Checkpoint) -> None:
        self._mark, self._expired = f"{checkpoint.snapshot} {table.metadata.current_snapshot_id}", {}

    def unsaved(self, table: Table, checkpoint: Checkpoint) -> dict[str, str]:
        """The property that a restart needs after mark_checked, if the snapshots where its check would end have expired."""
        known = self._harmless(checkpoint, table.properties.get(self._property, ""))
        return {} if any(map(table.snapshot_by_id, known)) else {self._property: self._mark}

    def _harmless(self, checkpoint: Checkpoint, *marks: str) -> set[int]:
        pairs = (mark.partition(" ") for mark in marks)
        return {checkpoint.snapshot, *(int(checked) for own, _, checked in pairs if own == str(checkpoint.snapshot) and checked.isdecimal())}

    def _check(self, table: Table, checkpoint: Checkpoint) -> tuple[str, str] | None:
        harmless = self._harmless(checkpoint, self._mark, table.properties.get(self._property, ""))
        oldest = None
        for snapshot in self._ancestors(table):
            if snapshot.snapshot_id in harmless:
                return None
            if (snapshot.sequence_number or 0) < checkpoint.sequence:
                return _changed(f"it was rolled back to before snapshot {checkpoint.snapshot}")
            if self._is_mirror and snapshot.summary and snapshot.summary.operation != Operation.REPLACE:
                return _changed(f"another writer changed its rows in snapshot {snapshot.snapshot_id}")
            if snapshot.parent_snapshot_id in harmless:
                return None
            oldest = snapshot
        if oldest is None:
            return _changed(f"it was replaced after snapshot {checkpoint.snapshot}")
        return self._compare_counts(oldest, checkpoint)

    def _compare_counts(self, oldest: Snapshot, checkpoint: Checkpoint) -> tuple[str, str]:
        """The snapshots before `oldest` are unknown, or the table was replaced."""
        rows = int(oldest.summary["total-records"] or checkpoint.rows) if oldest.summary else checkpoint.rows
        deleted = int(oldest.summary["total-position-deletes"] or 0) if oldest.summary else 0  # a compaction may leave deletes that apply to no file
        if rows < checkpoint.rows or (self._is_mirror and rows - deleted > checkpoint.rows):
            return _changed(f"it has {rows} rows instead of {checkpoint.rows} after snapshot {checkpoint.snapshot}, and its history no longer shows why")
        doubt = "may differ from its source" if self._is_mirror else "may lack rows that the connector wrote"
        return "iceberg.history_expired", (f"{doubt}: another writer's snapshots before {oldest.snapshot_id} expired before the connector could "
                                           f"rule out {'a change of rows' if self._is_mirror else 'a rollback'}")

    def _ancestors(self, table: Table) -> Iterator[Snapshot]:
        """Continues into the expired snapshots that the table's earlier metadata files still list."""
        files = [entry.metadata_file for entry in table.metadata.metadata_log]
        snapshot, seen = table.current_snapshot(), set()
        while snapshot and snapshot.snapshot_id not in seen:
            yield snapshot
            seen.add(snapshot.snapshot_id)
            if (parent := snapshot.parent_snapshot_id) is None:
                return
            snapshot = table.snapshot_by_id(parent) or self._find_expired(table, parent, files)

    def _find_expired(self, table: Table, snapshot_id: int, files: list[str]) -> Snapshot | None:
        """Takes the files that it reads from the end of `files`."""
        while snapshot_id not in self._expired and files:
            with contextlib.suppress(OSError, ValueError):  # the catalog may have deleted the file
                self._expired |= {each.snapshot_id: each for each in FromInputFile.table_metadata(table.io.new_input(files.pop())).snapshots}
        return self._expired.setdefault(snapshot_id, None)
