#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects and runs the suites of suites.toml. Run it from the root of the repository."""
import argparse
import fnmatch
import json
import os
import random
import re
import shlex
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from changes import BuildGraph, changed_files, component, output_of, with_imports

DAEMON = ["sluice", "sluice-plugin-host", "sluice-jq"]
# Files outside the components that decide how every suite is built or run.
COMMON_PATHS = [".ci", "cmake", "CMakeLists.txt", "CMakePresets.json", "VERSION", "scripts/setup.sh", "scripts/lib/stages.sh",
                "core/CMakeLists.txt", "runtime/CMakeLists.txt", "connectors/CMakeLists.txt", "connectors/lib/CMakeLists.txt",
                "tests/CMakeLists.txt", "tests/python_tests.cmake", "tests/servers/CMakeLists.txt"]
SANITIZED_SLOWDOWN = 3
SANITIZED_BUILD_MINUTES = 12
COMMAND_TIMEOUT_SECONDS = 3000
TIMEOUT_MARGIN = 3
# Server tests mostly wait, so the pool runs two more than there are processors.
POOL_SIZE = (os.cpu_count() or 1) + 2
# A suite's few long tests leave about half of the pool to other suites.
POOL_OVERLAP = 2
UNIT_TEST_STAGE = "sanitized_others"
NOT_STARTED = 199  # no test or wrapper exits with this code


