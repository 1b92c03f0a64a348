# SPDX-License-Identifier: Apache-2.0
"""Jobs and `sluice copy` from a replica set of one member."""
import json
import os
import signal

import bson

from tests.integration.copy.copy_case import CommandCase
from tests.servers.matrix.ends import PARQUET_LIBRARIES, with_arrow
from tests.servers.mirror_conformance.servers import shared
from tests.servers.mongodb import adapter
from tests.servers.mongodb.documents import ID_KINDS, SINGLE_IDS, VALUES, stored_bson
from tests.servers.mongodb.mirror_case import MirrorCase, Target
from tests.servers.mongodb.replica_set import ReplicaSet, running
from tests.servers.mongodb_source.adapter import ShortOplog
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.waiting import wait_for

IDS = [kind(n) for kind in ID_KINDS for n in (7, 8)] + SINGLE_IDS
SLOW = {"rate_limit": {"records_per_second": 2000}, "batching": {"max_records": 100}}


def largest_document(key):
    return {"_id": key, "text": "x" * (2**24 - len(bson.encode({"_id": key, "text": ""})))}


class Shop(MirrorCase):
    def setUp(self):
        super().setUp()
        self.use(shared(ReplicaSet))

    def use(self, server):
        self.server = server
        self.db = self.enterContext(server.client())["shop" + os.urandom(4).hex()]
        self.url = f"mongodb://sluice:{PASSWORD}@127.0.0.1:{server.port}/{self.db.name}?authSource=admin"
        self.source = {"url": self.url}

    def fill(self, name, count):
        self.db[name].insert_many([{"_id": n, "of": name} for n in range(count)])


