# SPDX-License-Identifier: Apache-2.0
"""The namespace as a target of the mirror engine."""
import contextlib
import dataclasses
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sluice import Assignment, Batch, BlockBatch, BlockResult, Context, Partition, RecordError, TransientError, WriteResult
from sluice import mirror as engine
from sluice.mirror import ColumnChange, RowOperation, RowPage, RowQuery, Table, TableFacts

from .json_value import parse_value
from .lake import retried_errors
from .links import Links
from .message import Log
from .predecessor import find_predecessor
from .reload import Reload
from .settings import Settings
from .state_store import StateStore
from .stored_rows import RowReader, count_rows
from .table_copy import Copy
from .values import misfit_error
from .watcher import Watcher
from .writer import Writer

# No table has these in its name.
_STAGING = "#reload"
_INVALID = "?"


class LakeTarget(engine.TableTarget):
    atomicity = engine.Atomicity.PER_TABLE
    decodes_values = True

    def __init__(self, settings: Settings, context: Context) -> None:
        super().__init__()
        self.tables = Writer(settings, context, Copy)
        self._session = self.tables.session
        self._session.report_incomplete = self.report_incomplete
        self._state = StateStore(self._session)
        self._reloads: dict[str, Reload] = {}  # by the table's name
        self._written: set[Copy] = set()  # in the open transaction
        self._invalid_names: dict[str, RecordError] = {}
        self._reader: RowReader | None = None

    def copies(self) -> list[Copy]:
        return [*self.tables.targets.values(), *self._reloads.values()]

    def _copy(self, name: str) -> Copy:
        live = name.removesuffix(_STAGING)
        if live in self._invalid_names:
            raise self._invalid_names[live].with_traceback(None)
        return self.tables.target(name) if name == live else self._reload(live)

    def _reload(self, name: str) -> Reload:
        if name not in self._reloads:
            reload = Reload(self.tables.target(name))
            reload.inspect()
            self._reloads[name] = reload
        return self._reloads[name]

    @contextlib.contextmanager
    def translating_errors(self) -> Iterator[None]:
        with retried_errors():
            try:
                yield
            except (RecordError, TransientError):
                raise
            except BaseException:
                for copy in self.tables.targets.values():
                    copy.expire()
                raise

    def parse_json(self, data: bytes) -> Any:
        return parse_value(data, "the event")

    def name_of(self, source: engine.SourceName) -> str:
        try:
            return self.tables.template.expand(source.stream, source.topic, {"source": {"db": source.database, "schema": source.schema, "table": source.table}})
        except RecordError as error:
            name = f"{_INVALID}{source.schema}.{source.table}"
            self._invalid_names[name] = error
            return name

    def staging_name(self, table: str) -> str:
        return table + _STAGING

    def inspect(self, table: str) -> TableFacts | None:
        copy = self._copy(table)
        copy.update()
        return TableFacts(str(copy.table.metadata.table_uuid), list(copy.links().by_source_name()), adds_columns=True) if copy.exists() else None

    def create(self, table: Table) -> None:
        """A table whose columns are not described is created from its first row."""
        if table.staging_for:
            self._reload(table.staging_for).create(table)
        elif table.columns:
            copy = self._copy(table.name)
            columns = [copy.wanted(column, table) for column in table.columns]
            copy.ensure(columns)
            copy.edit(lambda links: copy.follow(links, columns))

    def alter(self, table: Table, change: ColumnChange) -> None:
        copy = self._copy(table.name)

        def apply(links: Links) -> None:
            if change.kind == "drop":
                links.drop(change.before.name, not copy.has_rows())
            elif change.kind == "rename":
                links.rename(change.before.name, copy.wanted(change.after, table))
            else:
                if change.kind == "retype":  # links the column if no row has done so
                    copy.follow(links, [] if change.before.name in links.links else [copy.wanted(change.before, table)])
                copy.follow(links, [copy.wanted(change.after, table)])

        copy.ensure([])
        copy.edit(apply)

    def rename(self, table: Table, to: str) -> None:
        old, new = self._copy(table.name), self._copy(to)
        old.ensure([])
        old.commit()
        self._session.registry.note_table(to, "")
        self._session.registry.save()
        self._session.lake.rename(table.name, to)
        self._reloads.pop(table.name, None)
        for copy in (old, new):
            copy.forget()
            copy.inspect()

    def publish(self, staging: Table, redefines: bool) -> None:
        """A reload has its own schema, which differs from the table's only where it must."""
        self._reload(staging.staging_for).publish()
        del self._reloads[staging.staging_for]

    def drop(self, staging: Table) -> None:
        self._copy(staging.staging_for).update()
        self._reload(staging.staging_for).drop()
        del self._reloads[staging.staging_for]

    def has_more_rows(self, table: Table, count: int) -> bool:
        copy = self._copy(table.name)
        copy.commit()
        copy.inspect()
        return copy.exists() and count_rows(copy.table) > count

    def remove(self, table: Table) -> str:
        """The data files stay, because the catalog may not be allowed to delete them."""
        copy = self._copy(table.name)
        self._session.registry.note_table(table.name, "")
        self._session.registry.save()
        self._session.lake.drop(table.name)
        copy.forget()
        copy.inspect()
        return ""

    def stored_columns(self, table: Table) -> Sequence[engine.StoredColumn]:
        return self._copy(table.name).stored_columns(table)

    def misfit_error(self, table: Table, column: str, value: Any) -> Exception:
        return misfit_error(self._copy(table.name).decoded[column], value)

    def write(self, table: Table, operations: Sequence[RowOperation], partition: Partition | None) -> None:
        assert partition
        copy = self._copy(table.name)
        self._written.add(copy)
        copy.write(table, operations, self._session.logs[Log.of(partition, 0).id])

    def write_puts(self, table: Table, puts: engine.Puts, partition: Partition | None) -> bool:
        assert partition
        copy = self._copy(table.name)
        self._written.add(copy)
        return copy.write_puts(table, puts, self._session.logs[Log.of(partition, 0).id])

    def write_columns(self, table: Table, puts: engine.ColumnPuts, partition: Partition) -> bool:
        copy = self._copy(table.name)
        self._written.add(copy)
        return copy.write_columns(table, puts, self._session.logs[Log.of(partition, 0).id])

    def commit(self) -> None:
        while self._written:
            self._written.pop().apply_pending()

    def rollback(self) -> None:
        while self._written:
            self._written.pop().discard_pending()

    def sync(self) -> None:
        self.tables.follow_settings()
        for copy in self.copies():
            copy.commit()
        self._session.registry.save()

    def has_rows(self, table: Table) -> bool:
        return self._copy(table.name).has_rows()

    def read(self, table: Table, query: RowQuery) -> RowPage:
        """One comparison reads one table."""
        if not self._reader:
            copy = self._copy(table.name)
            fields = copy.links().by_source_name()
            self._reader = RowReader(copy.table, {column.name: fields[column.name] for column in table.columns if column.name in fields} or fields,
                                     table.decoded)
        return self._reader.read(query)

    def read_state(self, key: str) -> str | None:
        return self._state.read(key)

    def write_state(self, key: str, value: str | None) -> None:
        self._state.write(key, value)

    def predecessor(self, assignment: Assignment) -> engine.Predecessor | None:
        return find_predecessor(self._session, list(self.tables.targets.values()), Log.of(assignment.partition, assignment.epoch), assignment.committed_next)


