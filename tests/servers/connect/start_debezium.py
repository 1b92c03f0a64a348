# SPDX-License-Identifier: Apache-2.0
"""Starts MySQL, Kafka and a Connect worker on their default ports for a post, creates the file `argv[1]`, and waits for the end of its sandbox."""
import contextlib
import signal
import sys
from pathlib import Path

from tests.servers.connect.rig import Connect
from tests.servers.connect.stock_mysql import StockMysql

if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        mysql = StockMysql.launch(cleanup.callback, "8.4", ["--port=3306", "--performance-schema=OFF"])
        (Path.home() / ".my.cnf").write_text(f"[client]\nuser = root\nsocket = {mysql.socket}\n")
        (Path.home() / "bin").mkdir()
        (Path.home() / "bin/mysql").symlink_to(mysql.client_program)
        cleanup.enter_context(Connect(default_ports=True))
        Path(sys.argv[1]).touch()
        signal.pause()
