# SPDX-License-Identifier: Apache-2.0
"""Each way of deleting undelivered records is logged and counted."""
import unittest

from tests.integration.storage.storage_fixture import MIB, PARTITION, append, first_offset, metric, pause
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon

COUNTER = "sluice_partition_undelivered_deleted_total" + PARTITION


class Deletion(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD)).start()
        self.daemon.post("topics", name="s/t", segment_bytes=MIB, compression="none", wait_for_consumers=True)

    def add_sink(self):
        self.daemon.deploy("out", connector("out", "null_sink", "s/t"))
        self.daemon.cli("reload")

    def delete(self, cause, *command):
        """Appends six segments and runs the command. Returns the new first offset."""
        before = first_offset(self.daemon)
        for _ in range(6):
            append(self.daemon, "x" * 600_000)
        self.daemon.cli("topic", *command)
        self.daemon.wait_for_log(f"s/t/0: {cause} deleted")
        self.daemon.cli("topic", "retention", "s/t", "--bytes", "unlimited", "--age", "unlimited", "--hard-bytes", "unlimited")
        self.assertGreater(first_offset(self.daemon), before)
        return first_offset(self.daemon)

    def test_every_cause_names_the_sink_and_counts_its_records(self):
        self.add_sink()
        append(self.daemon)
        eventually(lambda: self.daemon.delivered("out") == 1, "the delivery")
        pause(self.daemon, "out")
        self.assertEqual(metric(self.daemon, COUNTER), 0)
        for cause, *command in (("retention.hard_bytes", "retention", "s/t", "--hard-bytes", "2MiB"),
                                ("a purge", "purge", "s/t", "--yes"),
                                ("retention.bytes", "retention", "s/t", "--bytes", "2MiB", "--wait-for-consumers", "false"),
                                ("retention.age", "retention", "s/t", "--age", "1s")):
            first = self.delete(cause, *command)
            self.assertEqual(metric(self.daemon, COUNTER), first - 1, cause)
            self.assertRegex(self.daemon.log(), cause + r" deleted \d+ records below offset \d+; not delivered: \d+ to 'out'")

    def test_deleting_a_topic_names_the_records_of_a_removed_sink(self):
        self.add_sink()
        pause(self.daemon, "out")
        append(self.daemon)
        (self.daemon.root / "connectors.d/out.toml").unlink()
        self.daemon.cli("reload")
        self.daemon.cli("topic", "delete", "s/t", "--yes")
        self.daemon.wait_for_log("s/t was deleted with 1 records that were not delivered to 'out'")

    def test_the_hard_limit_counts_records_without_any_consumer(self):
        first = self.delete("retention.hard_bytes", "retention", "s/t", "--hard-bytes", "2MiB")
        self.assertEqual(metric(self.daemon, COUNTER), first)

    def test_delivered_records_are_not_counted(self):
        self.add_sink()
        append(self.daemon)
        eventually(lambda: self.daemon.delivered("out") == 1, "the delivery")
        self.daemon.cli("topic", "purge", "s/t", "--yes")
        self.assertEqual(metric(self.daemon, COUNTER), 0)
        self.assertNotIn("node.records_deleted", self.daemon.log())


if __name__ == "__main__":
    main()
