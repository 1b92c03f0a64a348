# SPDX-License-Identifier: Apache-2.0
"""A node that is cut off, frozen, restarted or rebuilt gives a correct response or none, and /ready says whether it can serve."""
import json
import signal
from concurrent.futures import ThreadPoolExecutor

from tests.support.cluster import ClusterTest, eventually
from tests.support.cluster_links import Links
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError
from tests.support.history import append_numbered, is_final_refusal


class Confirmation(ClusterTest):
    def form(self, partitions=1):
        self.links = Links(self.cluster)
        self.addCleanup(self.links.close)
        for node in self.nodes:
            node.cli("cluster", "init")
        self.cluster.start()
        self.nodes[0].create_topic("s/t", partitions=partitions)

    def served(self, request):
        """Repeats the request while the node is unavailable, and returns its first result. Fails at a refusal."""
        def attempt():
            try:
                return [request()]
            except ApiError as error:
                self.assertFalse(is_final_refusal(error), error)
                raise
        return eventually(attempt, "a response")[0]

    def assert_unavailable(self, node, path, code="node.no_quorum"):
        with self.assertRaises(ApiError) as caught:
            node.request("GET", path)
        self.assertEqual(caught.exception.code, code)
        return str(caught.exception)

    def await_unready(self, node, reason):
        def refused():
            status, _, body = node.http("GET", "/ready")
            return status == 503 and reason in json.loads(body).get("reason", "")
        eventually(refused, f"{node.name} to be unready with {reason!r}")

    def test_a_cut_off_primary_gives_no_final_answer(self):
        self.form()
        self.served(lambda: append_numbered(self.nodes[0], "s/t", 0, 1))
        old = self.cluster.primary("s/t/0")
        other, third = self.cluster.others(old)
        self.links.cut(old)
        self.served(lambda: append_numbered(other, "s/t", 0, 2))
        other.create_topic("s/new")
        for path in "topics/s/t/records", "topics/s/t/records?offset=2", "topics/s/new", "topics":
            self.assert_unavailable(old, path)
        self.await_unready(old, "fewer than 2 of 3 nodes")
        self.assertIn("sluice_build_info", old.request("GET", "/metrics"))
        eventually(lambda: other.is_ready() and third.is_ready(), "the majority to be ready")

        self.links.heal()
        self.assertEqual(self.served(lambda: append_numbered(old, "s/t", 0, 3)), 2)
        self.assertEqual(append_numbered(other, "s/t", 0, 4), 3)
        eventually(old.is_ready, "the returned node to be ready")

    def test_a_frozen_or_restarted_primary_reads_what_was_acknowledged_meanwhile(self):
        self.form()
        for number, frozen in (1, True), (2, False):
            old = self.cluster.primary("s/t/0")
            other = self.cluster.others(old)[0]
            old.process.send_signal(signal.SIGSTOP) if frozen else old.stop()
            self.served(lambda other=other, number=number: append_numbered(other, "s/t", 0, number))
            with ThreadPoolExecutor() as pool:
                whole = pool.submit(self.served, lambda old=old: old.payloads("s/t"))
                end = pool.submit(self.served, lambda old=old, number=number: old.request("GET", f"topics/s/t/records?offset={number}"))
                old.process.send_signal(signal.SIGCONT) if frozen else old.start()
                self.assertEqual(whole.result(), ["1", "2"][:number])
                self.assertEqual(end.result(), "")
            self.cluster.await_health()

    def test_a_cut_off_node_stops_its_connectors(self):
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/other"))
        self.form()
        owner = self.cluster.owner("drain")
        eventually(lambda: owner.serving(["drain"]), "the sink")
        self.links.cut(owner)
        owner.wait_for_log("stopped: this node has no quorum")

    def test_every_node_serves_while_one_link_is_cut(self):
        self.form(partitions=3)
        n1, n2, bridge = self.nodes
        self.links.cut(n1, n2)
        eventually(lambda: "node 'n1' has no link" in str(bridge.get("cluster")["problems"]), "the report of the cut")
        eventually(lambda: bridge.get("cluster")["members"][2]["primaries"] == 4, "the move of all primaries")
        for number, node in enumerate(self.nodes, 1):
            for partition in range(3):
                self.served(lambda node=node, number=number, partition=partition: append_numbered(node, "s/t", partition, number))
                self.assertEqual(self.served(lambda node=node, partition=partition: node.payloads("s/t", partition)), ["1", "2", "3"][:number])
            node.create_topic(f"s/by_{node.name}")
            self.served(lambda node=node: append_numbered(node, f"s/by_{node.name}", 0, 1))
            eventually(node.is_ready, f"{node.name} to be ready")
        self.links.heal()
        self.cluster.await_health()

    def test_readiness_follows_the_quorum_and_the_disks(self):
        n1, n2, n3 = self.nodes
        self.cluster.configure()
        for node in self.nodes:
            node.cli("cluster", "init")
        n1.start()
        self.await_unready(n1, "fewer than 2 of 3 nodes")
        n2.start()
        eventually(lambda: n1.is_ready() and n2.is_ready(), "a ready majority")
        self.cluster.start()
        n1.create_topic("s/t")
        self.served(lambda: append_numbered(n1, "s/t", 0, 1))

        n3.stop()
        n3.configure(self.nodes, secret="not the right secret")
        n3.start()
        eventually(lambda: "bus.auth_failed" in n3.latest_log(), "the refused handshake")
        self.await_unready(n3, "fewer than 2 of 3 nodes")

        # A node with an empty disk reaches a quorum, but cannot copy the data while another node is down.
        n2.kill()
        n3.kill()
        n3.wipe()
        n3.configure(self.nodes)
        n3.cli("cluster", "join")
        n3.start()
        self.await_unready(n3, "catching up")

        n2.wipe()
        n2.cli("cluster", "join")
        n2.start()
        for node in self.nodes:
            self.await_unready(node, "All topics are down")
            self.assertIn("cluster recover", node.cli("cluster", "status", code=1))
            for path in "topics", "topics/s/t/records":
                self.assertIn("cluster recover", self.assert_unavailable(node, path, "node.stands_still"))
        self.assertIn("All topics are down", n1.cli("produce", "s/t", "--lines", stdin="refused\n", code=1))


if __name__ == "__main__":
    main()
