# SPDX-License-Identifier: Apache-2.0
"""A job that reads a server into a file, and the kill loop of such a source."""
import itertools
import json
import os
import random
import unittest

from tests.support.command_line import BUILD
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for


class PollingCase(unittest.TestCase):
    """A subclass has `plugin`, `server` and `settings`."""

    def setUp(self):
        self.daemon, self.name = self.enterContext(Daemon(BUILD)), "t" + os.urandom(6).hex()
        self.daemon.write("out", "")

    def deploy(self, output="raw", **settings):
        source = job_section("source", self.plugin, **self.settings | {"poll_interval": "100ms"} | settings)
        self.daemon.deploy("job", "edition = 3\n" + source + job_section("sink", "file_sink", path=str(self.daemon.root / "out"), format=output))

    def lines(self):
        return self.daemon.read("out").split("\n")[:-1]

    def ids(self):
        return sorted(json.loads(line)["id"] for line in self.lines())

    def drain(self, **settings):
        self.deploy(**settings)
        self.daemon.cli("run", "--until-drained", "--strict")

    def expect_error(self, text):
        wait_for(lambda: text in json.dumps(self.daemon.status("job_source")), repr(text), interval=0.2)

    def expect_dead_letter(self, text):
        wait_for(lambda: text in self.daemon.output("dlq", "list", "job_source", "--json"), f"a dead letter with {text!r}", interval=0.5)

    def test_refuses_a_request_limit_that_allows_no_page(self):
        self.deploy(max_requests_per_second=0.05)
        self.assertIn("must be 0 or at least 0.1", self.daemon.output("check"))

    def check_kills(self, write, stored_ids):
        """`write` takes new ids and a random generator. `stored_ids` asks the server."""
        chance, numbers = random.Random(choose_seed()), itertools.count()
        self.deploy(page_size=20, batching={"max_records": 7})
        self.daemon.start()
        for victim in chance.sample(["daemon"] * 6 + ["server"] * 2, 8):
            goal = len(self.lines()) + chance.randrange(100)
            write(list(itertools.islice(numbers, 400)), chance)
            wait_for(lambda goal=goal: len(self.lines()) >= goal, "progress", interval=0.005)
            if victim == "daemon":
                self.daemon.kill()
                self.daemon.start()
            else:
                self.server.stop()
                self.server.start()
        expected = set(wait_for(stored_ids, "the server's rows", interval=0.5, tolerate=(RuntimeError,)))
        self.assertGreater(len(expected), 1000)
        wait_for(lambda: set(self.ids()) >= expected, "every row", interval=0.5)
        print(f"{len(expected)} rows, {len(self.ids()) - len(set(self.ids()))} repeated")
        self.assertEqual(self.daemon.status("job_source")["conditions"], [])
