# SPDX-License-Identifier: Apache-2.0
"""Stored connectors on three nodes."""
from tests.support.cluster import ApiError, ClusterTest, connector, main, wait_for
from tests.integration.definitions.definitions_fixture import definition, put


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
        wait_for(lambda: put(first, definition("moving", topic="t")), "the write")
        wait_for(lambda: put(second, definition("each", topic="t", top={"node": "*"})), "the write")
        self.assertEqual(wait_for(lambda: third.get("definitions/moving"), "the read")["version"], 1)
        first.produce("s/t", ["1"])
        wait_for(lambda: all(first.delivered(key) == 1 for key in ("moving", "each_n1", "each_n2", "each_n3")), "delivery")
        with self.assertRaisesRegex(ApiError, "^409 .*instance of connector 'each'"):
            put(second, definition("each_n1"))

        owner = self.cluster.owner("moving")
        owner.kill()
        survivor = self.cluster.others(owner)[0]
        wait_for(lambda: put(survivor, definition("moving", topic="t", top={"stall_after": "1m"})), "the update")
        survivor.produce("s/t", ["2"])
        wait_for(lambda: survivor.delivered("moving") == 2, "the failover")
        self.cluster.start()
        wait_for(lambda: owner.delivered("each_" + owner.name) == 2, "the restarted instance")
        self.assertEqual(owner.get("definitions/moving")["version"], 2)
        self.assertIn("assigned to this node", str(owner.get("connectors/moving/logs")))
        for key in ("moving", "each"):
            owner.request("DELETE", "/api/v1/definitions/" + key, "{}")
        wait_for(lambda: [row["key"] for row in survivor.get("connectors")["connectors"]] == ["filed"], "the deletion")


if __name__ == "__main__":
    main()
