# SPDX-License-Identifier: Apache-2.0
"""Record counts and lag across an offset gap, and request bodies as editors save them."""
import gzip
import json
import shutil
import signal
import unittest

from tests.support.command_line import main
from tests.support.demo import SINK_TOML, DemoDaemon
from tests.support.waiting import wait_for

TOPIC = "/api/v1/topics/demo/random"
SINK = "/api/v1/connectors/drain"


class RecordCounts(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({"drain": SINK_TOML.replace("partitions = 2", "")}, 'runtime_dir = "run"')
        self.addCleanup(self.daemon.remove)
        self.daemon.start()
        wait_for(lambda: self.sink()["state"] == "running", "running sink", 60)

    def sink(self):
        return self.daemon.get("/api/v1/connectors")["connectors"][0]

    def produce(self, body):
        status, _, text = self.daemon.http_post(f"{TOPIC}/records", body, "application/x-ndjson")
        self.assertEqual(status, 200, text)

    def test_a_gap_is_neither_records_nor_lag(self):
        self.produce('{"payload":"a"}\n' * 8)
        wait_for(lambda: self.sink()["out"] == 8, "8 delivered records", 60)
        self.daemon.http_post(f"{SINK}/pause")
        self.daemon.stop(signal.SIGKILL)
        shutil.rmtree(f"{self.daemon.root}/run")
        self.daemon.start()
        self.assertRegex(self.daemon.read("daemon.log"), r"demo/random partition 0: .* after a gap")
        self.produce('{"payload":"b"}\n' * 2)
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        partition = self.daemon.get(TOPIC)["partitions"][0]
        self.assertGreater(partition["next_offset"], 10)
        self.assertEqual(partition["records"], 10)
        self.assertEqual(self.sink()["lag_records"], 2)
        self.assertGreater(self.sink()["lag_seconds"], 0)
        self.daemon.http_post(f"{SINK}/resume")
        wait_for(lambda: self.sink()["out"] == 10, "10 delivered records", 60)
        self.assertEqual(self.sink()["in"], 10)
        self.assertEqual(json.loads(self.daemon.http_post(f"{TOPIC}/purge")[2])["purged"], 10)

    def test_bodies_give_the_same_records_in_every_encoding(self):
        body = '{"payload":"é"}\r\n{"payload":"z"}'
        encodings = ("utf-8", "utf-8-sig", "utf-16", "utf-16-be")
        for encoding in encodings:
            self.produce(body.encode(encoding))
        status, _, text = self.daemon.http_post(f"{TOPIC}/records", gzip.compress(body.encode()), "application/x-ndjson")
        self.assertEqual(status, 400)
        self.assertIn("gzip", text)
        stored = self.daemon.http("GET", f"{TOPIC}/records")[2].splitlines()
        self.assertEqual([json.loads(line)["payload"] for line in stored], ["é", "z"] * len(encodings))
        created = self.daemon.http_post("/api/v1/topics", '{"name":"a/b","index_sync":true}'.encode("utf-8-sig"))[2]
        self.assertTrue(json.loads(created)["options"]["index_sync"])


if __name__ == "__main__":
    main()
