# SPDX-License-Identifier: Apache-2.0
from decimal import Decimal

import pytest
import sluice
from sluice.testing import SourceConformance, SourceDriver, SourceStory

from source_template import SourceTemplate


class TestConformance(SourceConformance):
    """The SDK's cases: restarts, rejected batches, corrupt state and dropped connections."""

    connector = SourceTemplate
    server_setting = "url"  # the cases put a proxy in front of this address, and break its connections

    @pytest.fixture(autouse=True)
    def back_end(self, api, config):
        self.api, self.plugin_config = api, config

    def config(self):
        return self.plugin_config

    def produce(self, count):
        for _ in range(count):
            self.api.add(name="tea")


class TestStory(SourceStory):
    """Changes the API's items, and checks that the records give the same answers as the API."""

    connector = SourceTemplate
    cannot_play = {"delete": "the API does not list deleted items"}

    @pytest.fixture(autouse=True)
    def back_end(self, api, config):
        self.api, self.plugin_config = api, config

    def config(self):
        return self.plugin_config

    def put(self, item, time):
        self.api.put(item | {"updated": int(time.timestamp()) * 1_000_000})

    def delete(self, item_id):
        self.api.delete(item_id)

    def read_back(self):
        return self.api.items


def test_an_item_becomes_a_record_with_exact_numbers(api, config):
    api.add(name="tea", price=Decimal("19.90"), updated=1772368200000000)
    with SourceDriver(SourceTemplate, config) as driver:
        assert [(record.key, record.payload) for record in driver.drain()] == [(b"1", b'{"id":1,"name":"tea","price":19.90,"updated":1772368200000000}')]


def test_the_cursor_passes_drafts_and_an_invalid_item(api, config):
    for fields in [{"draft": True}] * 12 + [{"invalid": True}, {"name": "pot"}]:
        api.add(**fields)
    with SourceDriver(SourceTemplate, config) as driver:
        assert [record.key for record in driver.drain()] == [b"14"]
    assert [(record.cursor[1], error.text) for record, error in driver.dead_letters] == [(13, "it is marked as invalid")]


def test_an_outage_loses_no_item(api, config):
    with SourceDriver(SourceTemplate, config) as driver:
        api.add(name="tea")
        api.failures = [503]
        with pytest.raises(sluice.ConnectorError):
            driver.poll()
        assert len(driver.drain()) == 1


def test_the_connectivity_check_retries(api, config):
    api.failures = [503, 503]
    with SourceDriver(SourceTemplate, config) as driver:
        assert len(driver.context.sleeps) == 2


def test_the_connectivity_check_gives_up(api, config):
    api.outage = 503
    with pytest.raises(sluice.ConnectorError, match="503"):
        SourceDriver(SourceTemplate, config | {"connect": {"max_attempts": 4}})
    assert len(api.history) == 4


def test_a_wrong_token_fails_the_start(config):
    with pytest.raises(sluice.ConnectorError, match="401"):
        SourceDriver(SourceTemplate, config | {"token": "wrong"})


def test_the_url_needs_a_scheme(config):
    with pytest.raises(sluice.ConfigError):
        SourceDriver(SourceTemplate, config | {"url": "example.com"})
