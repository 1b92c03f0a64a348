# SPDX-License-Identifier: Apache-2.0
"""Snapshots in chunks: resuming, streaming meanwhile, requests, and migrations that need none."""
import itertools
import json
import random

from tests.servers.postgres.database import TOASTED, repeating
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase, both_ways
from tests.support.command_line import main
from tests.support.daemon import ApiError

ROWS = 3000
FILL = f"INSERT INTO items SELECT n, 'row ' || n FROM generate_series(1, {ROWS}) n;"
KEYLESS = "CREATE TABLE items (id int, v text); ALTER TABLE items REPLICA IDENTITY FULL;"


def limit(rate):
    return f"rate_limit.records_per_second = {rate}\nbatching.max_records = 100"


class SnapshotCase(MirrorCase):
    def slow_job(self, schema, rate=1500):
        job = self.job(schema, snapshot_chunk_rows=50)
        job.capture_options = limit(rate)
        return job

    def wait_for_rows(self, job, rows):
        """Waits until the running snapshot of `items` has read this many rows."""
        def progress():
            table = job.tables("capture").get("public.items")
            return table and table["state"] == "snapshot" and table["rows_done"] >= rows and table

        return job.wait(progress, f"{rows} rows of the snapshot")

    def finish(self, job):
        job.capture_options = ""
        job.reload()
        job.converges("items")


@both_ways
class FirstSnapshot(SnapshotCase):
    def test_resumes_after_kills(self):
        job = self.slow_job(ITEMS + FILL + "ANALYZE items", rate=600).start()
        for rows in (900, 1800):
            self.assertEqual(self.wait_for_rows(job, rows)["rows_total"], ROWS)
            job.crash()
        self.finish(job)
        self.assertLess(job.records(), ROWS + 900)

    def test_special_characters_in_keys_and_values(self):
        rows = r"""INSERT INTO items SELECT id, id FROM (SELECT chr(n) || $$\'$$ FROM generate_series(1, 255) n) t(id);
            INSERT INTO items VALUES ('\N', NULL), ('\.', '\N'), ('', '\.'), ('$1', '')"""
        job = self.job("CREATE TABLE items (id text PRIMARY KEY, v text);" + rows, snapshot_chunk_rows=5).start()
        job.converges("items")
        self.assertEqual(job.target.value("SELECT count(*) FROM items"), 259)

    def test_tables_stream_meanwhile(self):
        job = self.slow_job(ITEMS + FILL, rate=200).start()
        self.wait_for_rows(job, 100)
        job.others_flow()
        job.source("INSERT INTO items VALUES (0, 'streamed')")
        job.wait(lambda: job.target.columns("items") and job.target("SELECT FROM items WHERE id = 0"), "the streamed row")
        self.assertEqual(job.state("capture", "items"), "snapshot")
        self.finish(job)

    def test_other_tables_stream_while_a_table_without_a_key_is_read(self):
        job = self.slow_job(KEYLESS + FILL, rate=200).start()
        self.wait_for_rows(job, 100)
        job.others_flow()
        self.assertEqual(job.state("capture", "items"), "snapshot")
        self.finish(job)

    def test_changes_ahead_of_the_snapshot_are_sent_and_the_mirror_skips_them(self):
        job = self.job(THREE_ITEMS + ALL_TABLES, publication="own")
        job.sink["apply_truncates"] = False
        job.start().converges("items")
        with job.down():
            job.source("CREATE TABLE late (n int); ALTER TABLE late REPLICA IDENTITY FULL; INSERT INTO late VALUES (1), (2); DELETE FROM late WHERE n = 1")
        job.converges("late")
        records = job.daemon.command("consume", "db/capture" if self.whole_transactions else "db/public.late").splitlines()
        events = [json.loads(payload) for payload in (json.loads(record)["payload"] for record in records) if payload]
        self.assertEqual("".join(event["op"] for event in events if event["source"]["table"] == "late"), "ccdtr")

    def interrupted_by(self, *statements):
        job = self.slow_job(ITEMS + FILL).start()
        self.wait_for_rows(job, 100)
        job.source(*statements)
        job.converges("items")

    def test_truncate(self):
        self.interrupted_by("TRUNCATE items", "INSERT INTO items VALUES (1, 'new'), (2999, 'new')")

    def test_migration(self):
        self.interrupted_by("ALTER TABLE items RENAME id TO number; ALTER TABLE items ADD priority int DEFAULT 5")

    def test_rewrite_that_reverses_the_keys(self):
        self.interrupted_by(f"ALTER TABLE items ALTER id TYPE bigint USING {ROWS} - id")


