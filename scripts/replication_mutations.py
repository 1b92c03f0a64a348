#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Breaks the rules of replication one at a time and counts the seeds until the simulator finds each.

    cmake --preset mutation && cmake --build --preset mutation --target sluice-sim
    scripts/replication_mutations.py [--build DIR] [--only NAME...] [--keep FILE] [--write]

Each search runs from several starting seeds. The exit code is 1 if any search fails or the median exceeds 500 seeds.
"""
import argparse
import collections
import concurrent.futures
import os
import re
import statistics
import subprocess
import sys

from lib import kept, mutation_rules

TABLE = os.path.join(mutation_rules.ROOT, "docs/internals/replication-mutations.md")
FIRST_SEEDS = [1 + 100_000 * i for i in range(9)]
SEEDS_MAX = 10_000
MEDIAN_MAX = 500
SECONDS_MAX = 900

Found = collections.namedtuple("Found", "seeds invariant")


def simulate(program, rule, first, seeds):
    return subprocess.run([program, "--first-seed", str(first), "--seeds", str(seeds)], env=mutation_rules.environment_with(rule),
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=SECONDS_MAX,
                          encoding="utf-8", errors="replace")


def search(program, rule, first):
    """None if no seed finds it."""
    try:
        done = simulate(program, rule, first, SEEDS_MAX)
    except subprocess.TimeoutExpired:
        return None
    said = re.search(r"^seed (\d+): (.*)$", done.stdout, re.MULTILINE)
    if done.returncode != 1 or not said:
        return None
    asserted = re.search(r"(\w+\.[ch]pp):\d+: assertion failed: (.*)$", done.stdout, re.MULTILINE)
    invariant = f"assertion in {asserted.group(1)}" if asserted else said.group(2).split(":")[0]
    return Found(int(said.group(1)) - first + 1, invariant)


def search_all(program, rule):
    found = []
    for first in FIRST_SEEDS:
        found.append(search(program, rule, first))
        if found[-1] is None:
            break
    return found


def found_in(results, program, rule):
    """The same, from what is kept if it is there."""
    found = results.get(rule.name, lambda: search_all(program, rule))
    return [one and Found(*one) for one in found]


def row(rule, found):
    """The row of the table, and whether the simulator is good enough for this rule."""
    if found[-1] is None:
        return f"| `{rule.name}` | none within {SEEDS_MAX} | | |", False
    seeds = [one.seeds for one in found]
    median = int(statistics.median(seeds))
    fired = ", ".join(name for name, _ in collections.Counter(one.invariant for one in found).most_common())
    return f"| `{rule.name}` | {median} | {max(seeds)} | {fired} |", median <= MEDIAN_MAX


HEAD = """# Replication mutation results

Each row disables one rule of `core/base/mutation.def` and counts the seeds until [the simulator](simulator.md) reports a violated invariant (`tests/simulation/vsr/checks.hpp`).
The search runs from {places} starting points, for at most {seeds} seeds each. `scripts/replication_mutations.py --write` generates this page.

| Mutation | Median seeds | Maximum seeds | Violated invariants |
|---|---|---|---|
"""


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mutation_rules.add_options(parser)
    parser.add_argument("--keep", metavar="FILE", help="save results here and resume from them")
    parser.add_argument("--write", action="store_true", help="update docs/internals/replication-mutations.md")
    arguments = parser.parse_args()
    program = os.path.join(os.path.abspath(arguments.build), "bin", "sluice-sim")
    rules = mutation_rules.read_rules(replication=True)
    chosen = mutation_rules.choose(rules, arguments)
    whole = simulate(program, None, FIRST_SEEDS[0], 100)
    if whole.returncode != 0:
        sys.exit(f"replication_mutations: sluice-sim fails without any mutation\n{whole.stdout}")
    results = kept.Kept(arguments.keep, program)
    rows, survivors = [], 0
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for rule, found in zip(chosen, pool.map(lambda rule: found_in(results, program, rule), chosen)):
            text, good = row(rule, found)
            survivors += not good
            rows.append(text)
            print(text if good else f"SURVIVES {text}", flush=True)
    if arguments.write:
        if arguments.only:
            sys.exit("replication_mutations: --write cannot be combined with --only")
        with open(TABLE, "w", encoding="utf-8") as table:
            table.write(HEAD.format(places=len(FIRST_SEEDS), seeds=SEEDS_MAX) + "\n".join(rows) + "\n")
    print(f"replication_mutations: {len(chosen)} rules broken, {survivors} survivors")
    return 1 if survivors else 0


if __name__ == "__main__":
    sys.exit(main())
