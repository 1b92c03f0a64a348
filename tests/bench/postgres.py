# SPDX-License-Identifier: Apache-2.0
"""Measures the PostgreSQL connectors against pg_recvlogical, Debezium's embedded engine and psql's \\copy.

Every reader decodes the same WAL from its own slot. Sluice writes JSON to its log with fsync, pg_recvlogical writes raw pgoutput to a
file, and Debezium builds JSON and discards it. Debezium is timed from its first event; the others include start-up.

To include Debezium:
  mvn -f tests/bench/debezium/pom.xml validate dependency:copy-dependencies -DoutputDirectory="$PWD/build/debezium"
"""
import argparse
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.toolchains import JAVA

ROOT = Path(__file__).resolve().parents[2]
COLUMNS = "(id bigint PRIMARY KEY, account int, amount numeric(12, 2), at timestamptz, note text)"
TIMEOUT_S = 1800


def insert(first: int, last: int) -> str:
    return f"INSERT INTO events SELECT n, n % 1000, n / 100.0, now(), repeat(md5(n::text), 2) FROM generate_series({first}, {last}) n;"


def timed(action: Callable[[], object]) -> float:
    start = time.monotonic()
    action()
    return time.monotonic() - start


class Benchmark:
    def __init__(self, server: Postgres, build: Path, batch: int | None) -> None:
        self.server, self.build = server, build
        self.batching = f"batching.max_records = {batch}" if batch else ""
        self.sql(f"CREATE TABLE events {COLUMNS}; CREATE PUBLICATION p FOR TABLE events")

    def sql(self, script: str) -> str:
        return self.server.sql("postgres", script)

    def record(self, slots: list[str], script: str) -> str:
        """Runs the script behind new slots. Returns an LSN inside its last commit record."""
        self.sql("".join(f"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput');" for slot in slots))
        end = self.sql(script + "SELECT pg_current_wal_flush_lsn() - 1")
        self.sql("CHECKPOINT")
        return end

    def run_until(self, sluice: Daemon, condition: str) -> None:
        """Waits inside the server, because repeated psql calls would take CPU from the measurement."""
        sluice.spawn()
        self.sql(f"SET statement_timeout = '{TIMEOUT_S}s';"
                 f"DO $$ BEGIN WHILE ({condition}) IS NOT TRUE LOOP PERFORM pg_sleep(0.01); COMMIT; END LOOP; END $$")

    def capture(self, slot: str, end: str) -> tuple[float, float]:
        """Seconds until the slot is confirmed up to `end`, and the daemon's peak RSS in MiB."""
        source = connector_file("capture", "postgres_cdc_source", 'topic = "capture"', self.batching, slot=slot, publication="p",
                                connection=self.server.uri("postgres"), snapshot=False, idle_interval="200ms")
        with Daemon(self.build, {"capture": source}) as sluice:
            confirmed = f"SELECT confirmed_flush_lsn > '{end}' FROM pg_replication_slots WHERE slot_name = '{slot}'"
            seconds = timed(lambda: self.run_until(sluice, confirmed))
            assert sluice.process
            status = Path(f"/proc/{sluice.process.pid}/status").read_text()
            return seconds, int(status.split("VmHWM:")[1].split()[0]) / 1024

    def recvlogical(self, end: str) -> float:
        return timed(lambda: self.server.run("pg_recvlogical", "-d", "postgres", "-S", "recvlogical", "--start", "--no-loop", "-E", end,
                                             "-o", "proto_version=1", "-o", "publication_names=p", "-f", f"{self.server.directory}/raw"))

    def debezium(self, jars: Path, rows: int) -> float:
        properties = f"""name=peer topic.prefix=peer connector.class=io.debezium.connector.postgresql.PostgresConnector
            offset.storage.file.filename={self.server.directory}/offsets database.hostname=127.0.0.1 database.user=postgres
            database.port={self.server.env["PGPORT"]} database.dbname=postgres plugin.name=pgoutput slot.name=debezium publication.name=p
            snapshot.mode=no_data converter.schemas.enable=false poll.interval.ms=10 max.batch.size=5000
            max.queue.size=20000""".split()
        command = [JAVA, "-cp", f"{jars}/*", str(ROOT / "tests/bench/debezium/CountChanges.java"), str(rows), *properties]
        return float(subprocess.check_output(command, env=self.server.env, timeout=TIMEOUT_S).split()[-1])

    def copy(self) -> float:
        path = self.server.directory / "rows.tsv"
        self.sql(f"\\copy events TO '{path}'\nCREATE TABLE copied {COLUMNS}; CHECKPOINT")
        return timed(lambda: self.sql(f"\\copy copied FROM '{path}'"))

    def sink(self, rows: int) -> float:
        uri = self.server.uri("postgres")

        def loader(table: str) -> dict[str, str]:
            self.sql(f"CREATE TABLE {table} {COLUMNS}; CHECKPOINT")
            return {"sink": connector_file(table, "postgres_sink", 'topic = "rows"', self.batching, connection=uri, table=table)}

        source = connector_file("poll", "postgres_source", 'topic = "rows"', connection=uri, table="events", cursor_columns=["id"])
        with Daemon(self.build, {"poll": source} | loader("warm_up")) as sluice:
            self.run_until(sluice, f"SELECT true FROM warm_up WHERE id = {rows}")  # fills the topic
            sluice.stop()
            sluice.deploy_all(loader("loaded"))
            seconds = timed(lambda: self.run_until(sluice, f"SELECT true FROM loaded WHERE id = {rows}"))
        if self.server.digest("postgres", "loaded") != self.server.digest("postgres", "events"):
            raise RuntimeError("the sink's table differs from the source table")
        return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--debezium", type=Path, default=ROOT / "build/debezium", help="directory of Debezium's jars")
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows per throughput run, 1000 per transaction")
    parser.add_argument("--transaction-rows", type=int, default=5_000_000, help="rows in the memory run's single transaction")
    parser.add_argument("--batch", type=int, help="overrides Sluice's batching.max_records")
    options = parser.parse_args()
    rows = options.rows

    def compare(name: str, ours: float, peer: float, aim: float) -> None:
        print(f"| {name} | {rows / ours:,.0f} rows/s | {rows / peer:,.0f} rows/s | {peer / ours:.2f} | at least {aim}: "
              f"{'met' if peer / ours >= aim else 'missed'} |", flush=True)

    with Postgres(fsync="on", autovacuum="off", max_wal_size="8GB") as server:
        bench = Benchmark(server, options.build, options.batch)
        end = bench.record(["sluice", "recvlogical", "debezium"], "".join(insert(n + 1, min(n + 1000, rows)) for n in range(0, rows, 1000)))
        print("| Measurement | Sluice | Peer | Ratio | Aim |\n|---|---|---|---|---|")
        seconds, _ = bench.capture("sluice", end)
        compare("CDC against pg_recvlogical", seconds, bench.recvlogical(end), 0.5)
        if any(options.debezium.glob("*.jar")):
            compare("CDC against Debezium", seconds, bench.debezium(options.debezium, rows), 3)
        else:
            print("| CDC against Debezium | | not installed, see --help | | |")
        compare("Inserts against \\copy", bench.sink(rows), bench.copy(), 0.5)
        _, peak = bench.capture("large", bench.record(["large"], insert(rows + 1, rows + options.transaction_rows)))
        print(f"| Peak RSS, one transaction of {options.transaction_rows:,} rows | {peak:.0f} MiB | | | under 150 MiB: "
              f"{'met' if peak < 150 else 'missed'} |")


if __name__ == "__main__":
    main()
