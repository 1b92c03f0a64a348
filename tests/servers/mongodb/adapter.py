# SPDX-License-Identifier: Apache-2.0
"""mongodb_sink against MongoDB, checked with PyMongo."""
import json
from datetime import datetime

import pymongo
from bson import Decimal128, Int64

from tests.servers.mirror_source import check_migrations, check_mirror
from tests.servers.tracked_mirror import TrackedMirrorTests, debezium, event, reload
from tests.support import catalogue, server
from tests.support.catalogue import CACHE, PASSWORD, ndjson, run, timed

PROGRAMS = CACHE / "mongodb-8.0.23/bin"
NUMBER = {"n": {"$not": {"$type": "string"}}}


class Server(server.Server):
    def prepare(self):
        if not PROGRAMS.exists():
            raise RuntimeError("MongoDB is not installed; run tests/servers/mongodb/install.sh")
        (self.directory / "data").mkdir()
        self.uri = f"mongodb://127.0.0.1:{self.port}/"

    def command(self):
        return [PROGRAMS / "mongod", "--dbpath=data", "--bind_ip=127.0.0.1", f"--port={self.port}", "--nounixsocket", "--auth", "--quiet",
                "--tlsMode=allowTLS", f"--tlsCertificateKeyFile={self.tls.cert_and_key}", f"--tlsCAFile={self.tls.ca}", "--wiredTigerCacheSizeGB=0.5",
                "--setParameter=enableTestCommands=1", "--setParameter=diagnosticDataCollectionEnabled=false"]

    def client(self):
        return pymongo.MongoClient(self.uri, username="sluice", password=PASSWORD, journal=True)

    def provision(self):
        with pymongo.MongoClient(self.uri) as client:
            client.admin.command("createUser", "sluice", pwd=PASSWORD, roles=["root"])
        with self.client() as client:
            client["$external"].command("createUser", "CN=sluice", roles=[{"role": "root", "db": "admin"}], writeConcern={"j": True})


