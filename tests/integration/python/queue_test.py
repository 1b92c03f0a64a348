# SPDX-License-Identifier: Apache-2.0
"""QueueSource against a model of a broker. SLUICE_TEST_SEED repeats the random case."""
import contextlib
import random
import time
import unittest

import sluice
from sluice.testing import QueueSourceConformance, SourceDriver

from tests.support.command_line import main
from tests.support.seed import choose_seed


class LibraryError(Exception):
    pass


class Settings(sluice.Settings):
    connect: sluice.RetryPolicy = sluice.setting("Retries.")


class Broker:
    def __init__(self):
        self.ready, self.unacknowledged, self.acknowledged, self.calls = [], [], [], []
        self.connection = self.produced = 0
        self.redelivers = True
        self.faults = {}  # for each step, what its next calls raise

    def step(self, name):
        self.calls.append(name)
        if self.faults.get(name) and (error := self.faults[name].pop(0)):
            raise error


class Consumer(sluice.QueueSource[Settings]):
    def connect(self):
        self.broker.step("connect")
        self.broker.connection += 1

    def disconnect(self):
        self.broker.ready[:0] = self.broker.unacknowledged if self.broker.redelivers else []
        self.broker.unacknowledged = []
        self.broker.step("disconnect")

    def fetch(self, count, wait):
        self.broker.step("fetch")
        for number in self.broker.ready[:count]:
            self.broker.step("receive")
            self.broker.unacknowledged.append(self.broker.ready.pop(0))
            yield sluice.Record(f"{number:10}"), (self.broker.connection, number)

    def acknowledge(self, receipts):
        self.broker.step("acknowledge")
        for receipt in receipts:
            assert receipt == (self.broker.connection, self.broker.unacknowledged.pop(0))
            self.broker.acknowledged.append(receipt[1])


def numbers(records):
    return [int(record.payload) for record in records]


def poll(source, max_records=1000, max_bytes=1 << 20, draining=False):
    writer = sluice.SourceWriter(0, max_records=max_records, max_bytes=max_bytes, wait_until=0 if draining else time.monotonic())
    source.poll(writer)
    return numbers(writer.records)


class Queue(unittest.TestCase, QueueSourceConformance):
    connector = Consumer

    def setUp(self):
        self.broker = Consumer.broker = Broker()

    def config(self):
        return {}

    def produce(self, count):
        self.broker.ready += range(self.broker.produced, self.broker.produced + count)
        self.broker.produced += count

    def opened(self, count, **faults):
        self.produce(count)
        self.broker.faults = faults
        return SourceDriver(Consumer, {})

    def test_conformance_detects_automatic_acknowledgement(self):
        self.broker.redelivers = False
        self.assertRaisesRegex(AssertionError, "automatic acknowledgement", self.test_broker_keeps_messages_that_the_log_lacks)

    def test_connectivity_check_follows_the_policy_and_closes_each_attempt(self):
        self.broker.faults = {"connect": [LibraryError()] * 9, "disconnect": [AttributeError()] * 9}
        self.assertRaises(sluice.ConnectorError, SourceDriver, Consumer, {"connect": {"max_attempts": 5}})
        self.assertEqual(self.broker.calls, ["connect", "disconnect"] * 5)

    def test_connectivity_check_has_a_default_policy(self):
        self.broker.faults = {"connect": [LibraryError()]}
        Consumer(sluice.Settings.parse({}), sluice.testing.TestContext()).open(None)
        self.assertEqual(self.broker.connection, 1)

    def test_acknowledges_only_the_stored_part_of_a_fetch(self):
        source = self.opened(5).source
        for stored in False, True:
            self.assertEqual((poll(source, max_bytes=30), self.broker.acknowledged), ([0, 1, 2], []))
            source.on_result(0, stored)
        self.assertEqual((poll(source), self.broker.acknowledged), ([3, 4], [0, 1, 2]))

    def test_fetch_count_follows_the_size_of_messages(self):
        driver = self.opened(10_000)
        for _ in range(40):
            poll(driver.source, max_bytes=20)
            driver.source.on_result(0, True)
        self.assertLessEqual(len(self.broker.unacknowledged), 2)
        self.assertEqual([len(driver.poll()) for _ in range(12)][-1], 1000)

    def test_error_in_fetch_follows_the_messages_before_it(self):
        for raised, reported in (LibraryError(), sluice.ConnectorError), (KeyError(), sluice.FatalError):
            self.setUp()
            driver = self.opened(5, receive=[None, None, raised])
            self.assertEqual(numbers(driver.poll()), [0, 1])
            self.assertRaises(reported, driver.poll)
            self.assertNotIn("acknowledge", self.broker.calls)

    def test_failed_acknowledgement_is_reported_and_reconnects(self):
        driver = self.opened(2, acknowledge=[LibraryError("gone")])
        driver.poll()
        self.assertRaisesRegex(sluice.ConnectorError, "gone", driver.poll)
        self.assertEqual((numbers(driver.drain()), self.broker.acknowledged), ([0, 1], [0, 1]))

    def test_config_error_stops_only_the_first_connection(self):
        refusal = sluice.ConfigError("/queue", "no such queue")
        self.assertRaises(sluice.ConfigError, self.opened, 0, connect=[refusal])
        driver = self.opened(0, connect=[None, refusal])
        driver.source.pause()
        self.assertRaises(sluice.ConnectorError, driver.poll)

    def test_record_without_a_receipt_names_the_mistake(self):
        driver = self.opened(0)
        driver.source.fetch = lambda count, wait: [sluice.Record("a")]
        self.assertRaisesRegex(sluice.FatalError, "pairs", driver.poll)

    def test_draining_fetches_once_more_before_a_stop_or_pause(self):
        for pauses in False, True:
            self.setUp()
            source = self.opened(3).source
            source.drains = True
            if pauses:
                source.pause()
            self.assertEqual(poll(source, draining=True), [0, 1, 2])
            source.on_result(0, True)
            self.produce(1)
            self.assertEqual((poll(source, draining=True), self.broker.connection), ([], 1))

    def test_random_faults_and_reopening_lose_nothing(self):
        rng = random.Random(choose_seed())
        for _ in range(100):
            self.setUp()
            self.broker.redelivers = rng.random() < 0.5
            driver, log = self.opened(100), set()
            self.broker.faults = {step: [LibraryError() if rng.random() < 0.2 else None for _ in range(30)]
                                  for step in ("disconnect", "fetch", "receive", "acknowledge")}
            for _ in range(60):
                try:
                    batches = [poll(driver.source, rng.randint(1, 9), rng.randint(1, 90))]
                except LibraryError:
                    if rng.random() < 0.5:
                        driver.restart()
                    continue
                if batches[0] and rng.random() < 0.3:
                    batches.append(poll(driver.source, 2))
                stored = True
                for batch in filter(None, batches):
                    stored = stored and rng.random() < 0.8
                    log.update(batch if stored else ())
                    driver.source.on_result(0, stored)
                    self.assertLessEqual(set(self.broker.acknowledged), log)
                if rng.random() < 0.1:
                    driver.source.pause()
                    driver.source.resume()
            self.broker.faults = {}
            with contextlib.suppress(sluice.ConnectorError):  # the last fault may not be reported yet
                driver.drain()
            driver.drain()
            self.assertEqual((log | set(numbers(driver.records)), self.broker.unacknowledged), (set(range(100)), []))


if __name__ == "__main__":
    main()
