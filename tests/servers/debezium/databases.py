# SPDX-License-Identifier: Apache-2.0
"""A database on either server, with the settings that Debezium and Sluice need to capture it."""
import atexit
import contextlib
import functools
import itertools

from tests.servers.debezium.engine import PREFIX
from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import Postgres

NUMBERS = itertools.count(1)
SERVERS = contextlib.ExitStack()
atexit.register(SERVERS.close)


@functools.cache
def postgres_server():
    return SERVERS.enter_context(Postgres(max_replication_slots="60", max_wal_senders="30"))


@functools.cache
def mysql_server():
    return MysqlServer.launch(SERVERS.callback, "8.4", ["--default-time-zone=+00:00"])


class PostgresDatabase:
    plugin = "postgres_cdc_source"

    def __init__(self, script):
        self.server, self.name = postgres_server(), f"db{next(NUMBERS)}"
        self.server.sql("postgres", f"CREATE DATABASE {self.name}")
        self.sql(f"{script}; CREATE PUBLICATION dbz_publication FOR ALL TABLES")

    def sql(self, script):
        return self.server.sql(self.name, script)

    def topic(self, table):
        return f"{PREFIX}.public.{table}"

    def settings(self):
        return {"connection": self.server.uri(self.name), "publication": "dbz_publication", "slot": f"sluice{next(NUMBERS)}"}

    def properties(self):
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
                "database.hostname": "127.0.0.1", "database.port": self.server.env["PGPORT"], "database.user": "postgres",
                "database.password": self.server.env["PGPASSWORD"], "database.dbname": self.name, "slot.name": f"debezium{next(NUMBERS)}"}


class MysqlDatabase:
    plugin = "mysql_cdc_source"

    def __init__(self, script):
        self.server, self.name = mysql_server(), f"db{next(NUMBERS)}"
        self.server.sql(f"CREATE DATABASE {self.name}")
        self.sql(script)

    def sql(self, script):
        return self.server.sql(f"SET sql_mode = ''; {script.strip()}", self.name)

    def topic(self, table):
        return f"{PREFIX}.{self.name}.{table}"

    def settings(self):
        return self.server.login(self.name)

    def properties(self):
        login = self.settings()
        return {"connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.hostname": "127.0.0.1",
                "database.port": str(login["port"]), "database.user": login["username"], "database.password": login["password"],
                "database.server.id": str(next(NUMBERS)), "database.include.list": self.name, "include.schema.changes": "false",
                "schema.history.internal": "io.debezium.relational.history.MemorySchemaHistory"}
