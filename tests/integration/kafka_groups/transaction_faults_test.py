# SPDX-License-Identifier: Apache-2.0
"""Kafka transactions through the loss of a coordinator, and through a cluster's backup and restore."""
import itertools
import threading
import unittest

from tests.integration.kafka_groups.clients import Connection
from tests.integration.kafka_groups.transacting import Writer, committed_values, consumer, read_to_end
from tests.support.cluster import Node, eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address

TOPIC, PARTITIONS = "shop.orders", range(3)


def address_of(node):
    return "{}:{}".format(*kafka_address(node))


class Faults(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.cluster.form()
        self.cluster.nodes[0].create_topic("shop/orders", partitions=len(PARTITIONS))
        self.servers = self.cluster.bootstrap()

    def coordinator(self, asked=None):
        def found():
            with Connection(address_of(asked or self.cluster.nodes[0])) as wire:
                address = wire.coordinator()
            return next((node for node in self.cluster.nodes if address_of(node) == address), None)
        return eventually(found, "a coordinator")

    def test_open_transactions_outlive_their_coordinator(self):
        kept = Writer(self.servers, "kept").begin(TOPIC, "a", PARTITIONS)
        dropped = Writer(self.servers, "dropped").begin(TOPIC, "X", PARTITIONS)
        self.coordinator().kill()
        kept.commit()
        dropped.abort()
        for partition in PARTITIONS:
            self.assertEqual(read_to_end(self.servers, TOPIC, partition), ({0: "a"}, 4))

    def test_a_new_coordinator_closes_idle_connections_before_a_producer_needs_them(self):
        Writer(self.servers, "t")
        previous = self.coordinator()
        idle = {node: self.enterContext(Connection(address_of(node))) for node in self.cluster.nodes if node is not previous}
        previous.kill()
        elected = eventually(lambda: idle.get(self.coordinator(next(iter(idle)))), "a new coordinator")
        self.assertTrue(elected.wire.is_closed())

    def test_a_backup_under_load_holds_whole_transactions_with_their_offsets(self):
        done, commits = threading.Event(), []
        writer, group = Writer(self.servers, "counter"), consumer(self.servers, group="billing")
        self.addCleanup(group.close)

        def count():
            for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count(1)):
                writer.begin(TOPIC, [str(number)], PARTITIONS).add_offset(group, TOPIC, number).commit()
                commits.append(number)
        thread = threading.Thread(target=count)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(done.set)
        eventually(lambda: commits, "a commit")
        Writer(self.servers, "open").begin(TOPIC, "X", PARTITIONS)
        backups = {}
        for node in self.cluster.nodes:
            backups[node.root / "backup"] = commits[-1]
            node.cli("backup", node.root / "backup")
        done.set()
        thread.join()
        self.cluster.kill_all()

        servers = address_of(self.cluster.nodes[0])
        for backup, acknowledged in backups.items():
            node = Node(BUILD, backup.with_suffix(".restored"), "")
            node.write("sluice.toml", node.read("sluice.toml") + f'[kafka_api]\naddress = "{servers}"\n')
            node.cli("restore", backup)
            node.start()
            self.addCleanup(lambda node=node: node.running() and node.kill())
            for partition in PARTITIONS:
                eventually(lambda node=node, partition=partition: node.produce("shop/orders", ["new"], partition), "a write")
                eventually(lambda node=node, partition=partition: "new" in node.payloads("shop/orders", partition), "the end of all transactions")
            offset = node.get("groups/billing")["partitions"][0]["committed_offset"]
            self.assertGreaterEqual(offset, acknowledged)
            for partition in PARTITIONS:
                self.assertEqual(committed_values(servers, TOPIC, partition), [*map(str, range(1, offset + 1)), "new"])
            node.stop()


if __name__ == "__main__":
    main()
