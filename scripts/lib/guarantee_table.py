# SPDX-License-Identifier: Apache-2.0
"""Writes the guarantees of connectors/README.md from the story's results. With --check, fails if they are out of date instead."""
import csv
import re
import sys
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "connectors/README.md"
RESULTS = ROOT / "tests/servers/story/results.tsv"
SECTION = re.compile(r"(?<=<!-- begin guarantees -->\n).*?(?=<!-- end guarantees -->)", re.DOTALL)
WITHOUT_DATA = {"random_source", "null_sink"}

# By the answers to the questions about an update, a removed field and a delete.
OF_SOURCES = {
    "equal equal equal": "Inserts, updates and deletes",
    "equal equal explained": "Inserts and updates; `check` says that deletes are missing",
    "explained - explained": "Inserts; `check` says that updates and deletes are missing",
    "- - -": "Each record that the source reads",
}
OF_SINKS = {
    "equal equal equal": "A log, and a table's current rows",
    "replayed replayed replayed": "A log, and a table's changes as events",
    "- - -": "A log; `check` refuses a table's changes",
}

Result = dict[str, str]


def table(heading: str, phrases: dict[str, str], results: Iterable[Result], name_of: Callable[[Result], str]) -> str:
    names: dict[str, set[str]] = defaultdict(set)
    for result in results:
        names[phrases["{update} {removal} {delete}".format(**result)]].add(name_of(result))
    rows = "".join(f"| {phrase} | {', '.join(sorted(names[phrase]))} |\n" for phrase in phrases.values() if names[phrase])
    return f"\n{heading}\n|---|---|\n{rows}"


def labels(kind: str, results: list[Result]) -> Callable[[Result], str]:
    """Names each connector of this kind with the codes that its jobs reported. Fails if a bundled one has no result."""
    bundled = {path.parent.name for path in ROOT.glob(f"connectors/{kind}s/*/README.md")}
    if missing := sorted(bundled - WITHOUT_DATA - {result[kind] for result in results}):
        sys.exit(f"{RESULTS} has no result for {', '.join(missing)}; see tests/servers/README.md")

    def label(result: Result) -> str:
        codes = {word for other in results if other[kind] == result[kind] for word in other["said"].split() if "." in word}
        return f"`{result[kind]}`" + "".join(f" (`{code}`)" for code in sorted(codes))

    return label


def guarantees() -> str:
    results = list(csv.DictReader((line for line in RESULTS.read_text(encoding="utf-8").splitlines() if line[0] != "#"), delimiter="\t"))
    sources = [result for result in results if result["judge"] == "Postgres"]
    logs = [result for result in results if result["player"] == "Log"]
    mirrors = [result for result in results if result["player"] == "PostgresChanges"]
    return (table("| A PostgreSQL table gets | From |", OF_SOURCES, sources, labels("source", sources))
            + table("| A sink stores | Sinks |", OF_SINKS, mirrors, labels("sink", logs)) + "\n")


def main() -> int:
    text = PAGE.read_text(encoding="utf-8")
    updated, found = SECTION.subn(lambda _: guarantees(), text)
    if not found:
        sys.exit(f"{PAGE} lacks the comments 'begin guarantees' and 'end guarantees'")
    if sys.argv[1:] != ["--check"]:
        PAGE.write_text(updated, encoding="utf-8")
    elif updated != text:
        sys.exit(f"{PAGE} differs from the story's results; run scripts/update-docs")
    return 0


if __name__ == "__main__":
    sys.exit(main())
