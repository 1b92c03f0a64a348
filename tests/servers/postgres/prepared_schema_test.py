# SPDX-License-Identifier: Apache-2.0
"""A schema that its owner has prepared receives exact rows, and ends as it began. The owner is no superuser."""
import re
from pathlib import Path

from tests.servers.postgres.dumped_schema_test import CHANGES, TABLES
from tests.servers.postgres.mirror_case import ITEMS, MirrorCase, both_ways
from tests.support.command_line import main

LIBRARY = Path(__file__).with_name("library.sql").read_text() + """
    COMMENT ON CONSTRAINT loans_isbn_number_fkey ON loans IS 'it''s partitioned'; COMMENT ON CONSTRAINT staff_boss_fkey ON staff IS 'boss';
    CREATE TABLE "odd.reminders" (id int PRIMARY KEY, loan bigint, day date, "Clerk" int, sent text,
      FOREIGN KEY (loan, day) REFERENCES loans MATCH FULL ON UPDATE CASCADE ON DELETE CASCADE);
    INSERT INTO "odd.reminders" SELECT id, id, day, 99 FROM loans WHERE id < 9;
    ALTER TABLE "odd.reminders" ADD FOREIGN KEY ("Clerk") REFERENCES staff NOT VALID;
    CREATE RULE silent AS ON UPDATE TO "odd.reminders" WHERE NEW.sent = 'never' DO INSTEAD NOTHING;
    CREATE RULE noisy AS ON INSERT TO "odd.reminders" DO ALSO INSERT INTO billing.journal VALUES (now(), 'rule');
    ALTER TABLE "odd.reminders" ENABLE ALWAYS RULE noisy;
    CREATE TRIGGER record AFTER INSERT ON loans_2023 FOR EACH ROW EXECUTE FUNCTION billing.record();
    CREATE TRIGGER counted AFTER INSERT OR TRUNCATE ON loans EXECUTE FUNCTION billing.record();
    CREATE TRIGGER off AFTER INSERT ON copies EXECUTE FUNCTION billing.record(); ALTER TABLE copies DISABLE TRIGGER off;
    CREATE TRIGGER standby AFTER INSERT ON copies EXECUTE FUNCTION billing.record(); ALTER TABLE copies ENABLE REPLICA TRIGGER standby;
    ALTER TABLE books ENABLE ALWAYS TRIGGER stamp;
    ALTER TABLE staff ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY first_only ON staff USING (id = 1);
    CREATE TRIGGER cloned AFTER INSERT ON loans FOR EACH ROW EXECUTE FUNCTION billing.record();
    ALTER TABLE loans_odd DISABLE TRIGGER cloned;"""
ALL_TABLES = [*TABLES, '"odd.reminders"']
FAMILY = ITEMS + "CREATE TABLE children (id int PRIMARY KEY, item int CONSTRAINT parent REFERENCES items ON DELETE CASCADE, spare int);"
FAMILY_ROWS = "INSERT INTO items VALUES (1, 'a'), (2, 'b'); INSERT INTO children VALUES (1, 1), (2, 2);"
KEYS = "SELECT conname::text, pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'f' ORDER BY 1"
# What pg_dump leaves out: the constraints and triggers that partitions inherit.
INHERITED = """SELECT conrelid::regclass::text, conname::text, convalidated::text || (conparentid <> 0) FROM pg_constraint k
      WHERE contype = 'f' AND NOT (SELECT relispartition FROM pg_class WHERE oid = confrelid)
    UNION ALL SELECT tgrelid::regclass::text, tgname, tgenabled::text FROM pg_trigger WHERE tgconstraint = 0 ORDER BY 1, 2"""


def dump(database, *options):
    text = database.server.run("pg_dump", "--schema-only", "--no-owner", "--no-publications", "--exclude-table=*.sluice_*", *options, database.name)
    return "\n".join(line for line in text.splitlines() if not line.startswith("\\"))


def definitions(database):
    return dump(database).splitlines(), database(INHERITED)


