# SPDX-License-Identifier: Apache-2.0
"""postgres_sink keeps one COPY open for many batches, and one transaction for a backlog of changes."""
import random

from tests.servers.open_transaction_cases import BATCH_ROWS_MAX, ROWS, SEED, BacklogCase, CsvLoadCases, FirstCopyCases, KillLoopCases
from tests.servers.postgres.database import repeating
from tests.servers.postgres.mirror_case import MirrorCase, both_ways
from tests.support.command_line import main
from tests.support.transaction_cuts import BATCH_BYTES, BATCH_SIZE, TransactionCuts

LARGEST_TRANSACTION = "SELECT max(rows) FROM (SELECT count(*) AS rows FROM items GROUP BY xmin::text) t"
COPYING = "SELECT 1 FROM pg_stat_progress_copy WHERE datname = current_database() AND tuples_processed > {}"


class PostgresCase(MirrorCase):
    plugin = "postgres_sink"

    def url(self, job):
        return job.target.uri()

    def count(self, job, expression):
        return job.target.value(f"SELECT {expression} FROM items")

    def watch_transactions(self, job):
        return lambda: job.target.value(LARGEST_TRANSACTION)

    def slow_down(self, job, rows, seconds):
        job.target(f"CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep({seconds}); RETURN NULL; END $$",
                   f"CREATE TRIGGER pause AFTER INSERT ON items FOR EACH ROW WHEN (NEW.id % {rows} = 0) EXECUTE FUNCTION pause()")

    def has_uncommitted(self, job, rows):
        return job.target(COPYING.format(rows))

    def rejection(self, key):
        return f"contains \\({key}, "


class CsvLoad(PostgresCase, CsvLoadCases):
    def test_a_short_statement_timeout_gives_each_batch_its_transaction(self):
        job = self.prepare()
        job.target(f"ALTER DATABASE {job.target.name} SET statement_timeout = '9s'")
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertLessEqual(job.target.value(LARGEST_TRANSACTION), BATCH_ROWS_MAX)


@both_ways
class FirstCopy(PostgresCase, FirstCopyCases):
    pass


class KillLoop(PostgresCase, KillLoopCases):
    pass


@both_ways
class Changes(PostgresCase, BacklogCase):
    """Each source transaction adds rows whose amounts sum to zero. Most batches end inside one."""

    TRANSACTIONS, TRANSACTION_ROWS, ROW_BYTES = 200, 151, 320
    ROWS = TRANSACTIONS * TRANSACTION_ROWS

    def prepare(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY, amount int, v text)", mirror_protocol=2)
        job.sink_options = f"batching.max_bytes = '{BATCH_SIZE}'"
        return job

    def add_backlog(self, job):
        """Leaves the sink paused."""
        job.start().converges("items")
        job.daemon.post(f"connectors/{job.sink_key}/pause")
        records, half = job.records(), self.TRANSACTION_ROWS // 2
        job.source(*(f"""INSERT INTO items SELECT {t * self.TRANSACTION_ROWS + half} + n, n, repeat(md5(n::text), {self.ROW_BYTES // 32})
                         FROM generate_series(-{half}, {half}) n""" for t in range(self.TRANSACTIONS)))
        job.wait(lambda: job.records() >= records + self.ROWS, "the backlog")

    def resume(self, job):
        job.daemon.post(f"connectors/{job.sink_key}/resume")
        job.settle()

    def test_batches_share_a_transaction(self):
        job = self.prepare()
        self.add_backlog(job)
        self.resume(job)
        job.converges("items")
        self.assertGreater(job.target.value(LARGEST_TRANSACTION), 2 * BATCH_BYTES // self.ROW_BYTES)

    def test_a_bad_row_holds_the_table(self):
        job, bad = self.prepare(), random.Random(SEED).randrange(self.ROWS // 2, self.ROWS)
        self.add_backlog(job)
        job.target(f"ALTER TABLE items ADD CONSTRAINT picky CHECK (id <> {bad})")
        self.resume(job)
        job.holds("items", self.rejection(bad), "")
        job.target("ALTER TABLE items DROP CONSTRAINT picky")
        job.converges("items")

    def test_cuts_inside_a_transaction(self):
        job = self.prepare()
        cuts = TransactionCuts(self.delay_target(job), random.Random(SEED))
        self.add_backlog(job)
        cuts.plan(2)
        with repeating(job.target, lambda: "SELECT coalesce(sum(amount), 0) FROM items") as reads:
            self.resume(job)
            job.converges("items")
        self.assertEqual(cuts.done, 2)
        if self.whole_transactions:
            self.assertEqual({total for [(total,)] in reads}, {0})


if __name__ == "__main__":
    main()
