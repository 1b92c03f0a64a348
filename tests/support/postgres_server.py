# SPDX-License-Identifier: Apache-2.0
"""A throw-away PostgreSQL on loopback, for the quickstart, the tests and the benchmark.

As a program, it runs a command with PGHOST, PGPORT, PGUSER and PGPASSWORD pointing at such a server.
SLUICE_TEST_POSTGRES selects a major version other than Debian's.
"""
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Self

from tests.support.certificates import write_certificate
from tests.support.ports import reserve_port
from tests.support.postgres_client import NeedsPsql, run_script
from tests.support.waiting import wait_for

DEBIAN = max((int(path.parents[1].name) for path in Path("/usr/lib/postgresql").glob("*/bin/postgres")), default=0)
VERSION = int(os.environ.get("SLUICE_TEST_POSTGRES", DEBIAN))
# Also named in tests/servers/postgres/install.sh.
CACHE = Path("/var/cache" if os.geteuid() == 0 else os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice"


def program(name: str, version: int = VERSION) -> str:
    for path in (Path(f"/usr/lib/postgresql/{version}/bin/{name}"), CACHE / f"postgresql-{version}/bin/{name}"):
        if path.exists():
            return str(path)
    cure = "install the Debian package postgresql" if version == DEBIAN else f"run tests/servers/postgres/install.sh for version {version}"
    raise FileNotFoundError(f"{name} is not installed; {cure}")


class Postgres:
    """Use in a `with` statement. Keyword arguments are server settings."""

    version = VERSION

    def __init__(self, **settings: str) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="sluice-postgres-"))
        port = str(reserve_port())
        self.settings = {"port": port, "listen_addresses": "127.0.0.1", "unix_socket_directories": "", "wal_level": "logical",
                         "fsync": "off", **settings}
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        self.env.update(PGHOST="127.0.0.1", PGPORT=port, PGUSER="postgres", PGPASSWORD=secrets.token_hex(16), PGCLIENTENCODING="UTF8")
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        try:
            if os.geteuid() == 0:
                shutil.chown(self.directory, "postgres")
            self.create_data()
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def create_data(self) -> None:
        password = self.directory / "password"
        password.write_text(self.env["PGPASSWORD"])
        if os.geteuid() == 0:
            shutil.chown(password, "postgres")
        self.run_as_owner(program("initdb", self.version), "-D", "data", "-U", "postgres", "-A", "scram-sha-256", "--pwfile=password", "-E", "UTF8",
                          "--no-locale", "--no-sync")

    def run_as_owner(self, *command: str) -> None:
        if self.spawn(*command).wait():
            raise RuntimeError(f"{command[0]} failed:\n{self.log()}")

    def __exit__(self, *_: object) -> None:
        self.stop(crash=True)
        shutil.rmtree(self.directory)

    def spawn(self, *command: str) -> "subprocess.Popen[bytes]":
        """Starts a command as the server's user, since PostgreSQL refuses to run as root. The command ends with this process."""
        user = ["--reuid=postgres", "--regid=postgres", "--clear-groups"] if os.geteuid() == 0 else []
        with (self.directory / "log").open("ab") as log:
            return subprocess.Popen(["setpriv", *user, "--pdeathsig=QUIT", *command], cwd=self.directory, env=self.env, stdout=log,
                                    stderr=log)

    def log(self) -> str:
        return (self.directory / "log").read_text(errors="replace")

    def start(self) -> None:
        process = self.process = self.spawn(program("postgres", self.version), "-D", "data", *(f"--{k}={v}" for k, v in self.settings.items()))

        def ready() -> bool:
            if process.poll() is not None:
                raise RuntimeError(f"PostgreSQL did not start:\n{self.log()}")
            return subprocess.run([program("pg_isready"), "-q"], env=self.env, check=False).returncode == 0

        wait_for(ready, "PostgreSQL to start", interval=0.05)

    def stop(self, crash: bool = False) -> None:
        if self.process:
            self.process.send_signal(signal.SIGQUIT if crash else signal.SIGINT)
            self.process.wait(120)

    def restart(self, crash: bool = False) -> None:
        self.stop(crash)
        self.start()

    def run(self, name: str, *arguments: str, stdin: str = "") -> str:
        done = subprocess.run([program(name), *arguments], env=self.env, input=stdin, capture_output=True, encoding="utf-8", check=False)
        if done.returncode:
            raise RuntimeError(f"{name} failed: {done.stderr}")
        return done.stdout.strip()

    def sql(self, database: str, script: str) -> str:
        """Runs a psql script in a new session. Rows are lines with `|` between the values, and NULL is empty."""
        try:
            return run_script(self.env, database, script)
        except NeedsPsql:
            return self.psql(database, script)

    def psql(self, database: str, script: str) -> str:
        return self.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", database, stdin=script)

    def uri(self, database: str) -> str:
        return f"postgresql://postgres:{self.env['PGPASSWORD']}@127.0.0.1:{self.env['PGPORT']}/{database}"

    def digest(self, database: str, table: str) -> str:
        """The row count and a checksum that ignores row order, or "missing"."""
        try:
            return self.sql(database, f"SELECT count(*), sum(hashtextextended(whole_row::text, 0)) FROM {table} whole_row")
        except RuntimeError as error:
            if "does not exist" not in str(error):
                raise
            return "missing"