class PreparedCase(MirrorCase):
    maxDiff = None

    def prepared(self, source, *dump_options, superuser=False, first=""):
        """A job that is not started. An ordinary user has restored the source's schema at the target, after a superuser ran `first`."""
        job = self.job(first + source, ["*.*"])
        job.user = "postgres" if superuser else job.role()
        job.target(f"ALTER DATABASE {job.target.name} OWNER TO {job.user}; {first}")
        schema = re.sub(r"(?m)^COMMENT ON EXTENSION.*", "", dump(job.source, *dump_options))
        job.target.server.sql(job.target.uri(job.user), schema)
        job.sink["connection"] = job.target.uri(job.user)
        return job

    def step(self, job, name, **arguments):
        return job.daemon.post(f"connectors/{job.sink_key}/actions/load_target", step=name, **arguments)

    def retire(self, job):
        job.daemon.command("connector", "pause", job.sink_key)
        job.wait(lambda: job.daemon.status(job.sink_key)["state"] == "paused", "the sink to pause")
        self.assertEqual(self.step(job, "restore"), {"problems": []})

    def notice(self, job):
        return next((each for each in job.daemon.status(job.sink_key)["conditions"] if each["code"] == "postgres.suspended"), None)


@both_ways
class Library(PreparedCase):
    def mirrors_exactly(self, job):
        before = definitions(job.target)
        job.start().converges(*ALL_TABLES)
        job.source(*CHANGES[:3])
        job.crash()
        job.source(*CHANGES[3:], """INSERT INTO "odd.reminders" (id) VALUES (50); UPDATE "odd.reminders" SET sent = 'now'""")
        job.snapshot("staff")
        job.converges(*ALL_TABLES)
        job.no_complaints()
        self.assertRegex(job.wait(lambda: self.notice(job), "the notice")["text"], r"\d+ rules?, \d+ triggers.*sluice_suspended")
        self.retire(job)
        self.assertEqual(self.step(job, "restore"), {"problems": []})
        with self.assertRaisesRegex(Exception, "violates foreign key"):
            job.target("INSERT INTO loans (day, isbn, number) VALUES ('2030-01-01', '9780000000003', 77)")
        for _ in range(2):
            self.assertEqual(self.step(job, "validate"), {"problems": []})
            self.assertEqual(definitions(job.target), before)
        self.assertEqual(job.differences(*ALL_TABLES), "")
        self.step(job, "forget", drop=True)
        self.assertEqual(job.target("SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename ~ '^sluice_'"), [])

    def test_owner(self):
        self.mirrors_exactly(self.prepared(LIBRARY))

    def test_replica_role(self):
        self.mirrors_exactly(self.prepared(LIBRARY, superuser=True))

    def test_one_off_job_restores_what_it_and_a_killed_run_have_suspended(self):
        job = self.prepared(LIBRARY)
        before = definitions(job.target)
        job.start().converges(*ALL_TABLES)
        job.daemon.kill()
        for changes in (["SELECT"], CHANGES):
            job.source(*changes)
            self.assertNotRegex(job.daemon.cli("run", "--until-drained", "--strict"), "cannot (restore|validate)|close failed")
            self.assertEqual(definitions(job.target), before)
            self.assertEqual(job.differences(*ALL_TABLES), "")


class Workers(PreparedCase):
    def test_workers_suspend_and_restore_the_keys_between_their_tables(self):
        job = self.prepared(LIBRARY)
        before = definitions(job.target)
        job.sink_options = "workers = 4"
        job.daemon.deploy_all(job.files())
        for changes in (["SELECT"], CHANGES):
            job.source(*changes)
            job.daemon.cli("run", "--until-drained", "--strict")
            self.assertEqual((definitions(job.target), job.differences(*ALL_TABLES)), (before, ""))


