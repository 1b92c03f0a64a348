# SPDX-License-Identifier: Apache-2.0
"""MongoDB's and Debezium's source connectors give the same topics, keys and values on Sluice as on Kafka Connect."""
import json
import re
import struct
import unittest
from datetime import datetime

import bson
from bson.raw_bson import RawBSONDocument

from tests.servers.connect.rig import DEBEZIUM_MONGODB, JSON, PLUGINS, STRING, Connect, Sluice
from tests.servers.mongodb.replica_set import running
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

END = "the last document"
OID = bson.ObjectId("0123456789abcdef01234567")
IDS = [1, bson.Int64(2), 2.5, "é😀\"\x1f", OID, {"a": 1, "b": [1, {"c": OID}]}, bson.Binary(b"0123456789abcdef", 4), datetime(2020, 1, 2),
       bson.Decimal128("7.10"), True, None]
VALUES = {
    "doubles": [0.0, -0.0, 1.0, 0.1, 0.001, 0.00099, 1234567.5, 1e7, -1.25e100, 1.7976931348623157e308, float("nan"), float("inf"), float("-inf")],
    "integers": [0, -2**31, bson.Int64(5), 2**63 - 1], "decimals": [bson.Decimal128(text) for text in ("1.10", "1E+400", "NaN", "-0", "-Infinity")],
    "text": "".join(map(chr, range(0x378))) + "日本語ー हिन्दी \u200b\u2028\u3000\ue000\ufeff\uffff😀€", "": {}, "é\n": [[], [None, True]],
    "binary": [b"", b"\xff\x00", bson.Binary(b"old", 2), bson.Binary(b"a", 0x8A)], "oid": OID, "time": bson.Timestamp(2**32 - 1, 2),
    "dates": [datetime(1, 1, 1), datetime(1969, 12, 31, 23, 59, 59, 999000), datetime(1970, 1, 1), datetime(2025, 3, 1, 10, 0, 0, 120000)],
    "regex": bson.Regex('^a/"b', "im"), "code": [bson.Code("f()"), bson.Code("g()", {"x": 1})], "limits": [bson.MinKey(), bson.MaxKey()]}
# PyMongo cannot write undefined, a symbol, a DBPointer or a date after the year 9999.
OLD_TYPES = b"\x06u\0\x0es\0\2\0\0\0a\0\x0cp\0\4\0\0\0a.b\0" + OID.binary + b"\x09far\0" + struct.pack("<q", 2**50) + b"\0"
VALUES["old"] = RawBSONDocument(struct.pack("<i", len(OLD_TYPES) + 4) + OLD_TYPES)
# Debezium's first stream only finds its position.
RESUMED = {"$or": [{"appName": {"$regex": "1$"}}, *({f"cursor.originatingCommand.pipeline.0.$changeStream.{option}": {"$exists": True}}
                                                  for option in ("resumeAfter", "startAfter", "startAtOperationTime"))]}
PLAIN = {"key.converter": JSON, "key.converter.schemas.enable": "false", "value.converter": JSON, "value.converter.schemas.enable": "false"}


def comparable(record):
    """The key's bytes, and the value with its members in order, without Debezium's version and its own clock."""
    value = record.value and record.value.decode()
    if value and '"connector":"mongodb"' in value:
        value = re.sub(r'("op":"\w"),"ts_ms":\d+|"version":"[\w.]+"', r"\1", value)
        if '"op":"r"' in value:
            value = re.sub(r'("ts_.s"|"ord"):-?\d+', r"\1", value)
    return record.key, value