@both_ways
class EndMarkers(SnapshotCase):
    def ends(self, job, table):
        """The number of the table's end markers in the log."""
        records = job.daemon.command("consume", "db/capture" if self.whole_transactions else f"db/public.{table}").splitlines()
        headers = [{header["name"]: header["value"] for header in json.loads(record)["headers"]} for record in records]
        return sum(each.get("sluice.marker", "").startswith("end ") and json.loads(each["sluice.table"])["name"] == table for each in headers)

    def test_a_first_snapshot_has_none_by_default(self):
        self.assertEqual(self.ends(self.mirror(THREE_ITEMS), "items"), 0)

    def test_every_snapshot_has_one(self):
        job = self.mirror(THREE_ITEMS + KEYLESS.replace("items", "empty"), tables=("items", "empty"), mirror_protocol=2)
        self.assertEqual([self.ends(job, table) for table in ("items", "empty", "other")], [1, 1, 1])
        self.assertEqual({table["state"] for table in job.tables("mirror").values()}, {"streaming"})

    def test_a_half_loaded_table_is_not_streaming(self):
        gate = "CREATE FUNCTION gate(id int) RETURNS bool RETURN id < 2000 OR pg_advisory_xact_lock_shared(1) IS NOT NULL;"
        job = self.job(ITEMS + FILL, target=gate + "CREATE TABLE items (id int PRIMARY KEY CHECK (gate(id)), v text)", mirror_protocol=2)
        job.sink_options = "batching.max_records = 100"
        job.target("SELECT pg_advisory_lock(1)")
        job.start()
        job.wait(lambda: job.state("capture", "items") == "streaming", "the source to finish")
        job.wait(lambda: job.target("SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"), "the sink to reach the gate")
        job.crash()
        self.assertEqual(job.wait(lambda: job.state("mirror", "items"), "the table's state"), "snapshot")
        job.target("SELECT pg_advisory_unlock(1)")
        job.converges("items")
        self.assertEqual(job.state("mirror", "items"), "streaming")

    def changed_during_the_snapshot(self, before, after):
        job = self.slow_job(ITEMS + FILL, rate=200)
        job.capture["mirror_protocol"] = before
        self.wait_for_rows(job.start(), 200)
        job.capture["mirror_protocol"] = after
        job.capture_options = ""
        job.crash()
        job.converges("items")
        self.assertEqual((self.ends(job, "items"), job.state("mirror", "items")), (1, "streaming"))

    def test_turned_off_during_the_snapshot(self):
        self.changed_during_the_snapshot(2, 1)

    def test_turned_on_during_the_snapshot(self):
        self.changed_during_the_snapshot(1, 2)


@both_ways
class UnderLoad(SnapshotCase):
    DOCUMENTS = f"""CREATE TABLE items (id int PRIMARY KEY, v text, body text); {FILL}
                    UPDATE items SET body = id || {TOASTED} WHERE id % 10 = 0;"""

    def changes_to_documents(self):
        """Updates that leave the TOAST value out of the WAL, and key changes across the snapshot's position in both directions."""
        for number in itertools.count(1):
            row = number * 370 % ROWS
            yield f"UPDATE items SET v = 'changed {number}' WHERE id = {(row + 1500) % ROWS}"
            yield f"UPDATE items SET id = {-number if number % 2 else ROWS + number} WHERE id = {row}"
            yield f"DELETE FROM items WHERE id = {row + 1}; INSERT INTO items VALUES ({row + 1}, 'replaced {number}')"

    def changes_without_a_key(self):
        chance = random.Random(1)
        for number in itertools.count():
            one_row = f"ctid = (SELECT ctid FROM items WHERE id = {chance.randrange(ROWS)} LIMIT 1)"
            yield chance.choice([f"INSERT INTO items VALUES ({number % 5}, 'twin')", f"DELETE FROM items WHERE {one_row}",
                                 f"UPDATE items SET id = {number % 5}, v = 'twin' WHERE {one_row}"])

    def read_under_load(self, schema, changes, again=False, kill=False):
        job = self.slow_job(schema)
        if again:
            self.finish(job.start())
            job.capture_options = limit(1500)
            job.reload()
        with repeating(job.source, lambda: next(changes)):
            if again:
                job.snapshot("items")
            else:
                job.start()
            self.wait_for_rows(job, 500)
            if kill:
                job.crash()
            job.settle()
        job.converges("items")

    def test_toast_values_and_key_changes(self):
        self.read_under_load(self.DOCUMENTS, self.changes_to_documents())

    def test_toast_values_and_key_changes_in_a_requested_snapshot_with_a_kill(self):
        self.read_under_load(self.DOCUMENTS, self.changes_to_documents(), again=True, kill=True)

    def test_table_without_a_key(self):
        self.read_under_load(KEYLESS + FILL, self.changes_without_a_key())

    def test_table_without_a_key_in_a_requested_snapshot_with_a_kill(self):
        self.read_under_load(KEYLESS + FILL, self.changes_without_a_key(), again=True, kill=True)


