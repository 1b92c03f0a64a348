# SPDX-License-Identifier: Apache-2.0
"""ExtractNewDocumentState gives the same records on Sluice as in Debezium on a Connect worker."""
import unittest
from datetime import datetime
from typing import Any

import bson

from tests.servers.connect.mongodb_source_test import END, OID, PLAIN, RESUMED, VALUES, Comparison
from tests.servers.connect.rig import DEBEZIUM_3_1_MONGODB, DEBEZIUM_MONGODB, Config, Record, Sluice
from tests.servers.mongodb.replica_set import running
from tests.support.command_line import BUILD, main

CLASS = "io.debezium.connector.mongodb.MongoDbConnector"
MODE = "delete.tombstone.handling.mode"
IDS = [1, bson.Int64(2**40), 2.5, "é😀\"\x1f", OID, {"a": 1, "b": {"c": OID}}, bson.Binary(b"0123456789abcdef", 4), datetime(2020, 1, 2, 3, 4, 5, 120000),
       datetime(1960, 1, 1), bson.Decimal128("7.10"), True, None]
ORDINARY = {"text": "é😀\n NaN", "int": -5, "long": bson.Int64(5), "double": 1.0, "big": -1.25e100, "price": bson.Decimal128("1.10"), "yes": True, "none": None,
            "oid": OID, "at": datetime(2025, 3, 1, 10, 0, 0, 120000), "before": datetime(1969, 1, 1), "time": bson.Timestamp(7, 2), "bytes": b"\xff\x00",
            "address": {"city": "Oslo", "geo": {"lat": 59.9}}, "tags": ["a", "b"], "regex": bson.Regex('^a/"b', "im"),
            "lines": [{"sku": "a", "n": 1}, {"sku": "b", "note": "x"}]}
UNUSUAL = {name: VALUES[name] for name in ("doubles", "decimals", "text", "binary", "time", "old")} | {
    "empty": {}, "no items": [], "9-é😀": {"a b": 1}, "code": bson.Code("f()"), "scoped": bson.Code("g()", {"x": 1}), "least": bson.MinKey(),
    "ref": bson.DBRef("a", OID), "grid": [[1, 2], [3]], "nested": [[{"a": 1}], [{"a": 2}]], "many": list(range(40)),
    "sparse": [{"later": [], "never": [], "a": None, "inner": {"x": 1, "y": 2}}, {"a": "x", "later": [1], "inner": {"y": 3}}]}
MIXED = {"mixed": [1, "a", {"b": [None, 2.5]}, [], [True], datetime(2020, 1, 2)]}


def unwrap(options: Config) -> dict[str, object]:
    return {"transforms": "flat", "transforms.flat.type": "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState",
            **{f"transforms.flat.{name}": value for name, value in options.items()}}


class Unwrapping(Comparison):
    @staticmethod
    def comparable(record: Record) -> tuple[Any, ...]:
        """In Debezium, a tombstone also has the headers of its delete, before its own."""
        headers = [header for header in record.headers if not header[0].startswith(("sluice.", "__debezium.context"))]
        return record.key, record.value, headers if record.value else headers[-1:]

    def check(self, document: dict[str, Any], variants: dict[str, Config]) -> None:
        """Each variant is a connector. No document changes after its update, so that both sides look up the same one."""
        self.db.a.insert_many([{"_id": n, "old": 1, "inner": {"n": 1}} for n in range(10, 14)] + [{"_id": 14, **document}])
        for prefix, config in variants.items():
            self.start({"connector.class": CLASS, "topic.prefix": prefix, "database.include.list": self.name, **config},
                       "mongodb.connection.string", f"{prefix}-{self.name}", **RESUMED)
        for prefix in variants:
            for stack in self.stacks:
                stack.records(f"{prefix}.{self.name}.a", 5)
        self.db.a.insert_many([{"_id": each} for each in IDS] + [{"_id": 20, **document}])
        self.db.a.update_one({"_id": 10}, {"$set": {"all": ORDINARY, "inner.n": bson.Int64(7), "nan": float("nan")}, "$unset": {"old": 1}})
        self.db.a.update_one({"_id": 11}, {"$unset": {"old": 1}})
        self.db.a.replace_one({"_id": 12}, {"new": 1})
        self.db.a.delete_many({"_id": {"$in": [13, 14]}})
        self.db.a.insert_one({"_id": END})
        self.compare(*(f"{prefix}.{self.name}.a" for prefix in variants))


class Debezium31(Unwrapping):
    plugins = DEBEZIUM_3_1_MONGODB

    def test_options(self) -> None:
        self.check(ORDINARY | UNUSUAL, {
            "defaults": unwrap({}),
            "old": unwrap({"drop.tombstones": "false", "delete.handling.mode": "rewrite", "add.fields": "op,collection,source.db:database",
                           "add.headers": "op,collection", "add.fields.prefix": "_"}) | PLAIN,
            "partial": unwrap({MODE: "rewrite", f"{MODE}.rewrite-with-id": "true", "flatten.struct": "true", "flatten.struct.delimiter": "/"})
            | {"capture.mode": "change_streams"},
            "images": unwrap({MODE: "rewrite-with-tombstone", "add.fields": "op"}) | {"capture.mode": "change_streams_update_full_with_pre_image"}})

    def test_arrays_as_documents(self) -> None:
        self.check(ORDINARY | UNUSUAL | MIXED, {"numbered": unwrap({"array.encoding": "document", MODE: "tombstone"}),
                                                "avro": unwrap({"array.encoding": "document", "field.name.adjustment.mode": "avro"})})


class Debezium36(Unwrapping):
    more_jars = (DEBEZIUM_MONGODB,)

    def test_ordinary_documents(self) -> None:
        self.check(ORDINARY, {"newer": unwrap({}) | {"extended.headers.enabled": "false"},
                              "flat": unwrap({MODE: "rewrite", "flatten.struct": "true", "add.fields": "op", "add.headers": "op"})})


class OldKeys(unittest.TestCase):
    def test_hosts_and_name_of_debezium_1(self) -> None:
        server = self.enterContext(running())
        client, stack = self.enterContext(server.client()), self.enterContext(Sluice(BUILD))
        client.shop.orders.insert_one({"_id": 1, "a-b": [1, None], "at": [datetime(1970, 1, 2)]})
        client.admin.command("createUser", "old", pwd="p@ss/word", roles=["root"])
        for number, hosts in enumerate((f"rs0/127.0.0.1:{server.port}", f"127.0.0.1:{server.port}")):
            stack.run(f"old{number}", {"connector.class": CLASS, "mongodb.hosts": hosts, "mongodb.name": f"old{number}", "mongodb.user": "old",
                                       "mongodb.password": "p@ss/word", "collection.whitelist": "shop.orders"}
                      | unwrap({"sanitize.field.names": "true"}) | PLAIN)
            self.assertEqual([record.json() for record in stack.records(f"old{number}.shop.orders", 1)],
                             [({"id": 1}, {"_id": 1, "a_b": [1, None], "at": [86_400_000]})])


if __name__ == "__main__":
    main()
