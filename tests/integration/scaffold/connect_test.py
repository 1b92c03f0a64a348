# SPDX-License-Identifier: Apache-2.0
"""A sink and a source from `sluice new`, started before their back end, retry by their setting `connect` and then run.

Usage: connect_test.py BUILD
"""
import http.server
import json
import tempfile
import threading
import unittest
from pathlib import Path

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

KINDS = ("sink", "source")
ROWS = [{"id": number, "updated": number, "name": "tea"} for number in (1, 2, 3)]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond(json.dumps({"items": ROWS}).encode())

    def do_POST(self):
        events = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.received += [event["data"] for event in events]
        self.respond(b"")

    def respond(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Connect(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-connect-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        world = scaffold_test.World(f"{scratch}/world", prefix, compilers[0])
        cls.folder = Path(world.folder)
        for kind in KINDS:
            configure, build, *_ = world.scaffold(kind, f"late_{kind}")
            world.run(f"{configure} -DBUILD_TESTING=OFF")
            world.run(build)

    def setUp(self):
        # A port that is bound but not listening refuses connections, and no other test can take it.
        self.server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False))
        self.server.received = []
        self.server.server_bind()

    def start_daemon(self, max_attempts, delay, isolation):
        self.daemon = DemoDaemon({kind: f"""key = "{kind}"
type = "{kind}"
plugin = "{self.folder}/late_{kind}/build/late_{kind}.so"
isolation = "{isolation}"
[[streams]]
stream = "demo"
topic = "rows"
[plugin_config]
url = "http://127.0.0.1:{self.server.server_port}"
[plugin_config.connect]
max_attempts = {max_attempts}
base_delay = "{delay}"
max_delay = "{delay}"
""" for kind in KINDS})
        self.addCleanup(self.daemon.remove)
        self.daemon.start()

    def wait_for_why(self, accepts, what):
        for key in KINDS:
            wait_for(lambda key=key: accepts(self.daemon.run_json("connector", "why", key)), f"{what} of the {key}", 60)

    def start_back_end_and_expect_the_rows(self):
        self.server.server_activate()
        threading.Thread(target=self.server.serve_forever).start()
        self.addCleanup(self.server.shutdown)
        wait_for(lambda: len(self.server.received) >= len(ROWS), "delivered rows", 90)
        self.wait_for_why(lambda why: why["state"] == "running" and not why.get("connect_attempts"), "running state")
        self.assertEqual(self.daemon.stop(), 0)
        self.assertEqual(self.server.received, ROWS)

    def check_policy(self, isolation):
        self.start_daemon(100, "200ms", isolation)
        # The default policy would have stopped at 3 attempts.
        self.wait_for_why(lambda why: why["state"] == "retrying" and (why.get("connect_attempts") or 0) > 3 and why["next_retry_at"], "fourth attempt")
        self.assertRegex(self.daemon.run("connector", "why", "sink")[1], r"(?s)connect attempts +\d+.*next retry")
        self.start_back_end_and_expect_the_rows()

    def test_why_shows_the_attempts_of_the_policy(self):
        self.check_policy("in_process")

    def test_why_shows_the_attempts_of_an_isolated_connector(self):
        self.check_policy("process")

    def test_the_daemon_takes_over_when_the_attempts_run_out(self):
        self.start_daemon(5, "1ms", "in_process")
        self.wait_for_why(lambda why: "(after 5 attempts)" in json.dumps(why["last_error"]), "exhausted policy")
        self.start_back_end_and_expect_the_rows()


if __name__ == "__main__":
    main()
