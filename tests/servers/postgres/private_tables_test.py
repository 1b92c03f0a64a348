# SPDX-License-Identifier: Apache-2.0
"""The sink's own tables in a database whose default privileges give other roles every new table."""
from tests.integration.copy.copy_case import CopyCase
from tests.servers.postgres.database import Database
from tests.servers.postgres.mirror_case import ITEMS, MirrorCase
from tests.support.command_line import main
from tests.support.waiting import wait_for

OWN = "relname LIKE 'sluice%' AND relkind IN ('r', 'S')"


def kinds(database, condition="true"):
    """The names of the sink's tables and sequences, without their IDs."""
    return {name for name, in database(f"SELECT regexp_replace(relname, '_[0-9a-f]{{16,}}', '') FROM pg_class WHERE {OWN} AND {condition}")}


def open_to(database, role):
    return kinds(database, f"CASE WHEN {OWN} THEN has_table_privilege('{role}', oid, 'SELECT, INSERT, UPDATE, DELETE') END")


def as_of_release_0_4(database, privileges, roles):
    database("DROP TABLE IF EXISTS sluice_load_files")
    for name, in database(f"SELECT relname FROM pg_class WHERE {OWN} AND relkind = 'r'"):
        database(f"COMMENT ON TABLE {name} IS NULL; GRANT {privileges} ON {name} TO {roles}")


