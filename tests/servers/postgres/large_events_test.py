# SPDX-License-Identifier: Apache-2.0
"""Events above the record limit, which are split or hold their table."""
from tests.servers.postgres.mirror_case import MirrorCase, both_ways
from tests.support.command_line import main

DOCUMENTS = "CREATE TABLE items (id int PRIMARY KEY, n int, body text);"
FULL = "ALTER TABLE items REPLICA IDENTITY FULL;"


def insert(number, kibibytes):
    """The value has escapes and characters of several bytes, which a split may cut."""
    return f"INSERT INTO items VALUES ({number}, 0, repeat(E'\"é🐘\\n', {kibibytes * 1024 // 10}));"


@both_ways
class LargeEvents(MirrorCase):
    def limited(self, schema, large_events):
        job = self.job(schema, large_events=large_events)
        job.capture_options = 'max_record_bytes = "64KiB"'
        return job.start()

    def is_held_until_split(self, job):
        complaint = job.holds("items", "large|limit|bytes", "large_events")
        job.source("UPDATE items SET n = n + 1")
        job.crash()
        job.holds("items", "large|limit|bytes", "large_events")
        job.capture["large_events"] = "split"
        job.reload()
        job.follow_snapshots(complaint)
        job.converges("items")

    def test_insert_holds_the_table(self):
        job = self.limited(DOCUMENTS, "hold")
        job.converges("items")
        job.source(insert(1, 100))
        self.is_held_until_split(job)

    def test_snapshot_row_holds_the_table(self):
        self.is_held_until_split(self.limited(DOCUMENTS + insert(1, 100), "hold"))

    def test_update_with_its_old_row_holds_the_table(self):
        job = self.limited(DOCUMENTS + FULL + insert(1, 40), "hold")
        job.converges("items")
        job.source("UPDATE items SET body = body || 'x'")
        self.is_held_until_split(job)

    def test_every_kind_of_event_is_split(self):
        job = self.limited(DOCUMENTS + FULL + insert(1, 300) + insert(2, 300), "split")
        job.converges("items")
        job.source(insert(3, 300), "UPDATE items SET n = 1; UPDATE items SET id = 4 WHERE id = 1; DELETE FROM items WHERE id = 2")
        job.converges("items")

    def test_kills_between_the_parts(self):
        job = self.limited(DOCUMENTS, "split")
        job.capture_options += "\nbatching.max_records = 3\nrate_limit.records_per_second = 30"
        job.sink_options = "batching.max_records = 2"
        job.reload()
        job.converges("items")
        job.source(insert(1, 2000), insert(2, 2000))
        for _ in range(2):
            before = job.records()
            job.wait(lambda: job.records() > before + 5 or not job.differences("items"), "some parts")
            job.crash()
        job.converges("items")

    def test_bytea_above_the_default_limit(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, n int, body bytea)", large_events="split")
        job.source("INSERT INTO items VALUES (1, 0, convert_to(repeat('x', 4500000), 'UTF8'))", "UPDATE items SET n = 1")
        job.settle()
        job.converges("items")


if __name__ == "__main__":
    main()
