# SPDX-License-Identifier: Apache-2.0
"""Routes records to their tables, and decides when these commit.

They commit at each flush, which includes a pause, a stop and a `batching.max_unacked_*` limit, and when `buffer_size` is reached. A mirror also
commits after a table's snapshot and for `sluice mirror verify`. The counters commits_total, commit_conflicts_total and written_bytes_total show the
cost.

Rows that are appended to an unpartitioned table wait in TMPDIR if it has space, and the process then needs about 175 MiB. Other rows wait in memory,
where a mirror counts at least 200 bytes for each.
"""
import contextlib
import functools
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Generic, TypeVar

from sluice import Assignment, Batch, BlockBatch, BlockResult, Context, RecordError, SluiceError, WriteResult
from sluice.headers import GENERATION_HEADER, MARKER_HEADER

from .appender import Appender, is_envelope, note_absent
from .json_value import parse_object
from .lake import retried_errors
from .message import Log, Message
from .settings import Settings
from .table_settings import SettingsFollower
from .target import Session, Target
from .upserter import Upserter
from .watcher import Watcher

_DECODED_ROWS_MAX = 500

Action = Callable[[], None]
T = TypeVar("T", bound=Target)


class Writer(Generic[T]):
    """The tables and partitions of one instance, in either mode."""

    def __init__(self, settings: Settings, context: Context, make_target: Callable[[Session, str], T]) -> None:
        self.session = Session(settings, context)
        self.template = settings.table_template()
        self._make_target = make_target
        self._follower = SettingsFollower()
        self.targets: dict[str, T] = {}

    def inspect_known(self) -> None:
        for name in list(self.session.registry.tables):
            self.session.context.raise_if_cancelled()
            self.target(name)
        self.session.registry.migrate_rest()

    def follow_settings(self) -> None:
        for target in self.targets.values():
            self._follower.follow(target)

    def assign(self, assignments: Sequence[Assignment]) -> Mapping[Assignment, int]:
        resume = {each: self._assign(Log.of(each.partition, each.epoch), each.committed_next) for each in assignments}
        if self.session.registry.is_new:
            self.session.registry.note_start()
        self.session.registry.save()
        return resume

    def revoke(self, assignments: Sequence[Assignment]) -> None:
        """Buffered records may stay, because their offsets are committed with them."""
        for each in assignments:
            self.session.logs.pop(Log.of(each.partition, each.epoch).id, None)

    def _assign(self, log: Log, committed: int) -> int:
        """Returns the offset at which to resume. Each table skips the later records that it has."""
        registry = self.session.registry
        self.session.logs[log.id] = log
        if committed > 0 and registry.is_new:
            registry.report("*", "iceberg.late_start", f"namespace {self.session.settings.namespace} has no trace of this connector, which "
                            f"starts {log.name} at offset {committed}. Its tables lack the earlier records",
                            "If the namespace was dropped, seek to the earliest offset or request a snapshot.")
        self._check_seek(log, committed)
        if not all(target.exists() for target in self.targets.values()):
            return committed
        return max([committed, *(target.state.settled.get(self.session.settled_key(log.id), 0) for target in self.targets.values() if not target.buffered_logs)])

    def _check_seek(self, log: Log, committed: int) -> None:
        """A crash also leaves tables ahead of the daemon. A seek uses up an epoch, as does an assignment that never reached the sink."""
        registry, key = self.session.registry, self.session.settled_key(log.id)
        ahead = [target for target in self.targets.values() if target.state.offsets.get(log.id, 0) > committed]
        if ahead and log.has_skipped_epoch(registry.epochs.get(key, log.epoch)):
            registry.report("*", "iceberg.seek_ignored", f"{log.name} seems to have been moved back to offset {committed}, but the sink does not "
                            f"write the records again that table {ahead[0].label} already has",
                            f"If nobody ran `sluice connector seek`, repeated crashes caused this and the table is right. {ahead[0].cure()}")
        registry.note_epoch(key, log.epoch)

    def target(self, name: str) -> T:
        if name not in self.targets:
            if len(self.targets) >= self.session.settings.max_tables and name not in self.session.registry.tables:
                raise RecordError("record.invalid_name", f"table {name} would exceed `max_tables`", hint="Raise it, or use another field in `table`.")
            target = self._make_target(self.session, name)
            target.inspect()
            self.targets[name] = target
        return self.targets[name]


