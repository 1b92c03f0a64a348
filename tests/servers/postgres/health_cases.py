# SPDX-License-Identifier: Apache-2.0
"""The cases about health that both change sources must pass. Each class is mixed into a test case that has `job` and `mirror`."""
import contextlib
import itertools
import json
import subprocess
import threading

from tests.servers.postgres.mirror_job import PATIENCE

ITEMS = "CREATE TABLE items (id int PRIMARY KEY, v text); INSERT INTO items VALUES (1, 'a'), (2, 'b'); INSERT INTO other VALUES (-1);"
DEBEZIUM = {"envelope": "debezium", "topic_prefix": "shop", "debezium.prefix_topics": False}
IDS = itertools.count(10_000)


def use_debezium(job):
    job.capture |= DEBEZIUM
    job.sink_options = 'input_format = "connect_json"'
    return job


def insert_item(job):
    job.source(f"INSERT INTO items (id) VALUES ({next(IDS)})")


def run_once(job):
    """Returns the exit code of a one-off job."""
    job.daemon.deploy_all(job.files())
    process = job.daemon.spawn("--until-drained")
    try:
        return process.wait(PATIENCE)
    except subprocess.TimeoutExpired as error:
        error.add_note(job.report())
        raise


class Restarts:
    """`own_job` returns a job whose source and target are on a server of its own, which `server_down` stops cleanly for a while."""

    def is_healthy(self, job):
        def has_recovered():
            statuses = [job.daemon.status(key) for key in (job.source_key, job.sink_key)]
            self.assertEqual([found for status in statuses for found in status["conditions"] if found["severity"] != "info"], [])
            return all(status["health"] == "healthy" for status in statuses) and not job.differences("items")

        insert_item(job)
        job.wait(has_recovered, "healthy connectors and equal tables")

    def stays_healthy(self, job):
        self.is_healthy(job.start())
        with self.server_down(job):
            pass
        self.is_healthy(job)

        self.assertEqual(job.daemon.stop(), 0)
        self.is_healthy(job.start())

        self.assertEqual(job.daemon.stop(), 0)
        with self.server_down(job):
            pass
        self.is_healthy(job.start())

        with self.server_down(job):
            self.assertEqual(job.daemon.stop(), 0)
            job.daemon.spawn()
            job.wait(lambda: job.daemon.status(job.source_key)["last_error"], "a failed attempt to connect")
        self.is_healthy(job)
        job.no_dead_letters()

    def test_default_envelope(self):
        self.stays_healthy(self.own_job())

    def test_debezium_envelope(self):
        self.stays_healthy(use_debezium(self.own_job()))


class OneOff:
    MANY = ITEMS + "INSERT INTO items (id) VALUES " + ", ".join(f"({n})" for n in range(3, 3000))

    def copies_everything(self, job):
        self.assertEqual(run_once(job), 0, job.daemon.log_tail())
        self.assertEqual(job.differences("items", "other"), "")

    def test_each_run_copies_the_snapshots_changes_and_migrations_so_far(self):
        job = self.job(self.MANY, snapshot_chunk_rows=100, idle_interval="1h")
        self.copies_everything(job)
        self.copies_everything(job)
        job.source("UPDATE items SET v = 'new'; DELETE FROM items WHERE id = 1")
        self.copies_everything(job)
        job.source("ALTER TABLE items ADD n int DEFAULT 7")
        self.copies_everything(job)

    def test_debezium_envelope(self):
        job = use_debezium(self.job(ITEMS))
        self.copies_everything(job)
        insert_item(job)
        self.copies_everything(job)

    @contextlib.contextmanager
    def busy(self, job):
        """Each transaction adds two rows to `other`."""
        done = threading.Event()

        def write():
            with self.session(job) as session:
                while not done.wait(0.005):
                    session(f"INSERT INTO other VALUES ({next(IDS)}), ({next(IDS)})")

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
            self.assertTrue(writer.is_alive())
        finally:
            done.set()
            writer.join()

    def test_a_run_on_a_busy_database_ends_between_transactions(self):
        job = self.job(self.MANY, snapshot_chunk_rows=1000)
        job.capture_options = "batching.max_records = 101"
        count = "SELECT count(*) FROM other WHERE id > 0"
        with self.busy(job):
            for _ in range(2):
                [(before,)] = job.source(count)
                self.assertEqual(run_once(job), 0, job.daemon.log_tail())
                [(copied,)] = job.target(count)
                self.assertEqual((job.differences("items"), copied % 2), ("", 0))
                self.assertGreaterEqual(copied, before)
        self.copies_everything(job)

    def test_a_held_table_fails_the_run_after_the_others_are_copied(self):
        job = self.job(ITEMS, exclude_columns=["items.id"])
        self.assertEqual(run_once(job), 1, job.daemon.log_tail())
        self.assertIn("items", job.daemon.log_tail())
        self.assertEqual(job.differences("other"), "")


class Upgrade:
    """`NOTICES` maps each code to its number and subject in a state of release 3522de02."""

    FOUND_US, FOUND = 1_700_000_000_000_000, "2023-11-14T22:13:20"

    def state(self, job):
        return job.daemon.run_json("state", "show", job.source_key)

    def upgraded_job(self):
        job = use_debezium(self.job(ITEMS)).start()
        job.converges("items")
        job.daemon.command("connector", "pause", job.source_key)
        job.wait(lambda: job.daemon.status(job.source_key)["state"] == "paused", "the paused source")
        shown = self.state(job)
        notices = [{"kind": kind, "table": table, "found_us": self.FOUND_US + kind} for kind, table in self.NOTICES.values()]
        shown["state"]["bytes"] = json.dumps(json.loads(shown["state"]["bytes"]) | {"notices": notices})
        job.daemon.command("state", "import", job.source_key, stdin=json.dumps(shown))
        job.daemon.command("connector", "resume", job.source_key)
        return job

    def shows(self, job, codes):
        job.others_flow()
        job.settle()
        found = [condition for condition in job.daemon.status(job.source_key)["conditions"] if condition["severity"] != "info"]
        self.assertCountEqual([(each["code"], each["subject"] or "", each["since"][:len(self.FOUND)], each["lasting"]) for each in found],
                              [(code, self.NOTICES[code][1], self.FOUND, True) for code in codes])

    def test_notices_last_until_they_are_acknowledged(self):
        job = self.upgraded_job()
        self.shows(job, self.NOTICES)
        self.assertNotIn("notices", self.state(job)["state"]["bytes"])
        job.crash()
        self.shows(job, self.NOTICES)
        job.acknowledge(job.complains("debezium.failover"))
        self.shows(job, self.NOTICES.keys() - {"debezium.failover"})
        job.daemon.command("connector", "acknowledge", job.source_key)
        job.crash()
        self.shows(job, [])

    def test_settings_end_notices(self):
        job = self.upgraded_job()
        self.shows(job, self.NOTICES)
        with job.down():
            job.capture["truncate_events"] = False
        self.shows(job, self.NOTICES.keys() - {"debezium.dropped_table"})
        with job.down():
            job.capture["acknowledge_gaps_before"] = f"{self.FOUND}.000002Z"
        self.shows(job, self.NOTICES.keys() - {"debezium.dropped_table", "debezium.failover"})
