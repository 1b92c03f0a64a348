# SPDX-License-Identifier: Apache-2.0
"""The comparisons that the daemon runs for a sink with `[verify]`, and its warning about changes without events."""
import re

from tests.servers.postgres.database import repeating
from tests.servers.postgres.debezium_test import DebeziumCase
from tests.servers.postgres.mirror_case import ITEMS, THREE_ITEMS, MirrorCase
from tests.support.command_line import main

EVERY_SECOND = 'verify.interval = "1s"'


def equal_at(job, table):
    return job.tables(job.sink_key).get(table, {}).get("equal_at")


def found_equal_again(job, table):
    """Waits for a comparison that begins after the call."""
    for _ in range(2):
        before = equal_at(job, table)
        job.wait(lambda before=before: equal_at(job, table) not in (before, None), f"{table} to be found equal")


def notes(job):
    return " ".join(row["text"] for row in job.daemon.status(job.sink_key)["conditions"] if row["code"] == "pipeline.not_verified")


class Schedule(MirrorCase):
    whole_transactions = True

    def scheduled(self, source, options=EVERY_SECOND, tables=("items",), **capture):
        job = self.job(source, tables, **capture)
        job.sink_options = options
        return job

    def test_a_difference_lasts_until_the_table_is_equal(self):
        job = self.scheduled(THREE_ITEMS).start()
        with repeating(job.source, lambda: "UPDATE items SET v = md5(v) WHERE id = 3"):
            found_equal_again(job, "public.items")
        # A migration without a later change is no difference.
        job.source("ALTER TABLE items ADD later int")
        found_equal_again(job, "public.items")
        self.assertNotIn("table_differs", job.daemon.log())

        job.target("DELETE FROM items WHERE id = 1")
        job.complains("table_differs table public.items of source capture differs: 1 missing", "verify capture mirror public.items --repair")
        job.sink_options = 'verify.interval = "1d"'
        job.crash()
        job.complains("table_differs")
        job.settle()
        job.daemon.command("mirror", "verify", "capture", "mirror", "--repair")
        self.assertEqual(job.complaints(), [])

        job.target("UPDATE items SET v = 'x' WHERE id = 2; INSERT INTO items VALUES (9)")
        job.sink_options = EVERY_SECOND + "\nverify.repair = true"
        job.reload()
        job.converges("items")
        job.no_complaints()
        self.assertIn("repairing table public.items: copying 2 rows again", job.daemon.log())
        job.target("ALTER TABLE items DROP later")
        job.complains("table_differs.*column later.*no such column", "exclude_columns")

    def test_the_command_records_equal_tables(self):
        job = self.mirror(THREE_ITEMS)
        self.assertIsNone(equal_at(job, "public.items"))
        self.assertNotIn("sluice_table_last_equal", job.daemon.request("GET", "/metrics"))
        job.daemon.command("mirror", "verify", "capture", "mirror", "items", "--rows-per-second", "2")
        time = equal_at(job, "public.items")
        job.crash()
        job.wait(lambda: equal_at(job, "public.items") == time, "the stored time")
        job.settle()
        self.assertRegex(job.daemon.command("connector", "tables", "mirror"), rf"public.items +streaming +- +{time}\npublic.other +streaming +- +-\n")
        self.assertIn(f"1 of 2 tables found equal to their source since {time}", job.daemon.command("connector", "status", "mirror"))
        series = dict(re.findall(r'sluice_table_last_equal_timestamp_seconds{.*table="(.*)"} (.*)', job.daemon.request("GET", "/metrics")))
        self.assertEqual({name: float(value) > 0 for name, value in series.items()}, {"public.items": True, "public.other": False})

    def test_a_slow_comparison_stops_with_the_daemon_and_continues_after_it(self):
        """At this rate, the table needs more than an hour."""
        job = self.scheduled(f"{ITEMS} INSERT INTO items SELECT generate_series(1, 5000)", EVERY_SECOND + "\nverify.rows_per_second = 1").start()
        job.converges("items")
        reads = "SELECT idx_scan FROM pg_stat_user_tables WHERE relname = 'items'"
        before = job.source.value(reads)
        job.wait(lambda: job.source.value(reads) > before + 4, "several reads")
        self.assertEqual(job.daemon.stop(), 0)
        job.start().daemon.wait_for_log("continuing the comparison of table public.items after")
        self.assertIsNone(equal_at(job, "public.items"))
        job.target("UPDATE items SET v = 'x' WHERE id = 5000")
        job.sink_options = EVERY_SECOND
        job.reload()
        job.complains("differs: 1 changed in 5000 rows")

    def test_no_alarm_for_a_snapshot_or_a_transform(self):
        job = self.scheduled(f"{ITEMS} INSERT INTO items SELECT n, 'v' FROM generate_series(1, 3000) n", snapshot_chunk_rows=100)
        job.capture_options = "rate_limit.records_per_second = 1000\nbatching.max_records = 10"
        found_equal_again(job.start(), "public.items")
        job.sink_options = EVERY_SECOND + '\nverify.repair = true\ntransforms = [{ type = "mask", fields = ["after.v"] }]'
        job.reload()
        job.source("UPDATE items SET v = 'a secret' WHERE id = 1")
        job.wait(lambda: "perhaps because of the transforms" in notes(job), "the note")
        self.assertEqual(job.complaints(), [])
        self.assertNotRegex(job.daemon.log(), "table_differs|repairing")

    def test_the_settings_need_an_interval_and_a_sink(self):
        job = self.scheduled(THREE_ITEMS, "verify.repair = true")
        job.capture_options = EVERY_SECOND
        job.daemon.deploy_all(job.files())
        self.assertRegex(job.daemon.output("check"), "(?s)`verify` is for sinks.*`verify` needs an `interval`")


class OmittedEvents(DebeziumCase):
    def test_a_change_without_events_is_a_warning_only_at_the_mirror(self):
        job = self.mirror(THREE_ITEMS)
        job.source("ALTER TABLE items ADD priority int DEFAULT 5")
        complaint = job.complains("debezium.no_events table public.items", "snapshot")
        self.assertEqual([found.connector for found in job.complaints() if found.code == complaint.code], ["mirror"])
        job.follow_snapshots(complaint)
        job.arrives("items")
        job.wait(lambda: complaint.code not in job.codes(), "the warning to end")


if __name__ == "__main__":
    main()
