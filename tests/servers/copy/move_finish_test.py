# SPDX-License-Identifier: Apache-2.0
"""What `sluice copy --finish` copies, and whether its last message is true."""
import contextlib
import re
import subprocess

from tests.servers.copy.move_case import NEW, OLD, MoveCase
from tests.support.command_line import main
from tests.support.waiting import wait_for

KEYED = "CREATE TABLE t (id serial PRIMARY KEY, v text); INSERT INTO t (v) VALUES ('a'), ('b');"
ROOMS = "CREATE TABLE rooms (name text NOT NULL, n serial); CREATE UNIQUE INDEX by_name ON rooms (name); INSERT INTO rooms VALUES ('a');"
UNFOLLOWED = ROOMS + """CREATE TABLE members (id int PRIMARY KEY, room text REFERENCES rooms (name)); INSERT INTO members VALUES (1, 'a');
    CREATE UNLOGGED TABLE locks (id int PRIMARY KEY, mode int); CREATE UNLOGGED TABLE modes (id int PRIMARY KEY, lock int REFERENCES locks);
    INSERT INTO locks VALUES (1, 1); INSERT INTO modes VALUES (1, 1); ALTER TABLE locks ADD FOREIGN KEY (mode) REFERENCES modes;
    CREATE TABLE "Odd, *${x}" (v int); INSERT INTO "Odd, *${x}" VALUES (1), (1);
    CREATE TABLE heir (PRIMARY KEY (v)) INHERITS ("Odd, *${x}"); INSERT INTO heir VALUES (2);
    CREATE TABLE hits (day int) PARTITION BY LIST (day); CREATE TABLE all_hits PARTITION OF hits DEFAULT; INSERT INTO hits VALUES (1);
    CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM rooms, members;"""


