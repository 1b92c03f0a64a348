# SPDX-License-Identifier: Apache-2.0
"""Measures a PostgreSQL-to-PostgreSQL mirror of pgbench's tables against PostgreSQL's own logical replication.

Both copy from one server into empty tables on another, with their default settings. They take turns, and each runs alone.
After every turn the target must equal the source. The cases:

  backlog  pgbench's own transactions, written while neither side runs
  random   a backlog of transactions that each update four uniformly random accounts
  delay    the time from the end of one commit until the target shows it, after a pause

Needs /usr/bin/python3.
"""
import argparse
import contextlib
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.bench.postgres import TIMEOUT_S, timed
from tests.bench.verify import AIM_MIB, ROWS_PER_SCALE, peak_mib
from tests.servers.postgres.database import Database
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_mirror import TABLES
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

CASES = ("backlog", "random", "delay")
KEYS = {"pgbench_accounts": "aid", "pgbench_branches": "bid", "pgbench_tellers": "tid"}
CHANGES_PER_TRANSACTION = 4
RANDOM_UPDATE = "\\set aid random(1, 100000 * :scale)\nUPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = :aid;\n"
RANDOM_TRANSACTION = f"BEGIN;\n{RANDOM_UPDATE * CHANGES_PER_TRANSACTION}END;\n"
PAUSE_S = 0.1
INIT_SETTINGS: dict[str, Any] = {"mirror_protocol": 3, "large_events": "split", "whole_transactions": True}
SERVER = {"fsync": "on", "autovacuum": "off", "max_wal_size": "8GB"}


class Side:
    """One way to mirror the database `shop`. It writes the database `name` of the target server."""

    name = ""

    def __init__(self, source: Database, server: Postgres) -> None:
        self.source, self.server = source, server
        self.target = Database(server, self.name)

    def create(self) -> None:
        self.target.create()
        self.create_tables()

    def create_tables(self) -> None:
        self.server.run("pgbench", "-iq", "-I", "dtp", self.name)

    def drop(self) -> None:
        self.target.drop()
        self.source(f"SELECT pg_drop_replication_slot('{self.name}')")

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        wait_for(lambda: not self.source.value(f"SELECT active FROM pg_replication_slots WHERE slot_name = '{self.name}'"), "a free slot")

    def run_until(self, rows: list[str]) -> float:
        """Starts the mirror, and returns the seconds until the target has these rows. The server polls, which takes little CPU."""
        for database in (self.source, self.target):
            database("CHECKPOINT")
        loops = "".join(f"WHILE NOT EXISTS (SELECT FROM {row}) LOOP COMMIT; PERFORM pg_sleep(0.01); END LOOP; COMMIT;" for row in rows)
        start = time.monotonic()
        self.start()
        self.target(f"SET statement_timeout = '{TIMEOUT_S}s'", f"DO $$ BEGIN {loops} END $$")
        return time.monotonic() - start


class Subscription(Side):
    name = "subscription"

    def create(self) -> None:
        super().create()
        self.target(f"CREATE SUBSCRIPTION {self.name} CONNECTION '{self.source.uri()}' PUBLICATION everything WITH (enabled = false)")

    def drop(self) -> None:
        self.target(f"ALTER SUBSCRIPTION {self.name} SET (slot_name = NONE)", f"DROP SUBSCRIPTION {self.name}")
        super().drop()

    def start(self) -> None:
        self.target(f"ALTER SUBSCRIPTION {self.name} ENABLE")

    def stop(self) -> None:
        wait_for(lambda: self.target.value("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"), "the end of the first copy")
        self.target(f"ALTER SUBSCRIPTION {self.name} DISABLE")
        super().stop()