class MirrorWriter:
    """The caller holds `lock` for every method but `close`."""

    def __init__(self, settings: Settings, context: Context) -> None:
        self._buffer_size = settings.buffer_size
        self._has_ended_late_start = False
        self._target = LakeTarget(settings, context)
        self._target.tables.inspect_known()
        self._mirror = engine.Mirror(self._target, context, engine.MirrorOptions(
            record_error="iceberg.event", create_tables=settings.create_tables, follow_migrations=settings.create_tables,
            rename_tables=settings.follow_migrations, exclusive_targets=True, native_types=settings.native_types,
            keep_existing_rows=settings.keep_existing_rows))
        self.lock = self._mirror.lock
        self._watcher = Watcher(self._target.tables.targets, self.lock)

    def assign(self, assignments: Sequence[Assignment]) -> Mapping[Assignment, int]:
        resume = self._target.tables.assign(assignments)
        self._mirror.assign([dataclasses.replace(each, committed_next=resume[each]) for each in assignments])
        return resume

    def revoke(self, assignments: Sequence[Assignment]) -> None:
        self._mirror.revoke(assignments)
        self._target.tables.revoke(assignments)

    def write(self, batch: Batch, result: WriteResult) -> None:
        self._limit_memory()
        self._mirror.write(batch, result)

    def write_blocks(self, batch: BlockBatch, result: BlockResult) -> None:
        self._limit_memory()
        self._mirror.write_blocks(batch, result)

    def _limit_memory(self) -> None:
        copies = self._target.copies()
        for copy in copies:
            copy.spill()
        while sum(copy.buffered_bytes() for copy in copies) >= self._buffer_size:
            self._target.tables.follow_settings()
            max(copies, key=Copy.buffered_bytes).commit()

    def flush(self) -> None:
        if self._mirror.tracks_tables and not self._has_ended_late_start:  # each table now shows by itself whether it lacks rows
            self._target.tables.session.registry.resolve("*", "iceberg.late_start")
            self._has_ended_late_start = True
        self._mirror.flush()
        for copy in self._target.copies():
            copy.unsaved_loss = ""

    def close(self) -> None:
        self._watcher.close()
        self._mirror.close()