class Finish(MoveCase):
    def ready(self, schema, *options):
        self.old(schema)
        self.stop(self.follow(OLD, "--with-schema", *options))
        self.assertNotRegex(self.printed, "warning|error")

    def failure(self):
        return "".join(self.finish(self.start(OLD, NEW, "--finish"), code=1))

    def test_tables_that_cannot_be_followed_are_copied(self):
        self.ready(UNFOLLOWED)
        self.assertIn("--finish will copy 5 tables of ", self.printed)
        with self.writing("UPDATE rooms SET n = nextval('rooms_n_seq')"):
            self.assertIn("still being written: public.rooms", self.failure())
        self.old("""INSERT INTO rooms VALUES ('b'); INSERT INTO members VALUES (2, 'b'); DELETE FROM hits; REFRESH MATERIALIZED VIEW totals;
            CREATE UNLOGGED TABLE late (id serial); INSERT INTO late VALUES (DEFAULT)""")
        result = self.finish_copy()
        self.assertEqual((len(result["copied_at_finish"]), result["not_carried_over"], result["warnings"]), (6, [], []))
        self.assert_moved("TABLE totals; INSERT INTO rooms VALUES ('c') RETURNING n")

    def test_the_printed_script_lets_them_be_followed(self):
        self.old(UNFOLLOWED)
        process = self.follow(OLD, "--with-schema")
        self.assertIn("public.rooms REPLICA IDENTITY USING INDEX by_name;", self.printed)
        self.old("\n".join(re.findall("ALTER TABLE .*", self.printed)))
        wait_for(lambda: self.new("SELECT count(*) FROM rooms") == "1", "the snapshot", seconds=120)
        self.old("UPDATE rooms SET n = 0")
        self.stop(process)
        result = self.finish_copy()
        self.assertEqual((result["copied_at_finish"], result["not_carried_over"]), (["public.locks", "public.modes"], []))
        self.assert_moved("TABLE totals")

    def test_a_table_can_be_followed_after_a_refused_finish(self):
        self.ready(KEYED + ROOMS)
        with self.writing("UPDATE rooms SET n = nextval('rooms_n_seq')"):
            self.assertIn("still being written: public.rooms", self.failure())
        self.assertEqual(self.new("SELECT count(*) FROM rooms"), "0")
        process = self.follow(OLD, "--with-schema")
        self.old("\n".join(re.findall("ALTER TABLE .*", self.printed)))
        wait_for(lambda: self.new("SELECT count(*) FROM rooms") == "1", "the snapshot", seconds=120)
        self.stop(process)
        # One table is newly followed, and the other looks unchanged.
        self.assertIn("Found equal during the downtime: 2 tables.", self.finish(self.start(OLD, NEW, "--finish"))[0])
        self.assert_moved()

    def test_a_database_without_keys_moves_and_foreign_rows_need_replace(self):
        self.ready(ROOMS)
        self.new("INSERT INTO rooms VALUES ('trial', 0)")
        self.assertIn("Add --replace", self.failure())
        self.copy(OLD, NEW, "--finish", "--replace")
        self.assert_moved()

    def test_migrated_columns_of_an_unfollowed_table_arrive(self):
        self.ready(KEYED + "CREATE TABLE log (price numeric(4, 1), gone int NOT NULL, old text NOT NULL, n int NOT NULL CHECK (n > 0), code int)")
        self.old("""ALTER TABLE log ALTER price TYPE numeric(8, 3), DROP gone, ADD extra int DEFAULT 1 CHECK (extra > 0), ALTER n DROP NOT NULL,
            ALTER code TYPE text; ALTER TABLE log RENAME old TO new; INSERT INTO log VALUES (1.234, 'a', NULL, '007')""")
        self.assertEqual(self.finish_copy()["not_carried_over"], [])
        self.assert_moved()

    def test_a_move_becomes_ready_again_after_migrations_of_unfollowed_tables(self):
        self.ready(KEYED + ROOMS)
        self.ready("""ALTER TABLE rooms ADD floor int DEFAULT 2; CREATE INDEX ON rooms (floor);
            CREATE UNLOGGED TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)""")
        self.assertEqual(self.finish_copy()["not_carried_over"], [])
        self.assert_moved()

    @contextlib.contextmanager
    def copy_that_waits_for(self, database, statement, *options):
        """Starts the copy, and yields it once it waits for the statement's lock. The statement commits when the block ends."""
        def has_lock(condition):
            return self.sql(f"SELECT EXISTS (SELECT FROM pg_locks WHERE relation = 'rooms'::regclass AND {condition})", database) == "t"

        with subprocess.Popen(["psql", "-Xq", database], env=self.postgres.env, stdin=subprocess.PIPE, text=True) as session:
            print(f"BEGIN; {statement};", file=session.stdin, flush=True)
            wait_for(lambda: has_lock("mode = 'AccessExclusiveLock'"), "the lock")
            with (self.root / "follow.log").open("w") as log:
                process = self.start(OLD, NEW, *options, stderr=log)
            wait_for(lambda: has_lock("NOT granted"), "the copy to wait", seconds=120)
            yield process
            print("COMMIT;", file=session.stdin)

    def has_printed(self, text):
        return text in (self.root / "follow.log").read_text()

    def assert_names_lock(self, tables):
        owner = self.sql("SELECT pid FROM pg_locks WHERE relation = 'rooms'::regclass AND mode = 'AccessExclusiveLock'")
        self.assertEqual((self.root / "follow.log").read_text(),
                         f"The move waits for server process {owner} at the source to release its exclusive lock on table {tables}.\n")

    def test_a_table_that_is_dropped_while_the_move_begins_does_not_stop_it(self):
        self.old(KEYED + ROOMS)
        with self.copy_that_waits_for("shop", "DROP TABLE rooms", "--with-schema", "--follow") as process:
            self.assertIsNone(process.poll())
        wait_for(lambda: process.poll() is not None or self.has_printed("Ready to finish"), "the move to be ready", seconds=120)
        self.stop(process)
        self.finish_copy()
        self.assert_moved()

    def test_a_move_names_the_lock_on_an_unfollowed_table(self):
        self.old(KEYED + ROOMS)
        with self.copy_that_waits_for("shop", "LOCK rooms", "--with-schema", "--follow") as process:
            self.assert_names_lock("public.rooms")
        wait_for(lambda: process.poll() is not None or self.has_printed("Ready to finish"), "the move to be ready", seconds=120)
        self.stop(process)
        self.assertNotIn("exclusive lock", "".join(self.finish(self.start(OLD, NEW, "--finish"))))
        self.assert_moved()

    def test_a_one_off_move_names_the_locks_on_its_tables_and_partitions(self):
        self.old(UNFOLLOWED)
        with self.copy_that_waits_for("shop", "CREATE TEMP TABLE a (); LOCK a, rooms, all_hits", "--with-schema") as process:
            self.assert_names_lock("public.all_hits and 1 more")
        self.finish(process)
        self.assert_moved()

    def test_a_row_that_exists_only_while_it_is_copied_fails_the_finish(self):
        self.ready(KEYED + ROOMS + "ALTER TABLE rooms SET UNLOGGED")
        with self.copy_that_waits_for("warehouse", "LOCK rooms", "--finish") as process:
            self.old("INSERT INTO rooms VALUES ('brief', 0)")
        wait_for(lambda: self.new("SELECT count(*) FROM rooms") == "2" or process.poll() is not None, "the copy", seconds=120, interval=0.01)
        self.old("DELETE FROM rooms WHERE n = 0")
        self.finish(process, code=1)
        self.assertTrue(self.has_printed("still being written"))
        self.finish_copy()
        self.assert_moved()

    def test_excluded_columns_stay_out(self):
        options = ("--source-option", 'exclude_columns=["t.v", "rooms.n"]')
        self.ready(KEYED + ROOMS, *options)
        self.finish(self.start(OLD, NEW, "--finish", *options))
        self.assertEqual(self.new("TABLE t ORDER BY 1; TABLE rooms; SELECT to_regclass('by_name')"), "1\n2\na\nby_name")

    def test_another_writer_at_the_target_is_found(self):
        self.ready(KEYED)
        self.old("UPDATE t SET v = 'c' WHERE id = 1")
        self.new("UPDATE t SET v = 'trial' WHERE id = 2")
        self.assertIn("not known to equal the source", self.failure())
        self.new("UPDATE t SET v = 'b' WHERE id = 2")
        self.assertIn("Found equal during the downtime: 1 table.", self.finish(self.start(OLD, NEW, "--finish"))[0])
        self.assert_moved()


if __name__ == "__main__":
    main()
