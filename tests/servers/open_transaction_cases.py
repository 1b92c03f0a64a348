# SPDX-License-Identifier: Apache-2.0
"""The cases of a SQL sink's transaction that spans many batches. SLUICE_TEST_SEED selects the bad rows, and the places of the cuts and kills.

Each class is mixed with a MirrorCase that has the attributes of `Target`.
"""
import abc
import random
import subprocess

from tests.servers.postgres.mirror_case import ITEMS
from tests.support.connector_files import connector_file
from tests.support.faulty_proxy import FaultyProxy
from tests.support.seed import choose_seed
from tests.support.transaction_cuts import BATCH_SIZE, TransactionCuts

SEED = choose_seed()
ROWS = 12_000
PADDING = "x" * 800  # few rows fill a batch, so that even a slow server writes several batches in a second
TABLE_BYTES = ROWS * len(PADDING)
BATCH_ROWS_MAX = 1500
SMALL_BATCHES = "batching.max_bytes = '1MiB'\n"


class Target(abc.ABC):
    """What differs between the databases. The functions concern the target's table `items`."""

    plugin: str

    @abc.abstractmethod
    def url(self, job):
        """The address of the database."""

    @abc.abstractmethod
    def count(self, job, expression):
        """The value of an aggregate."""

    @abc.abstractmethod
    def watch_transactions(self, job):
        """Returns a function that gives the most rows that one transaction has written."""

    @abc.abstractmethod
    def slow_down(self, job, rows, seconds):
        """Makes the server pause after that many new rows."""

    @abc.abstractmethod
    def has_uncommitted(self, job, rows):
        """Whether the server is writing a transaction that has more than that many rows."""

    @abc.abstractmethod
    def rejection(self, key):
        """A pattern for the error of the row that violates the constraint `picky`."""


