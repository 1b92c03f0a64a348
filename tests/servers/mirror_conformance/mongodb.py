# SPDX-License-Identifier: Apache-2.0
"""mongodb_sink, read with PyMongo."""
from sluice.mirror_conformance import Destination
from tests.servers.mirror_conformance.servers import shared
from tests.servers.mongodb.adapter import Server
from tests.support.catalogue import PASSWORD


class Adapter(Destination):
    plugin = "mongodb_sink"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.database = shared(Server).client()[name]

    def settings(self):
        return {"url": shared(Server).uri, "username": "sluice", "password": PASSWORD, "database": self.name}

    def tables(self):
        return self.database.list_collection_names()

    def rows(self, table):
        return self.database[table].find({}, {"_id": False})

    def drop(self, table):
        self.database.drop_collection(table)

    def delete_row(self, table, key):
        self.database[table].delete_one({"id": key})

    def insert(self, table):
        self.database[table].insert_one({"id": 99})

    def add_view(self, table):
        self.database.create_collection("report", viewOn=table, pipeline=[])

    def block(self, table):
        self.database.command("collMod", table, validator={"id": {"$lt": 100}})

    def unblock(self, table):
        self.database.command("collMod", table, validator={})
