# SPDX-License-Identifier: Apache-2.0
"""Random writes, failovers and kills on a replica set of three members, and random writes on a sharded cluster."""
import contextlib
import random

import pymongo
from pymongo.errors import PyMongoError

from tests.servers.mongodb.deployments import Deployment, primary_of, sharded_cluster
from tests.servers.mongodb.documents import ID_KINDS, SINGLE_IDS, VALUES
from tests.servers.mongodb.mirror_case import MirrorCase
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

COLLECTIONS = ("orders", "customers")
IDS = [kind(n) for kind in ID_KINDS for n in range(1, 16)] + SINGLE_IDS


class Workload(MirrorCase):
    def connect(self, url):
        self.chance = random.Random(choose_seed())
        # Without a majority, a killed primary takes some writes with it.
        self.db = self.enterContext(pymongo.MongoClient(url, w=1, retryWrites=True, serverSelectionTimeoutMS=120_000)).shop
        self.source = {"url": url}

    def fields(self):
        return {name: VALUES[name] for name in self.chance.sample(list(VALUES), 3)} | {"version": self.chance.getrandbits(30)}

    def write(self, session=None):
        collection, key = self.db[self.chance.choice(COLLECTIONS)], self.chance.choice(IDS)
        match, kind = {"_id": {"$eq": key}}, self.chance.choice(["insert", "insert", "replace", "set", "unset", "delete"])
        if kind == "insert" and not collection.count_documents(match, session=session):
            collection.insert_one({"_id": key, **self.fields()}, session=session)
        elif kind == "replace":
            collection.replace_one(match, self.fields(), session=session)
        elif kind == "set":
            collection.update_one(match, {"$set": self.fields()}, session=session)
        elif kind == "unset":
            collection.update_one(match, {"$unset": dict.fromkeys(self.chance.sample(list(VALUES), 8), 1)}, session=session)
        elif kind == "delete":
            collection.delete_one(match, session=session)

    def write_some(self):
        """A write may fail during an election. The source's documents decide what is right."""
        for _ in range(60):
            with contextlib.suppress(pymongo.errors.ConnectionFailure):
                self.write()
        with contextlib.suppress(PyMongoError), self.db.client.start_session() as session, session.start_transaction():
            for _ in range(15):
                self.write(session)
            if self.chance.random() < 0.3:
                session.abort_transaction()

    def fill(self):
        for name in COLLECTIONS:
            self.db[name].insert_many([{"_id": key, **self.fields()} for key in self.chance.sample(IDS, 200)])

    def check(self, targets):
        self.db.orders.with_options(write_concern=pymongo.WriteConcern("majority")).insert_one({"_id": "the end"})
        for target in targets:
            wait_for(lambda target=target: self.verify(target.system)["equal"], f"`mirror verify` of {target.system}", seconds=300, interval=2,
                     tolerate=(ValueError, KeyError))
            self.assertEqual([code for code in self.problems(target.system) if not code.startswith("value.")], [])
        self.assert_equal(targets)


class Failover(Workload):
    def run_faults(self, systems, faults):
        self.members = self.enterContext(Deployment()).replica_set("rs", 3)
        self.connect(f"mongodb://{','.join(member.address for member in self.members)}/shop?replicaSet=rs")
        self.fill()
        targets = self.mirror(*systems)
        self.daemon.start()
        self.chance.shuffle(faults)
        for fault in faults:
            self.write_some()
            print(fault.__name__, flush=True)
            fault()
        self.write_some()
        self.check(targets)

    def step_down(self):
        with contextlib.suppress(PyMongoError):
            primary_of(self.members).admin("replSetStepDown", 5, force=True, secondaryCatchUpPeriodSecs=2)

    def kill_primary(self):
        wait_for(lambda: all(member.admin("replSetGetStatus")["myState"] in (1, 2) for member in self.members), "all members", seconds=300,
                 interval=0.5, tolerate=(PyMongoError,))
        primary = primary_of(self.members)
        self.write_some()
        primary.stop()
        self.write_some()
        primary.start()

    def kill_daemon(self):
        self.daemon.kill()
        self.write_some()
        self.daemon.start()

    def request_snapshot(self):
        for key in (row["key"] for row in self.daemon.get("connectors")["connectors"] if row["type"] == "source"):
            self.daemon.run("connector", "snapshot", key, "orders")  # it is refused during an election

    def write_large_document(self):
        text = self.chance.choice("abcdef") * (2**24 - self.chance.randrange(100, 10_000))
        with contextlib.suppress(pymongo.errors.ConnectionFailure):
            self.db.files.update_one({"_id": 1}, {"$set": {"text": text}}, upsert=True)

    def test_short(self):
        self.run_faults(["postgres", "mongodb"], [self.step_down, self.kill_daemon, self.request_snapshot])

    def test_long(self):
        self.run_faults(["postgres", "clickhouse", "opensearch", "mongodb"],
                        [self.step_down, self.kill_primary, self.kill_daemon, self.kill_daemon, self.request_snapshot, self.write_large_document])


