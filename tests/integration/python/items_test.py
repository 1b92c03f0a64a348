# SPDX-License-Identifier: Apache-2.0
"""A Python source meets bad and unwanted items. It needs sdk/python on PYTHONPATH."""
import unittest

import sluice
from sluice.testing import SourceDriver

from tests.support.command_line import main

LAST, PAGE = 20, 3


def records(numbers, with_cursors=True):
    """Item 10 is bad, and only items 1 and 15 are wanted."""
    return [sluice.Record(number, key=number, cursor=number if with_cursors else None, problem="no text" if number == 10 else None,
                          skip=number not in (1, 10, 15)) for number in numbers[:PAGE]]


class ByCursor(sluice.PagedSource):
    def fetch(self, cursor):
        return records(range((cursor or 0) + 1, LAST + 1))


class ByToken(sluice.PagedSource):
    def fetch(self, cursor):
        first = self.page_request.page_token or 1
        return sluice.Page(records(range(first, LAST + 1), with_cursors=False), next_token=first + PAGE if first + PAGE <= LAST else None)


class NewestFirst(sluice.PagedSource):
    newest_first = True

    def fetch(self, cursor):
        return records(range((self.page_request.before or LAST + 1) - 1, 0, -1))


def raising(base, error):
    def fetch(*_):
        yield from ()
        raise error
    return type("Raising", (base,), {"fetch": fetch} | dict.fromkeys(("connect", "disconnect", "acknowledge"), lambda *_: None))


class Items(unittest.TestCase):
    def test_the_position_passes_whole_pages_of_skipped_items(self):
        for source in ByCursor, ByToken, NewestFirst:
            with self.subTest(source.__name__), SourceDriver(source, {}) as driver:
                for _ in range(LAST):
                    driver.poll(max_records=1, store=False)
                    driver.poll(max_records=1)
                    driver.restart()
                self.assertCountEqual([record.key for record in driver.records], [b"1", b"15"])
                self.assertEqual([(record.payload, error.code, error.text) for record, error in driver.dead_letters], [(b"10", "record.rejected", "no text")])

    def test_a_record_error_in_fetch_stops_the_source_and_names_the_remedy(self):
        for base in sluice.PagedSource, sluice.QueueSource:
            with SourceDriver(raising(base, sluice.RecordError("shop.bad", "no text")), {}) as driver:
                with self.assertRaisesRegex(sluice.FatalError, "no text") as caught:
                    driver.poll()
                self.assertIn("problem=", caught.exception.hint)

    def test_a_refused_request_does_not_stop_the_source(self):
        source = raising(sluice.PagedSource, sluice.RecordError("http.status", "400", http_status=400))
        self.assertRaises(sluice.ConnectorError, SourceDriver, source, {})
        with SourceDriver(source, {}, b'{"cursor":1}') as driver:
            self.assertRaises(sluice.RecordError, driver.poll)

    def test_another_kind_of_source_cannot_emit_a_skipped_record(self):
        writer = sluice.SourceWriter(1, max_records=1, max_bytes=1, wait_until=0)
        self.assertRaisesRegex(sluice.FatalError, "PagedSource", writer.append, sluice.Record(None, skip=True))


if __name__ == "__main__":
    main()
