# SPDX-License-Identifier: Apache-2.0
"""The conformance cases of a source whose back end pushes messages, and deletes those that are acknowledged.

They also check pauses, and detect a source that acknowledges a message before it is stored. Give each test an empty queue on a real broker. The queue
counts as empty after one second without a message; for a slower broker, raise the class attribute `delivery_timeout`.
"""
from ..records import Record
from .conformance import SourceConformance, _contents
from .drivers import SourceDriver


class _WaitingDriver(SourceDriver):
    wait = 0.0

    def poll(self, *, max_records: int = 1000, store: bool = True, wait: float = 0) -> list[Record]:
        return super().poll(max_records=max_records, store=store, wait=wait or self.wait)


class QueueSourceConformance(SourceConformance):
    """Replaces SourceConformance for a QueueSource."""

    delivery_timeout = 1.0  # seconds without a message after which the queue counts as empty

    def _driver(self) -> SourceDriver:
        driver = _WaitingDriver(self.connector, self.config())
        driver.wait = self.delivery_timeout
        return driver

    def test_restart_between_any_two_polls_loses_nothing(self) -> None:
        self.produce(40)
        with self._driver() as driver:
            for polls in range(1, 5):
                for _ in range(polls):
                    driver.poll(max_records=3)
                driver.restart()
            driver.drain()
        assert len(set(_contents(driver.records))) == 40, "messages were lost by a restart"

    def test_broker_keeps_messages_that_the_log_lacks(self) -> None:
        self.produce(20)
        with self._driver() as driver:
            driver.poll(store=False)
            driver.restart()
            driver.drain()
        assert len(set(_contents(driver.records))) == 20, "messages that the log lacks did not come again; turn off automatic acknowledgement"

    def test_pause_loses_nothing(self) -> None:
        self.produce(20)
        with self._driver() as driver:
            driver.poll(max_records=3)
            driver.source.pause()
            self.produce(5)
            driver.source.resume()
            driver.drain()
        assert len(set(_contents(driver.records))) == 25, "messages were lost by a pause"
