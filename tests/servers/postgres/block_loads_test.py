# SPDX-License-Identifier: Apache-2.0
"""Loads and first copies that reach postgres_sink as row blocks. SLUICE_TEST_SEED selects the bad rows and the moments of the kills."""
import random
import subprocess
import time

from tests.servers.postgres.mirror_case import MirrorCase, both_ways
from tests.support.command_line import main
from tests.support.connector_files import connector_file
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

SEED = choose_seed()
MOOD = "CREATE TYPE mood AS ENUM ('good', 'bad');"
TABLE = MOOD + "CREATE TABLE items (id int PRIMARY KEY, v text, price numeric(9, 2), at timestamptz, j jsonb, m mood, a int[], b bytea);"
# The statement that builds a key does not end while `gate` has a row.
GATE = """CREATE TABLE gate AS SELECT 1 AS closed;
    CREATE FUNCTION pause() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
      WHILE current_query() LIKE '%ADD PRIMARY KEY%' AND EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.05); END LOOP; END $$;
    CREATE EVENT TRIGGER pause ON ddl_command_end EXECUTE FUNCTION pause(); ALTER EVENT TRIGGER pause ENABLE ALWAYS;"""
SESSIONS = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND "
BUILDING = SESSIONS + "wait_event = 'PgSleep'"


def items(count):
    """The daemon may expand a block of fewer than 1000 rows into records."""
    return TABLE + f"""INSERT INTO items SELECT n, nullif(md5(n::text) || E'\\t"é', md5('7') || E'\\t"é'), n / 100.0, to_timestamp(n * 1000.001),
        jsonb_build_object('n', n), 'good', ARRAY[n, NULL], int4send(n) FROM generate_series(1, {count}) n"""


def loaded(job):
    return job.target.value("SELECT count(*) FROM items") if job.target.columns("items") else 0


class CsvLoad(MirrorCase):
    def load(self, count, table, options=""):
        job = self.job("SELECT")
        job.target(table)
        job.daemon.write("items.csv", "id,v\n" + "".join(f"{n},item {n}\n" for n in range(count)))
        job.files = lambda: {
            job.source_key: connector_file(job.source_key, "file_source", 'topic = "items"', paths=["../items.csv"], format="csv",
                                           **{"csv.infer_types": True}),
            job.sink_key: connector_file(job.sink_key, "postgres_sink", 'topic = "items"', options, connection=job.target.uri())}
        return job.start()

    def has_each_row_once(self, job, count):
        job.wait(lambda: loaded(job) >= count, "all rows")
        self.assertEqual(job.target("SELECT count(*), count(DISTINCT id) FILTER (WHERE v = 'item ' || id) FROM items"), [(count, count)])

    def test_a_bad_row_is_the_only_dead_letter(self):
        job = self.load(3000, f"CREATE TABLE items (id int CHECK (id <> {random.Random(SEED).randrange(3000)}), v text)")
        self.has_each_row_once(job, 2999)
        job.wait(lambda: job.records(dead=True) == 1, "one dead letter")

    def test_kills_resume_inside_a_block(self):
        chance = random.Random(SEED)
        job = self.load(20000, """CREATE TABLE items (id int CHECK (id % 101 <> 0 OR pg_sleep(0.02) IS NOT NULL), v text,
                                                      command text DEFAULT current_query())""", "batching.max_records = 101")
        for rows in sorted(chance.sample(range(1, 15000), 5)):
            job.wait(lambda rows=rows: loaded(job) >= rows, "progress")
            job.crash()
        self.has_each_row_once(job, 20000)
        # Records would begin with INSERT after each start.
        self.assertEqual(job.target("SELECT id FROM items WHERE id BETWEEN 100 AND 19900 AND command NOT LIKE 'COPY%binary)'"), [])


