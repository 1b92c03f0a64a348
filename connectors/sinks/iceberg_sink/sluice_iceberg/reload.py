# SPDX-License-Identifier: Apache-2.0
"""Collects a table's reload on a branch, and publishes it in one commit.

The head of the branch has the reload's schema, and its checkpoint in the summary. The claim on the main branch fences both.
"""
import copy
import dataclasses
from collections.abc import Callable, Sequence

from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.table import update as rest
from pyiceberg.table.snapshots import Snapshot
from sluice import ConnectorError, TransientError, mirror

from .checkpoint import Checkpoint, decode_checkpoint
from .links import Links, Wanted
from .maintenance import RELOAD_BRANCH as BRANCH
from .snapshot import Attempt, FileChanges, SnapshotWriter, snapshot_of, summary_of, view_of
from .table_copy import Copy


class Reload(Copy):
    def __init__(self, live: Copy) -> None:
        super().__init__(live.session, live.name)
        self._live = live
        self._view: tuple[object, Table] | None = None  # the metadata, and the branch in it

    def _head(self) -> Snapshot | None:
        return self._live.table.metadata.snapshot_by_name(BRANCH) if self._live.exists() else None

    def exists(self) -> bool:
        return self._head() is not None

    @property
    def table(self) -> Table:
        if not self._view or self._view[0] is not self._live.table.metadata:
            head = self._head()
            if not head:
                raise TransientError(mirror.VALUES_LOST, f"the branch {BRANCH} of table {self.label} was removed during a reload")
            self._view = self._live.table.metadata, view_of(self._live.table, head.snapshot_id, head.schema_id)
        return self._view[1]

    def has_narrow_numbers(self) -> bool:
        return self._live.has_narrow_numbers()

    def _stored(self) -> Checkpoint:
        return decode_checkpoint(summary_of(snapshot_of(self.table))[self.property_name] or "", self.property_name, self.label)

    def inspect(self) -> None:
        if self.exists() and not self.buffered_logs:
            self.state = self._stored()

    def update(self) -> None:
        self._live.update()
        self.inspect()

    def claim(self, columns: Callable[[], dict[str, str]]) -> None:
        if self._attempts:
            self.commit()
        if not self._is_claimed:
            self._live.claim(columns)
            self.state = self._stored()
            self._is_claimed = True

    def refresh(self) -> Checkpoint:
        try:
            if self._live.exists():
                self._live.refresh()
        except ConnectorError:  # the table was dropped
            self.forget()
            raise
        if not self.exists():
            self.forget()
            self._live.report("iceberg.table_changed", f"table {self.label} lost its branch {BRANCH} during a reload")
            raise ConnectorError("iceberg.table_changed", f"the branch {BRANCH} of table {self.label} was removed")
        return self._stored()

    def follow(self, links: Links, columns: Sequence[Wanted]) -> None:
        is_empty, live = not self.has_rows(), self._live.links()
        for column in columns:
            links.follow(column, is_empty, live)

    def create(self, table: mirror.Table) -> None:
        """The reload begins with the table's schema, so that the fields keep their ids."""

        def attempt() -> None:
            stored = self._live.refresh()
            links = Links(self._live.table.metadata, stored.layout, self.session.settings.create_tables)
            if table.columns and self.session.settings.create_tables:
                links.keep_only([column.name for column in table.columns])
            for column in table.columns:
                links.follow(self.wanted(column, table), is_empty=True)
            self._append(view_of(self._live.table, None, self._schema_id(links.schema())), FileChanges(), Checkpoint(layout=links.layout()), [])

        self._live.ensure([self.wanted(column, table) for column in table.columns])
        self.retry(attempt)
        self.inspect()

    def alter(self, plan: Callable[[Checkpoint], Schema]) -> None:
        def attempt() -> None:
            stored = self.refresh()
            schema_id = self._schema_id(plan(stored))
            self._append(view_of(self._live.table, stored.snapshot, schema_id), FileChanges(), stored, [])
            self.state.layout = stored.layout

        self.retry(attempt)

    def drop(self) -> None:
        """The expiry of snapshots deletes the files."""

        def attempt() -> None:
            self._live.refresh()
            if self.exists():
                self._send_to_branch([rest.RemoveSnapshotRefUpdate(ref_name=BRANCH)])

        if self.exists():
            self._live.ensure([])
            self.retry(attempt)

    def publish(self) -> None:
        live = self._live

        def attempt() -> None:
            stored = live.refresh()
            if not self.exists():
                return
            staged = self._stored()
            schema_id = self._schema_id(self._published_schema(stored, staged))
            live.state = dataclasses.replace(stored, offsets=stored.offsets | staged.offsets, positions=staged.positions, layout=staged.layout, loss="",
                                             emptied_us=max(self.session.registry.now_us(self.name), stored.emptied_us + 1))
            changes = FileChanges(removes_all=True, adopted=snapshot_of(self.table).manifests(self.table.io))
            try:
                live.send_snapshot(changes, [], schema_id, [rest.SetCurrentSchemaUpdate(schema_id=schema_id), rest.RemoveSnapshotRefUpdate(ref_name=BRANCH)])
            finally:
                live.state = stored

        self.ensure([])
        self.commit()
        live.commit()
        self.retry(attempt)
        live.unsaved_loss = ""
        live.inspect()
        live.maintain()

    def _published_schema(self, stored: Checkpoint, staged: Checkpoint) -> Schema:
        """The columns of the table's owner are those of the main branch, where they may have changed meanwhile."""
        may_alter = self.session.settings.create_tables
        old, new = Links(self._live.table.metadata, stored.layout, may_alter), Links(self.table.metadata, staged.layout, may_alter)
        if not may_alter:
            return old.schema()
        linked = {link.field_id for link in new.links.values()}
        fields = {field_id: field if field_id in linked else old.fields[field_id]
                  for field_id, field in new.fields.items() if field_id in linked or field_id in old.fields}
        names = {field.name for field in fields.values()}
        return Schema(*fields.values(), *(field for name, field in old.unlinked().items() if name not in names and field.field_id not in fields))

    def _schema_id(self, schema: Schema) -> int:
        """Adds the schema to the table if it is new, without making it the current one."""
        schema_id, updates = self._live.find_schema(schema)
        if updates:
            self._send_to_branch(updates)
            schema_id, _ = self._live.find_schema(schema)
        return schema_id

    def send_snapshot(self, changes: FileChanges, attempts: list[Attempt], schema_id: int | None = None,
                      updates: Sequence[rest.TableUpdate] = ()) -> None:
        self._append(self.table, changes, self.state, attempts)

    def _append(self, view: Table, changes: FileChanges, state: Checkpoint, attempts: list[Attempt]) -> None:
        writer = SnapshotWriter(view, changes, is_staged=True)
        snapshot = writer.write()
        state = copy.copy(state)
        state.snapshot = writer.id
        summary_of(snapshot)[self.property_name] = state.encode()
        attempts.append(Attempt(writer.id, writer.paths, sum(file.file_size_in_bytes for file in changes.added)))
        advance = rest.SetSnapshotRefUpdate(ref_name=BRANCH, type="branch", snapshot_id=writer.id,
                                            max_ref_age_ms=None, max_snapshot_age_ms=None, min_snapshots_to_keep=None)
        self._send_to_branch([rest.AddSnapshotUpdate(snapshot=snapshot), advance])

    def _send_to_branch(self, updates: list[rest.TableUpdate]) -> None:
        head = self._head()
        unchanged = rest.AssertRefSnapshotId(ref=BRANCH, snapshot_id=head.snapshot_id if head else None)
        self.session.lake.commit(self._live.table, [*self._live.requirements(), unchanged], updates)

    def maintain(self) -> None:
        """The table is maintained once the reload is published."""

    def note_committed(self) -> None:
        """A truncate event on the branch ends no problem of the table."""
