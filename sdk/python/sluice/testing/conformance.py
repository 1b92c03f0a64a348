# SPDX-License-Identifier: Apache-2.0
"""The cases that every connector must pass. Derive a class whose name starts with `Test`, and give each test an empty back end.

Turn off a client's discovery of other addresses, which would bypass the proxy that `server_setting` puts before the server.
"""
import json
from collections.abc import Sequence
from typing import Any, ClassVar

from ..connector import Connector, Sink, Source
from ..errors import ConfigError, SluiceError
from ..exact_json import to_json
from ..records import Record
from ._connection_cases import CASES
from ._jobs import SinkJob, SourceJob
from .drivers import SinkDriver, SourceDriver


def _contents(records: Sequence[Record]) -> list[tuple[bytes | None, bytes | None]]:
    return [(record.key, record.payload) for record in records]


class _Conformance:
    connector: ClassVar[type[Connector[Any]]]
    # The key of `config` that holds the server's address or port, such as "url" or "brokers.0". It adds the cases that break the connection.
    server_setting = ""
    recovery_timeout = 30.0  # seconds that those cases wait for the records after each fault

    def __init_subclass__(cls, **keywords: Any) -> None:
        super().__init_subclass__(**keywords)
        for case in CASES:
            if cls.server_setting and not hasattr(cls, case.__name__):
                setattr(cls, case.__name__, case)

    def config(self) -> dict[str, Any]:
        """Returns a `[plugin_config]` for the test's back end."""
        raise NotImplementedError("override config()")

    def test_settings_have_a_schema(self) -> None:
        assert json.loads(to_json(self.connector.settings_class().schema()))["type"] == "object"

    def test_unknown_key_is_a_configuration_error(self) -> None:
        try:
            self.connector.settings_class().parse(self.config() | {"no_such_key": 1})
        except ConfigError as error:
            assert error.pointer == "/no_such_key"
        else:
            raise AssertionError("an unknown key was accepted")


class SourceConformance(_Conformance):
    """Set `connector` and, if it has a server, `server_setting`. Then implement `config` and `produce`."""

    connector: ClassVar[type[Source[Any]]]

    def produce(self, count: int) -> None:
        """Adds `count` items to the back end, each different from all earlier ones."""
        raise NotImplementedError("override produce(count)")

    def _driver(self) -> SourceDriver:
        return SourceDriver(self.connector, self.config())

    def _job(self, config: dict[str, Any]) -> SourceJob:
        return SourceJob(lambda: SourceDriver(self.connector, config), self.recovery_timeout, self.produce)

    def test_emits_every_item_once(self) -> None:
        self.produce(250)
        with self._driver() as driver:
            emitted = _contents(driver.drain())
        assert not driver.dead_letters, f"an item became a dead letter: {driver.dead_letters[0][1]}"
        assert len(emitted) == len(set(emitted)) == 250, f"250 items gave {len(emitted)} records, of which {len(set(emitted))} differ"

    def test_empty_back_end_gives_no_records(self) -> None:
        with self._driver() as driver:
            assert not driver.drain(), "the source emitted records from an empty back end"

    def test_resumes_at_its_stored_state(self) -> None:
        self.produce(20)
        with self._driver() as driver:
            driver.drain()
            self.produce(5)
            driver.restart()
            later = driver.drain()
        assert len(later) == 5 and len(set(_contents(driver.records))) == 25, f"after a restart, 5 new items gave {len(later)} records"

    def test_restart_between_any_two_polls_loses_nothing(self) -> None:
        self.produce(12)
        for polls in range(1, 5):
            with self._driver() as driver:
                for _ in range(polls):
                    driver.poll(max_records=3)
                driver.restart()
                driver.drain(max_records=3)
            assert len(set(_contents(driver.records))) == 12, f"items were lost by a restart after {polls} polls"

    def test_emits_a_rejected_batch_again(self) -> None:
        self.produce(20)
        with self._driver() as driver:
            driver.poll(max_records=7)
            driver.poll(max_records=7, store=False)
            driver.drain()
        emitted = _contents(driver.records)
        assert len(emitted) == len(set(emitted)) == 20, f"after a rejected batch, 20 items gave {len(emitted)} records"

    def test_corrupt_state_stops_the_source(self) -> None:
        try:
            SourceDriver(self.connector, self.config(), to_json({"not a state of this source": []})).source.close()
        except SluiceError as error:
            assert error.outcome_class == "fatal", f"a corrupt state gave a {error.outcome_class} error"
        else:
            raise AssertionError("the source opened with a corrupt state, so it would silently start over")


class SinkConformance(_Conformance):
    """Set `connector` and, if it has a server, `server_setting`. Then implement `config` and `stored`."""

    connector: ClassVar[type[Sink[Any]]]

    def record(self, number: int) -> Record:
        """Returns a record that the sink accepts. Override it if the back end needs another shape."""
        return Record({"n": number, "text": "naïve 'quoted' \"text\"\n☃"}, key=number)

    def stored(self) -> list[int]:
        """Returns the numbers of the records that the back end has durably, in their order of arrival. A keyed store sorts them."""
        raise NotImplementedError("override stored()")

    def _driver(self) -> SinkDriver:
        return SinkDriver(self.connector, self.config())

    def _job(self, config: dict[str, Any]) -> SinkJob:
        return SinkJob(lambda: SinkDriver(self.connector, config), self.recovery_timeout, self.record, self.stored)

    def test_delivers_every_record(self) -> None:
        with self._driver() as driver:
            driver.write(map(self.record, range(250)))
            driver.flush()
            stored = self.stored()
        assert not driver.dead_letters, f"a valid record was rejected: {driver.dead_letters[0][1]}"
        assert sorted(stored) == list(range(250)), f"250 records were stored as {stored}"
        assert not self.connector.ordered or stored == sorted(stored), (
            "All 250 records were stored, but stored() lists them in another order. If the back end lists its items by key, return sorted(...) "
            f"from stored(). If it keeps the order of arrival, write the records in order. The order was {stored}")

    def test_committed_records_are_in_the_back_end(self) -> None:
        with self._driver() as driver:
            driver.write(map(self.record, range(30)))
            missing = set(range(driver.committed)) - set(self.stored())
        assert not missing, f"the sink reported {sorted(missing)} as durable, but the back end lacks them"

    def test_restart_without_a_flush_loses_nothing(self) -> None:
        with self._driver() as driver:
            driver.write(map(self.record, range(30)))
            driver.restart()
            driver.write(map(self.record, range(30, 40)))
            driver.flush()
            assert set(self.stored()) == set(range(40)), "records were lost by a restart"

    def test_replay_keeps_the_declared_guarantee(self) -> None:
        with self._driver() as driver:
            driver.write(map(self.record, range(30)))
            driver.flush()
            driver.restart(committed=10)
            driver.write()
            driver.flush()
            stored = self.stored()
        assert set(stored) == set(range(30)), "records were lost by a replay"
        if self.connector.replay_idempotent or self.connector.own_positions:
            assert len(stored) == 30, "a replay stored duplicates, although the sink declares replay_idempotent or own_positions"

    def test_flush_without_records_stores_nothing(self) -> None:
        with self._driver() as driver:
            driver.flush()
            assert not self.stored()