class Jobs(Shop):
    def check_every_type(self, *systems):
        self.db.orders.insert_many([{"_id": each, "coupon": "spring", **VALUES} for each in IDS])
        self.db.create_collection("empty")
        targets = self.mirror(*systems)
        self.daemon.start()
        self.await_equal(targets)
        self.db.later.insert_many([{"_id": each, **VALUES} for each in IDS])
        self.await_equal(targets)
        for n, each in enumerate(IDS):
            if n % 2:
                self.db.orders.update_one({"_id": {"$eq": each}}, {"$unset": {"coupon": 1}})
            else:
                self.db.orders.delete_one({"_id": {"$eq": each}})
        self.db.later.replace_one({"_id": 7}, {"_id": 7.0, "same": "id"})
        self.db.later.insert_one({"_id": "new", **VALUES})
        self.await_equal(targets)
        for system in systems:
            report = self.verify(system)
            self.assertEqual([(table["table"], table["result"]) for table in report["tables"]],
                             [("empty", "equal"), ("later", "equal"), ("orders", "equal")], report)
        return targets

    def test_every_type_and_id_arrives(self):
        postgres, _ = self.check_every_type("postgres", "mongodb")
        keys = {row["_id"] for row in postgres.client.sql("SELECT _id FROM later")}
        self.assertLessEqual({"7", '"7"', "new", "000000000000000000000007", '"000000000000000000000007"', '{"n":7}', "7.5"}, keys)
        self.assertEqual(self.problems("mongodb"), [])

    def test_sqlite_and_mysql_get_every_type(self):
        self.check_every_type("sqlite", "mysql")

    def test_documents_of_16_mib_are_inserted_and_updated(self):
        self.db.t.insert_one(largest_document(1))
        targets = self.mirror("postgres", "mongodb")
        self.drain()
        self.db.t.insert_one(largest_document(2))
        self.db.t.update_one({"_id": 1}, {"$set": {"text": "y" * (2**24 - 100)}})
        self.drain()
        self.assert_equal(targets)

    def test_drops_and_renames_end_in_equal_copies(self):
        for name in "again", "first", "left", "right", "dropped", "report", "back":
            self.fill(name, 3)
        targets = self.mirror("postgres", "mongodb")
        self.daemon.start()
        self.await_equal(targets)

        def rearrange():
            self.db.again.drop()
            self.db.again.insert_one({})
            self.db.left.rename("spare")
            self.db.right.rename("left")
            self.db.spare.rename("right")
            self.db.left.aggregate([{"$limit": 2}, {"$out": "report"}])
            self.db.back.rename("away")
            self.db.back.insert_one({"_id": "of another collection"})
            self.db.away.insert_one({})
            self.db.away.rename("back", dropTarget=True)

        self.daemon.stop()
        rearrange()
        self.db.first.rename("second")
        self.db.dropped.drop()
        self.daemon.start()
        self.await_equal(targets)
        for target in targets:
            self.await_streaming(target.system, *self.db.list_collection_names())
            self.assertEqual({"first", "dropped"} & set(target.client.tables()), {"dropped"})
        rearrange()
        self.await_equal(targets)
        self.db.client.drop_database(self.db.name)
        self.fill("left", 1)
        self.await_equal(targets)

    def test_changes_and_kills_during_a_snapshot_lose_nothing(self):
        self.fill("a", 10)
        self.db.b.insert_many([{"_id": n, "pad": "x" * 2000} for n in range(5000)])
        targets = self.mirror("postgres", **SLOW)
        for turn in range(3):
            self.daemon.start()
            wait_for(lambda: self.daemon.status("postgres_source")["source"]["appended"] > 400, "a part of the snapshot", tolerate=(TypeError,))
            self.daemon.kill()
            self.db.b.update_many({"_id": {"$mod": [50, turn]}}, {"$set": {"turn": turn}})
            self.db.b.delete_many({"_id": {"$mod": [50, turn + 10]}})
            self.db.b.insert_one({"_id": -1 - turn})
        self.daemon.start()
        self.await_equal(targets)
        self.await_streaming("postgres", "a", "b")
        self.assertEqual(self.problems("postgres"), [])

    def test_a_lost_position_is_repaired_as_its_hint_says(self):
        self.use(self.enterContext(running(ShortOplog)))
        self.fill("t", 3)
        self.fill("dropped", 1)
        (target,) = self.mirror("mongodb")
        self.drain()
        self.db.t.delete_one({"_id": 1})
        self.db.dropped.drop()
        missed = self.db.command("ping")["operationTime"]

        def is_forgotten():
            self.db.client.other.filler.replace_one({}, {"text": str(bson.ObjectId()) * 5000}, upsert=True)
            return self.db.client.local["oplog.rs"].find_one()["ts"] > missed

        wait_for(is_forgotten, "the oplog to drop the delete")
        self.assertIn("set `position_name` to a new value", self.drain(code=1))
        self.job(target, position_name="2")
        self.assertIn("dropped was dropped", self.drain())
        self.assert_equal([target])

    def test_verify_finds_and_repairs_edits_at_the_target(self):
        self.db.t.insert_many([{"_id": each, "n": 1} for each in (7, "7", {"n": 7})])
        postgres, mongodb = targets = self.mirror("postgres", "mongodb")
        self.assertIn('interval = "1d"', self.daemon.cli("check", "--expand"))
        self.daemon.start()
        self.await_equal(targets)
        postgres.client.sql("""UPDATE t SET doc = '{}' WHERE _id = '7'; DELETE FROM t WHERE _id = '"7"'; INSERT INTO t VALUES ('8', '{}')""")
        copy = mongodb.client.database.t
        copy.update_one({"_id": 7}, {"$set": {"n": bson.Int64(1)}})
        copy.delete_one({"_id": "7"})
        copy.insert_one({"_id": 8})
        for target in targets:
            (table,) = self.verify(target.system)["tables"]
            self.assertEqual([table[kind] for kind in ("changed", "missing", "extra")], [1, 1, 1], table)
            (table,) = self.verify(target.system, "--repair")["tables"]
            self.assertEqual((table["result"], table["repair"]["copied"]), ("equal", "keys"))
        self.assert_equal(targets)
        copy.drop()
        self.daemon.command("connector", "snapshot", "mongodb", "t")
        self.await_equal(targets)

    def test_the_largest_id_is_resumed_verified_and_reloaded(self):
        self.db.t.insert_many([{"_id": each, "n": 1} for each in [*range(2500), *SINGLE_IDS]])
        postgres, mongodb = targets = self.mirror("postgres", "mongodb", **SLOW)
        self.daemon.start()
        wait_for(lambda: self.daemon.status("postgres_source")["source"]["appended"] > 400, "a part of the snapshot", tolerate=(TypeError,))
        self.daemon.kill()
        self.daemon.start()
        self.await_equal(targets)
        largest, copy = {"_id": bson.MaxKey()}, mongodb.client.database.t

        def expect(*counts):
            for target in targets:
                (table,) = self.verify(target.system)["tables"]
                self.assertEqual(tuple(table[kind] for kind in ("changed", "missing", "extra")), counts, table)

        expect(0, 0, 0)
        (row,) = postgres.client.sql("DELETE FROM t WHERE doc->'_id' ? '$maxKey' RETURNING _id")
        copy.delete_one(largest)
        expect(0, 1, 0)
        self.db.t.delete_one(largest)
        self.db.t.insert_one({"_id": "later"})
        self.await_equal(targets)
        postgres.client.sql(f"INSERT INTO t VALUES ('{row['_id']}', '{{}}')")
        copy.insert_one(largest)
        expect(0, 0, 1)
        self.daemon.command("connector", "snapshot", "mongodb", "t")
        self.await_equal([mongodb])

    def test_collections_are_selected_and_keep_their_names(self):
        for name in "order-items", "é.x", "log_1":
            self.fill(name, 1)
        self.db.create_collection("view", viewOn="log_1", pipeline=[])
        self.db.create_collection("series", timeseries={"timeField": "at"})
        self.db.create_collection("clustered", clusteredIndex={"key": {"_id": 1}, "unique": True})
        self.db.create_collection("cased", collation={"locale": "en", "strength": 2})
        self.db.create_collection("capped", capped=True, size=4096, max=2)
        for name in "clustered", "cased", "capped":
            self.db[name].insert_many([{"_id": f"{'aB'[n % 2]}{n}"} for n in range(600)])
        (target,) = self.mirror("mongodb", exclude_tables=["log_*"])
        self.assertIn("Add it to `exclude_tables`", self.drain(code=1))
        self.db.capped.insert_one({})
        self.job(target, exclude_tables=["log_*", "series"])
        self.drain()
        copied = {"order-items", "é.x", "clustered", "cased", "capped"}
        self.assertEqual(set(target.client.tables()), copied | {"sluice_checkpoints"})
        self.assert_equal([target], *copied)

    def test_check_tells_which_jobs_are_no_mirror(self):
        self.fill("t", 1)
        target = Target("postgres", self.daemon)
        self.job(target, edition=2)
        self.assertIn("this job is no mirror", self.daemon.cli("check"))
        self.drain()
        self.job(target)
        self.assertIn('add `envelope = "change"` to [source] to continue', self.daemon.cli("check", code=5))
        for edition in 2, 3:
            self.job(target, edition=edition, envelope="change")
            self.assertNotIn("mirror", self.daemon.cli("check"))
        self.job(target, envelope="sluice")
        self.drain()
        self.assert_equal([target])
        self.job(target, envelope="sluice", pipeline='[{"$match": {}}]')
        self.assertIn("`pipeline` cannot have this value in a mirror", self.daemon.cli("check", code=5))

    def test_mongodb_shares_a_job_only_if_it_gets_json(self):
        self.fill("t", 1)
        postgres, mongodb = Target("postgres", self.daemon), Target("mongodb", self.daemon)
        sinks = postgres.section() + mongodb.section("sinks.second")
        self.daemon.deploy("both", "edition = 3\n" + job_section("source", "mongodb_source", **self.source) + sinks)
        self.assertIn("`raw_bson = false`", self.daemon.cli("check", code=5))
        self.daemon.deploy("both", "edition = 3\n" + job_section("source", "mongodb_source", **self.source, raw_bson=False) + sinks)
        self.drain()
        self.assert_equal([postgres])
        self.assertEqual(list(mongodb.client.database.t.find()), [{"_id": "0", "doc": {"_id": 0, "of": "t"}}])

    def test_a_hidden_field_is_refused_in_bson_and_masked_in_json(self):
        self.db.t.insert_many([{"_id": 1, "email": "ann@example.com"}, {"_id": 2}])
        target = Target("mongodb", self.daemon)
        mask = [{"type": "mask", "fields": ["after.doc.email"]}]
        programs = "del(.after.doc.email)", 'del(.after["doc"].email)', "del(..|.email?)", 'walk(if type == "object" then del(.email) else . end)'
        for steps in (mask, [{"type": "mask", "fields": ["."], "pattern": "ann@"}], [{"type": "rename_fields", "fields": {"after.doc.email": "x"}}],
                      *([{"type": "jq", "program": each}] for each in programs)):
            self.job(target, transforms=steps)
            self.assertIn("`raw_bson = false`", self.daemon.cli("check", code=5))
        self.daemon.deploy("mongodb", "edition = 3\n" + job_section("source", "mongodb_source", **self.source) +
                           job_section("sink", "mongodb_sink", **target.client.settings(), transforms=mask))
        self.assertIn("`raw_bson = false`", self.drain(code=1))
        self.assertEqual(target.client.tables(), [])
        self.job(target, transforms=[{"type": "delete_fields", "fields": ["ts_ms"]}, {"type": "jq", "program": "del(.ts_ms)"}])
        self.daemon.cli("check")
        self.job(target, transforms=mask, raw_bson=False)
        self.drain()
        self.assertEqual([each["doc"] for each in target.client.database.t.find().sort("_id")], [{"_id": 1, "email": "***"}, {"_id": 2}])

    def test_a_hidden_pattern_spares_an_object_id(self):
        ids = [bson.ObjectId(f"65a1b2c3d4567890123456a{n}") for n in "bc"]
        self.db.t.insert_many([{"_id": each, "note": "card 4111111111111111"} for each in ids])
        targets = {name: Target("postgres", self.daemon) for name in ("after.doc", "after", ".")}
        for n, (field, target) in enumerate(targets.items()):
            self.job(target, f"j{n}", transforms=[{"type": "mask", "fields": [field], "pattern": r"\d{13,16}"}])
        self.drain()
        self.db.t.delete_one({"_id": ids[0]})
        self.drain()
        for field, target in targets.items():
            self.assertEqual(target.client.sql("SELECT _id, doc->>'note' AS note FROM t"), [{"_id": str(ids[1]), "note": "card ***"}], field)

    def test_a_hidden_key_is_rejected_only_by_an_upsert(self):
        self.db.t.insert_one({"_id": "ann"})
        steps = [{"type": "unwrap_envelope"}, {"type": "mask", "fields": ["_id"]}, {"type": "delete_fields", "fields": ["_id"]}]
        source = job_section("source", "mongodb_source", **self.source, envelope="sluice", raw_bson=False, transforms=steps)
        for mode, count in ("insert", 1), ("upsert", 0):
            target = Target("mongodb", self.daemon)
            self.daemon.deploy(mode, "edition = 3\n" + source + job_section("sink", "mongodb_sink", **target.client.settings() | {"mode": mode, "collection": "t"}))
            self.assertEqual("hidden a field of the key" in self.drain(), count == 0)
            self.assertEqual(target.client.database.t.count_documents({}), count)

    def test_a_hidden_field_reaches_no_file_in_any_envelope(self):
        self.db.create_collection("t", changeStreamPreAndPostImages={"enabled": True})
        self.db.t.insert_one({"_id": 1, "to": [{"email": "ann@1"}]})
        masked = {"transforms": [{"type": "mask", "fields": ["after.to.email"]}]}
        debezium = {"envelope": "debezium", "topic_prefix": "p"}
        jobs = {"change": masked | {"pre_image": "required"}, "debezium": masked | debezium | {"pre_image": "required"}, "table": masked | {"envelope": "sluice"},
                "pipeline": debezium | {"pipeline": '[{"$unset": ["fullDocument.to.email", "updateDescription"]}]'}}
        for name, settings in jobs.items():
            self.daemon.deploy(name, "edition = 3\n" + job_section("source", "mongodb_source", **self.source, database=self.db.name, **settings) +
                               job_section("sink", "file_sink", path=self.daemon.root / f"{name}.json", record_envelope=True))
        self.drain()
        self.db.t.update_one({}, {"$set": {"to.0.email": "ann@2", "later": True}})
        self.drain()
        for name in jobs:
            self.assertIn("later", self.daemon.read(f"{name}.json"))
            self.assertNotIn("ann@", self.daemon.read(f"{name}.json"))

    def test_parquet_gets_a_log_of_each_collection(self):
        self.fill("a", 2)
        self.db.b.insert_one({})
        lake = self.daemon.root / "lake"
        self.daemon.deploy("lake", "edition = 3\n" + job_section("source", "mongodb_source", **self.source) +
                           job_section("sink", "s3_sink", directory=lake, format="parquet"))
        self.drain()
        self.db.a.delete_one({"_id": 0})
        self.db.a.update_one({}, {"$unset": {"of": 1}})
        self.drain()
        found = with_arrow("import duckdb, sys; print(duckdb.sql(f\"SELECT op, after.doc FROM '{sys.argv[1]}' WHERE op > 't' OR op = 'd' ORDER BY 1\").fetchall())",
                           f"{lake}/{self.db.name}.a/**/*.parquet")
        self.assertEqual(found.strip(), """[('d', None), ('u', '{"_id": 1}')]""")
        self.db.b.insert_one(largest_document(1))
        self.assertIn("add the collection to `exclude_tables`", self.drain(code=1))


