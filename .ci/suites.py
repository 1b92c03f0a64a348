#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects and runs the suites of suites.toml, which need a server from outside Debian, a chroot, a Python environment or another release."""
import argparse
import os
import subprocess
import sys
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

RECENT_HOURS = 3


@dataclass
class Suite:
    paths: list[str]
    install: list[str] = field(default_factory=list)
    tests: str = ""
    command: list[str] = field(default_factory=list)


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def recent_commits() -> list[str]:
    """The arguments of `git log` for the commits after SLUICE_CI_BASE, or else for the last hours up to HEAD."""
    if base := os.environ.get("SLUICE_CI_BASE"):
        return [f"{base}..HEAD"]
    return [f"--since=@{int(git('log', '-1', '--format=%ct')) - RECENT_HOURS * 3600}"]


def touched(suites: dict[str, Suite]) -> list[str]:
    commits = recent_commits()
    return [name for name, suite in suites.items() if git("log", "-1", "--first-parent", "--format=%h", *commits, "--", *suite.paths, ":!*.md")]


def rotating(suites: dict[str, Suite]) -> list[str]:
    """One of the untouched suites, chosen by the commit hash."""
    chosen = touched(suites)
    rest = [name for name in suites if name not in chosen]
    return [rest[int(git("rev-parse", "HEAD")[-7:], 16) % len(rest)]] if rest else []


def install(scripts: list[str]) -> None:
    for script in scripts:
        subprocess.run(["bash", script], check=True)


def run_server_tests(*selection: str) -> None:
    results = Path("build/dev/Testing/suite.xml").resolve()
    ctest = ["ctest", "--preset", "dev", "-L", "^servers$", *selection, "--output-junit", str(results), "--test-output-truncation", "head"]
    if subprocess.run(ctest).returncode != 0:
        subprocess.run(["scripts/lib/failed_tests.py", results])
        sys.exit(1)


def run(suite: Suite) -> None:
    install(suite.install)
    if suite.tests:
        run_server_tests("-R", f"^({suite.tests})$")
    if suite.command:
        subprocess.run(suite.command, check=True)


def run_unlisted(suites: dict[str, Suite]) -> None:
    """Runs the server tests that no suite lists, so that a new test cannot be forgotten."""
    listed = {installer for suite in suites.values() for installer in suite.install}
    install(sorted({str(path) for path in Path("tests/servers").glob("*/install.sh")} - listed))
    run_server_tests("-E", f"^({'|'.join(suite.tests for suite in suites.values() if suite.tests)})$")


def main() -> None:
    suites = {name: Suite(**table) for name, table in tomllib.loads(Path(".ci/suites.toml").read_text()).items()}
    selections = {"all": lambda: list(suites), "touched": lambda: touched(suites), "rotating": lambda: rotating(suites),
                  "ctest": lambda: [name for name, suite in suites.items() if suite.tests]}
    parser = argparse.ArgumentParser(description=__doc__)
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--list", choices=selections, help="print the names of these suites")
    action.add_argument("--run", choices=suites, help="run a suite on the dev and release builds")
    action.add_argument("--run-unlisted", action="store_true", help="run the server tests that are in no suite")
    arguments = parser.parse_args()
    if arguments.list:
        print(*selections[arguments.list]())
    elif arguments.run:
        run(suites[arguments.run])
    else:
        run_unlisted(suites)


if __name__ == "__main__":
    main()
