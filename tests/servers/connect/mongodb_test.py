# SPDX-License-Identifier: Apache-2.0
"""MongoSinkConnector's configurations give the same BSON on Sluice as on Kafka Connect."""
import base64
import contextlib
import json
import tempfile
import unittest
import uuid
from datetime import datetime
from pathlib import Path

import bson

from tests.servers.connect.rig import JSON, STRING, Connect, Sluice, properties
from tests.servers.mongodb.adapter import Server
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

PACKAGE = "com.mongodb.kafka.connect.sink"
WORKER = {"key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false"}
WITH_SCHEMAS = {"value.converter": JSON, "value.converter.schemas.enable": "true"}


def strategies(document_id, write="DefaultWriteModel", **more):
    return {"document.id.strategy": f"{PACKAGE}.processor.id.strategy.{document_id}Strategy",
            "writemodel.strategy": f"{PACKAGE}.writemodel.strategy.{write}Strategy"} | {key.replace("_", "."): value for key, value in more.items()}


def encoded(value):
    return value if value is None or isinstance(value, bytes) else json.dumps(value).encode()


def comparable(document):
    """The document's BSON, with the type in place of each value that differs between runs."""
    for name, value in document.items():
        if isinstance(value, (bson.ObjectId, uuid.UUID)) or name.endswith("TS"):
            document[name] = type(value).__name__
    return bson.encode(document)


