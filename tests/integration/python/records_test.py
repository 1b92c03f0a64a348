# SPDX-License-Identifier: Apache-2.0
"""A source's declaration of its records, and pages that are too large. It needs httpx, and sdk/python on PYTHONPATH."""
import json
import sys
import tempfile
import unittest
import uuid
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from unittest import mock

import sluice
from sluice import record_shape
from sluice._host.plugin import BadPlugin, Plugin
from sluice.mock_api import TOKEN, MockApi
from sluice.table_schema import read_table_schema
from sluice.testing import SourceDriver

from tests.integration.python.paging_test import severities, source_of
from tests.support.command_line import main

NOON = 1772366400_000_000  # of 2026-03-01


def read(shape, *values, **parts):
    records = [sluice.Record(value, cursor=number, **parts) for number, value in enumerate(values, 1)]
    driver = source_of(lambda request: records[request.after or 0:], records=shape)
    driver.drain()
    return driver


class Shapes(unittest.TestCase):
    def records(self, shape, fields):
        """Returns the records of a dict and of its JSON, which must agree."""
        driver = read(shape, fields, sluice.to_json(fields))
        self.assertEqual(driver.dead_letters, [])
        first, second = ((record.key, record.event_time_us, record.headers, record.format) for record in driver.records)
        self.assertEqual(first, second)
        return driver.records[0]

    def test_a_row_gets_its_key_time_and_description(self):
        record = self.records(sluice.Rows(key="id", time="at", columns={"price": "decimal(10,2)"}), {"id": 7, "at": NOON})
        self.assertEqual((record.key, record.event_time_us, record.format), (b"7", NOON, sluice.Format.JSON))
        self.assertEqual(record.headers, [("sluice.schema", b'key("id") struct<"id":auto,"price":decimal(10,2)>'), ("sluice.whole_row", b"true")])

    def test_an_object_has_no_primary_key(self):
        self.assertFalse(self.records(sluice.Objects(key="id"), {"id": 7}).headers)
        headers = dict(self.records(sluice.Objects(key="id", columns={"id": "int32"}), {"id": 7}).headers)
        self.assertEqual((list(headers), read_table_schema(headers).key), (["sluice.schema"], ()))

    def test_keys(self):
        for value, key in ("01067", "01067"), ("", ""), (Decimal("1.50"), "1.50"), (True, "true"), (uuid.UUID(int=1), str(uuid.UUID(int=1))):
            self.assertEqual(self.records(sluice.Rows(key="id"), {"id": value}).key, key.encode())
        for key in "b, a", ["b", "a"]:
            self.assertEqual(self.records(sluice.Rows(key=key), {"a": 1, "b": 'x"'}).key, b'{"b":"x\\"","a":1}')

    def test_times(self):
        for value in (NOON // 10**6, NOON // 1000, NOON, NOON * 1000, "2026-03-01T12:00:00Z", "2026-03-01 12:00:00", "2026-03-01t14:00:00+02:00",
                      "2026-03-01 14:00:00 +02", "2026-03-01T12:00:00.0000009z", datetime(2026, 3, 1, 12, tzinfo=UTC)):
            self.assertEqual(self.records(sluice.Objects(time="at"), {"at": value}).event_time_us, NOON, value)
        for value, time in (Decimal("1772366400.25"), NOON + 250_000), ("2026-03-01", NOON - 12 * 3600 * 10**6), (None, 0), ("1960-01-01", 0):
            self.assertEqual(self.records(sluice.Objects(time="at"), {"at": value}).event_time_us, time, value)

    def test_a_nested_time(self):
        for fields, time in ({"meta": {"at": NOON}}, NOON), ({"meta.at": NOON}, NOON), ({"meta": 1}, 0):
            self.assertEqual(self.records(sluice.Objects(time="meta.at"), fields).event_time_us, time, fields)

    def test_a_record_without_the_shape_is_a_dead_letter(self):
        bad = [({}, "key field"), ({"id": None}, "key field"), ({"id": [1]}, "key field"), ([1], "not a JSON object"), ("{", "not JSON"),
               *(({"id": 1, "at": at}, "time field") for at in ("yesterday", "1772366400", "2026-02-30", "2026-03-01T24:00:30Z", True, {}, 10**19))]
        driver = read(sluice.Rows(key="id", time="at"), *(value for value, _ in bad), {"id": 2})
        self.assertEqual([record.key for record in driver.records], [b"2"])
        for (_, error), (_, reason) in zip(driver.dead_letters, bad, strict=True):
            self.assertEqual(error.code, "record.rejected")
            self.assertIn(reason, error.text)

    def test_the_parts_of_a_record_win_and_a_tombstone_is_described(self):
        own = ("sluice.schema", b"struct<id:int64>")
        for record in read(sluice.Rows(key="id", time="at"), {"id": 1, "at": "bad"}, None, key="own", event_time_us=5, headers=[own]).records:
            self.assertEqual((record.key, record.event_time_us, record.headers), (b"own", 5, [own, ("sluice.whole_row", b"true")]))

    def test_a_dict_is_not_parsed_again_and_may_be_reused(self):
        item, records = {}, []
        for item["id"] in 1, 2:
            records.append(sluice.Record(item))
        records[1].payload = b'{"id":3}'
        with mock.patch.object(record_shape, "_decode", wraps=record_shape._decode) as decode:
            self.assertEqual([sluice.Rows(key="id").complete(record).key for record in records], [b"1", b"3"])
        decode.assert_called_once_with('{"id":3}')

    def test_items_that_are_listed_again_are_recognised(self):
        driver = source_of(lambda _: [sluice.Record({"id": n}, cursor=[5, n]) for n in (1, 2)], records=sluice.Rows(key="id"))
        driver.drain()
        driver.restart()
        driver.drain()
        self.assertEqual(len(driver.records), 2)


