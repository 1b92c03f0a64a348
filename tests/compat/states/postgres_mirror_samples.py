# SPDX-License-Identifier: Apache-2.0
"""Mirrors into postgres_sink: its offsets, table states, queues and staging table."""
import functools
import re
import unittest

from tests.compat.states.capture import WHOLE_TRANSACTIONS
from tests.compat.states.init_job import InitMirror, JobFileMirror
from tests.compat.states.mirror_job import DebeziumJob, SqlMirrorJob
from tests.compat.states.source_databases import MysqlSource, postgres_rows
from tests.compat.states.sql_dump import dump_postgres
from tests.support.postgres_server import Postgres

# What versions 0.2 to 0.4 store to recognize a target table. Both values depend on OIDs, which a dump does not keep.
IDENTITIES = """
SELECT c.oid, hashtextextended(concat(
    (SELECT string_agg(concat_ws(' ', attnum, attname, atttypid, atttypmod, attgenerated, attidentity), ',' ORDER BY attnum)
     FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
    (SELECT string_agg(indexrelid::text, ',' ORDER BY indexrelid) FROM pg_index WHERE indrelid = c.oid AND indisunique)), 0)
FROM pg_class c WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' AND relname !~ '^sluice_' ORDER BY relname
"""


@functools.cache
def target_server():
    return unittest.enterModuleContext(Postgres())


class PostgresTarget:
    plugin = "postgres_sink"
    order = "id"  # of the rows in `described_tables`

    def setUp(self):
        super().setUp()
        target_server().sql("postgres", f"CREATE DATABASE {self.target}")
        self.settings = {"connection": target_server().uri(self.target), "create_tables": True}

    def sql(self, script):
        return target_server().sql(self.target, script)

    def rows(self, table):
        return postgres_rows(target_server(), self.target, table)

    def identities(self):
        return re.findall(r"-?\d+", self.sql(IDENTITIES))

    def dump(self):
        return {"script": dump_postgres(target_server(), self.target), "identities": self.identities()}

    def load(self, dump):
        rows = [line for line in dump["script"] if re.match(r"INSERT INTO \w+\.sluice_", line)]
        script = "\n".join(line for line in dump["script"] if line not in rows)
        self.sql(script.replace(");\nINSERT ", ")\\;\nINSERT "))  # psql sends these statements in one request
        here = dict(zip(dump["identities"], self.identities(), strict=True))
        self.sql(re.sub(r'("(?:identity|revision)": ")(-?\d+)', lambda found: found[1] + here[found[2]], "\n".join(rows)))

    def described_tables(self):
        def describe(table):
            types = self.sql(f"SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute WHERE attrelid = '{table}'::regclass "
                             f"AND attnum > 0 ORDER BY attnum; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = '{table}'::regclass")
            return {"types": types.splitlines(), "rows": self.sql(f"SET TimeZone = 'UTC'; COPY (TABLE {table} ORDER BY {self.order}) TO STDOUT").split("\n")}

        return {table: describe(table) for table in self.sql("SELECT relid::regclass FROM pg_stat_user_tables WHERE relname !~ '^sluice_'").split()}


class StagedTarget(PostgresTarget):
    """The destination of a StagedJob."""

    SINK = 'plugin = "postgres_sink"\nurl = "${env:TARGET}"'
    order = "1"

    def variables(self):
        return {"TARGET": self.settings["connection"]}


class Job(PostgresTarget, SqlMirrorJob):
    pass


class FromPostgres(Job):
    file, capture_settings, reloads = "postgres-to-postgres.json", WHOLE_TRANSACTIONS, True


class FromMysql(Job):
    file, source_type = "mysql-to-postgres.json", MysqlSource


class Debezium(DebeziumJob, Job):
    file = "postgres-to-postgres-debezium.json"


class InitFromPostgres(PostgresTarget, InitMirror):
    file = "postgres-to-postgres-init.json.xz"


class InitFromMysql(PostgresTarget, InitMirror):
    file, source_type = "mysql-to-postgres-init.json.xz", MysqlSource


class JobFile(PostgresTarget, JobFileMirror):
    file, edition = "postgres-to-postgres-job.json.xz", ""

    @property
    def address(self):
        return {"connection": self.settings["connection"]}
