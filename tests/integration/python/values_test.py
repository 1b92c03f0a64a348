# SPDX-License-Identifier: Apache-2.0
"""Values that JSON or a client library cannot take. It needs sdk/python on PYTHONPATH."""
import functools
import itertools
import json
import math
import unittest
from datetime import timedelta
from decimal import Decimal

import sluice
from sluice.exact_json import RawJson, merge_objects
from sluice.json_response import parse_json_response
from sluice.testing import SinkDriver, SourceDriver

from tests.support.command_line import main


def source_of(fetch, **members):
    return SourceDriver(type("Scripted", (sluice.PagedSource,), {"fetch": fetch, **members}), {})


class Sources(unittest.TestCase):
    def test_a_rejected_record_keeps_its_item(self):
        cycle, shared = {"id": 1}, [1]
        cycle["self"] = cycle
        for value, kept in [({"v": math.nan, "p": Decimal("19.90"), "t": "é"}, '{"v":NaN,"p":19.90,"t":"é"}'),
                            ([-math.inf, Decimal("NaN"), Decimal("Infinity"), shared, shared], "[-Infinity,NaN,Infinity,[1],[1]]"),
                            ({(1, 2): object(), 3: {"b", "a"}, None: b"x"}, '{"[1,2]":"<object object>","3":["a","b"],"null":"b\'x\'"}'),
                            (type("Broken", (), {"__repr__": None})(), '"<Broken>"'), ("a\ud800", "a\\ud800"), (10**5000, "1" + "0" * 5000),
                            (cycle, '{"id":1,"self":"<repeated>"}'),
                            (functools.reduce(lambda inner, _: [inner], range(100_000), 1), "[" * 100_000 + "1" + "]" * 100_000)]:
            record = sluice.Record(value, key=7)
            self.assertEqual((record.payload.decode(), record.key, record.format, record.error.code), (kept, b"7", sluice.Format.TEXT, "record.unencodable"))

    def test_a_dense_graph_is_written_once(self):
        nodes = [[] for _ in range(30)]
        for node in nodes:
            node += nodes
        self.assertEqual(sluice.Record(nodes).payload.count(b"["), 31)

    def test_the_error_names_the_part(self):
        cases = {"key": [math.nan, "\ud800", object()], "event_time_us": [math.nan, 1.5, 2**63],
                 "headers": [[("a", 1)], [("a", None)], [("a", "\ud800")], [("\ud800", "a")], [(1, "a")]]}
        for part, values in cases.items():
            for value in values:
                record = sluice.Record({"id": 1}, **{part: value})
                self.assertIn(f"record's {part.removesuffix('s')}", record.error.text)
                self.assertEqual(record.payload, b'{"id":1}')

    def test_each_kind_of_paging_passes_a_bad_item_once(self):
        objects = []  # each response has a new one, at another address

        def fetch(source, cursor):
            objects.append(object())
            records = [sluice.Record({"n": n, "v": 0 if n % 2 else [math.nan, objects[-1]]}, cursor=cursor_of(n)) for n in range(1, 5)]
            if source.newest_first:
                return [each for each in records[::-1] if source.page_request.before is None or each.cursor < source.page_request.before]
            return [each for each in records if cursor is None or each.cursor > cursor]

        for newest_first, seconds, cursor_of in itertools.product((False, True), (0, 60), (int, lambda n: [n, n])):
            driver = source_of(fetch, newest_first=newest_first, cursor_lookback=timedelta(seconds=seconds))
            driver.poll(store=False)
            for _ in range(8):
                driver.poll(max_records=1)
                driver.restart()
            driver.drain()
            found = [sorted(json.loads(each.payload)["n"] for each in records) for records in (driver.records, dict(driver.dead_letters))]
            self.assertEqual(found, [[1, 3], [2, 4]], (newest_first, seconds, cursor_of))

    def test_nan_in_a_response_rejects_only_its_item(self):
        page = parse_json_response(b'{"items": [1.5, NaN, -Infinity]}', {}, "")
        self.assertEqual([sluice.Record(item).error is None for item in page["items"]], [True, False, False])
        self.assertRaisesRegex(sluice.ConnectorError, "NaN", sluice.require_array, page, "rows")

    def test_nan_in_a_cursor_stops_the_source(self):
        self.assertRaisesRegex(sluice.FatalError, "cursor cannot be stored: NaN", source_of(lambda *_: [sluice.Record("a", cursor=math.nan)]).poll)


DATABASE_COLUMNS = ("postgres.columns", b'{"n":[1700,-1,0],"t":[25,-1,0],"a":[1231,-1,0],"j":[3802,-1,0],"s":[1009,-1,0]}')


def written_row(payload, *headers):
    return sluice.to_json(sluice.SinkRecord(0, None, payload.encode(), headers).row()).decode()


def id_of_tombstone(key):
    return sluice.SinkRecord(0, key.encode(), None).key_id()


class WrittenJson(unittest.TestCase):
    def test_raw_json_is_copied_among_other_values(self):
        texts = ["1.10e+400", r'{"a\"b":["\\","\u00e9é"]}', '""', "[\n]"]
        written = sluice.to_json({"raw": [RawJson(text) for text in texts], "text": texts[1], "price": Decimal("19.90")})
        self.assertEqual(written.decode(), '{"raw":[' + ",".join(texts) + '],"text":' + json.dumps(texts[1], ensure_ascii=False) + ',"price":19.90}')

    def test_merged_objects_keep_the_order_of_their_members(self):
        self.assertEqual(merge_objects(b"{}", b'{"b":{}}', b"{}", b'{"a":1.0}'), b'{"b":{},"a":1.0}')


