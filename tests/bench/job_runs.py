# SPDX-License-Identifier: Apache-2.0
"""Starts Sluice and Fluent Bit on the jobs of bench_jobs.py and measures the processes."""
import contextlib
import json
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

TIMEOUT_SECONDS = 600
Table = dict[str, str | int | list[str]]


@dataclass
class Running:
    process: subprocess.Popen[bytes]
    started: float

    def wait_until(self, done: Callable[[], bool]) -> None:
        while not done():
            if self.process.poll() is not None or time.monotonic() - self.started > TIMEOUT_SECONDS:
                raise SystemExit(f"{self.process.args!r} did not finish its job")
            time.sleep(0.005)

    def cpu_seconds(self) -> float:
        return time.clock_gettime((~self.process.pid << 3) | 2)  # the id that clock_getcpuclockid() returns

    def counter(self, file: str, name: str) -> int:
        return int(re.findall(rf"^{name}:\s*(\d+)", Path(f"/proc/{self.process.pid}/{file}").read_text(), re.MULTILINE)[0])


# Starts a program that copies the lines of the files matching a pattern to `output` in a directory.
Copier = Callable[[Path, Path], AbstractContextManager[Running]]


@contextlib.contextmanager
def run(command: list[str], directory: Path) -> Iterator[Running]:
    started = time.monotonic()
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL) as process:
        try:
            yield Running(process, started)
        finally:
            process.terminate()


def sluice(build: Path, directory: Path, **plugins: Table) -> AbstractContextManager[Running]:
    """Runs one connector per plugin on the topic bench/records, with default settings."""
    (directory / "connectors.d").mkdir()
    (directory / "sluice.toml").write_text(
        f'data_dir = "data"\nlog.level = "warn"\nhttp.address = "127.0.0.1:0"\nplugins.path = [{json.dumps(str(build / "plugins"))}]\n')
    for plugin, settings in plugins.items():
        (directory / f"connectors.d/{plugin}.toml").write_text(
            f'key = "{plugin}"\ntype = "{plugin.split("_")[-1]}"\nplugin = "{plugin}"\n'
            'streams = [{ stream = "bench", topic = "records" }]\n[plugin_config]\n'
            + "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
    return run([str(build / "bin/sluice"), "run"], directory)


def sluice_copy(build: Path, pattern: Path, directory: Path) -> AbstractContextManager[Running]:
    return sluice(build, directory, file_source={"paths": [str(pattern)]}, file_sink={"path": str(directory / "output"), "format": "raw"})


def fluent_bit_copy(program: str, pattern: Path, directory: Path) -> AbstractContextManager[Running]:
    (directory / "fluent-bit.conf").write_text(f"""[SERVICE]
    log_level error
    grace 1
    storage.path data
    storage.sync full
    storage.checksum on
[INPUT]
    name tail
    path {pattern}
    read_from_head on
    db positions.db
    buffer_chunk_size 1M
    buffer_max_size 1M
    storage.type filesystem
[OUTPUT]
    name file
    match *
    path .
    file output
    format template
    template {{log}}
""")
    return run([program, "-q", "-c", "fluent-bit.conf"], directory)
