# SPDX-License-Identifier: Apache-2.0
"""A shop in a hosted PostgreSQL or MySQL database, and an empty database of either kind."""
import itertools
import json
import signal

import pymysql

from tests.integration.copy.copy_case import CommandCase
from tests.integration.copy.load_test import as_psql_prints
from tests.servers.mirror_conformance.postgres import shared_server
from tests.servers.mirror_conformance.servers import shared
from tests.support.mysql_server import HostedMysql
from tests.support.postgres_server import HostedPostgres
from tests.support.waiting import wait_for

NUMBERS = itertools.count()
SQL_ERRORS = (RuntimeError, pymysql.Error)


class Postgres:
    serial = "serial"

    def __init__(self):
        self.server = shared_server(HostedPostgres)
        self.url = self.server.create_database(f"shop_{next(NUMBERS)}")

    def sql(self, script):
        return self.server.sql(self.url, script)

    def tables(self):
        return self.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'").split()

    def indexes(self):
        return self.sql("SELECT indexrelid::regclass FROM pg_index WHERE indisvalid").split()

    def foreign_keys(self):
        return int(self.sql("SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND convalidated"))

    def slots_and_publications(self):
        return self.sql("SELECT slot_name FROM pg_replication_slots WHERE database = current_database(); SELECT pubname FROM pg_publication").split()

    def wrongly_granted(self):
        """The user's tables must have the default privileges, and Sluice's must not."""
        return self.sql("""SELECT relname FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace
                           AND has_table_privilege('anon', oid, 'SELECT, INSERT, UPDATE, DELETE') = (relname ~ '^sluice_')""").split()


class Mysql:
    serial = "int AUTO_INCREMENT"

    def __init__(self):
        self.server, self.name = shared(HostedMysql), f"Shop_{next(NUMBERS)}"
        self.url = self.server.create_database(self.name)

    def sql(self, script):
        return as_psql_prints(self.server.sql(script, self.name))

    def tables(self):
        return self.sql("SHOW TABLES").split()

    def indexes(self):
        return self.sql("SELECT DISTINCT index_name FROM information_schema.statistics WHERE table_schema = DATABASE()").split()

    def foreign_keys(self):
        return int(self.sql("SELECT count(*) FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE()"))

    def slots_and_publications(self):
        return []

    def wrongly_granted(self):
        return []


class PairCase(CommandCase):
    """Each table but the first refers to the first."""

    source_kind: type
    target_kind: type
    sizes = (20, 20, 0)  # the rows of each table

    def setUp(self):
        super().setUp()
        self.source, self.target = self.source_kind(), self.target_kind()
        self.tables = [f"Items_{number}" for number in range(len(self.sizes))]
        script = ""
        for table, size in zip(self.tables, self.sizes, strict=True):
            reference = "" if table == "Items_0" else ", FOREIGN KEY (parent) REFERENCES Items_0 (id)"
            script += f"""CREATE TABLE {table} (id {self.source.serial} PRIMARY KEY, parent int, name varchar(40) UNIQUE,
                              total decimal(8, 2) DEFAULT 1.5{reference}); CREATE INDEX {table.lower()}_by_total ON {table} (total);"""
            if size:
                script += f"INSERT INTO {table} (parent, name) VALUES " + ", ".join(f"(1, 'zoë 😀 {n}')" for n in range(size)) + ";"
        self.source.sql(script)

    def urls(self):
        return self.source.url, self.target.url

    def change_source(self):
        number = next(NUMBERS)
        self.source.sql("".join(f"""BEGIN; INSERT INTO {table} (parent, name) VALUES (1, 'gone'), (1, 'new {number}');
            UPDATE {table} SET total = total + 1 WHERE id < 9; DELETE FROM {table} WHERE name = 'gone'; COMMIT;""" for table in self.tables))

    def rows(self, database):
        return sorted(database.sql(" UNION ALL ".join(f"SELECT '{table}', t.* FROM {table} t" for table in self.tables)).splitlines())

    def start_following(self, *options):
        with (self.root / "follow.log").open("w") as log:
            return self.start(*self.urls(), "--follow", *options, stderr=log)

    def printed(self):
        return (self.root / "follow.log").read_text()

    def wait_while_running(self, process, condition, what):
        try:
            wait_for(lambda: process.poll() is not None or condition(), what, 240, 0.2, SQL_ERRORS)
            self.assertIsNone(process.poll())
        except AssertionError as error:
            error.add_note(self.printed())
            raise

    def wait_until_ready(self, process):
        self.wait_while_running(process, lambda: "Ready to finish" in self.printed(), "the move to be ready")

    def wait_for_rows(self, process):
        rows = self.rows(self.source)
        self.wait_while_running(process, lambda: self.rows(self.target) == rows, "the source's rows")

    def stop(self, process):
        process.send_signal(signal.SIGINT)
        self.finish(process)

    def summary(self, *options):
        return json.loads(self.finish(self.start(*self.urls(), *options, "--json"))[0])

    def assert_copied(self):
        found, rows = self.rows(self.target), self.rows(self.source)
        self.assertEqual((len(found), sorted(set(found) ^ set(rows))[:5]), (len(rows), []))
        self.assertEqual(self.target.wrongly_granted(), [])

    def assert_moved(self):
        self.assert_copied()
        self.assertEqual(sum("_by_total" in name for name in self.target.indexes()), len(self.tables))
        self.assertEqual(self.target.foreign_keys(), len(self.tables) - 1)
        inserts = "".join(f"INSERT INTO {table} (name) VALUES ('after {next(NUMBERS)}');" for table in self.tables)
        for database in (self.source, self.target):
            database.sql(inserts)
        self.assert_copied()  # now with the same sequences and defaults
        with self.assertRaisesRegex(SQL_ERRORS, "(?i)duplicate"):
            self.target.sql(inserts)

    def assert_nothing_is_left(self):
        self.assertEqual(sorted(self.target.tables()), sorted(self.source.tables()))
        self.assertEqual((self.source.slots_and_publications(), self.work_directories()), ([], []))


def for_each_pair(cases):
    """Returns test classes such as PostgresToMysql, by name."""
    pairs = {f"{source.__name__}To{target.__name__}": (source, target) for source, target in itertools.product((Postgres, Mysql), repeat=2)}
    return {name: type(name, (cases, PairCase), {"source_kind": source, "target_kind": target}) for name, (source, target) in pairs.items()}