class Loading(unittest.TestCase):
    def declaration(self, members, base="PagedSource"):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "shop.py"
        file.write_text(f"import sluice\nclass Shop(sluice.{base}):\n    fetch = push = lambda *_: []\n    {members}\n")
        with mock.patch.object(sys, "meta_path", sys.meta_path.copy()), mock.patch.dict(sys.modules):
            return json.loads(Plugin(file).describe()["connectors"][0]["config_schema"]).get("x-sluice-job")

    def test_the_kind_is_what_the_source_produces(self):
        for kind in "Bytes", "Objects", "Rows", "Changes":
            self.assertEqual(self.declaration(f"records, job_declaration = sluice.{kind}(), '[start]'"), f'produces = "{kind.lower()}"\n[start]')

    def test_declared_deletes_reach_the_job(self):
        self.assertEqual(self.declaration("records = sluice.Rows(deletes=True)"), 'sends_deletes = true\nproduces = "rows"\n')

    def test_another_attribute_of_that_name_declares_nothing(self):
        for value in [], "rows", lambda self: [], property(lambda self: 1 / 0):
            self.assertEqual([(record.key, record.headers) for record in read(value, {"id": 1}).records], [(None, ())])
        self.assertIsNone(self.declaration("records = []"))

    def test_an_invalid_declaration_is_refused(self):
        for arguments in "key='a,,b'", "key='a,a'", "key=1", "time=['a']", "columns={'a': 'money'}", "columns='a: int32'", "columns={'a': int}":
            with self.assertRaisesRegex(ValueError, "declaration of its records is invalid"):
                self.declaration(f"records = sluice.Rows({arguments})")
        self.assertRaises(TypeError, self.declaration, "records = sluice.Bytes(key='id')")
        self.assertRaisesRegex(BadPlugin, "is a class", self.declaration, "records = sluice.Rows")
        self.assertRaisesRegex(BadPlugin, "only a source", self.declaration, "records = sluice.Rows()", "ChunkedSink")
        self.assertRaisesRegex(BadPlugin, "remove `produces`", self.declaration, "records, job_declaration = sluice.Rows(), 'produces = \"bytes\"'")


class Items(sluice.PagedSource[sluice.PagedApiSettings]):
    def fetch(self, cursor):
        body = sluice.HttpApi(self.settings, self.context).get_json("/items", {"after": cursor, "limit": self.page_request.limit})
        return [sluice.Record(item, cursor=item["id"]) for item in body["items"]]


class PageSize(unittest.TestCase):
    def test_the_settings_have_the_defaults_and_limits_of_cpp(self):
        settings = sluice.PagedApiSettings.parse({"url": "http://127.0.0.1"})
        self.assertEqual((settings.page_size, settings.poll_interval), (500, timedelta(seconds=5)))
        for wrong in {"page_size": 1}, {"page_size": 10_001}, {"poll_interval": "0"}, {"url": "host"}:
            self.assertRaises(sluice.ConfigError, sluice.PagedApiSettings.parse, {"url": "http://127.0.0.1"} | wrong)

    def test_a_long_response_shrinks_the_page_until_two_items_do_not_fit(self):
        with MockApi() as api:
            for _ in range(20):
                api.add(text="x" * 200)
            with SourceDriver(Items, {"url": api.url, "token": TOKEN, "page_size": 16, "max_response_size": "1KiB"}) as driver:
                self.assertEqual(len(driver.drain()), 20)
                self.assertEqual([request.query["limit"] for request, _ in api.history[:3]], ["16", "8", "4"])
                api.add(text="x" * 2000)
                driver.restart()
                self.assertRaisesRegex(sluice.PageTooLarge, "longer than", driver.drain)
                self.assertEqual(api.history[-1][0].query["limit"], "2")

    def test_a_page_number_in_the_cursor_prevents_shrinking(self):
        def fetch(request):
            if request.limit > 100:
                raise sluice.PageTooLarge("test.large", "too large")
            return sluice.Page([sluice.Record("a")], cursor=(request.after or 1) + 1)

        driver = source_of(fetch)
        self.assertRaises(sluice.PageTooLarge, driver.drain)
        self.assertEqual(driver.records, [])

    def test_a_page_grows_back_during_a_backlog(self):
        failures, limits = [sluice.PageTooLarge("test.large", "too large")] * 2, []

        def fetch(request):
            if failures:
                raise failures.pop()
            limits.append(request.limit)
            return [sluice.Record(str(n), cursor=n) for n in range((request.after or 0) + 1, (request.after or 0) + 1 + request.limit)]

        driver = source_of(fetch)
        for _ in range(40):
            driver.poll()
        self.assertLess(limits[0], limits[-1])
        self.assertEqual(limits[-1], 500)

    def test_the_warning_of_a_small_page_ends_when_it_has_grown(self):
        failures = [sluice.PageTooLarge("test.large", "too large")] * 8

        def fetch(request):
            if failures:
                raise failures.pop()
            return [sluice.Record(str(n), cursor=[5, n]) for n in range(3)][:request.limit]

        driver = source_of(fetch)
        driver.drain()
        self.assertEqual(severities(driver), {"paging.stuck": "warning"})
        for _ in range(15):
            driver.poll()
        self.assertEqual((len(driver.records), severities(driver)), (3, {}))


if __name__ == "__main__":
    main()
