# SPDX-License-Identifier: Apache-2.0
"""A mirror into clickhouse_sink: its checkpoints and row versions. Debian's ClickHouse is too old for it."""
import json

from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import MirrorJob
from tests.support.catalogue_http import login

USES_ADAPTER = True


class Database:
    plugin = "clickhouse_sink"

    def setUp(self):
        super().setUp()
        self.server.query("DROP DATABASE IF EXISTS copy")
        self.server.query("CREATE DATABASE copy")
        self.settings = login(self.server.url) | {"database": "copy", "insert_interval": "0s"}

    def dump(self):
        statements = []
        for table in self.server.query("SHOW TABLES FROM copy").split():
            statements.append(" ".join(self.server.query(f"SHOW CREATE TABLE copy.`{table}` FORMAT TSVRaw").split()))
            # The checkpoints have no version column, so only the order of their parts tells which is the newest.
            final = "FINAL" if "sluice" in table else ""
            statements.append(f"INSERT INTO copy.`{table}` VALUES " + self.server.query(f"SELECT * FROM copy.`{table}` {final} FORMAT Values"))
        return statements

    def load(self, dump):
        for statement in dump:
            self.server.query(statement)


class Job(Database, MirrorJob):
    file = "postgres-to-clickhouse.json"
    tables = ("items", "loading", "rejected", "oversized")

    def setUp(self):
        super().setUp()
        self.settings["table"] = "{field.source.table}"

    def create_tables(self):
        for table in self.tables:
            self.server.query(f"CREATE TABLE copy.{table} (id Int32, n Int32, body String, _version UInt64, _deleted UInt8) "
                              "ENGINE = ReplacingMergeTree(_version, _deleted) ORDER BY id")

    def rows(self, table):
        return [json.loads(line) for line in self.server.query(f"SELECT id, n, body FROM copy.{table} FINAL FORMAT JSONEachRow").splitlines()]


class Init(Database, InitMirror):
    file = "postgres-to-clickhouse-init.json.xz"

    def described_tables(self):
        def lines(query):
            return self.server.query(query).splitlines()

        return {table: {"types": lines(f"SELECT name, type FROM system.columns WHERE database = 'copy' AND table = '{table}' ORDER BY position") +
                                 lines(f"SELECT engine, sorting_key FROM system.tables WHERE database = 'copy' AND name = '{table}'"),
                        "rows": lines(f"SELECT COLUMNS('^[^_]') FROM copy.`{table}` FINAL ORDER BY id")}
                for table in lines("SHOW TABLES FROM copy") if "sluice" not in table}
