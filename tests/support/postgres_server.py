# SPDX-License-Identifier: Apache-2.0
"""A throw-away PostgreSQL on loopback, for the quickstart, the tests and the benchmark.

As a program, it runs a command with PGHOST, PGPORT, PGUSER and PGPASSWORD pointing at such a server.
"""
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.ports import reserve_port
from tests.support.waiting import wait_for


def program(name: str) -> str:
    found = sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    if not found:
        raise FileNotFoundError(f"{name} is not installed; install the Debian package postgresql")
    return str(found[-1])


class Postgres:
    """Use in a `with` statement. Keyword arguments are server settings."""

    def __init__(self, **settings: str) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="sluice-postgres-"))
        port = str(reserve_port())
        self.settings = {"port": port, "listen_addresses": "127.0.0.1", "unix_socket_directories": "", "wal_level": "logical",
                         "fsync": "off", **settings}
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        self.env.update(PGHOST="127.0.0.1", PGPORT=port, PGUSER="postgres", PGPASSWORD=secrets.token_hex(16), PGCLIENTENCODING="UTF8")
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> "Postgres":
        try:
            password = self.directory / "password"
            password.write_text(self.env["PGPASSWORD"])
            if os.geteuid() == 0:
                for path in (self.directory, password):
                    shutil.chown(path, "postgres")
            if self.spawn(program("initdb"), "-D", "data", "-U", "postgres", "-A", "scram-sha-256", "--pwfile=password", "-E", "UTF8",
                          "--no-locale", "--no-sync").wait():
                raise RuntimeError(f"initdb failed:\n{self.log()}")
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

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
        process = self.process = self.spawn(program("postgres"), "-D", "data", *(f"--{k}={v}" for k, v in self.settings.items()))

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


if __name__ == "__main__":
    with Postgres() as server:
        sys.exit(subprocess.run(sys.argv[1:], env={**server.env, "SLUICE_THROWAWAY_POSTGRES": "1"}, check=False).returncode)
