# SPDX-License-Identifier: Apache-2.0
"""Daemons whose wall clock jumps."""
import time
import unittest
from datetime import datetime

from tests.integration.storage.storage_fixture import DAY, PARTITION, append, first_offset, metric, pause, problems
from tests.support.clock import WallClock
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon


class Standalone(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, {"out": connector("out", "null_sink", "s/t")}))
        self.clock = WallClock(self.daemon)
        self.daemon.start()
        eventually(lambda: self.daemon.serving(["out"]), "the sink")

    def test_future_dates_are_reported_and_do_not_blind_lag_backup_or_retention(self):
        daemon = self.daemon
        self.clock.set(365 * DAY)
        append(daemon)
        daemon.wait_for_log("the system clock jumped forward by 365 days")
        self.clock.set(0)
        eventually(lambda: daemon.delivered("out") == 1, "the delivery")
        pause(daemon, "out")
        began = time.monotonic()
        append(daemon)
        lag = eventually(lambda: (seconds := daemon.status("out")["partitions"][0]["lag_seconds"]) > 1 and seconds, "the lag")
        self.assertLess(lag, time.monotonic() - began)
        self.assertEqual(daemon.log().count("s/t/0: the clock is 365 days behind the newest entry"), 1)
        self.assertAlmostEqual(metric(daemon, "sluice_partition_clock_behind_seconds" + PARTITION), 365 * DAY, delta=600)
        self.assertRegex(daemon.output("doctor"), r"clock +warning .*365 days behind.*recreate the topic")
        self.assertEqual([problem["code"] for problem in daemon.get("problems")["problems"]], ["log.clock_behind"])
        daemon.cli("backup", daemon.root / "copy")
        daemon.cli("topic", "retention", "s/t", "--age", "1s", "--wait-for-consumers", "false")
        eventually(lambda: first_offset(daemon) == 2, "retention")

    def test_neither_a_forward_jump_nor_an_old_origin_time_expires_records(self):
        daemon = self.daemon
        append(daemon, origin_timestamp_us=1)
        self.clock.set(365 * DAY)
        daemon.cli("topic", "retention", "s/t", "--age", "7d", "--wait-for-consumers", "false")
        append(daemon)
        append(daemon)  # follows any trim that the first write has caused
        self.assertEqual(first_offset(daemon), 0)


class Member(ClusterTest):
    def test_a_wrong_clock_is_named_and_dates_no_record(self):
        first, _, wrong = self.nodes
        clock = WallClock(wrong)
        self.cluster.form()
        first.create_topic("s/t", partitions=3)
        led = eventually(lambda: [index for index in range(3) if self.cluster.primary(f"s/t/{index}") is wrong], "a primary on n3")[0]
        clock.set(30 * DAY)
        eventually(lambda: wrong.produce("s/t", ["during"], led) is not None, "a write")
        for node in self.nodes:
            eventually(lambda node=node: "the clock of node 'n3' is 30 days ahead" in problems(node), "the problem")
        self.assertEqual(first.log().count("the clock of node 'n3'"), 1)
        self.assertAlmostEqual(metric(first, 'sluice_cluster_member_clock_offset_seconds{member="n3"}'), 30 * DAY, delta=5)
        clock.set(-60)
        eventually(lambda: " s behind the cluster's time" in problems(first), "the problem")
        clock.set(0)
        self.cluster.await_health()
        for record in eventually(lambda: first.records("s/t", led), "the record"):
            self.assertLess(datetime.fromisoformat(record["timestamp"]).timestamp(), time.time() + 10)


if __name__ == "__main__":
    main()
