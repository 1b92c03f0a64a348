# SPDX-License-Identifier: Apache-2.0
"""clickhouse_sink, read from a current ClickHouse engine."""
import json
from decimal import Decimal

from sluice.mirror_conformance import Destination
from tests.servers.chdb.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue_http import login


class Adapter(Destination):
    plugin = "clickhouse_sink"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.query = shared(Server).query
        self.query(f"CREATE DATABASE {name}")

    def settings(self):
        return login(shared(Server).url) | {"database": self.name}

    def tables(self):
        return self.query(f"SELECT name FROM system.tables WHERE database = '{self.name}' AND engine != 'View'").splitlines()

    def rows(self, table):
        lines = self.query(f"SELECT * EXCEPT '^_' FROM {self.name}.`{table}` FINAL SETTINGS date_time_output_format = 'iso' FORMAT JSONEachRow")
        return [json.loads(line, parse_float=Decimal) for line in lines.splitlines()]

    def drop(self, table):
        self.query(f"DROP TABLE {self.name}.`{table}` SYNC")

    def delete_row(self, table, key):
        self.query(f"ALTER TABLE {self.name}.`{table}` DELETE WHERE id = {key} SETTINGS mutations_sync = 1")

    def block(self, table):
        self.query(f"ALTER TABLE {self.name}.`{table}` ADD CONSTRAINT blocked CHECK id < 100")

    def unblock(self, table):
        self.query(f"ALTER TABLE {self.name}.`{table}` DROP CONSTRAINT blocked")
