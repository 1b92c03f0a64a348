# SPDX-License-Identifier: Apache-2.0
"""The topic option `compression`, and the offline tools on compressed logs. Usage: compression_test.py BUILD"""
import json
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.support.command_line import PROGRAM, main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

LINES = [f"GET /orders/{number} HTTP/1.1 200" for number in range(300)]


def offline(*arguments):
    return subprocess.check_output([PROGRAM, *arguments], text=True, timeout=60)


def values(field, ndjson):
    return [json.loads(line).get(field) for line in ndjson.splitlines()]


class Compression(unittest.TestCase):
    def test_the_default_can_be_configured(self):
        daemon = DemoDaemon(extra='[defaults.topic]\ncompression = "zstd"')
        self.addCleanup(daemon.remove)
        daemon.start()
        wait_for(lambda: daemon.run("topic", "describe", "demo/random")[0] == 0, "topic", 60)
        self.assertRegex(daemon.run("topic", "describe", "demo/random")[1], "compression +zstd")
        status, _, body = daemon.http_post("/api/v1/topics", '{"name": "s/t", "compression": "gzip"}')
        self.assertEqual(status, 400)
        self.assertIn("use lz4, zstd or none", body)

    def test_records_survive_a_kill_and_a_restore(self):
        daemon = DemoDaemon({})
        self.addCleanup(daemon.remove)
        daemon.start()
        codecs = ["lz4", "zstd", "none"]
        for codec in codecs:
            daemon.run_json("topic", "create", f"s/{codec}", "--compression", codec)
            daemon.run_json("produce", f"s/{codec}", "--lines", stdin="\n".join(LINES).encode())
        data, backup = Path(daemon.root, "data"), Path(daemon.root, "backup")
        daemon.run_json("backup", str(backup))
        daemon.stop(signal.SIGKILL)

        offline("log", "verify", data)
        for codec, log in zip(codecs, sorted(data.glob("groups/[1-9]*")), strict=True):
            self.assertIn(codec, values("compression", offline("log", "dump", "--json", log)))
            self.assertEqual(values("payload", offline("log", "dump", "--records", log)), LINES)

        shutil.rmtree(data)
        daemon.run_json("restore", str(backup))
        daemon.start()
        for codec in codecs:
            self.assertEqual(values("payload", daemon.run("consume", f"s/{codec}")[1]), LINES)


if __name__ == "__main__":
    main()
