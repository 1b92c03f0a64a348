# SPDX-License-Identifier: Apache-2.0
"""Tables that keep one row per key."""
import contextlib
import datetime
import decimal
import functools
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

import pyarrow as pa
from pyiceberg.schema import Schema
from pyiceberg.table import update as rest
from pyiceberg.types import DecimalType, DoubleType, FloatType, IntegerType, LongType, NestedField, TimestampType, TimestamptzType
from sluice import FatalError, RecordError
from sluice.mirror.upsert_order import Decision, UpsertOrder
from sluice.table_schema import read_table_schema

from .appender import Appender, is_envelope
from .arrays import storage_of
from .data_files import read_file
from .key_log import KeyLog, Write, digest_of
from .key_routes import guess_routes
from .manifests import plan_files
from .merge import ChangeBuffer, Key, Matcher
from .message import Later, Message
from .row_format import RowFormat
from .snapshot import Attempt, FileChanges
from .target import Session
from .unlisted_rows import UnlistedRows
from .values import Column

_KEY_OVERHEAD = 400  # of its Write, and of its tuple and digest in dicts, during the commit
_ONE_SPELLING = ("string", "int", "long", "boolean", "date")
_ONE_DIGEST = ("string", "int", "long", "double", "decimal")
_UNCHECKED_REJECTIONS_MAX = 1000
_NAME_KEY_HINT = 'the transforms with add_fields, and set "$headers.sluice.schema" = "key(id) struct<id: auto>".'
_EXACT = decimal.Context(prec=100)


class _Rejection(NamedTuple):
    spelled_key: object  # for UpsertOrder
    key: Key
    record_key: bytes | None
    write: Write


def _changes_values(old: str, new: str) -> bool:
    """Whether a stored key may differ from the same key in a later record: 0.1 is another number as a float, and 7.0 another text than 7."""
    return old != new and (old == "float" or (new == "string" and old not in _ONE_SPELLING))


def _key_of(message: Message, fields: dict[str, Any], is_strict: bool) -> tuple[str, ...]:
    """With `is_strict`, only the table of a database or tap may lack a key."""
    if is_envelope(fields):
        raise RecordError("iceberg.event", 'a change event cannot be applied with mode = "upsert"', hint='Set mode = "cdc".')
    if not (table := read_table_schema(message.headers)) or (is_strict and not (table.key or table.name or table.has_database_text)):
        raise RecordError("iceberg.no_key", 'mode = "upsert" needs a description of the record\'s table, which names its key',
                          hint=f"End {_NAME_KEY_HINT}")
    if (hidden := message.headers.get("sluice.hidden_key")) and (not table.key or hidden.decode(errors="replace") in table.key):
        raise RecordError("iceberg.no_key", "a transform has hidden a field of the key, so the record does not identify its row",
                          hint='Hide that field with the transform hash, which keeps keys distinct, or set mode = "append".')
    for name in table.key:
        if fields.get(name) is None or isinstance(fields[name], dict | list):
            raise RecordError("iceberg.no_key", f"the row has no plain value in its key field {name[:200]}",
                              hint="Choose another key at the source, or in the header sluice.schema.")
    return table.key


def _usual_spelling(value: Any, field: NestedField | None) -> Any:
    """Gives the same text for 7 and 7.0 in a column of numbers, and for one instant in two zones."""
    kind = field and field.field_type
    with contextlib.suppress(ArithmeticError, ValueError, TypeError):
        if isinstance(kind, TimestampType | TimestamptzType):
            moment = datetime.datetime.fromisoformat(value)
            return f"{(moment - (moment.utcoffset() or datetime.timedelta())).replace(tzinfo=None).isoformat()}Z"
        if isinstance(kind, IntegerType | LongType | FloatType | DoubleType | DecimalType) and not str(value).isdigit():
            number = _EXACT.normalize(decimal.Decimal(value))
            return f"{number:f}" if abs(number.adjusted()) < _EXACT.prec else value
    return value


def _write_of(message: Message) -> Write:
    return Write(~message.origin.partition if message.record.redriven_from else message.origin.partition, message.record.timestamp_us)


