# SPDX-License-Identifier: Apache-2.0
"""The rows that release 0.3 or `append` mode wrote, which no KeyLog lists. Such a row is no newer than the commit of its file."""
import dataclasses
import json
from collections.abc import Mapping

from pyiceberg.table import Table

from .checkpoint import Checkpoint
from .data_files import read_file
from .key_log import Write
from .manifests import current_entries, plan_files
from .merge import Key, Matcher
from .snapshot import view_of


def _committed_us(table: Table, sequence: int) -> int:
    """An upper bound, because the snapshot may have expired."""
    later = ((each.sequence_number, each.timestamp_ms) for each in table.metadata.snapshots if (each.sequence_number or 0) >= sequence)
    return (min(later, default=(0, table.metadata.last_updated_ms))[1] + 1) * 1000


@dataclasses.dataclass
class UnlistedRows:
    snapshot: int = 0  # has all these rows
    time_us: int = 0  # of their last commit
    logs: list[str] = dataclasses.field(default_factory=list)  # the names of their partitions

    @classmethod
    def find(cls, table: Table, state: Checkpoint, stored: str) -> "UnlistedRows":
        """`stored` is a result of encode(). It is valid only if the table's last writer stored it, because the others list no keys."""
        try:
            found = json.loads(stored)
            if found["writer"] == state.writer:
                return cls(int(found["snapshot"]), int(found["time_us"]), list(map(str, found["logs"])))
        except (ValueError, TypeError, KeyError, OverflowError):
            pass
        logs = sorted({log.rpartition("@")[0] for log in state.offsets})
        return cls(state.snapshot, _committed_us(table, state.sequence), logs) if logs else cls()

    def encode(self, writer: str) -> str:
        return json.dumps({"writer": writer, **vars(self)}, separators=(",", ":"))

    def may_follow(self, topic: str, write: Write) -> bool:
        """Whether any row may be from a later record in another partition."""
        return write.time_us <= self.time_us and write.partition >= 0 and any(
            log.rpartition("/")[0] == topic and log != f"{topic}/{write.partition}" for log in self.logs)

    def committed_after(self, table: Table, key_ids: tuple[int, ...], times_us: Mapping[Key, int]) -> set[Key]:
        """Returns the keys whose rows were committed after the given times."""
        snapshot = table.snapshot_by_id(self.snapshot)
        schema = table.schemas().get(snapshot.schema_id or 0) if snapshot else None
        view = view_of(table, self.snapshot) if schema and schema.field_ids.issuperset(key_ids) else table  # a new type can change an id
        sequences = {entry.data_file.file_path: entry.sequence_number or 0 for entry in current_entries(view)}
        matcher, oldest_us, found = Matcher(view, key_ids, times_us), min(times_us.values()), set[Key]()
        for task in filter(matcher.may_match, plan_files(view)):
            if (committed_us := _committed_us(table, sequences[task.file.file_path])) >= oldest_us:
                found.update(key for piece in read_file(view, task, matcher.schema) for _, key in matcher.matches(piece) if times_us[key] <= committed_us)
        return found
