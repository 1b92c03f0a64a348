# SPDX-License-Identifier: Apache-2.0
"""Opens data directories written by a released version. Usage: data_test.py BUILD"""
import json
import subprocess
import unittest
from pathlib import Path

from tests.compat import sample
from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

RELEASE = Path(__file__).parent / "c36166b"
RECORDS = 1400


class ReleasedData(unittest.TestCase):
    def test_after_a_clean_stop(self):
        self.check("data-clean.tar.xz")

    def test_after_a_kill(self):
        self.check("data-killed.tar.xz")

    def check(self, archive):
        daemon = DemoDaemon({})
        self.addCleanup(daemon.remove)
        subprocess.run(["tar", "--extract", "--no-same-owner", "--file", RELEASE / archive, "--directory", daemon.root], check=True)
        expected = [json.loads(line) for line in daemon.read("expected.ndjson").splitlines()]
        self.assertEqual(len(expected), RECORDS)

        daemon.start()
        self.assert_serves(daemon, expected)
        appended = {"partition": 1, "payload": "after the upgrade"}
        daemon.run_json("produce", "s/t", stdin=json.dumps(appended).encode() + b"\n")
        self.assertEqual(daemon.run_json("topic", "describe", "s/t")["options"]["compression"], "none")
        self.assertEqual(daemon.run_json("topic", "create", "s/new")["options"]["compression"], "lz4")
        daemon.run_json("produce", "s/new", "--lines", stdin=b"x" * 5000)
        self.assertEqual(daemon.stop(), 0)

        daemon.start()
        self.assert_serves(daemon, [*expected, appended])
        self.assertEqual(json.loads(daemon.run("consume", "s/new")[1])["payload"], "x" * 5000)
        self.assertEqual(daemon.stop(), 0)

    def assert_serves(self, daemon, expected):
        def status(key):
            return daemon.get(f"/api/v1/connectors/{key}")

        wait_for(lambda: status("generate")["state"] == "running", "running source", 60)
        wait_for(lambda: status("idle")["state"] == "paused", "paused sink", 60)
        wait_for(lambda: sum(p["accounting"]["delivered"] for p in status("drain")["partitions"]) == len(expected), "drained sink", 60)
        self.assertTrue(daemon.run_json("connector", "audit", "drain")["consistent"])
        self.assertEqual(daemon.run_json("state", "show", "generate")["state"]["in"], 500)

        code, out, err = daemon.run("consume", "s/t")
        self.assertEqual(code, 0, err)
        for line, wanted in zip(out.splitlines(), expected, strict=True):
            record = json.loads(line)
            self.assertEqual({field: record[field] for field in wanted}, wanted)


class DataOfAeaeaf7(sample.SampleTest):
    def test_after_a_clean_stop(self):
        self.check(self.single_node("data-clean.tar.xz"))

    def test_after_a_kill(self):
        self.check(self.single_node("data-killed.tar.xz"))


class DataOf3522de02(sample.KafkaSampleTest, DataOfAeaeaf7):
    pass


class DataOf055c8a1a(sample.ApiSampleTest, DataOfAeaeaf7):
    pass


class DataOf159045b9(DataOf055c8a1a):
    release, feature_level = "159045b9", 4


class DataOfD7eadeb5(sample.TransactionSampleTest, DataOfAeaeaf7):
    pass


if __name__ == "__main__":
    main()
