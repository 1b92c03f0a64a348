# SPDX-License-Identifier: Apache-2.0
"""The document IDs and the checkpoints of mongodb_sink."""
import json

from bson import json_util

from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import LIMIT, MirrorJob
from tests.compat.states.sample import SinkSample
from tests.support.catalogue import PASSWORD

USES_ADAPTER = True


class Database:
    plugin = "mongodb_sink"

    def setUp(self):
        super().setUp()
        self.db = self.enterContext(self.server.client())[self.target]
        self.settings = {"uri": self.server.uri, "user": "sluice", "password": PASSWORD, "database": self.target}

    def dump(self):
        """Canonical Extended JSON, which keeps the BSON types."""
        collections = {name: list(self.db[name].find()) for name in sorted(self.db.list_collection_names())}
        return json.loads(json_util.dumps(collections, json_options=json_util.CANONICAL_JSON_OPTIONS))

    def load(self, dump):
        for name, documents in json_util.loads(json.dumps(dump)).items():
            self.db[name].insert_many(documents)


class Documents(Database, SinkSample):
    file = "mongodb_sink.json"

    def record(self):
        self.deliver(self.settings, early=True)
        self.freeze(collections=self.dump())

    def test_repeated_records_replace_the_frozen_documents(self):
        self.load(self.thaw()["collections"])
        self.deliver(self.settings)
        self.assertCountEqual(self.db.data.find({}, {"_id": False}), self.ALL)


class Mirror(Database, SinkSample):
    file = "mongodb_sink-cdc.json"

    def record(self):
        self.deliver(self.settings | {"mode": "cdc"}, self.CHANGES, early=True)
        self.freeze(collections=self.dump())

    def select(self, table, columns):
        return [[document[name].removeprefix("\\x") if name == "raw" else document[name] for name in columns] for document in self.db[table].find()]

    def test_skips_events_up_to_the_checkpoint_and_applies_the_rest(self):
        self.load(self.thaw()["collections"])
        # A truncate event would remove the frozen documents, and with them any sign of a changed ID or an ignored checkpoint.
        self.deliver(self.settings | {"mode": "cdc", "apply_truncates": False}, self.CHANGES)
        self.assert_mirrored(self.select)


class Job(Database, MirrorJob):
    file, reloads = "postgres-to-mongodb.json", True
    repeats = {"notes"}  # with a key, the sink applies a repeated event, and relies on the source to repeat the later ones too

    def alter_tables(self):
        self.db.command("collMod", "rejected", validator={"n": {"$lt": LIMIT}})

    def load(self, dump):
        super().load(dump)
        self.alter_tables()

    def rows(self, table):
        return list(self.db[table].find({}, {"_id": False}))


class Init(Database, InitMirror):
    file = "postgres-to-mongodb-init.json.xz"

    def setUp(self):
        super().setUp()
        self.settings["url"] = self.settings.pop("uri")

    def described_tables(self):
        """Each value has its own type."""
        return {name: {"rows": sorted(documents, key=lambda row: str(row["_id"]))} for name, documents in self.dump().items() if "sluice" not in name}
