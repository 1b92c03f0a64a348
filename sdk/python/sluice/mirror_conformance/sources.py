# SPDX-License-Identifier: Apache-2.0
"""The source servers, driven through their command-line clients."""
import abc
import contextlib
import dataclasses
import getpass
import os
import secrets
import shutil
import signal
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import ClassVar

from .processes import Process, SuiteError, free_port, run, wait
from .values import SourceTable


@dataclasses.dataclass
class Address:
    host: str
    port: int
    user: str
    password: str


class Source(abc.ABC):
    dialect: ClassVar[str]
    plugin: ClassVar[str]
    own_schema: ClassVar[str]  # SQL

    def __init__(self, cleanup: contextlib.ExitStack, address: Address | None, programs: Path | None) -> None:
        """Starts a throw-away server unless there is an `address`."""
        self.cleanup, self.programs, self.is_given = cleanup, programs, address is not None
        self.address = address or Address("127.0.0.1", free_port(), "sluice", secrets.token_hex(16))
        if not self.is_given:
            server = self.start(Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-source-"))))
            cleanup.callback(server.kill)
            server.wait_until(lambda: self.sql("", "SELECT 1"))

    def program(self, *names: str) -> str:
        folders = [self.programs] if self.programs else self.default_folders()
        for name in names:
            if found := shutil.which(name, path=os.pathsep.join(map(str, folders))):
                return found
        raise SuiteError(f"{names[0]} is not installed. Install it, or give its folder with --programs")

    def default_folders(self) -> list[Path]:
        return [*map(Path, os.get_exec_path()), Path("/usr/sbin")]

    def create(self, database: str) -> None:
        self.sql("", f"CREATE DATABASE {database}")
        if self.is_given:
            self.cleanup.callback(self.drop, database)

    def drop(self, database: str) -> None:
        self.sql("", f"DROP DATABASE {database}")

    def read(self, database: str) -> dict[str, SourceTable]:
        tables: dict[str, dict[str, str]] = {}
        for table, column, kind in self.select(database, "SELECT table_name, column_name, data_type FROM information_schema.columns "
                                                         f"WHERE table_schema = {self.own_schema} ORDER BY ordinal_position"):
            tables.setdefault(table, {})[column] = kind.split()[0]
        found = {table: SourceTable(types, []) for table, types in tables.items()}
        script = "".join(f"SELECT '{table}', {', '.join(self.as_hex(*column) for column in types.items())} FROM {table};"
                         for table, types in tables.items())
        for table, *cells in self.select(database, script):
            values = (None if cell == "NULL" else bytes.fromhex(cell).decode() for cell in cells)
            found[table].rows.append(dict(zip(tables[table], values, strict=True)))
        return found

    def select(self, database: str, script: str) -> Iterator[list[str]]:
        return (line.split("\t") for line in self.sql(database, script).splitlines())

    @abc.abstractmethod
    def start(self, directory: Path) -> Process: ...

    @abc.abstractmethod
    def sql(self, database: str, script: str) -> str:
        """Returns lines of values that are separated by tabs."""

    @abc.abstractmethod
    def as_hex(self, column: str, kind: str) -> str:
        """SQL for the hexadecimal form of the value's text."""

    @abc.abstractmethod
    def settings(self, database: str) -> dict[str, object]: ...


class Postgres(Source):
    dialect, plugin, own_schema = "postgres", "postgres_cdc_source", "'public'"

    def default_folders(self) -> list[Path]:
        return [*sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True), *super().default_folders()]

    def start(self, directory: Path) -> Process:
        (directory / "password").write_text(self.address.password)
        user = ["--reuid=nobody", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []  # PostgreSQL refuses to run as root
        if user:
            for path in (directory, directory / "password"):
                shutil.chown(path, "nobody")
        run([*(["setpriv", *user] if user else []), self.program("initdb"), "-D", "data", "-U", self.address.user, "-A", "scram-sha-256",
             "--pwfile=password", "-E", "UTF8", "--no-locale", "--no-sync"], directory=directory)
        return Process([self.program("postgres"), "-D", "data", f"--port={self.address.port}", "--listen_addresses=127.0.0.1",
                        "--unix_socket_directories=", "--wal_level=logical", "--fsync=off"], directory, user, signal.SIGQUIT)

    def sql(self, database: str, script: str) -> str:
        at = self.address
        return run([self.program("psql"), "-XAtqw", "-F", "\t", "-P", "null=NULL", "-v", "ON_ERROR_STOP=1", "-h", at.host, "-p", at.port,
                    "-U", at.user, database or "postgres"], script,
                   {**os.environ, "PGPASSWORD": at.password, "PGCLIENTENCODING": "UTF8", "PGTZ": "UTC", "PGDATESTYLE": "ISO"})

    def as_hex(self, column: str, kind: str) -> str:
        return f"encode(convert_to(\"{column}\"::text, 'UTF8'), 'hex')"

    def drop(self, database: str) -> None:
        slots = f"FROM pg_replication_slots WHERE database = '{database}'"
        wait(lambda: not self.sql("", f"SELECT 1 {slots} AND active"), 60)
        self.sql("", f"SELECT pg_drop_replication_slot(slot_name) {slots}; DROP DATABASE {database} WITH (FORCE)")

    def settings(self, database: str) -> dict[str, object]:
        words = dataclasses.asdict(self.address) | {"dbname": database}
        quoted = {name: str(value).replace("\\", "\\\\").replace("'", "\\'") for name, value in words.items()}
        return {"connection": " ".join(f"{name}='{value}'" for name, value in quoted.items()), "slot": database}


class Mysql(Source):
    dialect, plugin, own_schema = "mysql", "mysql_cdc_source", "DATABASE()"

    def start(self, directory: Path) -> Process:
        server, at = self.program("mariadbd", "mysqld"), self.address
        common = ["--no-defaults", f"--datadir={directory}/data", f"--tmpdir={directory}", "--skip-name-resolve"]
        account = f"--user={getpass.getuser()}"
        if "MariaDB" in run([server, "--version"]):
            common.append("--innodb-log-file-size=16M")
            run([self.program("mariadb-install-db"), *common, "--skip-test-db", "--innodb-flush-method=nosync"])
            own = ["--binlog-format=ROW", "--performance-schema=ON", "--performance-schema-digests-size=10000"]
        else:
            run([server, *common, account, "--initialize-insecure"])
            own = ["--gtid-mode=ON", "--enforce-gtid-consistency", "--loose-mysqlx=OFF", "--secure-file-priv=NULL"]
        (directory / "users.sql").write_text(f"CREATE USER {at.user} IDENTIFIED BY '{at.password}';\nGRANT ALL ON *.* TO {at.user};\n")
        return Process([server, *common, account, "--bind-address=127.0.0.1", f"--port={at.port}", f"--socket={directory}/socket",
                        f"--init-file={directory}/users.sql", "--server-id=1", "--log-bin=binlog", "--binlog-row-metadata=FULL",
                        "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=0", "--character-set-server=utf8mb4", *own], directory)

    def sql(self, database: str, script: str) -> str:
        at = self.address
        return run([self.program("mariadb", "mysql"), "--no-defaults", "--protocol=tcp", f"--host={at.host}", f"--port={at.port}",
                    f"--user={at.user}", "--default-character-set=utf8mb4", "-NB", *([database] if database else [])],
                   f"SET time_zone = '+00:00', sql_mode = CONCAT(@@sql_mode, ',ANSI_QUOTES,NO_BACKSLASH_ESCAPES'); {script}",
                   {**os.environ, "MYSQL_PWD": at.password})

    def as_hex(self, column: str, kind: str) -> str:
        return f"HEX(CONCAT('\\x', HEX(`{column}`)))" if kind in ("blob", "varbinary") else f"HEX(CONVERT(`{column}` USING utf8mb4))"

    def settings(self, database: str) -> dict[str, object]:
        at = self.address
        return {"host": at.host, "port": at.port, "username": at.user, "password": at.password, "database": database}


SOURCES: dict[str, type[Source]] = {source.dialect: source for source in (Postgres, Mysql)}
