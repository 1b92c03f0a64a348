# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` between MongoDB servers carries options, indexes and views, or names them."""
import json
import signal
import subprocess
from datetime import datetime
from hashlib import sha256

from bson import Regex

from tests.integration.copy.copy_case import CommandCase
from tests.servers.mirror_conformance.servers import shared
from tests.servers.mongodb import adapter
from tests.servers.mongodb.documents import stored_bson
from tests.servers.mongodb.mirror_test import Shop
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.waiting import wait_for

CASELESS = {"locale": "en", "strength": 2}
VALIDATOR = {"$jsonSchema": {"required": ["email"]}, "email": Regex("@", "i")}


def described(database):
    """The options, indexes and documents of each collection and view. Only a capped collection has an order."""
    found = {}
    for entry in database.list_collections(filter={"name": {"$not": Regex("^system\\.|^sluice_checkpoints$")}}):
        collection, options = database[entry["name"]], entry["options"]
        if "validator" in options:  # collMod spells out the defaults
            options = {"validationLevel": "strict", "validationAction": "error"} | options
        indexes = [] if entry["type"] == "view" else sorted((index.to_dict() | {"key": list(index["key"].items())} for index in collection.list_indexes()),
                                                            key=lambda index: index["name"])
        documents = stored_bson(collection)
        digest = sha256(b"".join(documents if options.get("capped") else sorted(documents))).hexdigest()
        found[entry["name"]] = {"options": options, "indexes": indexes, "documents": (len(documents), digest)}
    return found


