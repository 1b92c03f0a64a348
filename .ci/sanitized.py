#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects the C++ test programs of scripts/test.sh that CI repeats under ASan and UBSan, and runs them. Run it from the root of the repository."""
import argparse
import os
import random
import re
import sys
from functools import cache
from pathlib import Path

from changes import CODE_SUFFIXES, BuildGraph, changed_files, component, git_files
from suites import Test, registered_tests, run_tests

SHARES = 4
PARALLEL_TESTS = 3


def default_tests(build: Path) -> dict[str, Test]:
    return registered_tests(build, "-LE", "^(suite|sweep)$")


def programs_of(test: Test, build: Path) -> set[str]:
    return {Path(word).name for word in test.command if Path(word).parent == build.resolve() / "bin"}


def test_programs(graph: BuildGraph) -> dict[str, set[Path]]:
    """Maps each test program to its own source files."""
    names = {name for test in default_tests(graph.build).values() for name in programs_of(test, graph.build)}
    return {name: graph.sources(name) for name in names}


@cache
def includers() -> dict[Path, set[Path]]:
    """Maps each component to the files that include one of its headers by its path from the root."""
    found: dict[Path, set[Path]] = {}
    for file in git_files("ls-files", "*.cpp", "*.hpp"):
        for header in re.findall(r'^#include "(.+)"', file.read_text() if file.exists() else "", re.MULTILINE):
            if Path(header).exists():
                found.setdefault(component(Path(header)), set()).add(file)
    return found


def programs_for(folder: Path, programs: dict[str, set[Path]], visited: frozenset[Path] = frozenset()) -> set[str]:
    """A folder's tests lie in folders of its name. Without any in tests/unit, those that include its headers count too, or else those of its users."""
    found = {name for name, sources in programs.items() if any(folder.name in source.parent.parts for source in sources)}
    if ("tests/unit" / folder).is_dir():
        return found
    files = includers().get(folder, set())
    found |= {name for name, sources in programs.items() if sources & files}
    users = {component(file) for file in files if file.parts[0] != "tests"} - visited - {folder}
    return found or {name for user in users for name in programs_for(user, programs, visited | {folder})}


def touched(programs: dict[str, set[Path]], files: set[Path]) -> set[str]:
    """Selects the programs that have a source in a changed folder, and those that test one."""
    code = {file for file in files if file.suffix in CODE_SUFFIXES}
    changed = {name for name, sources in programs.items() if {source.parent for source in sources} & {file.parent for file in code}}
    return changed.union(*(programs_for(folder, programs) for folder in {component(file) for file in code if file.parts[0] != "tests"}))


def share(programs: dict[str, set[Path]], seed: str) -> set[str]:
    """One of SHARES parts of the programs. Neighbouring folders stay together, because they need the same libraries."""
    ordered = sorted(programs, key=lambda name: (sorted(programs[name]), name))
    index = random.Random(seed).randrange(SHARES)
    return set(ordered[len(ordered) * index // SHARES:len(ordered) * (index + 1) // SHARES])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    for command, text in (("touched", "the programs that test the files' folders"), ("others", "the seed's share of the other programs")):
        commands.add_parser(command, help=f"print {text}; needs build/plain").add_argument("files", nargs="*", type=Path, help="default: the changed files")
    commands.add_parser("run", help="run the tests of these programs in build/dev").add_argument("programs", nargs="+")
    arguments = parser.parse_args()

    if arguments.command == "run":
        build, wanted = Path("build/dev"), set(arguments.programs)
        tests = {name: test for name, test in default_tests(build).items() if programs_of(test, build) & wanted}
        if missing := wanted.difference(*(programs_of(test, build) for test in tests.values())):
            raise SystemExit(f"sanitized: {build} has no tests of {', '.join(sorted(missing))}; build these targets first")
        return run_tests(tests, build / "suites" / "programs", PARALLEL_TESTS)
    programs = test_programs(BuildGraph(Path("build/plain")))
    selected = touched(programs, set(arguments.files) or changed_files())
    print(*sorted(selected if arguments.command == "touched" else share(programs, os.environ.get("SLUICE_TEST_SEED", "")) - selected))
    return 0


if __name__ == "__main__":
    sys.exit(main())
