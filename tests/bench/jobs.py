# SPDX-License-Identifier: Apache-2.0
"""Runs everyday jobs on the daemon with default settings, checks their output and prints ratios to the peers that are installed:
dd, fluent-bit and redis-server. The webhook job needs wrk. Figures are medians of interleaved rounds.
A file job's rate is taken between 10 % and 90 % of its output, which leaves out start-up."""
import argparse
import collections
import contextlib
import filecmp
import functools
import json
import mmap
import os
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.bench.job_runs import Copier, Running, fluent_bit_copy, run, sluice, sluice_copy
from tests.bench.parse_jobs import ACCESS_LOG, JSON_LOG, Event, ParseJob
from tests.support.ports import listens, reserve_port

Figures = dict[str, float]
SAMPLE_LOG = Path(__file__).parents[2] / "scripts/sample/access.log"
TOUCHED_BYTES = 2 << 30
TAIL_RATE = 1000
CONNECTIONS = "64"
BODY = '{"order":1017,"customer":"c-52811","status":"paid","total":"149.90","time":"2026-01-05T10:15:42.25Z"}'


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="sluice-bench-") as directory:
        yield Path(directory)


def touch_memory(length: int = TOUCHED_BYTES) -> None:
    """A virtual machine pays for the first use of each page, which would count against whichever case fills the page cache first."""
    with mmap.mmap(-1, min(length, TOUCHED_BYTES), flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE):
        pass


def medians(rounds: int, cases: dict[str, Callable[[Path], Figures]]) -> dict[str, Figures]:
    results: dict[str, list[Figures]] = {name: [] for name in cases}
    for _ in range(rounds):
        for name, case in cases.items():
            os.sync()
            touch_memory()
            with scratch() as directory:
                results[name].append(case(directory))
    middle = {name: {key: statistics.median(one[key] for one in runs) for key in runs[0]} for name, runs in results.items()}
    for name, figures in middle.items():
        print(f"  {name}: " + ", ".join(f"{key} {value:,.2f}" for key, value in figures.items()), flush=True)
    return middle


def print_ratio(results: dict[str, Figures], key: str, names: tuple[str, str], aim: str) -> None:
    if all(name in results for name in names):
        print(f"  {key}, {names[0]} / {names[1]}: {results[names[0]][key] / results[names[1]][key]:.2f} (aim {aim})")
    else:
        print(f"  {names[1]} is not installed")


def size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def unordered_digest(files: list[Path]) -> int:
    total = 0
    for file in files:
        with file.open("rb") as lines:
            total += sum(map(hash, lines))
    return total


def check_output(inputs: list[Path], directory: Path) -> None:
    output = directory / "output"
    if len(inputs) == 1 and filecmp.cmp(inputs[0], output, shallow=False):
        return
    # Files interleave, and Fluent Bit may reorder its chunks.
    may_reorder = len(inputs) > 1 or (directory / "fluent-bit.conf").exists()
    if not may_reorder or unordered_digest(inputs) != unordered_digest([output]):
        raise SystemExit("the output differs from the input")


def steady_rate(job: Running, output: Path, total: int, lines: int) -> float:
    """Waits for all `total` bytes of the output, and returns the lines per second between a tenth and nine tenths of them."""
    def reach(share: float) -> tuple[int, float]:
        job.wait_until(lambda: size(output) >= share * total)
        return size(output), time.monotonic()

    (first_size, first_time), (last_size, last_time), _ = reach(0.1), reach(0.9), reach(1)
    return lines * (last_size - first_size) / total / (last_time - first_time)


def copy(copier: Copier, source: Path, lines: int, directory: Path) -> Figures:
    inputs = list(source.glob("*.log"))
    total = sum(map(size, inputs))
    with copier(source / "*.log", directory) as job:
        rate = steady_rate(job, directory / "output", total, lines)
        with (directory / "output").open("rb") as output:
            os.fdatasync(output)
        figures = {"lines/s": rate, "seconds": time.monotonic() - job.started, "CPU s": job.cpu_seconds(),
                   "peak MiB": job.counter("status", "VmHWM") / 1024, "writes/input": job.counter("io", "write_bytes") / total}
    check_output(inputs, directory)
    stored = sum(file.stat().st_blocks * 512 for file in (directory / "data/groups").rglob("*"))
    return figures | {"stored MiB": stored / 2**20, "stored/input": stored / total} if stored else figures


def dd(source: Path, directory: Path) -> Figures:
    started = time.monotonic()
    subprocess.run(["dd", f"if={source}", f"of={directory}/output", "bs=1M", "conv=fdatasync", "status=none"], check=True)
    return {"seconds": time.monotonic() - started}