@both_ways
class Requested(SnapshotCase):
    def repairs_without_emptying(self, schema):
        job = self.mirror(schema + FILL, snapshot_chunk_rows=200)
        job.target("UPDATE items SET v = 'damaged' WHERE id = 7; UPDATE items SET id = -1 WHERE id = 8")
        job.sink_options = "batching.max_records = 100"
        job.reload()
        with repeating(job.target, lambda: "SELECT count(*) FROM items", interval=0.002) as counts:
            self.assertEqual(job.snapshot("items"), {"tables": ["public.items"]})
            job.converges("items")
        self.assertEqual({count for [(count,)] in counts}, {ROWS})
        self.assertEqual(job.target("SELECT tablename FROM pg_tables WHERE tablename ~ '^sluice_reload'"), [])

    def test_target_is_never_empty(self):
        self.repairs_without_emptying(ITEMS)

    def test_target_without_a_key_is_never_empty(self):
        self.repairs_without_emptying(KEYLESS)

    def test_unchanged_rows_without_a_key_keep_the_columns_of_the_target(self):
        job = self.mirror("CREATE TABLE items AS SELECT * FROM (VALUES (1, 'a'), (1, 'a'), (2, NULL), (3, 'c'), (3, 'c')) v(id, v);"
                          "ALTER TABLE items REPLICA IDENTITY FULL")
        job.target("ALTER TABLE items ADD note text; UPDATE items SET note = 'kept'; INSERT INTO items VALUES (4, 'extra'), (3, 'c')")
        job.snapshot("items")
        expected = [(1, "a", "kept")] * 2 + [(2, None, "kept")] + [(3, "c", None)] * 2
        job.wait(lambda: job.target("SELECT id, v, note FROM items ORDER BY id") == expected, "the reload")

    def test_request_survives_a_kill(self):
        job = self.mirror(THREE_ITEMS)
        job.target("DELETE FROM items")
        job.snapshot("items")
        job.crash()
        job.converges("items")

    def test_single_rows(self):
        job = self.mirror(ITEMS + FILL)
        job.target("UPDATE items SET v = 'damaged' WHERE id = 7; UPDATE items SET id = -1 WHERE id = 8")
        job.snapshot("items", keys=[{"id": 7}, {"id": "8"}, {"id": -1}])
        job.converges("items")
        self.assertLess(job.records(), ROWS + 100)

    def test_bad_requests_are_refused(self):
        job = self.mirror(THREE_ITEMS)
        for arguments in ({}, {"table": "public.absent"}, {"table": "public.items", "keys": [{"v": "a"}]},
                          {"table": "public.items", "keys": [{"id": number} for number in range(1001)]}):
            with self.subTest(str(arguments)[:60]), self.assertRaises(ApiError) as refusal:
                job.act("snapshot", **arguments)
            self.assertEqual(refusal.exception.status, 400)
        job.others_flow()


