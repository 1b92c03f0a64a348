# SPDX-License-Identifier: Apache-2.0
import json
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector

RELEASED = Path(__file__).resolve().parents[2] / "compat/c36166b"


class Membership(ClusterTest):
    def unpack_released(self, node):
        """Gives the node a standalone data directory of release 0.1, which has feature level 1."""
        subprocess.run(["tar", "-x", "--no-same-owner", "-f", RELEASED / "data-killed.tar.xz", "-C", node.root, "data"], check=True)

    def form_at_level_one(self):
        self.unpack_released(self.nodes[0])
        self.grow_from(self.nodes[0])

    def test_a_new_cluster_has_the_newest_feature_level_without_its_last_member(self):
        n1, n2, n3 = self.nodes
        self.cluster.configure()
        for node in self.nodes:
            node.cli("cluster", "init")
        for node in n1, n2, n3:
            node.start()
            if node is not n1:
                eventually(lambda node=node: node.get("cluster")["feature_level"] == 6, "the feature level")
                self.assertEqual((node.data / "member").read_bytes()[:4], bytes([2, 0, 6, 0]))

    def test_feature_level_of_a_standalone_node_reaches_the_grown_cluster(self):
        first = self.nodes[0]
        self.unpack_released(first)
        first.start()
        eventually(lambda: first.get("topics"), "the start")
        self.assertIn("now 6", first.cli("cluster", "upgrade", "--yes"))
        first.stop()
        self.cluster.configure()
        first.cli("cluster", "grow")
        for node in self.nodes[1:]:
            shutil.copytree(first.data, node.data)
            node.cli("cluster", "grow")
        self.cluster.start()
        for node in self.nodes:
            self.assertEqual(node.get("cluster")["feature_level"], 6)
            self.assertEqual((node.data / "member").read_bytes()[:4], bytes([2, 0, 6, 0]))

    def test_concurrent_retention_changes_all_take_effect_at_level_one(self):
        n1 = self.nodes[0]
        self.form_at_level_one()
        n1.create_topic("s/kept")

        def change(node, field, value):
            eventually(lambda: node.post("topics/s/kept/retention", **{field: value}), "the change")
        for n in range(1, 21):
            wanted = {"retention_bytes": n, "retention_age_ms": n * 1000, "hard_bytes": n << 32}
            with ThreadPoolExecutor(len(wanted)) as pool:
                list(pool.map(change, self.nodes, wanted, wanted.values()))
            change(n1, "wait_for_consumers", n % 2 == 0)  # n1 has now applied the other changes
            retention = n1.get("topics/s/kept")["options"]["retention"]
            self.assertEqual([retention[name] for name in ("bytes", "age_ms", "hard_bytes")], list(wanted.values()))
        self.assertIn("needs feature level 2", n1.cli("topic", "configure", "s/kept", "--compression", "zstd", code=1))

    def test_feature_level_needs_every_member(self):
        n1, _, n3 = self.nodes
        self.form_at_level_one()
        n3.kill()
        eventually(lambda: n1.get("cluster")["members"][2]["supported_feature_level"] is None, "the loss of n3")
        self.assertIn("node 'n3' is unreachable", n1.cli("cluster", "upgrade", "--yes", code=1))
        self.assertEqual((n1.data / "member").read_bytes()[:2], bytes([1, 0]))

    def test_unfinished_upgrade_is_reported_until_it_is_repeated(self):
        n1, _, n3 = self.nodes
        self.form_at_level_one()
        obstacle = n3.data / "member.staging"
        obstacle.mkdir()
        refusal = n1.cli("cluster", "upgrade", "--yes", code=1)
        self.assertIn("node 'n3' has not stored the level", refusal)
        self.assertIn("the upgrade is unfinished", refusal)
        eventually(lambda: "level 6 is unfinished" in str(n1.get("cluster")["problems"]), "the problem")
        self.assertEqual(n1.get("cluster")["feature_level"], 1)
        obstacle.rmdir()
        eventually(lambda: n1.post("cluster/upgrade"), "the upgrade")
        self.cluster.await_health()
        self.assertEqual(n3.get("cluster")["feature_level"], 6)

    def grow_from(self, first):
        self.cluster.configure()
        first.cli("cluster", "grow")
        for node in self.nodes:
            if node is not first:
                shutil.rmtree(node.data, ignore_errors=True)
                shutil.copytree(first.data, node.data)
                shutil.copytree(first.root / "connectors.d", node.root / "connectors.d", dirs_exist_ok=True)
                node.cli("cluster", "grow")
        self.cluster.start()

    def test_a_directory_that_does_not_match_the_configuration_is_refused(self):
        n1 = self.nodes[0]
        self.cluster.configure()
        self.assertIn("sluice cluster init", n1.cli("run", code=1))
        n1.cli("cluster", "init")
        self.assertIn("already initialized", n1.cli("cluster", "init", code=1))
        n1.configure(self.nodes[::-1])
        self.assertIn("n3, n2, n1", n1.cli("run", code=1))
        n1.configure([])
        self.assertIn("Restore the [cluster] table", n1.cli("run", code=1))

    def test_a_restored_or_reinitialized_directory_is_refused_until_replaced(self):
        self.cluster.form()
        n1, _, n3 = self.nodes
        n1.create_topic("s/t")
        n3.stop()
        shutil.copytree(n3.data, n3.root / "copy")
        self.cluster.start()
        n3.produce("s/t", ["after the copy"])
        n3.stop()
        for restore in (lambda: shutil.copytree(n3.root / "copy", n3.data, dirs_exist_ok=True), lambda: n3.cli("cluster", "init")):
            n3.wipe()
            restore()
            self.assertIn("node.stale_directory", n3.cli("run", code=6))
            self.assertIn("sluice cluster replace", n3.cli("run", code=1))
        self.assertIn("Nothing was changed", n3.cli("cluster", "replace", code=1))
        n3.cli("cluster", "replace", "--yes")
        self.cluster.start()
        n1.kill()
        n3.produce("s/t", ["after the replacement"])
        self.assert_everywhere("s/t", ["after the copy", "after the replacement"])

    def test_a_member_that_lost_its_logs_does_not_start(self):
        self.cluster.form()
        n1 = self.nodes[0]
        n1.stop()
        shutil.rmtree(n1.data / "groups")
        (n1.data / "states").unlink()
        self.assertIn("node.stale_directory", n1.cli("run", code=1))

    def test_a_connector_runs_after_recovery_from_an_older_catalog(self):
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t"))
        self.cluster.form()
        owner = self.cluster.owner("drain")
        survivor = self.cluster.others(owner)[0]
        eventually(lambda: owner.get("connectors/drain")["state"] == "running" and survivor.get("topics"), "the sink")
        survivor.stop()
        shutil.copytree(survivor.data / "groups/0-0", survivor.root / "catalog")
        self.cluster.start()
        owner.stop()
        survivor.produce("s/t", ["before"])
        eventually(lambda: survivor.delivered("drain") == 1 and survivor.payloads("s/t"), "the new owner")
        self.cluster.stop()
        shutil.rmtree(survivor.data / "groups/0-0")
        shutil.copytree(survivor.root / "catalog", survivor.data / "groups/0-0")
        self.assertNotIn("incomplete", survivor.cli("cluster", "recover", "--accept-loss"))
        self.grow_from(survivor)
        survivor.produce("s/t", ["after"])
        eventually(lambda: survivor.delivered("drain") == 2, "the delivery after recovery")

    def test_a_released_data_directory_grows_to_three_and_five_nodes(self):
        n1 = self.nodes[0]
        subprocess.run(["tar", "-x", "--no-same-owner", "-f", RELEASED / "data-killed.tar.xz", "-C", n1.root], check=True)
        expected = [json.loads(line) for line in (n1.root / "expected.ndjson").read_text().splitlines()]

        def check(node):
            eventually(lambda: node.delivered("drain") == len(expected), "the sink's offsets")
            eventually(lambda: node.get("connectors/idle")["state"] == "paused", "the paused sink")
            eventually(lambda: node.get("connectors/generate")["state"] == "running", "the source")
            self.assertEqual([json.loads(line) for line in node.cli("consume", "s/t").splitlines()], expected)
            self.assertTrue(eventually(lambda: node.get("connectors/drain/audit"), "the audit")["consistent"])
        self.grow_from(n1)
        check(self.nodes[2])
        self.cluster.stop()
        self.cluster.add(2)
        self.cluster.configure()
        for index, node in enumerate(self.nodes):
            node.cli("cluster", "grow" if index < 3 else "join")
        self.cluster.start()
        n1.kill()
        self.nodes[1].kill()
        check(self.nodes[4])

    def test_a_log_that_was_trimmed_before_growing_can_rebuild_a_node(self):
        n1, n2, n3 = self.nodes
        n1.deploy("drain", connector("drain", "null_sink", "s/t"))
        n1.start()
        eventually(lambda: n1.get("connectors/drain")["state"] == "running", "the sink")
        n1.produce("s/t", ["trimmed"])
        eventually(lambda: n1.delivered("drain") == 1, "the first delivery")
        segments = set(n1.data.glob("groups/*/*.log"))
        n1.post("topics/s/t/purge")
        n1.produce("s/t", ["kept"])
        eventually(lambda: n1.delivered("drain") == 2 and segments - set(n1.data.glob("groups/*/*.log")), "the removal of a segment")
        n1.stop()
        self.grow_from(n1)
        n3.kill()
        n3.wipe()
        n3.cli("cluster", "join")
        self.cluster.start()
        self.assert_everywhere("s/t", ["kept"])

        # Recovery from the rebuilt node shows that it has the sink's offsets too.
        n3.stop()
        self.cluster.kill_all()
        self.assertIn("Nothing was changed", n3.cli("cluster", "recover", code=1))
        n3.cli("cluster", "recover", "--accept-loss")
        self.grow_from(n3)
        self.assertEqual(n2.produce("s/t", ["recovered"]), 2)
        eventually(lambda: n2.delivered("drain") == 3, "the delivery after recovery")
        self.assert_everywhere("s/t", ["kept", "recovered"])


if __name__ == "__main__":
    main()