class ForeignKeys(PreparedCase):
    def family(self, more=""):
        job = self.prepared(FAMILY + more + FAMILY_ROWS)
        job.start().converges("items", "children")
        return job

    def test_key_follows_migrations(self):
        job = self.family("ALTER TABLE children ADD CONSTRAINT doomed FOREIGN KEY (spare) REFERENCES items;")
        job.source("ALTER TABLE children RENAME item TO thing; UPDATE children SET id = id", "ALTER TABLE children DROP spare",
                   "ALTER TABLE items RENAME TO things", "INSERT INTO children VALUES (3, 1)")
        job.converges("things", "children")
        self.retire(job)
        self.assertEqual(self.step(job, "validate"), {"problems": []})
        self.assertEqual(job.target(KEYS), job.source(KEYS))

    def test_orphan_is_named_and_its_hint_works(self):
        job = self.family()
        job.target("INSERT INTO children VALUES (9, 9)")
        self.retire(job)
        [problem] = self.step(job, "validate")["problems"]
        self.assertRegex(problem["text"], r'"parent" of table children.*\(item\)=\(9\)')
        job.target("DELETE FROM children WHERE id = 9", re.search("run (.*) on the target", problem["hint"])[1])
        self.assertEqual(job.target(KEYS), job.source(KEYS))
        self.assertEqual(self.step(job, "validate"), {"problems": []})
        self.assertEqual(job.target("TABLE sluice_suspended"), [])

    def test_key_that_the_owner_drops_after_the_restore_stays_away(self):
        job = self.family()
        self.retire(job)
        job.target("ALTER TABLE children DROP CONSTRAINT parent")
        self.assertEqual([self.step(job, name)["problems"] for name in ("restore", "validate")], [[], []])
        self.assertEqual((job.target(KEYS), job.target("TABLE sluice_suspended")), ([], []))

    def test_running_sink_suspends_a_restored_key_again(self):
        job = self.family()
        self.step(job, "restore")
        job.source("DELETE FROM items WHERE id = 1")
        job.converges("items", "children")
        self.retire(job)
        self.step(job, "validate")
        self.assertEqual(job.target(KEYS), job.source(KEYS))

    def test_fire_triggers_brings_everything_back(self):
        job = self.family()
        job.sink["fire_triggers"] = True
        job.reload()
        job.wait(lambda: job.target(KEYS) == job.source(KEYS) and not self.notice(job), "the key")

    def test_key_of_a_table_that_is_not_mirrored_stays(self):
        job = self.prepared(ITEMS)
        job.target(f"CREATE TABLE notes (item int REFERENCES items); ALTER TABLE notes OWNER TO {job.user}")
        before = job.target(KEYS)
        job.start().source("INSERT INTO items VALUES (1, 'a')")
        job.converges("items")
        self.assertEqual((job.target(KEYS), job.complaints(), self.notice(job)), (before, [], None))

    def test_old_rows_are_replaced(self):
        job = self.prepared(FAMILY.replace("CASCADE", "RESTRICT") + FAMILY_ROWS)
        job.target("INSERT INTO items VALUES (7, 'old'); INSERT INTO children VALUES (7, 7)")
        job.daemon.deploy_all(job.files())
        job.daemon.cli("run", "--until-drained", "--strict")
        self.assertEqual((job.differences("items", "children"), job.target(KEYS)), ("", job.source(KEYS)))