class Sluice(Side):
    name = "sluice"

    def __init__(self, source: Database, server: Postgres, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        super().__init__(source, server)
        self.build, self.one_topic, self.stack = options.build, not options.topic_per_table, stack
        self.peak_mib = 0.0

    def create(self) -> None:
        super().create()
        topics = '\n[[streams]]\nstream = "db"\n'.join(f'topic = "public.{table}"' for table in TABLES)
        settings = INIT_SETTINGS if self.one_topic else {}
        self.daemon = self.stack.enter_context(Daemon(self.build, {
            "capture": connector_file("capture", "postgres_cdc_source", 'topic = "capture"', connection=self.source.uri(), slot=self.name,
                                      publication="everything", **settings),
            "mirror": connector_file("mirror", "postgres_sink", 'topic = "capture"' if self.one_topic else topics,
                                     connection=self.target.uri(), mode="cdc")}))

    def start(self) -> None:
        self.daemon.spawn()

    def stop(self) -> None:
        assert self.daemon.process
        wait_for(lambda: {table["state"] for table in self.daemon.status("capture")["tables"]} == {"streaming"}, "the end of the first copy")
        self.peak_mib = max(self.peak_mib, peak_mib(self.daemon.process.pid))
        if self.daemon.stop() != 0:
            raise SystemExit(self.daemon.log())
        super().stop()


class Benchmark:
    """Each case is a method that runs one round and returns the seconds of each side."""

    def __init__(self, source: Database, sides: list[Side], options: argparse.Namespace) -> None:
        self.source, self.sides, self.options = source, sides, options
        self.scale = options.rows // ROWS_PER_SCALE
        self.marks = 0
        source.server.run("pgbench", "-iq", "-s", str(self.scale), source.name)
        source("ALTER TABLE pgbench_history REPLICA IDENTITY FULL", f"CREATE PUBLICATION everything FOR TABLE {', '.join(TABLES)}")

    def take_turns(self, measure: Callable[[Side], float]) -> dict[str, float]:
        self.sides.reverse()
        seconds = {}
        for side in self.sides:
            seconds[side.name] = measure(side)
            side.stop()
        return seconds

    def check_equal(self) -> None:
        for table in TABLES:
            expected = self.source.server.digest(self.source.name, table)
            for side in self.sides:
                if side.server.digest(side.name, table) != expected:
                    raise SystemExit(f"{table} in the database {side.name} differs from the source")

    def mark(self) -> list[str]:
        """Changes every table in one transaction, and returns the rows that show it."""
        self.marks += 1
        self.source("".join(f"UPDATE {table} SET filler = '{self.marks}' WHERE {key} = 1;" for table, key in KEYS.items())
                    + f"INSERT INTO pgbench_history (filler) VALUES ('{self.marks}')")
        return [*(f"{table} WHERE {key} = 1 AND filler = '{self.marks}'" for table, key in KEYS.items()),
                f"pgbench_history WHERE filler = '{self.marks}'"]

    def copy(self) -> None:
        last_rows = [f"pgbench_accounts WHERE aid = {self.options.rows}", f"pgbench_branches WHERE bid = {self.scale}",
                     f"pgbench_tellers WHERE tid = {self.scale * 10}"]
        for side in self.sides:
            side.create()
        self.take_turns(lambda side: side.run_until(last_rows))

    def backlog(self, *script: str) -> dict[str, float]:
        self.source.server.run("pgbench", "-n", "-M", "prepared", "-s", str(self.scale), "-t", str(self.options.transactions), *script,
                               f"dbname={self.source.name} options=-csynchronous_commit=off", stdin=RANDOM_TRANSACTION)
        rows = self.mark()
        return self.take_turns(lambda side: side.run_until(rows))

    def random(self) -> dict[str, float]:
        return self.backlog("-f", "-")

    def delay(self) -> dict[str, float]:
        def median_delay(side: Side) -> float:
            side.run_until(self.mark())
            time.sleep(1)  # the first commit must not be part of a backlog
            return statistics.median(self.one_delay(side) for _ in range(self.options.commits))

        seconds = self.take_turns(median_delay)
        rows = self.mark()
        for side in self.sides:
            side.run_until(rows)
            side.stop()
        return seconds

    def one_delay(self, side: Side) -> float:
        time.sleep(PAUSE_S)
        balance = self.source.value("UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = 2 RETURNING abalance")
        query = f"SELECT abalance = {balance} FROM pgbench_accounts WHERE aid = 2"
        return timed(lambda: wait_for(lambda: side.target.value(query), "the commit", interval=0.0001))

    def run(self, case: str) -> dict[str, float]:
        """The median of the rounds."""
        rounds = []
        for _ in range(self.options.rounds):
            rounds.append(getattr(self, case)())
            self.check_equal()
            print(case, *(f"{name} {seconds:.4f} s" for name, seconds in sorted(rounds[-1].items())), sep=", ", file=sys.stderr)
        return {side.name: statistics.median(seconds[side.name] for seconds in rounds) for side in self.sides}


def report(case: str, seconds: dict[str, float], options: argparse.Namespace) -> None:
    def figure(name: str) -> str:
        if name not in seconds:
            return ""
        if case == "delay":
            return f"{seconds[name] * 1000:.2f} ms"
        return f"{options.transactions * CHANGES_PER_TRANSACTION / seconds[name]:,.0f} changes/s"

    ratio = aim = ""
    if Subscription.name in seconds:
        speed = seconds[Subscription.name] / seconds[Sluice.name]
        ratio = f"{1 / speed if case == 'delay' else speed:.2f}"
        aims = {"backlog": ("at least 1.5", 1.5), "delay": ("at most 10", 0.1)}
        if case in aims:
            aim = f"{aims[case][0]}: {'met' if speed >= aims[case][1] else 'missed'}"
    print(f"| {case} | {figure(Sluice.name)} | {figure(Subscription.name)} | {ratio} | {aim} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--case", choices=CASES, action="append", help="run only this case; may be repeated")
    parser.add_argument("--rows", type=int, default=2_000_000, help=f"rows in pgbench_accounts, a multiple of {ROWS_PER_SCALE}")
    parser.add_argument("--transactions", type=int, default=60_000, help="transactions in each backlog")
    parser.add_argument("--commits", type=int, default=40, help="commits in each round of `delay`")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--topic-per-table", action="store_true", help="instead of one topic with whole_transactions, as `sluice init` writes it")
    parser.add_argument("--alone", action="store_true", help="leave out the subscription, to measure memory or to profile")
    options = parser.parse_args()
    if min(options.rows, options.transactions, options.commits, options.rounds) <= 0 or options.rows % ROWS_PER_SCALE:
        parser.error(f"the numbers must be positive, and --rows a multiple of {ROWS_PER_SCALE}")

    # By default a server starts a subscription's workers only every five seconds, which would count against it.
    with (Postgres(**SERVER) as origin, Postgres(**SERVER, wal_level="replica", wal_retrieve_retry_interval="50ms") as destination,
          contextlib.ExitStack() as stack):
        source = Database(origin, "shop").create()
        sluice = Sluice(source, destination, options, stack)
        benchmark = Benchmark(source, [sluice] if options.alone else [sluice, Subscription(source, destination)], options)
        benchmark.copy()
        print("| Case | Sluice | Subscription | Ratio | Aim |\n|---|---|---|---|---|")
        for case in CASES:
            if case in (options.case or CASES):
                report(case, benchmark.run(case), options)
        print(f"| peak memory | {sluice.peak_mib:.0f} MiB | | | under {AIM_MIB} MiB: {'met' if sluice.peak_mib < AIM_MIB else 'missed'} |")


if __name__ == "__main__":
    main()
