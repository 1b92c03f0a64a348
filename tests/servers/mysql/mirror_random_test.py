# SPDX-License-Identifier: Apache-2.0
"""The random changes, migrations and kills of the PostgreSQL mirror, with mysql_sink. SLUICE_TEST_SEEDS is the number of seeds."""
import os
import random
import unittest

from tests.servers.mysql.mirror_case import MysqlJob
from tests.servers.postgres.mirror_case import shared_server
from tests.servers.postgres.random_migrations import Run
from tests.support.command_line import BUILD, main
from tests.support.seed import choose_seed


class RandomMigrations(unittest.TestCase):
    def test_each_table_is_equal_or_held_with_a_cure(self):
        first = choose_seed()
        for seed in range(first, first + int(os.environ.get("SLUICE_TEST_SEEDS", 2))):
            chance = random.Random(seed)
            with self.subTest(seed=seed), MysqlJob(BUILD, shared_server(), chance.random() < 0.5) as job:
                run = Run(job, chance)
                try:
                    run.play(steps=40)
                    print(f"seed {seed}: {dict(run.check())}", flush=True)
                except Exception:
                    print(f"seed {seed}:", *run.workload.history, sep="\n", flush=True)
                    raise


if __name__ == "__main__":
    main()
