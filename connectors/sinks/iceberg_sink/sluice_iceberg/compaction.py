# SPDX-License-Identifier: Apache-2.0
"""Merges small data files, and rewrites those with many deleted rows.

Only files of a similar size are merged, so a row is rewritten a few times in all, and a partition has a bounded number of small files.
"""
import collections
from collections.abc import Callable, Iterator

from pyiceberg.manifest import FileFormat
from pyiceberg.table import FileScanTask, Table

from .data_files import read_file, write_like
from .deletes import data_file_of, own_deletes
from .manifests import current_entries, plan_files
from .policy import DELETED_SHARE_MAX, number, writes_deletes
from .snapshot import FileChanges, snapshot_of, summary_of

_FAN_IN = 8
_TIERS = 3
_TARGET_BYTES = 128 << 20
_COPY_ON_WRITE_TARGET_BYTES = 32 << 20  # one changed row rewrites its whole file
_BUDGET_BYTES = 128 << 20  # of one compaction; the next commit continues
_BUDGET_FILES = 256


def _is_worn(task: FileScanTask) -> bool:
    return bool(sum(file.record_count for file in own_deletes(task)) >= DELETED_SHARE_MAX * task.file.record_count)


def _groups(tasks: list[FileScanTask], target_bytes: int) -> Iterator[list[FileScanTask]]:
    """Each group becomes one file."""
    tiers = collections.defaultdict(list)
    for task in tasks:
        tier = sum(task.file.file_size_in_bytes * _FAN_IN ** (level + 1) < target_bytes for level in range(_TIERS))
        tiers[task.file.spec_id, repr(task.file.partition), tier].append(task)
    for (_, _, tier), members in tiers.items():
        if not tier or len(members) < _FAN_IN:
            yield from ([task] for task in members if _is_worn(task))
            continue
        group: list[FileScanTask] = []
        size = 0
        for task in reversed(members):  # the oldest first
            size += task.file.file_size_in_bytes
            if size > target_bytes or len(group) == _BUDGET_FILES:
                break
            group.append(task)
        yield group


def _dangling(table: Table, tasks: list[FileScanTask]) -> set[str]:
    """Another engine's compaction can leave delete files whose data files are gone."""
    if summary_of(snapshot_of(table))["total-delete-files"] == "0":
        return set()
    data = {task.file.file_path for task in tasks}
    return {entry.data_file.file_path for entry in current_entries(table) if (path := data_file_of(entry.data_file)) and path not in data}


def compact(table: Table, has_updates: bool, is_cancelled: Callable[[], bool]) -> FileChanges | None:
    """Writes the new files. Returns None if no file needs it."""
    limit = _COPY_ON_WRITE_TARGET_BYTES if has_updates and not writes_deletes(table.properties) else _TARGET_BYTES
    target_bytes = min(limit, number(table.properties, "write.target-file-size-bytes", limit, 1))
    tasks = plan_files(table)
    changes, size = FileChanges(removed=_dangling(table, tasks), keeps_rows=True), 0
    for group in _groups([task for task in tasks if task.file.file_format == FileFormat.PARQUET], target_bytes):
        if size >= _BUDGET_BYTES or len(changes.removed) >= _BUDGET_FILES or is_cancelled():
            break
        changes.added += write_like(table, group[0].file, (piece for task in group for piece in read_file(table, task, table.schema())))
        for task in group:
            changes.remove(task)
            size += task.file.file_size_in_bytes
    return changes if changes.removed else None
