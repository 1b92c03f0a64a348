# SPDX-License-Identifier: Apache-2.0
"""clickhouse_sink, read from a current ClickHouse engine."""
import json
from decimal import Decimal

from sluice.mirror_conformance import Destination
from tests.servers.chdb.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue_http import login

VERSIONS = "_sluice_versions_"


class Adapter(Destination):
    plugin = "clickhouse_sink"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.query = shared(Server).query
        self.query(f"CREATE DATABASE {name}")

    def settings(self):
        return login(shared(Server).url) | {"database": self.name}

    def storing_tables(self):
        return self.query(f"SELECT name FROM system.tables WHERE database = '{self.name}' AND engine != 'View'").splitlines()

    def storing_table(self, table):
        return VERSIONS + table if VERSIONS + table in self.storing_tables() else table

    def tables(self):
        return [name.removeprefix(VERSIONS) for name in self.storing_tables()]

    def rows(self, table):
        # The suite's bytes are in the column raw. REPLACE ignores a missing column.
        columns = "* EXCEPT (_version, _deleted, _row_id) REPLACE (base64Encode(raw) AS raw)"
        lines = self.query(f"SELECT {columns} FROM {self.name}.`{table}` FINAL SETTINGS date_time_output_format = 'iso' FORMAT JSONEachRow")
        return [json.loads(line, parse_float=Decimal) for line in lines.splitlines()]

    def drop(self, table):
        self.query(f"DROP TABLE {self.name}.`{self.storing_table(table)}` SYNC")

    def delete_row(self, table, key):
        self.query(f"ALTER TABLE {self.name}.`{self.storing_table(table)}` DELETE WHERE id = {key} SETTINGS mutations_sync = 1")

    def insert(self, table):
        self.query(f"INSERT INTO {self.name}.`{self.storing_table(table)}` (id) VALUES (99)")

    def add_view(self, table):
        self.query(f"CREATE VIEW {self.name}.report AS SELECT id FROM {self.name}.`{table}`")

    def block(self, table):
        self.query(f"ALTER TABLE {self.name}.`{self.storing_table(table)}` ADD CONSTRAINT blocked CHECK id < 100")

    def unblock(self, table):
        self.query(f"ALTER TABLE {self.name}.`{self.storing_table(table)}` DROP CONSTRAINT blocked")
