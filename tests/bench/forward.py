# SPDX-License-Identifier: Apache-2.0
"""Sends logs over the Forward protocol to Sluice, and to fluent-bit if it is installed. Both sync a disk buffer and write JSON to a file.

Four connections each send packed requests of 2,000 entries, and wait for every acknowledgement. The clock runs from the first request until the
file has all entries, which are then compared with the input. Sluice also gets ten times the input, for its memory.
Needs tests/servers/listeners/install.sh."""
import argparse
import functools
import json
import shutil
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from pathlib import Path

from tests.bench.job_runs import Running, run, sluice
from tests.bench.jobs import Figures, medians, print_ratio, size
from tests.bench.parse_jobs import FIRST_SECOND, JSON_LOG
from tests.servers.listeners import clients
from tests.support.ports import listens, reserve_port

CONNECTIONS, REQUEST_ENTRIES = 4, 2000
Receiver = Callable[[int, Path], AbstractContextManager[Running]]


def sluice_receiver(build: Path, port: int, directory: Path) -> AbstractContextManager[Running]:
    return sluice(build, directory, forward_source={"port": port}, file_sink={"path": str(directory / "output"), "format": "raw"})


def fluent_bit_receiver(program: str, port: int, directory: Path) -> AbstractContextManager[Running]:
    (directory / "fluent-bit.conf").write_text(f"""[SERVICE]
    log_level error
    grace 1
    flush 0.1
    storage.path data
    storage.sync full
    storage.checksum on
[INPUT]
    name forward
    listen 127.0.0.1
    port {port}
    storage.type filesystem
[OUTPUT]
    name file
    match *
    path .
    file output
    format plain
""")
    return run([program, "-q", "-c", "fluent-bit.conf"], directory)


def measure(receiver: Receiver, lines: list[bytes], requests: int, directory: Path) -> Figures:
    """Each connection sends the lines `requests` times."""
    entries = clients.pack(*([clients.event_time(FIRST_SECOND, n), json.loads(line)] for n, line in enumerate(lines)))
    port, output, copies = reserve_port(), directory / "output", CONNECTIONS * requests

    def send(_: int) -> None:
        with clients.connect(port) as connection:
            for _request in range(requests):
                clients.forward(connection, "bench", entries, size=len(lines))

    with receiver(port, directory) as job, ThreadPoolExecutor(CONNECTIONS) as pool:
        job.wait_until(lambda: listens(port))
        started, total = time.monotonic(), copies * sum(map(len, lines))
        list(pool.map(send, range(CONNECTIONS)))
        job.wait_until(lambda: size(output) >= total)
        figures = {"entries/s": copies * len(lines) / (time.monotonic() - started), "CPU s": job.cpu_seconds(),
                   "peak MiB": job.counter("status", "VmHWM") / 1024}
    with output.open("rb") as found:
        if sum(map(hash, found)) != copies * sum(map(hash, lines)):
            raise SystemExit("the output differs from the input")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--entries", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    lines, requests = JSON_LOG.sample()[0][:REQUEST_ENTRIES], max(1, options.entries // (CONNECTIONS * REQUEST_ENTRIES))
    ours = functools.partial(sluice_receiver, options.build.resolve())
    runs: dict[str, tuple[Receiver, int]] = {"Sluice": (ours, requests), "Sluice, ten times": (ours, 10 * requests)}
    if program := shutil.which("fluent-bit"):
        runs["Fluent Bit"] = (functools.partial(fluent_bit_receiver, program), requests)
    print(f"Forward to a file, {requests * CONNECTIONS * len(lines):,} entries of {sum(map(len, lines)) // len(lines)} B as JSON")
    results = medians(options.rounds, {name: functools.partial(measure, receiver, lines, count) for name, (receiver, count) in runs.items()})
    print_ratio(results, "entries/s", ("Sluice", "Fluent Bit"), ">= 2")
    print_ratio(results, "peak MiB", ("Sluice, ten times", "Sluice"), "about 1")


if __name__ == "__main__":
    main()
