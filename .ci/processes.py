# SPDX-License-Identifier: Apache-2.0
"""Runs a command with a time limit, and ends it together with the processes that it started."""
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import IO

from ctest import Test

POLL_SECONDS = 0.2
CLEAN_UP_SECONDS = 10


class Stopped(Exception):
    """The run ended before the command did, so the command has no result."""


def descendants(pid: int) -> list[int]:
    children: list[int] = []
    with contextlib.suppress(OSError):  # the process has ended
        for file in Path(f"/proc/{pid}/task").glob("*/children"):
            children += map(int, file.read_text().split())
    return children + [grandchild for child in children for grandchild in descendants(child)]


def end(process: subprocess.Popen[bytes]) -> None:
    """Interrupts the command, so that it can stop its servers, and then kills the remaining processes."""
    started = descendants(process.pid)
    os.killpg(process.pid, signal.SIGINT)
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(CLEAN_UP_SECONDS)
    for pid in started:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    process.kill()
    process.wait()


def succeeds(test: Test, log: IO[str], must_stop: Callable[[], bool], variables: dict[str, str]) -> bool:
    """Runs the command. Raises Stopped if `must_stop` becomes true first."""
    if must_stop():
        raise Stopped
    process = subprocess.Popen(test.command, cwd=test.directory, env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log,
                               stderr=subprocess.STDOUT, start_new_session=True)
    deadline = time.monotonic() + test.timeout
    try:
        while not must_stop() and time.monotonic() < deadline:
            with contextlib.suppress(subprocess.TimeoutExpired):
                return process.wait(POLL_SECONDS) == 0
        end(process)
    finally:
        with contextlib.suppress(ProcessLookupError):  # a command that crashes can leave its servers running
            os.killpg(process.pid, signal.SIGKILL)
    if must_stop():
        raise Stopped
    print(f"ci: timed out after {test.timeout:.0f} s", file=log, flush=True)
    return False
