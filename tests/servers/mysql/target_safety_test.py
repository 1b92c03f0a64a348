# SPDX-License-Identifier: Apache-2.0
"""A SQL sink keeps the data that its target already has, and reports the data that the target has missed."""
import shutil

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, MysqlDatabase, shared_mysql
from tests.servers.postgres.database import Database
from tests.servers.postgres.mirror_case import MirrorCase, shared_server
from tests.support.command_line import main

ONE_ITEM = "CREATE TABLE items (id INT PRIMARY KEY, v VARCHAR(20)); INSERT INTO items VALUES (10, 'x')"
MISSED_START = "mirror.incomplete.*start of topic"


def is_healthy(job):
    job.converges("items", "other")
    job.no_complaints()


def use_new_target(job):
    name = f"{job.name}_new"
    if "database" in job.sink:
        job.target, job.sink["database"] = MysqlDatabase(shared_mysql(), name), name
    else:
        job.target = Database(shared_server(), name).create()
        job.callback(job.target.drop)
        job.sink["connection"] = job.target.uri()


def downgrade_tracking(job):
    """Removes what release 0.2.0 did not store."""
    job.target("DELETE FROM sluice_tables WHERE connector LIKE '%/partitions'")
    state = "JSON_REMOVE(CONVERT(state USING utf8mb4), '$.job', '$.publication')" if "database" in job.sink else "state - 'job' - 'publication'"
    job.target(f"UPDATE sluice_tables SET state = {state}")


def acknowledge(job, pattern):
    job.complains(pattern, "sluice connector acknowledge")
    job.daemon.command("connector", "acknowledge", job.sink_key, "mirror.incomplete")


def has_ids(job, *ids):
    job.wait(lambda: [int(row[0]) for row in job.target("SELECT id FROM items ORDER BY id")] == list(ids), f"the rows {ids}")


