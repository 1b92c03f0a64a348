# SPDX-License-Identifier: Apache-2.0
"""The base of the tests that mirror MySQL or MariaDB into PostgreSQL, or into another database of the same kind."""
import atexit
import collections
import functools
import json
import sys
import unittest

import psycopg2
import pymysql

from tests.servers.postgres.database import quoted
from tests.servers.postgres.mirror_case import OTHER, shared_server
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import BUILD
from tests.support.mysql_server import MysqlServer

THREE_ITEMS = "CREATE TABLE items (id INT PRIMARY KEY, v VARCHAR(20)); INSERT INTO items VALUES (1, 'a'), (2, 'b'), (3, 'c');"


@functools.cache
def shared_mysql():
    return MysqlServer.launch(atexit.register, options=["--default-time-zone=+05:30"])


@functools.cache
def separate_mysql():
    """A target that is MySQL, whatever the source is."""
    return MysqlServer.launch(atexit.register, "8.4", ["--performance-schema=OFF", "--sync-binlog=0"])


class MysqlDatabase:
    def __init__(self, server, name):
        self.server, self.name = server, name
        server.sql(f"CREATE DATABASE {name}")

    def __call__(self, script):
        """Each call has a session of its own."""
        return self.server.sql(script, self.name)

    def columns(self, table):
        return {row[0]: row[1] for row in self(f"SHOW COLUMNS FROM `{table}`")}

    def texts(self, table, columns):
        return collections.Counter(self(f"SELECT {', '.join(f'CONCAT(`{name}`)' for name in columns)} FROM `{table}`"))


class CaptureJob(MirrorJob):
    def __init__(self, whole_transactions=False, source_server=None, target_server=None):
        """The target is PostgreSQL unless `target_server` is given."""
        super().__init__(BUILD, shared_server(), whole_transactions)
        self.source = MysqlDatabase(source_server or shared_mysql(), self.name)
        self.capture = self.source.server.login(self.name) | {"idle_interval": "200ms", "whole_transactions": whole_transactions}
        self.into_mysql = target_server is not None
        if self.into_mysql:
            self.target = MysqlDatabase(target_server, f"{self.name}_copy")
            self.sink = target_server.login(self.target.name) | {"mode": "cdc", "create_tables": True}

    def files(self):
        sink = "mysql_sink" if self.into_mysql else "postgres_sink"
        return {key: text.replace("postgres_cdc", "mysql_cdc").replace("postgres_sink", sink) for key, text in super().files().items()}

    def table_topics(self):
        named = [f'topic = "{self.name}.{name}"' for name, in self.source("SHOW TABLES") if name.isascii() and name.isidentifier()]
        return '\n[[streams]]\nstream = "db"\n'.join([*named, 'topic_pattern = "*.*"'])

    def snapshot(self, table, **arguments):
        return self.wait(lambda: self.act("snapshot", table=table, **arguments), f"the snapshot of {table} to be accepted")

    def state(self, key, table):
        return self.tables(key).get(table, {}).get("state")

    def snapshots(self, table):
        """How often the source has begun to read the table."""
        return self.daemon.log().count(f"reading the snapshot of `{self.name}`.`{table}`")

    def events(self, table):
        """The payloads in the table's topic."""
        lines = self.daemon.command("consume", f"db/{self.name}.{table}").split("\n")
        payloads = (json.loads(line).get("payload") for line in lines if line)
        return [json.loads(payload) if isinstance(payload, str) else payload for payload in payloads if payload]

    def verify(self, *arguments):
        return self.daemon.command("mirror", "verify", self.source_key, self.sink_key, *arguments)

    def printed(self, query):
        """The lines that the servers' own command-line clients print for a query, at the source and at the target."""
        source = self.source.server.client(query, self.name)
        target = (self.target.server.client(query, self.target.name) if self.into_mysql else
                  self.target.server.run("psql", "-XAtq", "-F", "\t", "-P", "null=NULL", "-c", query, self.target.name))
        return sorted(source.splitlines()), sorted(target.splitlines())

    def differences(self, *tables, without=()):
        return "\n".join(filter(None, (self.difference(table, without) for table in tables)))

    def difference(self, table, without):
        """Compares column names, and values as text. That suits numbers, strings and dates."""
        names = [name for name in self.source.columns(table) if name not in without]
        try:
            if (found := sorted(self.target.columns(table if self.into_mysql else quoted(table)))) != sorted(names):
                return f"{table}: the target has the columns {found} instead of {names}"
            query = f"SELECT {', '.join(quoted(name) + '::text' for name in names)} FROM {quoted(table)}"
            present = self.target.texts(table, names) if self.into_mysql else collections.Counter(self.target(query))
        except (pymysql.Error, psycopg2.Error) as error:
            return f"{table}: {error}"
        wanted = self.source.texts(table, names)
        missing, extra = list((wanted - present).elements()), list((present - wanted).elements())
        return f"{table} {names}: {len(missing)} rows are missing {missing[:4]}, {len(extra)} are extra {extra[:4]}" if missing or extra else ""


def into_mysql_too(case):
    """Adds a copy of a test class that mirrors with mysql_sink and `whole_transactions`."""
    name = f"{case.__name__}IntoMysql"
    setattr(sys.modules[case.__module__], name, type(name, (case,), {"into_mysql": True, "whole_transactions": True, "__module__": case.__module__}))
    return case


class CaptureCase(unittest.TestCase):
    into_mysql = whole_transactions = False
    mysql_target = staticmethod(shared_mysql)

    def job(self, script, server=None, **capture):
        """A job that is not started. Its database also has the table `other`."""
        job = self.enterContext(CaptureJob(self.whole_transactions, server, self.mysql_target() if self.into_mysql else None))
        job.source(f"{OTHER}; {script}")
        job.capture.update(capture)
        return job

    def mirror(self, script=THREE_ITEMS, server=None, **capture):
        """A running job whose snapshots have arrived."""
        job = self.job(script, server, **capture).start()
        job.settle()
        return job