class Comparison(unittest.TestCase):
    maxDiff = None
    more_jars = ()  # the two connectors need different versions of the driver
    plugins = PLUGINS
    comparable = staticmethod(comparable)

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(running())
        cls.client = cls.enterClassContext(cls.server.client())
        cls.stacks = [cls.enterClassContext(stack) for stack in (Connect(more_jars=cls.more_jars, plugins=cls.plugins), Sluice(BUILD))]

    def setUp(self):
        self.name = self.id().rsplit(".test_", 1)[1][:40]
        self.db = self.client[self.name]
        self.db.create_collection("a", changeStreamPreAndPostImages={"enabled": True})

    def start(self, config, key="connection.uri", name=None, **stream):
        """Waits until both sides read their change streams."""
        name = name or self.name
        for side, stack in enumerate(self.stacks):
            stack.run(name, {"connector.class": "com.mongodb.kafka.connect.MongoSourceConnector",
                             key: f"{self.server.login_uri}?replicaSet=rs0&appName={name}{side}"} | config)
            self.addCleanup(stack.delete, name)
            waiting = [{"$currentOp": {}}, {"$match": {"appName": f"{name}{side}", "op": "getmore", "cursor.tailable": True, **stream}}]
            wait_for(lambda stack=stack, waiting=waiting: stack.is_running(name) and list(self.client.admin.aggregate(waiting)), "the change stream",
                     seconds=300)

    def fill(self):
        self.db.a.insert_many([{"_id": n, "old": 1, "list": list(range(40))} for n in range(10, 15)] + [{"_id": 15, **VALUES}])

    def change(self):
        """No document changes after its update, so that both sides look up the same one."""
        self.db.a.insert_many([{"_id": each} for each in IDS] + [{"_id": 20, **VALUES}])
        self.db.a.update_one({"_id": 10}, {"$set": {"all": VALUES, "list.1": bson.Int64(7)}, "$unset": {"old": 1}})
        self.db.a.update_one({"_id": 11}, [{"$set": {"list": list(range(39))}}])
        self.db.a.replace_one({"_id": 12}, {"new": 1})
        self.db.a.delete_one({"_id": 13})
        with self.client.start_session() as session, session.start_transaction():
            self.db.a.update_one({"_id": 14}, {"$unset": {"old": 1}}, session=session)
            self.db.a.delete_one({"_id": 15}, session=session)
        self.db.a.insert_one({"_id": END})

    def compare(self, *last_topics, marker=END):
        found = []
        for stack in self.stacks:
            for topic in last_topics:
                wait_for(lambda stack=stack, topic=topic: any(marker.encode() in (record.value or b"") for record in stack.read(topic)), marker,
                         seconds=300, interval=0.5)
            # Debezium goes on writing watermarks to the signal collection.
            names = [topic for topic in stack.topics() if self.name in topic and not topic.endswith(".signals")]
            topics = {topic: list(map(self.comparable, stack.read(topic))) for topic in names}
            found.append({topic: records for topic, records in topics.items() if records})
        self.assert_same(*found)

    def assert_same(self, original, own):
        self.assertEqual(*({topic: len(records) for topic, records in side.items()} for side in (original, own)))
        for topic, records in original.items():
            for expected, record in zip(records, own[topic], strict=True):
                self.assertEqual(*(str(each).split(",") for each in (expected, record)))

    def first_heartbeats(self, topic):
        def first(stack):
            return stack.kcat("-C", "-t", topic, "-c", "1", "-f", "%k %S %s").decode()

        for stack in self.stacks:
            wait_for(lambda stack=stack: topic.encode() in stack.kcat("-L"), topic)
        return [re.sub(r"[0-9A-F]{13,}", "", first(stack)) for stack in self.stacks]

    def offsets(self):
        return [wait_for(lambda stack=stack: stack.call("GET", f"/connectors/{self.name}/offsets")["offsets"], "offsets")[0] for stack in self.stacks]


class MongoSource(Comparison):
    def test_one_collection(self):
        self.fill()
        self.start({"database": self.name, "collection": "a", "topic.prefix": "mongo", "heartbeat.interval.ms": 100, "poll.await.time.ms": 200})
        self.db.other.insert_one({})
        self.change()
        self.compare(f"mongo.{self.name}.a")
        self.assertEqual(*self.first_heartbeats("__mongodb_heartbeats"))
        self.assertEqual(*((each["partition"], json.loads(each["offset"]["_id"]).keys()) for each in self.offsets()))

    def test_copied_database(self):
        self.fill()
        self.start({"database": self.name, "startup.mode": "copy_existing", "change.stream.full.document": "updateLookup",
                    "change.stream.full.document.before.change": "whenAvailable", "key.converter": STRING, "value.converter": STRING})
        self.compare(f"{self.name}.a", marker="doubles")
        self.db.b.insert_one({})
        self.db.b.rename("c")
        self.db.c.drop()
        self.change()
        self.compare(f"{self.name}.a")

    def test_filtered_deployment(self):
        self.fill()
        self.start({"topic.prefix": "all", "transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
                    "transforms.route.regex": r"all\.(.*)\.a", "transforms.route.replacement": "$1-routed",
                    "pipeline": """[{"$match": {"ns.db": {"$regex": /^FILTERED_\\w+$/i}, 'ns.coll': /^a\\/?/, operationType: {$ne: 'delete'}}}]"""} | PLAIN)
        self.db.b.insert_one({})
        self.change()
        self.compare(f"{self.name}-routed")

    def test_only_documents(self):
        self.fill()
        formatters = "DefaultJson", "ExtendedJson", "SimplifiedJson"
        for formatter in formatters:
            self.start({"database": self.name, "topic.prefix": formatter, "publish.full.document.only": "true",
                        "publish.full.document.only.tombstone.on.delete": str(formatter == "DefaultJson"),
                        "output.json.formatter": f"com.mongodb.kafka.connect.source.json.formatter.{formatter}"}, name=formatter)
        self.change()
        for stack in self.stacks:
            for formatter, count in zip(formatters, (19, 17, 17), strict=True):
                stack.records(f"{formatter}.{self.name}.a", count)
        self.compare(f"DefaultJson.{self.name}.a")


