# SPDX-License-Identifier: Apache-2.0
"""A stand-in for your API, for the tests and the example job. Usage: source_template_api.py [PORT]

GET /items?since=UPDATED&limit=N lists the items with updated >= since, oldest first. `updated` is in microseconds since 1970.
POST /items adds an item, and POST /items/ID changes one.
help(sluice.mock_api) describes its other kinds of paging, its logins and its faults.
"""
import sys
import threading

from sluice.mock_api import MockApi, Request, Response


class Api(MockApi):
    def __init__(self, port: int = 0) -> None:
        super().__init__(port, paging="since")

    def route(self, request: Request) -> Response:
        """Change this example to imitate your own API. The tests put their items into `self.items`, in the order of `updated`."""
        if request.path == "/orders":
            later = [item for item in self.items if item["updated"] >= int(request.query.get("from", 0))]
            return Response(body={"orders": later[:int(request.query.get("count", 100))]})
        return super().route(request)


if __name__ == "__main__":
    with Api(int(sys.argv[1]) if len(sys.argv) > 1 else 8091) as api:
        for name in ("tea", "cup", "pot"):
            api.add(name=name)
        print(f"listening on {api.url}", flush=True)
        threading.Event().wait()
