# SPDX-License-Identifier: Apache-2.0
"""Debian's PgBouncer in front of a throw-away PostgreSQL."""
import os
import shutil
import tempfile
from pathlib import Path
from typing import Self

from tests.support.postgres_server import Postgres
from tests.support.server import Server


class PgBouncer(Server):
    """Use in a `with` statement. It serves every database of `server` to the user postgres."""

    def __init__(self, server: Postgres, pool_mode: str, **settings: int) -> None:
        super().__init__(Path(tempfile.mkdtemp(prefix="sluice-pgbouncer-")))
        self.server, self.pool_mode, self.settings = server, pool_mode, settings

    def __enter__(self) -> Self:
        self.prepare()
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        shutil.rmtree(self.directory)

    def prepare(self) -> None:
        (self.directory / "users").write_text(f'"postgres" "{self.server.env["PGPASSWORD"]}"\n')
        (self.directory / "pgbouncer.ini").write_text(
            f"[databases]\n* = host=127.0.0.1 port={self.server.env['PGPORT']}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.port}\nunix_socket_dir =\n"
            f"auth_type = scram-sha-256\nauth_file = users\npool_mode = {self.pool_mode}\n"
            + "".join(f"{name} = {value}\n" for name, value in self.settings.items()))
        if os.geteuid() == 0:
            shutil.chown(self.directory, "postgres")

    def command(self) -> list[str]:
        # PgBouncer refuses to run as root, and a change of user clears the parent-death signal.
        user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--pdeathsig=KILL"] if os.geteuid() == 0 else []
        return [*user, "/usr/sbin/pgbouncer", "pgbouncer.ini"]

    def uri(self, database: str) -> str:
        return self.server.uri(database).replace(f":{self.server.env['PGPORT']}/", f":{self.port}/")
