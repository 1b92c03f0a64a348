# SPDX-License-Identifier: Apache-2.0
"""Reads and writes results.tsv, which has a line for each cell."""
import csv
from pathlib import Path

FILE = Path(__file__).with_name("results.tsv")
LICENCE = "# SPDX-License-Identifier: Apache-2.0\n"


def cell_of(result):
    return result["player"], result["judge"]


def read():
    lines = FILE.read_text(encoding="utf-8").removeprefix(LICENCE).splitlines()
    return {cell_of(result): result for result in csv.DictReader(lines, delimiter="\t")}


def store(result):
    rows = [result.keys(), *(row.values() for _, row in sorted((read() | {cell_of(result): result}).items()))]
    FILE.write_text(LICENCE + "".join("\t".join(row) + "\n" for row in rows), encoding="utf-8")
