# SPDX-License-Identifier: Apache-2.0
"""The daemon drains a Python source that declares `drains`, and never reopens it."""
import unittest

from tests.integration.python.job import python_connector, python_daemon
from tests.support.command_line import main

PLUGIN = """
import sluice

class Receiver(sluice.Source):
    drains = True

    def open(self, state):
        self.polls, self.received = 0, ["only in memory"]

    def poll(self, writer):
        self.polls += 1
        if writer.wait_until == 0 and self.received:
            writer.append(sluice.Record(self.received[0]))
        elif self.polls <= 3:
            raise sluice.ConnectorError("receiver.down", f"failure {self.polls} of this instance")

    def on_result(self, batch_id, stored):
        if stored:
            self.received.clear()
"""


class Drains(unittest.TestCase):
    def test_records_in_memory_survive_errors_and_a_clean_stop(self):
        daemon = self.enterContext(python_daemon({"receiver": python_connector("receiver", "source", "receiver")}))
        daemon.write("plugins/receiver.py", PLUGIN)
        daemon.start().wait_for_log("failure 3 of this instance")
        self.assertEqual(daemon.stop(), 0)
        self.assertIn("only in memory", daemon.start().command("consume", "s/t"))

    def test_an_uncaught_exception_of_a_library_stops_the_source(self):
        daemon = self.enterContext(python_daemon({"receiver": python_connector("receiver", "source", "receiver")}))
        daemon.write("plugins/receiver.py", PLUGIN.replace("sluice.ConnectorError", "EOFError"))
        self.assertIn("must catch it", daemon.cli("run", "--until-drained", code=1))


if __name__ == "__main__":
    main()
