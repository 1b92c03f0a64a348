# SPDX-License-Identifier: Apache-2.0
"""The positions of mongodb_source, and the events of a job file of edition 2."""
import base64
import json
import re
from datetime import datetime

import bson

from tests.compat.states.postgres_mirror_samples import PostgresTarget
from tests.compat.states.sample import SLOW, Sample, SourceSample, rows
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
