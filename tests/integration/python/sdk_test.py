# SPDX-License-Identifier: Apache-2.0
"""The Python SDK without a daemon. It needs sdk/python on PYTHONPATH."""
import datetime
import itertools
import sqlite3
import tempfile
import unittest
import urllib.error
from datetime import timedelta
from decimal import Decimal
from pathlib import Path
from typing import Literal

import sluice
from sluice.results import SourceWriter
from sluice.testing import SinkConformance, SinkDriver, SourceConformance, SourceDriver, TestContext

from tests.integration.python.plugins.ledger import Count, Ledger
from tests.support.command_line import main


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "limit").write_text("0")


class CountConforms(SourceConformance, WithFolder):
    connector = Count

    def config(self):
        return {"limit_file": str(self.folder / "limit")}

    def produce(self, count):
        (self.folder / "limit").write_text(str(int((self.folder / "limit").read_text()) + count))


class LedgerConforms(SinkConformance, WithFolder):
    connector = Ledger

    def config(self):
        return {"database": str(self.folder / "ledger.db")}

    def stored(self):
        db = sqlite3.connect(self.folder / "ledger.db")
        self.addCleanup(db.close)
        return [n for (n,) in db.execute("select n from rows")]

    def test_the_kit_detects_a_false_claim_of_own_positions(self):
        self.connector = type("Forgetful", (Ledger,), {"assign": lambda self, assignments: {}})
        self.assertRaisesRegex(AssertionError, "duplicates", self.test_replay_keeps_the_declared_guarantee)


def source_of(fetch, **members):
    return SourceDriver(type("Scripted", (sluice.PagedSource,), {"fetch": staticmethod(fetch), **members}), {})


def table_of(items, size, inclusive=False, kind=int, **members):
    """A source that pages through (number, name) pairs."""
    def fetch(cursor):
        later = [item for item in sorted(items) if cursor is None or item[0] > int(cursor) - inclusive]
        return [sluice.Record(name, key=name[0], cursor=kind(number)) for number, name in later[:size]]

    return source_of(fetch, **members)


def page(*cursors):
    return [sluice.Record(repr(cursor), cursor=cursor) for cursor in cursors]


def values(records):
    return [record.payload.decode() for record in records]


