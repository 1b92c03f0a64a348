# SPDX-License-Identifier: Apache-2.0
"""Measures whether a mirror's cost follows the changes, and not the size of the database.

  commit   the daemon's log bytes and CPU time per one-row commit, at few and many tables, from PostgreSQL and from MySQL
  keyless  the time of one UPDATE of all rows of a table without a key, at N and 10 N rows, into PostgreSQL and into MySQL

Needs /usr/bin/python3.
"""
import argparse
import contextlib
import itertools
import os
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.servers.postgres.database import Database
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

CASES = ("commit", "keyless")
FEW_TABLES = 10
COMMIT_AIM, KEYLESS_AIM = 2, 15
TIMEOUT_S = 600
MARK = "CREATE TABLE mark (id int PRIMARY KEY, n int); INSERT INTO mark VALUES (1, 0)"
NUMBERS = itertools.count()


@dataclass
class End:
    """A new database at one end of a mirror."""
    kind: str
    settings: dict[str, Any]
    sql: Callable[[str], Any]


def postgres_end(server: Postgres) -> End:
    database = Database(server, f"cost_{next(NUMBERS)}").create()
    return End("postgres", {"connection": database.uri()}, database)


def mysql_end(server: MysqlServer) -> End:
    name = f"cost_{next(NUMBERS)}"
    server.sql(f"CREATE DATABASE {name}")
    cursor = server.connect(name).cursor()

    def run(script: str) -> list[Any]:
        for statement in script.split(";"):
            cursor.execute(statement)
        return list(cursor.fetchall())
    return End("mysql", server.login(name), run)


@contextlib.contextmanager
def mirror(build: Path, source: End, target: End, tables: int) -> Iterator[Daemon]:
    """Runs a mirror with one topic, as `sluice init` writes it, from the end of its snapshots."""
    slot: dict[str, Any] = {"slot": f"cost_{next(NUMBERS)}", "tables": ["public.*"]} if source.kind == "postgres" else {}
    files = {"capture": connector_file("capture", f"{source.kind}_cdc_source", 'topic = "capture"', whole_transactions=True,
                                       **source.settings, **slot),
             "mirror": connector_file("mirror", f"{target.kind}_sink", 'topic = "capture"', mode="cdc", create_tables=True, **target.settings)}
    with Daemon(build, files) as daemon:
        daemon.start()
        wait_for(lambda: all([table["state"] for table in daemon.status(key)["tables"]] == ["streaming"] * tables for key in files),
                 "the snapshots", TIMEOUT_S, interval=0.5)
        commit(source, target)
        yield daemon


def commit(source: End, target: End, statement: str = "") -> None:
    """Returns when the target has the transaction."""
    number = next(NUMBERS)
    update = f"UPDATE mark SET n = {number}"
    source.sql(f"BEGIN; {statement}; {update}; COMMIT" if statement else update)
    wait_for(lambda: list(target.sql("SELECT n FROM mark")) == [(number,)], "the commit", TIMEOUT_S, interval=0.001)


def cpu_seconds(daemon: Daemon) -> float:
    assert daemon.process
    fields = Path(f"/proc/{daemon.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def log_bytes(daemon: Daemon) -> int:
    return sum(int(partition["size_bytes"]) for topic in daemon.get("topics")["topics"] for partition in topic["partitions"])


def commit_cost(options: argparse.Namespace, source: End, target: End, tables: int) -> tuple[float, float]:
    """Returns the bytes and the microseconds of CPU time per commit."""
    source.sql(MARK)
    for number in range(1, tables):
        source.sql(f"CREATE TABLE quiet_{number} (id int PRIMARY KEY, v varchar(20)); INSERT INTO quiet_{number} VALUES (1, 'a')")
    with mirror(options.build, source, target, tables) as daemon:
        stored, spent, commits = log_bytes(daemon), cpu_seconds(daemon), 0
        end = time.monotonic() + options.seconds
        while time.monotonic() < end:
            commit(source, target)
            commits += 1
        spent = cpu_seconds(daemon) - spent
        return (log_bytes(daemon) - stored) / commits, spent * 1e6 / commits


def keyless_seconds(options: argparse.Namespace, source: End, target: End, rows: int) -> float:
    source.sql(f"{MARK}; CREATE TABLE t (n int, v varchar(20)); ALTER TABLE t REPLICA IDENTITY FULL;"
               f"INSERT INTO t SELECT generate_series(1, {rows}), 'a'")
    with mirror(options.build, source, target, 2):
        start = time.monotonic()
        commit(source, target, "UPDATE t SET v = 'b'")
        seconds = time.monotonic() - start
        if list(target.sql("SELECT v, count(*), count(DISTINCT n) FROM t GROUP BY v")) != [("b", rows, rows)]:
            raise SystemExit(f"the table in {target.kind} differs from the source")
        return seconds


def report(case: str, small: float, large: float, unit: str, aim: float) -> None:
    ratio = large / small
    print(f"| {case} | {small:,.0f} {unit} | {large:,.0f} {unit} | {ratio:.2f} | at most {aim}: {'met' if ratio <= aim else 'missed'} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--case", choices=CASES, action="append", help="run only this case; may be repeated")
    parser.add_argument("--tables", type=int, default=1000, help=f"tables in the large database; the small one has {FEW_TABLES}")
    parser.add_argument("--seconds", type=float, default=10, help="time for the commits; the default includes one check of the catalog")
    parser.add_argument("--rows", type=int, default=5000, help="N")
    options = parser.parse_args()
    if min(options.tables, options.seconds, options.rows) <= 0:
        parser.error("the numbers must be positive")

    with Postgres(autovacuum="off") as postgres, contextlib.ExitStack() as stack:
        mysql = MysqlServer.launch(stack.callback, "8.4", ["--sync-binlog=0"])
        ends = {"PostgreSQL": lambda: postgres_end(postgres), "MySQL": lambda: mysql_end(mysql)}
        print("| Case | Small | Large | Ratio | Aim |\n|---|---|---|---|---|")
        for name, end in ends.items() if "commit" in (options.case or CASES) else ():
            few, many = (commit_cost(options, end(), postgres_end(postgres), tables) for tables in (FEW_TABLES, options.tables))
            sizes = f"{FEW_TABLES} and {options.tables:,} tables"
            report(f"Log bytes per commit from {name}, {sizes}", few[0], many[0], "B", COMMIT_AIM)
            report(f"CPU time per commit from {name}, {sizes}", few[1], many[1], "µs", COMMIT_AIM)
        for name, end in ends.items() if "keyless" in (options.case or CASES) else ():
            small, large = (keyless_seconds(options, postgres_end(postgres), end(), rows) for rows in (options.rows, 10 * options.rows))
            report(f"Keyless update into {name}, {options.rows:,} and {10 * options.rows:,} rows", small * 1000, large * 1000, "ms", KEYLESS_AIM)


if __name__ == "__main__":
    main()
