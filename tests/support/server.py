# SPDX-License-Identifier: Apache-2.0
"""The base of the throw-away servers that tests start."""
import os
import signal
import socket
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.support.certificates import Certificates
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for


class Server:
    """A throw-away server on loopback. It keeps its directory and ports across restarts."""

    stop_signal = signal.SIGKILL

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.tls = Certificates(directory)
        self.port = reserve_port()
        self.process: subprocess.Popen[bytes] | None = None

    def prepare(self) -> None:
        """Runs before the first start, to write configuration files."""

    def command(self) -> Sequence[object]:
        """The command that runs the server in the foreground, in `directory`."""
        raise NotImplementedError

    def probe(self) -> None:
        """Raises OSError or RuntimeError until the server is ready."""
        socket.create_connection(("127.0.0.1", self.port), 5).close()

    def provision(self) -> None:
        """Runs after the first start, to create users."""

    def start(self) -> None:
        """Starts the server unless it is running."""
        if self.process and self.process.poll() is None:
            return
        with (self.directory / "server.log").open("ab") as log:
            process = self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *map(str, self.command())], cwd=self.directory,
                                                      stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)

        def ready() -> bool:
            if process.poll() is not None:
                raise RuntimeError("the server exited:\n" + (self.directory / "server.log").read_text(errors="replace")[-4000:])
            try:
                self.probe()
            except (OSError, RuntimeError):
                return False
            return True

        wait_for(ready, "the server to start", seconds=300, interval=0.1)

    def stop(self, how: signal.Signals | None = None) -> None:
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, how or self.stop_signal)
            self.process.wait(120)
