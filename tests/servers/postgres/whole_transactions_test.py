# SPDX-License-Identifier: Apache-2.0
"""With `whole_transactions`, pgbench's balances agree in every read of the mirror."""
import contextlib
import random
import subprocess

from tests.servers.postgres.database import repeating
from tests.servers.postgres.mirror_case import MirrorCase
from tests.support.command_line import main
from tests.support.postgres_mirror import TABLES
from tests.support.postgres_server import program
from tests.support.seed import choose_seed

ACCOUNTS = 2000
# pgbench's own transaction, on fewer accounts than its smallest scale has.
TRANSFER = rf"""\set aid random(1, {ACCOUNTS})
\set tid random(1, 10)
\set delta random(1, 5000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
UPDATE pgbench_tellers SET tbalance = tbalance + :delta WHERE tid = :tid;
UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = 1;
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:tid, 1, :aid, :delta, now());
END;
"""
INTEREST = f"""UPDATE pgbench_accounts SET abalance = abalance + 1; UPDATE pgbench_tellers SET tbalance = tbalance + {ACCOUNTS} WHERE tid = 1;
    UPDATE pgbench_branches SET bbalance = bbalance + {ACCOUNTS}; INSERT INTO pgbench_history (aid, delta) SELECT aid, 1 FROM pgbench_accounts"""
SUMS = """SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
    (SELECT sum(bbalance) FROM pgbench_branches), (SELECT coalesce(sum(delta), 0) FROM pgbench_history)"""


class Balances(MirrorCase):
    whole_transactions = True

    def setUp(self):
        job = self.bank = self.job("SELECT", TABLES, snapshot_chunk_rows=100).use_unreliable_network(random.Random(choose_seed()))
        job.source.server.run("pgbench", "-i", "-I", "dtp", job.name)
        job.source(f"""ALTER TABLE pgbench_history REPLICA IDENTITY FULL; INSERT INTO pgbench_branches VALUES (1, 0);
                       INSERT INTO pgbench_tellers SELECT generate_series(1, 10), 1, 0;
                       INSERT INTO pgbench_accounts SELECT generate_series(1, {ACCOUNTS}), 1, 0""", INTEREST)
        job.capture_options = job.sink_options = "batching.max_records = 150"
        job.start().converges(*TABLES)

    @contextlib.contextmanager
    def audited_under_load(self):
        job = self.bank
        job.daemon.write("transfer.sql", TRANSFER)
        command = [program("pgbench"), "-n", "-c", "2", "-R", "50", "-T", "3600", "-f", job.daemon.root / "transfer.sql", job.name]
        with repeating(job.target, lambda: SUMS) as self.reads:
            with subprocess.Popen(command, env=job.source.server.env, stdout=subprocess.DEVNULL) as pgbench:
                try:
                    self.advances()
                    yield job
                    self.advances()
                    self.assertIsNone(pgbench.poll(), "pgbench has failed")
                finally:
                    pgbench.kill()
            job.converges(*TABLES)
        sums = [row for [row] in self.reads]
        torn = [row for row in sums if len(set(row)) > 1]
        self.assertFalse(torn, f"{len(torn)} of {len(sums)} reads saw a part of a transaction")
        self.assertEqual(sums, sorted(sums), "the mirror went back in time")

    def advances(self):
        start = len(self.reads)
        self.bank.wait(lambda: len({row for [row] in self.reads[start:]}) >= 5, "the reader to see five states")

    def wait_for_events(self, start, count):
        self.bank.wait(lambda: self.bank.records() >= start + count, f"{count} events")

    def test_through_kills(self):
        with self.audited_under_load() as job:
            for _ in range(5):
                job.crash()
                self.advances()

    def test_through_cut_pipelines(self):
        with self.audited_under_load() as job:
            for _ in range(5):
                job.network.cut()
                self.advances()

    def test_through_requested_snapshots(self):
        with self.audited_under_load() as job:
            for table in ("pgbench_accounts", "pgbench_history"):
                start = job.records()
                job.snapshot(table)
                self.wait_for_events(start, ACCOUNTS)
                job.settle()

    def test_through_a_kill_during_snapshots(self):
        with self.audited_under_load() as job:
            job.capture_options += "\nrate_limit.records_per_second = 2000"
            job.reload()
            start = job.records()
            job.snapshot("pgbench_accounts")
            job.snapshot("pgbench_history")
            self.wait_for_events(start, ACCOUNTS)
            job.crash()
            job.settle()

    def test_through_transactions_larger_than_a_batch(self):
        with self.audited_under_load() as job:
            job.source(INTEREST)
            job.settle()
            job.capture_options += "\nrate_limit.records_per_second = 2000"
            job.reload()
            start = job.records()
            job.source(INTEREST)
            self.wait_for_events(start, ACCOUNTS)
            job.crash()
            job.settle()

    def test_through_lost_connections(self):
        with self.audited_under_load() as job:
            for database in (job.target, job.source):
                database("""SELECT pg_terminate_backend(pid) FROM pg_stat_activity
                            WHERE datname = current_database() AND application_name NOT IN ('test', 'pgbench', '')""")
                job.settle()


if __name__ == "__main__":
    main()
