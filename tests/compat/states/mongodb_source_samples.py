# SPDX-License-Identifier: Apache-2.0
"""The positions of mongodb_source, the events of a job file of edition 2, and a mirror of edition 3."""
import base64
import json
import re
from datetime import datetime

import bson

from tests.compat.states.postgres_mirror_samples import PostgresTarget
from tests.compat.states.sample import SLOW, Sample, SourceSample, pack, rows
from tests.support.catalogue import PASSWORD
from tests.support.connector_files import toml

USES_ADAPTER = True
DOCUMENTS = 30


class Shop:
    def setUp(self):
        super().setUp()
        self.db = self.enterContext(self.server.client()).shop
        self.db.client.drop_database("shop")
        self.source = {"url": self.server.uri, "username": "sluice", "password": PASSWORD, "database": "shop"}


class Position(Shop, SourceSample):
    """The server has the collection `items`, and in its oplog the changes that the release had read."""

    plugin = "mongodb_source"

    def setUp(self):
        super().setUp()
        self.insert(0, DOCUMENTS)

    def insert(self, first, end):
        self.db.items.insert_many([row | {"_id": row["id"]} for row in rows(first, end)])

    def row(self, record):
        event = super().row(record)
        return event["operationType"], event["documentKey"]["_id"], event["_id"].get("copyingData", False)

    def rebind(self, state):
        """Moves the position to this server's time, and gives it the new collection's UUID. Its token must be that of an idle stream."""
        now = self.db.command("ping")["operationTime"]
        time = now.time << 32 | now.inc
        position = json.loads(state["state"]["bytes"])
        token = {"_data": f"82{time + 1:016X}" + json.loads(position["token_json"])["_data"][18:]}
        position |= {"token": base64.b64encode(bson.encode(token)).decode(), "token_json": json.dumps(token), "copy_time": time}
        position.pop("landmark", None)
        for copy in position["copies"]:
            copy["uuid"] = self.uuid()
        return state | {"state": state["state"] | {"bytes": json.dumps(position)}}

    def uuid(self):
        found = self.db.list_collections(filter={"name": "items"}).next()["info"]["uuid"]
        return base64.b64encode(getattr(found, "bytes", found)).decode()  # PyMongo 3 returns a UUID

    def check(self, copied):
        state = self.rebind(self.thaw()["state"])
        self.db.items.update_one({"_id": 0}, {"$set": {"text": "unread"}})
        self.db.items.delete_one({"_id": 1})
        self.resume_from(state, self.source)
        expected = [*(("insert", n, True) for n in range(copied, DOCUMENTS)), ("update", 0, False), ("delete", 1, False)]
        self.wait(lambda: self.progress() >= len(expected), "the events")
        self.pause()
        self.assertEqual((self.read(), self.warnings()), (expected, []))


class Streaming(Position):
    file = "mongodb_source.json"

    def record(self):
        def token():
            return json.loads(self.daemon.run_json("state", "show", self.name)["state"]["bytes"])["token"]

        self.connect(self.source)
        self.wait(lambda: self.progress() >= DOCUMENTS, "the copy")
        self.insert(DOCUMENTS, DOCUMENTS + 1)
        self.wait(lambda: self.progress() > DOCUMENTS, "the change")
        after_change = token()
        self.wait(lambda: token() != after_change, "the token of an idle stream")
        self.freeze(state=self.state_after(DOCUMENTS + 1))

    def test_reads_only_the_later_changes(self):
        self.insert(DOCUMENTS, DOCUMENTS + 1)
        self.check(copied=DOCUMENTS)


class Copying(Position):
    file = "mongodb_source-copy.json"

    def record(self):
        self.connect(self.source, SLOW)
        state = self.state_after(3)
        self.assertIn(self.uuid(), state["state"]["bytes"])
        self.freeze(state=state, copied=len(self.read()))
        self.assertLess(len(self.read()), DOCUMENTS)

    def test_copies_the_remaining_documents_and_then_reads_the_changes(self):
        self.check(self.thaw()["copied"])


class JobFile(Shop, PostgresTarget, Sample):
    """In edition 2, this job is no mirror. Its table has one row for each event."""

    name, file, order = "shop_sink", "mongodb_source-job.json", '"operationType", "documentKey"'
    # The server chooses tokens, times and UUIDs.
    CHOSEN = re.compile(r'(?<="_data":) ?"\w+"|\{"\$timestamp": ?\{.*?\}\}|\{"\$date": ?"2.*?"\}')

    def deliver(self):
        self.db.items.insert_one({"_id": 1, "text": "Zürich", "long": bson.Int64(2**53 + 1), "price": bson.Decimal128("19.90"), "raw": b"\x00\xff",
                                  "at": datetime(1999, 2, 3, 1, 2, 3), "ref": bson.ObjectId("0" * 24), "nested": {"list": [1, None]}})
        self.db.notes.insert_one({"_id": 2})
        ends = {"source": self.source | {"plugin": "mongodb_source"}, "sink": {"plugin": self.plugin, "connection": self.settings["connection"]},
                "sinks": {"raw": {"plugin": "file_sink", "path": "../events.txt", "format": "raw"}}}
        self.daemon.deploy("shop", "".join(f"{name} = {toml(value)}\n" for name, value in ends.items()))
        self.start_daemon()
        self.wait(lambda: self.progress() == 2, "the copy")
        self.db.items.update_one({"_id": 1}, {"$set": {"text": "changed"}, "$unset": {"nested": ""}})
        self.db.notes.delete_one({"_id": 2})
        self.wait(lambda: self.progress() == self.daemon.delivered("shop_raw") == 4, "the changes")
        self.stop_daemon()
        tables = {name: table | {"rows": self.masked(table["rows"])} for name, table in self.described_tables().items()}
        return {"events": sorted(self.masked(self.daemon.read("events.txt").splitlines())), "tables": tables}

    def masked(self, lines):
        return [self.CHOSEN.sub("*", line) for line in lines]

    def record(self):
        self.freeze(**self.deliver())

    def test_a_new_job_has_the_released_events_and_columns(self):
        self.assertEqual(self.deliver(), self.thaw())