@dataclass
class Suite:
    """suites.toml describes the fields."""
    paths: list[str]
    core: list[str]
    long: list[str] = field(default_factory=list)
    minutes: int = 0
    core_minutes: int = 2
    plugins: list[str] = field(default_factory=list)
    programs: list[str] = field(default_factory=list)
    setup: list[str] = field(default_factory=list)
    long_setup: list[str] = field(default_factory=list)

    def own_paths(self) -> list[str]:
        return self.paths + re.findall(r"\S+/install\.sh", " ".join(self.setup + self.long_setup))

    def checks(self, part: str) -> list[str]:
        if part == "sanitized":  # commands name the release build, and the long part repeats selected cases
            return [check for check in self.core + self.long if " " not in check]
        return self.core if part == "core" else self.long

    def sanitized_minutes(self) -> int:
        return SANITIZED_BUILD_MINUTES + (self.core_minutes + self.minutes) * SANITIZED_SLOWDOWN

    def pool_minutes(self) -> int:
        """The time that the long part adds to the pool. A command runs alone."""
        return self.minutes if any(check.startswith("$") for check in self.long) else -(-self.minutes // POOL_OVERLAP)


class Step(NamedTuple):
    name: str
    minutes: int
    pool_minutes: int = 0  # 0 if the step does not run in the pool


class Test(NamedTuple):
    command: list[str]
    directory: str
    timeout: float
    alone: bool = False


def load() -> tuple[dict[str, Suite], dict[str, int]]:
    tables = tomllib.loads(Path(".ci/suites.toml").read_text())
    stages = tables.pop("rotating_stages")
    return {name: Suite(**table) for name, table in tables.items()}, stages


def matching(files: Iterable[Path], patterns: list[str]) -> set[Path]:
    """A Markdown file matches only a pattern that names it."""
    names = [str(file) for file in files]
    return {Path(name) for pattern in patterns for name in fnmatch.filter(names, pattern) + fnmatch.filter(names, f"{pattern}/*")
            if pattern.endswith(".md") or not name.endswith(".md")}


def touched(suites: dict[str, Suite], files: set[Path], graph: BuildGraph) -> dict[str, bool]:
    """Maps each suite that depends on the files to whether they are its own subject, and not only parts of the daemon or the test kit."""
    changed = files | ({component(file) for file in files if file.suffix != ".md"} - {Path()})
    everything = matching(files, COMMON_PATHS) or changed & graph.dependencies(DAEMON)
    result = {}
    for name, suite in suites.items():
        if matching(files, suite.own_paths()) or changed & graph.dependencies(suite.plugins):
            result[name] = True
        elif everything or files & with_imports(matching(graph.tracked, suite.paths)):
            result[name] = False
    return result


def rotation(suites: dict[str, Suite], stages: dict[str, int], subjects: set[str], seed: str) -> list[Step]:
    """Orders the optional steps. One step of each kind comes first, so that no kind starves."""
    chance = random.Random(seed)
    sanitized = chance.choice([name for name, suite in suites.items() if suite.checks("sanitized")])
    long = {name: Step(f"{name}:long", suite.minutes, suite.pool_minutes()) for name, suite in suites.items() if suite.long}
    kinds = [[step for name, step in long.items() if name in subjects],
             [Step(UNIT_TEST_STAGE, stages[UNIT_TEST_STAGE])],
             [*(Step(name, minutes) for name, minutes in stages.items() if name != UNIT_TEST_STAGE),
              Step(f"{sanitized}:sanitized", suites[sanitized].sanitized_minutes())],
             [step for name, step in long.items() if name not in subjects]]
    for steps in kinds:
        chance.shuffle(steps)
    first = [step for steps in kinds for step in steps[:1]]
    chance.shuffle(first)
    return first + [step for steps in kinds for step in steps[1:]]


def quoted(*words: object) -> str:
    return " ".join(f"[==[{word}]==]" for word in words)


def registered_tests(build: Path, *selection: str) -> dict[str, Test]:
    with tempfile.TemporaryDirectory() as folder:  # CTest overwrites the log in its directory, where another run may be writing
        Path(folder, "CTestTestfile.cmake").write_text(f"subdirs({quoted(build.resolve())})")
        listing = json.loads(output_of("env", "-C", folder, "ctest", "--show-only=json-v1", *selection))
    tests = {}
    for test in listing["tests"]:
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        tests[test["name"]] = Test(test.get("command", []), properties["WORKING_DIRECTORY"], properties.get("TIMEOUT", COMMAND_TIMEOUT_SECONDS))
    return tests


def resolve(check: str, registered: dict[str, Test]) -> dict[str, Test]:
    pattern, *arguments = shlex.split(check)
    if pattern == "$":
        return {shlex.join(arguments): Test(["env", *arguments], os.getcwd(), COMMAND_TIMEOUT_SECONDS, alone=True)}
    found = {f"{name}.selected" if arguments else name: test._replace(command=test.command + arguments)
             for name, test in registered.items() if fnmatch.fnmatch(name, pattern)}
    if not found:
        raise SystemExit(f"suites: no test matches {pattern}")
    return found


def narrow_margins(tests: dict[str, Test], results: Path) -> list[str]:
    """Describes each test in CTest's JUnit file that would time out on a machine TIMEOUT_MARGIN times as slow."""
    times = [(case.attrib["name"], float(case.attrib["time"])) for case in ElementTree.parse(results).iterfind("testcase")]
    # The name of a parameterised test can contain an address, which changes when the tests are listed again.
    return [f"{name}: {seconds:.0f} of {tests[name].timeout:.0f} s" for name, seconds in times
            if name in tests and seconds * TIMEOUT_MARGIN > tests[name].timeout]


def print_margins(tests: dict[str, Test], results: Path) -> None:
    narrow = narrow_margins(tests, results)
    print(f"--- tests that used over 1/{TIMEOUT_MARGIN} of their timeout: {len(narrow)}", *narrow, sep="\n", flush=True)


def declaration(name: str, test: Test, deadline: float | None) -> str:
    """CTest starts the highest cost first. A test that runs alone gets it, because it would otherwise wait until the deadline has passed."""
    command, properties = test.command, f"WORKING_DIRECTORY {quoted(test.directory)} TIMEOUT {test.timeout} RUN_SERIAL {test.alone}"
    if deadline is not None:
        command = ["sh", "-c", f'[ "$(date +%s)" -lt {deadline:.0f} ] || exit {NOT_STARTED}\nexec "$@"', "sh", *command]
        properties += f" SKIP_RETURN_CODE {NOT_STARTED} COST {2 if test.alone else 1}"
    return f"add_test({quoted(name, *command)})\nset_tests_properties({quoted(name)} PROPERTIES {properties})\n"


def run_tests(tests: dict[str, Test], folder: Path, parallel: int = POOL_SIZE, deadline: float | None = None) -> int:
    """Runs the tests as one CTest project. No test starts after the deadline, a Unix time; CTest lists those as not run."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "CTestTestfile.cmake").write_text("".join(declaration(name, test, deadline) for name, test in tests.items()))
    results = folder.resolve() / "results.xml"
    results.unlink(missing_ok=True)
    status = subprocess.call(["ctest", "--test-dir", folder, "--parallel", str(parallel), "--output-on-failure", "--no-tests=error",
                              "--output-junit", results, "--test-output-truncation", "head"])
    if results.exists():
        print_margins(tests, results)
    if status != 0:
        subprocess.call(["scripts/lib/failed_tests.py", results])
    return status


def set_up(suites: list[Suite], part: str, deadline: float | None) -> None:
    for command in dict.fromkeys(command for suite in suites for command in suite.setup + (suite.long_setup if part != "core" else [])):
        if deadline is not None and time.time() >= deadline:
            return  # no test will start
        subprocess.run(command, shell=True, check=True)


def main() -> int:
    suites, stages = load()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=Path("build/release"), help="a build of the target `product`")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("steps", help="print every SUITE:PART")
    for command, text in (("touched", "the suites that depend on the files"), ("subjects", "those whose own plugins or paths they are"),
                          ("rotation", "the optional steps in order, each with its minutes alone and in the pool")):
        commands.add_parser(command, help=f"print {text}").add_argument("files", nargs="*", type=Path, help="default: the changed files")
    commands.add_parser("programs", help="print the test programs that the suites' long parts need").add_argument("suites", nargs="+", choices=suites)
    commands.add_parser("margins", help="print the tests in a JUnit file that came near their timeout").add_argument("results", type=Path)
    run = commands.add_parser("run", help="run one part of these suites, in one pool")
    run.add_argument("--start-within", type=int, metavar="SECONDS", help="leave out the tests that cannot start in this time")
    parts = ("core", "long", "sanitized")
    run.add_argument("part", choices=parts)
    run.add_argument("suites", nargs="+", choices=suites)
    arguments = parser.parse_args()

    if arguments.command == "run":
        deadline = None if arguments.start_within is None else int(time.time()) + arguments.start_within
        chosen = [suites[name] for name in arguments.suites]
        if deadline is not None and arguments.part == "core":
            random.Random(os.environ.get("SLUICE_TEST_SEED", "")).shuffle(chosen)  # other commits leave out other suites
        set_up(chosen, arguments.part, deadline)
        registered = registered_tests(arguments.build, "-LE", "^job$")  # a quick job repeats one case of another test
        tests = {name: test for suite in chosen for check in suite.checks(arguments.part) for name, test in resolve(check, registered).items()}
        return run_tests(tests, arguments.build / "suites" / arguments.part, deadline=deadline)
    if arguments.command == "steps":
        print(*(f"{name}:{part}" for name, suite in suites.items() for part in parts if suite.checks(part)))
    elif arguments.command == "margins":
        print_margins(registered_tests(arguments.build), arguments.results)
    elif arguments.command == "programs":
        print(*sorted({program for name in arguments.suites for program in suites[name].programs}))
    else:
        selected = touched(suites, set(arguments.files) or changed_files(), BuildGraph(arguments.build))
        subjects = [name for name, own in selected.items() if own]
        if arguments.command == "touched":
            print(*selected)
        elif arguments.command == "subjects":
            print(*subjects)
        else:
            for step in rotation(suites, stages, set(subjects), os.environ.get("SLUICE_TEST_SEED", "")):
                print(*step)
    return 0


if __name__ == "__main__":
    sys.exit(main())
