# SPDX-License-Identifier: Apache-2.0
"""Reads cases.toml, and arranges cases as the columns of a table."""
import dataclasses
import json
import tomllib
from decimal import Decimal
from pathlib import Path


@dataclasses.dataclass(eq=False)
class Case:
    name: str
    values: list
    later: list = dataclasses.field(default_factory=list)
    means: list | None = None
    rounded: list | None = None
    routes: str = "*"
    destinations: str = "*"
    source: str | None = None
    log_field: str | None = None
    column: dict | None = None
    misfit: bool = False
    answers: dict = dataclasses.field(default_factory=dict)


def read_cases():
    def parsed(key, value):
        return json.loads(value, parse_float=Decimal) if key in ("values", "later", "means", "rounded") else value

    entries = tomllib.loads(Path(__file__).with_name("cases.toml").read_text(encoding="utf-8"), parse_float=Decimal)
    return [Case(name, **{key: parsed(key, value) for key, value in entry.items()}) for name, entry in entries.items()]


class Table:
    """Each value has a row of its own, so that a rejected value affects no other case. With `shares_rows`, the cases fill the same rows."""

    def __init__(self, cases, allows_rounding=False, shares_rows=False):
        self.cases, self.allows_rounding = cases, allows_rounding
        self.is_users = cases[0].column is not None
        self.ids = {case: [] for case in cases}
        first, later = {}, {}
        for rows, part in ((first, "values"), (later, "later")):
            for case in cases:
                for value in getattr(case, part):
                    key = 1 + (len(self.ids[case]) if shares_rows else len(first) + len(later))
                    rows.setdefault(key, {"id": key})[case.name] = value
                    self.ids[case].append(key)
        self.loads = [list(rows.values()) for rows in (first, later) if rows]
