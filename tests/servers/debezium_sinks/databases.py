# SPDX-License-Identifier: Apache-2.0
"""A database on either server, whose rows are read in a form that does not depend on the server."""
import contextlib
import datetime
import json

import psycopg2

from tests.servers.debezium import databases


def comparable(column, value):
    if column == "json_days" and isinstance(value, list):
        return [str(day) for day in value]
    if isinstance(value, memoryview):
        value = bytes(value)
    if column.startswith("bit") and isinstance(value, str | bytes):
        return int(value, 2) if isinstance(value, str) else int.from_bytes(value)
    if isinstance(value, datetime.datetime):
        return value.replace(tzinfo=None)  # both servers use UTC
    if isinstance(value, datetime.time):
        return datetime.timedelta(hours=value.hour, minutes=value.minute, seconds=value.second, microseconds=value.microsecond)
    return value


def read_rows(connection, table):
    with contextlib.closing(connection), connection.cursor() as cursor:
        cursor.execute(f"SELECT * FROM {table} ORDER BY 1")
        return [{column[0]: comparable(column[0], value) for column, value in zip(cursor.description, row, strict=True)} for row in cursor]


class PostgresDatabase(databases.PostgresDatabase):
    sink = "postgres_sink"

    def login(self):
        return {"connection": self.server.uri(self.name)}

    def rows(self, table):
        return read_rows(psycopg2.connect(self.server.uri(self.name), options="-c timezone=UTC"), table)


class MysqlDatabase(databases.MysqlDatabase):
    sink = "mysql_sink"

    def login(self):
        return self.server.login(self.name)

    def rows(self, table):
        return [{name: json.loads(value) if name.startswith("json_") and value else value for name, value in row.items()}
                for row in read_rows(self.server.connect(self.name), table)]


def empty_targets():
    """A publication of all tables would forbid updates in a table without a key."""
    targets = [PostgresDatabase("SELECT"), MysqlDatabase("DO 0")]
    targets[0].sql("DROP PUBLICATION dbz_publication")
    return targets
