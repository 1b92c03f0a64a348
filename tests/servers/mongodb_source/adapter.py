# SPDX-License-Identifier: Apache-2.0
"""mongodb_source against a replica set, written with PyMongo."""
import json
import random
import time
from datetime import datetime

import bson

from tests.servers.mongodb import adapter
from tests.servers.mongodb.replica_set import ReplicaSet, running
from tests.support import catalogue
from tests.support.catalogue import PASSWORD, run, timed
from tests.support.seed import choose_seed

Server = ReplicaSet
SLOW = "rate_limit.records_per_second = 500\nbatching.max_records = 20"
DEBEZIUM = {"envelope": "debezium", "topic_prefix": "test", "collection": None}


class ShortOplog(ReplicaSet):
    def command(self):
        return [*super().command(), "--oplogSize=1", "--syncdelay=1"]


class Source(catalogue.SourceCase):
    plugin, bulk_client, bench_rows, duplicates = "mongodb_source", "`mongoexport`", 100_000, False

    def create(self):
        self.db = self.enterContext(self.server.client())[self.name]
        return {"url": self.server.uri, "username": "sluice", "password": PASSWORD, "database": self.name, "collection": "t"}

    with_tls = adapter.Sink.with_tls

    def send(self, rows):
        self.server.wait_for_primary()
        with self.server.client() as client:  # the server may have restarted
            client[self.name].t.insert_many([dict(row) for row in rows])

    def row(self, record):
        return super().row(record)["fullDocument"]

    def bulk(self, rows):
        self.send(rows)
        return timed(lambda: run(adapter.PROGRAMS / "mongoexport", "--uri", self.server.login_uri, "--authenticationDatabase=admin", "-d", self.name,
                                 "-c", "t", "-o", "/dev/null"))

    def events(self, count=0):
        self.wait(lambda: self.progress() >= count, f"{count} events")
        return [catalogue.SourceCase.row(self, record) for record in self.daemon.consume()]

    def position(self):
        return self.daemon.command("state", "show", self.name)

    def follow(self, settings, options=""):
        self.connect(settings, options)
        self.wait_until_running()

    def test_kills_during_the_copy_and_the_stream_lose_nothing(self):
        chance, settings = random.Random(choose_seed()), self.create()
        kinds = [int, lambda n: n + 0.5, lambda n: f"${n}", lambda n: {"n": n}, lambda n: bson.ObjectId(f"{n:024}"), datetime.fromordinal,
                 lambda n: bson.Decimal128(f"{n}.25")]
        ids = [chance.choice(kinds)(n) for n in range(1, 2000)]
        self.db.t.insert_many([{"_id": each, "n": n} for n, each in enumerate(ids[:1500])])
        self.follow(settings, SLOW)
        for _ in range(8):
            goal = self.progress() + chance.randrange(1, 100)
            for n in chance.sample(range(len(ids)), 100):
                self.db.t.update_one({"_id": ids[n]}, {"$set": {"n": n}, "$inc": {"version": 1}}, upsert=True)
                self.db.t.delete_one({"_id": chance.choice(ids)})
            self.wait(lambda goal=goal: self.progress() >= goal, "progress")
            self.daemon.kill()
            self.daemon.start()
            self.wait_until_running()
        self.db.t.insert_one({"_id": "end", "n": -1})
        self.wait(lambda: any("clusterTime" in event and event["documentKey"] == {"_id": "end"} for event in self.events()), "the last change")
        events = self.events()
        latest = {str(event["documentKey"]): event.get("fullDocument") for event in events}
        self.assertEqual(*({each["n"]: each.get("version") for each in side if each} for side in (latest.values(), self.db.t.find())))
        self.assertEqual(len({str(event["_id"]) for event in events}), len(events))
        self.expect_healthy()

    def test_a_change_that_is_read_late_keeps_its_time(self):
        self.follow(self.create())
        self.send([{"_id": 1}])
        self.events(1)
        self.daemon.stop()
        self.send([{"_id": 2}])
        written_us = time.time_ns() // 1000
        self.daemon.start()
        self.wait(lambda: any(event["documentKey"] == {"_id": 2} for event in self.events()), "the late change")
        self.assertLessEqual(self.daemon.consume()[-1]["origin_timestamp_us"], written_us)

    def test_the_stream_continues_after_drops_and_renames(self):
        settings = self.create()
        self.follow(settings)
        removals = (self.db.t.drop, lambda: self.db.t.rename("u", dropTarget=True), lambda: self.db.client.drop_database(self.name))

        def change():
            for remove in removals:
                self.db.t.insert_one({})
                remove()
            self.db.t.insert_one({})

        change()
        expected = ["insert", "drop", "insert", "rename", "insert", "drop", "insert"]
        self.assertEqual([event["operationType"] for event in self.events(7)], expected)
        self.follow(settings | {"pipeline": '[{"$match": {"operationType": {"$regex": "^ins"}, "ns.db": {"$type": "string"}}}]'})
        change()
        self.assertEqual([event["operationType"] for event in self.events(11)], expected + ["insert"] * 4)
        self.expect_healthy()

    def test_a_rename_during_the_copy_is_reported(self):
        settings = self.create()
        self.db.a.insert_many([{} for _ in range(1000)])
        self.db.b.insert_one({})
        self.db.create_collection("view", viewOn="a", pipeline=[])
        self.follow(settings | {"collection": None}, "rate_limit.records_per_second = 1\nbatching.max_records = 1")
        self.events(1)
        self.db.b.rename("c")
        self.db.create_collection("b")
        self.connect(settings | {"collection": None})
        self.wait_for_error(f"{self.name}.b was dropped or renamed")
        self.assertEqual([event["operationType"] for event in self.events(1001)], ["insert"] * 1000 + ["rename"])

    def test_a_collection_that_is_excluded_during_the_copy_is_left_out(self):
        settings = self.create()
        self.db.a.insert_many([{} for _ in range(1000)])
        self.db.b.insert_one({})
        self.db.t.insert_one({"_id": 1})
        self.follow(settings | {"collection": None}, "rate_limit.records_per_second = 1\nbatching.max_records = 1")
        self.events(1)
        self.connect(settings)
        self.wait(lambda: self.events()[-1]["documentKey"] == {"_id": 1}, "the selected collection")
        self.assertEqual({event["ns"]["coll"] for event in self.events()}, {"a", "t"})

    def test_an_idle_position_advances_and_a_discarded_cursor_is_replaced(self):
        self.follow(self.create())
        self.db.t.insert_one({})
        self.events(1)
        before = self.position()
        self.wait(lambda: self.position() != before, "a later position")
        self.db.client.admin.command("configureFailPoint", "failCommand", mode={"times": 1}, data={"failCommands": ["getMore"], "errorCode": 43})
        self.daemon.wait_for_log("discarded the cursor")
        self.db.t.insert_one({})
        self.assertEqual((len(self.events(2)), self.status()["last_error"]), (2, None))

    def test_lost_history_stops_the_source_until_it_starts_over(self):
        self.server = self.enterContext(running(ShortOplog))
        settings = self.create()
        self.follow(settings)
        self.db.t.insert_one({"_id": 1})
        self.events(1)
        self.daemon.kill()
        self.db.t.insert_one({"_id": 2})
        missed = self.db.command("ping")["operationTime"]

        def is_dropped():
            self.db.filler.replace_one({}, {"text": str(bson.ObjectId()) * 5000}, upsert=True)
            return self.db.client.local["oplog.rs"].find_one()["ts"] > missed

        self.wait(is_dropped, "the oplog to drop the insert")
        self.daemon.start()
        self.wait_for_error("mongodb.position_lost")
        self.connect(settings | {"position_name": "again"})
        self.assertEqual([event["documentKey"]["_id"] for event in self.events(3)], [1, 1, 2])

    def test_an_oversized_event_stops_the_source_until_a_pipeline_shrinks_it(self):
        settings = self.create()
        self.follow(settings)
        self.db.t.insert_one({"_id": 1})
        self.events(1)
        self.db.t.update_one({}, {"$set": {"big": "x" * 9_000_000}})
        self.wait_for_error("mongodb.event_too_large")
        self.connect(settings | {"pipeline": '[{"$unset": ["fullDocument.big", "updateDescription"]}]'})
        self.assertEqual([event["operationType"] for event in self.events(2)], ["insert", "update"])

    def test_setup_mistakes_are_explained(self):
        settings = self.create()
        self.connect(settings | {"url": self.enterContext(running(adapter.Server)).uri})
        self.wait_for_error("need a replica set")
        self.connect(settings | {"pipeline": '[{"$out": "other"}]'})
        self.wait_for_error("$out")
        self.db.t.insert_one({})
        self.db.command("createUser", "reader", pwd=PASSWORD, roles=[])
        self.connect(settings | {"username": "reader", "auth_source": self.name})
        self.wait_for_error("the role read")
        self.db.command("createRole", "one", roles=[],
                        privileges=[{"resource": {"db": self.name, "collection": "t"}, "actions": ["find", "changeStream"]}])
        self.db.command("grantRolesToUser", "reader", roles=["one"])
        self.events(1)

    def test_signals_request_copies(self):
        options = {"collection_include_list": [r".*\.t"], "signal_data_collection": f"{self.name}.signals", "signal_kafka_topic": "test.signals"}
        self.daemon.command("topic", "create", "test/signals")
        self.follow(self.create() | DEBEZIUM | {"debezium": options})
        self.db.t.insert_one({})
        self.db.tt.insert_one({})
        self.db.tt.update_one({}, {"$set": {"big": "x" * 9_000_000}})
        signal = {"type": "execute-snapshot", "data": {"data-collections": [f"{self.name}.t+"]}}
        self.db.signals.insert_one(dict(signal))
        self.events(3)
        self.daemon.command("produce", "test/signals", stdin=json.dumps({"key": "test", "payload": json.dumps(signal)}))
        self.events(4)
        self.daemon.kill()
        self.daemon.start()
        self.db.signals.insert_one({"type": "pause-snapshot"})
        self.wait_for_error("debezium.signal")
        self.assertEqual([(event["source"]["collection"], event["source"]["snapshot"]) for event in self.events(5)],
                         [("t", "false"), ("signals", "false"), ("t", "incremental"), ("t", "incremental"), ("signals", "false")])
