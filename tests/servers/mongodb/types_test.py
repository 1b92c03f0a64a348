# SPDX-License-Identifier: Apache-2.0
"""The native types and the collection names of mongodb_sink's default jobs. Usage: BUILD, with sdk/python in PYTHONPATH."""
import json
import os
import random
import tomllib
import unittest
import uuid
from datetime import datetime
from decimal import ROUND_HALF_UP, Context

from bson import Decimal128

from tests.servers.document_cases import EDITION_3, DocumentCases, described
from tests.servers.matrix import destinations, origins
from tests.servers.mirror_conformance.servers import shared
from tests.servers.mongodb.adapter import Server
from tests.support import catalogue
from tests.support.connector_files import toml
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

AT, ROUNDED = "2024-05-01 01:02:03.123", datetime(2024, 5, 1, 1, 2, 3, 123000)
TOKEN = "123e4567-e89b-12d3-a456-426614174000"


class NativeTypes(unittest.TestCase):
    maxDiff = None

    def create_job(self, origin, source="", sink=""):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.origin, destination = origin(self.daemon, self.addCleanup), destinations.Mongodb(self.daemon, self.addCleanup)
        self.name = self.origin.name if origin.routes else "data"
        self.keys = [f"{self.name}_source", f"{self.name}_sink"]
        self.job = self.origin.section("source") + source + destination.section("sink")
        self.daemon.deploy(self.name, self.job + sink)
        self.db = destination.client.database

    def drain(self, script=""):
        if script:
            self.origin.sql(script)
        self.assertEqual(self.daemon.spawn("--until-drained", "--idle-seconds", "2").wait(480), 0, self.daemon.log_tail())

    def verify(self, *tables, code=0):
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(self.keys), "the job to run")
        self.daemon.cli("mirror", "verify", *self.keys, *tables, code=code)
        self.daemon.stop()

    def rows(self, name):
        return list(self.db[name].find({}, {"_id": False}).sort("_id"))

    def kinds(self):
        return {found["name"]: found["type"] for found in self.db.list_collections() if not found["name"].startswith(("system.", "sluice_", "data"))}

    def test_rows_that_round_to_the_same_values_stay_apart(self):
        self.create_job(origins.PostgresChanges)
        self.drain(f"""CREATE TABLE keyed (at timestamptz, token uuid, price numeric(50, 2), raw bytea, PRIMARY KEY (at, token, price, raw));
            INSERT INTO keyed SELECT ('{AT}' || n)::timestamptz, '{TOKEN}', 1.5, 'a' FROM generate_series(0, 3) n;
            CREATE TABLE wide (id numeric(50) PRIMARY KEY); INSERT INTO wide VALUES (1), (1e45 + 1), (1e45 + 2), (1e45 + 3);
            CREATE TABLE keyless AS SELECT *, '{{"a": [1.50]}}'::jsonb doc, '{{a,NULL}}'::text[] tags, 'NaN'::float8 ratio FROM keyed;
            ALTER TABLE keyless REPLICA IDENTITY FULL""")
        self.drain("DELETE FROM wide WHERE id = 1e45 + 2;" + "".join(
            f"DELETE FROM {name} WHERE at = '{AT}2'; UPDATE {name} SET at = '{AT}', price = 2 WHERE at = '{AT}3';" for name in ("keyed", "keyless")))
        for name in ("keyed", "keyless"):
            self.assertCountEqual([(row["at"], str(row["price"]), "_sluice_original_at" in row) for row in self.rows(name)],
                                  [(ROUNDED, "1.50", False), (ROUNDED, "1.50", True), (ROUNDED, "2.00", False)])
        self.verify()
        self.db.wide.update_one({"_id": "1"}, {"$set": {"id": Decimal128("2")}})
        self.verify("wide", code=1)

    def test_json_and_arrays_survive_updates_and_key_changes(self):
        self.create_job(origins.PostgresChanges)
        documents = ['{"$ref": "#/a", "a.b": {"$id": 1, "": "$x"}}', '{"$date": "soon"}', '{"a": 1, "a": 2}', r'{"a\u0000": 1}', '"text"', "null",
                     "[" * 120 + "]" * 120, "[" * 200 + "]" * 200, '{"long": "' + "x" * 9000 + '", "n": 0.' + "7" * 40 + "}"]
        self.drain("""CREATE TABLE t (id int PRIMARY KEY, doc json, "$a.b" timestamp DEFAULT 'infinity', grid int[] DEFAULT '{{1,2},{3,NULL}}',
                                      shifted date[] DEFAULT '[0:0]={2024-05-01}', docs jsonb[] DEFAULT '{"[1]","{}",1}',
                                      raws bytea[] DEFAULT ARRAY[repeat('a', 9000)::bytea]);
                      ALTER TABLE t ALTER doc SET STORAGE EXTERNAL, ALTER raws SET STORAGE EXTERNAL;"""
                   + "".join(f"INSERT INTO t VALUES ({n}, '{text}');" for n, text in enumerate(documents)))
        self.drain(f"""UPDATE t SET id = id + 100; UPDATE t SET "$a.b" = '{AT}'; UPDATE t SET raws = NULL WHERE id = 100""")
        rows = self.rows("t")
        self.assertEqual(self.db.t.count_documents({"$expr": {"$eq": ["$doc", {"$literal": json.loads(documents[0])}]}}), 1)
        self.assertEqual([row["doc"] for row in rows[1:6]], [{"$date": "soon"}, {"a": 2}, {"a␀": 1}, "text", None])
        self.assertEqual([row.get("_sluice_original_doc") for row in rows], [None, None, *documents[2:4], None, *documents[5:]])
        self.assertEqual(rows[4], {"id": 104, "doc": "text", "$a.b": ROUNDED, "grid": [[1, 2], [3, None]], "shifted": [datetime(2024, 5, 1)],
                                   "_sluice_original_shifted": "[0:0]={2024-05-01}", "docs": [[1], {}, 1], "raws": [b"a" * 9000]})
        self.verify()
        self.drain("""ALTER TABLE t DROP "$a.b"; UPDATE t SET id = 0 WHERE id = 100""")
        self.assertEqual(self.rows("t")[0]["doc"], rows[0]["doc"])

    def test_decimals_equal_those_of_pythons_decimal128(self):
        seed = os.environ.get("SLUICE_TEST_SEED") or str(random.getrandbits(32))
        print(f"SLUICE_TEST_SEED={seed}")
        rng = random.Random(seed)
        texts = ["0", "0.000", "9" * 35, "1e6000", "1e-6000", "123456.70", str(2**64 - 1), str(2**64 - 2), str(2**256 - 1),
                 *(f"{rng.choice('+-')}{rng.getrandbits(rng.randrange(1, 140))}e{rng.randrange(-60, 60)}" for _ in range(300))]
        self.create_job(origins.PostgresChanges)
        self.drain("CREATE TABLE t (id serial PRIMARY KEY, n numeric); INSERT INTO t (n) VALUES " + ", ".join(f"('{text}')" for text in texts))
        self.assertEqual([row["n"].to_decimal() for row in self.rows("t")], list(map(Context(34, ROUND_HALF_UP).create_decimal, texts)))
        self.verify()

    def test_migrations_keep_types_and_originals(self):
        self.create_job(origins.PostgresChanges)
        self.drain(f"""CREATE TABLE t (id int PRIMARY KEY, a timestamp, b timestamp, token uuid, n text);
                       INSERT INTO t VALUES (1, '{AT}4', '{AT}5', '{TOKEN}', '1.5')""")
        self.drain("ALTER TABLE t RENAME a TO c; ALTER TABLE t DROP b, ADD day date DEFAULT '2024-05-01'; INSERT INTO t VALUES (2)")
        kept = {"id": 1, "c": ROUNDED, "_sluice_original_c": "2024-05-01T01:02:03.1234", "day": datetime(2024, 5, 1)}
        self.assertEqual({name: value for name, value in self.rows("t")[0].items() if name not in ("token", "n")}, kept)
        self.drain("ALTER TABLE t ALTER token TYPE text, ALTER n TYPE numeric USING n::numeric; INSERT INTO t VALUES (3)")
        self.verify()
        self.assertEqual(self.rows("t")[0], kept | {"token": TOKEN, "n": Decimal128("1.5")})

    def test_moving_a_large_row_does_not_multiply_the_documents_of_the_state(self):
        self.create_job(origins.PostgresChanges)
        self.drain("INSERT INTO data VALUES (1, repeat('a', 2000000))")
        self.drain("UPDATE data SET id = 2")
        self.assertEqual([(row["id"], len(row["text"])) for row in self.rows("data")], [(2, 2000000)])
        self.assertLess(self.db.sluice_checkpoints.count_documents({}), 20)

    def test_cascades_find_typed_keys(self):
        self.create_job(origins.MysqlChanges)
        columns = "at datetime(6), price decimal(8, 2), big bigint unsigned, raw varbinary(4), PRIMARY KEY (at, price, big, raw)"
        self.drain(f"""CREATE TABLE parent ({columns});
            CREATE TABLE child ({columns}, FOREIGN KEY (at, price) REFERENCES parent (at, price) ON DELETE CASCADE ON UPDATE CASCADE);
            INSERT INTO parent VALUES ('{AT}', 1.5, 1, 'a'), ('{AT}1', 1.5, {2**64 - 1}, 'a'), ('{AT}2', 1.5, 3, 'a');
            INSERT INTO child SELECT * FROM parent""")
        self.drain("DELETE FROM parent WHERE big = 1; UPDATE parent SET price = 7 WHERE big > 3")
        self.assertEqual([(row["price"], row["big"]) for row in self.rows("child")],
                         [(Decimal128("7.00"), Decimal128(str(2**64 - 1))), (Decimal128("1.50"), Decimal128("3"))])
        self.verify()

    def test_a_mirror_keeps_the_names_and_types_of_older_collections(self):
        self.create_job(origins.PostgresChanges, 'tables = ["*.*"]\n', 'native_types = false\ncollection = ""\n')
        create = "CREATE TABLE {0} (id int PRIMARY KEY, price numeric DEFAULT 1.5); INSERT INTO {0} VALUES (1);".format
        self.drain("CREATE SCHEMA sales;" + create("sales.old"))
        self.daemon.deploy(self.name, self.job)
        self.drain(create("sales.film") + create("film") + "INSERT INTO sales.old VALUES (2)")
        self.assertEqual(self.kinds(), {"sales.old": "collection", "film": "collection", "sales_film": "collection", "sales.film": "view"})
        self.assertEqual([row["price"] for row in self.rows("sales.old") + self.rows("sales.film")], ["1.5", "1.5", Decimal128("1.5")])
        self.drain("ALTER TABLE sales.film RENAME TO movie; INSERT INTO sales.movie VALUES (2)")
        self.verify()
        self.assertEqual(self.kinds(), {"sales.old": "collection", "film": "collection", "sales_movie": "collection", "sales.movie": "view"})

    def test_topics_with_one_plain_name_share_no_collection(self):
        def send(*topics):
            for topic in topics:
                self.daemon.cli("topic", "create", f"names/{topic}")
                self.daemon.cli("produce", f"names/{topic}", stdin=json.dumps({"payload": json.dumps({"topic": topic})}))
            self.daemon.stop()
            self.daemon.deploy("names", f'key = "names"\ntype = "sink"\nplugin = "mongodb_sink"\nplugin_config = {toml(settings)}\n'
                               + "".join(f'[[streams]]\nstream = "names"\ntopic = "{topic}"\n' for topic in topics))
            self.daemon.start()

        self.create_job(origins.Csv)
        settings = tomllib.loads(self.job)["sink"] | {"plugin": None, "collection": "{plain_name}"}
        self.daemon.start()
        for topics in ("a-b", "c-d", "c_d", "e_f"), ("a.b", "e-f"):
            send(*topics)
            wait_for(lambda topics=topics: all(self.rows(topic) == [{"topic": topic}] for topic in topics), "each topic's document")
        self.assertEqual([name for name, kind in self.kinds().items() if kind == "view"], ["a-b"])
        send("a_b")
        wait_for(lambda: "would share the collection" in str(self.daemon.status("names")), "the topic to be held")
        self.assertEqual(self.rows("a_b"), [{"topic": "a-b"}])

    def test_a_load_keeps_the_types_of_an_older_collection(self):
        def load(key):
            self.daemon.write(f"input/{key}.csv", f"\ufeff_id,day\r\n{key},2024-05-01\r\n")
            self.drain()
            return [row["day"] for row in self.rows(self.name)]

        self.create_job(origins.Csv)
        self.db[self.name].insert_one({"_id": 0, "day": "2024-05-01"})
        self.assertEqual(load(1), ["2024-05-01"] * 2)
        self.db[self.name].drop()
        load(2)
        self.assertEqual(load(3), [datetime(2024, 5, 1)] * 2)

    def test_a_polled_table_is_upserted_with_its_types(self):
        self.create_job(origins.PostgresPolling)
        self.drain(f"""ALTER TABLE data ADD doc jsonb, ADD tags text[], ADD raw bytea, ADD at timestamp;
                       INSERT INTO data VALUES (1, 'a', '{AT}', '{{"a": 1}}', '{{a}}', 'a', '{AT}4')""")
        self.assertIn("_sluice_original_at", self.rows(self.name)[0])
        self.drain(f"UPDATE data SET at = '{AT}', updated_at = '2024-06-01'")
        self.assertEqual(self.rows(self.name),
                         [{"id": 1, "text": "a", "updated_at": datetime(2024, 6, 1), "doc": {"a": 1}, "tags": ["a"], "raw": b"a", "at": ROUNDED}])

    def use_edition_3(self):
        self.daemon.deploy(self.name, f"{EDITION_3}\n{self.job}")

    def joined(self, name, other, field):
        return len(list(self.db[name].aggregate([{"$lookup": {"from": other, "localField": field, "foreignField": "_id", "as": "found"}}, {"$unwind": "$found"}])))

    def test_a_mirror_joins_on_native_ids_and_keeps_older_ones(self):
        self.create_job(origins.PostgresChanges)
        self.drain("CREATE TABLE old (id uuid PRIMARY KEY, n int); INSERT INTO old VALUES (md5('1')::uuid), (md5('2')::uuid)")
        self.use_edition_3()
        self.drain("""UPDATE old SET n = 1; CREATE TABLE users (id uuid PRIMARY KEY); INSERT INTO users SELECT md5(n::text)::uuid FROM generate_series(1, 3) n;
            CREATE TABLE own (_id uuid PRIMARY KEY); INSERT INTO own TABLE users; CREATE TABLE days (id date PRIMARY KEY); INSERT INTO days VALUES ('2024-05-01'), ('infinity');
            CREATE TABLE wide (id numeric(50) PRIMARY KEY); INSERT INTO wide VALUES (1), (1e45 + 1), (1e45 + 2), (1e45 + 3);
            CREATE TABLE orders (u uuid, day date DEFAULT '2024-05-01', w numeric DEFAULT 1, raw bytea DEFAULT 'a', PRIMARY KEY (u, day, w, raw));
            INSERT INTO orders TABLE users""")
        self.drain("""DELETE FROM wide WHERE id = 1e45 + 2; DELETE FROM own WHERE _id = md5('1')::uuid; UPDATE orders SET raw = 'b';
                      ALTER TABLE users RENAME TO people; DELETE FROM people WHERE id = md5('1')::uuid""")
        self.assertEqual([self.joined("orders", *each) for each in (("people", "u"), ("own", "u"), ("days", "day"), ("wide", "w"))], [2, 2, 3, 3])
        self.assertEqual([(type(row["_id"]), row["n"]) for row in self.db.old.find()], [(str, 1)] * 2)
        self.verify()

    def test_a_mirror_stores_reserved_names(self):
        self.create_job(origins.PostgresChanges)
        self.drain(f"""CREATE TABLE t ("$k" int, "a.b" int, _id timestamp, PRIMARY KEY ("$k", "a.b")); INSERT INTO t VALUES (1, 1, '{AT}4'), (2, 2, NULL);
                       CREATE TABLE bag (_id int); ALTER TABLE bag REPLICA IDENTITY FULL; INSERT INTO bag VALUES (1), (1), (2)""")
        self.drain("""DELETE FROM t WHERE "$k" = 2; DELETE FROM bag WHERE _id = 2""")
        self.assertEqual(self.rows("t") + self.rows("bag"),
                         [{"$k": 1, "a.b": 1, "_id_": ROUNDED, "_sluice_original__id_": "2024-05-01T01:02:03.1234"}, {"_id_": 1}, {"_id_": 1}])
        self.verify()
        self.drain("ALTER TABLE t RENAME _id TO at; UPDATE t SET at = at")
        self.assertEqual(self.rows("t"), [{"$k": 1, "a.b": 1, "at": ROUNDED, "_sluice_original_at": "2024-05-01T01:02:03.1234"}])

    def test_unsigned_integers_join_sort_and_sum(self):
        self.create_job(origins.MysqlChanges)
        self.use_edition_3()
        self.drain(f"""CREATE TABLE parent (id serial PRIMARY KEY); CREATE TABLE child (_id bigint unsigned PRIMARY KEY, n bigint unsigned,
                       FOREIGN KEY (_id) REFERENCES parent (id) ON DELETE CASCADE);
                       INSERT INTO parent VALUES (9), (10), (11), ({2**64 - 3}), ({2**64 - 2}); INSERT INTO child SELECT id, id FROM parent""")
        self.drain("DELETE FROM parent WHERE id = 11")
        expected = [9, 10, 2**64 - 3, 2**64 - 2]
        self.assertEqual(([int(str(row["n"])) for row in self.rows("child")], self.joined("child", "parent", "n")), (expected, 4))
        self.assertEqual(str(self.db.child.aggregate([{"$group": {"_id": 0, "n": {"$sum": "$n"}}}]).next()["n"]), str(sum(expected)))
        self.verify()

    def test_a_stored_event_does_not_get_the_types_of_its_columns(self):
        self.create_job(origins.PostgresChanges, sink='mode = "insert"\n')
        self.drain("CREATE TABLE t (op int PRIMARY KEY, source date); INSERT INTO t VALUES (1, '2024-05-01')")
        self.assertEqual([(event["op"], event["source"]["table"]) for event in self.rows("public.t") if event.get("after")], [("r", "t")])