class Upserter(Appender):
    """A record replaces the row with its key. The rows of a table that is described without a key are appended."""

    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, name)
        self._order_property = f"sluice.order.{session.context.connector_key}"
        self._has_rejected = False  # since the last flush
        self._needs_order = False  # even for records that are not retried
        self._rejected: list[_Rejection] = []  # not yet compared with the other partitions
        self._keys_property = f"sluice.keys.{session.context.connector_key}"
        self._key_update: list[rest.TableUpdate] = []  # belongs to the snapshot of the last write_files()
        self._key_paths: set[str] = set()  # the files that the next commit may make obsolete
        self._unlisted_property = f"sluice.unlisted.{session.context.connector_key}"
        self._unlisted = UnlistedRows()
        self._shows_no_key = False

    def inspect(self) -> None:
        super().inspect()
        self._unlisted = UnlistedRows.find(self.table, self.state, self.table.properties.get(self._unlisted_property, "")) if self.exists() else UnlistedRows()

    @functools.cached_property
    def _order(self) -> UpsertOrder:
        stored = self.table.properties.get(self._order_property, "") if self.exists() else ""
        self._needs_order = bool(stored)
        return UpsertOrder(stored)

    def changed_properties(self) -> dict[str, str]:
        wanted = {self._order_property: self._order.encode(), self._unlisted_property: self._unlisted.encode(self.session.writer)}
        return {name: value for name, value in wanted.items() if value != self.table.properties.get(name, "")}

    def flush(self) -> None:
        """A rejected record changes the order without a row."""
        self._check_rejections()
        self.commit()
        if self.is_claimed() and self._has_rejected and self.changed_properties():
            self.retry(lambda: self._send(self.refresh(), []))
        self._has_rejected = False

    def clear_buffer(self) -> None:
        super().clear_buffer()
        self._writes: list[Write] = []  # one for each keyed row
        self._first_record_key: bytes | None = None

    def buffered_bytes(self) -> int:
        return super().buffered_bytes() + _KEY_OVERHEAD * len(self._writes)

    def prepare(self, message: Message, later: Later) -> Callable[[], None] | None:
        fields = message.fields
        if (key := _key_of(message, fields, self.session.settings.infer_types)) != self._key:
            self.flush()
            self._key = key
        if self._shows_no_key == bool(key):
            self._show_missing_key(message)
        topic = f"{message.origin.stream}/{message.origin.topic}"
        if key and self.state.topic not in ("", topic):
            raise FatalError("iceberg.shared_table", f"the topics {self.state.topic} and {topic} would replace each other's rows in table {self.label}",
                             hint='Set table = "{stream}_{topic}", or read them with two sinks.')
        if message.record.redriven_from or len(self._rejected) >= _UNCHECKED_REJECTIONS_MAX:
            self._check_rejections()
        try:
            action = super().prepare(message, later)
        except RecordError:
            if key and not message.record.redriven_from:
                self._order.reject(*self._event(message))
                self._has_rejected = self._needs_order = True
                with contextlib.suppress(KeyError, RecordError):  # no row has a key that does not fit
                    columns = {field.name: field for field in self.table.schema().fields} if self.exists() else {}
                    stored = tuple(Column(columns[name]).convert(fields[name]) for name in key)
                    self._rejected.append(_Rejection(self._event(message)[0], stored, message.record.key, _write_of(message)))
            raise
        for name in key if action else ():
            kind = self._format.fields[name].field_type
            if not kind.is_primitive or (fields[name] == "NaN" and str(kind) in ("float", "double")):
                raise RecordError("iceberg.no_key", f"the value in column {name} ({kind}) cannot identify a row")
        if action and key:
            self.state.topic = topic
        if action:
            self._check_key({name: str(self._format.fields[name].field_type) for name in key})
        return action

    def _show_missing_key(self, message: Message) -> None:
        """A job chooses this mode for all tables of a database or tap, so it is only a notice if one of those has no key."""
        self._shows_no_key = not self._key
        if self._key:
            self.session.context.clear_condition("iceberg.no_key", self.label)
            return
        source = read_table_schema(message.headers)
        self.session.context.set_condition(
            "iceberg.no_key", f"the rows for table {self.label} have no key, so they are appended and replace none", subject=self.label,
            severity="info" if source and (source.name or source.has_database_text) else "warning",
            hint=f'To replace rows, end {_NAME_KEY_HINT} Otherwise set mode = "append".')

    def _event(self, message: Message) -> tuple[object, str, int, int]:
        origin, retried = message.origin, message.record.redriven_from
        key = [_usual_spelling(message.fields[name], self._format.fields.get(name)) for name in self._key]
        return key, f"{origin.cluster_id}.{origin.incarnation}", origin.partition, retried[1] if retried else message.offset

    def _key_log(self) -> KeyLog:
        kinds = {field.name: str(field.field_type) for field in self.table.schema().fields if not str(field.field_type).startswith(_ONE_DIGEST)}
        return KeyLog(self.table.io, self.table.location_provider().new_metadata_location("sluice-keys-"),
                      self.table.properties.get(self._keys_property, ""), ",".join(f"{name}:{kinds.get(name, '')}" for name in self._key))

    def _partitions(self, log: KeyLog) -> set[int]:
        names = (each.name.rpartition("/") for each in self.session.logs.values())
        assigned = {int(number) for topic, _, number in names if topic == self.state.topic}
        return {0} | assigned | log.partitions() | {write.partition for write in self._writes if write.partition >= 0}

    def _check_rejections(self) -> None:
        """If another partition has a newer record of a rejected key, that counts as a write from another log, so the retry warns."""
        if self._rejected and len(self._partitions(self._key_log())) > 1:
            buffered = [(digest_of(key), key, write) for key, write in zip(self._keys_of(*self._pieces()), self._writes, strict=True)]
            for partition in {each.write.partition for each in self._rejected}:
                self._check_partition([each for each in self._rejected if each.write.partition == partition], buffered)
        self._rejected = []

    def _check_partition(self, rejected: list[_Rejection], buffered: list[tuple[bytes, Key, Write]]) -> None:
        """Any rejection of a key can be retried alone, so the oldest one decides."""
        oldest = {digest_of(each.key): (each.key, each.write) for each in sorted(rejected, key=lambda each: -each.write.time_us)}
        written, log = [(key, write) for digest, key, write in buffered if digest in oldest], self._key_log()
        keys, writes = zip(*written, *oldest.values(), strict=True)
        choice = log.choose(keys, writes, guess_routes(rejected[0].record_key, rejected[0].key, max(self._partitions(log)) + 1))
        known = set() if choice.has_tie else set(range(len(written), len(keys))).difference(choice.unknown)
        doubted = self._behind_unlisted(log, list(oldest.values()), rejected[0].record_key, rejected[0].key)
        for each in rejected:
            if choice.rows.get(digest_of(each.key)) not in known or each.key in doubted:
                self._order.admit(each.spelled_key, "", 0, 0, is_retried=False)

    def _is_outdated(self, message: Message) -> bool:
        order, is_retried = self._order, bool(message.record.redriven_from)
        if not (self._needs_order or is_retried):
            return False
        decision = order.admit(*self._event(message), is_retried=is_retried)
        if decision == Decision.UNORDERED_RETRY:
            self.report("iceberg.key_order", f"table {self.label} got a retried dead letter, which may have replaced a newer row",
                        "Send the current rows of the retried keys again.")
        return decision == Decision.SKIP

    def _check_key(self, key: dict[str, str]) -> None:
        """Reports the rows that append mode or another key has left behind."""
        earlier = self._checked_key or self.state.key
        if key and key != earlier and (problem := self._stale_rows(earlier, key)):
            self.report("iceberg.stale_rows", f"table {self.label} {problem}")
            self.session.registry.save()
        self._checked_key = key

    def _stale_rows(self, earlier: dict[str, str], key: dict[str, str]) -> str:
        for name, kind in key.items():
            if _changes_values(earlier.get(name, kind), kind):
                return f"may get a second row for a key, because its column {name} has changed from {earlier[name]} to {kind}"
        if earlier.keys() == key.keys():
            return ""
        schema = Schema(*(self._format.fields[name] for name in key))
        pieces = []
        for piece in (piece for task in plan_files(self.table) for piece in read_file(self.table, task, schema)):
            self.session.context.raise_if_cancelled()
            pieces.append(pa.table({str(at): storage_of(column) for at, column in enumerate(piece.columns)}))
        if not pieces:
            return ""
        keyed = pa.concat_tables(pieces).drop_null()
        keyless = sum(map(len, pieces)) - len(keyed)
        repeated = len(keyed) - len(keyed.group_by(keyed.column_names, use_threads=False).aggregate([]))
        return f"has rows from append mode or from another key: {repeated} repeat a key, and {keyless} lack it" if repeated or keyless else ""

    def _add(self, message: Message, line: bytes, row_format: RowFormat) -> None:
        if self._key and self._is_outdated(message):
            self.advance(message)
            return
        super()._add(message, line, row_format)
        if self._key:
            if not self._writes:
                self._first_record_key = message.record.key
            self._writes.append(_write_of(message))

    def _check_restore(self, message: Message) -> None:
        if not self._key:
            super()._check_restore(message)

    def _pieces(self) -> tuple[tuple[int, ...], list[dict[int, pa.Array]]]:
        """Returns the ids of the key's columns, and the buffered rows."""
        self._seal()
        ids = {field.name: field.field_id for field in self.table.schema().fields}
        pieces = [columns | self._for_successors(columns, schema) for columns, _, schema in self._sealed]
        if not all(ids.get(name) in columns for name in self._key for columns in pieces):
            raise FatalError("iceberg.migration", f"another writer has dropped or renamed a key column of table {self.label}",
                             hint="Restore the column, and restart the connector.")
        return tuple(ids[name] for name in self._key), pieces

    @staticmethod
    def _keys_of(ids: tuple[int, ...], pieces: list[dict[int, pa.Array]]) -> list[Key]:
        return [key for columns in pieces for key in zip(*(storage_of(columns[each]).to_pylist() for each in ids), strict=True)]

    def _has_any(self, ids: tuple[int, ...], keys: set[Key]) -> bool:
        matcher = Matcher(self.table, ids, keys)
        tasks = filter(matcher.may_match, plan_files(self.table))
        return any(any(matcher.matches(piece)) for task in tasks for piece in read_file(self.table, task, matcher.schema))

    def _behind_unlisted(self, log: KeyLog, rows: Iterable[tuple[Key, Write]], record_key: bytes | None, its_key: Key) -> set[Key]:
        """Returns the keys whose unlisted rows may be newer. A route counts for those rows only if it depends on the key."""
        late = {key: write for key, write in rows if self._unlisted.may_follow(self.state.topic, write)}
        placed, routes = [(key, write.partition) for key, write in late.items()], guess_routes(record_key, its_key, max(self._partitions(log)) + 1)
        if not late or (all(map(log.is_routed, late.values())) and any(route.values and route.explains(placed) for route in routes)):
            return set()
        return self._unlisted.committed_after(self.table, self._pieces()[0], {key: write.time_us for key, write in late.items()})

    def _keep_newest(self, log: KeyLog, ids: tuple[int, ...], pieces: list[dict[int, pa.Array]]) -> dict[bytes, int]:
        """Removes the outdated rows from `pieces`, and returns Choice.rows."""
        keys = self._keys_of(ids, pieces)
        choice = log.choose(keys, self._writes, guess_routes(self._first_record_key, keys[0], max(self._partitions(log)) + 1) if keys else ())
        chosen = ((keys[number], self._writes[number]) for number in choice.rows.values())
        doubted = keys and self._unlisted.logs and self._behind_unlisted(log, chosen, self._first_record_key, keys[0])
        if doubted or choice.has_tie or (choice.unknown and self._has_any(ids, {keys[number] for number in choice.unknown})):
            self.report("iceberg.key_order", f"table {self.label} got a record that may have replaced a newer row from another partition",
                        "If a row's records can be in several partitions, send the current rows again, with the row's key as the record's key.")
        kept, end = set(choice.rows.values()), 0
        for columns in pieces if len(kept) < len(keys) else ():
            start, end = end, end + len(columns[ids[0]])
            mask = pa.array([number in kept for number in range(start, end)])
            columns.update({each: column.filter(mask) for each, column in columns.items()})
        return choice.rows

    def write_files(self) -> FileChanges:
        if not self._key:
            return super().write_files()
        self._check_rejections()
        (ids, pieces), log = self._pieces(), self._key_log()
        partitions = self._partitions(log)
        log.add(self._writes, self._keep_newest(log, ids, pieces) if len(partitions) > 1 else None, partitions)
        self._key_paths |= log.paths
        changes = ChangeBuffer(lambda _reason: None)  # only a partial update can miss its row
        changes.use_key(ids, has_key=True)
        for columns in pieces:
            changes.put_all(columns)
        files = changes.write(self.table)
        self._key_update = [rest.SetPropertiesUpdate(updates={self._keys_property: log.encode()})]
        return files

    def send_snapshot(self, changes: FileChanges, attempts: list[Attempt], schema_id: int | None = None, updates: Sequence[rest.TableUpdate] = ()) -> None:
        updates, self._key_update = [*updates, *self._key_update], []
        super().send_snapshot(changes, attempts, schema_id, updates)

    def note_committed(self) -> None:
        super().note_committed()
        for path in self._key_paths - self._key_log().paths:
            with contextlib.suppress(OSError):
                self.table.io.delete(path)
        self._key_paths = set()
