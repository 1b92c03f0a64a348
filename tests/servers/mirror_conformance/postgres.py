# SPDX-License-Identifier: Apache-2.0
"""postgres_sink, read with psycopg2."""
import atexit
import functools

import psycopg2
import psycopg2.extras

from sluice.mirror_conformance import Destination
from tests.support.postgres_server import Postgres


@functools.cache
def shared_server():
    server = Postgres().__enter__()
    atexit.register(server.__exit__)
    return server


class Adapter(Destination):
    plugin = "postgres_sink"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        shared_server().sql("postgres", f"CREATE DATABASE {name}")
        self.connection = psycopg2.connect(shared_server().uri(name), cursor_factory=psycopg2.extras.RealDictCursor, client_encoding="UTF8")
        self.connection.autocommit = True

    def sql(self, statement):
        with self.connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def settings(self):
        return {"connection": shared_server().uri(self.name)}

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