class AppendWriter(Writer[Appender]):
    """The caller holds `lock` for every method but `close`."""

    def __init__(self, settings: Settings, context: Context) -> None:
        super().__init__(settings, context, Upserter if settings.mode == "upsert" else Appender)
        self.session.settled = self._settled
        self._accepted: dict[str, int] = {}  # the next offset, by Log.id
        self._envelope_logs: set[str] = set()
        self.inspect_known()
        self.lock = threading.RLock()
        self._watcher = Watcher(self.targets, self.lock)

    def write(self, batch: Batch, result: WriteResult) -> None:
        """Takes all outputs of an offset or none. A RecordError belongs to the first record that was not accepted."""
        log = Log.of(batch.partition, batch.epoch)
        messages = [Message(log, record.offset, batch.origin_of(record), record, record.payload, dict(record.headers)) for record in batch]
        self._limit_memory()
        start = 0
        try:
            while start < len(messages):
                end = start + 1
                while end < len(messages) and messages[end].offset == messages[start].offset:
                    end += 1
                for action in self._prepare_group(messages, start, end):
                    action()
                self._accepted[messages[start].log.id] = messages[start].offset + 1
                for message in messages[start:end]:  # frees their memory
                    message.fields.clear()
                start = end
        finally:
            result.accept_until(start)

    def write_blocks(self, batch: BlockBatch, result: BlockResult) -> None:
        log = Log.of(batch.partition, batch.epoch)
        self._limit_memory()
        for rows in batch:
            if not rows.is_plain_row or {"op", "source"} <= set(rows.columns):  # any row may be an envelope
                return
            record = rows.first_record()
            first = Message(log, record.offset, batch.partition, record, record.payload, dict(record.headers))
            target = self.target(self._route(first))
            if first.payload != record.payload or not target.add_block(first, rows):  # note_absent changes the payload
                return
            self._accepted[log.id] = rows.next_offset
            result.accept_until(rows.next_offset)

    def flush(self) -> None:
        self.follow_settings()
        for target in self.targets.values():
            target.flush()
        self.session.registry.save()

    def close(self) -> None:
        self._watcher.close()
        # No flush follows a record that was rejected last. If this fails, a retry of that record gives a warning.
        with self.lock, contextlib.suppress(SluiceError), retried_errors():
            for target in self.targets.values():
                if not target.buffered_logs:
                    target.flush()

    def _limit_memory(self) -> None:
        for target in self.targets.values():
            target.spill()
        while sum(target.buffered_bytes() for target in self.targets.values()) >= self.session.settings.buffer_size:
            self.follow_settings()
            max(self.targets.values(), key=lambda target: target.buffered_bytes()).commit()

    def _settled(self, committing: Target) -> dict[str, int]:
        waiting = set().union(*(target.buffered_logs for target in self.targets.values() if target is not committing))
        return {self.session.settled_key(log): self._accepted[log] for log in committing.buffered_logs - waiting}

    def _adds_nothing(self, tombstone: Message) -> bool:
        """True for a marker, and for the tombstone that follows a delete event. After a restart, that event is already in a table."""
        if MARKER_HEADER in tombstone.headers or tombstone.log.id in self._envelope_logs:
            return True
        return any(target.has_envelopes() and tombstone.log.id in target.state.offsets for target in self.targets.values())

    def _route(self, message: Message) -> str:
        if message.table:
            return message.table
        if message.payload is None:
            if GENERATION_HEADER in message.headers:
                raise RecordError("record.invalid_payload", "a delete arrived as a tombstone, which cannot be appended",
                                  hint='Set deletes = "rewrite" in unwrap_envelope, or set mode = "cdc".')
            raise RecordError("record.invalid_payload", "a tombstone cannot be appended", hint='Filter it, or set mode = "cdc".')
        message.fields = parse_object(message.payload, "the payload")
        note_absent(message)
        message.table = self.template.expand(message.origin.stream, message.origin.topic, message.fields)
        return message.table

    def _later(self, messages: Sequence[Message], at: int, count: int | None) -> Iterator[Message]:
        """A rejected record ends the call and wastes what was decoded in advance, so that amount starts small."""
        for message in messages[at + 1:at + 1 + (count or min(4 * at, _DECODED_ROWS_MAX))]:
            try:
                if self._route(message) == messages[at].table:
                    yield message
            except RecordError:
                continue

    def _prepare_group(self, messages: Sequence[Message], start: int, end: int) -> list[Action]:
        actions = []
        rewrites: dict[str, int] = {}  # by table, at its first row
        for at in range(start, end):
            if messages[at].payload is None and self._adds_nothing(messages[at]):
                continue
            name = self._route(messages[at])
            if is_envelope(messages[at].fields):
                self._envelope_logs.add(messages[at].log.id)
            target = self.target(name)
            if action := target.prepare(messages[at], functools.partial(self._later, messages, at)):
                actions.append(action)
                if rewrites.setdefault(name, target.evolution.rewrites) != target.evolution.rewrites:  # the earlier rows have a column that is gone
                    return self._prepare_group(messages, start, end)
        return actions
