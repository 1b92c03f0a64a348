# SPDX-License-Identifier: Apache-2.0
"""Routes records to their tables, and decides when these commit."""
import contextlib
import functools
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Generic, TypeVar

from sluice import Assignment, Batch, Context, RecordError, WriteResult

from .appender import Appender
from .json_value import parse_object
from .message import Log, Message
from .settings import Settings
from .target import Session, Target

Action = Callable[[], None]
T = TypeVar("T", bound=Target)


class Writer(Generic[T]):
    """The tables and partitions of one instance, in either mode."""

    def __init__(self, settings: Settings, context: Context, make_target: Callable[[Session, str], T]) -> None:
        self.session = Session(settings, context)
        self.template = settings.table_template()
        self._make_target = make_target
        self.targets: dict[str, T] = {}

    def inspect_known(self) -> None:
        for name in list(self.session.registry.tables):
            self.session.context.raise_if_cancelled()
            self.target(name)
        self.session.registry.migrate_rest()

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
    def __init__(self, settings: Settings, context: Context) -> None:
        super().__init__(settings, context, Appender)
        self.session.settled = self._settled
        self._accepted: dict[str, int] = {}  # the next offset, by Log.id
        self.inspect_known()

    def write(self, batch: Batch, result: WriteResult) -> None:
        """Takes all outputs of an offset or none. A RecordError belongs to the first record that was not accepted."""
        log = Log.of(batch.partition, batch.epoch)
        messages = [Message(log, record.offset, origin.stream, origin.topic, record.key, record.payload, dict(record.headers))
                    for record in batch for origin in [batch.origin_of(record)]]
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
                start = end
        finally:
            result.accept_until(start)

    def flush(self) -> None:
        for target in self.targets.values():
            target.commit()
        self.session.registry.save()

    def close(self) -> None:
        pass

    def _limit_memory(self) -> None:
        while sum(target.buffered_bytes() for target in self.targets.values()) >= self.session.settings.buffer_size:
            max(self.targets.values(), key=lambda target: target.buffered_bytes()).commit()

    def _settled(self, committing: Target) -> dict[str, int]:
        waiting = set().union(*(target.buffered_logs for target in self.targets.values() if target is not committing))
        return {self.session.settled_key(log): self._accepted[log] for log in committing.buffered_logs - waiting}

    def _route(self, message: Message) -> tuple[str, dict[str, Any]]:
        if message.payload is None:
            raise RecordError("record.invalid_payload", "a tombstone cannot be appended", hint='Filter it, or set mode = "cdc".')
        fields = parse_object(message.payload, "the payload")
        return self.template.expand(message.stream, message.topic, fields), fields

    def _rows_for(self, table: str, messages: Sequence[Message], start: int) -> Iterator[dict[str, Any]]:
        for message in messages[start:start + 1000]:
            with contextlib.suppress(RecordError):
                name, fields = self._route(message)
                if name == table:
                    yield fields

    def _prepare_group(self, messages: Sequence[Message], start: int, end: int) -> list[Action]:
        actions = []
        for at in range(start, end):
            name, fields = self._route(messages[at])
            if action := self.target(name).prepare(messages[at], fields, functools.partial(self._rows_for, name, messages, at + 1)):
                actions.append(action)
        return actions
