# SPDX-License-Identifier: Apache-2.0
"""Measures a change source with both envelopes: its rate against Debezium's embedded engine, or its memory through one large transaction.

Each reader first stores a position. The changes are then written while no reader runs, and each reader drains that backlog alone.
Both programs have their default settings. Sluice writes the events to its log with fsync, and Debezium converts them to JSON and discards
them. Both clocks start after the first fifth of the events, which leaves out start-up and the JVM's warm-up.
Against Sluice's own envelope, Debezium writes no schemas.

Needs /usr/bin/python3, tests/servers/debezium/install.sh and tests/servers/mysql_cdc/install.sh.
"""
import argparse
import contextlib
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from tests.bench.job_runs import Running
from tests.servers.debezium.databases import MysqlDatabase, PostgresDatabase
from tests.servers.debezium.engine import PREFIX, Engine
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.mysql_server import CACHE
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

Database = MysqlDatabase | PostgresDatabase
ENVELOPES = ("sluice", "debezium")
RATE_AIM = 4
MEMORY_AIM_MIB = 150
TIMEOUT_S = 1800
LAST_NOTE = "the last change"


@dataclass
class Result:
    events: int
    seconds: float
    cpu_seconds: float
    peak_mib: float = 0

    @property
    def rate(self) -> float:
        return self.events / self.seconds

    def __str__(self) -> str:
        return f"{self.rate:,.0f} events/s, {self.cpu_seconds / self.events * 1e6:.1f} µs of CPU each"


def create_database(kind: str) -> Database:
    script = ("CREATE TABLE events (id bigint PRIMARY KEY, account int, amount decimal(12, 2), created "
              f"{'timestamp(6)' if kind == 'mysql' else 'timestamptz'}, note varchar(100));"
              f"CREATE TABLE numbers (n int PRIMARY KEY); INSERT INTO numbers VALUES {','.join(f'({n})' for n in range(1000))}")
    if kind == "postgres":
        return PostgresDatabase(script)
    return MysqlDatabase(f"SET GLOBAL innodb_redo_log_capacity = 2147483648, GLOBAL innodb_buffer_pool_size = 1073741824; {script}")


def insert(ids: str) -> str:
    """`ids` is a query with the column n."""
    return (f"INSERT INTO events SELECT n, n % 1000, n / 100.0, current_timestamp(6), repeat(md5(concat(n, '')), 2) FROM ({ids}) ids "
            "ORDER BY n;")


def note(row: int, text: str) -> str:
    return f"INSERT INTO events (id, note) VALUES ({row}, '{text}');"


