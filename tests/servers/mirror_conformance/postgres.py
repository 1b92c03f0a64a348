# SPDX-License-Identifier: Apache-2.0
"""postgres_sink, read with psycopg2."""
import atexit
import functools

import psycopg2
import psycopg2.extras

from sluice.mirror_conformance import Destination
from tests.servers.mirror_conformance.servers import SqlUses
from tests.support.postgres_server import HostedPostgres, Postgres


@functools.cache
def shared_server(kind=Postgres):
    server = kind().__enter__()
    atexit.register(server.__exit__)
    return server


class Adapter(SqlUses, Destination):
    plugin = "postgres_sink"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.url = self.create_database()
        self.connection = psycopg2.connect(self.url, cursor_factory=psycopg2.extras.RealDictCursor, client_encoding="UTF8")
        self.connection.autocommit = True

    def create_database(self):
        shared_server().sql("postgres", f"CREATE DATABASE {self.name}")
        return shared_server().uri(self.name)

    def sql(self, statement):
        with self.connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def settings(self):
        return {"connection": self.url}

    def tables(self):
        return [row["tablename"] for row in self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")]

    def rows(self, table):
        return self.sql(f"TABLE {table}")

    def drop(self, table):
        self.sql(f"DROP TABLE {table}")

    def delete_row(self, table, key):
        self.sql(f"DELETE FROM {table} WHERE id = {key}")

    def block(self, table):
        self.sql(f"ALTER TABLE {table} ADD CONSTRAINT blocked CHECK (id < 100)")

    def unblock(self, table):
        self.sql(f"ALTER TABLE {table} DROP CONSTRAINT blocked")


class HostedAdapter(Adapter):
    def create_database(self):
        return shared_server(HostedPostgres).create_database(self.name)