class LaggingSecondary(MirrorCase):
    def test_a_resumed_snapshot_waits_for_it(self):
        members = self.enterContext(Deployment()).replica_set("rs", 2, "--setParameter=enableTestCommands=1")
        primary = primary_of(members)
        (secondary,) = set(members) - {primary}
        config = primary.admin("replSetGetConfig")["config"]
        config["members"][members.index(secondary)].update(votes=0, priority=0)
        wait_for(lambda: primary.admin("replSetReconfig", config | {"version": config["version"] + 1}), "a secondary without a vote",
                 interval=0.5, tolerate=(PyMongoError,))
        url = f"mongodb://{primary.address}/shop?replicaSet=rs"
        self.db, self.source = self.enterContext(pymongo.MongoClient(url)).shop, {"url": url}
        self.db.t.with_options(write_concern=pymongo.WriteConcern(2)).insert_many([{"_id": n, "pad": "x" * 1000} for n in range(5000)])
        secondary.admin("configureFailPoint", "rsSyncApplyStop", mode="alwaysOn")
        self.db.t.update_many({}, {"$set": {"paid": True}})
        (target,) = self.mirror("mongodb", rate_limit={"records_per_second": 100}, batching={"max_records": 100})
        self.daemon.start()
        wait_for(lambda: self.daemon.status("mongodb_source")["source"]["appended"] > 400, "a part of the snapshot", tolerate=(TypeError,))
        self.daemon.stop()
        self.job(target, url=url + "&readPreference=secondary")
        self.daemon.start()
        self.daemon.wait_for_log("the server has not reached the source's position yet")
        secondary.admin("configureFailPoint", "rsSyncApplyStop", mode="off")
        self.await_equal([target])
        self.assertNotIn("reading the snapshot", self.daemon.latest_log())


class Sharded(Workload):
    def test_documents_and_chunks_move_between_shards(self):
        router = sharded_cluster(self.enterContext(Deployment()))
        self.connect(f"mongodb://{router.address}/shop")
        router.admin("enableSharding", "shop", primaryShard="a")
        router.admin("shardCollection", "shop.orders", key={"_id": "hashed"})
        router.admin("shardCollection", "shop.regions", key={"region": 1})
        router.admin("split", "shop.regions", middle={"region": 50})
        self.db.regions.insert_many([{"_id": n, "region": n % 100} for n in range(600)])
        self.fill()
        targets = self.mirror("postgres", "mongodb")
        self.daemon.start()
        self.await_equal(targets)
        router.admin("moveChunk", "shop.regions", find={"region": 50}, to="b", _waitForDelete=True)  # an orphan would fail a later write
        for turn in range(4):
            self.write_some()
            with self.db.client.start_session() as session, session.start_transaction():
                for document in self.chance.sample(list(self.db.regions.find()), 10):
                    self.db.regions.update_one(document, {"$set": {"region": self.chance.randrange(100)}}, session=session)
            self.db.regions.delete_one({"_id": turn})
            self.daemon.kill()
            self.daemon.start()
        self.check(targets)


if __name__ == "__main__":
    main()
