# SPDX-License-Identifier: Apache-2.0
"""A throw-away MySQL or MariaDB server with a binary log that suits change data capture."""
import getpass
import os
import shutil
import signal
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Self

import pymysql  # type: ignore[import-untyped]

from tests.support.catalogue import PASSWORD, run
from tests.support.server import Server
from tests.support.waiting import wait_for

# "mariadb", or a version that tests/servers/mysql_cdc/install.sh installs.
FLAVOR = os.environ.get("SLUICE_TEST_MYSQL", "mariadb")
# Runs any test without GTIDs on MySQL, and with the default row metadata.
STOCK = os.environ.get("SLUICE_TEST_MYSQL_STOCK") == "1"
CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "sluice"


class MysqlServer(Server):
    """The user `sluice` has every privilege."""

    is_stock = STOCK

    def __init__(self, directory: Path, flavor: str = FLAVOR, options: Sequence[str] = ()) -> None:
        super().__init__(directory)
        self.is_mariadb = flavor == "mariadb"
        self.options = list(options)
        self.socket = str(directory / "socket")
        self.program = "/usr/sbin/mariadbd" if self.is_mariadb else str(CACHE / f"mysql-{flavor}/bin/mysqld")
        self.client_program = "mariadb" if self.is_mariadb else str(CACHE / f"mysql-{flavor}/bin/mysql")
        self.common = ["--no-defaults", f"--datadir={directory}/data", f"--tmpdir={directory}", "--skip-name-resolve",
                       "--innodb-log-file-size=48M" if self.is_mariadb else "--innodb-redo-log-capacity=48M"]

    @classmethod
    def launch(cls, cleanup: Callable[..., object], flavor: str = FLAVOR, options: Sequence[str] = ()) -> Self:
        """`cleanup` is a function such as addCleanup or atexit.register."""
        directory = Path(tempfile.mkdtemp(prefix="sluice-mysql-"))
        cleanup(shutil.rmtree, directory)
        server = cls(directory, flavor, options)
        cleanup(server.stop)
        server.prepare()
        server.start()
        server.provision()
        return server

    def prepare(self) -> None:
        if self.is_mariadb:
            run("mariadb-install-db", *self.common, "--skip-test-db", "--auth-root-authentication-method=normal")
        else:
            fixed = [option for option in self.options if option.startswith("--lower-case")]
            run(self.program, *self.common, "--initialize-insecure", f"--user={getpass.getuser()}", "--skip-auto-generate-certs", *fixed)

    def command(self) -> list[str]:
        own = (["--binlog-format=ROW", "--log-slave-updates", "--sync-binlog=1"] if self.is_mariadb else
               ["--loose-mysqlx=OFF", "--secure-file-priv=NULL"])
        if not self.is_stock:
            own += ["--binlog-row-metadata=FULL", *([] if self.is_mariadb else ["--gtid-mode=ON", "--enforce-gtid-consistency"])]
        return [self.program, *self.common, f"--user={getpass.getuser()}", "--bind-address=127.0.0.1", f"--port={self.port}",
                f"--socket={self.socket}", f"--ssl-ca={self.tls.ca}", f"--ssl-cert={self.tls.cert}", f"--ssl-key={self.tls.key}",
                f"--server-id={self.port}", "--log-bin=binlog", "--character-set-server=utf8mb4",
                *own, *self.options]

    def connect(self, database: str | None = None, **options: Any) -> pymysql.Connection:
        """A session of root, with autocommit."""
        return pymysql.connect(unix_socket=self.socket, user="root", database=database, charset="utf8mb4", autocommit=True,
                               client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS, **options)

    def sql(self, script: str, database: str | None = None) -> list[tuple[Any, ...]]:
        """Runs the statements in one new session, and returns the rows of the last."""
        with self.connect(database) as connection, connection.cursor() as cursor:
            cursor.execute(script)
            while cursor.nextset():
                pass
            return list(cursor.fetchall())

    def client(self, script: str, database: str) -> str:
        """The output of the server's own command-line client."""
        return run(self.client_program, "--no-defaults", f"--socket={self.socket}", "--user=root", "--default-character-set=utf8mb4",
                   "--raw", "-NB", database, stdin=script)

    def probe(self) -> None:
        try:
            self.sql("SELECT 1")
        except pymysql.Error as error:
            raise RuntimeError(error) from error

    def provision(self) -> None:
        self.sql(f"SET sql_log_bin = 0; CREATE USER sluice IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO sluice")

    def next_second(self) -> None:
        """Waits for it, because the times in the catalog, and in MariaDB's binary log, have no fraction."""
        now = self.sql("SELECT NOW()")
        wait_for(lambda: self.sql("SELECT NOW()") > now, "the next second", interval=0.1)

    def back_up(self) -> None:
        self.stop(signal.SIGTERM)
        shutil.copytree(self.directory / "data", self.directory / "backup")
        self.start()

    def restore(self) -> None:
        """Loses the transactions since `back_up`. Like a real restore or reboot, it does not end in the second in which they began."""
        self.next_second()
        self.stop()
        shutil.rmtree(self.directory / "data")
        (self.directory / "backup").rename(self.directory / "data")
        self.start()

    def login(self, database: str) -> dict[str, Any]:
        """The connection keys of a connector."""
        return {"host": "127.0.0.1", "port": self.port, "username": "sluice", "password": PASSWORD, "database": database}


class HostedMysql(MysqlServer):
    """MySQL with the settings of Azure, DigitalOcean and Aiven. The user `sluice` may read the binary log, and use only its own databases."""

    def __init__(self, directory: Path, flavor: str = FLAVOR, options: Sequence[str] = ()) -> None:
        super().__init__(directory, "8.4" if flavor == "mariadb" else flavor, ["--lower-case-table-names=1", "--sql-require-primary-key=ON", *options])

    def provision(self) -> None:
        self.sql(f"SET sql_log_bin = 0; CREATE USER sluice IDENTIFIED BY '{PASSWORD}'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO sluice")

    def create_database(self, name: str) -> str:
        """Returns the URL of its owner, `sluice`."""
        self.sql(f"CREATE DATABASE {name}; GRANT ALL ON {name}.* TO sluice")
        return f"mysql://sluice:{PASSWORD}@127.0.0.1:{self.port}/{name}"
