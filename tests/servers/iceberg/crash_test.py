# SPDX-License-Identifier: Apache-2.0
"""Mirrors a busy PostgreSQL database into Iceberg through 20 kills and through migrations. SLUICE_TEST_SEED repeats the random choices."""
import random
import time
import unittest

from tests.servers.iceberg.job import QUICK, LakeJob
from tests.servers.postgres.database import repeating
from tests.servers.postgres.mirror_case import shared_server
from tests.servers.postgres.random_migrations import Run
from tests.support.command_line import main
from tests.support.seed import choose_seed

SEED = choose_seed()
SCHEMA = """CREATE TABLE accounts (id int PRIMARY KEY, balance numeric(12, 2), note text);
            ALTER TABLE accounts ALTER note SET STORAGE EXTERNAL;
            INSERT INTO accounts SELECT i, 0, repeat(md5(i::text), CASE WHEN i % 10 = 0 THEN 80 ELSE 1 END) FROM generate_series(1, 3000) i;
            CREATE TABLE history (account int, amount int, at timestamptz);
            ALTER TABLE history REPLICA IDENTITY FULL"""


class Kills(unittest.TestCase):
    def test_the_lake_equals_the_source_after_20_kills(self):
        chance, workload = random.Random(SEED), random.Random(SEED + 1)
        job = self.enterContext(LakeJob(shared_server()))
        job.source(SCHEMA)
        job.capture.update(tables=["public.*"], snapshot_chunk_rows=100)
        job.capture_options = "rate_limit.records_per_second = 1000"

        def transaction():
            account, amount = workload.randint(1, 3000), workload.randint(-5, 5)
            return f"INSERT INTO history VALUES ({account % 5}, {amount}, date_trunc('minute', now()));" + workload.choice([
                f"UPDATE accounts SET balance = balance + {amount} / 100.0 WHERE id = {account}",
                f"UPDATE accounts SET id = -id WHERE abs(id) = {account - account % 10}",
                f"DELETE FROM accounts WHERE id = {account}",
                f"DELETE FROM history WHERE ctid = (SELECT min(ctid) FROM history WHERE amount = {amount})"])

        def commits():
            try:
                return job.table("accounts").metadata()["last-sequence-number"]
            except LookupError:
                return 0

        with repeating(job.source, transaction, interval=0.02):
            for kill in range(1, 21):
                wanted = commits() + chance.choice([1, 2, 2])  # an instance's first commit only claims the table
                job.start()
                job.wait(lambda wanted=wanted: commits() >= wanted, "a commit")
                if kill == 10:
                    job.source("ALTER TABLE accounts ADD tier int; UPDATE accounts SET tier = id % 3 WHERE id % 20 = 0")
                time.sleep(chance.uniform(0, 0.4))
                job.daemon.kill()
        job.start()
        job.converges("accounts", "history")
        self.assertEqual((job.complaints(), job.table("accounts").columns()["tier"]), ([], "int"))
        self.assertGreater(len(job.table("history").rows()), 100)

    def test_random_migrations_end_in_equal_tables(self):
        chance = random.Random(SEED)
        job = self.enterContext(LakeJob(shared_server(), whole_transactions=chance.random() < 0.5))
        run = Run(job, chance)
        job.sink_options += "\n" + QUICK
        try:
            run.play(steps=30)
            self.assertGreater(run.check()["equal"], 0)
        except AssertionError:
            print("\n".join(run.workload.history))
            raise


if __name__ == "__main__":
    main()
