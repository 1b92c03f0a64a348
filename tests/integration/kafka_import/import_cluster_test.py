# SPDX-License-Identifier: Apache-2.0
"""An import into three nodes, whose primaries are killed on the way."""
import threading
import unittest

from tests.integration.kafka_import.clusters import Follower, Side
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, KafkaCluster, bootstrap

PARTITIONS = 6


class ImportIntoCluster(unittest.TestCase):
    def test_failover_loses_and_repeats_nothing(self):
        old_daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        old = Side(bootstrap(old_daemon))
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        cluster.form()
        old.create("events", PARTITIONS)
        old.create("purged")
        old.produce("purged", "abc")
        old_daemon.post("topics/kafka/purged/purge")
        stop = threading.Event()

        def produce():
            while not stop.wait(0.05):
                old.produce("events", [{"value": f"{number}", "partition": number % PARTITIONS} for number in range(120)])

        def copied():
            return sum(partition["next_offset"] for partition in cluster.others(None)[0].get("topics/kafka/events")["partitions"])

        producer = threading.Thread(target=produce)
        producer.start()
        self.addCleanup(producer.join)
        self.addCleanup(stop.set)
        with Follower(cluster.nodes[0], old) as follower:
            follower.wait_for("Caught up.")
            for offset, node in enumerate(reversed(cluster.nodes), 1):  # the last one serves the import
                node.kill()
                old.commit("readers", "events", offset)
                if node is cluster.nodes[0]:
                    node.start()
                before = eventually(copied, "the records so far")
                eventually(lambda before=before: copied() > before + 240, "more records")
                cluster.start()
            stop.set()
            producer.join()
            code, report = follower.finish()
        self.assertEqual(code, 0, report)
        new = Side(cluster.bootstrap())
        self.assertEqual(new.records("events"), old.records("events"))
        self.assertEqual((new.bounds("purged"), new.committed("readers", "events")[0]), ((3, 3), 3))
        cluster.stop()


if __name__ == "__main__":
    main()
