# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of clickhouse_sink."""
import json

from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_CHOICES, NO_COMPOUNDS, NO_SWAPPED_UUIDS, SqlQueries, lacking


class Adapter(SqlQueries):
    destination = destinations.Clickhouse
    lacks = {"type bytes": "String is the type for bytes", "type time": "Time64 is experimental", "null list": "an Array cannot be null",
             **NO_COMPOUNDS, **NO_SWAPPED_UUIDS, **NO_CHOICES, **lacking("the UUID type compares its second half first", "greater sort", "uuid")}
    text_types = r"(Nullable\()?String\)?"
    as_text = "toString({})"
    conditions = SqlQueries.conditions | {"contains": "arrayExists(item -> item = {operand}, {column})",
                                          "member_equal": "JSONExtractString({column}, 'colour') = {operand}",
                                          "member_greater": "JSONExtractFloat({column}, 'box', 'size') > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        self.table = f"{end.name}.{TABLE}"
        self.types = dict(self.select(f"SELECT [name, type] FROM system.columns WHERE database = '{end.name}' AND table = '{TABLE}'"))
        self.lacks = self.lacks | {f"null {name}": self.lacks["null list"] for name, kind in self.types.items() if kind.startswith("Array")}
        if self.types.get("doc", "").startswith("Tuple"):
            self.lacks = self.lacks | {"null json": "a Tuple cannot be null"}
            self.conditions = self.conditions | {"member_equal": "{column}.colour = {operand}", "member_greater": "{column}.box.size > {operand}"}

    def select(self, query):
        lines = self.end.client.query(f"{query} SETTINGS final = 1, session_timezone = 'UTC' FORMAT JSONCompactEachRow")
        return [json.loads(line, parse_float=str)[0] for line in lines.splitlines()]
