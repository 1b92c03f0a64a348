# SPDX-License-Identifier: Apache-2.0
"""Restores of one shard, for a user with only the role `read`."""
import pymongo

from tests.servers.mongodb.deployments import Backup, Deployment, primary_of, sharded_cluster
from tests.servers.mongodb.restore_test import RESTORED, RestoreCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.waiting import wait_for


class Shards(RestoreCase):
    """The shard `b` gets the orders from 100 on."""

    def setUp(self):
        cluster = self.enterContext(Deployment())
        super().setUp()
        key = self.daemon.root / "members.key"
        key.touch(0o600)
        key.write_text("testonly")
        router = sharded_cluster(cluster, f"--keyFile={key}")
        self.shard_b = cluster.processes[-1]
        router.admin("createUser", "sluice", pwd=PASSWORD, roles=["root"])
        self.db = self.enterContext(pymongo.MongoClient(router.address, username="sluice", password=PASSWORD, w="majority")).shop
        self.admin = self.db.client.admin.command
        self.admin("balancerStop")
        self.admin("enableSharding", "shop", primaryShard="a")
        self.admin("shardCollection", "shop.orders", key={"_id": 1})
        self.admin("split", "shop.orders", middle={"_id": 100})
        self.db.orders.insert_many([{"_id": n} for n in (0, 1, 100, 101)])
        self.add_reader(router.port)

    def move(self, order, shard):
        self.admin("moveChunk", "shop.orders", find={"_id": order}, to=shard, _waitForDelete=True)

    def restart_b(self):
        self.shard_b.stop()
        self.shard_b.start()
        primary_of([self.shard_b])

    def test_a_restore_of_one_is_told_from_its_restart(self):
        targets = self.start_mirror("postgres")
        self.restart_b()
        self.move(100, "b")
        backup = Backup([self.shard_b])
        self.db.orders.delete_one({"_id": 100})
        self.db.orders.delete_one({"_id": 0})
        self.await_equal(targets)
        self.assert_reloads(0, snapshots=1)
        backup.restore()
        primary_of([self.shard_b])
        self.await_equal(targets)
        self.assertEqual(sorted(row["_id"] for row in targets[0].client.sql("SELECT _id FROM orders")), ["1", "100", "101"])
        self.assert_reloads(1, snapshots=2)

    def test_a_change_from_before_the_job_is_lost_while_it_is_stopped(self):
        self.move(100, "b")
        backup = Backup([self.shard_b])
        self.db.orders.delete_one({"_id": 100})
        self.db.orders.delete_one({"_id": 0})
        targets = self.mirror("postgres")
        url = self.source["url"].replace("reader", "sluice").removesuffix("shop")
        self.daemon.deploy("all", "edition = 4\n" + job_section("source", "mongodb_source", url=url) +
                           job_section("sink", "file_sink", path=self.daemon.root / "all.json"))
        self.drain()
        backup.restore()
        primary_of([self.shard_b])
        self.daemon.start()
        self.await_equal(targets)
        wait_for(lambda: "the shard b" in str(self.daemon.status("all_source")["last_error"]), "the job of all databases to stop")

    def test_the_arrival_of_a_chunk_is_lost(self):
        self.move(100, "b")
        targets = self.start_mirror("postgres")
        backup = Backup([self.shard_b])
        before = self.now()
        self.move(0, "b")
        wait_for(lambda: self.stored_state("postgres_source")["landmark"]["shards"]["b"]["time"] > before.time << 32 | before.inc, "the landmark", interval=0.5)
        backup.restore()
        primary_of([self.shard_b])
        self.await_equal(targets)
        self.assertEqual(sorted(row["_id"] for row in targets[0].client.sql("SELECT _id FROM orders")), ["100", "101"])

    def test_removing_the_shard_of_the_last_event_is_no_restore(self):
        self.move(100, "b")
        self.db.orders.delete_one({"_id": 100})
        targets = self.start_mirror("postgres")
        self.move(100, "a")
        wait_for(lambda: self.admin("removeShard", "b")["state"] == "completed", "the removal", interval=1)
        self.db.orders.insert_one({"_id": 102})
        self.await_equal(targets)
        self.daemon.stop()
        self.assert_reloads(0, snapshots=1)
        self.assertNotRegex(self.drain(), f"{RESTORED}|reading the snapshot")


if __name__ == "__main__":
    main()
