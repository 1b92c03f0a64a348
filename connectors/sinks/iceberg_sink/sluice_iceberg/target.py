# SPDX-License-Identifier: Apache-2.0
"""One table of a connector, and the commit protocol. docs/adr/0051-iceberg-commits.md explains it."""
import contextlib
import copy
import uuid
from collections.abc import Callable, Sequence

from pyiceberg.exceptions import CommitFailedException
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.table import update as rest
from sluice import ConfigError, ConnectorError, Context, FatalError, SluiceError

from .checkpoint import Checkpoint, read_checkpoint
from .history import History
from .lake import Lake
from .maintenance import Maintenance
from .message import Log, Message
from .names import REGISTRY_TABLE
from .policy import has_narrow_numbers
from .registry import Registry
from .settings import Settings
from .snapshot import Attempt, FileChanges, SnapshotWriter, live_rows, summary_of, view_of

_ATTEMPTS = 5


def _fenced(table: str) -> FatalError:
    return FatalError("iceberg.fenced", f"a newer instance of this connector has taken over table {table}",
                      hint="Give each connector that writes the table its own key. If an older data directory was put back, run "
                           "`sluice restore --in-place`.")


class Session:
    """What the tables of one instance share."""

    def __init__(self, settings: Settings, context: Context) -> None:
        self.settings = settings
        self.context = context
        self.writer = str(uuid.uuid4())
        self.lake = Lake(settings)
        self.registry = Registry(self.lake, context)
        self.logs: dict[str, Log] = {}  # the assigned partitions, by id
        self.settled: Callable[[Target], dict[str, int]] = lambda _: {}  # Checkpoint.settled, once this table has committed
        self.report_incomplete: Callable[[str, str], None] = lambda _table, _reason: None  # to the mirror engine
        self.commits = context.counter("commits_total")
        self.conflicts = context.counter("commit_conflicts_total")
        self.written_bytes = context.counter("written_bytes_total")

    def settled_key(self, log_id: str) -> str:
        """Another template names other tables, which may lack the records."""
        return f"{log_id} {self.settings.table}"

    def check_epochs(self, registry: Table) -> None:
        if any(log.epoch < self.registry.stored_epoch(registry, self.settled_key(log.id)) for log in self.logs.values()):
            raise _fenced(self.lake.label(REGISTRY_TABLE))


