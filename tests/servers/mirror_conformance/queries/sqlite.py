# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of sqlite_sink."""
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_ADDRESSES, TEXT_ORDER, SqlQueries


class Adapter(SqlQueries):
    destination = destinations.Sqlite
    lacks = {"type uuid": "SQLite has no UUID type", **TEXT_ORDER, **NO_ADDRESSES}
    text_types = "TEXT"
    bytes_literal = "x'{}'"
    conditions = SqlQueries.conditions | {"contains": "EXISTS (SELECT 1 FROM json_each({column}) WHERE value = {operand})",
                                          "member_equal": "json_extract({column}, '$.colour') = {operand}",
                                          "member_greater": "json_extract({column}, '$.box.size') > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        self.types = {row["name"]: row["type"] for row in end.client.sql(f"PRAGMA table_info({TABLE})")}

    def literal(self, value):
        """A stored time has no trailing zeros."""
        text = super().literal(value)
        return text.rstrip("0'") + "'" if getattr(value, "microsecond", 0) else text

    def select(self, query):
        return [value for row in self.end.client.sql(query) for value in row.values()]