class Paging(unittest.TestCase):
    def assert_fails(self, code, fetch):
        with self.assertRaises(sluice.SluiceError) as raised:
            source_of(fetch).drain()
        self.assertEqual(raised.exception.code, code)

    def test_an_inclusive_query_repeats_nothing(self):
        driver = source_of(lambda cursor: page(*range(cursor or 0, 9))[:4])
        self.assertEqual(values(driver.drain(max_records=2)), list(map(str, range(9))))
        self.assertEqual(driver.context.conditions, {})

    def test_records_that_share_a_time_survive_a_restart(self):
        items = [(5, 1), (5, 2), (5, 3), (6, 0)]
        driver = source_of(lambda cursor: page(*(item for item in items if cursor is None or item[0] >= cursor[0])))
        driver.poll(max_records=2)
        driver.restart()
        driver.drain()
        self.assertEqual(values(driver.records), list(map(repr, items)))

    def test_an_item_that_appears_late_with_the_same_time_is_emitted_once(self):
        items = [(4, "x"), (5, "m"), (5, "z")]
        driver = source_of(lambda cursor: page(*sorted(item for item in items if cursor is None or item[0] >= cursor[0])))
        driver.drain()
        for late in ([(5, "a")], [(5, "n"), (6, "a")]):
            items += late
            driver.restart()
            self.assertEqual(values(driver.drain(max_records=1)), list(map(repr, late)))

    def test_a_full_page_of_one_time_gets_a_warning(self):
        driver = source_of(lambda cursor: page(*((5, n) for n in range(20))))
        driver.drain()
        self.assertEqual(driver.context.conditions["paging.stuck", ""]["severity"], "warning")

    def test_cursors_that_would_skip_records_are_refused(self):
        self.assert_fails("paging.order", lambda cursor: page(3, 2, 1))
        self.assert_fails("paging.order", lambda cursor: page(1, 2, 2))
        self.assert_fails("paging.order", lambda cursor: page("a", "a"))
        self.assert_fails("paging.cursor_kind", lambda cursor: page("2026-01-01T00:00:00Z"))
        self.assert_fails("paging.cursor_kind", lambda cursor: page(datetime.datetime(2026, 1, 1)))
        self.assert_fails("paging.order", lambda cursor: page(5, 6) if cursor is None else page(3, 4))
        self.assert_fails("paging.cursor_kind", lambda cursor: page(5, None))
        self.assert_fails("paging.cursor_kind", lambda cursor: page([5]))

    def test_a_number_that_items_share_across_pages_stops_the_source(self):
        for size, tie, inclusive, kind, batch in itertools.product(range(1, 5), range(5), (False, True), (int, float, str), (1, 100)):
            if inclusive and size == 1:
                continue
            with self.subTest(size=size, tie=tie, inclusive=inclusive, kind=kind, batch=batch):
                driver = table_of([*enumerate("abcde"), (tie, "z"), (9, "y")], size, inclusive, kind)
                with self.assertRaises(sluice.SluiceError) as raised:
                    for _ in range(10):
                        driver.poll(max_records=batch)
                        driver.restart()
                self.assertEqual(raised.exception.code, "paging.order")
                self.assertEqual(values(driver.records), list("abcde")[:min(len(driver.records), tie + 1)])

    def test_a_text_that_items_share_across_pages_stops_the_source(self):
        for size, tie, batch in itertools.product(range(1, 5), "abcde", (1, 100)):
            with self.subTest(size=size, tie=tie, batch=batch):
                items = sorted([*((name, name) for name in "abcdef"), (tie, "z")])
                driver = source_of(lambda cursor, items=items, size=size: [sluice.Record(name, cursor=at) for at, name in items if at > (cursor or "")][:size])
                with self.assertRaises(sluice.SluiceError) as raised:
                    for _ in range(10):
                        driver.poll(max_records=batch)
                        driver.restart()
                self.assertEqual(raised.exception.code, "paging.order")
                self.assertEqual(values(driver.records), list("abcde")[:len(driver.records)])

    def test_tokens_are_read_once_even_if_they_differ_in_each_response(self):
        for salts in (itertools.repeat(""), itertools.count()):
            items = list("abcde")

            def fetch(cursor, items=items, salts=salts):
                return [sluice.Record(name, cursor=f"{name}.{next(salts)}") for name in items if cursor is None or name > cursor[0]][:2]

            driver = source_of(fetch)
            driver.drain()
            items[-1:] = "fg"
            driver.restart()
            driver.drain()
            self.assertEqual(values(driver.records), list("abcdefg"))

    def test_unique_numbers_are_read_once_with_overlapping_requests(self):
        for size, inclusive, kind, batch in itertools.product((2, 3, 9), (False, True), (int, float, str), (1, 100)):
            with self.subTest(size=size, inclusive=inclusive, kind=kind, batch=batch):
                items = list(enumerate("abcde", 7))
                driver = table_of(items, size, inclusive, kind)
                driver.drain(max_records=batch)
                items[4:] = [(11, "edited"), (12, "f")]
                driver.restart()
                driver.drain(max_records=batch)
                items[5:] = [(13, "g")]
                driver.restart()
                driver.drain(max_records=batch)
                self.assertEqual((values(driver.records), driver.context.conditions), (list("abcdefg"), {}))

    def test_an_item_that_gets_the_last_number_later_stops_the_source(self):
        for later in ([(2, "b"), (2, "c")], [(2, "c")], [(2, "c"), (3, "b")]):
            items = [(1, "a"), (2, "b")]
            driver = table_of(items, 10)
            driver.drain()
            items[1:] = later
            driver.restart()
            self.assertRaisesRegex(sluice.ConnectorError, "cursor 2", driver.drain)

    def test_an_item_that_arrives_between_two_requests_is_read(self):
        responses = iter([page(1, 2), page(2), page(3), page(2, 3)])
        self.assertEqual(values(source_of(lambda cursor: next(responses, [])).drain()), ["1", "2", "3"])

    def test_the_source_has_finished_once_its_last_page_is_emitted(self):
        driver = source_of(lambda cursor: sluice.Page(page(1, 2), caught_up=True))
        self.assertIs(driver.context.finished, False)
        driver.poll(max_records=1)
        self.assertIs(driver.context.finished, False)
        driver.poll(store=False)
        self.assertIs(driver.context.finished, False)
        driver.poll()
        self.assertIs(driver.context.finished, True)

    def test_pages_of_one_record_need_unique_cursors(self):
        items = list(enumerate("abc"))
        self.assertRaisesRegex(sluice.ConnectorError, "could be skipped", table_of(items, 1).drain)
        self.assertEqual(values(table_of(items, 1, unique_cursors=True).drain()), list("abc"))

    def test_a_page_without_a_new_cursor_is_not_repeated(self):
        self.assert_fails("paging.stuck", lambda cursor: [sluice.Record("a")])
        self.assert_fails("paging.stuck", lambda cursor: sluice.Page([sluice.Record("a")], cursor="same"))

    def test_a_back_end_that_ignores_the_cursor_gets_a_warning(self):
        driver = source_of(lambda cursor: page(*range(10)))
        self.assertEqual(len(driver.drain()), 10)
        self.assertIn(("paging.stuck", ""), driver.context.conditions)

    def test_empty_pages_with_tokens_are_followed(self):
        driver = source_of(lambda token: sluice.Page([sluice.Record("late")] if token == 3 else [], cursor=min((token or 0) + 1, 4)))
        self.assertEqual(values(driver.drain()), ["late"])

    def test_an_error_after_earlier_pages_keeps_them_and_is_reported(self):
        def fetch(cursor):
            if cursor is not None:
                raise urllib.error.HTTPError("http://localhost/", 429, "slow down", {"Retry-After": "7"}, None)
            return page(1, 2)

        driver = source_of(fetch)
        self.assertEqual(len(driver.poll()), 2)
        with self.assertRaises(sluice.ConnectorError) as raised:
            driver.poll()
        self.assertEqual((raised.exception.http_status, raised.exception.retry_after), (429, 7))

    def test_a_rejected_batch_rewinds_the_later_ones_in_flight(self):
        source = source_of(lambda cursor: page(*range((cursor or 0) + 1, 10))).source

        def poll(batch_id):
            writer = SourceWriter(batch_id, max_records=2, max_bytes=1000, wait_until=0)
            source.poll(writer)
            return values(writer.records)

        self.assertEqual([poll(1), poll(2), poll(3)], [["1", "2"], ["3", "4"], ["5", "6"]])
        for batch_id, stored in ((1, True), (2, False), (3, False)):
            source.on_result(batch_id, stored)
        self.assertEqual(poll(4), ["3", "4"])


