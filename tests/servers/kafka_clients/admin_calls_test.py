# SPDX-License-Identifier: Apache-2.0
"""The read-only calls of Kafka's Admin client and tools, which UIs and exporters also make."""
import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_broker import Broker, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

TOOLS = "org.apache.kafka.tools."
DIFFERENCES = {"new group protocol": "UnsupportedVersionException", "electing leaders": "UnsupportedVersionException"}


def run(name, *arguments):
    done = subprocess.run([*tool_command(name), *arguments], capture_output=True, text=True, timeout=400, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def admin_calls(servers):
    return dict(line.split(": ", 1) for line in run(str(Path(__file__).with_name("AdminCalls.java")), servers).splitlines())


class AdminCalls(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def test_the_admin_client_gets_the_results_that_kafka_gives(self):
        kafka = Broker(Path(self.enterContext(tempfile.TemporaryDirectory())))
        try:
            expected = admin_calls(kafka.address())
        finally:
            kafka.kill()
        self.assertEqual(expected["log dirs"], "[true, true]")
        self.assertEqual(admin_calls(bootstrap(self.daemon)), expected | DIFFERENCES)
        self.assertIn("set group.protocol=classic", self.daemon.log())

    def test_kafkas_tools_describe_the_cluster(self):
        kcat(bootstrap(self.daemon), "-P", "-t", "orders", "-Xenable.idempotence=true", stdin=b"a\nb\n")
        server = ("--bootstrap-server", bootstrap(self.daemon))
        (directory,) = json.loads(run(TOOLS + "LogDirsCommand", *server, "--describe").splitlines()[-1])["brokers"][0]["logDirs"]
        self.assertTrue(Path(directory["logDir"]).is_dir())
        self.assertEqual([(one["partition"], one["size"] > 0) for one in directory["partitions"]], [("orders-0", True)])
        self.assertRegex(run(TOOLS + "MetadataQuorumCommand", *server, "describe", "--status"), r"LeaderId:\s+0\n(?s:.*)MaxFollowerLag:\s+0\n")
        producers = run(TOOLS + "TransactionsCommand", *server, "describe-producers", "--topic", "orders", "--partition", "0")
        self.assertEqual(producers.splitlines()[1].split()[3], "1", "the last sequence")


if __name__ == "__main__":
    main()
