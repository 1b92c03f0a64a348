# SPDX-License-Identifier: Apache-2.0
"""The base of the mirror's tests: one server per process, and a pair of databases per case."""
import atexit
import functools
import sys
import unittest

from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import BUILD
from tests.support.postgres_server import VERSION, Postgres

ITEMS = "CREATE TABLE items (id int PRIMARY KEY, v text);"
THREE_ITEMS = ITEMS + "INSERT INTO items VALUES (1, 'a'), (2, 'b'), (3, 'c');"
PARTITIONS = """CREATE TABLE items (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (1000); CREATE TABLE middle PARTITION OF items FOR VALUES FROM (1000) TO (2000);"""
OTHER = "CREATE TABLE other (id int PRIMARY KEY)"
ALL_TABLES = "CREATE PUBLICATION own FOR ALL TABLES WITH (publish_via_partition_root);"


@functools.cache
def shared_server():
    server = Postgres(max_replication_slots="40", max_wal_senders="40", shared_buffers="32MB", autovacuum="off").__enter__()
    atexit.register(server.__exit__)
    return server


def since(version):
    return unittest.skipIf(VERSION < version, f"needs PostgreSQL {version}")


def both_ways(case):
    """Adds a copy of a test class that runs with `whole_transactions`."""
    name = f"{case.__name__}InWholeTransactions"
    setattr(sys.modules[case.__module__], name, type(name, (case,), {"whole_transactions": True, "__module__": case.__module__}))
    return case


class MirrorCase(unittest.TestCase):
    whole_transactions = False

    def job(self, source, tables=("items",), target=None, source_server=None, source_options="", job_class=MirrorJob, **capture):
        """A job that is not started. It also captures the table `other`.

        `source` and `target` are SQL. With a `target` the sink creates no tables. With a `publication`, `tables` is not used.
        """
        job = self.enterContext(job_class(BUILD, shared_server(), self.whole_transactions, source_server, source_options))
        job.source(OTHER, source)
        job.capture.update(capture)
        if "publication" not in capture:
            job.capture["tables"] = [*tables, "other"]
        if target is not None:
            job.target(f"{OTHER}; {target}")
            job.sink["create_tables"] = False
            del job.sink["drop_columns"]
        return job

    def mirror(self, source, tables=("items",), **options):
        """A running job whose tables have arrived. For a pattern it waits for `items`."""
        job = self.job(source, tables, **options).start()
        job.converges("other", *("items" if "*" in table else table for table in tables))
        return job
