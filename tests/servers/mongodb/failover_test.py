# SPDX-License-Identifier: Apache-2.0
"""Random writes, failovers, kills and restores on a replica set of three members, and random writes on a sharded cluster."""
import contextlib
import random
from collections import Counter
from datetime import datetime, timedelta
from decimal import Decimal

import bson
import pymongo
from pymongo.errors import PyMongoError

from tests.servers.mongodb.deployments import Backup, Deployment, Process, primary_of, sharded_cluster
from tests.servers.mongodb.documents import ID_KINDS, SINGLE_IDS, VALUES
from tests.servers.mongodb.mirror_case import MirrorCase
from tests.servers.mongodb.restore_test import RESTORED
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

COLLECTIONS = ("orders", "customers")
IDS = [kind(n) for kind in ID_KINDS for n in range(1, 16)] + SINGLE_IDS
USERS = 40
COLUMNS = {"users.n": "int32 from _id", "users.email": "string", "users.balance": "decimal(10,2)", "users.city": "string from address.city",
           "users.seen": "timestamptz", "orders.version": "int64"}
EPOCH = datetime(1970, 1, 1)


def declared_users(target):
    """Each user's declared columns, in the order of `n`, which the target sorts."""
    if target.system == "postgres":
        rows = [row.values() for row in target.client.sql("SELECT n, email, balance, city, extract(epoch FROM seen) * 1000 AS ms FROM users ORDER BY n")]
    elif target.system == "clickhouse":
        lines = target.client.query(f"SELECT n, email, balance, city, toUnixTimestamp64Milli(seen) FROM {target.name}.users ORDER BY n").splitlines()
        rows = [[None if cell == "\\N" else cell for cell in line.split("\t")] for line in lines]
    else:
        fields = ["n", "email.keyword", "balance", "city.keyword", "seen"]
        search = {"size": 1000, "sort": ["n"], "docvalue_fields": [*fields[:-1], {"field": "seen", "format": "epoch_millis"}]}
        target.client.call("POST", f"{target.name}.shop.users/_refresh")
        hits = target.client.call("POST", f"{target.name}.shop.users/_search", search)["hits"]["hits"]
        rows = [[hit["fields"].get(name, [None])[0] for name in fields] for hit in hits]
    return [tuple(None if cell is None else kind(cell) for kind, cell in zip((int, str, Decimal, str, Decimal), row)) for row in rows]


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

    def profile(self):
        return {"balance": bson.Decimal128(Decimal(self.chance.randrange(-10**6, 10**6)) / 100), "address": {"city": self.chance.choice(["Bern", "Zürich"])},
                "seen": EPOCH + timedelta(milliseconds=self.chance.getrandbits(40))}

    def write_user(self, session=None):
        """Moves the unique addresses between the users, so that a target can see one address twice."""
        users, kind = self.db.users, self.chance.choice(["swap", "swap", "hand over", "set", "unset", "delete"])
        keys = self.chance.sample(range(USERS), 2)
        first, second = (users.find_one({"_id": key}, session=session) for key in keys)

        def update(key, **fields):
            users.update_one({"_id": key}, {"$set": fields}, session=session)

        spare = f"{self.chance.getrandbits(60)}@example.com"
        if not first:
            if second:
                update(keys[1], email=spare)
            users.insert_one({"_id": keys[0], "email": second["email"] if second else spare, **self.profile()}, session=session)
        elif kind == "swap" and second:
            update(keys[0], email=spare)
            update(keys[1], email=first["email"])
            update(keys[0], email=second["email"])
        elif kind == "hand over":
            update(keys[0], email=spare)
            users.replace_one({"_id": keys[1]}, {"email": first["email"], **self.profile()}, upsert=True, session=session)
        elif kind == "unset":
            users.update_one({"_id": keys[0]}, {"$unset": {self.chance.choice(["balance", "address.city", "address", "seen"]): 1}}, session=session)
        elif kind == "delete":
            users.delete_one({"_id": keys[0]}, session=session)
        else:
            update(keys[0], **self.profile())

    def write_some(self):
        """A write may fail during an election. The source's documents decide what is right."""
        for _ in range(60):
            with contextlib.suppress(pymongo.errors.ConnectionFailure, pymongo.errors.DuplicateKeyError):
                self.write()
                self.write_user()
        with contextlib.suppress(PyMongoError), self.db.client.start_session() as session, session.start_transaction():
            for _ in range(15):
                self.write(session)
                self.write_user(session)
            if self.chance.random() < 0.3:
                session.abort_transaction()

    def fill(self):
        for name in COLLECTIONS:
            self.db[name].insert_many([{"_id": key, **self.fields()} for key in self.chance.sample(IDS, 200)])
        self.db.users.create_index("email", unique=True)
        self.db.users.insert_many([{"_id": n, "email": f"{n}@example.com", **self.profile()} for n in range(USERS)])

    def start_mirrors(self, *systems):
        self.targets = self.mirror(*systems, edition=4, columns=COLUMNS)
        for target in self.targets:
            if target.system == "mongodb":
                target.client.database.users.create_index("email", unique=True)
        self.daemon.start()

    def settle(self):
        """Makes every write so far safe from a rollback, and waits until each target has it."""
        orders = self.db.orders.with_options(write_concern=pymongo.WriteConcern("majority"))
        wait_for(lambda: orders.replace_one({"_id": "mark"}, self.fields(), upsert=True), "a majority", seconds=300, tolerate=(PyMongoError,))
        self.await_equal(self.targets)

    def check_columns(self, target):
        if target.system == "mongodb":
            self.assertIs(target.client.database.users.index_information()["email_1"]["unique"], True)
            return
        users = [(each["_id"], each["email"], each["balance"].to_decimal() if "balance" in each else None, each.get("address", {}).get("city"),
                  (each["seen"] - EPOCH) // timedelta(milliseconds=1) if "seen" in each else None) for each in self.db.users.find().sort("_id")]
        self.assertEqual(declared_users(target), users, target.system)
        orders = target.client.rows(f"{target.name}.shop.orders" if target.system == "opensearch" else "orders")
        self.assertEqual(Counter(int(row["version"]) for row in orders), Counter(each["version"] for each in self.db.orders.find({}, ["version"])))

    def check(self):
        self.settle()
        targets = self.targets
        for target in targets:
            self.check_columns(target)
        for target in targets:
            wait_for(lambda target=target: self.verify(target.system)["equal"], f"`mirror verify` of {target.system}", seconds=300, interval=2,
                     tolerate=(ValueError, KeyError))
            self.assertEqual([code for code in self.problems(target.system) if not code.startswith("value.")], [])
            self.assertEqual(self.daemon.status(f"{target.system}_source")["conditions"], [])
        self.assert_equal(targets)


class Failover(Workload):
    def run_faults(self, systems, faults):
        self.members = self.enterContext(Deployment()).replica_set("rs", 3)
        self.connect(f"mongodb://{','.join(member.address for member in self.members)}/shop?replicaSet=rs")
        self.fill()
        self.start_mirrors(*systems)
        self.chance.shuffle(faults)
        for fault in faults:
            self.write_some()
            print(fault.__name__, flush=True)
            fault()
        self.write_some()
        self.check()
        self.assertEqual(self.daemon.log().count(RESTORED), len(systems) * (faults.count(self.restore) + faults.count(self.restore_while_stopped)))

    def lose_writes(self):
        self.settle()
        backup = Backup(self.members)
        self.write_some()
        self.settle()
        return backup

    def restore(self):
        self.lose_writes().restore()
        self.settle()

    def restore_while_stopped(self):
        backup = self.lose_writes()
        self.daemon.kill()
        backup.restore()
        self.write_some()
        self.daemon.start()
        self.settle()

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
        self.run_faults(["postgres", "mongodb"], [self.step_down, self.kill_daemon, self.request_snapshot, self.restore])

    def test_long(self):
        self.run_faults(["postgres", "clickhouse", "opensearch", "mongodb"],
                        [self.step_down, self.kill_primary, self.kill_daemon, self.kill_daemon, self.request_snapshot, self.write_large_document,
                         self.restore, self.restore_while_stopped])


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
        self.start_mirrors("postgres", "mongodb")
        self.await_equal(self.targets)
        router.admin("moveChunk", "shop.regions", find={"region": 50}, to="b", _waitForDelete=True)  # an orphan would fail a later write
        for turn in range(4):
            self.write_some()
            with self.db.client.start_session() as session, session.start_transaction():
                for document in self.chance.sample(list(self.db.regions.find()), 10):
                    self.db.regions.update_one(document, {"$set": {"region": self.chance.randrange(100)}}, session=session)
            self.db.regions.delete_one({"_id": turn})
            self.daemon.kill()
            self.daemon.start()
        self.check()
        self.assertNotIn(RESTORED, self.daemon.log())

    def test_a_restore_is_told_from_a_restart(self):
        cluster = self.enterContext(Deployment())
        router = sharded_cluster(cluster)
        self.connect(f"mongodb://{router.address}/shop")
        router.admin("shardCollection", "shop.orders", key={"_id": "hashed"})
        orders = self.db.orders.with_options(write_concern=pymongo.WriteConcern("majority"))
        orders.insert_many([{"_id": n} for n in range(20)])
        backup = Backup(cluster.processes)
        orders.delete_one({"_id": 0})
        targets = self.mirror("postgres")
        self.drain()
        for action in Process.stop, Process.start:
            for each in cluster.processes:
                action(each)
        self.assertNotIn("reading the snapshot", self.drain())
        backup.restore()
        self.assertIn(RESTORED, self.drain())
        self.assert_equal(targets)


if __name__ == "__main__":
    main()