class Mongodb(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(contextlib.ExitStack())
        cls.server = Server(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        cls.server.prepare()
        stack.callback(cls.server.stop)
        cls.server.start()
        cls.server.provision()
        cls.client = stack.enter_context(cls.server.client())
        cls.stacks = {"connect": stack.enter_context(Connect(WORKER)), "sluice": stack.enter_context(Sluice(BUILD, WORKER))}

    def setUp(self):
        self.name = self.id().rsplit(".test_", 1)[1][:40]

    def start(self, side, config, topics):
        for topic, records in topics.items():
            self.stacks[side].produce(topic, [(encoded(key), encoded(value)) for key, value in records])
        self.stacks[side].post(self.name, {
            "connector.class": "com.mongodb.kafka.connect.MongoSinkConnector", "topics": ",".join(topics), "database": f"{side}_{self.name}",
            "connection.uri": self.server.uri.replace("//", f"//sluice:{PASSWORD}@")} | config)
        self.addCleanup(self.stacks[side].delete, self.name)

    def documents(self, side):
        database = self.client[f"{side}_{self.name}"]
        return {name: list(database[name].find()) for name in database.list_collection_names()}

    def compare(self, config, records, topics=None):
        """Returns Sluice's collections. The last record of each topic must have a field `end`."""
        topics = topics or {f"shop.{self.name}": records}
        found = {}
        for side in self.stacks:
            self.start(side, config, topics)
        for side, stack in self.stacks.items():
            def has_ended(side=side, stack=stack):
                stack.is_running(self.name)
                return sum("end" in document for documents in self.documents(side).values() for document in documents) == len(topics)

            wait_for(has_ended, f"the last documents of {side}", interval=0.2)
            found[side] = {name: [comparable(document) for document in documents] for name, documents in self.documents(side).items()}
        self.assertEqual(*({name: [bson.decode(each) for each in documents] for name, documents in side.items()} for side in found.values()))
        self.assertEqual(*found.values())
        return self.documents("sluice")

    def test_plain_json(self):
        value = {"n": 1, "big": 2**53 + 1, "real": 1.0, "long": 0.1234567890123456789, "text": "é😀\0", "none": None, "at": {"$date": 5},
                 "list": [1, [True], {"b": 1, "a": {}}], "a.b": 1}
        found = self.compare({}, [(None, value), (None, value), (None, {"_id": 7, "v": 1}), (None, {"_id": 7, "end": 1})])
        first, second, own = found["shop.plain_json"]
        self.assertLess(first["_id"], second["_id"])
        self.assertLess(abs(first["_id"].generation_time.timestamp() - datetime.now().timestamp()), 3600)
        self.assertEqual((type(first["n"]), own), (bson.Int64, {"_id": 7, "end": 1}))

    def test_types_of_a_schema(self):
        def logical(kind, name, **more):
            return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}"} | more

        def unscaled(number):
            return base64.b64encode(number.to_bytes(17, "big", signed=True)).decode()

        money = logical("bytes", "Decimal", parameters={"scale": "2"})
        columns = {kind: ({"type": kind}, 7) for kind in ("int8", "int16", "int32", "int64", "double")} | {
            "float": ({"type": "float"}, 0.1), "bytes": ({"type": "bytes"}, "AP8="), "day": (logical("int32", "Date"), -3),
            "time": (logical("int32", "Time"), 1500), "at": (logical("int64", "Timestamp"), 1700000000123),
            "prices": ({"type": "array", "items": money}, [unscaled(n) for n in (1250, -1, 0, 10**34 - 1, -(10**36))]),
            "default": ({"type": "string", "optional": True, "default": "x"}, None), "null": ({"type": "int32", "optional": True}, None),
            "map": ({"type": "map", "keys": {"type": "string"}, "values": {"type": "int16"}}, {"z": 1, "a": 2}),
            "end": ({"type": "struct", "fields": [{"field": "b", "type": "boolean"}]}, {"b": True})}
        schema = {"type": "struct", "fields": [kind | {"field": name} for name, (kind, _) in columns.items()]}
        found = self.compare(WITH_SCHEMAS | {"collection": "c"}, [(None, {"schema": schema, "payload": {name: value for name, (_, value) in columns.items()}})])
        self.assertEqual(found["c"][0]["prices"][0], bson.Decimal128("12.50"))

    def test_extended_json(self):
        self.compare({"key.converter": STRING, "value.converter": STRING} | strategies("ProvidedInValue"), [
            (b"any key", {"_id": {"$numberLong": "1"}, "n": 1, "big": 2**40, "real": 1.5, "at": {"$date": "2024-02-29T10:00:00Z"},
                          "price": {"$numberDecimal": "1.10"}, "end": {"$oid": "0123456789abcdef01234567"}})])

    def test_raw_bson(self):
        self.compare({"value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"},
                     [(None, bson.encode({"n": 1, "end": bson.Timestamp(1, 2)}))])

    def test_collections_by_topic(self):
        config = {"collection": "rest", "topic.override.eu.west-1.collection": "west", "topic.override.own.collection": ""}
        found = self.compare(config | strategies("KafkaMetaData"), None, {topic: [(None, {"n": 1}), (None, {"end": 1})] for topic in ("eu.west-1", "own", "other")})
        self.assertEqual({name: documents[1]["_id"] for name, documents in found.items()}, {"west": "eu.west-1#0#1", "own": "own#0#1", "rest": "other#0#1"})

    def test_routed_topic(self):
        config = {"transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
                  "transforms.route.regex": r"shop\.(.*)", "transforms.route.replacement": "$1",
                  "topics": "shop.routed_topic,routed_topic"}  # the original fails on a name that is not listed
        self.assertEqual(list(self.compare(config, [(None, {"end": 1})])), ["routed_topic"])

    def test_full_key_and_deletes(self):
        one, two = {"id": 1, "region": "eu"}, {"id": 2}
        self.compare(strategies("FullKey", delete_on_null_values="true"),
                     [(one, {"old": 1}), (two, {"n": 1}), (one, {"n": 2}), (two, None), (None, {"end": 1})])

    def test_id_in_key_and_updates(self):
        self.compare(strategies("ProvidedInKey", "UpdateOneTimestamps", document_id_strategy_overwrite_existing="true"),
                     [({"_id": "a"}, {"_id": 1, "x": 1}), ({"_id": "a"}, {"y": 2}), ({"_id": 2}, {"end": 1})])

    def test_business_key(self):
        config = strategies("PartialValue", "ReplaceOneBusinessKey", document_id_strategy_partial_value_projection_type="AllowList",
                            document_id_strategy_partial_value_projection_list="no, to.city")
        rows = [{"no": 1, "to": {"city": "a", "gate": 1}, "old": 1}, {"no": 1, "to": {"city": "b"}}, {"no": 1, "to": {"city": "a", "gate": 2}},
                {"no": 2, "end": 1}]
        self.assertEqual(len(self.compare(config, [(None, row) for row in rows])["shop.business_key"]), 3)

    def test_partial_key(self):
        config = strategies("PartialKey", "UpdateOneDefault", document_id_strategy_partial_key_projection_type="allowlist",
                            document_id_strategy_partial_key_projection_list="id,tags.a", delete_on_null_values="true")
        self.compare(config, [({"id": 1, "x": 1}, {"a": 1}), ({"id": 1, "x": 2}, {"b": 1}), ({"id": 2}, {"a": 1}), ({"id": 2, "x": 1}, None),
                              ({"id": 3, "tags": [{"a": 1, "b": 2}, 5]}, {"end": 1})])

    def test_a_partial_id_drops_an_unlisted_id(self):
        rows = [{"_id": 1, "no": 1}, {"no": 1, "_id": 2}, {"_id": 3, "no": {"_id": 4}}, {"_id": {"a": 1}, "no": 2, "end": 1}]
        for side in "Key", "Value":
            self.name, prefix = f"partial_id_{side.lower()}", f"document.id.strategy.partial.{side.lower()}.projection"
            config = strategies(f"Partial{side}", document_id_strategy_overwrite_existing="true") | {f"{prefix}.type": "AllowList", f"{prefix}.list": "no"}
            self.assertEqual(len(self.compare(config, [(row, row) for row in rows])[f"shop.{self.name}"]), 3)

    def test_inserts(self):
        config = strategies("ProvidedInValue", "InsertOneDefault", errors_tolerance="all", max_batch_size="1")
        found = self.compare(config, [(None, {"_id": 1, "v": 1}), (None, {"_id": 1, "v": 2}), (None, {"v": 3}), ({"k": 1}, None), (None, [1]),
                                      (None, {"_id": 3, "end": 1})])
        self.assertEqual(found["shop.inserts"], [{"_id": 1, "v": 1}, {"_id": 3, "end": 1}])

    def test_a_rejection_repeats_no_insert(self):
        sluice = self.stacks["sluice"]
        config = strategies("ProvidedInValue", "InsertOneDefault", errors_tolerance="all", collection="by_key")
        self.start("sluice", config, {self.name: [(b"b", {"_id": 0})]})
        wait_for(lambda: self.documents("sluice").get("by_key"), "the first document")
        key = sluice.keys[self.name]
        sluice.daemon.write("submitted.json", json.dumps(sluice.configs[self.name]))
        sluice.delete(self.name)
        sluice.daemon.write("worker.properties", properties(sluice.worker_settings))
        sluice.daemon.command("import", "connect", sluice.daemon.root / "submitted.json", "--worker", sluice.daemon.root / "worker.properties")
        file = sluice.daemon.root / f"connectors.d/{key}.toml"
        file.write_text(file.read_text().replace("by_key", "{key}"))
        sluice.daemon.command("reload")
        sluice.produce(self.name, [(name, encoded({"_id": n})) for name, n in ((b"b", 1), (b"b", 1), (b"a", 2), (b"b", 3))])
        wait_for(lambda: {"_id": 3} in self.documents("sluice").get("b", []), "the last document")
        letters = wait_for(lambda: sluice.daemon.get(f"connectors/{key}/dead-letters")["dead_letters"], "the dead letter")
        self.assertEqual((len(letters), self.documents("sluice")["a"]), (1, [{"_id": 2}]), letters)

    def test_a_replay_adds_no_documents(self):
        sluice = self.stacks["sluice"]
        for name, config in ("oid", {}), ("uuid", strategies("Uuid")):
            self.name = f"replay_{name}"
            self.start("sluice", config | {"collection": "c"}, {self.name: [(None, {"n": n}) for n in range(300)]})
            collection = self.client[f"sluice_{self.name}"].c
            wait_for(lambda collection=collection: collection.count_documents({}) == 300, "the documents")
            ids = collection.distinct("_id")
            collection.delete_one({"n": 299})
            sluice.run(f"{self.name}_again", sluice.configs[self.name])
            wait_for(lambda collection=collection: collection.find_one({"n": 299}), "the replay")
            self.assertCountEqual(collection.distinct("_id"), ids)
        self.assertEqual(uuid.UUID(ids[0]).version, 4)

    def test_bad_records_are_rejected_alone(self):
        config = strategies("PartialValue", "ReplaceOneBusinessKey", errors_tolerance="all", value_projection_type="AllowList", value_projection_list="k")
        deep = b'{"k":1,"a":' * 190 + b"1" + b"}" * 190
        bad = [b"{", b'{"k":1} x', b"[1]", b"\x05\0\0\0\0\0", b"\x0c\0\0\0\x02k\0\xff\0\0\0\0", deep, {"other": 1}, {"k": 1, "$set": {}}, None]
        config |= {"value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter", "collection": "c"}
        self.start("sluice", config, {self.name: [({"k": 1}, value) for value in [{"k": 1}, *bad, bson.encode({"k": 2})]]})
        collection = self.client[f"sluice_{self.name}"].c
        wait_for(lambda: collection.find_one({"k": 2}), "the last document")
        self.assertEqual(list(collection.find({}, {"_id": False})), [{"k": 1}, {"k": 2}])


if __name__ == "__main__":
    main()
