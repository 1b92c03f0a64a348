#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Breaks the rules of core/base/mutation.def one at a time and prints the test that each one trips.

    cmake --preset mutation && cmake --build --preset mutation --target mutations
    scripts/mutations.py [--build DIR] [--only NAME...] [--jobs N]

For each mutation the test binaries run until a test fails or times out, starting with the unit tests of the mutation's folder.
A binary must first pass without a mutation; the build directory remembers that until the binary changes.
The exit code is 1 if no test detects a mutation.
"""
import argparse
import collections
import concurrent.futures
import fcntl
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

from lib import kept, mutation_rules

BINARIES = ["unit_core_*", "simulation_*"]  # in DIR/bin: what the target `mutations` builds
BASELINE_SECONDS_MAX = 600
TIMEOUT_FACTOR = 5
TIMEOUT_SECONDS_MIN = 60
LIMITS = ["prlimit", f"--as={4 << 30}", f"--fsize={2 << 30}"]  # a broken rule may mean a loop without an end

Run = collections.namedtuple("Run", "status test output seconds")  # status: passed, failed, timeout, not started


def run(build, binary, rule, timeout, tests="*"):
    environment = mutation_rules.environment_with(rule)
    directory = tempfile.mkdtemp(prefix="sluice-mutation-")
    environment["TMPDIR"] = directory
    environment["SLUICE_SIMULATION"] = "full"
    began = time.monotonic()
    status = "passed"
    try:
        done = subprocess.run([*LIMITS, os.path.join(build, "bin", binary), "--gtest_fail_fast", "--gtest_print_time=0", f"--gtest_filter={tests}"],
                              env=environment, cwd=directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout)
        output = done.stdout
        if done.returncode != 0:
            status = "failed"
    except subprocess.TimeoutExpired as expired:
        output = expired.stdout or b""
        status = "timeout"
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    output = output.decode(errors="replace")
    begun = re.findall(r"^\[ RUN      \] (\S+)", output, re.MULTILINE)
    failed = re.findall(r"^\[  FAILED  \] ([^\s,]+)", output, re.MULTILINE)
    if status != "passed" and not begun:
        status = "not started"
    test = failed[0] if failed else begun[-1] if begun else ""
    return Run(status, test, output, time.monotonic() - began)


def said_by(result):
    """What the test said that failed, or the end of everything."""
    said = re.search(rf"^\[ RUN      \] {re.escape(result.test)}$.*?^\[  FAILED  \]", result.output, re.MULTILINE | re.DOTALL)
    return said.group(0) if said else result.output[-4000:]


def usual_seconds(build, binary):
    """The duration of the binary's tests without a mutation, when they must pass."""
    def measure():
        result = run(build, binary, None, BASELINE_SECONDS_MAX)
        if result.status != "passed":
            print(said_by(result), file=sys.stderr)
            sys.exit(f"mutations: {binary} fails without any mutation ({result.status} {result.test})")
        return result.seconds

    path = os.path.join(build, f"{binary}.baseline")
    with open(f"{path}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return kept.Kept(path, os.path.join(build, "bin", binary)).get("seconds", measure)


def files_with(pattern, *folders):
    command = ["git", "-C", mutation_rules.ROOT, "grep", "-lE", pattern, "--", *folders]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True).stdout.split()


def binaries_for(build, rule):
    """The unit tests of the rule's own folders, then the other unit tests, then the simulations."""
    names = [os.path.basename(path) for pattern in BINARIES for path in sorted(glob.glob(os.path.join(build, "bin", pattern)))]
    if not names:
        sys.exit(f"mutations: no tests in {build}/bin: cmake --preset mutation && cmake --build --preset mutation --target mutations")
    own = {f"unit_core_{file.split('/')[1]}" for file in files_with(rf"SLUICE_MUTATED\({rule.name}\)", "core")}
    return sorted(names, key=lambda name: name not in own)


def source_of(test):
    """The file that defines a test such as Suite.Name or Prefix/Suite.Name/0, or else the folder of all tests."""
    suite, _, name = test.partition(".")
    files = files_with(rf"TEST(_F|_P)?\(({suite.replace('/', '|')}), *{name.split('/')[0]}\)", "tests")
    return files[0] if files else "tests"


def trip(build, rule):
    """The outcome of the first binary that notices, with its name; None for a survivor."""
    for binary in binaries_for(build, rule):
        result = run(build, binary, rule, max(TIMEOUT_SECONDS_MIN, TIMEOUT_FACTOR * usual_seconds(build, binary)))
        if result.status != "passed":
            return binary, result
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mutation_rules.add_options(parser)
    arguments = parser.parse_args()
    build = os.path.abspath(arguments.build)
    chosen = mutation_rules.choose(mutation_rules.read_rules(replication=False), arguments)
    survivors = []
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for rule, tripped in zip(chosen, pool.map(lambda rule: trip(build, rule), chosen)):
            if tripped is None:
                survivors.append(rule)
                print(f"SURVIVES {rule.name}: no test detects it  ({rule.sentence})", flush=True)
                continue
            binary, result = tripped
            if result.status == "not started":
                print(said_by(result), file=sys.stderr)
                sys.exit(f"mutations: {binary} did not reach its first test with {rule.name}; is {build} up to date?")
            control = run(build, binary, None, BASELINE_SECONDS_MAX, result.test)
            if control.status != "passed":
                print(said_by(control), file=sys.stderr)
                sys.exit(f"mutations: {result.test} also fails without {rule.name}")
            note = ", timed out" if result.status == "timeout" else ""
            print(f"{rule.name}: {result.test}{note}  ({rule.sentence})", flush=True)
            print(f"detected by {source_of(result.test)}", flush=True)  # .ci/run repeats the mutation when this file changes
    print(f"mutations: {len(chosen)} rules broken, {len(survivors)} survivors")
    return 1 if survivors else 0


if __name__ == "__main__":
    sys.exit(main())
