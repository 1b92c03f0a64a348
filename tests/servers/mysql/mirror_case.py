# SPDX-License-Identifier: Apache-2.0
"""The base of the tests that mirror PostgreSQL into MariaDB."""
import atexit
import collections
import functools
import json
import shutil
import tempfile
from pathlib import Path

from tests.servers.mysql.adapter import Server
from tests.servers.postgres.database import quoted
from tests.servers.postgres.mirror_case import OTHER, MirrorCase
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.catalogue import PASSWORD


def start_server(server_class, cleanup):
    directory = Path(tempfile.mkdtemp(prefix="sluice-mariadb-"))
    cleanup(shutil.rmtree, directory)
    server = server_class(directory)
    cleanup(server.stop)
    server.prepare()
    server.start()
    server.provision()
    return server


@functools.cache
def shared_mariadb():
    return start_server(Server, atexit.register)


def as_mysql_text(column, kind):
    if kind.endswith("time zone") and kind.startswith("timestamp"):
        return f"to_char({column}, 'YYYY-MM-DD HH24:MI:SS.US')"
    return f"{column}::int::text" if kind == "boolean" else f"{column}::text"


class Target:
    def __init__(self, server, name):
        self.server, self.name = server, name
        server.sql(f"CREATE DATABASE {name} CHARSET utf8mb4")

    def __call__(self, script):
        return self.server.sql(f"USE {self.name}; {script}")

    def select(self, columns, table):
        return [json.loads(line) for line in self(f"SELECT JSON_ARRAY({columns}) FROM {table}")]

    def columns(self, table):
        return dict(line.split("\t")[:2] for line in self(f"SHOW COLUMNS FROM `{table}`"))


class MysqlJob(MirrorJob):
    mariadb = staticmethod(shared_mariadb)

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.target = Target(self.mariadb(), self.name)
        del self.sink["connection"]
        self.sink |= {"host": "127.0.0.1", "port": self.target.server.port, "user": "sluice", "password": PASSWORD, "database": self.name}

    def files(self):
        return {key: text.replace("postgres_sink", "mysql_sink") for key, text in super().files().items()}

    def differences(self, *tables, **options):
        return "\n".join(filter(None, (self.difference(table, **options) for table in tables)))

    def difference(self, table, target_table=None, kept=()):
        """Compares column names, and values as text. `kept` are the columns that only the target has."""
        target_table = target_table or table.replace(".", "_")
        names = self.source.columns(table)
        try:
            if (found := sorted(self.target.columns(target_table))) != sorted([*names, *kept]):
                return f"{table}: the target has the columns {found}"
            present = self.target.select(", ".join(f"MD5(CONCAT(`{name}`))" for name in names), f"`{target_table}`")
        except RuntimeError as error:
            return f"{table}: {error}"
        wanted = self.source(f"SELECT {', '.join(f'md5({as_mysql_text(quoted(name), kind)})' for name, kind in names.items())} FROM {table}")
        if collections.Counter(wanted) == collections.Counter(map(tuple, present)):
            return ""
        return f"{table}: the source has {len(wanted)} rows and the target has {len(present)}, which differ"

    def cure(self, table, cause, cure="."):
        """Waits until the table is held, and does what the hint says first."""
        self.target(self.holds(table, cause, cure).hint.removeprefix("Run ").split(" on the target")[0])

    def refuse_commits_of_new_definitions(self):
        """The sink's DDL then outlasts its transaction."""
        self.target("CREATE TRIGGER gate BEFORE UPDATE ON sluice_tables FOR EACH ROW SIGNAL SQLSTATE '40001' SET MESSAGE_TEXT = 'gate'")

    def crash_and_allow_commits(self):
        self.wait(lambda: "gate (error" in self.daemon.latest_log(), "a refused commit")
        with self.down():
            self.target("DROP TRIGGER gate")


class MysqlCase(MirrorCase):
    def job(self, source, tables=("items",), target=None, job_class=MysqlJob, **options):
        job = super().job(source, tables, job_class=job_class, **options)
        if target is not None:
            job.target(f"{OTHER}; {target}")
            job.sink["create_tables"] = False
        return job
