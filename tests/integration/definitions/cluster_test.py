# SPDX-License-Identifier: Apache-2.0
"""Stored connectors on three nodes."""
from tests.integration.definitions.definitions_fixture import definition, put
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError


class StoredConnectors(ClusterTest):
    def test_a_definition_replicates_fails_over_and_reaches_a_restarted_node(self):
        first, second, third = self.nodes
        third.deploy("filed", connector("filed", "null_sink", "s/t"))
        self.cluster.form()
        self.cluster.owner("filed")
        first.create_topic("s/t")
        with self.assertRaisesRegex(ApiError, "^409 .*file on node 'n3'"):
            put(first, definition("filed"))
        # An election can fail a write, and repeating it adds no version.
        eventually(lambda: put(first, definition("moving", topic="t")), "the write")
        eventually(lambda: put(second, definition("each", topic="t", top={"node": "*"})), "the write")
        self.assertEqual(eventually(lambda: third.get("definitions/moving"), "the read")["version"], 1)
        first.produce("s/t", ["1"])
        eventually(lambda: all(first.delivered(key) == 1 for key in ("moving", "each_n1", "each_n2", "each_n3")), "delivery")
        with self.assertRaisesRegex(ApiError, "^409 .*instance of connector 'each'"):
            put(second, definition("each_n1"))

        owner = self.cluster.owner("moving")
        owner.kill()
        survivor = self.cluster.others(owner)[0]
        eventually(lambda: put(survivor, definition("moving", topic="t", top={"stall_after": "1m"})), "the update")
        survivor.produce("s/t", ["2"])
        eventually(lambda: survivor.delivered("moving") == 2, "the failover")
        self.cluster.start()
        eventually(lambda: owner.delivered("each_" + owner.name) == 2, "the restarted instance")
        self.assertEqual(owner.get("definitions/moving")["version"], 2)
        self.assertIn("assigned to this node", str(owner.get("connectors/moving/logs")))
        for key in ("moving", "each"):
            owner.request("DELETE", "/api/v1/definitions/" + key, "{}")
        eventually(lambda: [row["key"] for row in survivor.get("connectors")["connectors"]] == ["filed"], "the deletion")


if __name__ == "__main__":
    main()