class Copies(Shop, CommandCase):
    def setUp(self):
        Shop.setUp(self)
        CommandCase.setUp(self)

    def url_of(self, target):
        if target.system == "postgres":
            return target.client.url
        return f"mongodb://sluice:{PASSWORD}@127.0.0.1:{shared(adapter.Server).port}/{target.name}?authSource=admin"

    def test_a_standalone_server_is_copied_once(self):
        self.use(shared(adapter.Server))
        self.db.orders.insert_many([{"_id": each, **VALUES, "text": "no NUL"} for each in IDS if "\0" not in str(each)])
        self.fill("many", 1000)
        for system in "postgres", "mongodb":
            target = Target(system, self.daemon)
            self.assertEqual(self.copy(self.url, self.url_of(target))["tables"], {name: self.db[name].count_documents({}) for name in ("many", "orders")})
            self.assert_equal([target])
            self.db.many.delete_one({})
            self.assertIn("already have rows", self.refusal(self.url, self.url_of(target)))
            self.assertEqual(list(self.copy(self.url, self.url_of(target), "--replace", "--table", "many")["tables"]), ["many"])
            self.assert_equal([target])
        self.assertIs(self.copy(self.url, "many.jsonl", "--table", "many")["one_snapshot"], False)
        self.assertEqual(json.loads((self.root / "many.jsonl").read_text().splitlines()[-1]), {"_id": "999", "_id_type": "", "doc": {"_id": 999, "of": "many"}})
        self.assertIn("need a replica set", self.refusal(self.url, "copy.db", "--follow"))

    def test_every_id_can_end_a_chunk(self):
        # A snapshot's first chunk has 256 documents, or fills one response. It ends at another type in each collection.
        self.db.ids.insert_many([{"_id": each} for each in [kind(7) for kind in ID_KINDS] + SINGLE_IDS if "\0" not in str(each)])
        ordered = list(self.db.ids.find().sort("_id"))
        self.db.ids.drop()
        for place in range(4, len(ordered) + 1):
            self.db[f"t{place}"].insert_many(ordered + [{"_id": -1 - n} for n in range(256 - place)])
        # MinKey, null and NaN precede every number.
        for place in range(3):
            self.db[f"t{place}"].insert_many([ordered[place] | {"large": "x" * (2**24 - 100)}, *ordered[place + 1:]])
        for system in "postgres", "mongodb":
            target = Target(system, self.daemon)
            self.copy(self.url, self.url_of(target))
            self.assert_equal([target])

    def test_mistakes_are_refused(self):
        self.fill("t", 2)
        before = stored_bson(self.db.t)
        self.assertIn("the same database", self.refusal(self.url, self.url.replace("127.0.0.1", "localhost"), "--replace"))
        self.assertEqual(stored_bson(self.db.t), before)
        self.assertIn("names no database", self.refusal(self.server.uri, "copy.db", code=2))
        self.assertIn("--query needs a SQL source", self.refusal(self.url, "-", "--query", "SELECT 1", code=2))
        self.assertIn("no collection T", self.refusal(self.url, "copy.db", "--table", "t", "--table", "T"))
        self.assertNotIn("secret", self.refusal(self.url.replace(PASSWORD, "secret"), "other.db"))

    def test_follow_resumes_and_finishes(self):
        self.fill("t", 3)
        target = Target("postgres", self.daemon)
        process = self.start(self.url, self.url_of(target), "--follow", "--json")
        wait_for(lambda: "t" in target.client.tables() and not target.differences(self.db.t), "the copy")
        self.db.t.delete_one({"_id": 0})
        self.fill("later", 1)
        process.send_signal(signal.SIGTERM)
        self.assertIs(json.loads(self.finish(process)[0])["caught_up"], True)
        self.assert_equal([target])
        self.db.t.update_many({}, {"$unset": {"of": 1}})
        self.assertIn("2 equal", self.finish(self.start(self.url, self.url_of(target), "--finish"))[0])
        self.assert_equal([target])


if __name__ == "__main__":
    os.environ["LD_LIBRARY_PATH"] = str(PARQUET_LIBRARIES)
    main()
