# SPDX-License-Identifier: Apache-2.0
"""Plays a story of changes against a connector, and checks that the result has the same meaning as the original.

Derive a class whose name starts with `Test`, and give it an empty back end. An item has an `id`, a `zip` code as text, a `price` and perhaps a
`note`. The scenes are old_time, insert, decimal, leading_zero, tie, update, removed_field, late and delete, and for a sink database_row. Four kinds
of question follow each scene: the count by key, a sum, a time range and an exact look-up.
"""
import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, ClassVar

from ..connector import Sink, Source
from ..errors import SluiceError
from ..exact_json import from_json, to_json
from ..headers import COLUMNS_HEADER, WHOLE_ROW_HEADER
from ..paging import PagedSource
from ..record_shape import Changes, RecordShape, Rows, declared_shape, time_to_us
from ..records import Record
from ._scenes import SCENES, SINK_SCENES, TIME, Change, Scene, answers, start_time
from .drivers import SinkDriver, SourceDriver

_DECLARATION = 'records = sluice.Rows(key="id", time="updated")'
# integer PRIMARY KEY, text, numeric(10,2), text and timestamptz
_DATABASE_COLUMNS = {"id": [23, -1, 1], "zip": [25, -1, 0], "price": [1700, 655366, 0], "note": [25, -1, 0], TIME: [1184, -1, 0]}  # style-allow: sample data
_ANY_POLL_INTERVAL = 7 * 86400  # the driver does not really wait for a PagedSource


def _compare(found: Mapping[str, Any], where: str, expected: Mapping[str, Any], origin: str) -> None:
    for question, answer in expected.items():
        if found[question] != answer:
            raise AssertionError(f"{question} is {found[question]} {where}, but {answer} {origin}")


def _fold(records: Sequence[Record], shape: RecordShape, time_field: str) -> list[dict[str, Any]]:
    """Returns the table that a sink makes of the records, with each event time in `time_field`."""
    table: dict[object, tuple[bytes | None, dict[str, Any]]] = {}  # each row with its record's key
    for index, record in enumerate(records):
        row = None if record.payload is None else from_json(record.payload)
        if isinstance(shape, Changes) and row is not None:
            row = row.get("payload", row)["after"]
        if row is None:
            if isinstance(shape, Rows | Changes):
                table = {identity: entry for identity, entry in table.items() if entry[0] != record.key}
            continue
        identity = shape.key_of(row) if isinstance(shape, Rows) and shape.key else record.key if isinstance(shape, Rows | Changes) else index
        is_partial = isinstance(shape, Rows) and identity in table and all(name != WHOLE_ROW_HEADER for name, _ in record.headers)
        table[identity] = record.key, (table[identity][1] if is_partial else {}) | row | {time_field: record.event_time_us}
    return [row for _, row in table.values()]


class _Story:
    cannot_play: ClassVar[Mapping[str, str]] = {}  # the scenes that the connector or its back end cannot play, each with the reason
    field_names: ClassVar[Mapping[str, str]] = {}  # the back end's names for the story's fields, as in {"id": "order_id"}
    _script: ClassVar[Mapping[str, Scene]] = SCENES

    def config(self) -> dict[str, Any]:
        """Returns the connector's settings for the test's back end."""
        raise NotImplementedError("override config()")

    def read_back(self) -> Iterable[Mapping[str, Any]]:
        """Returns all items that the back end now has, without using the connector."""
        raise NotImplementedError("override read_back()")

    def _scenes(self) -> list[str]:
        for name, reason in self.cannot_play.items():
            if name not in self._script or name == "insert":
                raise AssertionError(f"cannot_play has {name!r}; it can have {', '.join(each for each in self._script if each != 'insert')}")
            if not isinstance(reason, str) or not reason.strip():
                raise AssertionError(f"cannot_play needs a reason for {name!r}")
        return [name for name in self._script if name not in self.cannot_play]

    def _renamed(self, item: Mapping[str, Any]) -> dict[str, Any]:
        return {self.field_names.get(name, name): value for name, value in item.items()}

    def _told(self, changes: Sequence[Change], start: datetime) -> list[dict[str, Any]]:
        """Returns the items that the changes leave."""
        return [self._renamed(each.item | {TIME: each.time(start)}) for each in {change.id: change for change in changes}.values() if each.item]

    def _answers(self, items: Iterable[Mapping[str, Any]], start: datetime | None) -> dict[str, Any]:
        return answers(items, self.field_names, None if "old_time" in self.cannot_play else start)

    @contextlib.contextmanager
    def _explaining(self, name: str, remedy: str) -> Iterator[None]:
        try:
            yield
        except (AssertionError, SluiceError) as error:
            otherwise = "" if name == "insert" else f'\nIf that is impossible, add "{name}" and the reason to cannot_play.'
            raise AssertionError(f"After {self._script[name].what}: {error}.\nTo fix it, {remedy}.{otherwise}") from error