class Debezium(Comparison):
    more_jars = (DEBEZIUM_MONGODB,)

    def start_debezium(self, config, stream=RESUMED):
        self.start({"connector.class": "io.debezium.connector.mongodb.MongoDbConnector", "topic.prefix": "raw.mongo",
                    "database.include.list": self.name} | config, "mongodb.connection.string", **stream)

    def test_debezium_pre_images(self):
        self.fill()
        self.db.other.insert_one({})
        self.db.create_collection("empty")
        self.start_debezium({"collection.include.list": f"{self.name}.(a|empty)", "capture.mode": "change_streams_update_full_with_pre_image",
                             "heartbeat.interval.ms": 100})
        self.compare(f"raw.mongo.{self.name}.a", marker="doubles")
        self.db.other.insert_one({})
        self.change()
        self.compare(f"raw.mongo.{self.name}.a")
        self.assertEqual(*self.first_heartbeats("__debezium-heartbeat.raw.mongo"))
        self.assertEqual(*(each["partition"] for each in self.offsets()))

    def test_debezium_changes_only(self):
        self.fill()
        self.start_debezium({"snapshot.mode": "no_data", "capture.mode": "change_streams", "tombstones.on.delete": "false",
                             "collection.exclude.list": ".*other", "database.include.list": f"{self.name},probe"} | PLAIN, {})
        for stack in self.stacks:
            wait_for(lambda stack=stack: self.client.probe.a.insert_one({}) and stack.read("raw.mongo.probe.a"), "a first change", seconds=300)
        for name in "other", "b é":
            self.db[name].insert_one({})
            self.db[name].drop()
        self.change()
        self.compare(f"raw.mongo.{self.name}.a")

    def test_debezium_signal(self):
        self.db.a.insert_one({"_id": END})
        self.start_debezium({"signal.data.collection": f"{self.name}.signals", "collection.include.list": f"{self.name}.a"} | PLAIN)
        self.db.signals.insert_one({"type": "execute-snapshot", "data": {"data-collections": [f"{self.name}.a"], "type": "incremental"}})
        self.compare(f"raw.mongo.{self.name}.a", marker="incremental")


class Positions(unittest.TestCase):
    def test_a_position_survives_a_kill_and_a_new_prefix_until_it_is_reset(self):
        server = self.enterContext(running())
        orders, stack = self.enterContext(server.client()).shop.orders, self.enterContext(Sluice(BUILD))
        config = {"connector.class": "MongoSourceConnector", "connection.uri": server.login_uri, "startup.mode": "copy_existing",
                  "heartbeat.interval.ms": 1, "key.converter": STRING, "topic.creation.default.partitions": 3}

        def expect(topic, ids):
            wait_for(lambda: {record.json()[0]["_id"] for record in stack.read(topic)} == set(ids), f"{ids} in {topic}", seconds=300)

        orders.insert_many([{"_id": n} for n in range(2000)])
        stack.run("orders", config)
        expect("shop.orders", range(2000))
        self.assertEqual({record.partition for record in stack.read("shop.orders")}, {0, 1, 2})
        stack.daemon.kill()
        orders.insert_one({"_id": 2000})
        stack.daemon.start()
        expect("shop.orders", range(2001))
        stack.stop("orders")
        orders.insert_one({"_id": 2001})
        stack.post("orders", config | {"topic.prefix": "new"})
        stack.call("PUT", "/connectors/orders/resume")
        wait_for(lambda: b'{"_id": 2001}' in [record.key for record in stack.read("new.shop.orders")], "the next change", seconds=300)
        self.assertLessEqual(len(stack.read("new.shop.orders")), 2)
        stack.stop("orders")
        stack.call("DELETE", "/connectors/orders/offsets")
        stack.call("PUT", "/connectors/orders/resume")
        expect("new.shop.orders", range(2002))


if __name__ == "__main__":
    main()
