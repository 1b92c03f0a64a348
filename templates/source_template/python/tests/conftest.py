# SPDX-License-Identifier: Apache-2.0
import threading

import pytest
from source_template_api import TOKEN, Api


@pytest.fixture
def api(monkeypatch):
    """An empty stand-in API on a free port."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with Api() as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def config(api):
    """The connector's [plugin_config]."""
    return {"url": api.url, "token": TOKEN, "page_size": 5}
