# SPDX-License-Identifier: Apache-2.0
"""A node whose disk hangs neither stops the cluster nor counts as in sync."""
import json
import unittest

from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address, kcat
from tests.support.slow_disk import SlowDisk


class HangingDisk(unittest.TestCase):
    def test_the_others_take_over_and_the_node_is_in_sync_only_after_catching_up(self):
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        first, _, slow = cluster.nodes
        disk = SlowDisk(slow)
        cluster.form()
        first.create_topic("kafka/t", partitions=3)

        def in_sync(expected):
            metadata = json.loads(kcat("{}:{}".format(*kafka_address(first)), "-L", "-J", "-m", "60", "-t", "t"))
            found = [{replica["id"] for replica in partition["isrs"]} for partition in metadata["topics"][0]["partitions"]]
            return len(metadata["brokers"]) == 3 and found == [expected] * 3

        def write(partition):
            eventually(lambda: first.produce("kafka/t", ["x"], partition) >= 0, "a write")

        eventually(lambda: in_sync({0, 1, 2}), "three replicas in sync")
        disk.set(3600)
        for partition in [1, 2] + [0] * 450:  # more entries than a replica in sync may lack
            write(partition)
        eventually(lambda: in_sync({0, 1}), "the slow node to be up and out of sync")
        disk.set(0)
        eventually(lambda: in_sync({0, 1, 2}), "the slow node to catch up")
        self.assertEqual(eventually(lambda: slow.payloads("kafka/t"), "a read"), eventually(lambda: first.payloads("kafka/t"), "a read"))


if __name__ == "__main__":
    main()