class Mirror(Shop, PostgresTarget, Sample):
    """The collection `items` has a key of each common type. The log has undelivered changes of all of them, and the source is paused."""

    name, file, archive, order = "shop_sink", "mongodb_source-mirror.json.xz", "mongodb_source-mirror.tar.xz", '_id COLLATE "C"'
    KEYS = [bson.ObjectId("0123456789abcdef01234567"), bson.Binary(bytes(range(16)), 4), bson.Binary(b"\x00\xff"), "tea", "7", 7, bson.Int64(2**53 + 1), 1.5,
            bson.Decimal128("19.90"), datetime(1999, 2, 3, 1, 2, 3), {"shop": 1, "sku": "a"}, True]

    def setUp(self):
        """The state, the log and the target name the collection's UUID, so it is set as `mongorestore --preserveUUID` does."""
        super().setUp()
        uuid = bson.Binary(bytes.fromhex("a0eebc999c0b4ef8bb6d6bb9bd380a11"), 4)
        create = {"create": "items", "idIndex": {"v": 2, "key": {"_id": 1}, "name": "_id_"}}
        self.db.client.admin.command("applyOps", [{"op": "c", "ns": "shop.$cmd", "ui": uuid, "o": create}])
        self.db.items.insert_many([self.document(key) for key in self.KEYS])
        ends = {"source": self.source | {"plugin": "mongodb_source"}, "sink": {"plugin": self.plugin, "url": self.settings["connection"]}}
        self.daemon.deploy("shop", "edition = 3\n" + "".join(f"{name} = {toml(value)}\n" for name, value in ends.items()))

    def document(self, key):
        return {"_id": key, "step": 0, "ref": key, "price": bson.Decimal128("19.90"), "nan": float("nan"), "gone": 1, "nested": {"list": [1, None]}}

    def state(self):
        return self.daemon.run_json("state", "show", "shop_source")

    def rebind(self, state):
        """Moves the position to this server's time. Its token must be that of an idle stream."""
        now, position = self.db.command("ping")["operationTime"], json.loads(state["state"]["bytes"])
        time = now.time << 32 | now.inc
        token = f"82{time + 1:016X}" + bson.decode(base64.b64decode(position["resume_token"]))["_data"][18:]
        position["resume_token"] = base64.b64encode(bson.encode({"_data": token})).decode()
        position["collections"]["items"]["since"] = time
        position.pop("landmark", None)
        return state | {"state": state["state"] | {"bytes": json.dumps(position)}}

    def await_steps(self, table, step, count):
        self.wait(lambda: self.sql(f"SELECT to_regclass('{table}')") and self.sql(f"SELECT count(*) FROM {table} WHERE doc->>'step' = '{step}'") == str(count),
                  f"step {step} in {table}")

    def proceed(self, state):
        """A key with a new spelling would add a row, or leave a deleted one. A snapshot would bring the field `unseen`."""
        self.db.items.update_many({}, {"$set": {"unseen": True}})
        self.start_daemon()
        self.wait(lambda: self.daemon.status("shop_source")["state"] == "paused", "the paused source")
        self.daemon.command("state", "import", "shop_source", stdin=json.dumps(self.rebind(state)))
        self.db.items.update_many({"_id": {"$ne": "tea"}}, {"$set": {"step": 2}, "$unset": {"unseen": ""}})
        self.db.items.delete_one({"_id": self.KEYS[0]})
        self.db.later.insert_many([self.document(key) for key in self.KEYS])
        self.daemon.command("connector", "resume", "shop")
        self.await_steps("later", 0, len(self.KEYS))
        self.await_steps("items", 2, len(self.KEYS) - 2)
        self.assertEqual(self.sql("SELECT count(*), count(doc->'gone'), count(doc->'unseen'), sum((doc->>'price')::numeric) FROM items"), "11|0|0|218.90")
        self.assertEqual(self.sql("SELECT count(*) FROM items JOIN later USING (_id)"), "11")
        self.assertEqual((self.warnings("shop_source"), self.warnings(), self.dead_lettered()), ([], [], 0))
        return self.described_tables()

    def change(self):
        self.db.items.update_many({}, {"$set": {"step": 1}, "$unset": {"gone": ""}})

    def record(self):
        self.start_daemon()
        self.await_steps("items", 0, len(self.KEYS))
        self.pause()
        end = self.daemon.status("shop_source")["source"]["appended"] + len(self.KEYS)
        self.change()
        self.wait(lambda: self.daemon.status("shop_source")["source"]["appended"] >= end, "the changes")
        after_change = self.state()["state"]["bytes"]
        self.wait(lambda: self.state()["state"]["bytes"] != after_change, "the token of an idle stream")
        self.pause("shop_source")
        state = self.state()
        self.stop_daemon()
        pack(self.release / self.archive, self.daemon.root)
        self.freeze(state=state, target=self.dump(), tables=self.proceed(state))

    def test_continues_with_the_released_keys_and_values(self):
        frozen = self.thaw()
        self.unpack(self.archive)
        self.load(frozen["target"])
        self.change()
        self.assertEqual(self.proceed(frozen["state"]), frozen["tables"])
