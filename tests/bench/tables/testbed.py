# SPDX-License-Identifier: Apache-2.0
"""The servers and inputs that the jobs share. Each is created when the first job needs it."""
import argparse
import contextlib
import os
import subprocess
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any

from tests.bench.jobs import scratch
from tests.bench.tables import data
from tests.bench.tables.costs import Cost, Service, measure
from tests.servers.postgres.database import Database
from tests.support.faulty_proxy import FaultyProxy
from tests.support.mysql_server import CACHE, MysqlServer
from tests.support.postgres_server import Postgres

PEER_PYTHON = CACHE / "table-peers/bin/python"
DUCKDB = """import sys, duckdb
print(duckdb.connect(config={"autoinstall_known_extensions": False}).execute("SET enable_progress_bar = false;" + sys.argv[1]).fetchall())"""


def file_digest(rows: str) -> str:
    """DuckDB's row count and checksum of orders. `rows` is the argument of FROM."""
    values = ", ".join(f"{name}::{kind}" for name, (kind, _) in data.ORDERS.items())
    return subprocess.check_output([PEER_PYTHON, "-c", DUCKDB, f"SELECT count(*), sum(hash({values})) FROM {rows}"], text=True).strip()


class Testbed(contextlib.ExitStack):
    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options
        self.rows: int = options.rows
        self.directory = self.enter_context(scratch())
        self.build = self.as_build(options.build)
        self.edition = "edition = 4\n"  # the first line of a job file
        self.digests: dict[str, object] = {}
        self.proxy = self.enter_context(FaultyProxy(chunk_bytes=1 << 18))

    def distant(self, addresses: Any) -> Any:
        """A URL or settings for the measured tool. Without a delay they bypass the proxy, which needs CPU time."""
        return self.proxy.reroute(addresses) if self.proxy.round_trip_ms else addresses

    def as_build(self, path: Path) -> Path:
        """Gives an installed prefix the layout of a build directory."""
        if (path / "plugins").is_dir():
            return path
        build = self.enter_context(scratch())
        (build / "bin").symlink_to(path / "bin")
        (build / "plugins").symlink_to(path / "lib/sluice/plugins")
        return build

    @contextlib.contextmanager
    def with_baseline(self) -> Iterator[None]:
        """The jobs run the earlier release, with its default edition."""
        current = self.build, self.edition
        self.build, self.edition = self.as_build(self.options.baseline), ""
        yield
        self.build, self.edition = current

    @cached_property
    def source(self) -> Postgres:
        return self.enter_context(Postgres(fsync="on", timezone="UTC"))

    @cached_property
    def target(self) -> Postgres:
        # By default a server starts a subscription's workers only every five seconds, which would count against it.
        return self.enter_context(Postgres(fsync="on", timezone="UTC", wal_level="replica", wal_retrieve_retry_interval="50ms"))

    @cached_property
    def mariadb(self) -> MysqlServer:
        server = MysqlServer.launch(self.callback, "mariadb")
        server.sql("SET sql_log_bin = 0; CREATE DATABASE shop; USE shop;" + data.MARIADB_LOAD.format(csv=self.csv, key=" PRIMARY KEY", local=""))
        return server

    def source_uri(self, table: str) -> str:
        """The address of a database that has only this table, and the same name."""
        if table not in self.digests:
            with contextlib.closing(Database(self.source, table).create()) as database:
                database(data.TYPES, data.create(table), data.insert(table, 1, self.rows), data.add_key(table), f"VACUUM ANALYZE {table}", "CHECKPOINT")
                self.digests[table] = data.digest(database, table)
        return self.source.uri(table)

    def export(self, name: str, columns: str, options: str = "") -> Path:
        self.source.sql(self.source_uri("orders"), f"\\copy (SELECT {columns} FROM orders ORDER BY id) TO '{self.directory / name}' {options}")
        with (self.directory / name).open("rb") as file:
            os.fsync(file)
        return self.directory / name

    @cached_property
    def csv(self) -> Path:
        return self.export("orders.csv", ", ".join(data.ORDERS).replace("paid", "paid::text"), "CSV HEADER")

    @cached_property
    def json_lines(self) -> Path:
        return self.export("orders.rows", "row_to_json(orders)")  # a log would get two more columns

    def input_file(self, extension: str) -> Path:
        """The table orders as "csv", "jsonl" or "parquet". DuckDB writes the Parquet file."""
        path = self.directory / f"orders.{extension}"
        if extension == "csv":
            return self.csv
        if not path.exists() and extension == "jsonl":
            path.hardlink_to(self.json_lines)
        elif not path.exists():
            subprocess.run([PEER_PYTHON, "-c", DUCKDB, f"COPY (FROM '{self.csv}') TO '{path}'"], stdout=subprocess.DEVNULL, check=True)
        return path

    @cached_property
    def csv_digest(self) -> str:
        return file_digest(f"read_csv('{self.csv}', all_varchar = true)")

    @contextlib.contextmanager
    def empty_target(self) -> Iterator[Database]:
        database = Database(self.target, "loaded").create()
        database(data.TYPES)
        yield database
        database.drop()

    def run(self, command: Sequence[str | Path], source: Sequence[Service] = (), target: Sequence[Service] = ()) -> Cost:
        """Makes the command's servers distant. GNU time reads the memory, because a direct child would inherit this process's peak."""
        command = [self.distant(word) for word in command]
        with scratch() as work:
            with measure(self.rows, source, target) as cost:
                done = subprocess.run(["/usr/bin/time", "--format=%M", "--output=peak", *command], cwd=work, capture_output=True, text=True,
                                      env=os.environ | {"XDG_STATE_HOME": str(work), "TMPDIR": str(work)}, check=False)
            if done.returncode:
                raise SystemExit(f"{command[0]} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
            cost.peak_mib = int((work / "peak").read_text()) / 1024
        return cost
