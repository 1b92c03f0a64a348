# SPDX-License-Identifier: Apache-2.0
"""Breaks the Python templates in the ways that the story must find. It needs httpx, and sdk/python on PYTHONPATH."""
import contextlib
import re
import sqlite3
import sys
import tempfile
import types
import unittest
from unittest import mock

import sluice
from sluice.mock_api import TOKEN, MockApi
from sluice.testing import SinkConformance, SinkStory, SourceStory

from tests.support.command_line import SOURCE, main

ROWS = 'sluice.Rows(key="id", time="updated")'
NO_DELETES = {"delete": "the API does not list them"}
EDITS = dict.fromkeys(("update", "removed_field", "delete"), "it only appends")


def template(kind, *edits):
    text = (SOURCE / f"templates/{kind}_template/python/{kind}_template.py").read_text()
    for old, new in edits:
        assert old in text, old
        text = text.replace(old, new)
    module = types.ModuleType("edited")
    with mock.patch.dict(sys.modules, edited=module):
        exec(text, vars(module))
    return getattr(module, f"{kind.title()}Template")


def play_source(*edits, **members):
    with MockApi(paging="since") as api:
        members = {"connector": template("source", *edits), "cannot_play": NO_DELETES, "config": lambda _: {"url": api.url, "token": TOKEN, "page_size": 5},
                   "put": lambda _, item, time: api.put(item | {"updated": int(time.timestamp()) * 10**6}), "api": api,
                   "delete": lambda _, item_id: api.delete(item_id), "read_back": lambda _: api.items} | members
        type("Story", (SourceStory,), members)().test_the_records_give_the_answers_of_the_back_end()


class Sources(unittest.TestCase):
    def expect(self, message, *edits, **members):
        with self.assertRaisesRegex(AssertionError, f"(?s){message}"):
            play_source(*edits, **members)

    def test_the_template_passes_and_so_does_a_source_of_events(self):
        play_source()
        play_source((ROWS, 'sluice.Objects(time="updated")'), cannot_play=EDITS)

    def test_a_wrong_declaration(self):
        self.expect("does not say what its records are", (ROWS, "None"))
        self.expect("A row has no key.*key=", ('key="id", ', ""))
        self.expect('dead letter.*key field "number"', ('key="id"', 'key="number"'))
        self.expect("After a time from last week.*name the time field", (', time="updated"', ""))
        self.expect("After an update: the count by key.*declare sluice.Rows", ("sluice.Rows", "sluice.Objects"))
        self.expect("removes a field.*name its key", ('key="id", ', ""), ("Record(item,", 'Record(item, key=item["id"],'))

    def test_an_exclusive_time(self):
        self.expect("After two items with one time.*`time >= cursor`", ("cursor[0] if", "cursor[0] + 1 if"))

    def test_an_id_as_the_cursor(self):
        self.expect("After an update.*an id alone", ('"since": cursor[0] if cursor else None', '"after": cursor or 0'),
                    ('[item["updated"], item.get("id")]', 'item["id"]'))

    def test_no_look_back(self):
        self.expect("behind a newer one.*set `cursor_lookback`", ("timedelta(minutes=1)", "None"))

    def test_changed_values(self):
        self.expect("the sum of the prices.*keep the fraction", ("Record(item,", 'Record(item | {"price": int(item["price"])},'))
        self.expect("After the text 01067: the look-up", ("Record(item,", 'Record(item | {"zip": int(item["zip"])},'))

    def test_a_delete_needs_a_tombstone_or_a_reason(self):
        self.expect('After a delete.*add "delete" and the reason', cannot_play={})
        play_source(("Record(item,", 'Record(None if "gone" in item else item, key=item["id"],'), cannot_play={},
                    delete=lambda self, item_id: self.api.update(item_id, gone=True), read_back=lambda self: [each for each in self.api.items if "gone" not in each])

    def test_a_declared_delete_must_be_played(self):
        self.expect("declares deletes=True, but cannot_play", ('time="updated"', 'time="updated", deletes=True'))

    def test_a_wrong_test(self):
        self.expect("needs a reason", cannot_play={"delete": " "})
        self.expect("cannot_play has 'insert'", cannot_play={"insert": "no"})
        self.expect("cannot_play has 'deletes'", cannot_play={"deletes": "no"})
        self.expect("correct put", put=lambda *_: None)


def play_sink(store, read=sluice.SinkRecord.row, **members):
    """`store` gets the table, the key and the row."""
    table = {}

    class Table(sluice.ChunkedSink):
        def push(self, batch, records):
            for record in records:
                store(table, record.key_id(), record.payload and read(record))

    members |= {"connector": Table, "config": lambda _: {}, "read_back": lambda _: filter(None, table.values())}
    type("Story", (SinkStory,), members)().test_the_destination_gives_the_answers_of_the_source()


class Sinks(unittest.TestCase):
    def test_a_table_passes_under_any_names(self):
        play_sink(dict.__setitem__)
        play_sink(dict.__setitem__, field_names={"id": "number", "sold_at": "at"})

    def test_each_fault_is_named(self):
        def changing(name, convert):
            return lambda table, key, row: table.update({key: row | {name: convert(row[name])}})

        faults = {"a time from last week": changing("sold_at", lambda _: None), "a price of 19.99": changing("price", int), "the text 01067": changing("zip", int),
                  "two items with one time": lambda table, _, row: table.update({row["sold_at"]: row}),
                  "an update:": lambda table, _, row: table.update({len(table): row}),
                  "an update that removes": lambda table, key, row: table.setdefault(key, {}).update(row),
                  "a delete": lambda table, key, row: table.update({key: row or table[key]})}
        for scene, store in faults.items():
            with self.assertRaisesRegex(AssertionError, f"(?s)^After {scene}.*To fix it"):
                play_sink(store)

    def test_a_price_that_is_stored_as_text(self):
        with self.assertRaisesRegex(AssertionError, r"(?s)^After a row from a database.*the text '24.50'.*record.row\(\)"):
            play_sink(dict.__setitem__, sluice.SinkRecord.json)

    def test_the_template_passes(self):
        with MockApi() as api:
            members = {"connector": template("sink"), "cannot_play": EDITS, "config": lambda _: {"url": api.url, "token": TOKEN},
                       "read_back": lambda _: api.events.values()}
            type("Story", (SinkStory,), members)().test_the_destination_gives_the_answers_of_the_source()


class Recipe(unittest.TestCase):
    """The manual's sink that upserts and deletes rows."""

    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        names = {"sluice": sluice, "sqlite3": sqlite3}
        exec(re.search(r"(?s)### Upsert and delete rows.*?```python\n(.*?)```", (SOURCE / "docs/reference/python.md").read_text())[1], names)
        self.members = {"connector": names["Documents"], "config": lambda _: {}}

    def documents(self):
        with contextlib.closing(sqlite3.connect("documents.db")) as db:
            return [sluice.from_json(doc) for doc, in db.execute("select doc from docs order by id")]

    def test_it_plays_the_whole_story(self):
        type("Story", (SinkStory,), self.members | {"read_back": self.documents})().test_the_destination_gives_the_answers_of_the_source()

    def test_a_listing_by_key_is_told_to_sort(self):
        def deliver(arrange):
            type("Cases", (SinkConformance,), self.members | {"stored": lambda _: arrange(doc["n"] for doc in self.documents())})().test_delivers_every_record()

        self.assertRaisesRegex(AssertionError, r"return sorted\(...\) from stored", deliver, list)
        deliver(sorted)


if __name__ == "__main__":
    main()
