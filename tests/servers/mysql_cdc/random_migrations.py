# SPDX-License-Identifier: Apache-2.0
"""Applies random changes, migrations and kills to a mirror. Afterwards each table must be equal, or held with a cure that works.

A seed fixes the settings and the statements, but not their timing relative to the daemon.
SLUICE_TEST_SEED is the first seed, and SLUICE_TEST_SEEDS their number.
"""
import os
import random

from tests.servers.mysql_cdc.job import CaptureCase, into_mysql_too
from tests.servers.mysql_cdc.random_workload import SHAPES, WIDER, Workload
from tests.servers.postgres.random_migrations import Run
from tests.support.command_line import main
from tests.support.seed import choose_seed

FIRST_SEED = choose_seed()
SEEDS = int(os.environ.get("SLUICE_TEST_SEEDS", 2))
STEPS = 80


class RoutineWorkload(Workload):
    """Adds the migrations that the source follows without a snapshot."""

    def add_column(self, table):
        clause = super().add_column(table)
        if "DEFAULT" in clause or " date" in clause or self.chance.random() < 0.7:
            return clause
        name, kind = clause.split()[1:3]
        return f"ADD {name} {kind} NOT NULL"

    def migrate_online(self, table):
        """With the comments of gh-ost, the source takes the swap for the shadow's ALTER."""
        if self.chance.random() < 0.3:
            return super().migrate_online(table)
        ghost, old = f"_{table.name}_gho", f"_{table.name}_del"
        self.run(f"CREATE TABLE {ghost} LIKE {table.name}")
        self.alter(self.describe(ghost))
        self.change(table.name)
        # INSERT IGNORE would make zero dates and empty labels of other types' values, which the targets store differently.
        columns = ", ".join(name for name, kind in self.describe(ghost).columns.items() if name in table.columns
                            and (not kind.startswith(("date", "enum")) or kind in (table.columns[name], WIDER.get(table.columns[name]))))
        if columns:
            self.run(f"INSERT IGNORE INTO {ghost} ({columns}) SELECT {columns} FROM {table.name}")
            self.run(f"RENAME /* gh-ost */ TABLE {table.name} TO {old}, {ghost} TO {table.name}")
        return self.run(f"DROP TABLE {old if columns else ghost}")


class MysqlRun(Run):
    def __init__(self, job, chance):
        self.job, self.chance = job, chance
        listed = chance.random() < 0.3
        self.workload = RoutineWorkload(job.enter_context(job.source.server.connect(job.name)), chance, listed)
        job.whole_transactions = chance.random() < 0.5
        settings = {"tables": list(SHAPES) if listed else ["*"], "snapshot_chunk_rows": chance.choice([1, 3, 10, 10000]),
                    "whole_transactions": job.whole_transactions, "mirror_protocol": chance.choice([1, 3, 3])}
        job.capture.update(settings)
        job.capture_options, job.sink_options = (f"batching.max_records = {chance.choice([5, 50, 1000])}" for _ in range(2))
        job.capture_options += chance.choice(["", "\nrate_limit.records_per_second = 200"])  # so that migrations meet snapshots
        self.note(f"{settings}; source {job.capture_options}; sink {job.sink_options}")

    def migrations(self):
        """A migration commits by itself, so these steps only follow each other closely."""
        for step in self.chance.choices([self.workload.migrate, self.workload.change], k=self.chance.randint(3, 7)):
            step()

    def kill(self):
        """The statements are faster than a start, so without a wait they would nearly all be read as a backlog."""
        super().kill()
        if self.chance.random() < 0.7:
            self.job.wait(lambda: self.job.act("position"), "the source to connect")

    def request_snapshot(self):
        table = self.chance.choice(self.workload.names())
        if self.job.daemon.running():
            status = self.job.daemon.http_post("/api/v1/connectors/capture/actions/snapshot", f'{{"table": "{table}"}}')[0]
            self.note(f"snapshot of {table}: {status}")


@into_mysql_too
class RandomMigrations(CaptureCase):
    def test_every_table_is_equal_or_held(self):
        for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
            print(f"seed {seed}", flush=True)
            with self.subTest(seed=seed), self.job("DROP TABLE other") as job:
                run = MysqlRun(job, random.Random(seed))
                try:
                    run.play(STEPS)
                    print(dict(run.check()), flush=True)
                except Exception:
                    print("\n".join(run.workload.history), f"\nseed {seed} FAILED", flush=True)
                    raise


if __name__ == "__main__":
    main()