class Target:
    """A subclass buffers the rows. `state` describes the table together with that buffer."""

    def __init__(self, session: Session, name: str) -> None:
        self.session = session
        self.name = name
        self.label = session.lake.label(name)
        self.settings = session.settings.of_table(name)
        self.history = History(session.context.connector_key, session.settings.mirrors)
        self.state = Checkpoint()
        self.buffered_logs: set[str] = set()
        self._table: Table | None = None
        self._is_claimed = False
        self._attempts: list[Attempt] = []  # to commit the buffer; each may have succeeded
        self._maintenance = Maintenance(self, session.lake, session.context, session.written_bytes, has_updates=session.settings.mode != "append")

    @property
    def table(self) -> Table:
        assert self._table
        return self._table

    def exists(self) -> bool:
        return self._table is not None

    def is_claimed(self) -> bool:
        return self._is_claimed

    def has_narrow_numbers(self) -> bool:
        """A table keeps the setting that it was created with."""
        return has_narrow_numbers(self.table.properties) if self.exists() else self.session.settings.narrow_numbers

    def buffered_bytes(self) -> int:
        raise NotImplementedError

    def write_files(self) -> FileChanges:
        """Writes the buffer on top of `table`, and keeps it."""
        raise NotImplementedError

    def clear_buffer(self) -> None:
        raise NotImplementedError

    def replaces_all_rows(self) -> bool:
        return False

    def ignored_types(self) -> dict[str, str]:
        """The columns that lack the type in the settings, each with the reason."""
        return {}

    def changed_properties(self) -> dict[str, str]:
        """They are stored with the next checkpoint."""
        return {}

    def cure(self) -> str:
        """How to get back rows that the table has lost."""
        return ("To write them again, pause the connector, set `table` to a new name, run `sluice reload` and "
                f"`sluice connector seek {self.session.context.connector_key} --offset earliest`, and resume it.")

    def report(self, code: str, text: str, cure: str = "") -> None:
        self.session.registry.report(self.name, code, text, cure or self.cure(), self.state.emptied_us)

    def report_once(self, code: str, text: str) -> None:
        """For evidence that stays, such as an idle table's history, which must not undo an acknowledgement."""
        self.session.registry.report_once(self.name, code, text, self.cure(), self.state.emptied_us)

    def registry_entry(self) -> str:
        return str(self.table.metadata.table_uuid)

    def report_missing(self, entry: str) -> None:
        """The registry has this entry for the table, but the table has no checkpoint."""
        self.report("iceberg.table_dropped", f"table {self.label} was dropped, renamed or replaced, and lacks the rows written before")

    def dropped_error(self) -> SluiceError:
        return FatalError("iceberg.table_dropped", f"table {self.label} was dropped, renamed or replaced",
                          hint="Restore the table, or restart the connector to go on without its rows.")

    def note_committed(self) -> None:
        self.session.registry.note_emptied(self.name, self.state.emptied_us)

    def inspect(self) -> None:
        """Loads the table and its checkpoint, and reports what has happened to them. Changes nothing."""
        table = self._table = self.session.lake.load(self.name)
        stored = read_checkpoint(table.metadata, self.property_name, self.label) if table else None
        self.state = stored or Checkpoint()
        self.session.registry.note_emptied(self.name, self.state.emptied_us)
        known = self.session.registry.tables.get(self.name)
        if known and not stored:
            self.report_missing(known)
            self.session.registry.note_table(self.name, "")
        elif stored:
            self._check_history(stored)

    def claim(self, columns: Callable[[], dict[str, str]]) -> None:
        """Call it before each use. Creates the table if necessary, and commits an empty snapshot to fence every earlier writer."""
        if self._attempts:
            self.commit()
        if not self._is_claimed:
            self.retry(lambda: self._try_claim(columns))
            self.session.registry.note_table(self.name, self.registry_entry())
            self.session.registry.save()
            self._is_claimed = True

    def has(self, message: Message) -> bool:
        return message.offset < self.state.offsets.get(message.log.id, 0)

    def advance(self, message: Message) -> None:
        self.state.offsets[message.log.id] = message.offset + 1
        self.buffered_logs.add(message.log.id)

    def commit(self) -> None:
        if not self.buffered_logs:
            return
        done = self.retry(self._try_commit)
        assert done
        # The table has moved on, so the other attempts can no longer succeed.
        for path in (path for attempt in self._attempts if attempt is not done for path in attempt.paths):
            with contextlib.suppress(OSError):
                self.table.io.delete(path)
        self._attempts = []
        self.buffered_logs.clear()
        self.clear_buffer()
        self.note_committed()
        self.session.commits.add(1)
        self.session.written_bytes.add(done.data_bytes)
        self.maintain()

    def maintain(self) -> None:
        """Call it only while the buffer is empty."""
        self._maintenance.run()

    def alter(self, plan: Callable[[Checkpoint], Schema]) -> None:
        """`plan` derives the schema from `table`, and may edit the stored checkpoint that it gets. Buffered rows stay buffered."""

        def attempt() -> None:
            stored = self.refresh()
            before, old = stored.encode(), self.table.schema()
            schema = plan(stored)
            updates: list[rest.TableUpdate] = []
            if schema.fields != old.fields:
                schema_id, updates = self.find_schema(schema)
                updates.append(rest.SetCurrentSchemaUpdate(schema_id=schema_id))
            if updates or stored.encode() != before:
                self._send(stored, updates)
            self.state.layout = stored.layout

        self.retry(attempt)

    def find_schema(self, schema: Schema) -> tuple[int, list[rest.TableUpdate]]:
        """Returns the id of the table's schema with these fields, or else -1 and the update that adds it."""
        identifiers = [field_id for field_id in self.table.schema().identifier_field_ids if field_id in schema.field_ids]
        for known in self.table.metadata.schemas:
            if known.fields == schema.fields and set(known.identifier_field_ids) == set(identifiers):
                return known.schema_id, []
        return -1, [rest.AddSchemaUpdate(schema_=Schema(*schema.fields, schema_id=max(self.table.schemas()) + 1, identifier_field_ids=identifiers))]

    @property
    def property_name(self) -> str:
        return f"sluice.checkpoint.{self.session.context.connector_key}"

    def retry(self, attempt: Callable[[], Attempt | None]) -> Attempt | None:
        for _ in range(_ATTEMPTS):
            self.session.context.raise_if_cancelled()
            try:
                return attempt()
            except CommitFailedException as error:
                self.session.conflicts.add(1)
                reason = str(error)
        raise ConnectorError("iceberg.conflict", f"table {self.label} changed during {_ATTEMPTS} commits in a row: {reason}",
                             hint="Run its other writers and its maintenance less often.")

    def _check_history(self, stored: Checkpoint) -> None:
        if found := self.history.find_interference(self.table, stored):
            self.report_once(found[0], f"table {self.label} {found[1]}")

    def _try_claim(self, columns: Callable[[], dict[str, str]]) -> None:
        self.inspect()
        if not self._table:
            if not self.session.settings.create_tables:
                raise ConnectorError("iceberg.no_table", f"table {self.label} does not exist", hint="Create it, or set `create_tables`.")
            self.session.registry.save()
            self._table = self.session.lake.create(self.name, columns())
        if self.table.format_version != 2:
            raise ConfigError("/table", f"table {self.label} has format version {self.table.format_version}", hint="Use a table of version 2.")
        if any(log.epoch < self.state.epochs.get(log.id, 0) for log in self.session.logs.values()):
            raise _fenced(self.label)
        self.state.writer = self.session.writer
        self.send_snapshot(FileChanges(), [])

    def refresh(self) -> Checkpoint:
        """Reloads the table, and returns its checkpoint if this instance may still write it."""
        table = self.session.lake.load(self.name)
        stored = read_checkpoint(table.metadata, self.property_name, self.label) if table else None
        if not table or not stored or table.metadata.table_uuid != self.table.metadata.table_uuid:
            raise self.dropped_error()
        if stored.writer != self.session.writer:
            raise _fenced(self.label)
        self._table = table
        if not self.replaces_all_rows():
            self._check_history(stored)
        return stored

    def _try_commit(self) -> Attempt:
        stored = self.refresh()
        for attempt in self._attempts:
            if attempt.snapshot == stored.snapshot:
                return attempt
        self.state.settled.update(self.session.settled(self))
        self.send_snapshot(self.write_files(), self._attempts)
        return self._attempts[-1]

    def send_snapshot(self, changes: FileChanges, attempts: list[Attempt], schema_id: int | None = None, updates: Sequence[rest.TableUpdate] = ()) -> None:
        writer = SnapshotWriter(view_of(self.table, self.table.metadata.current_snapshot_id, schema_id), changes)
        snapshot = writer.write()
        state = copy.copy(self.state)
        state.snapshot, state.sequence, state.rows = writer.id, writer.sequence, live_rows(snapshot)
        state.epochs = state.epochs | {log.id: log.epoch for log in self.session.logs.values() if log.id in state.offsets}
        summary_of(snapshot)[self.property_name] = state.encode(with_layout=False)
        main = self.table.metadata.refs.get("main")
        retention = main.model_dump(include={"min_snapshots_to_keep", "max_snapshot_age_ms", "max_ref_age_ms"}) if main else {}
        attempts.append(Attempt(writer.id, writer.paths, sum(file.file_size_in_bytes for file in changes.added)))
        self._send(state, [*updates, rest.AddSnapshotUpdate(snapshot=snapshot),
                           rest.SetSnapshotRefUpdate(ref_name="main", type="branch", snapshot_id=writer.id, **retention)])

    def requirements(self) -> list[rest.TableRequirement]:
        metadata = self.table.metadata
        return [rest.AssertRefSnapshotId(ref="main", snapshot_id=metadata.current_snapshot_id),
                rest.AssertCurrentSchemaId(current_schema_id=metadata.current_schema_id),
                rest.AssertLastAssignedFieldId(last_assigned_field_id=metadata.last_column_id)]

    def _send(self, state: Checkpoint, updates: list[rest.TableUpdate]) -> None:
        self.session.registry.save()
        properties = {self.property_name: state.encode()} | self.changed_properties()
        self.session.lake.commit(self.table, self.requirements(), [*updates, rest.SetPropertiesUpdate(updates=properties)])
