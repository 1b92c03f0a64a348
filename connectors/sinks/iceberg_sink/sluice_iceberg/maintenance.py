# SPDX-License-Identifier: Apache-2.0
"""Compacts a table and expires its snapshots, right after a commit.

Each step is a commit that requires the connector's last snapshot to be the head. If it fails, the rows are unaffected, and the next commit tries again.
"""
import contextlib
import time
from collections.abc import Iterable
from typing import Protocol

from pyiceberg.exceptions import CommitFailedException
from pyiceberg.table import Table
from pyiceberg.table import update as rest
from pyiceberg.table.snapshots import Snapshot
from sluice import Context, Counter, SluiceError

from . import policy
from .checkpoint import Checkpoint, decode_checkpoint
from .compaction import compact
from .expiry import find_expired, unused_files
from .lake import Lake, retried_errors
from .snapshot import Attempt, FileChanges

RELOAD_BRANCH = "sluice_reload"
_CHECKPOINT_PREFIX = "sluice.checkpoint."
_EXPIRED_SHARE_MIN = 0.1  # an expiry looks at every snapshot, so it waits for several
_FAILURES_SHOWN = 3


class ClaimedTable(Protocol):
    """A table whose snapshots carry the connector's checkpoint."""

    label: str

    @property
    def table(self) -> Table: ...

    @property
    def property_name(self) -> str: ...

    def refresh(self) -> Checkpoint: ...

    def send_snapshot(self, changes: FileChanges, attempts: list[Attempt]) -> None: ...


class Maintenance:
    def __init__(self, target: ClaimedTable, lake: Lake, context: Context, written_bytes: Counter, *, has_updates: bool) -> None:
        self._target = target
        self._lake = lake
        self._context = context
        self._written_bytes = written_bytes
        self._has_updates = has_updates
        self._failures = 0
        self._table_uuid: object = None
        self._uncleaned: dict[int, Snapshot] = {}  # may have expired, and may still have files

    def run(self) -> None:
        """The target's buffer must be empty."""
        target, errors = self._target, []
        for step, is_enabled in ((self._compact, policy.compacts), (self._expire, policy.expires)):
            if is_enabled(target.table.properties) and self._is_at_head() and not self._context.stop.is_set():
                try:
                    with retried_errors(), contextlib.suppress(CommitFailedException):
                        step()
                except (SluiceError, ValueError, NotImplementedError) as error:
                    errors.append(error.text if isinstance(error, SluiceError) else str(error))
        self._report(errors)

    def _report(self, errors: list[str]) -> None:
        label = self._target.label
        if errors:
            self._failures += 1
            text = f"table {label} has all its rows, but its maintenance failed: {errors[0]}"
            self._context.log.info("%s", text)
            if self._failures >= _FAILURES_SHOWN:
                self._context.set_condition("iceberg.maintenance", text, subject=label, severity="warning",
                                            hint="Check the table's properties, and that the sink may delete files. The next commit tries again.")
        elif self._failures:
            self._failures = 0
            self._context.clear_condition("iceberg.maintenance", subject=label)

    def _sequences(self) -> list[int]:
        """The last snapshot of each connector that writes the table. A connector needs the later ones to rule out a rollback."""
        return [decode_checkpoint(text, key, self._target.label).sequence
                for key, text in self._target.table.properties.items() if key.startswith(_CHECKPOINT_PREFIX)]

    def _is_at_head(self) -> bool:
        head = self._target.table.current_snapshot()
        return bool(head and head.summary and head.summary[self._target.property_name])

    def _compact(self) -> None:
        target = self._target
        head = target.table.metadata.current_snapshot_id
        changes = compact(target.table, self._has_updates, self._context.stop.is_set)
        if not changes:
            return
        attempts: list[Attempt] = []
        try:
            target.send_snapshot(changes, attempts)
        except CommitFailedException:
            # A proxy may have repeated a request that succeeded.
            if target.refresh().snapshot != attempts[0].snapshot and target.table.metadata.current_snapshot_id != head:
                _delete(target.table, attempts[0].paths)
            raise
        self._written_bytes.add(attempts[0].data_bytes)

    def _expire(self) -> None:
        table = self._target.table
        metadata = table.metadata
        if self._table_uuid != metadata.table_uuid:
            self._table_uuid, self._uncleaned = metadata.table_uuid, {}
        expired = find_expired(metadata, time.time_ns() // 1_000_000, min(self._sequences(), default=0), [RELOAD_BRANCH])
        if expired.refs or len(expired.snapshots) >= _EXPIRED_SHARE_MIN * len(metadata.snapshots):
            self._uncleaned |= {snapshot.snapshot_id: snapshot for snapshot in expired.snapshots}
            unchanged = [rest.AssertRefSnapshotId(ref=name, snapshot_id=ref.snapshot_id) for name, ref in metadata.refs.items()]
            updates: list[rest.TableUpdate] = [rest.RemoveSnapshotRefUpdate(ref_name=name) for name in expired.refs]
            updates += [rest.RemoveSnapshotsUpdate(snapshot_ids=[each.snapshot_id]) for each in expired.snapshots]  # older catalogs take only one
            self._lake.commit(table, unchanged, updates)
        if self._uncleaned:
            _delete(table, unused_files(table, self._uncleaned.values()))
            self._uncleaned = {}


def _delete(table: Table, paths: Iterable[str]) -> None:
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            table.io.delete(path)
