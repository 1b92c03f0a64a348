#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects the C++ test programs of scripts/test.sh that CI repeats under ASan and UBSan, and runs them. Run it from the root of the repository."""
import argparse
import os
import random
import re
import sys
from pathlib import Path

from changes import CODE_SUFFIXES, BuildGraph, changed_files, component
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


def included_components(sources: set[Path]) -> set[Path]:
    headers = {Path(name) for source in sources for name in re.findall(r'^#include "(.+)"', source.read_text(), re.MULTILINE)}
    return {component(header) for header in headers if header.exists()}


def touched(programs: dict[str, set[Path]], files: set[Path]) -> set[str]:
    """Selects the programs that lie in a changed folder or are named after it. A folder without its own in tests/unit also selects the programs that include its headers."""
    code = {file for file in files if file.suffix in CODE_SUFFIXES}
    folders = {component(file) for file in code if file.parts[0] != "tests"}
    without_tests = {folder for folder in folders if not ("tests/unit" / folder).is_dir()}
    return {name for name, sources in programs.items()
            if {source.parent for source in sources} & {file.parent for file in code}
            or {part for source in sources for part in source.parent.parts} & {folder.name for folder in folders}
            or included_components(sources) & without_tests}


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