class TablesWithoutKeys(PreparedCase):
    EXTENSIONS = "CREATE EXTENSION citext; CREATE EXTENSION hstore;"
    SCHEMA = """CREATE TYPE pair AS (n numeric(5, 2), t text); CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE DOMAIN price AS numeric(6, 2);
        CREATE TYPE span AS RANGE (subtype = float8);
        CREATE TABLE typed (a int, b int GENERATED ALWAYS AS IDENTITY, c citext, h hstore, p pair, ps pair[], m mood, ms mood[], d price,
          ds price[], s span, r int4range, cs citext[], x xml, g int GENERATED ALWAYS AS (a * 2) STORED, PRIMARY KEY (b, a));
        INSERT INTO typed (a, c, h, p, ps, m, ms, d, ds, s, r, cs, x) SELECT n, 'Ann@' || n, 'a=>1, b=>NULL', (1.5, 'x "y"')::pair,
          ARRAY[(2, '')::pair, NULL], 'sad', '{ok}', 1.25, '{1,2.5}', '[1.5,2)', '[1,9)', '{A,b}', 'a<b/>' FROM generate_series(1, 3000) n;
        CREATE TABLE named (c citext PRIMARY KEY); INSERT INTO named SELECT 'Ann' || generate_series(1, 3000);
        CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY HASH (id);
        CREATE TABLE even PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
        CREATE TABLE odd PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1); INSERT INTO parts SELECT generate_series(1, 3000);
        CREATE TABLE base (id int PRIMARY KEY); CREATE TABLE heir (v text, PRIMARY KEY (id)) INHERITS (base);
        INSERT INTO base SELECT generate_series(1, 3000); INSERT INTO heir SELECT generate_series(1, 3000);
        CREATE TABLE unused (id int PRIMARY KEY);
        CREATE TABLE coded (code text NOT NULL, v int); INSERT INTO coded SELECT generate_series(1, 3000);"""
    IDENTITY = "CREATE UNIQUE INDEX by_code ON coded (code); ALTER TABLE coded REPLICA IDENTITY USING INDEX by_code;"
    LOADED = ("base", "heir", "named", "parts", "typed")

    def test_keys_are_built_after_the_rows_and_nothing_else_is_altered(self):
        job = self.prepared(self.SCHEMA + self.IDENTITY, "--section=pre-data", first=self.EXTENSIONS)
        job.target(self.IDENTITY, """CREATE SCHEMA audit; GRANT ALL ON SCHEMA audit TO public; CREATE TABLE audit.ddl (command text, rows bigint);
            CREATE FUNCTION audit.note() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql AS $$ DECLARE n bigint; BEGIN
              IF current_query() ~ 'ADD PRIMARY' THEN
                EXECUTE 'SELECT count(*) FROM ' || substring(current_query() FROM 'ALTER TABLE (\\S+)') INTO n; END IF;
              INSERT INTO audit.ddl VALUES (current_query(), n); END $$;
            CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION audit.note()""")
        job.capture.update(full_schema=True, mirror_protocol=2)
        job.sink["native_types"] = True
        tables = (*self.LOADED, "coded", "unused")
        job.start().converges(*tables)
        commands = job.target("SELECT * FROM audit.ddl WHERE command !~ 'sluice_(offsets|tables|held)'")
        self.assertEqual([command for command, _ in commands if not re.search('ADD PRIMARY KEY|DROP CONSTRAINT "\\w+_pkey"', command)], [])
        self.assertEqual(sorted(re.search(r'"(\w+)" ADD', command)[1] for command, rows in commands if rows), list(self.LOADED))
        job.source("UPDATE typed SET c = upper(c) WHERE a < 9; UPDATE named SET c = upper(c) WHERE c < 'ann11'; UPDATE coded SET v = 1")
        job.converges(*tables)
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)
        job.target("DROP SCHEMA audit CASCADE")
        self.assertEqual(definitions(job.target), definitions(job.source))


class Extensions(MirrorCase):
    UNITS = "CREATE EXTENSION cube; CREATE TABLE units (id int PRIMARY KEY); INSERT INTO units VALUES (1);"
    JOIN = "ALTER EXTENSION cube ADD TABLE units"

    def test_pattern_leaves_out_the_table_of_an_extension_unless_it_is_named(self):
        job = self.mirror(ITEMS + self.UNITS + self.JOIN, ["*.*"])
        self.assertEqual(sorted(job.tables(job.source_key)), ["public.items", "public.other"])
        job.capture["tables"].append("units")
        job.reload()
        job.converges("units")

    def test_captured_table_stays_captured(self):
        job = self.mirror(ITEMS + self.UNITS, ["*.*"])
        job.converges("units")
        job.source(self.JOIN)
        job.crash()
        job.settle()
        job.source("INSERT INTO units VALUES (2)")
        job.converges("units")


if __name__ == "__main__":
    main()