class BacklogCase(Target):
    def start_sink_late(self, job, rows):
        """The whole table is in the log before the sink starts."""
        job.daemon.deploy(job.source_key, job.files()[job.source_key])
        job.daemon.start()
        job.wait(lambda: job.records() >= rows, "the backlog")
        job.reload()
        return job

    def delay_target(self, job):
        proxy = self.enterContext(FaultyProxy(round_trip_ms=20, chunk_bytes=65536))
        job.sink = proxy.reroute(job.sink)
        return proxy

    def cut_copies(self, job):
        """Puts a delaying proxy before the target. Returns the places where it has yet to cut a connection."""
        proxy = self.delay_target(job)
        places = sorted(random.Random(SEED).sample(range(TABLE_BYTES // 10, TABLE_BYTES), 4))

        def cut(link, _data):
            if places and proxy.forwarded > places[0]:
                del places[0]
                link.reset()

        proxy.before_forwarding = cut
        return places


class CsvLoadCases(BacklogCase):
    def prepare(self, check="true", options="", batches=SMALL_BATCHES):
        job = self.job("SELECT")
        job.target(f"CREATE TABLE items (id int CHECK ({check}), v text)")
        job.daemon.write("items.csv", "id,v\n" + "".join(f"{n},{n}{PADDING}\n" for n in range(ROWS)))
        job.sink = {name: value for name, value in job.sink.items() if name not in ("mode", "create_tables", "drop_columns")}
        job.files = lambda: {
            job.source_key: connector_file(job.source_key, "file_source", 'topic = "items"', paths=["../items.csv"], format="csv",
                                           **{"csv.infer_types": True}),
            job.sink_key: connector_file(job.sink_key, self.plugin, 'topic = "items"', batches + options, **job.sink)}
        return job

    def has_each_row_once(self, job, count):
        job.wait(lambda: job.daemon.delivered(job.sink_key) >= count, "all rows")
        intact = f"count(DISTINCT CASE WHEN v = concat(id, '{PADDING}') THEN id END)"
        self.assertEqual((self.count(job, "count(*)"), self.count(job, intact)), (count, count))
        self.assertEqual(job.daemon.delivered(job.sink_key), count)

    def test_batches_share_a_transaction(self):
        job = self.prepare()
        largest = self.watch_transactions(job)
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertGreater(largest(), BATCH_ROWS_MAX)

    def test_a_new_table(self):
        job = self.prepare()
        job.target("DROP TABLE items")
        job.sink["create_tables"] = True
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertEqual(job.daemon.status(job.sink_key)["retries"], 0)

    def test_a_long_flush_interval_does_not_keep_the_transaction_open(self):
        job = self.start_sink_late(self.prepare(options="batching.flush_interval = '1h'"), ROWS)
        job.wait(lambda: self.count(job, "count(*)") == ROWS, "all rows")

    def test_a_slow_trigger_keeps_transactions_small(self):
        job = self.prepare()
        largest = self.watch_transactions(job)
        self.slow_down(job, 100, 0.15)
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertLessEqual(largest(), 2 * BATCH_ROWS_MAX)

    def test_bad_rows_are_the_only_dead_letters(self):
        bad = tuple(random.Random(SEED).sample(range(3 * BATCH_ROWS_MAX, ROWS), 3))
        for isolation in "in_process", "process":
            with self.subTest(isolation):
                job = self.start_sink_late(self.prepare(f"id NOT IN {bad}", f"isolation = '{isolation}'"), ROWS)
                self.has_each_row_once(job, ROWS - len(bad))
                job.wait(lambda job=job: job.records(dead=True) == len(bad), "the dead letters")
                letters = job.daemon.run_json("dlq", "list", job.sink_key)["dead_letters"]
                self.assertCountEqual([letter["source"]["offset"] for letter in letters], bad)
                self.assertEqual(job.daemon.status(job.sink_key)["retries"], 0)

    def test_the_copy_command_names_a_bad_row(self):
        job, bad = self.prepare(), random.Random(SEED).randrange(ROWS // 2, ROWS)
        job.target("DROP TABLE items; CREATE TABLE items (id int, v varchar(900))")
        path = job.daemon.root / "items.csv"
        path.write_text(path.read_text().replace(f"\n{bad},", f"\n{bad},{PADDING}"))
        done = subprocess.run(["env", f"XDG_STATE_HOME={job.daemon.root}", job.daemon.program, "copy", "--append", path, self.url(job)],
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertIn(f"row {bad + 1} of the input", done.stderr)
        self.assertEqual((done.returncode, self.count(job, "count(*)")), (1, 0), done.stderr)

    def test_cuts_inside_a_transaction(self):
        job = self.prepare()
        places = self.cut_copies(job)
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)
        self.assertEqual(places, [])

    def test_kills_inside_a_transaction(self):
        job = self.prepare()
        self.slow_down(job, 50, 0.04)
        self.start_sink_late(job, ROWS)
        for rows in random.Random(SEED).sample(range(500), 3):
            job.wait(lambda rows=rows: self.has_uncommitted(job, rows), "an open transaction")
            job.crash()
        self.has_each_row_once(job, ROWS)


class FirstCopyCases(BacklogCase):
    def prepare(self, target=None):
        job = self.job(f"{ITEMS} INSERT INTO items SELECT n, n || '{PADDING}' FROM generate_series(1, {ROWS}) n", target=target,
                       mirror_protocol=2)
        job.sink_options = SMALL_BATCHES
        return job

    def test_batches_share_a_transaction(self):
        job = self.prepare()
        largest = self.watch_transactions(job)
        self.start_sink_late(job, ROWS).converges("items")
        self.assertGreater(largest(), BATCH_ROWS_MAX)

    def test_a_bad_row_holds_the_table(self):
        bad = random.Random(SEED).randint(4 * BATCH_ROWS_MAX, ROWS)
        job = self.start_sink_late(self.prepare(f"{ITEMS} ALTER TABLE items ADD CONSTRAINT picky CHECK (id <> {bad})"), ROWS)
        job.holds("items", self.rejection(bad), "")
        job.target("ALTER TABLE items DROP CONSTRAINT picky")
        job.converges("items")

    def test_cuts_inside_a_transaction(self):
        job = self.prepare()
        places = self.cut_copies(job)
        self.start_sink_late(job, ROWS).converges("items")
        self.assertEqual(places, [])
        with self.assertRaisesRegex(Exception, "(?i)duplicate"):
            job.target("INSERT INTO items VALUES (1, 'again')")


class KillLoopCases(BacklogCase):
    """Both servers are 20 ms away. Each round has a snapshot, a cut inside one of its transactions, and a kill."""

    ROUNDS = 3

    def test_a_table_with_a_key(self):
        self.loop(ITEMS)

    def test_a_table_that_would_keep_a_repeated_row(self):
        self.whole_transactions = True
        self.loop("CREATE TABLE items (id int, v text); ALTER TABLE items REPLICA IDENTITY FULL;")

    def loop(self, create):
        chance = random.Random(SEED)
        job = self.job(f"{create} INSERT INTO items SELECT n, n || '{PADDING}' FROM generate_series(1, {ROWS}) n", mirror_protocol=2)
        job.sink_options = f"batching.max_bytes = '{BATCH_SIZE}'"
        job.capture = self.enterContext(FaultyProxy(round_trip_ms=20, chunk_bytes=65536)).reroute(job.capture)
        cuts = TransactionCuts(self.delay_target(job), chance)
        cuts.plan(1)
        self.start_sink_late(job, ROWS)
        for number in range(self.ROUNDS):
            if number > 0:
                self.add_backlog(job, chance, cuts)
            job.wait(lambda: cuts.done == cuts.planned, "a cut inside a transaction")
            kill_at = cuts.proxy.forwarded + chance.randrange(TABLE_BYTES // 3)
            job.wait(lambda kill_at=kill_at: cuts.proxy.forwarded > kill_at, "more rows")
            job.crash()
            job.settle()
            job.converges("items")

    def add_backlog(self, job, chance, cuts):
        job.daemon.post(f"connectors/{job.sink_key}/pause")
        records = job.records()
        job.source(*(f"UPDATE items SET v = md5(v) || v WHERE id = {key}; INSERT INTO items VALUES ({-records - key}, 'new')"
                     for key in chance.sample(range(50), 10)))
        job.snapshot("items")
        job.wait(lambda: job.records() >= records + ROWS, "the backlog")
        cuts.plan(1)
        job.daemon.post(f"connectors/{job.sink_key}/resume")