class Plain(DocumentCases, catalogue.SinkCase):
    plugin, prefix, build = "mongodb_sink", "mongodb", BUILD

    def setUp(self):
        self.server = shared(Server)
        super().setUp()
        self.db = self.enterContext(self.server.client())[self.name]

    def plain(self, **settings):
        return {"url": self.server.uri, "username": "sluice", "password": catalogue.PASSWORD, "database": self.name, **settings}

    def keyed(self, **settings):
        return self.plain(mode="upsert", **settings)

    def stored(self):
        return list(self.db.data.find({}, {"_id": False}).sort("id"))

    def summary(self, field):
        found = self.db.data.aggregate([{"$group": {"_id": 0, "max": {"$max": f"${field}"}, "sum": {"$sum": f"${field}"}}}]).next()
        return float(str(found["max"])), float(str(found["sum"]))

    def since(self, field, time):
        return [row["id"] for row in self.db.data.find({field: {"$gte": datetime.fromisoformat(time)}}).sort("id")]

    def accept_text(self, field, accepts):
        self.db.command("collMod" if accepts else "create", "data", validator={} if accepts else {field: {"$not": {"$type": "string"}}})

    def test_an_upsert_keeps_the_form_of_a_collections_ids(self):
        key, row = json.dumps({"id": TOKEN}), {"id": TOKEN}
        for editions, id_type in ((2, 3), str), ((3, 2), uuid.UUID):
            for edition in editions:
                self.connect(self.keyed(), f"edition = {edition}")
                self.deliver([described("key(id) struct<id: uuid>", row, key)])
                self.assertEqual([type(found["_id"]) for found in self.db.data.find()], [id_type])
            self.restart()
            self.deliver([{"key": key, "payload": None}])
            self.assertEqual(self.stored(), [])
            self.db.data.drop()
            self.restart()

    def test_native_ids_outlast_their_marker(self):
        self.connect(self.keyed(), EDITION_3)
        for _ in range(2):
            self.deliver([described("key(id) struct<id: uuid>", {"id": TOKEN}, json.dumps({"id": TOKEN}))])
            self.db.sluice_checkpoints.drop()
            self.restart()
        self.assertEqual([type(found["_id"]) for found in self.db.data.find()], [uuid.UUID])

    def test_reserved_names_are_stored(self):
        self.connect(self.keyed(), "edition = 2")
        self.deliver([described("key(id) struct<id: int64, _id: int64>", {"id": 1, "_id": 1}, '{"id": 1}'),
                      {"key": '{"id": 2, "$k": 1}', "payload": '{"id": 2, "_id": "own", "$set": {"a": 1}, "a.b": 1}'}])
        self.connect(self.plain())
        self.put({"id": 3, "_id": {"$oid": "a"}, "$x": 1}, {"id": 4, "_id": None}, {"id": 5, "_id": [1], "_id_": 1})
        self.assertEqual(self.stored(), [{"id": 1, "_id_": 1}, {"id": 2, "_id_": "own", "$set": {"a": 1}, "a.b": 1},
                                         {"id": 3, "_id_": {"$oid": "a"}, "$x": 1}, {"id": 4, "_id_": None}])
        self.assertEqual(self.dead_lettered(), 1)

    def test_topics_share_no_collection_with_a_prefix_or_without_list_collections(self):
        self.send_to(self.plain(collection="raw_{plain_name}"), "a-b", "a_b", "c-d")
        self.wait_for_error("would share the collection raw_a_b")
        self.wait(lambda: self.db.list_collection_names() == ["raw_c_d"], "the other topic")
        actions = ["find", "insert", "update", "createCollection"]
        self.db.command("createRole", "some", roles=[], privileges=[{"resource": {"db": self.name, "collection": ""}, "actions": actions}])
        self.db.command("createUser", "writer", pwd=catalogue.PASSWORD, roles=["some"])
        settings = self.plain(collection="{plain_name}", username="writer", url=self.server.uri + self.name)
        self.send_to(settings, "e-f")
        self.wait(self.db.e_f.find_one, "the first topic")
        self.send_to(settings, "e_f")
        self.wait_for_error("would share the collection e_f")


if __name__ == "__main__":
    main()
