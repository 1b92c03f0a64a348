# SPDX-License-Identifier: Apache-2.0
"""Applies random changes, migrations, cuts and kills to a mirror. Afterwards each table must be equal, or held with a cure that works.

A seed fixes the settings and the statements, but not their timing relative to the daemon.
"""
import argparse
import collections
import multiprocessing
import random
import sys
import traceback
from pathlib import Path

from tests.servers.postgres.mirror_job import MirrorJob
from tests.servers.postgres.random_workload import SHAPES, Workload
from tests.support.postgres_server import VERSION, Postgres
from tests.support.seed import default_seed


class Run:
    def __init__(self, job, chance):
        self.job, self.chance = job, chance
        selection = chance.choice(["listed", "pattern", "schema"])
        self.workload = Workload(job.source, chance, "all" if selection == "schema" and VERSION < 15 else selection, routine=chance.random() < 0.4)
        job.capture.update({"listed": {"tables": list(SHAPES)}, "pattern": {"tables": ["public.*"]}, "schema": {"publication": "own"}}[selection])
        job.capture.update(snapshot_chunk_rows=chance.choice([1, 3, 10, 10000]), snapshot_readers=chance.randint(1, 3),
                           mirror_protocol=chance.choice([1, 2, 3, 3, 3]))
        job.capture_options, job.sink_options = (f"batching.max_records = {chance.choice([5, 50, 1000])}" for _ in range(2))
        settings = {name: value for name, value in job.capture.items() if name != "connection"}
        self.note(f"{settings}; source {job.capture_options}; sink {job.sink_options}")

    def note(self, text):
        self.workload.history.append(f"-- {text}")

    def changes(self):
        self.workload.transaction([self.workload.change] * self.chance.randint(2, 5), self.chance.choice(["COMMIT"] * 4 + ["ROLLBACK"]))

    def migrations(self):
        steps = self.chance.choices([self.workload.migrate, self.workload.change], k=self.chance.randint(3, 7))
        self.workload.transaction(steps, self.chance.choice(["COMMIT"] * 6 + ["ROLLBACK"]))

    def request_snapshot(self):
        table = self.chance.choice(self.workload.names())
        if self.job.daemon.running():
            # The source refuses a table that it has not noticed yet, and any request while it reconnects.
            status = self.job.daemon.http_post("/api/v1/connectors/capture/actions/snapshot", f'{{"table": "public.{table}"}}')[0]
            self.note(f"snapshot of {table}: {status}")

    def kill(self):
        self.note("kill -9 and start")
        self.job.crash()

    def cut(self):
        self.note("cut a pipeline to each server")
        self.job.network.plan_cuts(among=20)

    def stop_or_start(self):
        if self.job.daemon.running():
            self.note("kill -9")
            self.job.daemon.kill()
        else:
            self.note("start")
            self.job.start()

    def catch_up(self):
        if not self.job.daemon.running():
            self.stop_or_start()
        self.note("compare")
        self.wait_until_equal_or_held()  # also in mid-run, because a later snapshot would hide a difference

    def play(self, steps):
        self.workload.create_schema()
        self.job.use_unreliable_network(self.chance).start()
        self.job.wait(lambda: self.job.act("position"), "the source to start")
        if self.chance.random() < 0.7:
            self.catch_up()
        weights = {self.workload.change: 25, self.changes: 20, self.workload.migrate: 22, self.migrations: 8, self.request_snapshot: 6,
                   self.kill: 4, self.cut: 8, self.stop_or_start: 4, self.catch_up: 8}
        for step in self.chance.choices(list(weights), list(weights.values()), k=steps):
            step()
        self.catch_up()
        self.job.network.cancel_cuts()

    def wait_until_equal_or_held(self):
        """Returns the complaints about the tables that differ. The source notices a migration of an idle table only after a while."""
        job, names = self.job, self.workload.names()

        def verdicts():
            job.settle()
            found = {name: job.held(name) for name in names if job.differences(name)}
            return all(found.values()) and [found]

        return job.wait(verdicts, "each table to be equal or held", lambda: f"SILENT DIFFERENCE\n{job.differences(*names)}")[0]

    def cure(self):
        """Follows the hints until every table is equal. Returns the tables that were held, with the code of their complaint."""
        held = self.wait_until_equal_or_held()
        for name, complaint in held.items():
            self.note(f"{name} is held: {complaint}")
            self.job.follow(complaint)
        self.job.arrives(*self.workload.names())
        return {name: complaint.code for name, complaint in held.items()}

    def check(self):
        names, held = self.workload.names(), self.cure()
        # One more change of each table shows that it still streams, and that the sink has its present key.
        for table in map(self.workload.describe, names):
            self.workload.insert(table)
            self.workload.update(table)
        held |= self.cure()
        self.job.no_dead_letters()
        return collections.Counter(["equal"] * (len(names) - len(held)) + ["named"] * len(held) + [f"named with {code}" for code in held.values()])


def run_seed(seed):
    """Returns the counts and, after a failure, its report. `server` and `arguments` are inherited from the parent process."""
    chance = random.Random(seed)
    with MirrorJob(arguments.build, server, whole_transactions=chance.random() < 0.5) as job:
        run = Run(job, chance)
        try:
            run.play(arguments.steps)
            return run.check(), ""
        except Exception:
            history = "\n".join(run.workload.history)
            return collections.Counter(["failed seeds"]), f"seed {seed}:\n{history}\n{traceback.format_exc()}seed {seed} FAILED\n"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory with bin/ and plugins/")
    parser.add_argument("--seed", type=int, default=default_seed(), help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="number of consecutive seeds")
    parser.add_argument("--jobs", type=int, default=1, help="number of seeds that run at a time")
    parser.add_argument("--steps", type=int, default=40, help="transactions, kills and requests per seed")
    arguments = parser.parse_args()
    print(f"seeds {arguments.seed} to {arguments.seed + arguments.seeds - 1} on PostgreSQL {VERSION}", flush=True)
    totals = collections.Counter(equal=0, named=0)
    slots = str(10 * arguments.jobs)
    with Postgres(max_replication_slots=slots, max_wal_senders=slots, max_connections=str(30 + 20 * arguments.jobs), autovacuum="off",
                  shared_buffers="32MB") as server, multiprocessing.get_context("fork").Pool(arguments.jobs) as pool:
        for counts, failure in pool.imap_unordered(run_seed, range(arguments.seed, arguments.seed + arguments.seeds)):
            totals.update(counts)
            print(failure, end="", flush=True)
    print("tables: " + ", ".join(f"{count} {what}" for what, count in totals.items()))
    sys.exit(1 if totals["failed seeds"] else 0)
