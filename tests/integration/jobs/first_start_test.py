# SPDX-License-Identifier: Apache-2.0
"""A database job with only its addresses copies or names every schema, type and collation. Its user is no superuser."""
import contextlib
import re
import sqlite3
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

TABLES = "SELECT schemaname || '.' || tablename FROM pg_tables WHERE tableowner = 'app' AND tablename !~ '^sluice' ORDER BY 1"


def table(schema, row):
    return f"CREATE SCHEMA IF NOT EXISTS {schema}; CREATE TABLE {schema}.t (id int PRIMARY KEY); INSERT INTO {schema}.t VALUES ({row});"


def warnings(output):
    return re.findall(r"(?m)^\S+ warn +\[shop_\w+\] (.*)", output)


class FirstStart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())
        cls.server.sql("postgres", "CREATE USER app REPLICATION PASSWORD 'only-a-test'")

    def setUp(self):
        self.wait_for_release()
        for name in "shop", "copy":
            self.server.sql("postgres", f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name} OWNER app")
        self.daemon = self.enterContext(Daemon(BUILD))
        self.file = Path(self.daemon.root) / "copy.db"
        self.source(table("public", 1))

    def wait_for_release(self):
        wait_for(lambda: not self.server.sql("postgres", "SELECT 1 FROM pg_replication_slots WHERE active"), "the slot to be released")

    def source(self, script):
        return self.server.sql("shop", f"SET ROLE app; {script}").split()

    def target(self, script):
        return self.server.sql("copy", script).split()

    def sqlite(self, name):
        with contextlib.closing(sqlite3.connect(self.file)) as database:
            return [row[0] for row in database.execute(f"SELECT id FROM {name}")]

    def end(self, section, plugin, database, **settings):
        return job_section(section, plugin, connection=self.server.uri(database), username="app", password="only-a-test", **settings)

    def deploy(self, sink=None, edition=3, plugin="postgres_cdc_source", **settings):
        source = self.end("source", plugin, "shop", **settings)
        self.daemon.deploy("shop", f"edition = {edition}\n{source}{sink or self.end('sink', 'postgres_sink', 'copy')}")

    def drain(self, code=0):
        self.wait_for_release()
        return self.daemon.cli("run", "--until-drained", code=code)

    def test_edition_3_adds_the_users_schemas_and_names_the_others(self):
        self.source(table("billing", 2) + table("internal", 3))
        self.server.sql("shop", table("vault", 4) + table("auth", 5) + """
            GRANT USAGE ON SCHEMA auth TO app; GRANT SELECT ON auth.t TO app; ALTER EXTENSION plpgsql ADD SCHEMA internal""")
        self.deploy(edition=2)
        self.drain()
        self.assertEqual(self.target(TABLES), ["public.t"])
        self.deploy()
        output = self.drain()
        self.assertEqual(warnings(output), [])
        self.assertEqual(self.target(f"{TABLES}; TABLE t; TABLE billing.t"), ["billing.t", "public.t", "1", "2"])
        for text in output, self.daemon.output("doctor"):
            self.assertEqual(set(re.findall(r'schema "(\w+)" is not captured', text)), {"auth", "internal", "vault"})
        self.deploy(tables=["*.*", '"internal".*'])
        self.drain()
        self.assertEqual(self.target("TABLE internal.t"), ["3"])

    def test_a_mirror_in_the_same_database_does_not_capture_its_output(self):
        self.deploy(self.end("sink", "postgres_sink", "shop", schema="copies"))
        self.drain()
        self.source("INSERT INTO t VALUES (2)")
        self.assertEqual(warnings(self.drain()), [])
        self.assertEqual(self.source("TABLE copies.t ORDER BY 1; SELECT schemaname FROM pg_publication_tables"), ["1", "2", "public"])

    def test_namesakes_are_not_merged_into_one_schema(self):
        self.source(table("billing", 2) + table("copies", 3))
        self.deploy(self.end("sink", "postgres_sink", "copy", schema="copies"))
        output = self.drain(code=1)
        self.assertIn("its target copies.t already mirrors", output)
        self.assertIn('schema "copies" is not captured', " ".join(warnings(output)))
        self.assertEqual(self.target("SELECT count(*) FROM copies.t"), ["1"])

    def test_a_target_without_schemas_keeps_namesakes_apart_and_names_citext(self):
        self.source(table("billing", 2) + table("_old", 3) + "CREATE EXTENSION citext; ALTER TABLE t ADD email citext")
        self.deploy(job_section("sink", "sqlite_sink", path=str(self.file)))
        warned = " ".join(warnings(self.drain()))
        self.assertEqual([self.sqlite(name) for name in ("t", "billing_t", "_old_t")], [[1], [2], [3]])
        self.assertIn("public.citext", warned)

    def test_types_and_collations_are_kept(self):
        self.source("""CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN age int;
            ALTER TABLE t ADD email citext DEFAULT 'Ann@x', ADD m mood, ADD a age, ADD code varchar(2) COLLATE "POSIX", ADD n name""")
        self.deploy()
        output = self.drain()
        self.assertRegex(output, "column a of public.t .* type public.age")
        self.source("""ALTER TABLE t ADD tags hstore[], ADD label text COLLATE "C", ALTER code TYPE varchar(4) COLLATE "POSIX";
            INSERT INTO t (id, code) VALUES (2, 'four')""")
        self.assertEqual(warnings(output + self.drain()), [])
        facts = """SELECT id, code FROM t WHERE email = 'ann@x' ORDER BY id; SELECT format_type(atttypid, atttypmod), attcollation
            FROM pg_attribute WHERE attrelid = 't'::regclass AND attname <> 'a' ORDER BY attname"""
        self.assertEqual(self.target(facts), self.source(facts))

    def test_types_and_collations_that_the_target_lacks_are_named(self):
        self.server.sql("copy", "REVOKE CREATE ON DATABASE copy FROM app")
        self.source("""CREATE EXTENSION citext; CREATE TYPE pair AS (a int, b int); CREATE COLLATION "my order" FROM "C";
            ALTER TABLE t ADD email citext, ADD p pair DEFAULT '(1,2)', ADD s text COLLATE "my order" """)
        self.deploy()
        self.assertRegex(" ".join(warnings(self.drain())), 'type public.citext.*type public.pair.*collation public."my order"')
        self.assertEqual(self.target("SELECT p FROM t"), ["(1,2)"])

    def test_a_new_table_keeps_its_first_rows_without_snapshots(self):
        self.deploy(snapshot=False)
        self.drain()
        self.source(table("stopped", 2))
        self.daemon.start().wait_for_log("streaming from slot")
        self.source(f"BEGIN; {table('running', 3)} COMMIT")
        wait_for(lambda: self.target(TABLES) == ["running.t", "stopped.t"], "the new tables")
        wait_for(lambda: self.target("TABLE stopped.t; TABLE running.t") == ["2", "3"], "their rows")

    def test_an_unlogged_outbox_fails_the_job_and_loses_no_row(self):
        self.source("""CREATE UNLOGGED TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload jsonb);
            INSERT INTO outbox VALUES (1, 'order', '7', 'Placed', '{"id": 7}')""")
        step = '[[transforms]]\ntype = "route_outbox"\nwhen = { field = "$topic", equals = "public.outbox" }\n'
        self.deploy(job_section("sink", "file_sink", path=str(self.file), format="raw") + step)
        self.assertIn("is UNLOGGED", self.drain(code=1))
        self.source("ALTER TABLE outbox SET LOGGED")
        self.drain()
        self.assertIn('{"id":7}', self.file.read_text().split())

    def test_a_second_polled_table_does_not_move_the_first(self):
        for tables in ["t"], ["t", "u"]:
            self.deploy(edition=2, plugin="postgres_source", tables=tables, cursor_columns=["id"])
            output = self.daemon.output("run", "--until-drained")
        self.assertIn("`topic_per_table = true` to confirm", output)

    def test_each_polled_table_gets_its_own_target(self):
        self.source(table("billing", 2))
        for edition in 2, 3:
            self.source(f"INSERT INTO billing.t VALUES ({edition + 1})")
            self.deploy(edition=edition, plugin="postgres_source", tables=["public.t", '"billing".t'], cursor_columns=["id"])
            # The topic was created without the retention of edition 3.
            self.assertEqual(["sluice topic configure" in text for text in warnings(self.drain())], [True] if edition == 3 else [])
        self.assertEqual(self.target(f"{TABLES}; TABLE t; TABLE billing_t ORDER BY 1"), ["public.billing_t", "public.t", "1", "2", "3", "4"])


if __name__ == "__main__":
    main()
