# SPDX-License-Identifier: Apache-2.0
"""A source with splits in the real daemon: folders of files that several workers share, through kills and with other numbers of workers."""
import collections
import json
import os
import signal
import unittest

from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

KEY = "logs"


def source(root, workers, more="", split="true"):
    return f"""key = "{KEY}"
type = "source"
plugin = "file_source"
workers = {workers}
{more}
[batching]
max_records = 50
[[streams]]
stream = "demo"
topic = "lines"
partitions = 3
[plugin_config]
paths = ["{root}/in/*/*.log"]
split_by_folder = {split}
"""


class SplitsTest(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)
        self.written = collections.Counter()

    def configure(self, workers, more="", split="true"):
        self.daemon.write(f"connectors.d/{KEY}.toml", source(self.daemon.root, workers, more, split))

    def write(self, folder, count):
        path = os.path.join(self.daemon.root, "in", folder)
        os.makedirs(path, exist_ok=True)
        with open(os.path.join(path, "app.log"), "a", encoding="utf-8") as file:
            for _ in range(count):
                file.write(f"{folder} {self.written[folder]}\n")
                self.written[folder] += 1

    def status(self):
        return self.daemon.get(f"/api/v1/connectors/{KEY}")

    def splits(self):
        found = (self.status()["source"] or {}).get("splits", [])
        return {os.path.basename(split["name"]): split for split in found}

    def wait_for_all(self):
        total = sum(self.written.values())
        wait_for(lambda: (self.status()["source"] or {}).get("appended") == total, f"{total} appended lines", 60)

    def check_log(self):
        """Every line once, and those of a folder in their order."""
        next_line = collections.Counter()
        for record in self.daemon.run("consume", "demo/lines", "--limit", "1000000")[1].splitlines():
            folder, number = json.loads(record)["payload"].split(" ")
            self.assertEqual(int(number), next_line[folder], folder)
            next_line[folder] += 1
        self.assertEqual(next_line, self.written)
        code, out, err = self.daemon.run("connector", "audit", KEY)
        self.assertEqual(code, 0, out + err)

    def test_every_line_comes_once_through_kills_and_with_other_numbers_of_workers(self):
        for folder in "abcd":
            self.write(folder, 400)
        for workers in (1, 3, 2, 4):
            self.configure(workers)
            self.daemon.start()
            before = (self.status()["source"] or {}).get("appended", 0)
            for folder in "abcd":
                self.write(folder, 2000)
            wait_for(lambda before=before: (self.status()["source"] or {}).get("appended", 0) > before, "lines under way", 60)
            self.daemon.stop(signal.SIGKILL)
        self.configure(2)
        self.daemon.start()
        self.wait_for_all()
        self.assertEqual({name: split["worker"] for name, split in self.splits().items()}, {"a": 0, "b": 1, "c": 0, "d": 1})
        self.check_log()
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

    def test_new_folders_are_found_and_each_split_shows_where_it_is(self):
        self.write("a", 10)
        self.configure(2, 'isolation = "process"')
        self.daemon.start()
        self.wait_for_all()
        self.write("b", 20)
        self.wait_for_all()
        self.assertEqual({name: (split["worker"], split["in"]) for name, split in self.splits().items()}, {"a": (0, 10), "b": (1, 20)})
        out = self.daemon.run("connector", "status", KEY)[1]
        self.assertIn("SPLIT", out)
        self.assertIn("/in/b", out)
        states = self.daemon.run_json("state", "show", KEY)
        self.assertIsNone(states["state"])
        self.assertEqual([state["in"] for state in states["splits"]], [10, 20])
        self.assertIn(f'sluice_source_split_records_in_total{{connector="{KEY}",split="{self.daemon.root}/in/b"}} 20', self.daemon.http("GET", "/metrics")[2])
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

    def test_what_cannot_be_shared_is_refused_with_what_to_do(self):
        self.write("a", 10)
        self.configure(2, split="false")
        self.daemon.start()
        status = wait_for(lambda: (c := self.status())["state"] == "error" and c, "refusal", 30)
        self.assertEqual(status["last_error"]["code"], "pipeline.one_worker_only")
        self.assertIn("Remove `workers`", self.daemon.run("connector", "why", KEY)[1])
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))


if __name__ == "__main__":
    main()
