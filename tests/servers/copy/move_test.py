# SPDX-License-Identifier: Apache-2.0
"""`sluice copy --with-schema` between PostgreSQL databases. pg_dump and the server's own queries judge the result."""
import contextlib
import json
import os
import random
import subprocess

from tests.integration.copy.copy_case import SHOP, WAREHOUSE
from tests.servers.copy.move_case import APPLICATION, NEW, OLD, SCHEMA, MoveCase
from tests.support.command_line import main
from tests.support.postgres_server import Postgres, program
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

PARENTS = """CREATE TABLE parent (id serial PRIMARY KEY, v text DEFAULT 'a'); CREATE TABLE child (id serial PRIMARY KEY, parent int REFERENCES parent);
    CREATE INDEX ON child (parent); INSERT INTO parent VALUES (DEFAULT), (DEFAULT); INSERT INTO child (parent) VALUES (1)"""
INSERT = "INSERT INTO parent DEFAULT VALUES RETURNING *"


class OneOff(MoveCase):
    def test_every_kind_of_object_moves(self):
        self.old(SCHEMA)
        result = self.copy(OLD, NEW, "--with-schema")
        self.assertEqual((result["not_carried_over"], result["warnings"]), ([], []))
        self.assertEqual(self.new("SELECT reltuples FROM pg_class WHERE relname = 'users'"), "2", "the table is analyzed")
        self.assert_moved(APPLICATION)

    def test_tables_without_writable_columns_get_their_rows(self):
        self.old("CREATE TABLE computed (n int GENERATED ALWAYS AS (1) STORED); CREATE TABLE bare (); INSERT INTO computed DEFAULT VALUES; INSERT INTO bare SELECT FROM generate_series(1, 2)")
        self.copy(OLD, NEW, "--with-schema")
        self.assert_moved()

    def test_a_prepared_schema_gets_exact_rows_and_its_sequences(self):
        self.old(f"""{PARENTS}; CREATE FUNCTION spoil() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v = ''b''; RETURN NEW; END';
            CREATE TRIGGER spoil BEFORE INSERT ON parent FOR EACH ROW EXECUTE FUNCTION spoil()""")
        self.new(self.postgres.run("pg_dump", "--schema-only", "shop"))
        self.assertNotIn("left_out", self.copy(OLD, NEW))
        self.new("DROP TABLE IF EXISTS sluice_offsets, sluice_tables, sluice_held, sluice_suspended")
        self.assert_moved(INSERT)

    def test_without_the_flag_it_says_what_it_left_out(self):
        self.old(PARENTS)
        out, _ = self.finish(self.start(OLD, NEW))
        self.assertIn("Left out: 1 index, 1 constraint, 1 default, 2 sequences. --with-schema", out)

    def test_what_the_user_may_not_create_is_named(self):
        self.old(f"{PARENTS}; CREATE TABLE audit (id int PRIMARY KEY); CREATE VIEW audited AS TABLE audit; ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES audit NOT VALID")
        self.sql("CREATE EXTENSION pg_buffercache; ALTER DATABASE shop SET work_mem = '5MB'")
        out, _ = self.finish(self.start(OLD, NEW, "--with-schema", "--source-option", 'exclude_tables=["audit"]'))
        for name in ("not selected:\n    public.audit", "VIEW public.audited", "child_id_fkey", "EXTENSION pg_buffercache", "work_mem"):
            self.assertIn(name, out.partition("Not carried over:")[2])
        self.assertEqual(self.new(INSERT), self.old(INSERT))

    def test_privileges_follow_the_owner_and_event_triggers_record_nothing(self):
        self.old(f"""{PARENTS}; GRANT SELECT ON parent TO reader; REVOKE UPDATE, DELETE ON parent FROM app;
            CREATE TABLE audit (id serial PRIMARY KEY); INSERT INTO audit VALUES (DEFAULT);
            CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit VALUES (DEFAULT); END'""")
        self.sql("CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit()")
        self.assertEqual(self.copy(SHOP, WAREHOUSE, "--with-schema")["not_carried_over"], [])
        self.assert_moved(INSERT)

    def test_a_grant_that_fails_leaves_the_other_privileges(self):
        self.old(f"{PARENTS}; CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION f FROM PUBLIC; GRANT ALL ON FUNCTION f TO reader WITH GRANT OPTION")
        self.sql("SET ROLE reader; GRANT ALL ON FUNCTION f TO pg_monitor")
        self.assertEqual([note["object"] for note in self.copy(OLD, NEW, "--with-schema")["not_carried_over"]], ["ACL public.FUNCTION f()"])
        self.assertEqual(self.new("SELECT proacl FROM pg_proc WHERE proname = 'f'"), "{app=X/app,reader=X*/app}")

    def test_a_sequence_that_the_user_may_not_set_is_named(self):
        self.old("CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t VALUES (DEFAULT)")
        self.sql("CREATE TABLE t (id serial PRIMARY KEY); GRANT ALL ON t TO app; GRANT USAGE ON t_id_seq TO app", "warehouse")
        self.assertEqual([note["object"] for note in self.copy(OLD, NEW)["not_carried_over"]], ["public.t_id_seq"])

    def test_a_table_that_cannot_be_created_stops_the_copy_until_it_can(self):
        self.sql("CREATE EXTENSION earthdistance CASCADE")
        self.old("CREATE TABLE places (id int PRIMARY KEY, at earth); INSERT INTO places VALUES (1, NULL)")
        out, err = self.finish(self.start(OLD, NEW, "--with-schema"), code=1)
        self.assertRegex(out + err, "(?s)permission denied to create extension.*TABLE public.places failed")
        self.sql("CREATE EXTENSION earthdistance CASCADE", "warehouse")
        self.copy(OLD, NEW, "--with-schema")
        self.assert_moved()

    def test_a_schema_larger_than_one_request_moves(self):
        self.old(PARENTS + "".join(f";CREATE FUNCTION f{n}() RETURNS text LANGUAGE sql AS $$SELECT '{'x' * 300_000}'$$" for n in range(8)))
        self.new("CREATE VIEW ours AS SELECT 1")
        notes = self.copy(OLD, NEW, "--with-schema")["not_carried_over"]
        notes = [note for note in notes if note["object"] != "ACL public.TABLE ours"]  # from a hosted server's default privileges
        self.assertEqual([(note["reason"], note["object"]) for note in notes], [("Only the target has it", "VIEW public.ours")])
        self.new("DROP VIEW ours")
        self.assert_moved(INSERT)

    def test_options_that_do_not_apply_are_usage_errors(self):
        self.write("a.csv", "id\n1\n")
        for arguments, message in [(("a.csv", NEW, "--with-schema"), "needs PostgreSQL or MySQL"), (("a.csv", NEW, "--finish"), "needs databases"),
                                   ((OLD, NEW, "--with-schema", "--type", "text=uuid"), "stays the same")]:
            self.assertIn(message, self.refusal(*arguments, code=2))

    def test_a_killed_move_continues(self):
        chance = random.Random(choose_seed())
        self.old(SCHEMA + "INSERT INTO old_notes SELECT n, n, md5(n::text) FROM generate_series(10, 50000) n")
        for limit in range(1, 100):
            process = self.start(OLD, NEW, "--with-schema")
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(chance.uniform(0, limit * 0.3))
            process.kill()
            # A kill after the last step leaves nothing to resume.
            if process.wait() >= 0 and "already running" not in (err := process.stderr.read()):
                self.assertTrue(process.returncode == 0 or "already have rows" in err, err)
                break
        self.new("DROP TABLE IF EXISTS sluice_offsets, sluice_tables, sluice_held, sluice_suspended")
        self.assert_moved(APPLICATION)


