# SPDX-License-Identifier: Apache-2.0
"""A stand-in for your API, for the tests and the example job. Usage: sink_template_api.py [PORT]

POST /events stores and prints a list of {"id", "data"}. It ignores a known id, and stores nothing if some data is null.
help(sluice.mock_api) describes its logins and faults.
"""
import sys
import threading

import sluice
from sluice.mock_api import MockApi


class Api(MockApi):
    """Override `route` to imitate your own API."""

    def on_event(self, data: object) -> None:
        print("stored", sluice.to_json(data).decode(), flush=True)


if __name__ == "__main__":
    with Api(int(sys.argv[1]) if len(sys.argv) > 1 else 8091) as api:
        print(f"listening on {api.url}", flush=True)
        threading.Event().wait()
