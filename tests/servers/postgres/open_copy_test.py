# SPDX-License-Identifier: Apache-2.0
"""postgres_sink keeps one COPY open for many batches. SLUICE_TEST_SEED selects the bad rows, and the places of the cuts and kills."""
import random

from tests.servers.postgres.mirror_case import ITEMS, MirrorCase, both_ways
from tests.support.command_line import main
from tests.support.connector_files import connector_file
from tests.support.faulty_proxy import FaultyProxy
from tests.support.seed import choose_seed

SEED = choose_seed()
ROWS = 120_000
PADDING = "x" * 80
TABLE_BYTES = ROWS * len(PADDING)
BATCH_ROWS_MAX = 15_000
SMALL_BATCHES = "batching.max_bytes = '1MiB'\n"
LARGEST_TRANSACTION = "SELECT max(rows) FROM (SELECT count(*) AS rows FROM items GROUP BY xmin::text) t"
COPYING = "SELECT 1 FROM pg_stat_progress_copy WHERE datname = current_database() AND tuples_processed > {}"


class BacklogCase(MirrorCase):
    """The whole table is in the log before the sink starts."""

    def start_sink_late(self, job, rows):
        job.daemon.deploy(job.source_key, job.files()[job.source_key])
        job.daemon.start()
        job.wait(lambda: job.records() >= rows, "the backlog")
        job.reload()
        return job

    def cut_copies(self, job):
        """Puts a delaying proxy before the target. Returns the places where it has yet to cut a connection."""
        proxy = self.enterContext(FaultyProxy(round_trip_ms=20, chunk_bytes=65536))
        job.sink = proxy.reroute(job.sink)
        places = sorted(random.Random(SEED).sample(range(TABLE_BYTES // 10, TABLE_BYTES), 4))

        def cut(link, _data):
            if places and proxy.forwarded > places[0]:
                del places[0]
                link.reset()

        proxy.before_forwarding = cut
        return places


class CsvLoad(BacklogCase):
    def prepare(self, check="true", options=""):
        job = self.job("SELECT")
        job.target(f"CREATE TABLE items (id int CHECK ({check}), v text)")
        job.daemon.write("items.csv", "id,v\n" + "".join(f"{n},{n}{PADDING}\n" for n in range(ROWS)))
        job.sink = {"connection": job.target.uri()}
        job.files = lambda: {
            job.source_key: connector_file(job.source_key, "file_source", 'topic = "items"', paths=["../items.csv"], format="csv",
                                           **{"csv.infer_types": True}),
            job.sink_key: connector_file(job.sink_key, "postgres_sink", 'topic = "items"', SMALL_BATCHES + options, **job.sink)}
        return job

    def has_each_row_once(self, job, count):
        job.wait(lambda: job.daemon.delivered(job.sink_key) >= count, "all rows")
        self.assertEqual(job.target(f"SELECT count(*), count(DISTINCT id) FILTER (WHERE v = id || '{PADDING}') FROM items"), [(count, count)])
        self.assertEqual(job.daemon.delivered(job.sink_key), count)

    def test_batches_share_a_transaction(self):
        job = self.start_sink_late(self.prepare(), ROWS)
        self.has_each_row_once(job, ROWS)
        self.assertGreater(job.target.value(LARGEST_TRANSACTION), BATCH_ROWS_MAX)

    def test_a_long_flush_interval_does_not_keep_the_transaction_open(self):
        job = self.start_sink_late(self.prepare(options="batching.flush_interval = '1h'"), ROWS)
        job.wait(lambda: job.target.value("SELECT count(*) FROM items") == ROWS, "all rows")

    def test_a_slow_trigger_keeps_transactions_small(self):
        job = self.prepare()
        job.target("CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.15); RETURN NULL; END $$",
                   "CREATE TRIGGER pause AFTER INSERT ON items FOR EACH ROW WHEN (NEW.id % 1000 = 0) EXECUTE FUNCTION pause()")
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertLessEqual(job.target.value(LARGEST_TRANSACTION), 2 * BATCH_ROWS_MAX)

    def test_a_short_statement_timeout_gives_each_batch_its_transaction(self):
        job = self.prepare()
        job.target(f"ALTER DATABASE {job.target.name} SET statement_timeout = '9s'")
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertLessEqual(job.target.value(LARGEST_TRANSACTION), BATCH_ROWS_MAX)

    def test_bad_rows_are_the_only_dead_letters(self):
        bad = random.Random(SEED).sample(range(3 * BATCH_ROWS_MAX, ROWS), 3)
        for isolation in "in_process", "process":
            with self.subTest(isolation):
                job = self.start_sink_late(self.prepare(f"id <> ALL (ARRAY{bad})", f"isolation = '{isolation}'"), ROWS)
                self.has_each_row_once(job, ROWS - len(bad))
                job.wait(lambda job=job: job.records(dead=True) == len(bad), "the dead letters")
                self.assertEqual(job.daemon.status(job.sink_key)["retries"], 0)

    def test_cuts_inside_a_copy(self):
        job = self.prepare()
        places = self.cut_copies(job)
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertEqual(places, [])

    def test_kills_inside_a_copy(self):
        chance = random.Random(SEED)
        job = self.start_sink_late(self.prepare("id % 500 <> 0 OR pg_sleep(0.04) IS NOT NULL"), ROWS)
        for rows in chance.sample(range(5000), 3):
            job.wait(lambda rows=rows: job.target(COPYING.format(rows)), "a COPY")
            job.crash()
        self.has_each_row_once(job, ROWS)


@both_ways
class FirstCopy(BacklogCase):
    def prepare(self, target=None):
        job = self.job(f"{ITEMS} INSERT INTO items SELECT n, n || '{PADDING}' FROM generate_series(1, {ROWS}) n", target=target,
                       mirror_protocol=2)
        job.sink_options = SMALL_BATCHES
        return job

    def test_batches_share_a_transaction(self):
        job = self.start_sink_late(self.prepare(), ROWS)
        job.converges("items")
        self.assertGreater(job.target.value(LARGEST_TRANSACTION), BATCH_ROWS_MAX)

    def test_a_bad_row_holds_the_table(self):
        bad = random.Random(SEED).randint(4 * BATCH_ROWS_MAX, ROWS)
        job = self.start_sink_late(self.prepare(f"{ITEMS} ALTER TABLE items ADD CONSTRAINT strict CHECK (id <> {bad})"), ROWS)
        job.holds("items", f"contains \\({bad}, ", "")
        job.target("ALTER TABLE items DROP CONSTRAINT strict")
        job.converges("items")

    def test_cuts_inside_a_copy(self):
        job = self.prepare()
        places = self.cut_copies(job)
        self.start_sink_late(job, ROWS).converges("items")
        self.assertEqual((places, job.target.key("items")), ([], ["id"]))


if __name__ == "__main__":
    main()