class Followed(MoveCase):
    def test_the_application_moves_under_load(self):
        self.old(SCHEMA)
        with self.writing("""WITH u AS (INSERT INTO users (email) VALUES (md5(random()::text)) RETURNING id)
                INSERT INTO orders (user_id) SELECT id FROM u; UPDATE users SET born = born + 1"""):
            process = self.follow(OLD, "--with-schema")
            self.assertNotRegex(self.printed, "warning|error")
            self.assertEqual(self.new("SELECT to_regclass('by_tier'), count(*) FROM pg_trigger"), "by_tier|0")
            self.stop(process)
            self.assertIn("still being written", self.finish(self.start(OLD, NEW, "--finish"), code=1)[1])
        result = self.finish_copy()
        self.assertEqual((result["not_carried_over"], result["warnings"], result["not_compared_again"]), ([], [], []))
        self.assertEqual([row["sql"] for row in result["statements"] if "CREATE INDEX" in row["sql"]], [])
        self.assert_moved(APPLICATION)

    def test_a_dry_run_changes_neither_server_nor_an_unfinished_move(self):
        def plan():
            return json.loads(self.finish(self.start(OLD, NEW, "--with-schema", "--follow", "--dry-run", "--json"))[0])["plan"]

        self.old(f"{PARENTS}; CREATE TABLE visits (page text); INSERT INTO visits VALUES ('/')")
        before, shown = (self.dump("shop"), self.dump("warehouse")), plan()
        self.assertLessEqual({"public.child", "public.parent"}, set(shown["tables"]))
        self.assertIn("--finish will copy 1 table", " ".join(shown["notes"]))
        self.assertEqual((self.dump("shop"), self.dump("warehouse")), before)
        self.assertEqual((self.sql("TABLE pg_replication_slots"), self.work_directories()), ("", []))
        self.stop(self.follow(OLD, "--with-schema"))
        self.old("INSERT INTO parent (id) VALUES (77)")
        plan()
        self.finish_copy()
        self.assert_moved(INSERT)

    def test_migrations_during_the_copy_arrive(self):
        self.old(f"{PARENTS}; CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE mood AS ENUM ('b'); CREATE TABLE amounts (id int PRIMARY KEY, n int); INSERT INTO amounts VALUES (1, 1)")
        process = self.follow(OLD, "--with-schema")
        self.old("""ALTER TABLE parent ALTER v SET DEFAULT 'b', ADD n int NOT NULL DEFAULT 5 CHECK (n > 0); ALTER TYPE mood ADD VALUE 'a' BEFORE 'b';
            CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 2';
            CREATE TABLE late (id serial PRIMARY KEY, parent int NOT NULL REFERENCES parent); INSERT INTO late (parent) VALUES (2)""")
        self.stop(process)
        self.old("ALTER TABLE amounts ALTER n TYPE int USING n * 100")
        self.assertEqual(self.finish_copy()["not_carried_over"], [])
        self.assert_moved(INSERT)

    def test_a_table_without_a_key_is_fixed_while_the_copy_runs(self):
        self.old(f"{PARENTS}; CREATE TABLE visits (page text); INSERT INTO visits VALUES ('/')")
        process = self.follow(OLD, "--with-schema", until="visits REPLICA IDENTITY FULL")
        self.old("ALTER TABLE visits REPLICA IDENTITY FULL")
        log = self.root / "follow.log"
        wait_for(lambda: "Ready to finish" in log.read_text(), "the copy to become ready", seconds=120)
        self.stop(process)
        self.assertIn("the publication of that name", log.read_text())
        self.finish_copy()
        self.assert_moved(INSERT)

    def test_an_orphan_is_found_before_the_downtime(self):
        self.old(PARENTS)
        self.sql("SET session_replication_role = replica; INSERT INTO child VALUES (9, 99)")
        process = self.follow(OLD, "--with-schema", until="is not ready")
        self.assertRegex(self.printed, r"child_parent_fkey: \(99\)")
        self.old("DELETE FROM child WHERE id = 9")
        self.stop(process)
        self.assertTrue(self.finish_copy()["verification"]["equal"])
        self.assert_moved(INSERT)

    def test_a_repeated_finish_keeps_the_application_s_writes(self):
        self.old(f"""{PARENTS}; SELECT lo_from_bytea(5000, 'old'); CREATE TABLE secret (id int PRIMARY KEY REFERENCES parent);
            ALTER TABLE secret ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY own ON secret USING (id > 0);
            CREATE TABLE visits (page text)""")
        self.stop(self.follow(SHOP, "--with-schema"))
        self.sql("SET session_replication_role = replica; INSERT INTO child VALUES (9, 99)")
        self.assertRegex(self.finish(self.start(SHOP, NEW, "--finish"), code=1)[1], "(?s)The application can start.*child_parent_fkey")
        self.new("DELETE FROM child WHERE id = 9; SELECT lo_put(5000, 0, 'new'); INSERT INTO visits VALUES ('new')")
        self.assertIn("public.child", self.finish_copy(SHOP)["not_compared_again"])
        self.assertEqual(self.new("TABLE visits"), "new")
        self.assertEqual(self.new("SELECT encode(lo_get(5000), 'escape'); SELECT count(*) FROM pg_constraint WHERE NOT convalidated"), "new\n0")

    def test_finishing_a_plain_copy_compares_it_and_cleans_up(self):
        self.old(PARENTS)
        process = self.start(OLD, NEW, "--follow")
        wait_for(lambda: self.new("SELECT count(*) FROM parent") == "2", "the rows", tolerate=(RuntimeError,))
        self.stop(process)
        self.new("UPDATE parent SET v = 'damaged'")
        self.assertIn("--fresh --replace", self.finish(self.start(OLD, NEW, "--finish"), code=1)[1])
        process = self.start(OLD, NEW, "--follow", "--fresh", "--replace")
        wait_for(lambda: self.new("SELECT DISTINCT v FROM parent") == "a", "the rows")
        self.stop(process)
        self.finish_copy()
        self.assertIn("no unfinished copy", self.refusal(OLD, NEW, "--finish", "--fresh", "--replace"))
        self.assertEqual(self.new("SELECT v FROM parent; SELECT count(*) FROM pg_tables WHERE tablename LIKE 'sluice%'"), "a\na\n0")
        self.assertEqual((self.sql("TABLE pg_replication_slots; TABLE pg_publication"), self.work_directories()), ("", []))


