# SPDX-License-Identifier: Apache-2.0
import pytest
from sluice.mock_api import TOKEN

from sink_template_api import Api


@pytest.fixture
def api(monkeypatch):
    """An empty stand-in API on a free port."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with Api() as server:
        yield server


@pytest.fixture
def config(api):
    """The connector's settings."""
    return {"url": api.url, "token": TOKEN}
