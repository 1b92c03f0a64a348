# SPDX-License-Identifier: Apache-2.0
import re
import socket

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main


class Replication(ClusterTest):
    def test_records_survive_the_death_of_each_node(self):
        self.cluster.form()
        self.nodes[1].create_topic("s/t")
        expected = []
        for victim in self.nodes:
            victim.kill()
            writer, reader = self.cluster.others(victim)
            expected.append("without " + victim.name)
            writer.cli("produce", "s/t", "--lines", stdin=expected[-1] + "\n")
            self.assertEqual(reader.payloads("s/t"), expected)
            self.cluster.start()
        self.cluster.kill_all()
        self.nodes[0].start()
        eventually(lambda: self.nodes[0].get("cluster"), "the first node")
        self.assertEqual(len(list(self.cluster.runtime_dir.iterdir())), 3, "a node removed the watermark of another")
        self.cluster.start()
        self.assert_everywhere("s/t", expected)

    def test_a_write_without_quorum_fails_and_says_why(self):
        self.cluster.form()
        n1, n2, n3 = self.nodes
        n1.create_topic("s/t")
        n1.produce("s/t", ["kept"])
        self.assert_everywhere("s/t", ["kept"])
        n2.kill()
        n3.kill()
        eventually(lambda: not n1.get("cluster")["quorum"], "the loss of quorum")
        self.assertIn("cannot reach n2, n3", n1.cli("produce", "s/t", "--lines", stdin="refused\n", code=1))
        self.assertIn("no quorum", n1.cli("cluster", "status", code=1))
        self.assertIn("no quorum", n1.cli("consume", "s/t", code=1))
        self.cluster.start()
        n1.produce("s/t", ["later"])
        self.assert_everywhere("s/t", ["kept", "later"])

    def test_a_replica_that_learns_of_a_partition_after_more_elections_joins_as_a_backup(self):
        self.cluster.form()
        n1, n2, late = self.nodes
        late.kill()
        n1.create_topic("s/t", partitions=3)
        for partition in range(3):
            n1.produce("s/t", [f"p{partition}"], partition)
        for _ in range(2):
            primary = self.cluster.primary("catalog")
            view = self.cluster.replicas("catalog")[primary.name]["view"]
            primary.kill()
            primary.start()
            eventually(lambda view=view: any(it["state"] == "primary" and it["view"] > view for it in self.cluster.replicas("catalog").values()),
                     "a catalog election")
        self.cluster.start()
        eventually(lambda: self.cluster.replicas("s/t/0")[late.name]["state"] == "backup", "the late backup")
        # Partition 1 began in a view whose primary is the late node. Its empty log must not win.
        for node in (n1, n2, late):
            self.assertEqual([node.payloads("s/t", partition) for partition in range(3)], [["p0"], ["p1"], ["p2"]])

    def test_a_replica_that_missed_deleted_records_installs_a_checkpoint(self):
        self.cluster.form()
        n1, n2, n3 = self.nodes
        n1.create_topic("s/t")
        n1.create_topic("s/deleted")
        n1.produce("s/t", ["old"])
        self.assert_everywhere("s/t", ["old"])
        n3.kill()
        n1.produce("s/t", ["missed"])
        eventually(lambda: n1.post("topics/s/t/purge"), "the purge")
        n2.cli("topic", "delete", "s/deleted", "--yes")
        n2.produce("s/t", ["new"])
        eventually(lambda: all(list(node.data.glob("groups/*/*.offered")) for node in (n1, n2)), "the removal of the first segment")
        self.cluster.start()
        self.assert_everywhere("s/t", ["new"])
        eventually(lambda: len(list(n3.data.glob("groups/*"))) == 2, "the removal of the deleted topic")
        n1.kill()
        self.assertEqual(n3.produce("s/t", ["last"]), 3)

    def test_primaries_are_balanced_and_idle_groups_sleep(self):
        self.cluster.form()
        n1, n2, _ = self.nodes
        n1.create_topic("s/t", partitions=8)

        def settled():
            return all(member["primaries"] == 3 and all(it["idle"] for it in member["replicas"].values())
                       for member in n1.get("cluster")["members"])
        eventually(settled, "three idle primaries on each node")
        n2.stop()
        eventually(lambda: sum(member["primaries"] for member in n1.get("cluster")["members"]) == 9, "the handover")
        self.cluster.start()
        eventually(settled, "the return of the primaries")
        for name in ("socket_reads", "inbound_frames"):
            self.assertRegex(n1.request("GET", "/metrics"), rf'sluice_replica_{name}_total{{peer="n2"}} [1-9]')

    def test_strangers_are_refused_without_effect(self):
        self.cluster.form()
        n1, _, n3 = self.nodes
        n1.create_topic("s/t")
        n3.stop()
        for settings, code in (({"secret": "not the right secret"}, "bus.auth_failed"), ({"cluster": "other"}, "bus.wrong_cluster")):
            n3.wipe()
            n3.configure(self.nodes, **settings)
            n3.cli("cluster", "init")
            n3.start()
            eventually(lambda code=code: code in n1.log() and code in n3.log(), code)
            n3.kill()
        host, port = n1.address.split(":")
        seen = len(n1.log())
        with socket.create_connection((host, int(port))) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\n" + b"\xff" * 4096)
            eventually(lambda: re.search(r"bus\.(handshake_failed|bad_frame)", n1.log()[seen:]), "the refusal of garbage")
        n1.produce("s/t", ["only"])
        self.assert_everywhere("s/t", ["only"])


if __name__ == "__main__":
    main()