class Loads(CopyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.postgres.sql("postgres", f"""CREATE ROLE app LOGIN PASSWORD '{cls.postgres.env["PGPASSWORD"]}'; CREATE ROLE "web role";
            CREATE ROLE reports""")

    def setUp(self):
        super().setUp()
        self.admin = self.enterContext(Database(self.postgres, "shop").session())
        self.holder = self.enterContext(self.admin.session())
        self.admin("""GRANT ALL ON SCHEMA public TO app; CREATE SCHEMA other;
            ALTER DEFAULT PRIVILEGES FOR ROLE app IN SCHEMA public GRANT ALL ON TABLES TO "web role";
            ALTER DEFAULT PRIVILEGES FOR ROLE app IN SCHEMA other GRANT DELETE ON TABLES TO reports;
            ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT ALL ON SEQUENCES TO "web role";
            ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT ON TABLES TO reports WITH GRANT OPTION;
            ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT ON TABLES TO PUBLIC""")
        self.write("t.csv", "id,v\n1,secret\n")
        self.command = ("t.csv", "postgres://app@localhost/shop")

    def staged(self, *, exists):
        """Starts a load that waits to publish its rows until `holder` ends its transaction."""
        table = "SET LOCAL ROLE app; CREATE TABLE t (id int, v text); ALTER TABLE t ENABLE ROW LEVEL SECURITY"
        if exists:
            self.admin(table)
        self.holder("BEGIN", "LOCK t IN SHARE MODE" if exists else table)
        process = self.start(*self.command)
        wait_for(lambda: process.poll() is not None or self.admin("SELECT FROM pg_locks WHERE NOT granted"), "the load to wait")
        self.assertIsNone(process.poll())
        return process

    def interrupted_load_of_release_0_4(self, privileges, *, exists):
        process = self.staged(exists=exists)
        process.kill()
        process.wait()
        self.holder("ROLLBACK")
        wait_for(lambda: not self.admin("SELECT FROM pg_stat_activity WHERE usename = 'app'"), "the load's sessions to end")
        as_of_release_0_4(self.admin, privileges, '"web role"')

    def assert_has_default_privileges(self):
        self.admin("SET LOCAL ROLE app; CREATE TABLE usual ()")
        grants = "SELECT (aclexplode(relacl)).* FROM pg_class WHERE relname = '{}' ORDER BY 2, 3"
        self.assertEqual(self.admin(grants.format("t")), self.admin(grants.format("usual")))

    def test_staged_rows_are_private(self):
        process = self.staged(exists=True)
        self.assertEqual(kinds(self.admin), {"sluice_load", "sluice_load_files", "sluice_load_offsets", "sluice_load_sluice_load_row_seq"})
        self.assertEqual(open_to(self.admin, "web role") | open_to(self.admin, "reports"), set())
        self.holder("ROLLBACK")
        self.finish(process)
        self.assertEqual(self.admin("TABLE t"), [(1, "secret")])

    def test_a_new_table_gets_the_default_privileges_when_it_is_published(self):
        process = self.staged(exists=False)
        self.assertEqual(open_to(self.admin, "web role"), set())
        self.holder("ROLLBACK")
        self.finish(process)
        self.assert_has_default_privileges()

    def test_readable_rows_of_an_earlier_release_become_private_and_resume(self):
        self.interrupted_load_of_release_0_4("SELECT", exists=False)
        process = self.staged(exists=False)
        self.assertEqual(open_to(self.admin, "web role"), set())
        self.holder("ROLLBACK")
        self.assertIn("Resuming", self.finish(process)[1])
        self.assert_has_default_privileges()

    def test_writable_rows_of_an_earlier_release_are_loaded_again(self):
        self.interrupted_load_of_release_0_4("ALL", exists=True)
        staging = self.admin.value("SELECT relname FROM pg_class WHERE relname ~ '^sluice_load_[0-9a-f]+$'")
        self.admin(f"""SET LOCAL ROLE "web role"; UPDATE {staging} SET v = 'changed'""")
        self.copy(*self.command)
        self.assertEqual((self.admin("TABLE t"), kinds(self.admin)), ([(1, "secret")], {"sluice_load_files"}))


class Mirrors(MirrorCase):
    ALL = frozenset({"sluice_offsets", "sluice_tables", "sluice_held", "sluice_suspended", "sluice_reload"})

    def reloading(self):
        """A mirror that has suspended a trigger, and is in the middle of a repeated snapshot."""
        job = self.job(ITEMS + "INSERT INTO items SELECT n, 'row' FROM generate_series(1, 5000) n", snapshot_chunk_rows=50)
        user, self.web, self.writer = job.role(), job.role(), job.role()
        job.target(f"""ALTER ROLE {self.web} NOLOGIN; GRANT ALL ON SCHEMA public TO {user}; SET LOCAL ROLE {user};
            ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {self.web}, {self.writer}; {ITEMS}
            CREATE TRIGGER quiet BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()""")
        job.sink["connection"] = job.target.uri(user)
        job.start().converges("items", "other")
        job.capture_options = "rate_limit.records_per_second = 50\nbatching.max_records = 50"
        job.reload()
        job.snapshot("items")
        job.wait(lambda: kinds(job.target) == self.ALL, "the staging table")
        return job

    def test_only_the_mirrored_tables_get_the_default_privileges(self):
        job = self.reloading()
        self.assertEqual(open_to(job.target, self.web) | open_to(job.target, self.writer), set())
        self.assertEqual(job.target(f"SET LOCAL ROLE {self.web}; TABLE other"), [])

    def test_tables_of_an_earlier_release_lose_the_default_privileges_once(self):
        job = self.reloading()
        monitor = job.role()
        with job.down():
            as_of_release_0_4(job.target, "ALL", f"{self.web}, {self.writer}")
            job.target(f"GRANT SELECT ON sluice_offsets TO {monitor}")
        job.wait(lambda: not open_to(job.target, self.web), "the tables to become private")
        self.assertEqual(open_to(job.target, self.writer), self.ALL - {"sluice_reload"}, "another sink may log in as this role")
        self.assertEqual(open_to(job.target, monitor), {"sluice_offsets"})
        with job.down():
            job.target(f"GRANT SELECT ON sluice_offsets, sluice_tables TO {self.web}")
            job.capture_options = ""
        job.others_flow()
        job.converges("items")
        self.assertEqual(open_to(job.target, self.web), {"sluice_offsets", "sluice_tables"})


if __name__ == "__main__":
    main()
