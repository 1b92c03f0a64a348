# SPDX-License-Identifier: Apache-2.0
"""A stand-in for your API, for the tests and the example job. Usage: source_template_api.py [PORT]

GET /items?after=ID&limit=N lists items in the order of their ids. POST /items adds one.
help(sluice.mock_api) describes its other kinds of paging, its logins and its faults.
"""
import sys
import threading

from sluice.mock_api import MockApi


class Api(MockApi):
    """Override `route` to imitate your own API."""


if __name__ == "__main__":
    with Api(int(sys.argv[1]) if len(sys.argv) > 1 else 8091) as api:
        for name in ("tea", "cup", "pot"):
            api.add(name=name)
        print(f"listening on {api.url}", flush=True)
        threading.Event().wait()
