# SPDX-License-Identifier: Apache-2.0
"""Items that appear behind the cursor of a PagedSource. It needs sdk/python on PYTHONPATH."""
import time
import unittest
from unittest import mock

import sluice
from sluice.testing import SourceDriver

from tests.integration.python.paging_model import Api
from tests.integration.python.paging_test import HOUR, severities, values
from tests.support.command_line import main


class Lookback(unittest.TestCase):
    def test_a_late_item_on_numbered_pages_is_no_wrong_order(self):
        api = Api("time", "numbered", newest_first=False, lookback=HOUR)
        api.begin()
        api.insert()
        api.on_request = lambda: api.requests == 2 and (api.commit(), api.rows.pop(2))
        driver = api.driver()
        self.assertEqual(values(driver.drain() + driver.drain()), ["2v0", "1v0"])

    def test_an_oldest_first_source_looks_back_only_on_request_and_repeats_nothing_then(self):
        api = Api("time", "cursor", newest_first=False)
        api.insert(5)
        driver = api.driver()
        driver.drain()
        self.assertNotIn(b"lookback", driver.state)
        type(driver.source).cursor_lookback = HOUR
        driver.restart()
        api.begin()
        api.insert()
        self.assertEqual(values(driver.drain()), ["7v0"])
        api.commit()
        self.assertEqual(values(driver.drain()), ["6v0"])

    def test_a_rejected_late_item_of_the_last_sweep_is_emitted_again(self):
        for newest_first in (True, False):
            api = Api("time", "cursor", newest_first=newest_first, size=500, lookback=HOUR)
            api.insert(3)
            api.begin()
            api.insert(5)
            driver = api.driver()
            driver.drain()
            driver.drain()
            api.commit()
            with mock.patch("sluice._paging.lookback.time") as clock, mock.patch("sluice._paging.lookback_memory.time", clock):
                clock.monotonic.side_effect, clock.time = lambda: time.monotonic() + 3700, time.time
                self.assertEqual(values(driver.poll(store=False)), ["4v0"])
                self.assertEqual(values(driver.drain() + driver.drain()), ["4v0"])

    def test_a_rejected_late_item_is_emitted_again_after_the_page_has_shrunk(self):
        rows, failures = [1, 2, 4, 5], []

        class Shrinking(sluice.PagedSource[sluice.PagingSettings]):
            cursor_lookback = HOUR

            def fetch(self, cursor):
                if failures and cursor == 5:
                    raise failures.pop()
                return [sluice.Record(str(n), cursor=n) for n in sorted(rows) if cursor is None or n > cursor]

        driver = SourceDriver(Shrinking, {"page_size": 100})
        driver.drain()
        driver.drain()
        rows.append(3)
        failures.append(sluice.PageTooLarge("test.large", "too large"))
        self.assertEqual(values(driver.poll(store=False, wait=1000)), ["3"])
        self.assertEqual(values(driver.drain() + driver.drain()), ["3"])

    def test_the_window_is_bounded_and_an_idle_poll_makes_one_request_after_it(self):
        for newest_first in (True, False):
            api = Api("time", newest_first=newest_first, size=500, lookback=HOUR)
            api.insert(3000)
            driver = api.driver()
            driver.drain()
            driver.poll()
            self.assertEqual(len(sluice.from_json(driver.state)["lookback"][1]), 1000)
            with mock.patch("sluice._paging.lookback.time") as clock, mock.patch("sluice._paging.lookback_memory.time", clock):
                clock.monotonic.return_value = 1e12
                driver.poll()
                requests = api.requests
                self.assertEqual((driver.poll(), api.requests - requests, len(driver.records)), ([], 1, 3000))
            self.assertLess(len(driver.state), 200)

    def test_a_rejected_batch_does_not_hide_a_late_item_below_the_stored_window(self):
        api = Api("time", "cursor", newest_first=False, size=500, lookback=HOUR)
        api.begin()
        api.insert(1500)
        driver = api.driver()
        driver.drain()
        api.commit()
        with mock.patch("sluice._paging.lookback_memory.time") as clock:
            clock.monotonic.return_value = time.monotonic() + 600
            self.assertEqual(values(driver.poll(store=False)), ["1v0"])
            self.assertEqual(values(driver.drain()), ["1v0"])

    @mock.patch.multiple("sluice._paging.lookback_memory", _REMEMBERED_MAX=1500, _SLACK=100)
    def test_only_an_overflow_after_the_backlog_warns(self):
        api = Api("time", "cursor", newest_first=False, size=500, lookback=HOUR)
        driver = api.driver()
        for conditions in ({}, {"paging.lookback": "warning"}):
            api.insert(2600)
            driver.drain()
            self.assertEqual((len(driver.records), severities(driver)), (api.last_id, conditions))
        with mock.patch("sluice._paging.lookback_memory.time") as clock:
            clock.monotonic.return_value = 1e12
            self.assertEqual((driver.drain(), severities(driver)), ([], {}))

    def test_a_restart_that_cuts_off_recent_items_warns(self):
        for age, conditions in ((30, {"paging.lookback": "warning"}), (7200, {})):
            api = Api("time", "cursor", newest_first=False, size=500, lookback=HOUR)
            api.clock = int(time.time() - age) * 1000
            api.insert(2000)
            driver = api.driver()
            driver.drain()
            self.assertEqual(severities(driver), {})
            driver.restart()
            self.assertEqual((driver.drain(), severities(driver)), ([], conditions))

    def test_a_source_that_is_never_idle_looks_back(self):
        api = Api("time", "cursor", newest_first=False, size=500, lookback=HOUR)
        api.insert(5)
        driver = api.driver()
        driver.drain()
        api.on_request = lambda: api.last_id < 2000 and (api.commit(), api.begin(), api.insert(7))
        driver.drain()
        self.assertEqual(api.expected() - set(values(driver.records)) - set(values(driver.drain())), set())


if __name__ == "__main__":
    main()