class Rows(unittest.TestCase):
    """tests/unit/sdk/typed_rows_test.cpp has the same cases."""

    def test_a_databases_text_gets_its_types(self):
        self.assertEqual(written_row(r'{"n":"12345678901234567890.10","t":"19.99","a":"{{1.50,NULL},{NaN,2}}","j":"{\"x\": 1.0}"}', DATABASE_COLUMNS),
                         '{"n":12345678901234567890.10,"t":"19.99","a":[[1.50,null],["NaN",2]],"j":{"x":1.0}}')
        self.assertEqual(json.loads(written_row(json.dumps({"s": r'{1,"NULL","a,\"}",""}', "a": "{}"}), DATABASE_COLUMNS)), {"s": ["1", "NULL", 'a,"}', ""], "a": []})
        for same in '{"n":"NaN"}', '{"n":"-Infinity"}', '{"n":null,"other":"1"}', '{"a":"[0:0]={1}"}', '{"a":"{1"}', '{"a":"{1}}"}', "[1]":
            self.assertEqual(written_row(same, DATABASE_COLUMNS), same)
        self.assertRaises(sluice.RecordError, written_row, '{"j":"{"}', DATABASE_COLUMNS)

    def test_only_described_columns_are_converted(self):
        self.assertEqual(written_row('{"n":"1.50"}'), '{"n":"1.50"}')
        self.assertEqual(written_row('{"n":"1.50","j":"1"}', ("sluice.schema", b"struct<n:decimal(10,2),j:json>")), '{"n":1.50,"j":"1"}')

    def test_the_rows_of_a_change_event_are_converted(self):
        self.assertEqual(written_row('{"before":null,"after":{"n":"1.50"},"op":"c","source":{"n":"1"}}', DATABASE_COLUMNS, ("sluice.table", b"{}")),
                         '{"before":null,"after":{"n":1.50},"op":"c","source":{"n":"1"}}')

    def test_json_keeps_the_text_and_plain_row_has_floats(self):
        record = sluice.SinkRecord(0, None, b'{"n":"19.90"}', [DATABASE_COLUMNS])
        self.assertEqual((record.json(), json.dumps(record.plain_row())), ({"n": "19.90"}, '{"n": 19.9}'))

    def test_the_id_is_the_same_from_every_source(self):
        for key in "2", '{"id":2}', '{"id": "2"}', '{"schema":{},"payload":{"id":2}}':
            self.assertEqual(id_of_tombstone(key), "2")
        for key in r'{"b":"é\"","a":1.50,"c":true}', r'{"a":"1.50","b":"é\"","c":true}':
            self.assertEqual(id_of_tombstone(key), r'["1.50","é\"","true"]')
        for key in "", "{}", "{a", '{"id":null}', '{"id":{"a":1}}':
            self.assertEqual(id_of_tombstone(key), key)

    def test_a_missing_or_binary_key_has_no_id(self):
        for key in None, b"\xff":
            self.assertRaises(sluice.RecordError, sluice.SinkRecord(0, key, None).key_id)


class Sinks(unittest.TestCase):
    def test_plain_values_suit_the_standard_encoder(self):
        record = sluice.SinkRecord(0, None, b'\xef\xbb\xbf{"a": [19.90, 1e2, 18446744073709551617]}\r\n')
        self.assertEqual(json.dumps(record.plain_json()), '{"a": [19.9, 100.0, 18446744073709551617]}')

    def test_a_library_that_refuses_a_decimal_gets_a_hint(self):
        sink = type("Exact", (sluice.ChunkedSink,), {"push": lambda self, batch, records: json.dumps(records[0].json())})
        with self.assertRaises(sluice.FatalError) as raised:
            SinkDriver(sink, {}).write([sluice.Record("19.90")])
        self.assertIn("plain_json()", raised.exception.hint)

    def test_a_payload_without_a_plain_value_is_a_record_error(self):
        for payload in b"NaN", b"[-Infinity]", b"1e999", b"9" * 5000, b"[" * 100_000, b"\xff", b"", None:
            self.assertRaises(sluice.RecordError, sluice.SinkRecord(0, None, payload).plain_json)

    def test_a_computed_nan_rejects_only_its_record(self):
        sink = type("Floats", (sluice.ChunkedSink,), {"push": lambda self, batch, records: sluice.to_json([float(each.text()) for each in records])})
        driver = SinkDriver(sink, {})
        driver.write(map(sluice.Record, ["1", "nan", "3"]))
        self.assertEqual(([(record.offset, error.code) for record, error in driver.dead_letters], driver.committed), ([(1, "record.unencodable")], 3))

    def test_the_dedup_uuid_never_changes(self):
        self.assertEqual(sluice.Batch(SinkDriver.partition, 1, []).dedup_uuid(sluice.SinkRecord(42, None, b"")), "2b2e2040-89d1-5e30-b523-1384e618be0a")


if __name__ == "__main__":
    main()