class Definitions(Shop, CommandCase):
    def setUp(self):
        Shop.setUp(self)
        CommandCase.setUp(self)
        self.maxDiff = 3000
        self.other = shared(adapter.Server)
        self.target = self.enterContext(self.other.client())[self.db.name]
        self.target_url = self.url.replace(f":{self.server.port}/", f":{self.other.port}/")

    def as_user(self, database, url, roles=(), actions=()):
        if actions:
            database.command("createRole", "few", privileges=[{"resource": {"db": database.name, "collection": ""}, "actions": actions}], roles=[])
        database.command("createUser", "app", pwd=PASSWORD, roles=list(roles) or ["few"])
        return url.replace("//sluice:", "//app:").removesuffix("?authSource=admin")

    def create_users(self):
        self.db.create_collection("users", collation=CASELESS, validator=VALIDATOR, validationLevel="moderate")
        self.db.users.create_index("email", unique=True)
        self.db.users.insert_many([{"_id": f"{'aB'[n % 2]}{n}", "email": f"{n}@a", "bio": "likes tea"} for n in range(600)])

    def create_every_kind(self):
        db = self.db
        self.create_users()
        db.users.insert_one({"_id": "older than the validator"}, bypass_document_validation=True)
        db.users.create_index([("bio", "text")], collation={"locale": "simple"}, weights={"bio": 3}, default_language="german")
        db.users.create_index("email", name="exact", collation={"locale": "simple"})
        db.users.create_index([("b", -1), ("a", 1)], collation={"locale": "de", "numericOrdering": True}, hidden=True)
        db.places.insert_one({"at": {"type": "Point", "coordinates": [7, 46]}, "flat": [1, 2], "seen": datetime(2100, 1, 1), "more": {"a": 1}})
        db.places.create_index([("at", "2dsphere")])
        db.places.create_index([("flat", "2d")], bits=20, min=-500, max=500)
        db.places.create_index("seen", expireAfterSeconds=0)
        db.places.create_index("$**", wildcardProjection={"more": 1})
        db.places.create_index([("_id", "hashed")])
        db.places.create_index("code", unique=True, partialFilterExpression={"seen": {"$gt": datetime(2020, 1, 1)}})
        db.places.create_index("rare", sparse=True)
        db.create_collection("log", capped=True, size=10_000_000, max=25_000, validator={"n": {"$gte": 0}}, validationAction="warn")
        db.log.insert_many([{"_id": n * 7919 % 26_000, "n": n} for n in range(26_000)])
        db.log.create_index("n")
        db.create_collection("empty_log", capped=True, size=4096, collation=CASELESS)
        db.create_collection("events", clusteredIndex={"key": {"_id": 1}, "unique": True, "name": "by_time"}, expireAfterSeconds=3600)
        db.events.insert_one({"_id": datetime(2100, 1, 1), "kind": 1})
        db.events.create_index("kind")
        db.create_collection("empty", changeStreamPreAndPostImages={"enabled": True},
                             storageEngine={"wiredTiger": {"configString": "block_compressor=zstd"}})
        db.empty.create_index("a", unique=True)
        db.create_collection("emails", viewOn="users", pipeline=[{"$match": {"email": "7@A"}}, {"$project": {"email": 1}}], collation=CASELESS)
        db.create_collection("latest", viewOn="log", pipeline=[{"$sort": {"n": -1, "_id": 1}}, {"$limit": 1}])
        db.create_collection("a_view_of_a_view", viewOn="emails", pipeline=[{"$count": "n"}], collation=CASELESS)

    def assert_copied(self, *arguments):
        result = self.copy(*arguments)
        self.assertEqual((result.get("left_out"), result["warnings"]), (None, []))
        self.assertEqual(described(self.target), described(self.db))

    def test_every_kind_is_as_mongorestore_makes_it(self):
        self.create_every_kind()
        restored = self.target.client[self.db.name + "_restored"]
        archive = f"--archive={self.root}/dump"
        subprocess.run([adapter.PROGRAMS / "mongodump", "--quiet", "--uri", self.url, archive], check=True)
        subprocess.run([adapter.PROGRAMS / "mongorestore", "--quiet", "--uri", self.target_url.replace(self.db.name, ""), archive,
                        "--bypassDocumentValidation", "--maintainInsertionOrder", f"--nsFrom={self.db.name}.*", f"--nsTo={restored.name}.*"], check=True)
        self.assert_copied(self.url, self.target_url)
        self.assertEqual(described(self.target), described(restored))
        self.assertEqual(self.target.users.find_one({"email": "7@A"})["_id"], "B7")
        for email in "spare@", "0@a", "1@a":
            self.db.users.update_one({"_id": "B1" if email == "0@a" else "a0"}, {"$set": {"email": email}})
        self.db.log.insert_many([{"_id": -n, "n": n} for n in range(1, 10)])
        self.db.places.create_index("later")
        self.assert_copied(self.url, self.target_url, "--fresh", "--replace")

    def test_the_roles_read_and_read_write_suffice_for_valid_documents(self):
        self.create_every_kind()
        urls = self.as_user(self.db, self.url, ["read"]), self.as_user(self.target, self.target_url, ["readWrite"])
        (left_out,) = self.copy(*urls)["left_out"]
        self.assertRegex(left_out, "^the options validator, validationLevel of users, because .*privilege")
        self.assertEqual(self.target.users.count_documents({}), 601)
        self.db.users.delete_one({"email": None})
        self.assert_copied(*urls, "--replace")

    def test_missing_privileges_are_named(self):
        self.create_users()
        self.db.create_collection("emails", viewOn="users", pipeline=[])
        out, _ = self.finish(self.start(self.as_user(self.db, self.url, actions=["find"]), self.target_url))
        for what in "any options of users", "any indexes of users", "the view emails":
            self.assertIn(f"Left out: {what}, because the source's user may not list", out)
        self.target.users.drop()
        url = self.as_user(self.target, self.target_url, actions=["find", "insert", "update", "remove", "createCollection", "listCollections"])
        self.assertEqual([each.split(", because")[0] for each in self.copy(self.url, url)["left_out"]],
                         ["the index email_1 of users", "the options validator, validationLevel of users"])

    def test_existing_definitions_are_kept_and_named(self):
        self.create_users()
        self.db.create_collection("log", capped=True, size=4096)
        self.db.create_collection("emails", viewOn="users", pipeline=[], collation=CASELESS)
        self.db.system.js.insert_one({"_id": "f"})
        self.target.create_collection("users", validator={"bio": {"$exists": True}})
        self.target.users.create_index("email")
        self.target.log.create_index("own")
        self.target.create_collection("emails", viewOn="log", pipeline=[])
        before = described(self.target)
        self.assertEqual([each.split(", because")[0] for each in self.copy(self.url, self.target_url)["left_out"]],
                         ["the stored functions in system.js", "the view emails", "the insertion order of log", "the options capped, size of log",
                          "the index email_1 of users", "the options validator, validationLevel, collation of users"])
        before["users"]["documents"] = described(self.db)["users"]["documents"]
        self.assertEqual(described(self.target), before)

    def test_a_time_series_fails_the_copy_until_it_is_excluded(self):
        self.create_users()
        self.db.create_collection("series", timeseries={"timeField": "at"})
        self.assertIn("the collection series is a time series", self.refusal(self.url, self.target_url))
        self.copy(self.url, self.target_url, "--replace", "--source-option", 'exclude_tables=["series"]')
        self.db.series.drop()
        self.assertEqual(described(self.target), described(self.db))

    def test_a_copy_that_is_killed_between_indexes_resumes(self):
        self.create_users()
        self.db.sessions.insert_many([{"_id": n} for n in range(3)])
        self.db.sessions.create_index("seen", expireAfterSeconds=60)
        admin = self.target.client.admin
        stall = {"failCommands": ["createIndexes"], "blockConnection": True, "blockTimeMS": 20_000, "errorCode": 11601, "namespace": f"{self.db.name}.users"}
        hits = admin.command("configureFailPoint", "failCommand", mode={"times": 1}, data=stall)["count"]
        process = self.start(self.url, self.target_url)
        admin.command("waitForFailPoint", "failCommand", timesEntered=hits + 1, maxTimeMS=120_000)
        process.kill()
        process.wait()
        self.assertEqual([len(self.target[name].index_information()) for name in ("sessions", "users")], [2, 1])
        for database in self.db, self.target:  # as the TTL index would
            database.sessions.delete_one({"_id": 0})
        self.assert_copied(self.url, self.target_url)

    def test_a_followed_copy_gets_them_at_its_finish(self):
        self.create_every_kind()
        process = self.start(self.url, self.target_url, "--follow", "--json")
        wait_for(lambda: self.target.users.count_documents({}) == 601, "the copy")
        process.send_signal(signal.SIGTERM)
        self.assertIn("until --finish", json.loads(self.finish(process)[0])["left_out"][0])
        self.db.log.insert_many([{"_id": -n, "n": n} for n in range(1, 10)])
        self.db.later.create_index("a")
        self.assertNotIn("Left out", self.finish(self.start(self.url, self.target_url, "--finish"))[0])
        self.assertEqual(described(self.target), described(self.db))


if __name__ == "__main__":
    main()
