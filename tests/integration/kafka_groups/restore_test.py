# SPDX-License-Identifier: Apache-2.0
"""A consumer whose position is ahead of a restored log receives every new record."""
import shutil
import unittest

from tests.integration.kafka_groups.clients import Member, poll_until
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.kafka_listener import KafkaCluster, kafka_address, kcat


class Restore(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.addCleanup(self.cluster.remove)
        self.node = self.cluster.nodes[0]
        self.servers = "{}:{}".format(*kafka_address(self.node))

    def start_alone(self):
        self.node.configure([])
        self.node.write("sluice.toml", self.node.read("sluice.toml") + f'[kafka_api]\naddress = "{self.servers}"\n')
        self.node.start()
        self.node.create_topic("shop/orders")

    def read_from(self, offset):
        return kcat(self.servers, "-C", "-e", "-t", "shop.orders", "-o", str(offset)).split()

    def test_a_running_consumer_outlives_two_restores_and_a_rollback(self):
        node = self.node
        node.deploy("drain", connector("drain", "null_sink", "shop/orders"))
        self.start_alone()
        member = Member(self.servers, "billing", "shop.orders", reconnect_backoff_max_ms=200)
        self.addCleanup(member.close)
        node.produce("shop/orders", ["kept"])
        poll_until([member], lambda: member.values, "the first record")
        self.assertEqual(member.commit(), [])
        node.cli("backup", node.root / "backup")
        node.stop()
        shutil.copytree(node.data, node.root / "snapshot")
        self.start_alone()
        position = node.produce("shop/orders", ["lost"] * 2) + 2
        poll_until([member], lambda: member.values.count("lost") == 2, "the records after the backup")
        for turn, source in enumerate([node.root / "backup", node.root / "backup", "--in-place"]):
            node.stop()
            shutil.rmtree(node.data)
            if source == "--in-place":
                shutil.copytree(node.root / "snapshot", node.data)
            self.assertIn("after a gap", node.cli("restore", source))
            self.start_alone()
            new = [f"{turn}-{i}" for i in range(4)]
            first = node.produce("shop/orders", new)
            self.assertEqual(self.read_from(position), new)
            self.assertEqual(self.read_from("beginning"), ["kept", *new])
            poll_until([member], lambda new=new: member.values[-4:] == new, "the new records")
            self.assertEqual(eventually(lambda: node.get("groups/billing"), "the group")["lag_records"], 4)
            eventually(lambda: node.delivered("drain") == 5, "the sink")
            position = first + 4
        self.assertTrue(node.get("connectors/drain/audit")["consistent"])

    def test_an_interrupted_restore_does_not_start_and_retention_keeps_the_gap(self):
        node = self.node
        self.start_alone()
        node.produce("shop/orders", ["expiring"])
        node.post("groups/billing/reset", topic="shop/orders", to="latest")
        node.stop()
        (node.data / "gaps.pending").touch()
        self.assertIn("Finish it with `sluice restore --in-place`", node.output("run"))
        for _ in range(2):
            node.cli("restore", "--in-place")
        self.start_alone()
        node.cli("topic", "retention", "shop/orders", "--age", "1s")
        eventually(lambda: not any(b"expiring" in path.read_bytes() for path in node.data.glob("groups/*/*.log")), "retention")
        self.assertEqual(node.get("topics/shop/orders")["partitions"][0]["first_offset"], 1)
        group = eventually(lambda: node.get("groups/billing"), "the group")
        self.assertEqual((group["lag_records"], group["expired_records"]), (0, 0))

    def restore_with_an_offline_partition(self):
        """Returns the partition's directory."""
        node = self.node
        self.start_alone()
        for payload in "kept", "damaged", "later":
            node.produce("shop/orders", [payload])
        node.stop()
        segment = next(path for path in node.data.glob("groups/*/*.log") if b"damaged" in path.read_bytes())
        segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
        for words in [], ["--json"]:
            self.assertIn(f"{segment.parent} (topic shop/orders)", node.cli("restore", "--in-place", *words, code=1))
        return segment.parent

    def test_a_restore_is_incomplete_until_an_offline_partition_has_its_gap(self):
        node = self.node
        node.cli("log", "repair", self.restore_with_an_offline_partition(), "--yes")
        self.assertIn("Finish it with `sluice restore --in-place`", node.output("run"))
        node.cli("restore", "--in-place")
        self.start_alone()
        node.produce("shop/orders", ["new"])
        self.assertEqual(self.read_from(1 << 40), ["new"])

    def test_a_restore_finishes_after_the_offline_topic_is_deleted(self):
        node = self.node
        self.restore_with_an_offline_partition()
        with_listener = node.read("sluice.toml")
        node.configure([])
        node.start()
        eventually(lambda: node.run("topic", "delete", "shop/orders", "--yes")[0] == 0, "the deletion")
        node.stop()
        node.write("sluice.toml", with_listener)
        self.assertIn("after a gap", node.cli("restore", "--in-place"))
        self.start_alone()

    def test_the_gap_does_not_excuse_a_destination_that_lost_records(self):
        node, out = self.node, self.node.root / "out"
        out.mkdir()
        node.deploy("copy", connector("copy", "file_sink", "shop/orders", config=f'path = "{out}/orders"'))
        for count in 1, 2, 3:
            self.start_alone()
            node.produce("shop/orders", ["a"])
            eventually(lambda count=count: node.delivered("copy") == count, "the record")
            node.post("topics/shop/orders/purge")
            node.stop()
            shutil.copytree(out, f"{out}{count}")
            if count == 1:
                node.cli("restore", "--in-place")
        shutil.copytree(f"{out}2", out, dirs_exist_ok=True)
        self.start_alone()
        self.assertEqual(eventually(lambda: node.status("copy")["last_error"], "an error")["code"], "pipeline.position_went_back")

    def test_a_recovered_member_reuses_no_offset_of_the_lost_ones(self):
        self.cluster.form()
        self.node.create_topic("shop/orders")
        eventually(lambda: self.node.payloads("shop/orders") == [], "the partition")
        self.node.stop()
        position = eventually(lambda: self.cluster.nodes[1].produce("shop/orders", ["lost"]) + 1, "a write")
        self.cluster.kill_all()
        self.assertIn("after a gap", self.node.cli("cluster", "recover", "--accept-loss"))
        self.start_alone()
        self.node.produce("shop/orders", ["a", "b", "c"])
        self.assertEqual(self.read_from(position), ["a", "b", "c"])


if __name__ == "__main__":
    main()
