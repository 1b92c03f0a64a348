# SPDX-License-Identifier: Apache-2.0
"""Measures the time, CPU time and memory of one run."""
import contextlib
import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from os import sysconf
from pathlib import Path
from resource import RUSAGE_CHILDREN, getrusage
from subprocess import Popen
from typing import Protocol

from tests.bench.jobs import touch_memory
from tests.support.waiting import wait_for

WRITTEN_BYTES_PER_ROW = 1000


class Service(Protocol):
    @property
    def process(self) -> Popen[bytes] | None: ...


@dataclass
class Cost:
    rows: int
    seconds: float = 0
    tool_cpu: float = 0
    source_cpu: float = 0
    target_cpu: float = 0
    peak_mib: float = 0
    children_mib: float = 0


def process_tree(pid: int) -> list[int]:
    children = [int(child) for task in Path(f"/proc/{pid}/task").iterdir() for child in (task / "children").read_text().split()]
    return [pid, *(descendant for child in children for descendant in process_tree(child))]


def cpu_seconds(services: Sequence[Service]) -> float:
    """Includes all descendants. The time of a child moves to its parent when it is reaped, so the tree must not change during a reading."""
    def pids() -> list[int]:
        return [pid for each in services if each.process and each.process.poll() is None for pid in process_tree(each.process.pid)]

    ticks: list[str] = []

    def read() -> bool:
        before = pids()
        ticks[:] = [field for pid in before for field in Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]]
        return pids() == before

    wait_for(read, "a stable process tree", interval=0.001, tolerate=(OSError,))
    return sum(map(int, ticks)) / sysconf("SC_CLK_TCK")


def peak_mib(pid: int) -> float:
    return sum(map(int, re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()))) / 1024


@contextlib.contextmanager
def measure(rows: int, source: Sequence[Service] = (), target: Sequence[Service] = (), daemon: Service | None = None) -> Iterator[Cost]:
    """The tool is every command that ends within the block, and the daemon, which must still run afterwards."""
    def read() -> list[float]:
        ended = getrusage(RUSAGE_CHILDREN)
        return [ended.ru_utime + ended.ru_stime + cpu_seconds([daemon] if daemon else []), cpu_seconds(source), cpu_seconds(target)]

    touch_memory(rows * WRITTEN_BYTES_PER_ROW)
    cost, before, started = Cost(rows), read(), time.monotonic()
    yield cost
    cost.seconds = time.monotonic() - started
    cost.tool_cpu, cost.source_cpu, cost.target_cpu = (end - start for start, end in zip(before, read(), strict=True))
    if daemon and daemon.process:
        cost.peak_mib, *children = map(peak_mib, process_tree(daemon.process.pid))
        cost.children_mib = sum(children)