def read_sample(logs: list[Path]) -> list[bytes]:
    sample = [line + b"\n" for log in logs for line in log.read_bytes().removeprefix(b"\xef\xbb\xbf").splitlines() if line]
    if not sample:
        raise SystemExit("the files given to --logs have no lines")
    return sample


def write_lines(path: Path, sample: list[bytes], first: int, count: int) -> None:
    with path.open("wb") as file:
        file.writelines(sample[n % len(sample)] for n in range(first, first + count))


def file_job(options: argparse.Namespace) -> None:
    with scratch() as source:
        write_lines(source / "app.log", options.sample, 0, options.lines)
        print(f"File to file, {options.lines:,} lines, {size(source / 'app.log') / 1e6:.0f} MB "
              "(aims: peak < 64 MiB, stored/input <= 0.35, writes/input <= 1.6)")
        cases = {name: functools.partial(copy, copier, source, options.lines) for name, copier in options.copiers.items()}
        results = medians(options.rounds, {**cases, "dd": functools.partial(dd, source / "app.log")})
    print_ratio(results, "lines/s", ("Sluice", "Fluent Bit"), ">= 3")
    print_ratio(results, "seconds", ("dd", "Sluice"), ">= 0.35")


def canonical(event: Event, with_time: bool) -> str:
    return json.dumps({name: value for name, value in event.items() if with_time or name != "time"}, sort_keys=True)


def check_events(events: list[Event | None], lines: int, directory: Path) -> None:
    """Sluice must keep the order. Fluent Bit may reorder its chunks, and leaves the time as it was written."""
    is_sluice = not (directory / "fluent-bit.conf").exists()
    wanted = [event and canonical(event, is_sluice) for event in events]
    expected = filter(None, (wanted[n % len(wanted)] for n in range(lines)))
    with (directory / "output").open("rb") as output:
        found = map(functools.cache(lambda line: canonical(json.loads(line), is_sluice)), output)
        equal = list(found) == list(expected) if is_sluice else collections.Counter(found) == collections.Counter(expected)
    if not equal:
        raise SystemExit("the output is not the expected one")


