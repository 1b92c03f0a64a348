# SPDX-License-Identifier: Apache-2.0
"""A replica set of one member, which change streams need."""
import contextlib
import tempfile
from pathlib import Path

import pymongo

from tests.servers.mongodb import adapter
from tests.support.catalogue import PASSWORD
from tests.support.waiting import wait_for


class ReplicaSet(adapter.Server):
    def prepare(self):
        super().prepare()
        (self.directory / "members.key").touch(0o600)
        (self.directory / "members.key").write_text("testonly")
        self.login_uri = self.uri.replace("//", f"//sluice:{PASSWORD}@")

    def command(self):
        return [*super().command(), "--replSet=rs0", "--keyFile=members.key", "--setParameter=periodicNoopIntervalSecs=1"]

    def provision(self):
        with pymongo.MongoClient(self.uri) as client:
            client.admin.command("replSetInitiate", {"_id": "rs0", "members": [{"_id": 0, "host": f"127.0.0.1:{self.port}"}]})
        self.wait_for_primary()
        super().provision()

    def wait_for_primary(self):
        with pymongo.MongoClient(self.uri) as client:
            wait_for(lambda: client.admin.command("isMaster")["ismaster"], "the election", seconds=300, interval=0.1)


@contextlib.contextmanager
def running(kind=ReplicaSet):
    with tempfile.TemporaryDirectory(prefix="sluice-mongodb-") as directory:
        server = kind(Path(directory))
        try:
            server.prepare()
            server.start()
            server.provision()
            yield server
        finally:
            server.stop()
