# SPDX-License-Identifier: Apache-2.0
import signal

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.quiet_server import QuietHandler, QuietServer


class Connectors(ClusterTest):
    def await_progress(self, node):
        delivered = eventually(lambda: node.delivered("drain"), "deliveries")
        eventually(lambda: node.delivered("drain") > delivered + 50, "more deliveries")

    def test_a_job_moves_without_loss_or_duplicates(self):
        self.cluster.deploy("gen", connector("gen", "random_source", "s/gen", config="rate = 50"))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
        self.cluster.form()
        for fault in ("kill", "freeze", "stop"):
            owner = self.cluster.owner("gen")
            survivor = self.cluster.others(owner)[0]
            self.await_progress(survivor)
            if fault == "freeze":
                owner.process.send_signal(signal.SIGSTOP)
            else:
                getattr(owner, fault)()
            eventually(lambda survivor=survivor, owner=owner: survivor.get("connectors/gen")["node"] != owner.name, "the failover")
            self.await_progress(survivor)
            if fault == "freeze":
                owner.process.send_signal(signal.SIGCONT)
            self.cluster.start()
        other = self.cluster.others(self.cluster.owner("gen"))[0]
        self.assertIn("gen", other.cli("topic", "delete", "s/gen", "--yes", code=1))
        eventually(lambda: other.get("connectors/gen")["state"] == "paused" or not other.post("connectors/gen/pause"), "the pause")
        eventually(lambda: other.delivered("drain") == len(other.payloads("s/gen")), "the last deliveries")
        self.assert_everywhere("s/gen", self.cluster.generated(len(other.payloads("s/gen"))))
        self.assertTrue(other.get("connectors/drain/audit")["consistent"])

    def test_node_local_connectors_stay_on_their_nodes(self):
        n1, n2, _ = self.nodes
        self.cluster.configure()
        n1.deploy("logs", connector("logs", "file_source", "s/t", config='paths = ["../in.log"]'))
        self.assertIn("node", n1.cli("check", code=5))
        self.cluster.deploy("logs", connector("logs", "file_source", "s/t", 'node = "*"', 'paths = ["../in.log"]'))
        self.cluster.deploy("out", connector("out", "file_sink", "s/t", 'node = "n2"', 'path = "../out.ndjson"'))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t"))
        for node in self.nodes:
            (node.root / "in.log").write_text(node.name + "\n")
        self.cluster.form()
        eventually(lambda: n1.delivered("out") == 3, "a line of each node")
        n2.kill()
        n1.produce("s/t", ["meanwhile"])
        eventually(lambda: n1.delivered("drain") == 4, "the movable sink")
        self.assertIn("pinned to node 'n2', which is unreachable", n1.cli("connector", "status", "out", code=1))
        owners = {row["key"]: row["node"] for row in n1.get("connectors")["connectors"] if row["key"] != "drain"}
        self.assertEqual(owners, {"logs_n1": "n1", "logs_n2": "n2", "logs_n3": "n3", "out": "n2"})
        self.cluster.start()
        eventually(lambda: n1.delivered("out") == 4, "the pinned sink")
        self.assertEqual(sorted(n1.payloads("s/t")), ["meanwhile", "n1", "n2", "n3"])
        self.assertEqual([(path.parent.name, len(path.read_text().splitlines())) for path in self.cluster.root.glob("*/out.ndjson")], [("n2", 4)])

    def test_different_files_conflict_and_removed_files_end_the_connector(self):
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t"))
        self.cluster.form()
        owner = self.cluster.owner("drain")
        other = self.cluster.others(owner)[0]
        other.deploy("drain", connector("drain", "null_sink", "s/other"))
        self.assertIn("changed", other.cli("reload"))
        self.assertIn(f"'{other.name}'", eventually(lambda: owner.get("cluster")["problems"], "the conflict")[0])
        for node in self.nodes:
            (node.root / "connectors.d/drain.toml").unlink()
            node.cli("reload")
        eventually(lambda: other.get("connectors")["connectors"] == [], "the removal")

    def test_standby_nodes_take_a_rotated_secret_when_the_owner_does(self):
        accepted = ["Bearer first-token-111"]

        class Receiver(QuietHandler):
            def do_HEAD(self):
                self.answer(200)

            def do_POST(self):
                self.read_body()
                self.answer(200 if self.headers["Authorization"] in accepted else 401)

        server = QuietServer(Receiver)
        self.addCleanup(server.stop)
        for node in self.nodes:
            node.write("token", "first-token-111")
            node.deploy("out", connector("out", "http_sink", "s/t", config=f'url = "{server.url}"\ntoken = "${{file:{node.root}/token}}"'))
        self.cluster.form()
        owner = self.cluster.owner("out")
        eventually(lambda: owner.serving(["out"]), "the sink, which creates its topic")
        owner.produce("s/t", ["{}"])
        eventually(lambda: owner.delivered("out") == 1, "the first delivery")
        accepted[:] = ["Bearer second-token-222"]
        for node in self.nodes:
            node.write("token", "second-token-222")
        owner.produce("s/t", ["{}"])
        eventually(lambda: owner.delivered("out") == 2, "the delivery with the new secret")
        eventually(lambda: all("connector out changed" in node.log() for node in self.nodes), "the standby nodes")
        eventually(lambda: not owner.get("cluster")["problems"], "equal settings")


if __name__ == "__main__":
    main()