def parse(copier: Copier, parse_job: ParseJob, source: Path, lines: int, sizes: list[int], directory: Path) -> Figures:
    """`sizes` has the output's bytes for each line of the sample."""
    total = sum(sizes) * (lines // len(sizes)) + sum(sizes[:lines % len(sizes)])
    with copier(source / "*.log", directory, job=parse_job) as job:
        figures = {"lines/s": steady_rate(job, directory / "output", total, lines), "CPU s": job.cpu_seconds(), "peak MiB": job.counter("status", "VmHWM") / 1024}
    check_events(parse_job.sample()[1], lines, directory)
    return figures


def parsing_job(parse_job: ParseJob, options: argparse.Namespace) -> None:
    sample, events = parse_job.sample()
    with scratch() as source:
        write_lines(source / "app.log", sample, 0, options.lines)
        print(f"{parse_job.title}: {options.lines:,} lines, {size(source / 'app.log') / 1e6:.0f} MB (aim: peak < 64 MiB)")
        cases: dict[str, Callable[[Path], Figures]] = {}
        for name, copier in options.copiers.items():
            extra = 1 if name == "Sluice" else 1 + parse_job.fluent_bit_extra_bytes
            sizes = [len(json.dumps(event, separators=(",", ":"))) + extra if event else 0 for event in events]
            cases[name] = functools.partial(parse, copier, parse_job, source, options.lines, sizes)
        print_ratio(medians(options.rounds, cases), "lines/s", ("Sluice", "Fluent Bit"), parse_job.aim)


def many_files_job(options: argparse.Namespace) -> None:
    for lines in (1, 500):
        print(f"Many files, lines per file: {lines}")
        with scratch() as few, scratch() as many:
            cases: dict[str, Callable[[Path], Figures]] = {}
            for source, files in ((few, 400), (many, 4000)):
                for n in range(files):
                    write_lines(source / f"app{n}.log", options.sample, n * lines, lines)
                cases[f"{files} files"] = functools.partial(copy, options.copiers["Sluice"], source, files * lines)
            results = medians(options.rounds, cases)
        for key in ("seconds", "stored MiB"):
            print_ratio(results, key, ("4000 files", "400 files"), "about 10 or less")


def tail(copier: Copier, options: argparse.Namespace, directory: Path) -> Figures:
    with scratch() as source, (source / "app.log").open("wb", buffering=0) as log:
        log.write(options.sample[0])
        with copier(source / "*.log", directory) as job:
            job.wait_until(lambda: size(directory / "output") > 0)
            started, cpu = time.monotonic(), job.cpu_seconds()
            for n in range(options.seconds * TAIL_RATE):
                time.sleep(max(0.0, started + n / TAIL_RATE - time.monotonic()))
                log.write(options.sample[n % len(options.sample)])
            job.wait_until(lambda: size(directory / "output") >= log.tell())
            cpu = job.cpu_seconds() - cpu
        check_output([source / "app.log"], directory)
    return {"% of a core": 100 * cpu / options.seconds}


def tail_job(options: argparse.Namespace) -> None:
    print(f"Tailing {TAIL_RATE} lines/s, one write per line")
    results = medians(options.rounds, {name: functools.partial(tail, copier, options) for name, copier in options.copiers.items()})
    print_ratio(results, "% of a core", ("Sluice", "Fluent Bit"), "<= 0.5")


def webhook(options: argparse.Namespace, directory: Path) -> Figures:
    port = reserve_port()
    (directory / "post.lua").write_text(f'wrk.method = "POST"\nwrk.body = [[{BODY}]]\n')
    with sluice(options.build, directory, webhook_source={"port": port}) as job:
        job.wait_until(lambda: listens(port))
        report = subprocess.check_output(["wrk", "-t1", "-c", CONNECTIONS, f"-d{options.seconds}", "-s", "post.lua",
                                          f"http://127.0.0.1:{port}/"], cwd=directory, text=True)
        topic = json.loads(subprocess.check_output([options.build / "bin/sluice", "topic", "describe", "bench/records", "--json"], cwd=directory))
    if "Non-2xx" in report or topic["partitions"][0]["next_offset"] < int(re.findall(r"(\d+) requests in", report)[0]):
        raise SystemExit(f"not every request was stored:\n{report}")
    return {"requests/s": float(re.findall(r"Requests/sec:\s*(\S+)", report)[0])}


def redis(options: argparse.Namespace, directory: Path) -> Figures:
    port = reserve_port()
    with run(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--appendonly", "yes", "--appendfsync", "always"],
             directory) as job:
        job.wait_until(lambda: listens(port))
        report = subprocess.check_output(["redis-benchmark", "-p", str(port), "-c", CONNECTIONS, "-n", str(options.seconds * 40_000), "--csv",
                                          "XADD", "records", "*", "body", BODY], text=True)
    return {"requests/s": float(report.splitlines()[-1].split(",")[-7].strip('"'))}  # six latencies follow the rate


def webhook_job(options: argparse.Namespace) -> None:
    print(f"Durable requests of {len(BODY)} bytes on {CONNECTIONS} connections")
    if not shutil.which("wrk"):
        print("  wrk is not installed")
        return
    cases: dict[str, Callable[[Path], Figures]] = {"Sluice": functools.partial(webhook, options)}
    if shutil.which("redis-server"):
        cases["Redis"] = functools.partial(redis, options)
    print_ratio(medians(options.rounds, cases), "requests/s", ("Sluice", "Redis"), ">= 1")


def main() -> None:
    jobs: dict[str, Callable[[argparse.Namespace], None]] = {
        "file": file_job, "access-log": functools.partial(parsing_job, ACCESS_LOG), "json": functools.partial(parsing_job, JSON_LOG),
        "many-files": many_files_job, "tail": tail_job, "webhook": webhook_job}
    parser = argparse.ArgumentParser(description=__doc__, epilog="Files are written below $TMPDIR, which should be on a real disk.")
    parser.add_argument("build", type=lambda path: Path(path).resolve(), help="release build directory")
    parser.add_argument("--jobs", nargs="+", choices=jobs, default=list(jobs))
    parser.add_argument("--logs", nargs="+", type=Path, default=[SAMPLE_LOG],
                        help="UTF-8 log files, repeated to make the input; the default is a generated sample")
    parser.add_argument("--lines", type=int, default=4_000_000)
    parser.add_argument("--seconds", type=int, default=4, help="length of a tail or webhook round")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    options.sample = read_sample(options.logs)
    options.copiers = {"Sluice": functools.partial(sluice_copy, options.build)}
    if fluent_bit := shutil.which("fluent-bit"):
        options.copiers["Fluent Bit"] = functools.partial(fluent_bit_copy, fluent_bit)
    for name in options.jobs:
        jobs[name](options)


if __name__ == "__main__":
    main()
