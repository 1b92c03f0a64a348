# SPDX-License-Identifier: Apache-2.0
"""Mirrors into MongoDB collections with unique indexes and collations."""
import os
import random

from pymongo import UpdateOne
from pymongo.errors import DuplicateKeyError

from tests.servers.mongodb.mirror_test import Shop
from tests.support.command_line import main
from tests.support.waiting import wait_for

CASELESS = {"locale": "en", "strength": 2}


class Unique(Shop):
    def setUp(self):
        super().setUp()
        self.users = self.db.users

    def mirror_users(self, **settings):
        (self.target,) = self.mirror("mongodb", **settings)
        self.copy = self.target.client.database.users

    def index_both(self, key, **options):
        for collection in self.users, self.copy:
            collection.create_index(key, unique=True, **options)

    def swap(self, field, one, other):
        values = [self.users.find_one({"_id": each})[field] for each in (one, other)]
        for key, value in (one, "spare"), (other, values[0]), (one, values[1]):
            self.users.update_one({"_id": key}, {"$set": {field: value}})

    def assert_settled(self):
        self.assertNotIn("duplicate key", self.drain())
        self.assert_equal([self.target])
        self.assertEqual(set(self.target.client.tables()), {"users", "sluice_checkpoints"})

    def test_a_value_moves_to_another_document(self):
        self.mirror_users()
        self.index_both("email", collation=CASELESS, partialFilterExpression={"email": {"$exists": True}})
        self.index_both("tags", sparse=True)
        self.users.insert_many([{"_id": n, "email": f"{n}@a", "tags": [n, -n]} for n in range(1, 5)])
        self.assert_settled()
        # The update is sent after the insert.
        self.users.update_one({"_id": 1}, {"$unset": {"email": 1}})
        self.users.insert_one({"_id": 5, "email": "1@A"})
        self.assert_settled()
        self.swap("email", 2, 3)
        self.swap("tags", 3, 4)
        self.assert_settled()

    def test_the_largest_documents_swap_values(self):
        self.mirror_users()
        self.index_both("email")
        self.users.insert_many([{"_id": n, "email": f"{n}@abc", "text": "x" * (2**24 - 42)} for n in range(2)])
        self.assert_settled()
        self.swap("email", 0, 1)
        self.assert_settled()

    def test_a_permutation_spans_many_batches(self):
        self.mirror_users(batching={"max_records": 500})
        self.index_both("rank")
        self.users.insert_many([{"_id": n, "rank": n} for n in range(5000)])
        self.assert_settled()
        self.users.update_many({}, {"$inc": {"rank": 5000}})
        self.users.bulk_write([UpdateOne({"_id": n}, {"$set": {"rank": n * 1777 % 5000}}) for n in range(5000)])
        self.assert_settled()

    def test_kills_and_snapshots_beside_changes(self):
        seed = int(os.environ.get("SLUICE_TEST_SEED") or random.randrange(2**32))
        print("SLUICE_TEST_SEED =", seed)
        chance = random.Random(seed)
        self.mirror_users(batching={"max_records": 50})
        self.index_both("email")
        self.users.insert_many([{"_id": n, "email": n} for n in range(600)])

        def change():
            key, value = chance.randrange(600), chance.randrange(700)
            try:
                match chance.randrange(4):
                    case 0 if self.users.count_documents({"_id": {"$in": [key, 599 - key]}}) == 2:
                        self.swap("email", key, 599 - key)
                    case 1:
                        self.users.update_one({"_id": key}, {"$set": {"email": value}}, upsert=True)
                    case 2:
                        self.users.delete_one({"email": value})
                        self.users.replace_one({"_id": key}, {"email": value}, upsert=True)
                    case 3:
                        self.users.delete_one({"_id": key})
                        self.users.insert_one({"_id": key, "email": value})
            except DuplicateKeyError:
                pass

        for turn in range(6):
            self.daemon.start()
            if turn % 2:
                self.await_streaming("mongodb", "users")
                self.daemon.command("connector", "snapshot", "mongodb", "users")
            for _ in range(chance.randrange(50, 300)):
                change()
            wait_for(lambda: self.daemon.status("mongodb_sink")["tables"], "the first record")
            self.assertEqual(self.problems("mongodb"), [])
            self.daemon.kill()
            for _ in range(100):
                change()
        self.assert_settled()

    def test_an_index_that_the_source_lacks_is_reported_and_loses_nothing(self):
        self.mirror_users()
        self.copy.create_index("email", unique=True)
        self.users.insert_many([{"_id": n, "email": "ann"} for n in range(4)])
        for _ in range(2):  # the second run has no records
            self.assertIn("3 documents are missing or outdated in users: E11000", self.drain(code=1))
        self.users.delete_one({"_id": 1})
        self.users.update_one({"_id": 2}, {"$set": {"name": "Ann"}})
        self.assertIn("2 documents are missing", self.drain(code=1))
        self.assertEqual(list(self.copy.find()), [{"_id": 0, "email": "ann"}])
        self.copy.drop_index("email_1")
        self.assert_settled()

    def test_a_foreign_document_is_kept_and_reported(self):
        self.mirror_users()
        self.index_both("email")
        self.users.insert_one({"_id": 1, "email": "ann"})
        self.daemon.start()
        self.await_equal([self.target])
        self.copy.insert_one({"_id": "foreign", "email": "bob"})
        self.users.update_one({"_id": 1}, {"$set": {"email": "bob"}})
        self.users.insert_one({"_id": 2, "email": "eve"})
        wait_for(lambda: self.problems("mongodb") == ["mongodb.duplicate_key"], "the report", seconds=120, interval=1)
        self.assertEqual({each["_id"]: each["email"] for each in self.copy.find()}, {1: "ann", 2: "eve", "foreign": "bob"})
        self.copy.delete_one({"_id": "foreign"})
        self.await_equal([self.target])
        wait_for(lambda: not self.problems("mongodb"), "the end of the report")

    def test_a_new_collection_gets_its_collation(self):
        self.db.create_collection("users", collation=CASELESS)
        self.users.insert_many([{"_id": f"{'aB'[n % 2]}{n}"} for n in range(1500)] + [{"_id": "ann"}, {"_id": {"name": "bob"}}])
        self.mirror_users()
        self.daemon.start()
        self.await_equal([self.target])
        self.assertEqual(self.copy.options(), self.users.options())
        self.users.delete_many({"_id": {"$in": ["ann", {"name": "bob"}]}})
        self.users.insert_many([{"_id": "ANN"}, {"_id": {"name": "BOB"}}])
        self.await_equal([self.target])
        for repair in "verify", "snapshot":
            self.copy.delete_one({"_id": "ANN"})
            self.copy.insert_one({"_id": "Ann"})
            if repair == "verify":
                (table,) = self.verify("mongodb")["tables"]
                self.assertEqual([table[kind] for kind in ("changed", "missing", "extra")], [0, 1, 1], table)
                self.assertEqual(self.verify("mongodb", "--repair")["tables"][0]["result"], "equal")
            else:
                self.daemon.command("connector", "snapshot", "mongodb", "users")
            self.await_equal([self.target])
        self.assertEqual(self.problems("mongodb"), [])

    def test_a_replaced_collection_with_another_collation_is_reported(self):
        self.users.insert_one({"_id": "ann"})
        self.mirror_users()
        self.daemon.start()
        self.await_equal([self.target])
        self.db.create_collection("next", collation=CASELESS).insert_one({"_id": "Bob"})
        self.db["next"].rename("users", dropTarget=True)
        wait_for(lambda: "mongodb.collation" in self.problems("mongodb"), "the warning")
        self.await_equal([self.target])  # a write of the reload would create the dropped collection again
        self.copy.drop()
        self.daemon.command("connector", "snapshot", "mongodb", "users")
        wait_for(lambda: self.copy.find_one({"_id": "bob"}) and not self.problems("mongodb"), "the new collection")

    def test_a_replaced_collection_without_a_collation_is_reported(self):
        self.db.create_collection("users", collation=CASELESS).insert_one({"_id": "ann"})
        self.mirror_users()
        self.drain()
        self.db["next"].insert_one({"_id": "Bob"})
        self.db["next"].rename("users", dropTarget=True)
        self.daemon.start()
        self.await_equal([self.target])
        self.assertEqual((self.copy.count_documents({"_id": "bob"}), self.problems("mongodb")), (1, ["mongodb.collation"]))
        self.daemon.kill()
        self.daemon.start()
        self.await_streaming("mongodb", "users")
        self.assertEqual(self.problems("mongodb"), ["mongodb.collation"])
        self.copy.drop()
        self.daemon.command("connector", "snapshot", "mongodb", "users")
        self.await_equal([self.target])
        self.assertEqual((self.copy.count_documents({"_id": "bob"}), self.problems("mongodb")), (0, []))

    def test_a_collation_that_the_source_lacks_merges_no_documents(self):
        self.mirror_users()
        self.copy.database.create_collection("users", collation=CASELESS)
        self.users.insert_many([{"_id": "ann"}, {"_id": "ANN"}])
        self.assertIn("1 document is missing", self.drain(code=1))
        self.users.delete_one({"_id": "ann"})
        self.assert_settled()
        self.users.insert_one({"_id": "Ann"})
        self.assertIn("For another collation, drop the collection", self.drain(code=1))
        self.copy.drop()
        self.daemon.start()
        wait_for(lambda: self.daemon.status("mongodb_source")["tables"], "the source")
        self.daemon.command("connector", "snapshot", "mongodb", "users")
        self.await_equal([self.target])
        wait_for(lambda: not self.problems("mongodb"), "the end of the report")


if __name__ == "__main__":
    main()
