# SPDX-License-Identifier: Apache-2.0
"""The destination servers, which start on first use and last for the run, and what their adapters share."""
import atexit
import functools
import shutil
import tempfile
from pathlib import Path


@functools.cache
def shared(server_class):
    directory = Path(tempfile.mkdtemp(prefix="sluice-destination-"))
    atexit.register(shutil.rmtree, directory)
    server = server_class(directory)
    server.prepare()
    atexit.register(server.stop)
    server.start()
    server.provision()
    return server


class SqlUses:
    """What a user of a SQL destination can do to a copy. The adapter supplies `sql`."""

    def insert(self, table):
        self.sql(f"INSERT INTO {table} (id) VALUES (99)")

    def add_view(self, table):
        self.sql(f"CREATE VIEW report AS SELECT id FROM {table}")

    def add_foreign_key(self, table):
        self.sql(f"CREATE TABLE notes (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES {table} (id))")