def write_backlog(database: Database, changes: int) -> int:
    """Transactions of 100 rows: 60 % inserts, 30 % updates and 10 % deletes. Returns the number of events, with tombstones."""
    script = []
    for first in range(0, changes // 1000 * 600, 600):
        script += [insert(f"SELECT n + {first + step} AS n FROM numbers WHERE n < 100") for step in range(0, 600, 100)]
        script += [f"UPDATE events SET amount = amount + 1 WHERE id BETWEEN {first + step} AND {first + step + 99};" for step in (0, 100, 200)]
        script.append(f"DELETE FROM events WHERE id BETWEEN {first + 300} AND {first + 399};")
    database.sql("\n".join(script) + note(-1, LAST_NOTE))
    return changes // 1000 * 1100 + 1


def write_transaction(database: Database, rows: int) -> int:
    """Returns the number of events."""
    millions = " UNION ALL ".join(f"SELECT {n} AS n" for n in range(0, rows, 1_000_000))
    thousands = f"SELECT m.n + t.n * 1000 AS n FROM ({millions}) m, numbers t WHERE m.n + t.n * 1000 < {rows // 1000 * 1000}"
    database.sql(insert(f"SELECT t.n + u.n AS n FROM ({thousands}) t, numbers u") + note(-1, LAST_NOTE))
    return rows // 1000 * 1000 + 1


def settle(database: Database) -> None:
    """Writes the server's dirty pages, so that the first reader does not compete with that."""
    database.sql("CHECKPOINT" if isinstance(database, PostgresDatabase) else "FLUSH TABLES events FOR EXPORT; UNLOCK TABLES")


class SluiceReader(Daemon):
    def __init__(self, build: Path, database: Database, envelope: str) -> None:
        settings = database.settings() | ({"envelope": envelope, "topic_prefix": PREFIX} if envelope == "debezium" else {})
        super().__init__(build, {"capture": connector_file("capture", database.plugin, 'topic = "capture"', **settings)})
        self.topic = "db/" + database.topic("events").removeprefix("" if envelope == "debezium" else f"{PREFIX}.")
        self.first = 0

    def end(self) -> int:
        return int(self.get(f"topics/{self.topic}")["partitions"][0]["next_offset"])

    def store_position(self) -> None:
        self.start()
        wait_for(lambda: [table["state"] for table in self.status("capture")["tables"]] == ["streaming"] * 2, "the snapshots")
        self.first = self.end()
        if self.stop() != 0:
            raise SystemExit(self.log())

    def drain(self, events: int) -> Result:
        self.start()
        assert self.process
        warm_up = wait_for(lambda: (count := self.end() - self.first) >= events // 5 and count, "the first fifth", TIMEOUT_S)
        if warm_up > events // 2:
            raise SystemExit(f"{events} events are too few to measure")
        job = Running(self.process, time.monotonic())
        cpu_before = job.cpu_seconds()
        wait_for(lambda: self.end() >= self.first + events, f"{events} events", TIMEOUT_S)
        result = Result(events - warm_up, time.monotonic() - job.started, job.cpu_seconds() - cpu_before, job.counter("status", "VmHWM") / 1024)
        last = self.command("consume", self.topic, "--offset", str(self.first + events - 1))
        if len(last.splitlines()) != 1 or LAST_NOTE not in last:
            raise SystemExit(f"Sluice did not write exactly {events} events; they end with {last[:2000]}")
        self.stop()
        return result


def debezium_properties(database: Database, envelope: str, directory: Path) -> dict[str, str]:
    connection: dict[str, str] = database.properties()
    return connection | {
        "name": envelope, "topic.prefix": PREFIX, "converter.schemas.enable": str(envelope == "debezium").lower(),
        "offset.storage.file.filename": f"{directory}/{envelope}.offsets",
        "schema.history.internal": "io.debezium.storage.file.history.FileSchemaHistory",
        "schema.history.internal.file.filename": f"{directory}/{envelope}.history"}


def store_debezium_positions(database: Database, connectors: dict[str, dict[str, str]]) -> None:
    """The last event is a change, so that the stored positions are past the snapshot."""
    with Engine(connectors) as engine:
        for name in connectors:
            engine.wait_for(name, database.topic("events"), 1)
        database.sql(note(-3, "after the snapshot"))
        for name in connectors:
            engine.wait_for(name, database.topic("events"), 2)
        engine.stop()


def drain_with_debezium(properties: dict[str, str], events: int) -> Result:
    warm_up = events // 5
    command = [JAVA, f"-Dwarm.up={warm_up}", "-cp", f"{CACHE}/debezium/*", str(Path(__file__).parent / "debezium/CountChanges.java"),
               str(events), *(f"{name}={value}" for name, value in properties.items())]
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    if done.returncode != 0:
        raise SystemExit(f"Debezium failed: {done.stderr[-4000:]}")
    *_, last, times = done.stdout.splitlines()
    if LAST_NOTE not in last or last.startswith('{"schema"') != (properties["converter.schemas.enable"] == "true"):
        raise SystemExit(f"Debezium's event {events} is not the last change in the requested format: {last}")
    cpu_seconds, seconds = map(float, times.split())
    return Result(events - warm_up, seconds, cpu_seconds)


def compare_rates(database: Database, readers: dict[str, SluiceReader], changes: int) -> None:
    with tempfile.TemporaryDirectory(prefix="sluice-bench-") as directory:
        peers = {envelope: debezium_properties(database, envelope, Path(directory)) for envelope in readers}
        store_debezium_positions(database, peers)
        for reader in readers.values():
            reader.store_position()
        events = write_backlog(database, changes)
        settle(database)
        print("| Envelope | Sluice | Peak memory | Debezium | Ratio | Aim |\n|---|---|---|---|---|---|")
        for envelope, reader in readers.items():
            ours, peer = reader.drain(events), drain_with_debezium(peers[envelope], events)
            ratio = ours.rate / peer.rate
            print(f"| `{envelope}` | {ours} | {ours.peak_mib:.0f} MiB | {peer} | {ratio:.2f} | "
                  f"at least {RATE_AIM}: {'met' if ratio >= RATE_AIM else 'missed'} |", flush=True)


def measure_memory(database: Database, readers: dict[str, SluiceReader], rows: int) -> None:
    for reader in readers.values():
        reader.store_position()
    events = write_transaction(database, rows)
    settle(database)
    print(f"| Envelope | One transaction of {events - 1:,} rows | Peak memory | Aim |\n|---|---|---|---|")
    for envelope, reader in readers.items():
        result = reader.drain(events)
        print(f"| `{envelope}` | {result} | {result.peak_mib:.0f} MiB | "
              f"under {MEMORY_AIM_MIB} MiB: {'met' if result.peak_mib < MEMORY_AIM_MIB else 'missed'} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("database", choices=("mysql", "postgres"))
    parser.add_argument("mode", choices=("rate", "memory"))
    parser.add_argument("--changes", type=int, default=1_000_000, help="changed rows in the backlog of `rate`")
    parser.add_argument("--rows", type=int, default=5_000_000, help="rows in the transaction of `memory`")
    parser.add_argument("--envelope", choices=ENVELOPES, help="measure only this envelope")
    options = parser.parse_args()
    if min(options.changes, options.rows) < 1000:
        parser.error("--changes and --rows must be at least 1000")

    database = create_database(options.database)
    database.sql(note(-2, "in the snapshot"))
    with contextlib.ExitStack() as stack:
        readers = {envelope: stack.enter_context(SluiceReader(options.build, database, envelope))
                   for envelope in ENVELOPES if options.envelope in (None, envelope)}
        if options.mode == "rate":
            compare_rates(database, readers, options.changes)
        else:
            measure_memory(database, readers, options.rows)


if __name__ == "__main__":
    main()