class Postgres18(Postgres):
    version = 18


class OtherSoftware(MoveCase):
    def test_an_extension_keeps_its_own_rows_and_gains_the_added_ones(self):
        for database in ("shop", "warehouse"):
            self.sql("CREATE EXTENSION postgis; GRANT INSERT ON spatial_ref_sys TO app", database)
        self.old("""INSERT INTO spatial_ref_sys VALUES (990001, 'ours', 1, 'it''s', '+proj=longlat');
            CREATE TABLE places (id int PRIMARY KEY, at geometry(Point, 990001)); CREATE INDEX ON places USING gist (at);
            INSERT INTO places VALUES (1, 'SRID=990001;POINT(1 2)')""")
        self.assertEqual(self.copy(OLD, NEW, "--with-schema")["not_carried_over"], [])
        self.assert_moved("SELECT ST_AsEWKT(at) FROM places")

    def test_an_old_pg_dump_is_refused_before_anything_is_written(self):
        newer = self.enterContext(Postgres18())
        self.old(SCHEMA)
        newer.sql("postgres", "CREATE ROLE app SUPERUSER; CREATE ROLE reader; CREATE DATABASE shop")
        self.assertIn("needs pg_dump 18 or later", self.refusal(OLD, newer.uri("shop"), "--with-schema", "--follow"))
        self.assertEqual((newer.sql("shop", r"\dt"), self.sql("TABLE pg_replication_slots; TABLE pg_publication")), ("", ""))
        self.env["PATH"] += os.pathsep + os.path.dirname(program("pg_dump", 18))
        self.assertEqual(self.copy(OLD, newer.uri("shop"), "--with-schema")["not_carried_over"], [])
        self.assertEqual(newer.sql("shop", APPLICATION), self.old(APPLICATION))


if __name__ == "__main__":
    main()