class Sinks(unittest.TestCase):
    def test_only_the_rejected_record_of_a_chunk_is_dead_lettered(self):
        stored = []
        sink = type("Strict", (sluice.ChunkedSink,), {"push": lambda self, batch, records: stored.extend([record.json() for record in records])})
        driver = SinkDriver(sink, {})
        driver.write(sluice.Record(text) for text in ("1", "2", "{", "4", "NaN"))
        self.assertEqual((stored, [record.offset for record, _ in driver.dead_letters]), ([1, 2, 4], [2, 4]))

    def test_a_sink_cannot_lose_records_by_omission(self):
        for write, message in ((lambda self, batch, result: None, "no progress"), (lambda self, batch, result: result.accept_all(), "no flush")):
            with self.assertRaisesRegex(sluice.FatalError, message):
                SinkDriver(type("Careless", (sluice.Sink,), {"write": write}), {}).write([sluice.Record("a")])

    def test_records_before_a_rejected_one_need_a_flush_too(self):
        def write(self, batch, result):
            result.accept_until(1)
            raise sluice.RecordError("bad", "the second record")

        with self.assertRaisesRegex(sluice.FatalError, "no flush"):
            SinkDriver(type("Careless", (sluice.Sink,), {"write": write}), {}).write([sluice.Record("a"), sluice.Record("b")])

    def test_a_push_that_would_not_run_is_refused(self):
        async def coroutine(self, batch, records):
            pass

        for push in (coroutine, lambda self, batch, records: (yield)):
            self.assertRaisesRegex(TypeError, "ordinary function", type, "Lazy", (sluice.ChunkedSink,), {"push": push})

    def test_stored_offsets_are_not_ignored(self):
        for assign in (lambda self, assignments: None, lambda self, assignments: {assignments[0].partition: 5}):
            sink = type("Wrong", (sluice.ChunkedSink,), {"own_positions": True, "push": None, "assign": assign})
            self.assertRaisesRegex(sluice.FatalError, "assign returned", SinkDriver, sink, {})

    def test_the_parts_of_an_offset_are_pushed_together_if_the_sink_stores_offsets(self):
        chunks = []
        sink = type("Exact", (sluice.ChunkedSink,), {"own_positions": True, "chunk_records": 2, "push": lambda self, batch, records: chunks.append(len(records))})
        batch = sluice.Batch(SinkDriver.partition, 1, [sluice.SinkRecord(offset, None, b"") for offset in (7, 7, 7, 8)])
        sink(sluice.Settings(), TestContext()).write(batch, sluice.WriteResult(batch, 7))
        self.assertEqual(chunks, [3, 1])


