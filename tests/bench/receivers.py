# SPDX-License-Identifier: Apache-2.0
"""Measures how fast Sluice and Fluent Bit take records from the network through their disk buffers into a file of JSON lines."""
import argparse
import contextlib
import functools
import json
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from tests.bench.job_runs import Running, fluent_bit
from tests.bench.jobs import Figures, medians, print_ratio, size, unordered_digest
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import listens, reserve_port

CONNECTIONS = 4
TIMED_SHARE = 0.9  # of the output, whose end waits for a flush timer
Receiver = Callable[[int, Path], AbstractContextManager[Running]]


@dataclass(frozen=True)
class Load:
    """Each connection repeats a request of its own, so that compression finds no repeats among the requests in flight."""

    title: str
    source: Callable[[int], str]  # Sluice's [source] for a port
    fluent_bit_input: str
    requests: list[bytes]
    send: Callable[[int, bytes, int], None]  # sends a request to a port so many times, and waits for each acknowledgement
    expected: dict[str, list[dict[str, object]]]  # for each program, fields that its output must have for the requests' records


@contextlib.contextmanager
def sluice_receiver(build: Path, load: Load, port: int, directory: Path) -> Iterator[Running]:
    daemon = Daemon(build, settings='log.level = "warn"', root=directory, runtime_dir=None)
    daemon.deploy("bench", "edition = 4\n" + load.source(port) + job_section("sink", "file_sink", path=str(directory / "output"), format="raw"))
    try:
        yield Running(daemon.spawn(), time.monotonic())
    finally:
        daemon.stop()
        print(daemon.log(), end="", file=sys.stderr)


def fluent_bit_receiver(program: str, load: Load, port: int, directory: Path) -> AbstractContextManager[Running]:
    return fluent_bit(program, directory, "    flush 0.1\n", f"    name {load.fluent_bit_input}\n    listen 127.0.0.1\n    port {port}\n", "plain")


def warm_up(job: Running, load: Load, port: int, output: Path, expected: list[dict[str, object]]) -> None:
    """Sends each request once, and checks its output."""
    job.wait_until(lambda: listens(port))
    for request in load.requests:
        load.send(port, request, 1)
    job.wait_until(lambda: size(output) > 0 and output.read_bytes().count(b"\n") >= len(expected))
    events = map(json.loads, output.read_bytes().splitlines())
    found = sorted(json.dumps({name: event.get(name) for name in expected[0]}) for event in events)
    if found != sorted(map(json.dumps, expected)):
        raise SystemExit(f"the output differs from the input, and starts with {output.read_bytes()[:1000]!r}")


def measure(receiver: Receiver, load: Load, expected: list[dict[str, object]], repeats: int, directory: Path) -> Figures:
    port, output, records = reserve_port(), directory / "output", repeats * len(expected)

    def send(request: bytes) -> float:
        load.send(port, request, repeats)
        return time.monotonic()

    def written() -> float:
        return (size(output) - first_size) / (repeats * first_size)

    with receiver(port, directory) as job, ThreadPoolExecutor(CONNECTIONS) as pool:
        warm_up(job, load, port, output, expected)
        first_size, first_digest = size(output), unordered_digest([output])
        started, cpu = time.monotonic(), job.cpu_seconds()
        senders = [pool.submit(send, request) for request in load.requests]
        job.wait_until(lambda: written() >= TIMED_SHARE or any(sender.done() and sender.exception() for sender in senders))
        delivered = records * written() / (time.monotonic() - started)
        acknowledged = records / (max(sender.result() for sender in senders) - started)
        job.wait_until(lambda: written() >= 1)
        figures = {"acknowledged/s": acknowledged, "delivered/s": delivered,
                   "CPU µs per record": (job.cpu_seconds() - cpu) * 1e6 / records, "peak MiB": job.counter("status", "VmHWM") / 1024,
                   "output bytes per record": first_size / len(expected)}
    if unordered_digest([output]) != (1 + repeats) * first_digest:
        raise SystemExit("the output does not have each record once")
    return figures


def main(description: str | None, load: Load, default_records: int) -> None:
    parser = argparse.ArgumentParser(description=description, epilog="Files are written below $TMPDIR, which should be on a real disk.")
    parser.add_argument("build", type=lambda path: Path(path).resolve(), help="release build directory")
    parser.add_argument("--records", type=int, default=default_records)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    repeats = max(1, options.records // len(load.expected["Sluice"]))
    receivers: dict[str, Receiver] = {"Sluice": functools.partial(sluice_receiver, options.build, load)}
    if program := shutil.which("fluent-bit"):
        receivers["Fluent Bit"] = functools.partial(fluent_bit_receiver, program, load)

    def case(name: str, times: int = 1) -> Callable[[Path], Figures]:
        return functools.partial(measure, receivers[name], load, load.expected[name], times * repeats)

    print(f"{load.title}, {repeats * len(load.expected['Sluice']):,} records")
    results = medians(options.rounds, {name: case(name) for name in receivers})
    results |= medians(1, {"Sluice, ten times the input": case("Sluice", 10)})
    for rate in "acknowledged/s", "delivered/s":
        print_ratio(results, rate, ("Sluice", "Fluent Bit"), ">= 2")
    print_ratio(results, "peak MiB", ("Sluice, ten times the input", "Sluice"), "about 1")
