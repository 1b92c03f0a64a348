# SPDX-License-Identifier: Apache-2.0
"""The offsets table of mysql_sink, and the cursors of mysql_source."""
import json

from tests.compat.states import sql_sink
from tests.compat.states.sample import SourceSample, rows
from tests.compat.states.sql_dump import dump_mysql
from tests.support.catalogue import PASSWORD

USES_ADAPTER = True


class Target:
    plugin = "mysql_sink"

    def sql(self, script):
        return self.server.sql(f"USE {self.target}; {script}")

    def create(self, script):
        self.server.sql(f"CREATE DATABASE {self.target} CHARSET utf8mb4")
        self.sql(script)
        return {"host": "127.0.0.1", "port": self.server.port, "user": "sluice", "password": PASSWORD, "database": self.target}

    def dump(self):
        return dump_mysql(self.sql)

    def select(self, table, columns):
        terms = ", ".join({"price": "CONCAT(price)", "raw": "LOWER(HEX(raw))"}.get(name, name) for name in columns)
        return [json.loads(line) for line in self.sql(f"SELECT JSON_ARRAY({terms}) FROM {table}")]


class Inserts(Target, sql_sink.Inserts):
    file, schema = "mysql_sink.json", "CREATE TABLE data (id INT, text TEXT)"


class Mirror(Target, sql_sink.Mirror):
    file, options = "mysql_sink-cdc.json", {"mode": "cdc"}
    schema = ("CREATE TABLE items (id BIGINT PRIMARY KEY, name TEXT, big TEXT, price DECIMAL(30, 2), raw BLOB);"
              "CREATE TABLE notes (body TEXT, weight INT); CREATE TABLE later (id INT PRIMARY KEY, price DECIMAL(5, 1))")


class Polling(Target, SourceSample):
    plugin, file = "mysql_source", "mysql_source.json"

    def create_table(self):
        """All rows have the same time, so the position needs both cursor columns."""
        table = "CREATE TABLE data (id INT PRIMARY KEY, text TEXT, at TIMESTAMP(6) NOT NULL DEFAULT '2024-02-03 01:02:03.456789')"
        return self.create(table) | {"tables": ["data"], "cursor_columns": ["at", "id"]}

    def send(self, new_rows):
        self.sql("INSERT INTO data (id, text) VALUES " + ", ".join(f"({row['id']}, '{row['text']}')" for row in new_rows))

    def row(self, record):
        return {name: value for name, value in super().row(record).items() if name != "at"}

    def record(self):
        settings = self.create_table()
        self.send(rows(0, 6))
        self.connect(settings)
        self.freeze(state=self.state_after(6))

    def test_resumes_after_the_cursor(self):
        settings = self.create_table()
        self.send(rows(0, 12))
        self.resume_from(self.thaw()["state"], settings)
        self.expect_exactly(rows(6, 12))
