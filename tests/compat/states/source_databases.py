# SPDX-License-Identifier: Apache-2.0
"""The database `shop` on a new server that a frozen source state accepts as the recorded one, so that no test has to edit that state.

The recorder calls `begin`, runs its statements and calls `save`. A test calls `restore` with the same statements.
"""
import json
import shutil
import signal
import sys

from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import Postgres, program
from tests.support.waiting import wait_for


def advance_wal(server, lsn):
    assert server.sql("postgres", f"SELECT pg_current_wal_lsn() < '{lsn}'") == "t"
    wait_for(lambda: server.sql("postgres", f"SELECT txid_current(); SELECT pg_switch_wal(); SELECT pg_current_wal_lsn() >= '{lsn}'").endswith("t"), lsn)


def postgres_rows(server, database, table):
    return [json.loads(line) for line in server.sql(database, f"SELECT to_json(whole_row) FROM {table} whole_row").splitlines()]


class FixedPostgres(Postgres):
    """Always has the same system identifier and first OID."""

    def create_data(self):
        super().create_data()
        with (self.directory / "data/global/pg_control").open("r+b") as control:
            control.write((7_000_000_000_000_000_001).to_bytes(8, sys.byteorder))
        self.run_as_owner(program("pg_resetwal"), "--force", "--next-oid=20000", "data")  # also writes the file's checksum


class PostgresSource:
    plugin, namespace = "postgres_cdc_source", "public"

    def __init__(self, case, schema, slot="sluice_capture"):
        """The state has checksums of the catalog's OIDs and transaction IDs, so nothing else may use any before the publication exists."""
        self.slot = slot  # also the publication's name
        self.server = case.enterContext(FixedPostgres(autovacuum="off"))
        self.server.sql("postgres", "CREATE DATABASE shop")
        self.advance_transaction_id(1000)
        self.sql(schema)
        for table in self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND NOT hasindexes ORDER BY 1").split():
            self.sql(f"ALTER TABLE {table} REPLICA IDENTITY FULL")
        tables = self.sql("SELECT string_agg(tablename, ', ' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'public'")
        self.sql(f"CREATE PUBLICATION {slot} FOR TABLE {tables} WITH (publish_via_partition_root)")
        self.settings = {"connection": self.server.uri("shop"), "tables": ["public.*"]}

    def sql(self, script):
        return self.server.sql("shop", script)

    def rows(self, table):
        return postgres_rows(self.server, "shop", table)

    def label(self, table):
        return f"public.{table}"

    def advance_transaction_id(self, end):
        self.sql(f"DO $$ BEGIN WHILE txid_current() < {end} LOOP COMMIT; END LOOP; END $$")

    def begin(self):
        advance_wal(self.server, "0/4000000")

    def save(self, _folder):
        assert self.sql("SELECT pg_current_wal_lsn() < '0/5000000' AND txid_current() < 2000") == "t"

    def restore(self, history, _folder):
        """The slot still has the history, and only the stored position excludes it."""
        self.sql(f"SELECT pg_create_logical_replication_slot('{self.slot}', 'pgoutput')")
        self.sql(history)
        self.advance_transaction_id(2000)
        advance_wal(self.server, "0/5000000")


class ManagedPostgresSource(PostgresSource):
    """The publication has the comment of one that the source created, so the source adds new tables to it."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.sql(f"COMMENT ON PUBLICATION {self.slot} IS 'Managed by Sluice for the slots: {self.slot}'")
        self.settings |= {"slot": self.slot, "publication": self.slot}


class MysqlSource:
    plugin, namespace = "mysql_cdc_source", "shop"

    def __init__(self, case, schema):
        self.server = MysqlServer.launch(case.addCleanup, "mariadb", ["--server-id=1", "--default-time-zone=+00:00"])
        self.binlog = self.server.directory / "data/binlog.000001"
        self.server.sql("CREATE DATABASE shop")
        self.sql(schema)
        self.settings = self.server.login("shop")

    def sql(self, script):
        return self.server.sql(script, "shop")

    def rows(self, table):
        names = [column[0] for column in self.sql(f"SHOW COLUMNS FROM {table}")]
        return [dict(zip(names, row, strict=True)) for row in self.sql(f"SELECT * FROM {table}")]

    def label(self, table):
        return table

    def begin(self):
        pass

    def save(self, folder):
        self.server.stop(signal.SIGTERM)
        for name in (self.binlog.name, "binlog.state"):
            shutil.copy(self.binlog.with_name(name), folder)

    def restore(self, history, folder):
        """Restarts the server with the recorded binary log. The source ignores tables' creation times from just before a start."""
        self.sql(history)
        self.server.stop(signal.SIGTERM)
        for file in folder.glob("binlog.*"):
            shutil.copy(file, self.binlog.parent)
        self.server.start()
