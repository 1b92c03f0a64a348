# SPDX-License-Identifier: Apache-2.0
"""Changes that travel in mixed blocks give the same records and the same tables as changes that travel in records."""
import json
import shutil

from tests.servers.postgres.mirror_case import MirrorCase, both_ways
from tests.servers.postgres.set_apply_test import SEED, TABLES, TYPES, TwoSinks, Workload
from tests.servers.postgres.snapshot_blocks_test import RECORDS_ONLY, rows_in_blocks
from tests.support.command_line import main
from tests.support.connector_files import connector_file

NAMES = ["plain", "typed", "toasted", "by_two", "by_uuid", "keyless"]
CREATE = TYPES + "".join(f"CREATE TABLE {name} ({TABLES[name][0]});" for name in NAMES)
FULL_IDENTITY = "ALTER TABLE keyless REPLICA IDENTITY FULL; ALTER TABLE by_uuid REPLICA IDENTITY FULL;"
# A key change, and a row that is too large for a block.
UNUSUAL = "INSERT INTO toasted VALUES (-1, 0, repeat('x', 70000)); UPDATE toasted SET id = -2 WHERE id = -1; DELETE FROM toasted WHERE id = -2"


class BesideRecords(TwoSinks):
    """The reference sink runs in its own process, so it gets no mixed blocks."""

    def files(self):
        return super().files() | {"reference": connector_file("reference", "postgres_sink", self.sink_topics, 'isolation = "process"',
                                                              **self.sink | {"connection": self.reference.uri()})}


@both_ways
class MixedBlocks(MirrorCase):
    def setUp(self):
        self.workload = Workload(SEED)

    def backlog(self):
        return [*self.workload.transactions(NAMES, 300), "TRUNCATE by_two", *self.workload.transactions(NAMES, 300), UNUSUAL]

    def two_sinks(self, options=""):
        job = self.job(CREATE + FULL_IDENTITY, NAMES, job_class=BesideRecords).prepare(CREATE)
        job.sink_options = options
        job.start().settle()
        return job

    def stop(self, job):
        self.assertEqual(job.daemon.stop(), 0)
        job.source(f"""DO $$ BEGIN WHILE (SELECT active FROM pg_replication_slots WHERE slot_name = '{job.name}') LOOP
                       PERFORM pg_sleep(0.02); END LOOP; END $$""")

    def read_log(self, job, options):
        """Returns the records of each topic, without the random ids and the times that the daemon assigns."""
        job.capture_options = options
        job.daemon.deploy(job.source_key, job.files()[job.source_key])
        job.daemon.start()
        end = job.wait(lambda: job.act("position"), "the source's position")["current"]
        job.wait(lambda: job.act("position")["stored"] >= end and all(job.state(job.source_key, name) == "streaming" for name in [*NAMES, "other"]),
                 "the source to catch up")
        records = [json.loads(line) | {"topic": topic, "id": None, "timestamp": None}
                   for topic in sorted(job.topic_ends()) for line in job.daemon.command("consume", topic).split("\n")[:-1]]
        self.stop(job)
        return records

    def test_readers_get_the_same_records(self):
        job = self.job(CREATE + FULL_IDENTITY, NAMES)
        self.read_log(job, "")
        saved = shutil.copytree(job.daemon.data, job.daemon.data.with_name("saved"))
        job.source(f"SELECT pg_copy_logical_replication_slot('{job.name}', '{job.name}_saved')", *self.backlog())
        expected = self.read_log(job, RECORDS_ONLY)
        self.assertEqual(rows_in_blocks(job.daemon.data), 0)

        shutil.rmtree(job.daemon.data)
        saved.rename(job.daemon.data)
        job.source(f"SELECT pg_drop_replication_slot('{job.name}')", f"SELECT pg_copy_logical_replication_slot('{job.name}_saved', '{job.name}')")
        for found, wanted in zip(self.read_log(job, ""), expected, strict=True):
            self.assertEqual(found, wanted)
        self.assertGreater(rows_in_blocks(job.daemon.data), 0)

    def test_a_killed_sink_resumes_inside_a_block(self):
        job = self.two_sinks(f"batching.max_records = {self.workload.chance.randint(20, 90)}")
        for _ in range(4):
            with job.down():
                job.source(*self.backlog())
                before = job.target.value("SELECT sum(next_offset) FROM sluice_offsets")
            job.wait(lambda before=before: job.target.value("SELECT sum(next_offset) FROM sluice_offsets") > before, "a commit")
        job.crash()
        job.converges(*NAMES)
        self.assertEqual(job.disagreements(*NAMES), "")
        self.assertGreater(rows_in_blocks(job.daemon.data), 0)

    def test_a_bad_row_holds_only_its_table(self):
        job = self.two_sinks()
        for database in (job.target, job.reference):
            database("ALTER TABLE plain ADD CONSTRAINT positive CHECK (v >= 0)")
        job.write_backlog([*self.workload.transactions(NAMES, 300), "INSERT INTO plain VALUES (-1, -1)", *self.backlog()])
        job.holds("plain", "positive")
        job.write_backlog(self.backlog())  # these blocks find the table held
        job.converges(*NAMES[1:])
        for database in (job.target, job.reference):
            database("ALTER TABLE plain DROP CONSTRAINT positive")
        job.converges(*NAMES)
        job.wait(lambda: not job.disagreements(*NAMES), "the reference to be equal")
        self.assertGreater(rows_in_blocks(job.daemon.data), 0)


if __name__ == "__main__":
    main()