class EitherDatabase:
    whole_transactions = True

    def second_job(self, first, script=ONE_ITEM):
        second = self.job(script)
        second.target, second.sink = first.target, dict(first.sink)
        return second

    def test_jobs_merge_only_if_both_keep_rows(self):
        for first_merges in (True, False):
            first = self.job(THREE_ITEMS)
            second = self.second_job(first)
            merging, replacing = (first, second) if first_merges else (second, first)
            merging.sink["apply_truncates"] = False
            first.start().converges("items")
            refusal = second.start().complains("mirror.same_target.*items", "apply_truncates = false` on every sink")
            second.source("INSERT INTO items VALUES (11, 'y')")
            second.settle()
            has_ids(first, 1, 2, 3)
            with replacing.down():
                replacing.sink["apply_truncates"] = False
            replacing.settle()
            second.follow_snapshots(refusal)
            has_ids(second, 1, 2, 3, 10, 11)
            first.target("DELETE FROM items WHERE id = 1")
            first.snapshot("items")
            has_ids(first, 1, 2, 3, 10, 11)
            for job in (first, second):
                job.wait(lambda job=job: not any(found.names("items") for found in job.complaints()), "the refusal to end")

    def test_second_job_is_refused_until_the_table_is_handed_over(self):
        first = self.mirror(THREE_ITEMS)
        for sink_key in ("renamed", first.sink_key):
            second = self.second_job(first)
            second.sink_key = sink_key
            refusal = second.start().complains("mirror.same_target.*items.*another daemon")
            second.source("INSERT INTO items VALUES (11, 'y')")
            second.settle()
            self.assertEqual(second.state(sink_key, "items"), "held")
        first.crash()
        first.source("INSERT INTO items VALUES (4, 'd')")
        is_healthy(first)
        first.daemon.kill()
        first.target("DELETE FROM sluice_tables WHERE target IN ('items', 'public.items')")
        second.follow_snapshots(refusal)
        second.converges("items")

    def test_dropping_a_table_hands_it_over(self):
        first = self.mirror(THREE_ITEMS)
        first.daemon.kill()
        second = self.second_job(first)
        second.sink_key = "second"
        refusal = second.start().complains("mirror.same_target.*items", "drop or rename the target table")
        second.settle()
        first.target("DROP TABLE items")
        second.follow_snapshots(refusal)
        second.converges("items")
        second.source("TRUNCATE items")
        has_ids(second)

    def test_a_cause_that_recurs_right_after_its_acknowledgement_is_reported(self):
        job = self.mirror(THREE_ITEMS)
        for key in (4, 5, 6):
            job.target("DROP TABLE items")
            job.source(f"INSERT INTO items VALUES ({key}, 'd')")
            job.settle()
            acknowledge(job, "mirror.incomplete.*was dropped")

    def test_acknowledging_ends_the_warnings_that_a_release_stored(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            use_new_target(job)
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.complains("items needs a snapshot", "acknowledge")
        # The rows of a release have no marks, and its daemon has no lasting conditions for them.
        job.target("DELETE FROM sluice_tables WHERE connector LIKE '%/marks/%'")
        acknowledge(job, MISSED_START)
        job.crash()
        job.complains(MISSED_START)
        acknowledge(job, "mirror.incomplete.*items needs a snapshot")
        job.wait(lambda: job.state(job.sink_key, "items") == "streaming", "the table to stream")
        job.crash()
        job.source("INSERT INTO items VALUES (5, 'e')")
        has_ids(job, 4, 5)
        self.assertNotIn("mirror.incomplete", str(job.daemon.status(job.sink_key)["conditions"]))

    def test_tracking_without_an_owner_is_protected_and_continues(self):
        first = self.mirror(THREE_ITEMS)
        with first.down():
            downgrade_tracking(first)
            self.second_job(first).start().complains("mirror.same_target.*items")
        first.source("INSERT INTO items VALUES (4, 'd')")
        is_healthy(first)
        self.assertNotIn("reading the snapshot", first.daemon.latest_log())

    def test_job_that_is_set_up_again_takes_its_tables_over(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            shutil.rmtree(job.daemon.data)
            job.source("DELETE FROM items WHERE id = 1")
        is_healthy(job)

    def test_new_target_is_reported_until_every_table_has_a_snapshot(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            use_new_target(job)
        job.complains(MISSED_START, r"connector snapshot SOURCE '\*'")
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.follow_snapshots(job.complains("items needs a snapshot"))
        job.converges("items")
        job.crash()
        job.complains(MISSED_START)
        job.snapshot("other")
        is_healthy(job)
        job.crash()
        is_healthy(job)


class MysqlIntoMysql(EitherDatabase, CaptureCase):
    into_mysql = True

    def test_upgraded_job_that_is_set_up_again_takes_its_quiet_tables_over(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            downgrade_tracking(job)
        job.others_flow()
        job.settle()
        with job.down():
            shutil.rmtree(job.daemon.data)
            job.source("DELETE FROM items WHERE id = 1")
        is_healthy(job)


class PostgresIntoPostgres(EitherDatabase, MirrorCase):
    def test_second_job_leaves_an_open_transaction_alone(self):
        first = self.mirror(THREE_ITEMS)
        first.daemon.kill()
        queue = first.target.value("SELECT target FROM sluice_tables WHERE target LIKE 'open transaction%'")
        downgrade_tracking(first)
        first.target(f"INSERT INTO sluice_held VALUES ('{first.sink_key}', '{queue}', 1, 'x')")
        second = self.second_job(first)
        second.sink["schema"] = "second"
        second.start().settle()
        self.assertEqual(first.target("SELECT id FROM second.items"), [(10,)])
        self.assertEqual(first.target("SELECT queue FROM sluice_held"), [(queue,)])

    def test_second_job_without_a_snapshot_cannot_erase_rows(self):
        first = self.mirror(THREE_ITEMS)
        first.others_flow()
        second = self.second_job(first)
        second.sink_key, second.capture["snapshot"] = "second", False
        second.start().settle()
        second.source("INSERT INTO items VALUES (11, 'y'); INSERT INTO other VALUES (-1)")
        has_ids(second, 1, 2, 3, 11)
        second.snapshot("items")
        second.source("TRUNCATE other")
        second.complains("mirror.same_target table public.items")
        second.complains("mirror.same_target table public.other")
        second.settle()
        has_ids(first, 1, 2, 3, 11)
        self.assertEqual(first.target.value("SELECT count(*) FROM other"), 2)

    def test_new_schema_is_reported_unless_the_tables_moved_there(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.sink["schema"] = "fresh"
        job.complains(MISSED_START)
        job.snapshot_by_command("*")
        job.converges("items", target_table="fresh.items")
        job.no_complaints()
        with job.down():
            job.target("ALTER SCHEMA fresh RENAME TO moved")
            job.sink["schema"] = "moved"
        job.settle()
        job.no_complaints()
        with job.down():
            job.sink["schema"] = "accepted"
        acknowledge(job, MISSED_START)
        job.crash()
        job.settle()
        job.no_complaints()
        with job.down():
            job.sink_key, job.sink_options, job.sink["schema"] = "late", 'start_from = "latest"', "late"
        job.complains(MISSED_START)

    def test_job_follows_its_source_to_another_database(self):
        job, moved = self.mirror(THREE_ITEMS), self.job(ONE_ITEM)
        self.addCleanup(job.daemon.kill)
        with job.down():
            downgrade_tracking(job)
            job.source, job.capture = moved.source, moved.capture
        is_healthy(job)

    def test_renamed_sink_continues(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            (job.daemon.root / f"connectors.d/{job.sink_key}.toml").unlink()
            job.sink_key, job.sink_options = "renamed", 'start_from = "latest"'
        job.settle()
        job.source("INSERT INTO items VALUES (4, 'd')")
        is_healthy(job)

    def test_loaded_target_of_a_source_without_snapshots_is_accepted(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY, v varchar(20))", snapshot=False).start()
        job.settle()
        job.source("INSERT INTO items VALUES (10, 'x')")
        job.converges("items")
        with job.down():
            use_new_target(job)
            job.target(ONE_ITEM)
        job.source("INSERT INTO items VALUES (11, 'y'); INSERT INTO other VALUES (1)")
        is_healthy(job)

    def test_widened_column_keeps_its_collation(self):
        table = 'CREATE TABLE items (id int PRIMARY KEY, v varchar(5) COLLATE "POSIX", n varchar(5) COLLATE "POSIX");'
        job = self.job(table + "INSERT INTO items VALUES (1, 'a', '1')")
        job.target(table)
        job.start().converges("items")
        job.source("ALTER TABLE items ALTER v TYPE varchar(9), ALTER n TYPE int USING n::int; INSERT INTO items VALUES (2, 'ninechars', 2)")
        job.converges("items")
        self.assertEqual(job.target("SELECT character_maximum_length, collation_name FROM information_schema.columns "
                                    "WHERE table_name = 'items' AND column_name <> 'id' ORDER BY ordinal_position"), [(9, "POSIX"), (None, None)])

    def test_columns_that_differ_only_by_case_stay_apart(self):
        job = self.job('CREATE TABLE items (id int PRIMARY KEY, "Ab" int, "aB" int); INSERT INTO items VALUES (1, 2, 3)')
        job.target("CREATE TABLE items (id int PRIMARY KEY, ab int); INSERT INTO items VALUES (1, 2)")
        job.start().holds("items", "differ only by case")
        self.assertEqual(job.target("SELECT * FROM items"), [(1, 2)])
        job.target('ALTER TABLE items RENAME ab TO "Ab"')
        job.converges("items")

    def test_an_acknowledgement_during_a_batch_does_not_cover_its_loss(self):
        job = self.mirror(THREE_ITEMS)
        job.target("DROP TABLE items")
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.settle()
        job.target("""DROP TABLE items; CREATE TABLE gate (n int); GRANT SELECT ON gate TO PUBLIC;
                      CREATE FUNCTION wait_for_gate() RETURNS event_trigger LANGUAGE plpgsql AS
                      $$BEGIN WHILE NOT EXISTS (TABLE public.gate) LOOP PERFORM pg_sleep(0.1); END LOOP; END$$;
                      CREATE EVENT TRIGGER slow ON ddl_command_start WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION wait_for_gate();
                      ALTER EVENT TRIGGER slow ENABLE ALWAYS""")
        job.source("INSERT INTO items VALUES (5, 'e')")
        job.wait(lambda: job.target("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"), "the batch")
        acknowledge(job, "mirror.incomplete.*was dropped")
        job.target("INSERT INTO gate VALUES (1)")
        job.settle()
        acknowledge(job, "mirror.incomplete.*was dropped")


class MysqlIntoPostgres(CaptureCase):
    """Each table has its own topic."""

    def lower_case_job(self, **capture):
        job = self.job("CREATE TABLE items (itemId INT AUTO_INCREMENT PRIMARY KEY, firstName VARCHAR(9));"
                       "INSERT INTO items VALUES (1, 'a'), (2, 'b')", **capture)
        job.target("CREATE TABLE items (itemId serial PRIMARY KEY, firstName varchar(9)); INSERT INTO items VALUES (1, 'a')")
        return job

    def has_rows(self, job, *rows):
        job.settle()
        self.assertCountEqual(job.target("SELECT * FROM items"), rows)
        job.no_complaints()

    def follows_changes(self, job):
        self.has_rows(job, (1, "a"), (2, "b"))
        job.source("UPDATE items SET firstName = 'c' WHERE itemId = 2; DELETE FROM items WHERE itemId = 1")
        self.has_rows(job, (2, "c"))

    def test_lower_case_columns_are_written_verified_and_cut_over(self):
        job = self.lower_case_job().start()
        self.follows_changes(job)
        job.verify()
        job.target("UPDATE items SET firstname = 'wrong'")
        job.daemon.cli("mirror", "verify", job.source_key, job.sink_key, code=1)
        job.snapshot("items")
        self.has_rows(job, (2, "c"))
        job.daemon.command("mirror", "sequences", job.source_key, job.sink_key)
        self.assertEqual(job.target.value("INSERT INTO items DEFAULT VALUES RETURNING itemid"), 3)

    def test_debezium_envelope_finds_lower_case_columns_and_a_new_target(self):
        job = self.lower_case_job(envelope="debezium", topic_prefix="shop")
        job.sink_topics = f'topic = "shop.{job.name}.items"'
        job.sink_options = 'input_format = "connect_json"'
        self.follows_changes(job.start())
        with job.down():
            use_new_target(job)
        job.source("INSERT INTO items VALUES (3, 'd')")
        job.settle()
        acknowledge(job, MISSED_START)
        job.crash()
        self.has_rows(job, (3, "d"))

    def test_table_of_a_job_with_debezium_envelope_is_protected(self):
        first = self.job(THREE_ITEMS, envelope="debezium", topic_prefix="shop")
        first.sink_topics = f'topic = "shop.{first.name}.items"'
        first.sink_options = 'input_format = "connect_json"'
        first.start().settle()
        for _ in range(2):
            second = self.job(ONE_ITEM)
            second.target, second.sink = first.target, dict(first.sink)
            refusal = second.start().complains(f"mirror.same_target.*items from database {first.name}")
            second.settle()
            has_ids(first, 1, 2, 3)
            first.target("UPDATE sluice_tables SET state = state - 'target' WHERE connector LIKE '%/debezium'")  # as in release 0.2.0
        with second.down():
            second.sink["schema"] = "second"
        second.follow_snapshots(refusal)
        second.wait(lambda: second.state(second.sink_key, "items") == "streaming", "the refusal to end")
        second.settle()
        self.assertEqual(first.target("SELECT id FROM second.items"), [(10,)])

    def test_one_request_fills_a_new_target(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE dropped (id INT PRIMARY KEY)")
        with job.down():
            use_new_target(job)
        job.complains(MISSED_START + ".*dropped")
        job.source("DROP TABLE dropped")
        job.settle()
        job.snapshot_by_command("*")
        is_healthy(job)


if __name__ == "__main__":
    main()