class NotNeeded(MirrorCase):
    whole_transactions = True

    def causes_no_snapshot(self, schema, *statements):
        job = self.mirror(schema + "INSERT INTO items SELECT generate_series(1, 500)", ["public.*"])
        before = job.records()
        # The new table arrives only after the source has looked at the catalog again.
        job.source(*statements, "INSERT INTO items VALUES (0)", "CREATE TABLE marker (id int PRIMARY KEY)")
        job.converges("items", "marker")
        self.assertLess(job.records() - before, 400)

    def test_new_empty_partition(self):
        self.causes_no_snapshot(PARTITIONS, "CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000)")

    def test_new_partition_that_is_written_at_once(self):
        self.causes_no_snapshot(PARTITIONS, "CREATE TABLE high PARTITION OF items DEFAULT", "INSERT INTO items VALUES (2001)")

    def test_truncate(self):
        job = self.mirror(THREE_ITEMS, ["public.*"])
        before = job.records()
        job.source("TRUNCATE items; INSERT INTO items SELECT generate_series(1, 500)", "CREATE TABLE marker (id int PRIMARY KEY)")
        job.converges("items", "marker")
        self.assertLess(job.records() - before, 900)

    def test_vacuum_full(self):
        self.causes_no_snapshot(ITEMS, "VACUUM FULL items")

    def test_vacuum_full_of_a_partition(self):
        self.causes_no_snapshot(PARTITIONS, "VACUUM FULL low")

    def test_added_column(self):
        self.causes_no_snapshot(ITEMS, "ALTER TABLE items ADD extra int")

    def test_dropped_column(self):
        self.causes_no_snapshot(ITEMS, "ALTER TABLE items DROP v")

    def test_renamed_column(self):
        self.causes_no_snapshot(ITEMS, "ALTER TABLE items RENAME v TO w")

    def test_index_grant_and_statistics(self):
        self.causes_no_snapshot(ITEMS, "CREATE INDEX ON items (v)", "GRANT SELECT ON items TO PUBLIC", "REINDEX TABLE items", "ANALYZE items")


class KeylessOutbox(SnapshotCase):
    def hold_back_a_row(self, **capture):
        """The first snapshot is running, and holds back the insert and the delete of a row."""
        job = self.slow_job(KEYLESS + FILL + ALL_TABLES, rate=50)
        job.capture["publication"] = "own"
        del job.capture["tables"]
        job.capture |= capture
        job.sink_topics = 'topic = "public.other"'
        step = ('\ntransforms = [{ type = "route_outbox", when = { field = "$topic", equals = "public.items" }, topic = "messages", '
                'key_column = "id", payload_column = "v" }]')
        job.capture_options += step
        job.start()
        self.wait_for_rows(job, 50)
        job.source("INSERT INTO items VALUES (0, 'brief'); DELETE FROM items WHERE id = 0")
        job.others_flow()
        job.others_flow()
        self.assertEqual((job.state("capture", "items"), job.complaints()), ("snapshot", []))
        job.capture_options = step
        return job

    def lose_a_row(self, **capture):
        job = self.hold_back_a_row(**capture)
        job.reload()
        job.wait(lambda: job.state("capture", "items") == "streaming", "the second snapshot")
        return job

    def test_a_row_that_an_interrupted_snapshot_loses_is_reported(self):
        job = self.lose_a_row()
        job.complains("change_not_transformed.*public.items")
        [letter] = job.daemon.get("connectors/capture/dead-letters")["dead_letters"]
        self.assertIn("primary key", json.dumps(letter))

    def test_the_warning_outlasts_a_snapshot_and_the_table(self):
        job = self.lose_a_row()
        job.complains("change_not_transformed.*public.items")
        job.snapshot("items")
        job.wait(lambda: job.topic_ends()["db/messages"] > 2 * ROWS and job.state("capture", "items") == "streaming", "the third snapshot")
        job.source("DROP TABLE items")
        job.wait(lambda: not job.state("capture", "items"), "the source to notice")
        job.others_flow()
        job.crash()
        job.acknowledge(job.complains("change_not_transformed.*public.items", "Publish the missing messages"))
        job.others_flow()
        self.assertEqual(job.complaints(), [])

    def test_a_table_that_is_dropped_during_its_snapshot_is_reported(self):
        job = self.hold_back_a_row()
        with job.down():
            job.source("DROP TABLE items")
        job.wait(lambda: "no longer captured" in job.daemon.log(), "the source to notice")
        job.others_flow()
        job.crash()
        job.complains("postgres.skipped_changes.*items", "primary key")

    def test_it_is_reported_without_truncate_events(self):
        job = self.lose_a_row(truncate_events=False)
        job.crash()
        job.complains("postgres.skipped_changes.*items", "primary key")

    def test_a_row_that_is_gone_before_the_snapshot_is_reported_without_truncate_events(self):
        job = self.job(THREE_ITEMS + ALL_TABLES, publication="own", truncate_events=False).start()
        job.converges("items")
        with job.down():
            job.source("CREATE TABLE box (n int); ALTER TABLE box REPLICA IDENTITY FULL; INSERT INTO box VALUES (1); TRUNCATE box")
        job.complains("postgres.skipped_changes.*box", "primary key")


if __name__ == "__main__":
    main()