@both_ways
class FirstCopy(MirrorCase):
    def first_copy(self, count, target="", **capture):
        job = self.job(items(count), mirror_protocol=2, **capture)
        job.target(MOOD + target)
        return job

    def ends_with_key(self, job):
        job.converges("items")
        self.assertEqual(job.target.key("items"), ["id"])

    def test_a_bad_row_holds_the_table(self):
        job = self.first_copy(4000, snapshot_chunk_rows=2000)
        job.source("ALTER TYPE mood ADD VALUE 'new'", f"UPDATE items SET m = 'new' WHERE id = {random.Random(SEED).randint(1, 4000)}")
        job.follow(job.start().holds("items", "invalid input value for enum", "ADD VALUE"))
        self.ends_with_key(job)

    def test_every_row_goes_in_binary(self):
        job = self.job(items(3000), target=TABLE + "ALTER TABLE items ADD command text DEFAULT current_query()").start()
        job.wait(lambda: loaded(job) == 3000, "all rows")
        self.assertEqual(job.target("SELECT id FROM items WHERE command NOT LIKE 'COPY%binary)'"), [])

    def kill_while_loading(self, job, chance, before_restart=lambda: None):
        for rows in sorted(chance.sample(range(1, 9000), 4)):
            job.wait(lambda rows=rows: loaded(job) >= rows, "progress")
            time.sleep(chance.uniform(0, 0.1))
            with job.down():
                before_restart()

    def test_kills_before_and_during_the_keys_build(self):
        job = self.first_copy(30000, GATE, snapshot_chunk_rows=1000, snapshot_rows_per_second=5000)
        job.target("SET lock_timeout = '60s'")
        job.sink_options = "batching.max_records = 333"
        # The sink keeps the key of a table that someone is reading, so only the catalog is read until then.
        job.start().wait(lambda: job.target("SELECT 1 FROM pg_class WHERE relname = 'items' AND oid NOT IN (SELECT indrelid FROM pg_index)"),
                         "the key to be dropped")
        with job.target.session() as reader:
            # The reader keeps the build from starting.
            self.kill_while_loading(job, random.Random(SEED), lambda: reader("BEGIN; LOCK items IN ACCESS SHARE MODE"))
            job.wait(lambda: job.target(SESSIONS + "wait_event = 'relation'"), "the build to wait for its lock")
            job.crash()
            self.assertEqual(job.target.key("items"), [])
        job.wait(lambda: job.target(BUILDING), "the build")
        with job.down():
            job.target("DELETE FROM gate")
            self.assertGreaterEqual(loaded(job), 30000)
            self.assertEqual(job.target.key("items"), [])
        self.ends_with_key(job)

    def test_kills_with_changes(self):
        chance = random.Random(SEED)
        job = self.first_copy(15000, snapshot_chunk_rows=1000, snapshot_rows_per_second=5000)
        job.sink_options = "batching.max_records = 333"
        self.kill_while_loading(job.start(), chance, lambda: job.source(f"UPDATE items SET v = v || '!' WHERE id % 97 = {chance.randrange(150)}"))
        self.ends_with_key(job)


class KeyBuild(MirrorCase):
    def test_outlasts_every_timeout(self):
        job = self.job(items(3000), mirror_protocol=2)
        job.target(MOOD + GATE + f"ALTER DATABASE {job.target.name} SET statement_timeout = '3s'")
        job.sink["timeout"] = "3s"
        job.sink_options = 'isolation = "process"\nprocess.call_timeout = "3s"'
        job.start().wait(lambda: job.target(BUILDING + " AND now() - query_start > '5s'"), "a long build")
        session = job.target.value(BUILDING)
        job.target("DELETE FROM gate")
        job.converges("items")
        self.assertEqual(job.target.key("items"), ["id"])
        self.assertTrue(job.target(f"{SESSIONS} pid = {session}"))

    def test_a_duplicate_holds_the_table_until_it_is_deleted(self):
        job = self.job(items(4000), mirror_protocol=2)
        job.target(MOOD + GATE.replace("WHILE", "IF current_query() LIKE '%DROP CONSTRAINT%' THEN INSERT INTO items VALUES (5, 'wrong'); END IF; WHILE"),
                   "DELETE FROM gate")
        job.start().holds("items", r"primary key.*\(id\)=\(5\) is duplicated", "Delete the wrong row")
        job.target("DELETE FROM items WHERE v = 'wrong'")
        job.converges("items")
        self.assertEqual(job.target.key("items"), ["id"])

    def test_a_copy_that_was_killed_during_the_build_ends_with_its_key(self):
        job = self.job(items(5000))
        job.target(MOOD + GATE)
        command = ["env", f"XDG_STATE_HOME={job.daemon.root}", job.daemon.program, "copy", job.source.uri(), job.target.uri()]
        with subprocess.Popen(command) as copy:
            try:
                wait_for(lambda: job.target(BUILDING), "the build", 120)
            finally:
                copy.kill()
        job.target("DELETE FROM gate")
        subprocess.run(command, check=True, timeout=120)
        self.assertEqual((job.differences("items"), job.target.key("items")), ("", ["id"]))


if __name__ == "__main__":
    main()