class Example(sluice.Settings):
    url: str
    mode: Literal["a", "b"] = "a"
    wait: timedelta = sluice.setting("A wait.", default=timedelta(seconds=90), max=timedelta(hours=1))
    size: sluice.Size = sluice.setting("A size.", default=sluice.Size(1 << 20))
    headers: dict[str, sluice.Secret] = sluice.setting("Headers.", default={})
    limit: int | None = None
    hosts: dict[str, sluice.RetryPolicy] = sluice.setting("Retries by host.", default={})
    connect: sluice.RetryPolicy = sluice.setting("Retries.", default=sluice.RetryPolicy(max_attempts=9))


class Declarations(unittest.TestCase):
    def test_values_are_typed(self):
        parsed = Example.parse({"url": "u", "wait": "1m500ms", "size": "2KB", "headers": {"a": "hidden"}, "connect": {"max_delay": "1m"}})
        self.assertEqual((parsed.wait.total_seconds(), parsed.size, parsed.limit, parsed.connect.max_attempts), (60.5, 2000, None, 9))
        self.assertNotIn("hidden", repr(parsed))
        self.assertEqual(Example.parse({"url": "u", "hosts": {"a": {"max_attempts": 2}}}).hosts["a"].max_attempts, 2)
        self.assertRaisesRegex(TypeError, "reveal", "Bearer {}".format, parsed.headers["a"])

    def test_an_error_points_to_its_key(self):
        cases = {"/mode": {"mode": "c"}, "/wait": {"wait": "2h"}, "/size": {"size": "2"}, "/limit": {"limit": True}, "/uri": {"uri": ""},
                 "/connect/base_delay": {"connect": {"base_delay": "1m"}}, "/connect/max_attempts": {"connect": {"max_attempts": 0}},
                 "/hosts": {"hosts": {"a": 1}}, "/hosts/a~1b/max_attempts": {"hosts": {"a/b": {"max_attempts": 0}}}}
        for pointer, config in cases.items():
            with self.assertRaises(sluice.ConfigError) as raised:
                Example.parse({"url": "u"} | config)
            self.assertEqual(raised.exception.pointer, pointer)

    def test_the_schema_has_defaults_and_secrets(self):
        schema = Example.schema()
        keys = schema["properties"]
        self.assertEqual((schema["required"], keys["wait"]["default"], keys["size"]["default"]), (["url"], "90s", "1MiB"))
        self.assertTrue(keys["headers"]["additionalProperties"]["writeOnly"])


