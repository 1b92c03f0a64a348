# SPDX-License-Identifier: Apache-2.0
"""released.toml holds the answers of older editions, where they differ from those of cases.toml.

As a program, it records them again. Usage: RELEASED_BUILD DESTINATION..., with sdk/python in PYTHONPATH.
"""
import sys
import tomllib
from pathlib import Path

from tests.servers.routes.trial import run_trial, trials
from tests.support.connector_files import toml

FILE = Path(__file__).with_name("released.toml")
HEADER = "# SPDX-License-Identifier: Apache-2.0\n# Written by released.py. `runs` lists ROUTE/EDITION.\n"
OLDER_EDITIONS = (1, 2)


def released_answers(destination, route, edition, case):
    entries = tomllib.loads(FILE.read_text(encoding="utf-8")).get(destination, {}).get(case.name, [])
    return next((entry["answers"] for entry in entries if f"{route}/{edition}" in entry["runs"].split()), {})


def record(destination):
    """A column that the user created rejects the same values in every edition, apart from `Target.approximates`, so its answers are not recorded."""
    cases = {}
    for route, edition in trials(destination):
        for result in run_trial(destination, route, edition, with_user_tables=False) if edition in OLDER_EDITIONS else ():
            for loss in result.losses:
                print(f"{destination} {route}/{edition} {result.label}: {loss}")
            if differences := {query: found for query, found in result.found.items() if found != result.right[query]}:
                cases.setdefault(result.case.name, {}).setdefault(tuple(differences.items()), []).append(f"{route}/{edition}")
    return {name: [{"runs": " ".join(runs), "answers": dict(answers)} for answers, runs in entries.items()] for name, entries in sorted(cases.items())}


def section(destination, cases):
    def line(entry):
        answers = ", ".join(f"{query} = {toml(answer)}" for query, answer in entry["answers"].items())
        return f"  {{ runs = {toml(entry['runs'])}, answers = {{ {answers} }} }},\n"

    return f"\n[{destination}]\n" + "".join(f"{name} = [\n{''.join(map(line, entries))}]\n" for name, entries in cases.items())


if __name__ == "__main__":
    for name in sys.argv[2:]:
        recorded = {name: record(name)}
        sections = tomllib.loads(FILE.read_text(encoding="utf-8")) | recorded
        FILE.write_text(HEADER + "".join(section(*entry) for entry in sorted(sections.items())), encoding="utf-8")
