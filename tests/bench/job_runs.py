# SPDX-License-Identifier: Apache-2.0
"""Starts Sluice and Fluent Bit on the jobs of jobs.py and measures the processes."""
import contextlib
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from tests.bench.parse_jobs import ParseJob
from tests.support.connector_files import connector, toml
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

TIMEOUT_SECONDS = 600
Table = dict[str, str | int | list[str]]


@dataclass
class Running:
    process: subprocess.Popen[bytes]
    started: float

    def wait_until(self, done: Callable[[], bool]) -> None:
        wait_for(lambda: done() or self.process.poll() is not None, f"the job of {self.process.args!r}", TIMEOUT_SECONDS, interval=0.005)
        if self.process.poll() is not None:
            raise SystemExit(f"{self.process.args!r} did not finish its job")

    def cpu_seconds(self) -> float:
        return time.clock_gettime((~self.process.pid << 3) | 2)  # the id that clock_getcpuclockid() returns

    def counter(self, file: str, name: str) -> int:
        return int(re.findall(rf"^{name}:\s*(\d+)", Path(f"/proc/{self.process.pid}/{file}").read_text(), re.MULTILINE)[0])


# Starts a program that copies the lines of the files matching a pattern to `output` in a directory. It also takes a ParseJob as `job`.
Copier = Callable[..., AbstractContextManager[Running]]


@contextlib.contextmanager
def run(command: list[str], directory: Path) -> Iterator[Running]:
    started = time.monotonic()
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL) as process:
        try:
            yield Running(process, started)
        finally:
            process.terminate()


@contextlib.contextmanager
def sluice(build: Path, directory: Path, transforms: str = "", **plugins: Table) -> Iterator[Running]:
    """Runs one connector per plugin on the topic bench/records, with default settings. The source gets the transforms."""
    daemon = Daemon(build, settings='log.level = "warn"', root=directory, runtime_dir=None)
    for plugin, settings in plugins.items():
        config = "".join(f"{key} = {toml(value)}\n" for key, value in settings.items())
        steps = transforms if plugin.endswith("_source") else ""
        daemon.deploy(plugin, connector(plugin, plugin, "bench/records", steps, config))
    started = time.monotonic()
    try:
        yield Running(daemon.spawn(), started)
    finally:
        daemon.stop()
        print(daemon.log(), end="", file=sys.stderr)


def sluice_copy(build: Path, pattern: Path, directory: Path, job: ParseJob | None = None) -> AbstractContextManager[Running]:
    return sluice(build, directory, job.transforms if job else "", file_source={"paths": [str(pattern)]},
                  file_sink={"path": str(directory / "output"), "format": "raw"})


def fluent_bit(program: str, directory: Path, service: str, source: str, output_format: str, filters: str = "") -> AbstractContextManager[Running]:
    """Writes one input to `output` through a filesystem buffer. `service` and `source` are further lines of [SERVICE] and [INPUT]."""
    (directory / "fluent-bit.conf").write_text(f"""[SERVICE]
    log_level error
    grace 1
    storage.path data
    storage.sync full
    storage.checksum on
{service}[INPUT]
    storage.type filesystem
{source}{filters}[OUTPUT]
    name file
    match *
    path .
    file output
    format {output_format}
""")
    return run([program, "-q", "-c", "fluent-bit.conf"], directory)


def fluent_bit_copy(program: str, pattern: Path, directory: Path, job: ParseJob | None = None) -> AbstractContextManager[Running]:
    tail = f"""    name tail
    path {pattern}
    read_from_head on
    db positions.db
    buffer_chunk_size 1M
    buffer_max_size 1M
"""
    if not job:
        return fluent_bit(program, directory, "", tail, "template\n    template {log}")
    (directory / "parsers.conf").write_text(f"[PARSER]\n    name lines\n    {job.fluent_bit_parser}\n")
    return fluent_bit(program, directory, "    parsers_file parsers.conf\n", tail + "    parser lines\n", "plain", job.fluent_bit_filters)
