# SPDX-License-Identifier: Apache-2.0
"""A source that can wait is paused for a slow sink, and retention keeps the sink's records."""
import re
import shlex
import unittest

from tests.integration.actions.ledger import ledger
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

ROWS = 2500  # 10 MiB
HARD_BYTES = 2 << 20


def changes(retention=""):
    return f'topic = "changes"\nsegment_bytes = "1MiB"\nretention = {{ hard_bytes = "2MiB"{retention} }}'


def condition(daemon, key, code):
    return next((found for found in daemon.status(key)["conditions"] if found["code"] == code), None)


def partition(daemon, topic="db/changes"):
    return daemon.get(f"topics/{topic}")["partitions"][0]


class Checks:
    def assert_waits(self, daemon, topic="db/changes"):
        """Returns the source's hint."""
        waiting = eventually(lambda: daemon.status("cdc")["state"] == "stalled" and condition(daemon, "cdc", "pipeline.sink_behind"), "a wait")
        self.assertIn(f"sink 'mirror', whose backlog in topic {topic} ", waiting["text"])
        self.assertTrue(daemon.post("connectors/cdc/actions/position")["paused"])
        self.assertEqual(partition(daemon, topic)["first_offset"], 0)
        self.assertLess(partition(daemon, topic)["size_bytes"], 2 * HARD_BYTES)
        return waiting["hint"]

    def assert_finishes(self, daemon, topic="db/changes"):
        eventually(lambda: daemon.status("cdc")["state"] == "running" and daemon.status("cdc")["source"]["appended"] == ROWS, "all records")
        self.assertEqual(daemon.status("cdc")["conditions"], [])
        eventually(lambda: partition(daemon, topic)["size_bytes"] <= HARD_BYTES, "retention")

    def assert_delivers_all(self, daemon, topic="db/changes"):
        self.assert_finishes(daemon, topic)
        eventually(lambda: daemon.delivered("mirror") == ROWS, "every record at the sink")


class Standalone(Checks, unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.outage = self.daemon.root / "outage"
        self.outage.touch()

    def start(self, sink_top="", sink_topics=None, retention="", **source):
        self.daemon.deploy("cdc", ledger("cdc", "source", topics=changes(retention), rows=ROWS, **source))
        self.daemon.deploy("mirror", ledger("mirror", "sink", sink_top, sink_topics or changes(retention), outage_file=self.outage))
        return self.daemon.start()

    def test_a_sink_that_is_down_loses_nothing_through_a_kill(self):
        daemon = self.start()
        self.assertIn("sluice connector why mirror", self.assert_waits(daemon))
        self.assertIn("resumes when the sink has caught up", daemon.cli("why", "cdc"))
        self.assertIn("waiting for a sink", daemon.output("connector", "snapshot", "cdc", "public.users"))
        end = partition(daemon)["records"]
        daemon.kill()
        daemon.start()
        self.assert_waits(daemon)
        self.assertEqual(partition(daemon)["records"], end)
        self.outage.unlink()
        self.assert_delivers_all(daemon)

    def test_a_routed_topic_is_kept_for_a_sink_that_has_never_seen_it(self):
        daemon = self.start(sink_topics='topic_pattern = "*"', route="orders")
        self.assert_waits(daemon, "db/orders")
        self.outage.unlink()
        self.assert_delivers_all(daemon, "db/orders")

    def test_a_larger_limit_ends_the_wait(self):
        daemon = self.start()
        command = re.search(r"`sluice (topic .*) SIZE`", self.assert_waits(daemon))[1]
        daemon.cli(*command.split(), "1GiB")
        wait_for(lambda: partition(daemon)["records"] == ROWS, "all records")

    def test_the_status_names_the_cure_for_a_disabled_or_removed_sink(self):
        daemon = self.start()
        self.assert_waits(daemon)
        daemon.deploy("mirror", ledger("mirror", "sink", "enabled = false", changes()))
        daemon.cli("reload")
        wait_for(lambda: "is disabled" in self.assert_waits(daemon), "the hint for a disabled sink")
        (daemon.root / "connectors.d/mirror.toml").unlink()
        daemon.cli("reload")
        wait_for(lambda: "No sink 'mirror' is defined" in self.assert_waits(daemon), "the hint for a removed sink")
        daemon.cli(*re.search(r"`sluice (.*?)`", self.assert_waits(daemon))[1].split())
        self.assert_finishes(daemon)

    def test_a_sink_that_was_never_enabled_holds_nothing(self):
        self.assert_finishes(self.start("enabled = false"))

    def test_other_sources_do_not_wait(self):
        daemon = self.daemon
        daemon.deploy("cdc", connector("cdc", "random_source", "db/changes", config="count = 60000\nrate = 0").replace('topic = "changes"', changes()))
        daemon.deploy("mirror", ledger("mirror", "sink", topics=changes(), outage_file=self.outage))
        daemon.start()
        eventually(lambda: partition(daemon)["first_offset"] > 0, "retention")

    def test_skipped_changes_stay_in_the_status_until_a_seek(self):
        retention = ", wait_for_consumers = false"
        self.daemon.deploy("mirror", ledger("mirror", "sink", topics=changes(retention), outage_file=self.outage))
        daemon = self.daemon.start()
        wait_for(lambda: daemon.status("mirror")["state"] == "retrying", "the sink to claim its partition")
        daemon.deploy("cdc", ledger("cdc", "source", topics=changes(retention), rows=ROWS))
        daemon.cli("reload")
        self.assert_finishes(daemon)
        self.outage.unlink()
        wait_for(lambda: daemon.status("mirror")["state"] == "error", "the sink to stop")
        self.assertIn("sluice connector snapshot", daemon.cli("why", "mirror"))

        daemon.deploy("mirror", ledger("mirror", "sink", 'on_out_of_range = "earliest"', changes(retention)))
        daemon.cli("reload")
        eventually(lambda: daemon.status("mirror")["partitions"][0]["committed_next"] == ROWS, "the sink to skip")
        self.assertEqual(daemon.stop(), 0)
        daemon.start()
        expired = eventually(lambda: condition(daemon, "mirror", "pipeline.changes_expired"), "the condition")
        self.assertIn("sluice connector snapshot", expired["hint"])
        daemon.cli(*shlex.split(re.search(r"`sluice (connector seek .*)`", expired["hint"])[1]))
        wait_for(lambda: daemon.serving(["mirror"]) and not daemon.status("mirror")["conditions"], "the condition to end")
        self.assertEqual(daemon.status("mirror")["partitions"][0]["committed_next"], ROWS)


class InACluster(Checks, ClusterTest):
    def test_a_source_waits_for_a_sink_that_only_another_node_defines(self):
        first, second, _ = self.nodes
        outage = second.root / "outage"
        outage.touch()
        second.deploy("mirror", ledger("mirror", "sink", 'node = "n2"', 'topic_pattern = "*"', outage_file=outage))
        self.cluster.form()
        eventually(lambda: first.status("mirror"), "the sink")
        first.deploy("cdc", ledger("cdc", "source", 'node = "n1"', changes(), rows=ROWS, route="orders"))
        first.cli("reload")
        self.assert_waits(first, "db/orders")
        outage.unlink()
        self.assert_delivers_all(first, "db/orders")


if __name__ == "__main__":
    main()
