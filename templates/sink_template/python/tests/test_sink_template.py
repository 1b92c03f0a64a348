# SPDX-License-Identifier: Apache-2.0
import pytest
import sluice
from sluice.testing import SinkConformance, SinkDriver, SinkStory

from sink_template import SinkTemplate


class TestConformance(SinkConformance):
    """The SDK's cases: durability, restarts, replays and dropped connections."""

    connector = SinkTemplate
    server_setting = "url"  # the cases put a proxy in front of this address, and break its connections

    @pytest.fixture(autouse=True)
    def back_end(self, api, config):
        self.api, self.plugin_config = api, config

    def config(self):
        return self.plugin_config

    def stored(self):
        return [data["n"] for data in self.api.events.values()]


class TestStory(SinkStory):
    """Writes rows that change, and checks the answers that the API's data gives."""

    connector = SinkTemplate
    cannot_play = dict.fromkeys(("update", "removed_field", "delete"), "the API only appends events")

    @pytest.fixture(autouse=True)
    def back_end(self, api, config):
        self.api, self.plugin_config = api, config

    def config(self):
        return self.plugin_config

    def read_back(self):
        return self.api.events.values()


def test_only_bad_records_become_dead_letters(api, config):
    with SinkDriver(SinkTemplate, config) as driver:
        driver.write(map(sluice.Record, ["1", "null", "not JSON", None, "2"]))
    assert list(api.events.values()) == [1, 2]
    assert [error.code for _, error in driver.dead_letters] == ["http.status", "record.not_json", "record.tombstone"]


@pytest.mark.parametrize("status", [302, 401, 429, 503])
def test_a_refusal_of_the_connector_loses_no_record(api, config, status):
    with SinkDriver(SinkTemplate, config) as driver:
        api.failures = [status]
        with pytest.raises(sluice.SluiceError, match=str(status)):
            driver.write([sluice.Record("1")])
        driver.write()
    assert (list(api.events.values()), driver.dead_letters) == ([1], [])


def test_the_connectivity_check_retries(api, config):
    api.failures = [503, 503]
    with SinkDriver(SinkTemplate, config) as driver:
        assert len(driver.context.sleeps) == 2


def test_the_connectivity_check_gives_up(api, config):
    api.outage = 503
    with pytest.raises(sluice.ConnectorError, match="503"):
        SinkDriver(SinkTemplate, config | {"connect": {"max_attempts": 4}})
    assert len(api.history) == 4


def test_a_wrong_token_fails_the_start(config):
    with pytest.raises(sluice.ConnectorError, match="401"):
        SinkDriver(SinkTemplate, config | {"token": "wrong"})


def test_the_url_needs_a_scheme(config):
    with pytest.raises(sluice.ConfigError):
        SinkDriver(SinkTemplate, config | {"url": "example.com"})
