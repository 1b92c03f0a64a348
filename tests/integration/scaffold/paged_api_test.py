# SPDX-License-Identifier: Apache-2.0
"""A source from `sluice new`, filled with the example of its own README, reads a paged JSON API through every common failure.

Usage: paged_api_test.py BUILD
"""
import http.server
import json
import re
import tempfile
import threading
import time
import unittest
import urllib.parse
from pathlib import Path

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler
from tests.support.waiting import wait_for

NAME = "paged_api"
FAULTS = {
    "html": (200, "<html><body>Down for maintenance</body></html>", "): Down for maintenance"),
    "not found": (404, "<html>\n<title>No such page</title></html>", "GET /items: the server answered 404: No such page"),
    "error object": (200, '{"error": "try again later"}', "expected an array"),
    "rate limit": (429, "slow down", "429"),
}


class Api(QuietHandler):
    def do_GET(self):
        api = self.server
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        first = int(query.get("after", 0)) + 1
        ids = range(first, min(first + int(query["limit"]), api.last_id + 1))
        fault = api.fault
        items = [{"id": i} for i in ids]
        if first == 1:
            items.insert(0, {"id": None})
        status, body, _ = FAULTS.get(fault, (200, json.dumps({"items": items}), ""))
        if self.headers["Authorization"] != "Bearer open-sesame":
            status, body = 401, ""
        api.requests.append((time.monotonic(), fault))
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", "2")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body.encode())


class PagedApi(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-paged-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        world = scaffold_test.World(f"{scratch}/world", prefix, compilers[0])
        configure, build, _, _ = world.scaffold("source", NAME)
        project = Path(world.folder) / NAME
        (project / "src/back_end.cpp").write_text(re.search(r"```cpp\n(.*?)```", (project / "README.md").read_text(), re.DOTALL)[1])
        world.run(f"{configure} -DBUILD_TESTING=OFF -DCMAKE_UNITY_BUILD=ON")
        world.run(build)
        cls.plugin = project / f"build/{NAME}.so"

    def start_api(self, port, last_id):
        self.api = http.server.ThreadingHTTPServer(("127.0.0.1", port), Api)
        self.api.last_id, self.api.fault, self.api.requests = last_id, None, []
        self.api.handle_error = lambda *_: None  # a killed daemon resets its connection
        threading.Thread(target=self.api.serve_forever).start()
        self.addCleanup(self.stop_api, self.api)

    @staticmethod
    def stop_api(api):
        api.shutdown()
        api.server_close()

    def records(self):
        return [json.loads(line) for line in self.daemon.run("consume", "shop/items", "--limit", "100000")[1].splitlines()]

    def expect_every_item_once(self):
        wait_for(lambda: len(self.records()) >= self.api.last_id, f"{self.api.last_id} records", 60)
        self.assertEqual([record["key"] for record in self.records()], [str(i + 1) for i in range(self.api.last_id)])

    def expect_retries(self, text):
        def is_shown():
            why = self.daemon.run_json("connector", "why", "api")
            return why["state"] == "retrying" and text in json.dumps(why["last_error"])
        wait_for(is_shown, f"a retry after {text}", 60)

    def test_loses_no_item(self):
        self.start_api(0, 25)
        port = self.api.server_port
        self.daemon = self.enterContext(Daemon(BUILD, {"api": f"""key = "api"
type = "source"
plugin = "{self.plugin}"
[[streams]]
stream = "shop"
topic = "items"
[plugin_config]
connection_string = "http://127.0.0.1:{port}"
auth_token = "open-sesame"
page_size = 3
poll_interval = "50ms"
"""})).start()
        self.expect_every_item_once()
        self.assertEqual(self.records()[0]["format"], 1)  # JSON
        self.assertIn("skipped an item: its id is not an integer", self.daemon.run("why", "api")[1])

        for fault, (_, _, text) in FAULTS.items():
            self.api.fault = fault
            self.api.last_id += 40
            self.expect_retries(text)
            self.api.fault = None
            self.expect_every_item_once()
        wait_for(lambda: self.daemon.log().count("[api] recovered: attempt") == len(FAULTS), "one recovery line per fault", 30)
        requests = self.api.requests
        limited = max(i for i, (_, fault) in enumerate(requests) if fault == "rate limit")
        self.assertGreaterEqual(requests[limited + 1][0] - requests[limited][0], 2, "Retry-After was not honoured")

        self.stop_api(self.api)
        self.expect_retries("could not be sent")
        self.start_api(port, 200)
        self.expect_every_item_once()

        # The backlog is endless until the daemon is dead, so each kill lands in the middle of paging.
        for _ in range(3):
            self.api.last_id, wanted = 10**9, len(self.api.requests) + 20
            wait_for(lambda wanted=wanted: len(self.api.requests) >= wanted, "20 pages", 60)
            self.daemon.kill()
            self.api.last_id = 3 * len(self.api.requests) + 200
            self.daemon.start()
        self.expect_every_item_once()
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())


if __name__ == "__main__":
    main()
