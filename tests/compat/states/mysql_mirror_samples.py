# SPDX-License-Identifier: Apache-2.0
"""Mirrors into mysql_sink: its offsets, table states, queues and staging table."""
from tests.compat.states.capture import WHOLE_TRANSACTIONS
from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import DebeziumJob, SqlMirrorJob
from tests.compat.states.mysql_samples import Target
from tests.compat.states.source_databases import MysqlSource
from tests.compat.states.sql_dump import mysql_rows

USES_ADAPTER = True


class Database(Target):
    def setUp(self):
        super().setUp()
        self.settings = self.create("") | {"create_tables": True}

    def load(self, dump):
        self.sql("\n".join(dump))


class Job(Database, SqlMirrorJob):
    def rows(self, table):
        columns = [line.split("\t")[0] for line in self.sql(f"SHOW COLUMNS FROM {table}")]
        return [dict(zip(columns, row, strict=True)) for row in self.select(table, columns)]


class FromMysql(Job):
    file, source_type, capture_settings, reloads = "mysql-to-mysql.json", MysqlSource, WHOLE_TRANSACTIONS, True


class FromPostgres(Job):
    file = "postgres-to-mysql.json"


class Debezium(DebeziumJob, Job):
    file, source_type = "mysql-to-mysql-debezium.json", MysqlSource


class InitFromPostgres(Database, InitMirror):
    file = "postgres-to-mysql-init.json.xz"

    def setUp(self):
        super().setUp()
        self.settings["username"] = self.settings.pop("user")

    def described_tables(self):
        """A column has its name, type, collation, nullability and key."""
        return {table: {"types": [" ".join(line.split("\t")[:5]) for line in self.sql(f"SHOW FULL COLUMNS FROM {table}")], "rows": mysql_rows(self.sql, table)}
                for table in self.sql("SHOW TABLES") if not table.startswith("sluice_")}


class InitFromMysql(InitFromPostgres):
    file, source_type = "mysql-to-mysql-init.json.xz", MysqlSource
