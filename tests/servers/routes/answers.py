# SPDX-License-Identifier: Apache-2.0
"""Asks a destination about each case. An answer is a short text that is the same for every destination."""
import json
import re
from datetime import date, datetime
from decimal import Decimal

from tests.servers.mirror_conformance.queries.columns import utc

ORIGINAL = "_sluice_original_"
TIME = re.compile(r"(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-][\d:]+)?)?")
NUMBER = re.compile(r"-?\d+(\.\d*)?(e[+-]?\d+)?", re.IGNORECASE)


def canonical(value):
    """One spelling for each number and instant. A boolean is a number, and a date is its midnight."""
    text = {"true": "1", "false": "0"}.get(str(value).lower(), str(value))
    if NUMBER.fullmatch(text):
        digits = f"{Decimal(text):f}"
        return digits.rstrip("0").rstrip(".") if "." in digits else digits
    if time := TIME.fullmatch(text):
        return str(utc(datetime.fromisoformat(f"{time[1]}T{time[2] or '00:00:00'}{time[4] or ''}"))) + (time[3] or "").rstrip("0").rstrip(".")
    return text


def is_kept(sent, meant, text):
    if sent is None or text is None:
        return sent is text
    if isinstance(sent, str) and text in (sent, json.dumps(sent), meant):
        return True
    return not (isinstance(meant, str) and not TIME.fullmatch(meant)) and canonical(text) == canonical(meant)


def right_answers(case):
    def spelled(query, answer):
        return str(answer[1]) if query in ("greater", "equal") else canonical(answer)

    return {"rejected": "[1]" if case.misfit else "[]"} | {query: spelled(query, answer) for query, answer in case.answers.items()}


class Stored:
    """A table after its route has run. A position counts the values of a case from 1."""

    def __init__(self, target, table):
        self.table = table
        try:
            self.queries = target.queries(target.end)
            self.ids = self.queries.ask("sort", "id", None)
        except Exception:  # each client has its own error for a missing table
            self.queries, self.ids = None, []

    def has(self, column):
        return bool(self.ids) and self.queries.types.get(column, "NoneType") != "NoneType"  # MongoDB stores nulls

    def texts(self, column):
        return dict(zip(self.ids, self.queries.texts(column), strict=True)) if self.has(column) else {}

    def is_text(self, column):
        if self.queries.types[column] == "":  # SQLite allows a column without a type
            return "text" in self.queries.select(f"SELECT typeof({column}) FROM {self.queries.table}")
        return self.queries.ask("type", column, None) != "a native type"

    def altered(self, case):
        """The stored values that differ from those sent, and have no original."""
        stored, originals = self.texts(case.name), self.texts(ORIGINAL + case.name)
        sent = case.rounded if self.table.allows_rounding else case.values + case.later
        found = [(value, meant, originals.get(key) or stored.get(key))
                 for key, value, meant in zip(self.table.ids[case], sent, case.means or sent, strict=True) if key in self.ids]
        return [f"{value} is stored as {text}" for value, meant, text in found if not is_kept(value, meant, text)]

    def positions(self, case, ids):
        return str([position for position, key in enumerate(self.table.ids[case], 1) if key in ids])

    def answers(self, case):
        return {"rejected": self.positions(case, set(self.table.ids[case]) - set(self.ids))} | {query: self.ask(case, query) for query in case.answers}

    def ask(self, case, query):
        if not self.has(case.name):
            return "absent"
        if query == "type":
            return "text" if self.is_text(case.name) else "native"
        try:
            if query in ("greater", "equal"):
                return self.positions(case, self.queries.ask(query, case.name, case.answers[query][0]))
            answer = canonical(self.queries.ask(query, case.name, None))
        except Exception:  # each client has its own classes
            return "error"
        # Several destinations add doubles.
        return canonical(f"{Decimal(answer):.12g}") if NUMBER.fullmatch(answer) and not isinstance(case.answers[query], date) else answer
