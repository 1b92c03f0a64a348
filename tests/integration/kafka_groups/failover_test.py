# SPDX-License-Identifier: Apache-2.0
"""Consumer groups in a cluster whose coordinator is killed or frozen."""
import signal
import unittest

from kafka.protocol.admin import ListGroupsRequest
from kafka.protocol.commit import OffsetFetchRequest

from tests.integration.kafka_groups.clients import LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR, Member, Connection, poll_until
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address

RETRIABLE = (LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR)


def address_of(node):
    return "{}:{}".format(*kafka_address(node))


class Failover(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.nodes = self.cluster.nodes
        self.cluster.form()
        self.addCleanup(self.cluster.stop)
        self.nodes[0].create_topic("shop/orders", partitions=2)

    def on_coordinator(self, nodes, ask):
        """Repeats `ask(wire)` on the coordinator among `nodes` until its result is true. Returns that node."""
        def asked():
            with Connection(address_of(nodes[0])) as wire:
                address = wire.coordinator()
            for node in nodes:
                if address_of(node) == address:
                    with Connection(address) as wire:
                        return ask(wire) and node
            return None
        return eventually(asked, "a coordinator")

    def check_offset(self, wire, expected):
        offset, error = wire.fetch("manual", "shop.orders")
        if error not in RETRIABLE:
            self.assertEqual((offset, error), (expected, 0))
        return error == 0

    def listed_groups(self, nodes):
        """None if a node refuses."""
        responses = []
        for node in nodes:
            with Connection(address_of(node)) as wire:
                responses.append(wire.call(ListGroupsRequest[0]()))
        return None if any(it.error_code for it in responses) else [name for it in responses for name, _ in it.groups]

    def test_members_and_offsets_outlive_the_coordinator(self):
        servers = self.cluster.bootstrap()
        members = [Member(servers, "billing", "shop.orders", reconnect_backoff_max_ms=200) for _ in range(2)]
        try:
            poll_until(members, lambda: all(len(it.partitions()) == 1 for it in members), "one partition each")
            coordinator = self.on_coordinator(self.nodes, lambda wire: wire.commit("manual", "shop.orders", 7) == 0)
            generations = {eventually(lambda node=node: node.get("groups/billing"), "the group")["generation"] for node in self.nodes}

            before = [(it.rebalances, list(it.revoked)) for it in members]
            coordinator.kill()
            survivors = self.cluster.others(coordinator)
            self.on_coordinator(survivors, lambda wire: self.check_offset(wire, 7))
            for partition in (0, 1):
                eventually(lambda partition=partition: survivors[0].produce("shop/orders", ["a"], partition) is not None, "a write")
            poll_until(members, lambda: all(it.values for it in members), "the records")
            self.assertEqual([it.commit() for it in members], [[], []])
            self.assertEqual([(it.rebalances, it.revoked) for it in members], before)
            for node in survivors:
                group = node.get("groups/billing")
                self.assertEqual((group["state"], {group["generation"]}, group["unknown_lag_partitions"]), ("Stable", generations, 0))
            self.assertEqual(self.listed_groups(survivors), ["billing", "manual"])
        finally:
            for member in members:
                member.close()

    def test_a_deposed_coordinator_serves_no_stale_offset(self):
        frozen = self.on_coordinator(self.nodes, lambda wire: wire.commit("manual", "shop.orders", 1) == 0)
        with Connection(address_of(frozen)) as stale:
            self.check_offset(stale, 1)
            frozen.process.send_signal(signal.SIGSTOP)
            try:
                self.on_coordinator(self.cluster.others(frozen), lambda wire: wire.commit("manual", "shop.orders", 2) == 0)
                stale.send(OffsetFetchRequest[1]("manual", [("shop.orders", [0])]))
            finally:
                frozen.process.send_signal(signal.SIGCONT)
            try:
                _, offset, _, error = stale.receive().topics[0][1][0]
                self.assertIn((offset, error), [(2, 0), *((-1, code) for code in RETRIABLE)])
            except ConnectionError:
                pass  # a node that cannot read the catalog closes the connection
        for node in self.nodes:
            eventually(lambda node=node: node.post("groups/manual/reset", to="earliest"), f"a reset through {node.name}")
        self.on_coordinator(self.nodes, lambda wire: self.check_offset(wire, 0))


if __name__ == "__main__":
    main()
