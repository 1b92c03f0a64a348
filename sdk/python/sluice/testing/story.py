# SPDX-License-Identifier: Apache-2.0
"""Plays a story of changes against a connector, and checks that the result has the same meaning as the original.

Derive a class whose name starts with `Test`, and give it an empty back end. An item has an `id`, a `zip` code as text, a `price` and perhaps a
`note`. The scenes are old_time, insert, decimal, leading_zero, tie, update, removed_field, late and delete. Four kinds of question follow each
scene: the count by key, a sum, a time range and an exact look-up.
"""
import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, ClassVar

from ..connector import Sink, Source
from ..errors import SluiceError
from ..exact_json import from_json
from ..headers import WHOLE_ROW_HEADER
from ..paging import PagedSource
from ..record_shape import Changes, RecordShape, Rows, declared_shape
from ..records import Record
from ._scenes import SCENES, TIME, Change, answers, start_time
from .drivers import SinkDriver, SourceDriver

_DECLARATION = 'records = sluice.Rows(key="id", time="updated")'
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

    def config(self) -> dict[str, Any]:
        """Returns the connector's settings for the test's back end."""
        raise NotImplementedError("override config()")

    def read_back(self) -> Iterable[Mapping[str, Any]]:
        """Returns all items that the back end now has, without using the connector."""
        raise NotImplementedError("override read_back()")

    def _scenes(self) -> list[str]:
        for name, reason in self.cannot_play.items():
            if name not in SCENES or name == "insert":
                raise AssertionError(f"cannot_play has {name!r}; it can have {', '.join(each for each in SCENES if each != 'insert')}")
            if not isinstance(reason, str) or not reason.strip():
                raise AssertionError(f"cannot_play needs a reason for {name!r}")
        return [name for name in SCENES if name not in self.cannot_play]

    def _renamed(self, item: Mapping[str, Any]) -> dict[str, Any]:
        return {self.field_names.get(name, name): value for name, value in item.items()}

    def _told(self, changes: Sequence[Change], start: datetime) -> list[dict[str, Any]]:
        """Returns the items that the changes leave."""
        return [self._renamed(each.item | {TIME: each.time(start)}) for each in {change.id: change for change in changes}.values() if each.item]

    def _answers(self, items: Iterable[Mapping[str, Any]], start: datetime | None) -> dict[str, Any]:
        return answers(items, self.field_names, None if "old_time" in self.cannot_play else start)

    @staticmethod
    @contextlib.contextmanager
    def _explaining(name: str, remedy: str) -> Iterator[None]:
        try:
            yield
        except (AssertionError, SluiceError) as error:
            otherwise = "" if name == "insert" else f'\nIf that is impossible, add "{name}" and the reason to cannot_play.'
            raise AssertionError(f"After {SCENES[name].what}: {error}.\nTo fix it, {remedy}.{otherwise}") from error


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

    `read_back` may give a time as a datetime, as RFC 3339 text or as a number since 1970.
    """

    connector: ClassVar[type[Sink[Any]]]

    def test_the_destination_gives_the_answers_of_the_source(self) -> None:
        shape = Rows(key=[self.field_names.get("id", "id")], time=self.field_names.get(TIME, TIME))
        start, played = start_time(), []
        with SinkDriver(self.connector, self.config()) as driver:
            for name in self._scenes():
                with self._explaining(name, SCENES[name].sink_remedy):
                    for change in SCENES[name].changes:
                        played.append(change)
                        row = change.item and self._renamed(change.item | {TIME: change.time(start)})
                        driver.write([shape.complete(Record(row, key=change.id))])
                        driver.flush()
                    if driver.dead_letters:
                        raise AssertionError(f"a record became a dead letter: {driver.dead_letters[0][1]}")
                    _compare(self._answers(self.read_back(), start), "in the destination", self._answers(self._told(played, start), start), "at the source")
