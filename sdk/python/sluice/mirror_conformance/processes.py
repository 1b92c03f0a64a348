# SPDX-License-Identifier: Apache-2.0
"""Child processes, and waiting."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path


class SuiteError(Exception):
    """The run cannot go on."""


def run(command: Sequence[object], stdin: str = "", environment: Mapping[str, str] | None = None, directory: Path | None = None) -> str:
    done = subprocess.run(list(map(str, command)), input=stdin, env=environment, cwd=directory, capture_output=True, encoding="utf-8", check=False)
    if done.returncode:
        raise SuiteError(f"{' '.join(map(str, command))} failed: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def wait(condition: Callable[[], object], seconds: float, interval: float = 0.05) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(interval)
    return True


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class Process:
    """A program that runs in `directory`, logs to the file `log` there, and ends with the suite."""

    def __init__(self, command: Sequence[object], directory: Path, user: Sequence[str] = (), end: signal.Signals = signal.SIGKILL) -> None:
        """`user` holds options of setpriv."""
        self.log, self.end = directory / "log", end
        guard = ["setpriv", *user, f"--pdeathsig={end.name[3:]}"] if user or shutil.which("setpriv") else []
        with self.log.open("ab") as log:
            self.child = subprocess.Popen([*guard, *map(str, command)], cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                          start_new_session=True)

    def log_tail(self) -> str:
        lines = self.log.read_text(errors="replace").splitlines(keepends=True)
        return "".join(line for line in lines if "/flush by " not in line)[-3000:]  # without the suite's own requests

    def require_running(self) -> None:
        if self.child.poll() is not None:
            raise SuiteError(f"a process exited with {self.child.returncode}:\n{self.log_tail()}")

    def wait_until(self, probe: Callable[[], object]) -> None:
        """Waits until `probe` raises nothing."""
        def is_ready() -> bool:
            self.require_running()
            with contextlib.suppress(OSError, SuiteError):
                probe()
                return True
            return False

        if not wait(is_ready, 300, 0.1):
            raise SuiteError(f"a process did not become ready:\n{self.log_tail()}")

    def kill(self) -> None:
        if self.child.poll() is None:
            os.killpg(self.child.pid, self.end)
            self.child.wait()