class Values(unittest.TestCase):
    def test_numbers_stay_exact(self):
        text = b'{"a":[0.10000000000000000001,1.50,-18446744073709551616,' + b"9" * 5000 + b'],"b":"\\ud800"}'
        self.assertEqual(sluice.to_json(sluice.from_json(text)), text)

    def test_keys_keep_their_value(self):
        keys = [sluice.Record("", key=key).key for key in (memoryview(b"a"), bytearray(b"a"), 7, ("a", 1))]
        self.assertEqual(keys, [b"a", b"a", b"7", b'["a",1]'])

    def test_common_python_values_become_json(self):
        self.assertEqual(sluice.to_json({1: datetime.date(2026, 1, 2), "d": Decimal("1.0")}), b'{"1":"2026-01-02","d":1.0}')
        for value in (float("nan"), Decimal("Infinity"), {"a": object()}):
            self.assertRaises((ValueError, TypeError), sluice.to_json, value)


class Retries(unittest.TestCase):
    def attempts(self, error):
        context, calls = TestContext(), []

        def probe():
            calls.append(1)
            raise error

        self.assertRaises((sluice.SluiceError, type(error)), sluice.check_connectivity, context, sluice.RetryPolicy(), probe)
        return len(calls), context.sleeps

    def test_only_transient_errors_are_retried(self):
        self.assertEqual(self.attempts(ConnectionResetError())[0], 3)
        self.assertEqual(self.attempts(sluice.ConnectorError("a", "busy", http_status=503, retry_after=2)), (3, [2, 2]))
        self.assertEqual(self.attempts(sluice.ConnectorError("a", "busy", http_status=503, retry_after=60)), (1, []))
        self.assertEqual(self.attempts(sluice.ConnectorError("a", "denied", http_status=401))[0], 1)
        self.assertEqual(self.attempts(sluice.FatalError("a", "corrupt"))[0], 1)


class TimeSettings(unittest.TestCase):
    class Keys(sluice.Settings):
        start: datetime.datetime = sluice.setting("Start.", default=datetime.datetime(2026, 1, 1), min=datetime.datetime(2020, 1, 1))
        day: datetime.date | None = None
        at: datetime.time | None = None

    def test_a_datetime_without_an_offset_is_in_utc(self):
        for config in {}, *({"start": text} for text in ("2026-01-01", "2026-01-01 00:00:00", "2026-01-01T00:00:00Z", "2026-01-01T02:00:00+02:00")):
            self.assertEqual(self.Keys.parse(config).start, datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC))
        self.assertEqual(self.Keys.schema()["properties"]["start"]["default"], "2026-01-01T00:00:00+00:00")

    def test_dates_and_times_of_day(self):
        keys = self.Keys.parse({"day": "2026-03-01", "at": "12:30"})
        self.assertEqual((keys.day, keys.at), (datetime.date(2026, 3, 1), datetime.time(12, 30)))

    def test_an_invalid_value_names_its_key(self):
        for key, value in ("start", "yesterday"), ("start", "2019-12-31"), ("start", 5), ("day", "2026-02-30"), ("at", "25:00"), ("at", "12:30Z"):
            self.assertRaisesRegex(sluice.ConfigError, f"`{key}` must be", self.Keys.parse, {key: value})


if __name__ == "__main__":
    main()
