#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs many seeds of the simulator of replication and sums what they exercised.

    cmake --preset mutation && cmake --build --preset mutation --target sluice-sim
    scripts/replication_fleet.py [--build DIR] [--first-seed N] [--seeds K] [--jobs J] [--keep FILE] [--write]
    scripts/replication_fleet.py --same DIR...

The first form exits with 1 if a seed fails or a range exercises too little. The second checks that several builds run the same seeds identically.
"""
import argparse
import collections
import concurrent.futures
import os
import re
import subprocess
import sys

from lib import kept

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PAGE = os.path.join(ROOT, "docs/internals/replication-fleet.md")
RANGE = 10_000  # seeds of one process
SAME_SEEDS = 20
MOST = re.compile(r"(of one step at most)$")
LEAST = re.compile(r"(of one seed at least)$")


def program(build):
    return os.path.join(os.path.abspath(build), "bin", "sluice-sim")


def simulate(build, *arguments):
    environment = {name: value for name, value in os.environ.items() if name != "SLUICE_MUTATION"}
    return subprocess.run([program(build), *map(str, arguments)], env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")


def run_range(build, first, seeds):
    """What happened, by its name; the exit code is 0 and nothing else."""
    done = simulate(build, "--first-seed", first, "--seeds", seeds)
    said = re.search(rf"^{seeds} seeds: (.*)$", done.stdout, re.MULTILINE)
    print(f"{first}..{first + seeds - 1}: exit code {done.returncode}: {done.stdout.strip()}", flush=True)
    if done.returncode != 0 or not said:
        sys.exit(f"replication_fleet: seeds {first} to {first + seeds - 1} failed")
    return {name: int(number) for number, name in re.findall(r"(\d+) ([^,]+)", said.group(1))}


def sum_up(ranges):
    sums = collections.OrderedDict()
    for one in ranges:
        for name, number in one.items():
            join = max if MOST.search(name) else min if LEAST.search(name) else int.__add__
            sums[name] = join(sums[name], number) if name in sums else number
    return sums


HEAD = """# Replication simulator coverage

[The simulator](simulator.md) ran {seeds} seeds ({first} to {last}) without violating an invariant, built with {compiler} at {optimised}.
Each range of {range} seeds also met the minimum counts in `tests/simulation/vsr/sluice_sim.cpp`. `scripts/replication_fleet.py --write` generates this page.

| Counter | Total | Per seed |
|---|---|---|
"""
# Row titles for the counters whose short names do not explain themselves.
TITLES = {
    "answered": "requests answered",
    "known requests": "duplicate requests recognised",
    "in doubt": "replicas in doubt",
    "old disks refused": "rolled-back disks rejected",
    "back from a lost disk": "recoveries from a lost disk",
    "two in doubt": "two replicas in doubt at once",
    "fenced": "replicas fenced",
    "cuts": "links cut",
    "ends of all logs lost": "tails of all logs lost",
    "end of one log kept": "tail of only one log kept",
    "doubles refused": "cloned nodes rejected",
    "groups left by all nodes": "groups deleted on all nodes",
    "born in a later view": "replicas created in a later view",
    "born late": "replicas created late",
    "late notices": "late disk completions",
    "entries committed there": "entries committed in real hosts",
    "checkpoints installed there": "checkpoints installed in real hosts",
    "events of one seed at least": "minimum events per seed",
    "groups of one seed at least": "minimum groups per seed",
    "replicas of one seed at least": "minimum replicas per seed",
    "messages of one step at most": "maximum messages per step",
}


def made_by(build):
    """The compiler of a build, and how much it optimises."""
    cache = open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8").read()
    setting = lambda name: re.search(rf"^{name}:\w+=(.*)$", cache, re.MULTILINE).group(1)  # noqa: E731
    said = subprocess.run([setting("CMAKE_CXX_COMPILER"), "--version"], check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout
    version = re.search(r"(clang|g\+\+).*?(\d+\.\d+\.\d+)", said)
    flags = setting("CMAKE_CXX_FLAGS_" + setting("CMAKE_BUILD_TYPE").upper())
    return {"compiler": f"{version.group(1)} {version.group(2)}", "optimised": re.search(r"-O\w", flags).group(0)}


def row(name, number, seeds):
    if MOST.search(name) or LEAST.search(name):
        return f"| {TITLES.get(name, name)} | {number} | |\n"
    return f"| {TITLES.get(name, name)} | {number:,} | {number / seeds:.2f} |\n".replace(",", " ")


def same(builds):
    hashes = {build: re.findall(r"^\d+ [0-9a-f]{16}$", simulate(build, "--first-seed", 1, "--seeds", SAME_SEEDS, "--hashes").stdout,
                                re.MULTILINE) for build in builds}
    for build, found in hashes.items():
        if len(found) != SAME_SEEDS or found != hashes[builds[0]]:
            sys.exit(f"replication_fleet: {build} does not run seeds 1 to {SAME_SEEDS} as {builds[0]} does")
    print(f"replication_fleet: seeds 1 to {SAME_SEEDS} are the same in {len(builds)} builds")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default=os.path.join(ROOT, "build/mutation"))
    parser.add_argument("--first-seed", type=int, default=20_000)
    parser.add_argument("--seeds", type=int, default=RANGE)
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="ranges at a time")
    parser.add_argument("--keep", metavar="FILE", help="save results here and resume from them")
    parser.add_argument("--write", action="store_true", help="update docs/internals/replication-fleet.md")
    parser.add_argument("--same", nargs="+", metavar="DIR", help="compare these builds, and run nothing else")
    arguments = parser.parse_args()
    if arguments.same:
        same(arguments.same)
        return
    if arguments.seeds % RANGE != 0:
        sys.exit(f"replication_fleet: --seeds must be a multiple of {RANGE}")
    last = arguments.first_seed + arguments.seeds
    results = kept.Kept(arguments.keep, program(arguments.build))

    def one(first):
        return results.get(str(first), lambda: run_range(arguments.build, first, RANGE))

    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        sums = sum_up(pool.map(one, range(arguments.first_seed, last, RANGE)))
    rows = [row(name, number, arguments.seeds) for name, number in sums.items()]
    print("".join(rows), end="")
    if arguments.write:
        with open(PAGE, "w", encoding="utf-8") as page:
            head = HEAD.format(range=RANGE, first=arguments.first_seed, last=last - 1, seeds=arguments.seeds, **made_by(arguments.build))
            page.write(head + "".join(rows))


if __name__ == "__main__":
    main()