class HostedPostgres(Postgres):
    """Set up as a provider's server is. The user `app` is no superuser and must use TLS. The role `anon` gets every right on new tables."""

    DEFAULT_PRIVILEGES = "".join(f"ALTER DEFAULT PRIVILEGES FOR ROLE app IN SCHEMA public GRANT ALL ON {kind} TO anon;" for kind in ("TABLES", "SEQUENCES"))

    def create_data(self) -> None:
        super().create_data()
        self.ca, key = self.directory / "data/server.crt", self.directory / "data/server.key"
        write_certificate(self.ca, key, "localhost", hosts="IP:127.0.0.1,DNS:localhost")
        shutil.chown(key, self.directory.stat().st_uid)
        (self.directory / "data/pg_hba.conf").write_text("host all postgres all scram-sha-256\nhostssl all all all scram-sha-256\n")
        self.settings["ssl"] = "on"

    def __enter__(self) -> Self:
        super().__enter__().sql("postgres", f"CREATE ROLE anon; CREATE ROLE app LOGIN REPLICATION PASSWORD '{self.env['PGPASSWORD']}'")
        return self

    def create_database(self, name: str) -> str:
        """Returns the URL of its owner, `app`. `sql` takes that URL in place of a name."""
        self.sql("postgres", f"CREATE DATABASE {name} OWNER app;\n\\connect {name}\n{self.DEFAULT_PRIVILEGES}")
        return self.uri(name).replace("//postgres:", "//app:") + f"?sslmode=verify-full&sslrootcert={self.ca}"


class Standby(Postgres):
    """A streaming standby of a running server, with the same users and settings."""

    def __init__(self, primary: Postgres, **settings: str) -> None:
        super().__init__(**{name: value for name, value in primary.settings.items() if name != "port"} | settings)
        self.primary = primary
        self.slot = f"standby_{self.env['PGPORT']}"
        self.env["PGPASSWORD"] = primary.env["PGPASSWORD"]
        self.settings.update(primary_conninfo=primary.uri("postgres"), primary_slot_name=self.slot, hot_standby_feedback="on")

    def create_data(self) -> None:
        self.run_as_owner(program("pg_basebackup"), "-D", "data", "-d", self.primary.uri("postgres"), "--checkpoint=fast", "--no-sync",
                          "--no-manifest", "--create-slot", "--slot", self.slot)
        (self.directory / "data/standby.signal").touch()

    def catch_up(self) -> None:
        """Waits until the standby has replayed everything that the primary has flushed."""
        position = self.primary.sql("postgres", "SELECT pg_current_wal_flush_lsn()")
        wait_for(lambda: self.sql("postgres", f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t", "the standby to catch up",
                 interval=0.05)

    def promote(self) -> None:
        if self.sql("postgres", "SELECT pg_promote()") != "t":
            raise RuntimeError(f"the standby was not promoted:\n{self.log()}")


class ColdStandby(Standby):
    """A copy of a server's files, which includes its replication slots. It receives no WAL. The primary is down during the copy."""

    def create_data(self) -> None:
        self.primary.stop()
        self.run_as_owner("cp", "-a", str(self.primary.directory / "data"), "data")
        self.primary.start()
        self.settings["primary_conninfo"] = ""
        (self.directory / "data/standby.signal").touch()


if __name__ == "__main__":
    # An automatic ANALYZE is a write transaction, which makes an interrupted one-time read start over.
    with Postgres(autovacuum="off") as server:
        sys.exit(subprocess.run(sys.argv[1:], env={**server.env, "SLUICE_THROWAWAY_POSTGRES": "1"}, check=False).returncode)