class SourceStory(_Story):
    """Set `connector`, and implement `config`, `put`, `delete` and `read_back`. The records are folded as the source's `records` declares."""

    connector: ClassVar[type[Source[Any]]]

    def put(self, item: dict[str, Any], time: datetime) -> None:
        """Stores the whole item in place of the one with its id, as changed at `time`, and returns once the back end lists it.

        A back end that chooses the time itself cannot play old_time, tie and late.
        """
        raise NotImplementedError("override put(item, time)")

    def delete(self, item_id: int) -> None:
        raise NotImplementedError('override delete(item_id), or add "delete" and the reason to cannot_play')

    def test_the_records_give_the_answers_of_the_back_end(self) -> None:
        shape, start, played = declared_shape(self.connector), start_time(), []
        if shape is None:
            raise AssertionError(f"The source does not say what its records are. Declare them in its class, as in {_DECLARATION}.")
        if isinstance(shape, Rows) and shape.deletes and "delete" in self.cannot_play:
            raise AssertionError('The source declares deletes=True, but cannot_play has "delete". Play the delete, or remove the declaration.')
        with SourceDriver(self.connector, self.config()) as driver:
            for name in self._scenes():
                for change in SCENES[name].changes:
                    played.append(change)
                    self._apply(change, start)
                    with self._explaining(name, SCENES[name].source_remedy):
                        driver.poll(wait=_ANY_POLL_INTERVAL if issubclass(self.connector, PagedSource) else 1)
                        driver.drain()
                if isinstance(shape, Rows | Changes) and any(record.key is None for record in driver.records):
                    raise AssertionError(f"A row has no key, so no update can replace it. Name the key, as in {_DECLARATION}.")
                if driver.dead_letters:
                    raise AssertionError(f"After {SCENES[name].what}: an item became a dead letter: {driver.dead_letters[0][1]}.\n"
                                         "To fix it, check the fields that `records` names, and the items that get a `problem`.")
                told, stored = self._answers(self._told(played, start), start), self._answers(self.read_back(), None)
                with self._explaining(name, "correct put, delete, read_back or field_names in the test"):
                    _compare(told, "in the story", stored, "in the back end")
                with self._explaining(name, SCENES[name].source_remedy):
                    folded = _fold(driver.records, shape, self.field_names.get(TIME, TIME))
                    _compare(self._answers(folded, start), "in the records", told | stored, "in the back end")

    def _apply(self, change: Change, start: datetime) -> None:
        if change.item is None:
            self.delete(change.id)
        else:
            self.put(self._renamed(change.item), change.time(start))


class SinkStory(_Story):
    """Set `connector`, and implement `config` and `read_back`. The sink gets rows with the key `id` and the time `sold_at`, and a tombstone.

    `read_back` may give a time as a datetime, as RFC 3339 text or as a number since 1970. It must give a price as a number.
    """

    connector: ClassVar[type[Sink[Any]]]
    _script = SINK_SCENES

    def test_the_destination_gives_the_answers_of_the_source(self) -> None:
        shape = Rows(key=[self.field_names.get("id", "id")], time=self.field_names.get(TIME, TIME))
        start, played = start_time(), []
        with SinkDriver(self.connector, self.config()) as driver:
            for name in self._scenes():
                with self._explaining(name, SINK_SCENES[name].sink_remedy):
                    for change in SINK_SCENES[name].changes:
                        played.append(change)
                        row = change.item and self._renamed(change.item | {TIME: change.time(start)})
                        driver.write([self._database_record(change, start) if change.is_from_database else shape.complete(Record(row, key=change.id))])
                        driver.flush()
                    if driver.dead_letters:
                        raise AssertionError(f"a record became a dead letter: {driver.dead_letters[0][1]}")
                    stored = list(self.read_back())
                    _compare(self._answers(stored, start), "in the destination", self._answers(self._told(played, start), start), "at the source")
                    for price in (item.get(self.field_names.get("price", "price")) for item in stored):
                        if isinstance(price, str) and name == "database_row":
                            raise AssertionError(f"the destination has the text {price!r} as a price, which it cannot add up or compare")

    def _database_record(self, change: Change, start: datetime) -> Record:
        """Returns the row as postgres_source sends it."""
        assert change.item
        row = change.item | {"price": str(change.item["price"]), TIME: change.time(start).astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")}
        return Record(self._renamed(row | {"note": None}), key=self._renamed({"id": change.id}), event_time_us=time_to_us(row[TIME]) or 0,
                      headers=[(COLUMNS_HEADER, to_json(self._renamed(_DATABASE_COLUMNS)))])
