# SPDX-License-Identifier: Apache-2.0
"""`sluice status`, `connector acknowledge` and a flush request on a node that does not run the connector."""
import json

from tests.integration.actions.ledger import ledger
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector


def report(node):
    """Empty while the node cannot respond."""
    return json.loads(node.run("status", "--json")[1] or "{}")


class Status(ClusterTest):
    def test_a_flush_request_reaches_the_owner(self):
        n1 = self.nodes[0]
        self.cluster.deploy("out", connector("out", "file_sink", "s/t", 'node = "n2"\nbatching.flush_interval = "1h"',
                                             'path = "../out.txt"\nflush_interval = "1h"'))
        self.cluster.form()
        eventually(lambda: n1.serving(["out"]), "the sink")
        eventually(lambda: n1.produce("s/t", ["a"]) or True, "the append")
        eventually(lambda: n1.status("out")["partitions"][0]["lag_records"], "the unflushed record")
        eventually(lambda: n1.post("connectors/out/flush") and n1.status("out")["partitions"][0]["committed_next"], "the commit")

    def test_one_node_reports_and_acknowledges_for_all(self):
        n1, n2, n3 = self.nodes
        self.cluster.deploy("cdc", ledger("cdc", "source", 'node = "n2"'))
        self.cluster.form()
        eventually(lambda: n1.serving(["cdc"]) and report(n1).get("ok"), "a healthy cluster")
        self.assertRegex(n1.output("status"), r"\nn1 +\w+ +\d\S+ +ok .*\nn2 +\w+ +\d\S+ +ok .*\nn3 +\w+ +\d\S+ +ok ")

        eventually(lambda: n1.post("connectors/cdc/actions/echo", code="ledger.gap", subject="", **{"raise": "rows are missing"}), "the gap")
        self.assertIn("cdc (warning): rows are missing", n3.cli("status", code=1))
        self.assertIn("cdc: acknowledged ledger.gap", n1.cli("connector", "acknowledge", "cdc", "ledger.gap"))
        self.assertEqual(n3.status("cdc")["conditions"], [])

        valid = n3.read("connectors.d/cdc.toml")
        n3.deploy("cdc", "misspelt = 1\n" + valid)
        n3.run("reload", "--local")
        self.assertIn("problem on n3: The configuration of cdc was rejected", n1.cli("status", code=1))
        n3.deploy("cdc", valid)
        n3.cli("reload", "--local")
        eventually(lambda: report(n1).get("ok"), "a healthy cluster")

        n2.kill()
        degraded = eventually(lambda: (found := report(n1)).get("partitions") and found["nodes"][1]["state"] == "unreachable"
                              and found["connectors"]["failing"] and found, "the outage")
        self.assertEqual(degraded["partitions"]["under_replicated"], degraded["partitions"]["total"])
        self.assertIn("Start 'n2'", degraded["connectors"]["need_attention"][0]["hint"])
        self.assertIn("problem on n2: the node is unreachable", n1.cli("status", code=1))
        self.assertIn("pinned to node 'n2'", n1.cli("connector", "acknowledge", "cdc", code=1))

        n3.kill()
        eventually(lambda: not n1.get("cluster")["quorum"], "the loss of the quorum")
        self.assertRegex(n1.cli("status", code=1), r"(?s)partitions +unknown.*this node has no quorum")


if __name__ == "__main__":
    main()
