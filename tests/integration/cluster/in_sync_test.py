# SPDX-License-Identifier: Apache-2.0
"""A node that falls behind neither stops the cluster nor counts as in sync."""
import json
import unittest

from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address, kcat
from tests.support.slow_disk import SlowDisk


def in_sync(node, expected, brokers=3):
    metadata = json.loads(kcat("{}:{}".format(*kafka_address(node)), "-L", "-J", "-m", "60", "-t", "t"))
    found = [{replica["id"] for replica in partition["isrs"]} for partition in metadata["topics"][0]["partitions"]]
    return len(metadata["brokers"]) == brokers and found == [expected] * 3


class LaggingNode(unittest.TestCase):
    def test_a_restarted_node_is_in_sync_only_with_the_topic_that_it_missed(self):
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        first, _, late = cluster.nodes
        cluster.form()
        late.kill()
        first.create_topic("kafka/t", partitions=3)
        for partition in range(3):
            eventually(lambda partition=partition: first.produce("kafka/t", ["x"], partition) >= 0, "a write")
        eventually(lambda: in_sync(first, {0, 1}, brokers=2), "two replicas in sync")
        late.start()
        eventually(lambda: in_sync(first, {0, 1, 2}), "the node to catch up")
        replicas = eventually(lambda: late.get("cluster"), "the status")["members"][2]["replicas"]
        self.assertNotIn(0, [replicas[f"kafka/t/{partition}"]["applied"] for partition in range(3)])

    def test_the_others_take_over_from_a_hanging_disk_which_is_in_sync_only_after_catching_up(self):
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        first, _, slow = cluster.nodes
        disk = SlowDisk(slow)
        cluster.form()
        first.create_topic("kafka/t", partitions=3)

        def write(partition):
            eventually(lambda: first.produce("kafka/t", ["x"], partition) >= 0, "a write")

        eventually(lambda: in_sync(first, {0, 1, 2}), "three replicas in sync")
        disk.set(3600)
        for partition in [1, 2] + [0] * 450:  # more entries than a replica in sync may lack
            write(partition)
        eventually(lambda: in_sync(first, {0, 1}), "the slow node to be up and out of sync")
        disk.set(0)
        eventually(lambda: in_sync(first, {0, 1, 2}), "the slow node to catch up")
        self.assertEqual(eventually(lambda: slow.payloads("kafka/t"), "a read"), eventually(lambda: first.payloads("kafka/t"), "a read"))


if __name__ == "__main__":
    main()