class Sink(TrackedMirrorTests, catalogue.SinkCase):
    plugin, bulk_client, bench_rows, duplicates = "mongodb_sink", "`mongoimport`", 100_000, False

    def create(self):
        self.db = self.enterContext(self.server.client())[self.name]
        return {"url": self.server.uri, "username": "sluice", "password": PASSWORD, "database": self.name, "collection": "t"}

    def with_tls(self, settings, ca):
        return settings | {"url": self.server.uri + "?authMechanism=MONGODB-X509", "username": "", "password": "",
                           "tls": {"ca_file": ca, "cert_file": self.server.tls.client_cert_and_key}}

    def read(self):
        return list(self.db.t.find())

    def bulk(self, rows):
        path = self.server.directory / "rows.json"
        path.write_text(ndjson(rows))
        return timed(lambda: run(PROGRAMS / "mongoimport", "--uri", self.server.uri, "-u", "sluice", "-p", PASSWORD, "--authenticationDatabase=admin",
                                 "-d", self.name, "-c", "t", "--file", path))

    def fail_write_concern(self, command, mode):
        """The command takes effect, but reports a failure."""
        self.db.client.admin.command("configureFailPoint", "failCommand", mode=mode,
                                     data={"failCommands": [command], "writeConcernError": {"code": 64, "errmsg": "injected"}})

    def test_conformance(self):
        self.gtest("mongodb_sink_server_test", SLUICE_TEST_CONFIG=json.dumps(self.with_tls(self.create(), self.server.tls.ca) | {"payload_field": "body"}))

    def test_commits_only_after_the_journal_is_flushed(self):
        self.connect(self.create() | {"timeout": "2s"})
        rows = [{"id": n, "text": "a"} for n in range(2)]
        self.deliver([self.record(rows[0])])
        admin, retries = self.db.client.admin, self.status()["retries"]
        admin.command("configureFailPoint", "pauseJournalFlusherBeforeFlush", mode="alwaysOn")
        try:
            self.send(rows[1:])
            self.wait(lambda: self.progress() > 1 or self.status()["retries"] > retries, "the write to end or time out")
            self.assertEqual(self.progress(), 1)
        finally:
            admin.command("configureFailPoint", "pauseJournalFlusherBeforeFlush", mode="off")
        self.expect(rows)

    def test_values_survive_and_bad_ones_are_rejected_alone(self):
        self.connect(self.create())
        good = ('\ufeff{"n": [1, 9007199254740993, -9223372036854775808, 18446744073709551615, 0.1, 12345678901234567890.10, 1e400, '
                '0.30000000000000004, 9007199254740993.0], '
                '"s": "😀\\u0000", "": "", "a.b": {"$numberLong": "1"}, "z": [null, true, {}]}\r\n')
        bad = ["", "[]", '{"a": 1, "a": 2}', '{"a\\u0000": 1}', '{"n": %s}' % ("7" * 35), None]
        self.fail_write_concern("insert", {"times": 1})
        self.deliver([{"key": "k", "payload": payload} for one in bad for payload in (good, one)])
        numbers = [1, Int64(2**53 + 1), Int64(-2**63), Decimal128(str(2**64 - 1)), 0.1, Decimal128("12345678901234567890.10"), Decimal128("1e400"),
                   0.1 + 0.2, Decimal128("9007199254740993.0")]
        found = list(self.db.t.find({}, {"_id": False}))
        self.assertEqual(found, [{"n": numbers, "s": "😀\0", "": "", "a.b": {"$numberLong": "1"}, "z": [None, True, {}]}] * len(bad))
        self.assertEqual(list(map(type, found[0]["n"])), list(map(type, numbers)))
        self.assertEqual(self.dead_lettered(), len(bad))

    def test_bulk_upsert_with_partial_failure(self):
        self.connect(self.create() | {"mode": "upsert"})
        self.db.t.create_index("n", unique=True)
        operator = '{"id": {"$ne": 0}}'
        changes = [("a", {"n": 1, "old": 1}), ("a", {"n": 2}), ("gone", {"n": 3}), ("gone", None), ("conflict", {"n": 2}),
                   ('{"id": 9007199254740993}', {"n": 4}), ('{"y": 2, "x": 1}', {"n": 5}), ('{"x": 1, "y": 2}', {"n": 6}),
                   (operator, None), (operator, {"n": 7}), ("b", {"_id": "c"}), (None, {"n": 8}), (None, {"_id": 9, "n": 9})]
        self.deliver([{"key": key, "payload": row and json.dumps(row)} for key, row in changes])
        self.assertCountEqual(self.read(), [{"_id": "a", "n": 2}, {"_id": 2**53 + 1, "n": 4}, {"_id": {"x": 1, "y": 2}, "n": 6}, {"_id": 9, "n": 9},
                                            {"_id": "b", "_id_": "c"}])
        self.assertEqual(self.dead_lettered(), 3)
        self.deliver([{"key": str(n), "payload": json.dumps({"n": n if n % 300 else 2})} for n in range(300, 1000)])
        self.assertEqual((len(self.read()), self.dead_lettered()), (5 + 697, 3 + 3))

    def test_alternating_deletes_find_the_ids_that_the_server_finds_equal(self):
        settings = self.create() | {"mode": "upsert"}
        self.db.create_collection("collated", collation={"locale": "en", "strength": 2})
        for collection, put, deleted in (("t", "a%d", "a%d"), ("t", '{"id": %d.0}', '{"id": %d}'), ("collated", "A%d", "a%d")):
            self.connect(settings | {"collection": collection})
            pairs = [({"key": put % n, "payload": "{}"}, {"key": deleted % n, "payload": None}) for n in range(20)]
            self.daemon.produce([*(record for pair in pairs for record in pair), {"key": put % 0, "payload": '{"last": 1}'}])
            self.wait(lambda collection=collection: self.db[collection].find_one({"last": 1}), "the last document")
            self.assertEqual(self.db[collection].delete_many({}).deleted_count, 1)

    def test_a_value_that_an_index_cannot_hold_is_rejected_alone(self):
        self.connect(self.create())
        for index in ([("flat", "2d")], [("nested.at", "2d")], [("round", "2dsphere")], [("hash", "hashed")], [("any.$**", 1), ("one", 1)]):
            self.db.t.create_index(index)
        bad = [{"flat": [200, 0]}, {"flat": ["a", "b"]}, {"flat": [1]}, {"nested": {"at": ["a", "b"]}}, {"round": [200, 0]}, {"hash": [1]},
               {"any": 1, "one": [1, 2]}]
        self.deliver([{"payload": json.dumps(row)} for one in bad for row in (one, {"flat": [1, 2]})])
        self.assertEqual((len(self.read()), self.dead_lettered()), (len(bad), len(bad)))

    def test_missing_login_or_privilege_moves_nothing(self):
        settings = self.create()
        self.send([{"id": 1, "text": "a"}])
        self.connect(settings | {"username": None, "password": None})
        self.wait_for_error("requires authentication")
        self.db.command("createUser", "reader", pwd=PASSWORD, roles=["read"])
        self.connect(settings | {"username": "reader", "url": self.server.uri + self.name})
        self.wait_for_error("not authorized")
        self.assertEqual(self.progress(), 0)
        self.db.command("grantRolesToUser", "reader", roles=["readWrite"])
        self.expect([{"id": 1, "text": "a"}])

    def deliver_rows(self, *rows):
        self.deliver([{"payload": json.dumps(row)} for row in rows])

    def test_old_key_names_and_a_separate_encrypted_key(self):
        key = self.server.directory / "encrypted.key"
        run("openssl", "pkey", "-in", self.server.tls.client_key, "-aes256", "-passout", "pass:phrase", "-out", key)
        settings = self.with_tls(self.create(), self.server.tls.ca)
        self.connect(settings | {"tls": settings["tls"] | {"cert_file": self.server.tls.client_cert, "key_file": str(key), "key_password": "phrase"}})
        self.deliver_rows({"n": 1})
        self.connect({"uri": self.server.uri, "user": "sluice", "password": PASSWORD, "database": self.name, "collection": "t"})
        self.daemon.produce([{"payload": "{}"}])
        self.wait(lambda: len(self.read()) == 2, "the second document")

    def test_a_kill_would_leave_no_shared_memory(self):
        self.connect(self.create())
        self.deliver_rows({"n": 1})
        self.assertNotRegex(run("cat", f"/proc/{self.daemon.process.pid}/maps"), r"/mongoc-\d+\n")

    def test_dates(self):
        self.connect(self.create() | {"date_fields": ["at", "items.shipped"]})
        at = datetime(2025, 3, 1, 10, 0, 0, 117000)
        spellings = ["2025-03-01T10:00:00.117Z", "2025-03-01T11:00:00.117999+01:00", "2025-03-01T10:00:00.117+0000", "2025-03-01 08:00:00.117-02",
                     "2025-03-01 10:00:00.117", 1740823200117, {"$numberLong": "1740823200117"}]
        self.deliver_rows(*({"at": value, "any": [{"$date": value}], "items": [{"shipped": value}, {"shipped": None}]} for value in spellings))
        self.assertEqual(list(self.db.t.find({}, {"_id": False})),
                         [{"at": at, "any": [at], "items": [{"shipped": at}, {"shipped": None}]}] * len(spellings))
        self.db.t.delete_many({})
        bad = [{"at": "soon"}, {"at": "infinity"}, {"at": "2025-02-30"}, {"at": 1.5}, {"at": True}, {"at": {}}, {"other": {"$date": "soon"}}]
        self.deliver_rows(*bad, {"at": ["0001-01-01", "1969-12-31T23:59:59.999Z", "9999-12-31", "2016-12-31T23:59:60Z"], "text": "2025-03-01"})
        self.assertEqual(list(self.db.t.find({}, {"_id": False})),
                         [{"at": [datetime(1, 1, 1), datetime(1969, 12, 31, 23, 59, 59, 999000), datetime(9999, 12, 31), datetime(2017, 1, 1)],
                           "text": "2025-03-01"}])
        self.assertEqual(self.dead_lettered(), len(bad))

    def test_a_time_series_gets_dates_and_no_repeats(self):
        settings = self.create()
        self.db.create_collection("t", timeseries={"timeField": "at"})
        self.connect(settings)
        self.deliver_rows({"at": "2025-03-01T10:00:00Z"}, {"n": 1}, {"at": {"$date": "2025-03-01T10:00:00Z"}}, {"at": None}, {"at": 1740823200000})
        self.assertEqual(([row["at"] for row in self.read()], self.dead_lettered()), ([datetime(2025, 3, 1, 10)] * 3, 2))
        self.assertIn("is a time series collection", self.doctor(settings | {"mode": "upsert"}))

    def test_an_unwritable_collection_obeys_the_retry_limit(self):
        settings = self.create() | {"username": "writer", "url": self.server.uri + self.name}
        self.db.create_collection("view", viewOn="a", pipeline=[])
        self.db.command("createRole", "some", roles=[], privileges=[{"resource": {"db": self.name, "collection": name}, "actions": ["insert", "update"]}
                                                                    for name in ("a", "z", "view")])
        self.db.command("createUser", "writer", pwd=PASSWORD, roles=["some"])
        self.connect(settings | {"collection": "{field.app}"}, 'failure.transient = { policy = 2, then = "dead_letter" }')
        apps = ["z", "forbidden", "a", "z", "view", "a", "system.users", "$cmd", "", "z"]
        self.deliver_rows(*({"app": app, "n": n} for n, app in enumerate(apps)))
        self.assertEqual([[row["n"] for row in self.db[name].find()] for name in "az"], [[2, 5], [0, 3, 9]])
        self.assertEqual(self.dead_lettered(), 5)
        self.assertIn(f"not authorized to write to {self.name}.t", self.doctor(settings))

    def test_a_retried_change_replaces_no_newer_document(self):
        self.connect(self.create_mirror())
        self.deliver([debezium(event(1, "c", 1, n="x", big="old")), debezium(event(2, "u", 1, n=2, big="newer")), debezium(event(3, "c", 2, n="x", big="last"))])
        self.db.command("collMod", "t", validator={})
        self.daemon.command("dlq", "retry", self.name)
        self.wait(lambda: 2 in self.mirrored(), "the retried events")
        self.assertEqual(self.mirrored(), {1: (2, "newer"), 2: ("x", "last")})

    def test_a_retried_truncate_deletes_nothing(self):
        settings = self.create() | {"mode": "cdc", "collection": None}
        self.connect(settings | {"checkpoint_collection": "items"})  # rejects every event of that table
        self.deliver([debezium(event(1, "t"))])
        self.db["items"].insert_one({"_id": 2})
        self.connect(settings)
        self.wait_until_running()
        self.daemon.command("dlq", "retry", self.name)
        self.wait_for_error("could replace a later change")
        self.assertEqual(self.db["items"].find_one(2), {"_id": 2})

    def test_a_held_table_goes_on_when_the_validator_accepts_it(self):
        self.connect(self.create_mirror())
        self.deliver([event(1, "c", 1, n="x", big="a"), event(2, "c", 2, n=1, big="b")])
        self.assertEqual((self.mirrored(), self.conditions().keys()), ({}, {"mirror.held"}))
        self.db.command("collMod", "t", validator={})
        self.wait_for_conditions()
        self.assertEqual((self.mirrored(), self.dead_lettered()), ({1: ("x", "a"), 2: (1, "b")}, 0))

    def test_a_reload_keeps_the_collection_and_its_unique_index(self):
        self.connect(self.create_mirror())
        self.db.t.create_index("big", unique=True)
        many = {key: (0, str(key)) for key in [*range(1200), "text"]}  # two pages, and ids of two types
        self.deliver([event(1 + i, "c", key, n=0, big=big) | {"key": json.dumps({"id": key})} for i, (key, (_, big)) in enumerate(many.items())])
        uuid = next(self.db.list_collections(filter={"name": "t"}))["info"]["uuid"]
        first, *rest = reload(2000, {1: (1, "1"), 1100: (1, "1100")})
        self.deliver([first, *rest[:-1]])
        self.assertEqual(self.mirrored(), many)
        self.deliver(rest[-1:])
        self.assertEqual(self.mirrored(), {1: (1, "1"), 1100: (1, "1100")})
        self.assertEqual(next(self.db.list_collections(filter={"name": "t"}))["info"]["uuid"], uuid)
        swapped = {1: (2, "1100"), 1100: (2, "1")}
        self.deliver(reload(3000, swapped))
        self.assertEqual((self.mirrored(), self.conditions()), (swapped, {}))
        self.assertEqual((list(self.db.t.index_information()), self.db.t.options()["validator"]), (["_id_", "big_1"], NUMBER))
        self.assertCountEqual(self.db.list_collection_names(), ["t", "sluice_checkpoints"])

    def test_a_snapshot_ends_only_the_problem_of_its_own_topic(self):
        def send(topic, *events):
            end = self.progress() + len(events)
            self.daemon.command("produce", f"test/{topic}", stdin="".join(json.dumps(each) + "\n" for each in events))
            self.wait(lambda: self.progress() >= end, "the events")

        settings = self.create() | {"mode": "cdc", "collection": "{topic}", "date_fields": ["at"]}
        self.daemon.command("topic", "create", "test/other")
        self.daemon.define(self.name, self.plugin, settings, topics='topic = "data"\n[[streams]]\nstream = "test"\ntopic = "other"')
        for topic in "data", "other":
            send(topic, debezium(event(1, "c", 1, at="soon")))
        send("data", debezium(event(2, "t")))
        self.assertEqual(self.conditions().keys(), {"mirror.incomplete"})
        send("other", debezium(event(2, "t")))
        self.assertEqual(self.conditions(), {})

    def create_mirror(self):
        settings = self.create() | {"mode": "cdc"}
        self.db.t.drop()
        self.db.create_collection("t", validator=NUMBER)
        return settings

    def mirrored(self):
        return {row["_id"]: (row["n"], row["big"]) for row in self.db.t.find()}

    def test_mirror_reports_a_failover_only_if_it_lost_changes_also_across_restarts(self):
        self.connect(self.create_mirror())
        self.deliver([event(5, "c", 1, n=1, big="a")])
        self.deliver([event(10, "c", 2, {"fork": 8}, n=2, big="lost")])
        self.assertEqual(self.conditions(), {})
        self.restart_daemon()
        self.deliver([event(9, "c", 3, {"fork": 9}, n=3, big="new")])
        self.restart_daemon()
        self.assertIn("failover", str(self.wait(self.conditions, "the condition") or self.conditions()))
        self.assertEqual(self.mirrored()[3], (3, "new"))

    def test_a_second_table_cannot_empty_a_collection(self):
        self.connect(self.create() | {"mode": "cdc", "collection": "{field.source.table}"})
        other = {"schema": "sales", "id": "2"}
        self.deliver([event(1, "t"), event(2, "c", 1), event(3, "t", table=other), event(4, "c", 2, other), event(5, "c", 3)])
        self.assertEqual([row["_id"] for row in self.db["items"].find()], [1, 3])
        self.assertIn("sales.items", self.conditions()["mirror.same_target"]["text"])

    def test_tables_share_a_collection_without_apply_truncates(self):
        self.connect(self.create_mirror() | {"apply_truncates": False})
        self.deliver([event(1, "c", 1, n=1, big="a"), event(2, "c", 2, {"schema": "sales", "id": "2"}, n=2, big="b")])
        self.assertEqual((self.mirrored(), self.conditions()), ({1: (1, "a"), 2: (2, "b")}, {}))

    def test_mirror_reloads_across_a_restart_and_a_new_column(self):
        self.connect(self.create_mirror() | {"follow_migrations": True})
        first, second, *rest = reload(5, {2: (2, "b"), 3: (3, "c")})
        self.deliver([event(1, "c", 1, n=1, big="a"), first, second])
        self.restart_daemon()
        self.deliver([json.loads(json.dumps(record).replace("[25, -1, 0]", r'[25, -1, 0], \"added\": [23, -1, 0]')) for record in rest])
        self.assertEqual((self.mirrored(), self.conditions()), ({2: (2, "b"), 3: (3, "c")}, {}))

    def test_mirrors_postgres(self):
        settings = self.create() | {"collection": None, "date_fields": ["at"], "follow_migrations": True}
        self.db["items"].insert_one({"stale": True})
        postgres = check_mirror(self, settings, lambda table, columns: [[row.get(name) for name in columns] for row in self.db[table].find()])
        # Each of these is interrupted after its delete has taken effect.
        for change, events in (("UPDATE items SET id = 50 WHERE id = 5", 3),
                               ("ALTER TABLE notes ADD added int; DELETE FROM notes WHERE ctid = (SELECT min(ctid) FROM notes WHERE body = 'twin')", 1)):
            end = self.progress() + events
            self.fail_write_concern("delete", {"times": 1})
            postgres.sql("postgres", change)
            self.wait(lambda: self.progress() >= end, "the retry")
        self.assertEqual(self.db["items"].find_one(50)["at"], datetime(2044, 2, 3, 1, 2, 3, 500000))
        self.assertIn("injected", self.daemon.latest_log())
        self.assertEqual(self.db["items"].find_one(50)["big"], "5" * 3000)
        self.assertEqual((self.db.notes.count_documents({"body": "twin"}), self.dead_lettered()), (1, 0))
        check_migrations(self, postgres, lambda table: list(self.db[table].find({}, {"_id": False})))
        self.assertEqual(self.db.goods.find_one(50)["at"], datetime(2044, 2, 3, 1, 2, 3, 500000))
