# SPDX-License-Identifier: Apache-2.0
"""Runs the paging scenarios of both SDKs against the Python SDK. It needs sdk/python on PYTHONPATH.

A scenario runs once for each combination of the values in `each`, which configure the model API or replace their names in the steps.
A step is a method of Run and its arguments. No step may raise a condition.
"""
import itertools
import json
import time
import unittest
from datetime import timedelta
from unittest import mock

import sluice

from tests.integration.python.paging_model import Api, http_error
from tests.integration.python.paging_test import drain_despite_errors, severities, values
from tests.support.command_line import SOURCE, main


class Run:
    def __init__(self, test, variant):
        lookback = timedelta(hours=variant["lookback_hours"]) if "lookback_hours" in variant else None
        self.api = Api(**{name: variant[name] for name in variant.keys() & {"cursor", "paging", "newest_first", "size", "ties", "times", "query", "tokens"}},
                       lookback=lookback)
        self.test, self.driver, self.checked = test, self.api.driver(), 0
        self.insert, self.begin, self.commit, self.drain = self.api.insert, self.api.begin, self.api.commit, self.driver.drain

    def insert_ties(self, count):
        self.api.insert(count, tick=0)

    def insert_rejected(self, count, mark="is_rejected"):
        for _ in range(count):
            self.api.insert()
            setattr(self.api.rows[self.api.last_id], mark, True)

    def insert_unwanted(self, count):
        self.insert_rejected(count, "is_unwanted")

    def delete(self, row_id):
        del self.api.rows[row_id]

    def delete_emitted(self, count):
        """Spares the first emitted row."""
        for record in self.driver.records[1:1 + count]:
            self.delete(int(record.key))

    def replace_at_request(self, request, row_id):
        changes = {request: lambda: self.delete(row_id), request + 1: self.api.insert}
        self.api.on_request = lambda: changes.get(self.api.requests, lambda: None)()

    def outage(self, first, length):
        def fail():
            if first <= self.api.requests < first + length:
                raise http_error(404)

        self.api.on_request, self.drain = fail, lambda: drain_despite_errors(self.driver)

    def refuse_pages_above(self, size):
        self.api.largest = size

    def wait_minutes(self, minutes):
        self.test.skipped_seconds += minutes * 60

    def poll(self, count):
        for _ in range(count):
            self.driver.poll()

    def read(self, total, batch, after_poll=lambda: None):
        """Polls until the log has `total` records."""
        for _ in range(200):
            if len(self.driver.records) >= total:
                return
            self.driver.poll(max_records=batch)
            after_poll()
        self.test.fail(f"only {values(self.driver.records)} arrived")

    def read_with_restarts(self, total, batch):
        self.read(total, batch, self.driver.restart)

    def restart_after_each_batch(self, total, batch):
        """The source may need several polls to pass the items that it has emitted."""
        while len(self.driver.records) < total:
            self.read(len(self.driver.records) + 1, batch)
            self.driver.restart()

    def expect_new(self, payloads):
        """The records since the last such step. A child's topic is its kind."""
        records, self.checked = self.driver.records[self.checked:], len(self.driver.records)
        self.test.assertEqual([(record.payload.decode(), record.topic) for record in records], [(text, text[-2].strip("v")) for text in payloads.split()])

    def expect_all(self):
        marked = {f"{row.id}v0" for row in self.api.rows.values() if row.is_rejected or row.is_unwanted}
        emitted = set(values(self.driver.records))
        self.test.assertEqual((self.api.expected() - emitted, marked & emitted), (set(), set()))

    def expect_all_once(self):
        self.expect_all()
        self.test.assertEqual(len(set(values(self.driver.records))), len(self.driver.records))

    def expect_requests_per_drain(self, most):
        self.api.requests = 0
        self.drain()
        self.test.assertLessEqual(self.api.requests, most)

    def expect_idle(self):
        self.api.requests = 0
        self.test.assertEqual((self.driver.poll(), self.api.requests, self.driver.context.finished), ([], 1, True))

    def expect_page_size(self, size):
        self.test.assertEqual(self.api.size, size)

    def expect_too_large(self):
        self.test.assertRaises(sluice.PageTooLarge, self.drain)
        self.test.assertEqual(self.driver.records, [])

    def expect_dead_letters(self, count):
        self.test.assertEqual(len(self.driver.dead_letters), count)


class Scenarios(unittest.TestCase):
    skipped_seconds = 0

    def test_hold_in_both_sdks(self):
        clock = mock.Mock(wraps=time, monotonic=lambda: time.monotonic() + self.skipped_seconds)
        for module in ("lookback", "lookback_memory"):
            self.enterContext(mock.patch(f"sluice._paging.{module}.time", clock))
        for scenario in json.loads((SOURCE / "tests/unit/sdk/paging_scenarios.json").read_text()):
            for chosen in itertools.product(*scenario["each"].values()):
                variant = dict(zip(scenario["each"], chosen, strict=True))
                with self.subTest(scenario["name"], **variant):
                    run = Run(self, variant)
                    for step in scenario["steps"]:
                        name, *arguments = (variant.get(word, word) for word in step)
                        getattr(run, name)(*arguments)
                        self.assertEqual(severities(run.driver), {})


if __name__ == "__main__":
    main()
